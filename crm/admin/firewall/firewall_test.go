package firewall

import (
	"flag"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

var rewrite = flag.Bool("rewrite", false, "write the files in testdata anew")

func rules(t *testing.T) *Rules {
	t.Helper()
	doc := &cib.Document{Config: cib.Configuration{Nodes: []cib.Node{
		{Name: "beta", Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0.2"}, {Link: "backup", Address: "fd00::2"}}},
		{Name: "alpha", Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0.1"}, {Link: "backup", Address: "fd00::1"}}},
		{Name: "not-joined"},
	}}}
	r, err := Of(doc, "web\nx")
	if err != nil {
		t.Fatal(err)
	}
	r.Joining = []netip.Prefix{netip.MustParsePrefix("10.0.0.16/28")}
	return r
}

func TestFormats(t *testing.T) {
	t.Parallel()
	for format, write := range Formats {
		got, file := write(rules(t)), filepath.Join("testdata", format)
		if *rewrite {
			if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(file); err != nil || got != string(want) {
			t.Errorf("%s is not as %s has it (%v):\n%s", format, file, err, got)
		}
		if strings.HasPrefix(got, "#!/bin/sh") {
			if out, err := exec.Command("sh", "-n", file).CombinedOutput(); err != nil {
				t.Errorf("%s: %v: %s", file, err, out)
			}
		}
	}
}

// The tools take the rules, in a network namespace of its own.
func TestLoad(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	for tool, load := range map[string][]string{"nft": {"nft", "-f", "testdata/nftables"}, "iptables": {"sh", "testdata/iptables"}} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Logf("%s is not installed", tool)
			continue
		}
		if out, err := exec.Command("unshare", append([]string{"--net"}, load...)...).CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", tool, err, out)
		}
	}
}

func TestOf_Refused(t *testing.T) {
	t.Parallel()
	for text, nodes := range map[string][]cib.Node{"is a name": {{Name: "a", Links: []cib.NodeLink{{Link: "lan", Address: "a.example.com"}}}}, "no node": {{Name: "a"}}} {
		if _, err := Of(&cib.Document{Config: cib.Configuration{Nodes: nodes}}, ""); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("Of() = %v, want an error with %q", err, text)
		}
	}
}

func TestJoining_Overlap(t *testing.T) {
	r := &Rules{}
	for _, text := range strings.Fields("10.0.0.4/32 10.0.0.9/24 10.0.0.0/24 10.0.1.0/24 fd00::1/128 fd00::/64") {
		r.Joining = append(r.Joining, netip.MustParsePrefix(text))
	}
	if got := strings.Join(append(r.joining(false), r.joining(true)...), " "); got != "10.0.0.0/24 10.0.1.0/24 fd00::/64" {
		t.Errorf("joining() = %s", got)
	}
}
