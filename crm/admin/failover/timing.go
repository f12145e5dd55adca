// Package failover adds up how long the services of a lost node are down at worst, holds that against the recovery
// budget, and names timing settings that contradict each other. It is what "crm timing" shows.
package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/policy"
	reasons "github.com/quorate/quorate/crm/policy/explain"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
)

// electionBackstop is how long an election takes at worst, when the votes of the first one were lost: raft tries again by itself
// after 5 to 10 s. Usually it takes one way there and back.
const electionBackstop = 10 * time.Second

// span is one part of the time in which the services of a lost node are down.
type span struct {
	what string
	time time.Duration
	why  string
}

// Timing says for each node how long its services are down at worst when it is lost, and names settings that contradict each other.
type Timing struct {
	Nodes          []Loss   `json:"nodes"`
	Contradictions []string `json:"contradictions"`

	Budget *Budget `json:"budget,omitempty"`
	Limits []Limit `json:"limits"`
}

// Loss is how long the services of one node are down at worst.
type Loss struct {
	Node         string `json:"node"`
	Milliseconds int64  `json:"milliseconds"`
	Parts        []Part `json:"parts"`
}

// Part is one step of a loss.
type Part struct {
	Part         string `json:"part"`
	Milliseconds int64  `json:"milliseconds"`
	Why          string `json:"why"`
}

// Of works out the timing of a cluster under a leader.
func Of(st *command.State, leader string, now time.Time) (*Timing, error) {
	v := &Timing{Nodes: []Loss{}, Contradictions: append([]string{}, Contradictions(st)...)}
	v.Limits = viewLimits(st.Document)
	var over string
	if v.Budget, over = viewBudget(st); over != "" {
		v.Contradictions = append(v.Contradictions, over)
	}
	nodes := slices.Clone(st.Members)
	for _, r := range st.Remotes {
		if r.Launcher == "" {
			nodes = append(nodes, r.Node)
		}
	}
	for i := range nodes {
		m := &nodes[i]
		if m.Removed || !m.Online {
			continue
		}
		spans, err := lossOf(st, m.Name, leader, now)
		if err != nil {
			return nil, err
		}
		n := Loss{Node: m.Name}
		for _, p := range spans {
			n.Milliseconds += p.time.Milliseconds()
			n.Parts = append(n.Parts, Part{p.what, p.time.Milliseconds(), p.why})
		}
		v.Nodes = append(v.Nodes, n)
	}
	return v, nil
}

// lossOf adds up what follows the loss of a node.
func lossOf(st *command.State, node, leader string, now time.Time) ([]span, error) {
	t, _, _ := timing.Of(st.Document)
	spans := []span{{"detection", 2*t.Dead + t.Interval, fmt.Sprintf("dead-after %v, up to twice that while heartbeats come irregularly, and a heartbeat of %v", t.Dead, t.Interval)}}
	if r := st.Remote(node); r != nil {
		spans[0] = remoteDetection(r, t.Dead)
	}
	if node == leader {
		spans = append(spans, span{"election", electionBackstop, "it leads: another leader is elected, usually at once; at worst, when votes are lost, by raft's own time-out"})
	}
	fence := fencingSpan(st, node)
	if wait := turnOf(st, node, leader); wait > 0 && fence.time > 0 {
		fence.time, fence.why = fence.time+wait, fmt.Sprintf("its turn of %v as the first of two, unless its device reports it as off; then %s", wait, fence.why)
	}
	spans = append(spans, fence)
	in, err := reasons.WhatIf(policy.Input{Document: command.PolicyDocument(st, leader), Now: now, Quorate: true}, "node "+node+" lost")
	if err != nil {
		return nil, err
	}
	d, err := policy.Decide(in)
	if err != nil {
		return nil, err
	}
	took, path := longest(d.Graph)
	why := "nothing would start elsewhere"
	if len(path) > 0 {
		why = "time-outs of " + strings.Join(path, ", ")
	}
	return append(spans, span{"start", took, why}), nil
}

// remoteDetection is how long it takes to notice that a node is lost which is no member.
func remoteDetection(r *command.RemoteNode, dead time.Duration) span {
	if r.Launcher != "" {
		limit := max(dead, timing.GuestSilence)
		return span{"detection", limit + dead, fmt.Sprintf("%v of silence, and a last attempt to reach it", limit)}
	}
	return span{"detection", 3 * dead, fmt.Sprintf("dead-after %v, and up to twice that while the other members try to reach it", dead)}
}

