package shell

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/fencecheck"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// fenced is a cluster of alpha, beta and gamma with devices; marks are the reports of watchdogs by node.
func fenced(timeout string, marks map[string]string, devices ...*cib.Resource) *command.State {
	s := command.New()
	doc := *s.Document
	if timeout != "" {
		doc.Config.Properties = []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: "fencing-watchdog-timeout", Value: timeout}}}}
	}
	doc.Config.Resources = devices
	for i, name := range []string{"alpha", "beta", "gamma"} {
		s.Members = append(s.Members, command.Member{Name: name, Online: name != "gamma", Incarnation: uint64(i + 1)})
		doc.Config.Nodes = append(doc.Config.Nodes, cib.Node{Name: name, Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0." + string(rune('1'+i))}}})
		st := cib.NodeState{Name: name}
		if v := marks[name]; v != "" {
			st.Attributes = []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: command.WatchdogAttribute, Value: v}}}}
		}
		doc.Status.Nodes = append(doc.Status.Nodes, st)
	}
	s.Document = &doc
	return s
}

func fenceDevice(id string, params ...string) *cib.Resource {
	r := &cib.Resource{Kind: cib.Primitive, ID: id, Class: "stonith", Type: "fence_x", Params: []cib.AttributeSet{{}}}
	for i := 0; i < len(params); i += 2 {
		r.Params[0].Pairs = append(r.Params[0].Pairs, cib.NVPair{Name: params[i], Value: params[i+1]})
	}
	return r
}

// Who can fence whom goes by which devices answer, and to another node than the one that is to be fenced.
func TestCheckFencing(t *testing.T) {
	t.Parallel()
	st := fenced("-1", map[string]string{"gamma": "10000"},
		fenceDevice("power", "pcmk_host_list", "alpha beta"), fenceDevice("own", "pcmk_host_list", "alpha", "ip", "10.0.0.1"), fenceDevice("dead", "pcmk_host_list", "gamma"))
	check := fencecheck.Run(st, nil, func(device, node, _ string) fencecheck.Answer {
		return fencecheck.Answer{Node: node, OK: device == "power" && node == "alpha" || device == "own", Error: "no route"}
	})
	want := `Device power
  from alpha: answers after 0s
  from beta: FAILS: no route
Device own
  from alpha: answers after 0s
  from beta: answers after 0s
  NOTICE: it is reached at 10.0.0.1, an address of alpha itself: when that has no power or network, it cannot be fenced
Device dead
  from alpha: FAILS: no route
  from beta: FAILS: no route
Node alpha can be fenced by own
Node beta can be fenced by power
Node gamma can be fenced by its own watchdog within 10s
`
	if got := check.Text(); got != want {
		t.Errorf("Text() =\n%s\nwant\n%s", got, want)
	}
	if err := check.Err(); err == nil || err.Error() != "device power does not answer to all nodes; device dead does not answer to all nodes" {
		t.Errorf("Err() = %v", err)
	}
	if err := (&fencecheck.Result{Nodes: []fencecheck.Node{{Node: "beta"}}}).Err(); err == nil || !strings.Contains(err.Error(), "nothing can fence beta") {
		t.Errorf("Err() = %v", err)
	}
}

// One device that hangs does not hold up the others: each is asked from one node after the other, and all at the same time.
func TestCheckFencing_Hangs(t *testing.T) {
	t.Parallel()
	st := fenced("", nil, fenceDevice("slow", "pcmk_host_list", "alpha"), fenceDevice("fine", "pcmk_host_list", "beta"))
	others := make(chan struct{})
	check := fencecheck.Run(st, nil, func(device, node, _ string) fencecheck.Answer {
		if device == "slow" {
			select {
			case <-others:
			case <-time.After(10 * time.Second):
				return fencecheck.Answer{Node: node, Error: "alone"}
			}
		} else if node == "beta" {
			close(others)
		}
		return fencecheck.Answer{Node: node, OK: true}
	})
	if err := check.Err(); err == nil || strings.Contains(err.Error(), "does not answer") || check.Devices[0].Device != "slow" {
		t.Errorf("%v, %+v", err, check.Devices)
	}
}

// A device that is stopped fences nobody, and none does from a node where a constraint forbids it.
func TestCheckFencing_NotUsed(t *testing.T) {
	t.Parallel()
	off, kept := fenceDevice("off", "pcmk_host_list", "alpha"), fenceDevice("kept", "pcmk_host_list", "beta")
	off.Meta = []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: "target-role", Value: "Stopped"}}}}
	st := fenced("", nil, off, kept)
	st.Document.Config.Constraints = []cib.Constraint{{Kind: cib.Location, ID: "l", Resource: "kept", Node: "alpha", Score: "-INFINITY"}}
	check := fencecheck.Run(st, nil, func(_, node, _ string) fencecheck.Answer { return fencecheck.Answer{Node: node, OK: true} })
	want := `Device off
  NOTICE: it is stopped (target-role), so the cluster does not use it
Device kept
  from beta: answers after 0s
Node alpha can be fenced by NOBODY: what runs there would start nowhere else
Node beta can be fenced by NOBODY: what runs there would start nowhere else
Node gamma can be fenced by NOBODY: what runs there would start nowhere else
`
	if got := check.Text(); got != want {
		t.Errorf("Text() =\n%s\nwant\n%s", got, want)
	}
}

