package shell

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
)

func fenceLevel() *level {
	return &level{name: "fence", help: "Try the fence devices without firing, and list what they did.", commands: []*row{
		{name: "test", json: true, example: "crm fence test", help: "ask each device from each node whether it answers, and show who can fence whom; nothing is switched off", run: (*Shell).cmdFenceTest},
		{name: "history", json: true, args: "[NODE]", help: "list fencings: who, by what, with which result; of one node, the newest with evidence: last contact, what devices said, and what the node itself had recorded last", example: "crm fence history beta", run: (*Shell).cmdFencingHistory},
	}}
}

// fenceAnswer is what came of asking a device from a node.
type fenceAnswer struct {
	Node  string        `json:"node"`
	OK    bool          `json:"ok"`
	Took  time.Duration `json:"took_ns"`
	Error string        `json:"error,omitempty"`
}

// fenceCheck is the outcome of "crm fence test".
type fenceCheck struct {
	Devices []fenceTried   `json:"devices"`
	Nodes   []fenceCovered `json:"nodes"`
}

type fenceTried struct {
	Device  string        `json:"device"`
	Answers []fenceAnswer `json:"answers"`
	Link    string        `json:"link,omitempty"` // of the cluster, in whose network it is
	Notes   []string      `json:"notes,omitempty"`
}

// fenceCovered says by what a node can be fenced.
type fenceCovered struct {
	Node string `json:"node"`
	// By are the devices that answer to another node; Asked those that say only when it comes to it whether they know the node.
	By    []string `json:"by,omitempty"`
	Asked []string `json:"asked,omitempty"`
	// Watchdog is after what time the node resets itself; 0 = nobody may rely on that.
	Watchdog time.Duration `json:"watchdog_ns,omitempty"`
}

// restTime is how long a test of the fence devices waits until the cluster is at rest.
const restTime = 30 * time.Second

func (s *Shell) cmdFenceTest(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	_ = s.waitIdle(c.ctx, restTime) // a device that is just being started is not asked
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	check := checkFencing(st, localNetworks(), func(device, node string) fenceAnswer {
		a := fenceAnswer{Node: node}
		reply, err := cl.Run(c.ctx, api.RunRequest{Resource: device, Operation: "monitor", Node: node})
		switch {
		case err != nil:
			a.Error = explain(err).Error()
		case !reply.Complete || reply.RC != 0:
			a.Error, a.Took = outcome(reply), reply.Took
		default:
			a.OK, a.Took = true, reply.Took
		}
		return a
	})
	if c.json {
		if err := s.printJSON(check); err != nil {
			return err
		}
	} else {
		fmt.Fprint(s.out, check.text())
	}
	return check.err()
}