// turnOf is how long a node is left alone because it is the first of two voters.
func turnOf(st *command.State, node, leader string) (longest time.Duration) {
	first := leader
	if m := st.MemberByRaftID(st.Agreement.First); m != nil {
		first = m.Name
	}
	if st.MayVote() != 2 || st.TieBreaker != nil || node != first {
		return 0
	}
	all := usableDevices(st, func(string) bool { return true })
	switches := usableDevices(st, func(agent string) bool { return !command.ByDisk(agent) })
	for _, m := range st.Members {
		if !m.Removed {
			levels, _ := fencing.Plan(fencing.Subject{Target: m.Name, Action: fencing.Reboot}, all, verify.FenceTopology(st.Document))
			longest = max(longest, timing.Turn(m.Name, levels, switches, timing.FencingTimeout(st.Document, time.Now())))
		}
	}
	return longest
}

// usableDevices are the fence devices that are not stopped and whose agent is wanted.
func usableDevices(st *command.State, wanted func(agent string) bool) []fencing.Device {
	devices, _ := verify.FenceDevices(st.Document, time.Now())
	usable := verify.UsableFenceDevices(st.Document, time.Now())
	return slices.DeleteFunc(devices, func(d fencing.Device) bool {
		return !slices.ContainsFunc(usable, func(u verify.FenceDevice) bool { return u.ID == d.ID && wanted(u.Agent.Type) })
	})
}

// fencingSpan is how long the devices for a node may take together.
func fencingSpan(st *command.State, node string) span {
	if n := st.Document.Config.Node(node); n != nil && n.Witness {
		return span{what: "fencing", why: "a witness runs nothing, and is not fenced"}
	}
	if r := st.Remote(node); r != nil && r.Launcher != "" {
		return span{what: "fencing", why: "the stop of " + r.Launcher + " fences it"}
	}
	timeout := timing.FencingTimeout(st.Document, time.Now())
	devices := usableDevices(st, func(agent string) bool { return !slices.Contains(command.Unguarded(st, agent), node) })
	levels, _ := fencing.Plan(fencing.Subject{Target: node, Action: fencing.Reboot}, devices, verify.FenceTopology(st.Document))
	out := span{what: "fencing"}
	var parts []string
	if ms, err := cib.ParseInterval(options.Property(st.Document, time.Now(), "priority-fencing-delay")); err == nil && ms > 0 && len(levels) > 0 {
		out.time = time.Duration(ms) * time.Millisecond
		parts = append(parts, fmt.Sprintf("priority-fencing-delay %v", out.time))
	}
	for i, level := range levels {
		took := time.Duration(0)
		for _, id := range level {
			at := slices.IndexFunc(devices, func(d fencing.Device) bool { return d.ID == id })
			took += devices[at].Longest(node, timeout, i == 0 && id == level[0])
		}
		parts = append(parts, fmt.Sprintf("%s %v", strings.Join(level, "+"), took))
		out.time += took
	}
	if wait := command.WatchdogWait(st, node); wait > 0 {
		out.time = max(out.time, wait)
		parts = append(parts, fmt.Sprintf("its watchdog %v from the beginning", wait))
	}
	if len(parts) == 0 {
		out.why = "NOTHING can fence it: its services stay down until an administrator says that it is off"
		return out
	}
	out.why = "one after the other until one has confirmed: " + strings.Join(parts, ", ") + "; the time-outs of the operation and of the question whether it is off"
	return out
}

