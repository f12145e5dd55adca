package ops

import (
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// A stop that is given while a restart waits is not undone by the restart.
func TestRestart_KeepsALaterStop(t *testing.T) {
	t.Parallel()
	for _, stop := range []bool{false, true} {
		doc := &cib.Document{Config: cib.Configuration{Resources: []*cib.Resource{{Kind: cib.Primitive, ID: "web", Class: "ocf", Type: "Dummy"}}}}
		web, s := doc.Config.Resources[0], &restarter{ids: []string{"web"}}
		if err := s.stop(doc); err != nil {
			t.Fatal(err)
		}
		want := ""
		if stop {
			want = "Stopped"
			setForAll(doc, web, "target-role", want)
		}
		if err := s.release(doc); err != nil {
			t.Fatal(err)
		}
		if got, _ := cib.Value(web.Meta, "target-role"); got != want {
			t.Errorf("stopped meanwhile: %v: target-role = %q, want %q", stop, got, want)
		}
	}
}
