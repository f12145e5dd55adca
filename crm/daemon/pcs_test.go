package daemon

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Only what "pcs cluster destroy" deletes takes a node out of its cluster.
func TestPcs_Destroy(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		deleted   []string
		destroyed bool
	}{
		"nothing":                 {},
		"corosync is purged":      {deleted: []string{"corosync.conf"}},
		"both stacks are purged":  {deleted: []string{"corosync.conf", "pacemaker"}},
		"a cache file is deleted": {deleted: []string{"pacemaker/quorate/hostcache"}},
		"pcs cluster destroy":     {deleted: []string{"corosync.conf", "pacemaker/quorate/hostcache"}, destroyed: true},
	} {
		m, dir := newMachine(t), t.TempDir()
		m.found()
		f := pcsFiles{conf: filepath.Join(dir, "corosync.conf"), marker: filepath.Join(dir, "pacemaker/quorate/hostcache")}
		must(t, f.completeDestroy(m.paths, hclog.NewNullLogger())) // the first start finds neither file
		must(t, os.Symlink("nowhere", f.conf))
		for _, file := range row.deleted {
			must(t, os.RemoveAll(filepath.Join(dir, file)))
		}
		must(t, f.completeDestroy(m.paths, hclog.NewNullLogger()))
		in, err := m.paths.configured()
		must(t, err)
		if _, aside := os.Stat(filepath.Join(m.paths.destroyedDir(), "raft")); in == row.destroyed || (aside == nil) != row.destroyed {
			t.Errorf("%s: in a cluster: %v; set aside: %v", name, in, aside)
		}
		if _, err := os.Stat(f.marker); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The stand-in has the name that pcs kills, and its death is noticed.
func TestPcs_Kill(t *testing.T) {
	t.Parallel()
	killed := make(chan struct{})
	end, err := startStandIn(t.TempDir(), func() { close(killed) })
	must(t, err)
	defer end()
	lists, err := filepath.Glob("/proc/self/task/*/children")
	must(t, err)
	for _, list := range lists {
		children, _ := os.ReadFile(list) // threads come and go
		for _, child := range strings.Fields(string(children)) {
			if name, _ := os.ReadFile("/proc/" + child + "/comm"); string(name) == "pacemakerd\n" {
				pid, err := strconv.Atoi(child)
				must(t, err)
				must(t, syscall.Kill(pid, syscall.SIGKILL))
			}
		}
	}
	select {
	case <-killed:
	case <-time.After(patience):
		t.Error("no process pacemakerd was found, or its death was not noticed")
	}
}