// longest is the longest chain of operations that wait for each other, by their time-outs, and what it consists of.
func longest(g *transition.Graph) (time.Duration, []string) {
	type chain struct {
		time time.Duration
		last int // the synapse before; -1 = none
		busy bool
		done bool
	}
	chains := make([]chain, len(g.Synapses))
	own := func(i int) time.Duration {
		a := &g.Synapses[i].Action
		interval, ms := "", int64(0)
		for _, x := range a.Attributes {
			switch x.Name {
			case "CRM_meta_interval":
				interval = x.Value
			case "CRM_meta_timeout":
				ms, _ = strconv.ParseInt(x.Value, 10, 64)
			}
		}
		if a.Kind != transition.ResourceOp || interval != "" && interval != "0" || a.Resource != nil && a.Resource.Class == "stonith" { // a fence device is no service
			return 0
		}
		if r := a.Resource; a.Task == "stop" && r != nil && cib.IsConnectionAgent(r.Class, r.Provider, r.Type) { // which takes no time
			return 0
		}
		return time.Duration(ms) * time.Millisecond
	}
	var walk func(i int) time.Duration
	walk = func(i int) time.Duration {
		c := &chains[i]
		if c.done || c.busy {
			return c.time
		}
		c.busy, c.last = true, -1
		before := time.Duration(0)
		for _, in := range g.Synapses[i].Inputs {
			if in.Synapse < 0 {
				continue
			}
			if t := walk(in.Synapse); t > before || c.last < 0 {
				before, c.last = t, in.Synapse
			}
		}
		c.time, c.done = before+own(i), true
		return c.time
	}
	end := -1
	for i := range g.Synapses {
		if t := walk(i); t > 0 && (end < 0 || t > chains[end].time) {
			end = i
		}
	}
	if end < 0 {
		return 0, nil
	}
	var path []string
	for i := end; i >= 0; i = chains[i].last {
		if t := own(i); t > 0 {
			a := &g.Synapses[i].Action
			path = append(path, fmt.Sprintf("%s %s %v", a.Resource.ID, a.Task, t))
		}
	}
	slices.Reverse(path)
	return chains[end].time, path
}

// Contradictions names settings that cannot work together, with the sum.
func Contradictions(st *command.State) (list []string) {
	doc := st.Document
	list = timing.Contradictions(doc, time.Now())
	timeout := fencing.DefaultTimeout
	if ms, err := cib.ParseInterval(options.Property(doc, time.Now(), "fencing-timeout")); err == nil && ms > 0 {
		timeout = time.Duration(ms) * time.Millisecond
	}
	priority, _ := cib.ParseInterval(options.Property(doc, time.Now(), "priority-fencing-delay"))
	devices, params := verify.FenceDevices(doc, time.Now())
	for i := range devices {
		d := &devices[i]
		sum, parts := time.Duration(0), []string(nil)
		for _, name := range []string{"delay", "login_timeout", "power_wait", "power_timeout"} { // what the agent itself may wait, one after the other
			if seconds, err := strconv.ParseFloat(params[i][name], 64); err == nil && seconds > 0 && seconds < 1e6 {
				sum += time.Duration(seconds * float64(time.Second))
				parts = append(parts, fmt.Sprintf("%s %ss", name, params[i][name]))
			}
		}
		if own := cmp.Or(d.Off.Timeout, d.Reboot.Timeout, timeout); sum >= own {
			list = append(list, fmt.Sprintf("device %s: %s = %v, and it is ended after %v: raise pcmk_reboot_timeout", d.ID, strings.Join(parts, " + "), sum, own))
		}
		if p := time.Duration(priority) * time.Millisecond; p > 0 && p <= max(d.Delay, d.DelayMax) {
			list = append(list, fmt.Sprintf("device %s: its delay of up to %v is not less than priority-fencing-delay %v, which then decides nothing", d.ID, max(d.Delay, d.DelayMax), p))
		}
	}
	if limit, relied := command.WatchdogTimeout(doc); relied && limit > 0 {
		for i := range st.Members {
			if own, armed := command.Watchdog(st, st.Members[i].Name); armed && own > limit {
				list = append(list, fmt.Sprintf("fencing-watchdog-timeout %v is less than the %v within which the watchdog of %s resets it: nobody relies on it", limit, own, st.Members[i].Name))
			}
		}
	}
	return list
}

// Limit is one of the limits that nodes go by.
type Limit struct {
	Limit        string `json:"limit"`
	Milliseconds int64  `json:"milliseconds"`
	Then         string `json:"then"`
}

func viewLimits(doc *cib.Document) (list []Limit) {
	for _, l := range timing.Table(doc) {
		list = append(list, Limit{l.Name, l.Time.Milliseconds(), l.What})
	}
	return list
}

// CanFence reports whether a device or a watchdog could fence a node.
func CanFence(st *command.State, node string) bool { return fencingSpan(st, node).time > 0 }
