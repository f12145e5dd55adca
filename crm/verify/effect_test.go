package verify

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestWithoutEffect(t *testing.T) {
	t.Parallel()
	doc := document(t, off+"property load-threshold=50% shutdown-escalation=5min cluster-ipc-limit=9 enable-acl=no election-timeout=2min batch-limit=3 fence-reaction=panic\n"+
		"primitive a systemd:a\nclone as a meta globally-unique=true\nprimitive b ocf:x:B meta globally-unique=true\nclone bs b\n"+
		"primitive c ocf:x:C\nclone cs c meta globally-unique=true\nrole r read xpath:/cib\n")
	var got []string
	for _, p := range withoutEffect(doc, time.Time{}) {
		text, _, _ := strings.Cut(p.Text, ":")
		got = append(got, p.Where+": "+text)
	}
	want := []string{"cluster properties: cluster-ipc-limit=9 is kept and has no effect",
		"cluster properties: shutdown-escalation has no effect while fencing is off",
		"clone as: globally-unique has no effect", "primitive b: globally-unique has no effect here",
		"role r: its permissions to read and write are not applied"}
	if !slices.Equal(got, want) {
		t.Errorf("withoutEffect() = %q, want %q", got, want)
	}
}
