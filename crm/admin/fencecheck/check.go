// Package fencecheck finds out who can fence whom, without switching anything: for "crm fence test", and for the tests that the leader makes
// by a schedule. Who calls it asks the devices.
package fencecheck

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
)

// Answer is what came of asking a device from a node.
type Answer struct {
	Node  string        `json:"node"`
	OK    bool          `json:"ok"`
	Took  time.Duration `json:"took_ns"`
	Error string        `json:"error,omitempty"`
	// Output is what the agent wrote, if that is whole.
	Output string `json:"-"`
}

// AnswerOf is the answer of an operation by hand, without the words for an error.
func AnswerOf(node string, reply *api.RunReply, err error) Answer {
	if err != nil {
		return Answer{Node: node}
	}
	a := Answer{Node: node, OK: reply.Complete && reply.RC == 0, Took: reply.Took}
	if !reply.Truncated {
		a.Output = reply.Output
	}
	return a
}

// Result is the outcome of "crm fence test".
type Result struct {
	Devices []Device `json:"devices"`
	Nodes   []Node   `json:"nodes"`
	// Schedule is that of the tests which the cluster makes by itself.
	Schedule Schedule `json:"schedule,omitzero"`
}

// Device is what is known of one device.
type Device struct {
	Device  string   `json:"device"`
	Answers []Answer `json:"answers"`
	Link    string   `json:"link,omitempty"` // of the cluster, in whose network it is
	Notes   []string `json:"notes,omitempty"`
}

// Node says by what a node can be fenced.
type Node struct {
	Node string `json:"node"`
	// By are the devices that answer to another node; Asked those that say only when it comes to it whether they know the node.
	By    []string `json:"by,omitempty"`
	Asked []string `json:"asked,omitempty"`
	// Watchdog is after what time the node resets itself; 0 = nobody may rely on that.
	Watchdog time.Duration `json:"watchdog_ns,omitempty"`
	// Launcher is the resource whose stop fences a guest or a container. These need no device.
	Launcher string `json:"launcher,omitempty"`
}

// Run asks the devices from all nodes that can use them, and says who can fence whom.
func Run(st *command.State, networks []netip.Prefix, ask func(device, node, operation string) Answer) Result {
	check := Result{Schedule: ScheduleOf(st.Document)}
	var online []string
	offline := 0
	witness := map[string]bool{}
	for i := range st.Document.Config.Nodes {
		witness[st.Document.Config.Nodes[i].Name] = st.Document.Config.Nodes[i].Witness
	}
	for i := range st.Members {
		if m := &st.Members[i]; m.Online && !m.Removed && !witness[m.Name] {
			online = append(online, m.Name)
		} else if !m.Removed && !witness[m.Name] {
			offline++
		}
	}
	remotes := st.Document.Config.RemoteNodes()
	targets := targetsOf(st, witness, remotes)
	devices, params := verify.FenceDevices(st.Document, time.Now())
	usable := verify.UsableFenceDevices(st.Document, time.Now())
	check.Devices = make([]Device, len(devices))
	var asked sync.WaitGroup
	for i := range devices {
		d := &check.Devices[i]
		*d = Device{Device: devices[i].ID, Notes: shared(st.Document, &devices[i], params[i])}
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
					d.Answers = append(d.Answers, ask(d.Device, node, "monitor"))
				}
			}
			if c := devices[i].Check; c == fencing.CheckList || c == fencing.CheckStatus && params[i]["pcmk_host_check"] == "" { // that goes by what the agent can do
				d.list(targets, &devices[i], ask)
			}
		})
	}
	asked.Wait()
	topology := verify.FenceTopology(st.Document)
	for _, target := range targets {
		n := Node{Node: target}
		if st.Member(target) != nil {
			n.Watchdog = command.WatchdogWait(st, target)
		}
		var reached []fencing.Device
		last := len(online) == 1 && offline > 0 // those who would fence it cannot be asked now
		for j := range devices {
			if slices.ContainsFunc(check.Devices[j].Answers, func(a Answer) bool { return a.OK && (a.Node != target || last) }) {
				reached = append(reached, devices[j])
			}
		}
		// As a fencing would: a level of the topology counts only with all its devices, and a device outside of it does not.
		levels, _ := fencing.Plan(fencing.Subject{Target: target, Action: fencing.Reboot,
			Attribute: options.At(st.Document, time.Now()).Permanent(target).Lookup}, reached, topology)
		used := slices.Concat(levels...)
		for j := range reached {
			switch know, _ := reached[j].Knows(target); {
			case !slices.Contains(used, reached[j].ID):
			case know == fencing.Yes:
				n.By = append(n.By, reached[j].ID)
			case know == fencing.Ask:
				n.Asked = append(n.Asked, reached[j].ID)
			}
		}
		check.Nodes = append(check.Nodes, n)
	}
	for _, r := range remotes {
		if r.Launcher != "" {
			check.Nodes = append(check.Nodes, Node{Node: r.Name, Launcher: r.Launcher})
		}
	}
	return check
}

