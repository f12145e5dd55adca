package shell

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// TestCluster_All stops and restarts the daemons of several nodes. Method: an ssh of the test notes what it is asked for, and cannot
// reach n3.
func TestCluster_All(t *testing.T) {
	c := newCluster(t)
	for _, name := range []string{"n2", "n3"} {
		c.apply(&command.Entry{Kind: command.KindMemberAdd, MemberAdd: &command.MemberAdd{Name: name, Key: []byte(name), Feature: command.FeatureLevel}})
	}
	dir := t.TempDir()
	script := "#!/bin/sh\nwhile [ \"$1\" != -- ]; do shift; done\necho \"$2: $3\" >>" + dir + "/asked\n[ \"$2\" != n3 ] || { echo no route >&2; exit 255; }\n"
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	asked := func() string {
		data, _ := os.ReadFile(filepath.Join(dir, "asked"))
		_ = os.Remove(filepath.Join(dir, "asked"))
		return string(data)
	}
	c.must("cluster", "stop", "n2")
	if got := asked(); got != "n2: crm cluster stop\n" || c.stopped {
		t.Errorf("stop n2 asked for %q; this node stops: %v", got, c.stopped)
	}
	for _, args := range []string{"stop --all n2", "stop --al", "stop n9 n2"} {
		if code, _, _ := c.crm(append([]string{"cluster"}, strings.Fields(args)...)...); code == 0 || asked() != "" || c.stopped {
			t.Errorf("cluster %s: exit %d, or something was done", args, code)
		}
	}
	code, _, err := c.crm("cluster", "restart", "n3", "n2")
	if got := asked(); code != 1 || strings.Contains(got, "n2") || !strings.Contains(err, "no route") {
		t.Errorf("restart with a node that is not reached: exit %d, asked for %q, %s", code, got, err)
	}
	c.stopReply = api.StopReply{Node: "n1", StartFirst: []string{"n1"}, Unfinished: []string{"n2"}}
	code, _, err = c.crm("cluster", "stop", "--all")
	if got := asked(); code != 1 || got != "" || !c.stoppedAll || !strings.Contains(err, "start this one first") || !strings.Contains(err, "may still run on n2") {
		t.Errorf("stop --all with quorum: exit %d, ssh was asked for %q, all stop: %v, %s", code, got, c.stoppedAll, err)
	}
	c.stopped, c.local.Quorate = false, false
	code, _, err = c.crm("cluster", "stop", "--all")
	if got := asked(); code != 1 || !strings.Contains(got, "n2: crm") || !strings.Contains(got, "n3: crm") || !c.stopped || !strings.Contains(err, "node n3") {
		t.Errorf("stop --all without quorum: exit %d, asked for %q, this node stops: %v, %s", code, got, c.stopped, err)
	}
}

// TestCluster_Files runs commands on other nodes, and copies and compares a file with an awkward name. Method: an ssh of the test runs the
// command here, with the folder n1 in paths replaced by that of the node; the connection to n3 breaks after three bytes.
func TestCluster_Files(t *testing.T) {
	c := newCluster(t)
	for _, name := range []string{"n2", "n3"} {
		c.apply(&command.Entry{Kind: command.KindMemberAdd, MemberAdd: &command.MemberAdd{Name: name, Key: []byte(name), Feature: command.FeatureLevel}})
	}
	dir := t.TempDir()
	file := func(node string) string { return filepath.Join(dir, node, "it's $HOME; a file") }
	for name, text := range map[string]string{file("n1"): "new text\n", file("n2"): "old\n", file("n3"): "old\n", filepath.Join(dir, "ssh"): `#!/bin/sh
while [ "$1" != -- ]; do shift; done
n=999; [ "$2" != n3 ] || n=3
head -c $n | NODE=$2 sh -c "$(printf %s "$3" | sed "s,/n1/,/$2/,")"
`} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o700)); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("NODE", "here")
	if code, out, errs := c.crm("cluster", "run", "echo $NODE; [ $NODE != n2 ]"); code != 1 || !strings.Contains(errs, "node n2") ||
		out != "INFO: [n1]\nhere\nINFO: [n2]\nn2\nINFO: [n3]\nn3\n" {
		t.Errorf("run: exit %d\n%s%s", code, out, errs)
	}
	if code, out, _ := c.crm("cluster", "run", "echo", "--force"); code != 1 || out != "" {
		t.Errorf("a command without its quotes was run: exit %d, %s", code, out)
	}
	if got := c.must("cluster", "diff", file("n1"), "n2"); !strings.Contains(got, "-new text\n+old\n") {
		t.Errorf("diff:\n%s", got)
	}
	if code, _, errs := c.crm("cluster", "copy", file("n1")); code != 1 || !strings.Contains(errs, "node n3") {
		t.Errorf("copy: exit %d, %s", code, errs)
	}
	for node, want := range map[string]string{"n2": "new text\n", "n3": "old\n"} {
		got, _ := os.ReadFile(file(node))
		all, _ := os.ReadDir(filepath.Join(dir, node))
		if info, err := os.Stat(file(node)); err != nil || string(got) != want || len(all) != 1 || info.Mode().Perm() != 0o700 {
			t.Errorf("%s has %q in %v, want %q alone, with its mode", node, got, all, want)
		}
	}
}
