package daemon

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
)

// What a user stored with a release must be there after an upgrade: testdata/releases has the state folder of a node of each,
// made by .ci/release-state.
func TestReleases_OpenWhole(t *testing.T) {
	archives, err := filepath.Glob("testdata/releases/*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("no state folders of releases: %v", err)
	}
	levels := map[string]uint32{"e06aad3": command.Level1, "f22d065": command.Level3, "64629e7a": command.Level4}
	for _, archive := range archives {
		t.Run(filepath.Base(archive), func(t *testing.T) {
			m := newMachine(t)
			m.address = netip.MustParseAddr("127.0.7.1") // in the stored configuration
			if out, err := exec.Command("tar", "xzf", archive, "-C", m.paths.Root, "--strip-components=1").CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			name := strings.TrimSuffix(archive, ".tar.gz")
			text, err := os.ReadFile(name + ".xml")
			if err != nil {
				t.Fatal(err)
			}
			want, _, err := cibxml.Read(text)
			if err != nil {
				t.Fatal(err)
			}
			revisions, err := os.ReadFile(name + ".revisions")
			if err != nil {
				t.Fatal(err)
			}

			m.runs()
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			s, err := m.client().State(ctx, false)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cib.Diff(want, s.Document); len(diff) > 0 {
				t.Errorf("the configuration is another one: %+v", diff)
			}
			if want := levels[filepath.Base(name)]; s.Feature != want {
				t.Errorf("feature level %d right after the upgrade, want %d, so that going back works", s.Feature, want)
			}
			if len(s.Secrets) != 1 || s.Secrets[0].Name != "db" || s.Secrets[0].Sealed[0].Node != "alpha" {
				t.Errorf("secrets = %+v, want db for alpha", s.Secrets)
			}
			if len(s.Document.Status.Tickets) != 1 || s.Document.Status.Tickets[0].Granted != "true" {
				t.Errorf("tickets = %+v, want one that is granted", s.Document.Status.Tickets)
			}
			if rep, err := audit.Verify(filepath.Join(m.paths.runnerDir(), "audit"), audit.Expect{}); err != nil || rep.First.Seq != 1 {
				t.Errorf("audit log: %+v, %v, want all of it from record 1 on", rep, err)
			}
			for line := range strings.Lines(string(revisions)) {
				index, err := strconv.ParseUint(strings.Fields(line)[0], 10, 64)
				if err != nil {
					continue // the heading
				}
				if _, err := m.client().Revision(ctx, index); err != nil {
					t.Errorf("revision %d: %v", index, err)
				}
			}
		})
	}
}
