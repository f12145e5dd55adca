package booth

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

func TestWithMode(t *testing.T) {
	const manual, automatic = "ticket = \"t\"\n  mode = manual\n", "ticket = \"t\"\n  expire = 60\n"
	call := []cib.Attr{{Name: "granted", Value: "true"}, {Name: "owner", Value: "7"}, {Name: "expires", Value: "1"}, {Name: "term", Value: "0"}}
	named := append(slices.Clone(call), cib.Attr{Name: "booth-cfg-name", Value: "a"})
	marked, unmarked := []cib.Attr{{Name: cib.TicketMode, Value: cib.TicketManual}}, []cib.Attr{{Name: cib.TicketMode}}
	for _, row := range []struct {
		name, a, b    string
		changes, want []cib.Attr
	}{
		{"manual", manual, automatic, named, marked},
		{"automatic", automatic, manual, named, unmarked},
		{"other spellings", "ticket=t # first\r\n\tmode=\"MANUAL\" # by hand\r\n", "", named, marked},
		{"by default", "ticket = \"__defaults__\"\nmode = manual\n" + automatic, "", named, marked},
		{"against the default", "ticket = \"__defaults__\"\nmode = manual\n" + automatic + "mode = auto", "", named, unmarked},
		{"the mode of other tickets", "ticket = s\nmode = manual\n" + automatic + "ticket = u\nmode = manual\n", "", named, unmarked},
		{"a comment", automatic + "# mode = manual\n", "", named, unmarked},
		{"the ticket is not there", "ticket = s\nmode = manual\n", manual, named, nil},
		{"no name of a configuration", "", manual, call, marked},
		{"no name, and two that disagree", automatic, manual, call, unmarked},
		{"a grant by hand", manual, "", call[:1], nil},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"a.conf": row.a, "b.conf": row.b, "a.conf.old": automatic} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := WithMode(dir, "t", row.changes); !slices.Equal(got, slices.Concat(row.changes, row.want)) {
			t.Errorf("%s: WithMode() = %v, want it to add %v", row.name, got, row.want)
		}
	}
}

// Without the word, no text makes a ticket manual, and so lets it outlive its expiry.
func FuzzModeOf(f *testing.F) {
	f.Add("ticket = \"t\"\nmode = manual # x\n")
	f.Add("ticket=\"\n=\nmode")
	f.Fuzz(func(t *testing.T, config string) {
		if mode, _ := modeOf(config, "t"); !strings.Contains(config, mode) {
			t.Errorf("modeOf(%q) = %q", config, mode)
		}
	})
}
