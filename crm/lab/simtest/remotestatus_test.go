package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/alert"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// notices returns the notices of the leader, a line each.
func (w *world) notices() string {
	var lines []string
	if m := w.leader(); m != nil {
		for _, n := range m.proc.verdict().Notices {
			lines = append(lines, fmt.Sprintf("%s: %s. %s %s", n.Severity, n.What, n.Does, n.Do))
		}
	}
	return strings.Join(lines, "\n")
}

// noticesWithin runs until the notices have a text, and returns all that they have said until then.
func (w *world) noticesWithin(limit time.Duration, want string) (said string) {
	var seen uint64
	for end, due := w.now+limit, w.now; w.now < end; w.run(w.now + time.Millisecond) {
		m := w.leader()
		if m == nil || m.proc.index == seen && w.now < due { // some notices last only from one entry to the next
			continue
		}
		seen, due = m.proc.index, w.now+100*time.Millisecond
		now := w.notices()
		if said += now; strings.Contains(now, want) {
			return said
		}
	}
	w.violate("script", "no notice has said %q. In the end:\n%s", want, w.notices())
	return said
}

func TestVerdict_RemoteNodes(t *testing.T) {
	for _, row := range []struct {
		name  string
		fault func(w *world, m *machine)
		// says are the notices that come one after the other, and never is a part of none until then.
		says  []string
		never string
	}{
		{"it stops in order", func(_ *world, m *machine) { m.noProcess = true; m.leaveRemote() },
			[]string{"warning: r1 is down"}, "critical"},
		{"it hangs", func(_ *world, m *machine) { m.pauseRemote(time.Hour) },
			[]string{"recovering: r1 does not answer", "warning: r1 is down; it was fenced"}, "critical"},
		{"its member does not reach it", func(w *world, m *machine) { w.cutRemote(m, 15*time.Second, w.relayOf(m)) },
			[]string{"warning: r1 is not reached by"}, "crm resource cleanup r1"},
		{"its member is lost", func(w *world, m *machine) { w.powerLossOf(w.relayOf(m)) },
			[]string{"recovering: No member is connected to r1"}, "It fences r1 first"},
		{"a guest hangs", func(w *world, _ *machine) { w.machineByName("g1").pauseRemote(time.Hour) },
			[]string{"recovering: g1 has failed"}, "critical"},
		{"a container hangs", func(w *world, _ *machine) { w.machineByName("box-0").pauseRemote(time.Hour) },
			[]string{"recovering: box-0 has failed"}, "critical"},
	} {
		t.Run(row.name, func(t *testing.T) {
			withRemotes(t, func(w *world) {
				m := w.machineByName("r1")
				if said := w.notices(); strings.Contains(said, "r1") || strings.Contains(said, "g1") || strings.Contains(said, "box") {
					w.violate("script", "before the fault:\n%s", said)
				}
				row.fault(w, m)
				for _, want := range row.says {
					if said := w.noticesWithin(20*time.Second, want); strings.Contains(said, row.never) {
						w.violate("script", "the notices have said %q:\n%s", row.never, said)
					}
				}
				if m.noProcess {
					m.noProcess = false
					m.start()
				}
			})
		})
	}
}

// drillOf plays the loss of a node on the present state, and returns what becomes of each service.
func (w *world) drillOf(node string) map[string]drill.Service {
	in := policy.Input{Document: command.PolicyDocument(w.newestState(), w.leader().name), Now: w.leader().proc.wall(), Quorate: true}
	sc, err := drill.LossesOf(in).Nodes([]string{node})
	var result *drill.Result
	if err == nil {
		result, err = drill.Play(in, in.Document, sc)
	}
	if err != nil {
		w.violate("script", "the drill of %s: %v", node, err)
		return nil
	}
	services := map[string]drill.Service{}
	for _, s := range result.Services {
		services[s.Resource] = s
	}
	return services
}