// checkFencing asks the devices from all nodes that can use them, and says who can fence whom.
func checkFencing(st *command.State, networks []netip.Prefix, ask func(device, node string) fenceAnswer) fenceCheck {
	var check fenceCheck
	var online []string
	witness := map[string]bool{}
	for i := range st.Document.Config.Nodes {
		witness[st.Document.Config.Nodes[i].Name] = st.Document.Config.Nodes[i].Witness
	}
	for i := range st.Members {
		if m := &st.Members[i]; m.Online && !m.Removed && !witness[m.Name] {
			online = append(online, m.Name)
		}
	}
	devices, params := verify.FenceDevices(st.Document)
	usable := verify.UsableFenceDevices(st.Document, time.Now())
	check.Devices = make([]fenceTried, len(devices))
	var asked sync.WaitGroup
	for i := range devices {
		d := &check.Devices[i]
		*d = fenceTried{Device: devices[i].ID, Notes: shared(st.Document, &devices[i], params[i])}
		at := slices.IndexFunc(usable, func(u verify.FenceDevice) bool { return u.ID == d.Device })
		if at < 0 {
			d.Notes = append(d.Notes, "it is stopped (target-role), so the cluster does not use it")
		} else {
			devices[i].Unguarded = command.Unguarded(st, usable[at].Agent.Type)
			d.Notes = append(d.Notes, needsOfTarget(&devices[i], usable[at].Agent.Type, online)...)
		}
		d.network(st.Document, params[i], networks)
		asked.Go(func() { // one device has one question at a time: some boards take no more
			for _, node := range online {
				if at >= 0 && !slices.Contains(usable[at].Banned, node) {
					d.Answers = append(d.Answers, ask(d.Device, node))
				}
			}
		})
	}
	asked.Wait()
	for i := range st.Members {
		m := &st.Members[i]
		if m.Removed || witness[m.Name] {
			continue
		}
		n := fenceCovered{Node: m.Name, Watchdog: watchdogWait(st, m.Name)}
		var reached []fencing.Device
		for j := range devices {
			if slices.ContainsFunc(check.Devices[j].Answers, func(a fenceAnswer) bool { return a.OK && a.Node != m.Name }) {
				reached = append(reached, devices[j])
			}
		}
		// As a fencing would: a level of the topology counts only with all its devices, and a device outside of it does not.
		levels, _ := fencing.Plan(fencing.Subject{Target: m.Name, Action: fencing.Reboot, Attribute: func(name string) (string, bool) {
			if c := st.Document.Config.Node(m.Name); c != nil {
				return cib.Value(c.Attributes, name)
			}
			return "", false
		}}, reached, verify.FenceTopology(st.Document))
		used := slices.Concat(levels...)
		for j := range reached {
			switch know, _ := reached[j].Knows(m.Name); {
			case !slices.Contains(used, reached[j].ID):
			case know == fencing.Yes:
				n.By = append(n.By, reached[j].ID)
			case know == fencing.Ask:
				n.Asked = append(n.Asked, reached[j].ID)
			}
		}
		check.Nodes = append(check.Nodes, n)
	}
	return check
}

func (f *fenceCheck) text() string {
	var b strings.Builder
	for _, d := range f.Devices {
		fmt.Fprintf(&b, "Device %s\n", d.Device)
		if d.Link != "" {
			fmt.Fprintf(&b, "  over the network of link %s\n", d.Link)
		}
		for _, a := range d.Answers {
			if a.OK {
				fmt.Fprintf(&b, "  from %s: answers after %v\n", a.Node, a.Took.Round(time.Millisecond))
			} else {
				fmt.Fprintf(&b, "  from %s: FAILS: %s\n", a.Node, a.Error)
			}
		}
		for _, n := range d.Notes {
			fmt.Fprintf(&b, "  NOTICE: %s\n", n)
		}
	}
	for _, n := range f.Nodes {
		var by []string
		if len(n.By) > 0 {
			by = append(by, "by "+strings.Join(n.By, ", "))
		}
		if len(n.Asked) > 0 {
			by = append(by, "by "+strings.Join(n.Asked, ", ")+" if it says that it knows the node")
		}
		if n.Watchdog > 0 {
			by = append(by, fmt.Sprintf("by its own watchdog within %v", n.Watchdog))
		}
		if len(by) == 0 {
			by = []string{"by NOBODY: what runs there would start nowhere else"}
		}
		fmt.Fprintf(&b, "Node %s can be fenced %s\n", n.Node, strings.Join(by, "; "))
	}
	return b.String()
}

// err says what is wrong, so that a schedule can go by the exit code.
func (f *fenceCheck) err() error {
	var bad []string
	for _, d := range f.Devices {
		if slices.ContainsFunc(d.Answers, func(a fenceAnswer) bool { return !a.OK }) {
			bad = append(bad, "device "+d.Device+" does not answer to all nodes")
		}
	}
	for _, n := range f.Nodes {
		if len(n.By)+len(n.Asked) == 0 && n.Watchdog == 0 {
			bad = append(bad, "nothing can fence "+n.Node)
		}
	}
	if len(bad) > 0 {
		return errors.New(strings.Join(bad, "; "))
	}
	return nil
}
