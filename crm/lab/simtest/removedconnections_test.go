package simtest

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// without removes a resource and defines others in one change, and returns what puts that resource back.
func (w *world) without(id, added string) (restore func()) {
	original, _ := cib.FindObject(&w.newestState().Document.Config, cib.KindResource, id)
	w.define(added, id)
	return func() {
		w.operator.do("return of "+id, func(s *command.State) *command.Entry {
			return config(s, cib.Change{Kind: cib.KindResource, ID: id, Object: &original})
		}, nil)
	}
}

// A service that is not managed stays known on a node whose connection was deleted. When it is managed again, it moves after a fencing.
func TestRemote_ConnectionIsDeletedUnderAService(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("r1")
		w.operator.unmanage("far", true)
		w.run(w.now + 2*time.Second)
		restore := w.without("r1", "")
		w.run(w.now + 15*time.Second)
		w.want(w.holder("far") == m && len(w.power.log) == 0, "far is on %s, and the fencings are %v", w.holder("far").name, w.power.log)
		m.trouble()
		w.operator.unmanage("far", false)
		w.movesWithin("far", m, 15*time.Second)
		w.want(len(w.power.log) == 1, "the fencings are %v", w.power.log)
		restore()
	})
}

// A resource that comes with the same change is not probed on a node that is being removed: a container may lack its agent.
func TestRemote_NoProbeOnANodeThatIsRemoved(t *testing.T) {
	for id, node := range map[string]string{"r2": "r2", "box": "box-0"} {
		withRemotes(t, func(w *world) {
			j := w.watch(nil)
			restore := w.without(id, `<primitive id="spare" class="ocf" provider="sim" type="Oracle"><meta_attributes id="spare-m">
  <nvpair id="spare-1" name="target-role" value="Stopped"/></meta_attributes></primitive>`)
			w.run(w.now + 10*time.Second)
			w.want(len(j.of("monitor", "spare", "")) > 0 && len(j.of("monitor", "spare", node)) == 0, "spare has %d probes, %d of them on %s", len(j.of("monitor", "spare", "")), len(j.of("monitor", "spare", node)), node)
			w.define("", "spare")
			restore()
		})
	}
}

// What provides a node leaves the configuration while a service runs there, as cibadmin allows it. A managed service moves without a
// fencing, and any other is not started a second time.
func TestRemote_NodeLeavesTheConfiguration(t *testing.T) {
	for _, row := range []struct{ name, id, replacement, node, service string }{
		{"a connection", "r1", "", "r1", "far"},
		{"a virtual machine", guestLauncher, "", "g1", "guested"},
		{"the meta attribute remote-node", guestLauncher, primitive(guestLauncher), "g1", "guested"},
	} {
		for _, fencing := range []bool{true, false} {
			for _, managed := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s, fencing %v, managed %v", row.name, fencing, managed), func(t *testing.T) {
					withRemotes(t, func(w *world) {
						m := w.machineByName(row.node)
						w.setFencing(fencing)
						w.operator.unmanage(row.service, !managed)
						w.dropConstraint("vm-members")
						restore := w.without(row.id, row.replacement)
						if managed {
							w.movesWithin(row.service, m, 20*time.Second)
						} else {
							w.run(w.now + 20*time.Second)
						}
						w.want(len(w.power.log) == 0, "the fencings are %v", w.power.log)
						m.trouble()
						w.operator.unmanage(row.service, false)
						w.run(w.now + 15*time.Second)
						restore()
						w.run(w.now + 30*time.Second)
						w.want(w.provided(row.service), "%s does not work", row.service)
						w.setFencing(true)
					})
				})
			}
		}
	}
}

// A virtual machine or container that is deleted stops only when the service in it has.
func TestGuest_StopsInOrderWhenItIsDeleted(t *testing.T) {
	for id, names := range map[string][2]string{guestLauncher: {guestLauncher, "guested"}, "box": {containerLauncher, "boxed"}} {
		withRemotes(t, func(w *world) {
			w.dropConstraint("vm-members")
			const stopTakes = 3 * time.Second
			j := w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
				if s.what() == "stop" && s.req.Resource == names[1] {
					*took = stopTakes
				}
			})
			restore := w.without(id, "")
			w.run(w.now + 15*time.Second)
			outer, inner := j.of("stop", names[0], ""), j.of("stop", names[1], "")
			w.want(len(outer) == 1 && len(inner) == 1 && outer[0].at >= inner[0].at+stopTakes, "%s has not waited for the stop of %s", names[0], names[1])
			restore()
		})
	}
}

// No device is asked to fence a deleted guest in which a stop fails. The stop of its virtual machine ends the service.
func TestGuest_StopFailsWhenItIsDeleted(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("g1")
		w.dropConstraint("vm-members")
		m.service("guested").noStop = true
		restore := w.without(guestLauncher, "")
		w.movesWithin("guested", m, 15*time.Second)
		restore()
	})
}

// A refresh erases the history of a connection that was deleted in maintenance. Its node is still emptied in order afterwards.
func TestRemote_RefreshAfterItIsDeleted(t *testing.T) {
	withRemotes(t, func(w *world) {
		w.operator.maintainCluster(true)
		w.run(w.now + 2*time.Second)
		restore := w.without("r1", "")
		w.operator.refresh()
		w.run(w.now + 5*time.Second)
		w.operator.maintainCluster(false)
		w.movesWithin("far", w.machineByName("r1"), 15*time.Second)
		w.want(len(w.power.log) == 0, "the fencings are %v", w.power.log)
		restore()
	})
}

func (w *world) dropConstraint(id string) {
	w.operator.do("removal of "+id, func(s *command.State) *command.Entry { return config(s, cib.Change{Kind: cib.KindConstraint, ID: id}) }, nil)
	w.run(w.now + 2*time.Second)
}
