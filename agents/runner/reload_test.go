package runner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents"
)

func TestReloadingOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ agent, version, action, mark, want string }{
		{"own", "1.1", "reload-agent", `reloadable="1"`, "{reload-agent [fixed]}"},
		{"heartbeat", "1.0", "reload", `reloadable="1"`, "{reload [fixed]}"},
		{"own", "1.0", "reload", `unique="0"`, "{reload [fixed]}"},
		{"own", "1.0", "reload", `unique="1"`, "{ []}"},
		{"own", "1.0", "start", `unique="0"`, "{ []}"},
		{"own", "1.1", "reload", `unique="0"`, "{ []}"},
		{"heartbeat:Route", "1.0", "reload", `unique="0"`, "{ []}"},
		{"heartbeat:pgsqlms", "1.0", "reload", `unique="0"`, "{reload [fixed]}"},
	} {
		text := fmt.Appendf(nil, `<resource-agent name="A"><version>%s</version><parameters><parameter name="fixed"/><parameter name="p" %s/></parameters>`+
			`<actions><action name=%q/></actions></resource-agent>`, c.version, c.mark, c.action)
		provider, name, _ := strings.Cut(c.agent, ":")
		if got := fmt.Sprint(reloadingOf(agents.Ref{Provider: provider, Type: name}, text)); got != c.want {
			t.Errorf("reloadingOf(%+v) = %s", c, got)
		}
	}
}