// targetsOf names the nodes that need a device or a watchdog: the members that run resources, and the remote nodes.
func targetsOf(st *command.State, witness map[string]bool, remotes []cib.RemoteNode) (names []string) {
	for i := range st.Members {
		if m := &st.Members[i]; !m.Removed && !witness[m.Name] {
			names = append(names, m.Name)
		}
	}
	for _, r := range remotes {
		if r.Launcher == "" {
			names = append(names, r.Name)
		}
	}
	return names
}

// list asks a device for its plugs where a fencing would, and has it know those targets alone that it lists. One that cannot list stays as it is.
func (d *Device) list(targets []string, device *fencing.Device, ask func(device, node, operation string) Answer) {
	at := slices.IndexFunc(d.Answers, func(a Answer) bool { return a.OK })
	if at < 0 {
		return
	}
	a := ask(d.Device, d.Answers[at].Node, "list")
	ports := fencing.ParseList(a.Output)
	if !a.OK || len(ports) == 0 {
		return
	}
	var hosts []string
	for _, target := range targets {
		if _, port := device.Knows(target); slices.ContainsFunc(ports, func(p string) bool { return strings.EqualFold(p, port) }) {
			hosts = append(hosts, target)
		} else {
			d.Notes = append(d.Notes, fmt.Sprintf("it does not list %s", port))
		}
	}
	device.Check, device.Hosts, device.Ports = fencing.CheckStatic, hosts, nil
}

// Text is the result for people.
func (f *Result) Text() string {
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
		if n.Launcher != "" {
			by = append(by, "by the stop of "+n.Launcher)
		}
		if len(by) == 0 {
			by = []string{"by NOBODY: what runs there would start nowhere else"}
		}
		fmt.Fprintf(&b, "Node %s can be fenced %s\n", n.Node, strings.Join(by, "; "))
	}
	switch s := f.Schedule; {
	case s.Interval == 0:
	case s.Last.IsZero():
		fmt.Fprintf(&b, "The cluster tests this every %v, and has no result yet\n", s.Interval)
	default:
		fmt.Fprintf(&b, "The cluster tests this every %v, last at %s: %s\n", s.Interval, s.Last.Local().Format(time.DateTime), cmp.Or(s.Failure, "passed"))
	}
	return b.String()
}

// Err says what is wrong, so that a schedule can go by the exit code.
func (f *Result) Err() error {
	var bad []string
	for _, d := range f.Devices {
		if slices.ContainsFunc(d.Answers, func(a Answer) bool { return !a.OK }) {
			bad = append(bad, "device "+d.Device+" does not answer to all nodes")
		}
	}
	for _, n := range f.Nodes {
		if len(n.By)+len(n.Asked) == 0 && n.Watchdog == 0 && n.Launcher == "" {
			bad = append(bad, "nothing can fence "+n.Node)
		}
	}
	if len(bad) > 0 {
		return errors.New(strings.Join(bad, "; "))
	}
	return nil
}
