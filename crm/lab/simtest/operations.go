package simtest

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/agents"
)

// operations is what the agents saw, in the order in which it happened: which operation began and ended where. Dependents are
// judged from it, notifications, migrations and the expectations of monitors.
type operations struct {
	w *world
	// told counts the notifications before an operation that an instance got since the last such operation ended; owed those that
	// it is still to get after one. Both by instance, operation and the machine of the operation.
	told, owed map[notice]int
	orderly    bool // nothing but the cluster's own plans decides: each notification is expected exactly once
}

// notice is a notification that the instance on a machine gets of an operation of the instance on another.
type notice struct{ at, operation, of string }

func newOperations(w *world) operations {
	return operations{w: w, told: map[notice]int{}, owed: map[notice]int{}}
}

// expect begins or ends the time in which each notification is expected exactly once.
func (o *operations) expect(orderly bool) {
	o.orderly = orderly
	clear(o.told)
	clear(o.owed)
}

// notified lists the machines that a notification names for its operation.
func notified(req *agents.Request) []string {
	return strings.Fields(req.Meta["notify_"+req.Meta["notify_operation"]+"_uname"])
}

// begins is called when an agent is started for an instance of the promotable clone.
func (o *operations) begins(m *machine, r *run) {
	req := &r.req
	if s := m.services["vm"]; o.orderly && req.Resource == "vm" && (req.Operation == agents.OpStart || req.Operation == agents.OpStop && s != nil && s.active) {
		o.w.violate("I11", "%s of vm on %s, though it could move while it ran", req.Operation, m.name)
	}
	if req.Resource != "cp" || r.own() {
		return
	}
	switch req.Operation {
	case agents.OpNotify:
		o.notify(m, req)
	case agents.OpStart, agents.OpStop, agents.OpPromote, agents.OpDemote:
		for _, other := range o.w.hosts() {
			n := notice{other.name, string(req.Operation), m.name}
			if s := other.services["cp"]; o.orderly && other != m && s != nil && s.settled && o.told[n] != 1 {
				o.w.violate("I11", "%s of cp begins on %s, of which the instance on %s was told %d times", req.Operation, m.name, other.name, o.told[n])
			}
		}
	}
}

func (o *operations) notify(m *machine, req *agents.Request) {
	operation := req.Meta["notify_operation"]
	for _, of := range notified(req) {
		n := notice{m.name, operation, of}
		running := o.w.machineByName(of).busyWith("cp", agents.Operation(operation))
		if req.Meta["notify_type"] == "pre" {
			// What a node without quorum has begun by itself is known to nobody else.
			if running && !o.w.machineByName(of).busyAlone("cp") {
				o.w.violate("I11", "%s is told that a %s on %s is to come, which goes on", m.name, operation, of)
			}
			if o.told[n]++; o.orderly && o.told[n] > 1 {
				o.w.violate("I11", "%s is told %d times that a %s on %s is to come", m.name, o.told[n], operation, of)
			}
			continue
		}
		if running {
			o.w.violate("I11", "%s is told that a %s on %s has ended, which goes on", m.name, operation, of)
		}
		if o.owed[n]--; o.orderly && o.owed[n] < 0 {
			o.w.violate("I11", "%s is told again that a %s on %s has ended", m.name, operation, of)
		}
	}
}

// ends is called when an agent has ended.
func (o *operations) ends(m *machine, r *run, rc agents.ExitCode) {
	req := &r.req
	if req.Operation == agents.OpMonitor && req.Interval > 0 {
		o.monitored(m, req, rc)
	}
	if req.Resource != "cp" || r.own() {
		return
	}
	switch req.Operation {
	case agents.OpStart, agents.OpStop, agents.OpPromote, agents.OpDemote:
		for _, other := range o.w.hosts() {
			n := notice{other.name, string(req.Operation), m.name}
			delete(o.told, n)
			o.owed[n] = 0
			if s := other.services["cp"]; s != nil && s.active {
				o.owed[n] = 1
			}
		}
	}
}

// rest checks, when the cluster is at rest, that nobody waits for a notification.
func (o *operations) rest() {
	for n, times := range o.owed {
		if s := o.w.machineByName(n.at).services["cp"]; o.orderly && times > 0 && s != nil && s.active && (n.operation != "stop" || n.at != n.of) {
			o.w.violate("I11", "%s was not told that the %s on %s has ended", n.at, n.operation, n.of)
		}
	}
}

// monitored checks that a recurring monitor finds what it looks for, as long as the service is well: what the cluster does
// itself is no failure.
func (o *operations) monitored(m *machine, req *agents.Request, rc agents.ExitCode) {
	if serviceOf(req.Resource) == "solo" && o.w.operator.renamed && o.w.leftAlone() {
		return // renamed during maintenance and not cleaned up: the stop under the old name ends the service, as in Pacemaker
	}
	want := 0
	if text := req.Meta["op_target_rc"]; text != "" {
		want, _ = strconv.Atoi(text)
	}
	if s := m.services[serviceOf(req.Resource)]; int(rc) != want && s != nil && !s.broken && !s.stopFailed && !s.startFailed {
		o.w.violate("I14", "a monitor of %s on %s every %v expects %d and finds %v, though the service is well", req.Resource, m.name, req.Interval, want, rc)
	}
}

// own reports whether a node without quorum has decided on the run by itself.
func (r *run) own() bool {
	id := splitID(r.id)
	return id != nil && id.own()
}

// busyWith reports whether an operation of a resource goes on on the machine.
func (m *machine) busyWith(resource string, operations ...agents.Operation) bool {
	for _, id := range m.runOrder {
		if r := m.runs[id]; r != nil && r.result == nil && !r.killed && r.req.Resource == resource && slices.Contains(operations, r.req.Operation) {
			return true
		}
	}
	return false
}

// busyAlone reports whether an operation of a resource goes on on the machine that its node has decided on by itself.
func (m *machine) busyAlone(resource string) bool {
	return slices.ContainsFunc(m.runOrder, func(id string) bool {
		r := m.runs[id]
		return r != nil && r.result == nil && !r.killed && r.req.Resource == resource && r.own()
	})
}

// arriving names the machine on which a service arrives that is on its way; "" = there is none.
func (m *machine) arriving(resource string) string {
	for _, o := range m.w.hosts() {
		if o.busyWith(resource, agents.OpMigrateFrom) {
			return o.name
		}
	}
	return ""
}

// about is of what a notification tells, in words; "" = it is none.
func about(req *agents.Request) string {
	if req.Operation != agents.OpNotify {
		return ""
	}
	return " " + req.Meta["notify_type"] + "-" + req.Meta["notify_operation"] + " of " + strings.Join(notified(req), ",") + " to"
}
