package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/contract"
	"github.com/quorate/quorate/agents/subprocess"
)

func TestTestedAgents(t *testing.T) {
	t.Parallel()
	p := Paths{Var: t.TempDir()}
	must(t, os.Mkdir(filepath.Join(p.Var, contract.Folder), 0o700))
	for _, c := range []struct {
		provider, sum, report string
		mode                  os.FileMode
		want                  string
	}{
		{"acme", "aa", `{"passed":true,"sha256":"aa"}`, 0o600, "<nil>"},
		{"acme", "bb", `{"passed":true,"sha256":"aa"}`, 0o600, "has not passed"},
		{"other", "bb", ``, 0o600, "<nil>"},
		{"acme", "aa", `{"passed":false,"sha256":"aa"}`, 0o600, "no report"},
		{"acme", "aa", `{"passed":true,"sha256":"bb"}`, 0o600, "no report"},
		{"acme", "aa", `{"passed":true,"sha256":"aa"}`, 0o666, "everybody write"},
	} {
		name := contract.File(p.Var, "aa", true)
		must(t, os.WriteFile(name, []byte(c.report), 0o600))
		must(t, os.Chmod(name, c.mode))
		err := TestedAgents{"ocf:acme:*"}.check(p, agents.Ref{Class: "ocf", Provider: c.provider, Type: "db"}, subprocess.Program{SHA256: c.sum})
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
