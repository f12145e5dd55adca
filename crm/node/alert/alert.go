// Package alert says which alert agents are to be called for what was applied, and with which environment.
//
// An event is told by the node that had its entry applied: results of operations by the node that ran them, what became of
// nodes by the leader, fencings by the node that carried them out, attributes by the node on which they were set. So each event is
// told once, and a node that replays its log after a restart tells nothing again.
//
// The variables are those of Pacemaker Explained 2.1, section 7.7, each as CRM_alert_NAME and CRM_notify_NAME. The package is
// pure: it starts nothing, and gets the time.
package alert

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

// Kinds of events, as CRM_alert_kind has them.
const (
	Node      = "node"
	Fencing   = "fencing"
	Resource  = "resource"
	Attribute = "attribute"
)

// Event is something that alert agents are told. Vars has the variables that only its kind has, without CRM_alert_.
type Event struct {
	Kind string
	Node string // that it is about
	Time time.Time
	Vars map[string]string
}

// Events tells what an entry did that alerts are for. before is the state that it was applied to.
func Events(before *command.State, e *command.Entry) []Event {
	at := time.UnixMilli(e.Time)
	switch e.Kind {
	case command.KindNodes:
		return nodeEvents(before, e.Nodes.Facts, at)
	case command.KindResults:
		return resultEvents(before, e.Results, at)
	case command.KindAttributes:
		var out []Event
		for _, a := range e.Attributes {
			if a.Name == "" || a.KeepValue || a.Write {
				continue
			}
			out = append(out, Event{Attribute, a.Node, at, map[string]string{"attribute_name": a.Name, "attribute_value": a.Value}})
		}
		return out
	}
	return nil
}

func nodeEvents(before *command.State, facts []command.NodeFact, at time.Time) (out []Event) {
	for _, f := range facts {
		desc := ""
		switch f.Change {
		case command.NodeJoined:
			desc = "member"
		case command.NodeLost, command.NodeLeft:
			desc = "lost"
		}
		m := before.Member(f.Name)
		if desc == "" || m == nil || m.Online == (desc == "member") {
			continue // nothing new: a process was restarted, or it was said before
		}
		out = append(out, Event{Node, f.Name, at, map[string]string{"desc": desc, "nodeid": strconv.Itoa(int(m.NodeID))}})
	}
	return out
}

// RemoteEvents tells of the remote nodes, guests and containers that an entry has made come or go. They have no node id.
func RemoteEvents(before, after *command.State, e *command.Entry) (out []Event) {
	for was, is := range command.ChangedRemotes(before, after) {
		if was.Present() == is.Present() {
			continue
		}
		desc := "lost"
		if is.Present() {
			desc = "member"
		}
		out = append(out, Event{Node, cmp.Or(is, was).Node.Name, time.UnixMilli(e.Time), map[string]string{"desc": desc, "nodeid": "0"}})
	}
	return out
}

func resultEvents(before *command.State, results []command.Result, at time.Time) (out []Event) {
	for i := range results {
		r := &results[i]
		p := r.Local
		if p == nil {
			if at := slices.IndexFunc(before.Pending, func(p command.Pending) bool { return p.ID == r.ID }); at >= 0 {
				p = &before.Pending[at]
			}
		}
		if p == nil && r.Recurring != nil { // a later result of a recurring monitor
			p = &command.Pending{Node: r.Node, Resource: r.Recurring.Resource, Task: r.Recurring.Task, IntervalMS: r.Recurring.IntervalMS}
		}
		switch {
		case p == nil || p.Task == cib.OpNotify || p.Task == cib.OpCancel:
		case p.Task == cib.OpFence:
			out = append(out, fencingEvent(p, r, at))
			if m := before.Member(p.Target); m != nil && m.Online && switchedOff(p, r, m) {
				out = append(out, Event{Node, m.Name, at, map[string]string{"desc": "lost", "nodeid": strconv.Itoa(int(m.NodeID))}})
			}
		case p.Resource != "":
			out = append(out, resourceEvent(p, r, at))
		}
	}
	return out
}

// switchedOff reports whether a fencing ended the process of the node that is a member. One that was told late may have ended an earlier one.
func switchedOff(p *command.Pending, r *command.Result, m *command.Member) bool {
	return r.RC == 0 && r.Status == command.StatusDone && p.FenceOp != "on" && (r.Local == nil || m.Incarnation == p.TargetIncarnation)
}

func fencingEvent(p *command.Pending, r *command.Result, at time.Time) Event {
	said := "OK"
	if r.RC != 0 || r.Status != 0 {
		said = agents.Status(r.Status).String()
		if r.ExitReason != "" {
			said += " (" + r.ExitReason + ")"
		}
	}
	return Event{Fencing, p.Target, at, map[string]string{
		"desc": fmt.Sprintf("Operation %s of %s by %s: %s", p.FenceOp, p.Target, r.Node, said),
		"task": p.FenceOp, "rc": strconv.Itoa(r.RC),
	}}
}

