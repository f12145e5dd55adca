package daemon

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestCodedLogger(t *testing.T) {
	var out strings.Builder
	log := codedLogger{hclog.New(&hclog.LoggerOptions{Output: &out, DisableTime: true})}.Named("node").With("peer", "b")
	log.Info("link is up")
	log.Warn("link is dead")
	log.Error("no decision")
	if want := "[INFO]  node: link is up: peer=b\n[WARN]  node: link is dead: peer=b code=link-trouble\n[ERROR] node: no decision: peer=b code=decision-failed\n"; out.String() != want {
		t.Errorf("got:\n%swant:\n%s", &out, want)
	}
}