// A drill foretells which services the real loss interrupts, and where they are afterwards.
func TestDrill_RemoteNodes(t *testing.T) {
	for name, victim := range map[string]func(w *world) *machine{
		"a remote node":             func(w *world) *machine { return w.machineByName("r1") },
		"the member that holds it":  func(w *world) *machine { return w.relayOf(w.machineByName("r1")) },
		"the host of a guest":       func(w *world) *machine { return w.holder(guestLauncher) },
		"the host of the container": func(w *world) *machine { return w.holder(containerLauncher) },
		"a guest":                   func(w *world) *machine { return w.machineByName("g1") },
	} {
		t.Run(name, func(t *testing.T) {
			withRemotes(t, func(w *world) {
				w.shortenTurns()
				m, services := victim(w), []string{"far", "guested", "boxed"}
				foretold, began := w.drillOf(m.name), map[string]any{}
				for _, id := range services {
					began[id] = w.ledger.row(id).began
				}
				if m.name == "g1" {
					m.pauseRemote(time.Hour)
				} else {
					m.noProcess = true
					m.powerOff("it loses power")
				}
				w.run(w.now + shortTurn + 30*time.Second)
				for _, id := range services {
					s, interrupted := foretold[id], began[id] != any(w.ledger.row(id).began)
					onRemote := func(places []string) bool { return len(places) == 1 && w.machineByName(places[0]).name == s.Before[0] }
					if len(s.After) != 1 || interrupted != (s.Worst > 0) || onRemote(s.After) != onRemote(w.ledger.holders(id)) {
						w.violate("script", "after the loss of %s, %s is on %v, interrupted %v; the drill said %+v", m.name, id, w.ledger.holders(id), interrupted, s)
					}
				}
				if m.noProcess {
					m.noProcess = false
					m.powerOff("it is repaired")
					m.powerOn()
					w.run(w.now + 25*time.Second) // until the members that have failed to connect have tried again
				}
			})
		})
	}
}

// Clients and alert agents learn when a remote node goes and comes, and nothing of a move of its connection.
func TestEvents_RemoteNodes(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("r1")
		var told []string
		follow := func(d time.Duration) {
			for end := w.now + d; w.now < end; {
				before := w.newestState()
				w.run(w.now + 50*time.Millisecond)
				for _, e := range api.Events(before, w.newestState()) {
					if e.Kind == api.EventNode && e.Node == m.name {
						told = append(told, e.State)
					}
				}
				for _, e := range alert.RemoteEvents(before, w.newestState(), &command.Entry{}) {
					told = append(told, e.Node+" "+e.Vars["desc"])
				}
			}
		}
		w.operator.ban("r1", w.relayOf(m).name, true)
		follow(5 * time.Second)
		m.pauseRemote(time.Hour)
		follow(35 * time.Second)
		if want := []string{"offline", "r1 lost", "online", "r1 member"}; !slices.Equal(told, want) {
			w.violate("script", "the events are %q, want %q", told, want)
		}
	})
}

// "crm node fence" ends for a guest when it has been off, and not before.
func TestGuestFencing_IsSeenAfterTheStop(t *testing.T) {
	for _, name := range []string{"g1", "box-0"} {
		withRemotes(t, func(w *world) {
			m, before := w.machineByName(name), w.newestState()
			boot := m.boot
			m.trouble()
			w.operator.once("fencing", &command.Entry{Kind: command.KindAttributes,
				Attributes: []command.Attribute{{Node: name, Name: "terminate", Value: "true"}}})
			for end := w.now + 20*time.Second; w.now < end && w.newestState().GuestFencing(before, name) == nil; {
				w.run(w.now + 10*time.Millisecond)
			}
			if f := w.newestState().GuestFencing(before, name); f == nil || m.on && m.boot == boot {
				w.violate("script", "the fencing of %s is %+v; it has been off: %v", name, f, !m.on || m.boot != boot)
			}
		})
	}
}

// shownOverview is what "crm status" shows of a resource.
func (w *world) shownOverview(s *command.State, id string) *model.Resource {
	c, err := policy.Read(policy.Input{Document: command.PolicyDocument(s.Overview(), w.leader().name), Now: w.leader().proc.wall(), Quorate: true})
	if err != nil {
		w.violate("script", "the status: %v", err)
		return &model.Resource{}
	}
	return c.Resource(id)
}

func TestStatus_ConnectionOfANodeThatIsDown(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("r1")
		m.noProcess = true
		m.leaveRemote()
		w.noticesWithin(20*time.Second, "warning: r1 is down")
		w.run(w.now + 5*time.Second)
		conn := w.shownOverview(w.newestState(), "r1")
		w.want(conn.Role == model.RoleStopped && conn.PendingTask == "" && len(conn.Active) == 0, "the connection is shown as %v, %q", conn.Role, conn.PendingTask)
		m.noProcess = false
		m.start()
	})
}

// What may run on a lost node is shown there, also when its connection is deleted before the node is fenced.
func TestStatus_DeletedConnectionOfALostNode(t *testing.T) {
	withRemotes(t, func(w *world) {
		w.machineByName("r1").pauseRemote(time.Hour)
		w.noticesWithin(20*time.Second, "r1 does not answer")
		s := *w.newestState()
		s.Document = s.Document.Clone()
		c := &s.Document.Config
		c.Resources = slices.DeleteFunc(c.Resources, func(r *cib.Resource) bool { return r.ID == "r1" })
		c.Nodes = slices.DeleteFunc(c.Nodes, func(n cib.Node) bool { return n.Name == "r1" })
		far := w.shownOverview(&s, "far")
		w.want(len(far.Active) == 1 && far.Active[0].Name == "r1", "far is shown as %v", far.Role)
		w.noticesWithin(20*time.Second, "it was fenced")
	})
}