func resourceEvent(p *command.Pending, r *command.Result, at time.Time) Event {
	node := p.Node
	if p.RunsOn != "" {
		node = p.RunsOn
	}
	desc := agents.ExitCode(r.RC).String()
	took := r.ExecMS
	switch status := agents.Status(r.Status); status {
	case agents.StatusDone:
	case agents.StatusTimeout:
		desc, took = "Timed Out", p.TimeoutMS
	default:
		desc = status.String()
	}
	return Event{Resource, node, at, map[string]string{
		"rsc": p.Resource, "task": p.Task, "interval": strconv.FormatInt(p.IntervalMS, 10), "desc": desc,
		"status": strconv.Itoa(r.Status), "rc": strconv.Itoa(r.RC), "target_rc": strconv.Itoa(p.ExpectedRC),
		"exec_time": strconv.FormatInt(took, 10),
	}}
}

// Call is one run of an alert agent.
type Call struct {
	Alert     string // id
	Path      string
	Recipient string
	Timeout   time.Duration
	Env       map[string]string
}

// Defaults of an alert's meta-attributes.
const (
	defaultTimeout = 30 * time.Second
	defaultFormat  = "%H:%M:%S.%06N"
)

// Calls lists the agents to run for an event: one for each recipient of each alert that wants it. sequence grows with each
// event of a node.
func Calls(c *cib.Configuration, e Event, sequence uint64, version string) (out []Call) {
	for i := range c.Alerts {
		a := &c.Alerts[i]
		if a.Path == "" || !wants(a.Select, e) {
			continue
		}
		recipients := a.Recipients
		if len(recipients) == 0 {
			recipients = []cib.AlertRecipient{{}}
		}
		for _, r := range recipients {
			out = append(out, call(a, &r, e, sequence, version))
		}
	}
	return out
}

// wants applies the filter. Without one, an agent gets all but attributes.
func wants(s *cib.AlertSelect, e Event) bool {
	if s == nil || !s.Nodes && !s.Fencing && !s.Resources && !s.AttributesOn {
		return e.Kind != Attribute || command.Alarm(e.Vars["attribute_name"]) && e.Vars["attribute_value"] != ""
	}
	switch e.Kind {
	case Node:
		return s.Nodes
	case Fencing:
		return s.Fencing
	case Resource:
		return s.Resources
	}
	return s.AttributesOn && (len(s.Attributes) == 0 ||
		slices.ContainsFunc(s.Attributes, func(a cib.AlertAttribute) bool { return a.Name == e.Vars["attribute_name"] }))
}

func call(a *cib.Alert, r *cib.AlertRecipient, e Event, sequence uint64, version string) Call {
	metas, parameters := options.Alert(a, r, e.Time)
	meta := func(name, otherwise string) string {
		if v, ok := metas.Lookup(name); ok {
			return v
		}
		return otherwise
	}
	timeout := defaultTimeout
	if text := meta("timeout", ""); text != "" { // without a text ParseTimeout has the default of operations
		if ms, err := cib.ParseTimeout(text); err == nil {
			timeout = time.Duration(ms) * time.Millisecond
		}
	}
	env := parameters.Values
	maps.DeleteFunc(env, func(name, _ string) bool { return loader(name) })
	vars := maps.Clone(e.Vars)
	if vars == nil {
		vars = map[string]string{}
	}
	vars["kind"], vars["node"], vars["recipient"], vars["version"] = e.Kind, e.Node, r.Value, version
	vars["node_sequence"] = strconv.FormatUint(sequence, 10)
	vars["timestamp"] = Format(e.Time, meta("timestamp-format", defaultFormat))
	vars["timestamp_epoch"] = strconv.FormatInt(e.Time.Unix(), 10)
	vars["timestamp_usec"] = strconv.Itoa(e.Time.Nanosecond() / 1000)
	for name, value := range vars {
		env["CRM_alert_"+name], env["CRM_notify_"+name] = value, value
	}
	return Call{Alert: a.ID, Path: a.Path, Recipient: r.Value, Timeout: timeout, Env: env}
}

// loader reports whether a variable changes which code a program runs. Who writes the configuration must not choose that.
func loader(name string) bool {
	return name == "" || strings.ContainsAny(name, "=\x00") || strings.HasPrefix(name, "LD_") || strings.HasPrefix(name, "BASH_FUNC_") ||
		slices.Contains([]string{"PATH", "ENV", "BASH_ENV", "IFS", "SHELLOPTS"}, name)
}