func TestWatchdogText(t *testing.T) {
	t.Parallel()
	marks := map[string]string{"alpha": "10000", "beta": "30000"}
	for timeout, want := range map[string][]string{
		"-1":  {"alpha would reset itself within 10s of losing the cluster, and its services would start elsewhere after 10s", "gamma has reported no armed watchdog"},
		"20s": {"start elsewhere after 20s", "SHORTER", "set it to at least 30s"},
		"":    {"The others do not rely on that"},
	} {
		got := watchdogText(fenced(timeout, marks))
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("%q: %q is missing in\n%s", timeout, text, got)
			}
		}
	}
}

func TestKernelWatchdogs(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if got := kernelWatchdogs(dir); len(got) != 1 || !strings.Contains(got[0], "no watchdog of the kernel") {
		t.Errorf("kernelWatchdogs() = %q", got)
	}
	if err := os.MkdirAll(filepath.Join(dir, "class/watchdog/watchdog0"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"identity": "Test Dog\n", "nowayout": "1\n", "state": "inactive\n"} {
		if err := os.WriteFile(filepath.Join(dir, "class/watchdog/watchdog0", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got := kernelWatchdogs(dir); len(got) != 1 || !strings.HasPrefix(got[0], "This machine has /dev/watchdog0: Test Dog, which cannot be stopped") {
		t.Errorf("kernelWatchdogs() = %q", got)
	}
}

// A device that answers fences nobody all the same where the topology leaves it out, or where it needs a watchdog that was not reported; nor does a watchdog
// that is slower than the others wait. What a device shares with its target is named.
func TestCheckFencing_Relies(t *testing.T) {
	t.Parallel()
	pill, board := fenceDevice("pill", "pcmk_host_list", "alpha beta"), fenceDevice("board", "pcmk_host_list", "gamma", "ip", "10.0.0.99")
	pill.Type, board.Type = command.DiskAgent, "fence_ipmilan"
	st := fenced("5s", map[string]string{"alpha": "10000 1 disk", "beta": "10000 2"}, pill, board)
	st.Document.Config.FencingTopology = []cib.FencingLevel{{Target: "gamma", Index: "1", Devices: []string{"board", "gone"}}}
	check := fencecheck.Run(st, []netip.Prefix{netip.MustParsePrefix("10.0.0.1/24")}, func(_, node, _ string) fencecheck.Answer { return fencecheck.Answer{Node: node, OK: true} })
	for _, want := range []string{"alpha can be fenced by pill\n", "beta can be fenced by NOBODY", "gamma can be fenced by NOBODY", "beta has reported no armed watchdog",
		"over the network of link lan", "shares the network of lan", "shares the power"} {
		if !strings.Contains(check.Text(), want) {
			t.Errorf("Text() lacks %q:\n%s", want, check.Text())
		}
	}
	st.Document.Config.Resources = []*cib.Resource{pill}
	if got := health.UnguardedTroubles(st); len(got) != 1 || !strings.HasPrefix(got[0], "Node beta CANNOT be fenced") {
		t.Errorf("health.UnguardedTroubles() = %q", got)
	}
	if got := watchdogText(st); !strings.Contains(got, "alpha watches the shared disk") {
		t.Errorf("watchdogText() = %q", got)
	}
}

// A device that says itself which nodes it knows is asked for them.
func TestCheckFencing_List(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{
		"Alpha,\nplug2,\ngama,\n": "Node alpha can be fenced by power\nNode beta can be fenced by power\nNode gamma can be fenced by NOBODY",
		"":                        "Node gamma can be fenced by power if it says that it knows the node",
	} {
		st := fenced("0", nil, fenceDevice("power", "pcmk_host_check", "dynamic-list", "pcmk_host_map", "beta:plug2"))
		check := fencecheck.Run(st, nil, func(_, node, operation string) fencecheck.Answer {
			return fencecheck.Answer{Node: node, OK: operation == "monitor" || list != "", Output: list}
		})
		if got := check.Text(); !strings.Contains(got, want) || (check.Err() == nil) != (list == "") {
			t.Errorf("with the list %q: error %v, and\n%s", list, check.Err(), got)
		}
	}
}
