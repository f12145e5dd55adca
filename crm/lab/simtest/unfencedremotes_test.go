package simtest

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func (w *world) setFencing(on bool) {
	w.operator.do("fencing", func(s *command.State) *command.Entry {
		sets := cib.CloneSets(s.Document.Config.Properties)
		cib.Overwrite(sets, nil, "stonith-enabled", strconv.FormatBool(on))
		return config(s, cib.Change{Kind: cib.KindProperties, ID: sets[0].ID, Object: &cib.Object{Set: &sets[0]}})
	}, nil)
	w.run(w.now + 2*time.Second)
}

// unfencedRemotes is withRemotes while stonith-enabled is false. The cluster needs no proof then that a machine without power is off.
func unfencedRemotes(t *testing.T, name string, script func(w *world)) {
	t.Run(name, func(t *testing.T) {
		withRemotes(t, func(w *world) {
			w.setFencing(false)
			w.every(10*time.Millisecond, func() {
				for _, m := range slices.Concat(w.machines, w.remotes) {
					if !m.on {
						w.ledger.fenced(m)
					}
				}
			})
			script(w)
			w.setFencing(true)
		})
	})
}

// Without fencing, too, a node that has only lost its connection keeps its services.
func TestUnfenced_ServicesOutliveTheirConnection(t *testing.T) {
	for name, fault := range connectionFaults {
		unfencedRemotes(t, name, func(w *world) {
			fault(w, w.machineByName("r1"))
			w.keepsRunning("r1", "far", 25*time.Second)
		})
	}
	for name, service := range map[string]string{"g1": "guested", "box-0": "boxed"} {
		unfencedRemotes(t, "a new daemon on the host of "+name, func(w *world) {
			host := w.machineByName(name).remote.host
			host.kill(true)
			host.restart(100 * time.Millisecond)
			w.keepsRunning(name, service, 20*time.Second)
		})
	}
}

func TestUnfenced_LostNodesAreRecovered(t *testing.T) {
	unfencedRemotes(t, "r1", func(w *world) {
		m := w.machineByName("r1")
		m.powerOff("it loses power")
		w.movesWithin("far", m, 15*time.Second)
		m.powerOn()
		w.run(w.now + 45*time.Second)
		w.want(w.holder("far") == m, "far has not moved back")
	})
	for name, service := range map[string]string{"g1": "guested", "box-0": "boxed"} {
		unfencedRemotes(t, name, func(w *world) {
			w.machineByName(name).pauseRemote(time.Hour)
			w.run(w.now + 25*time.Second)
			w.want(w.provided(service), "%s does not work", service)
		})
		unfencedRemotes(t, "the host of "+name, func(w *world) {
			w.powerLossOf(w.machineByName(name).remote.host)
			w.run(w.now + 40*time.Second)
			w.want(w.provided(service), "%s does not work", service)
		})
	}
}

// Nothing can stop a service that was left behind a connection, so it starts nowhere else until the node is connected again.
func TestUnfenced_ServiceIsLeftRunning(t *testing.T) {
	for name, disconnect := range map[string]func(w *world) (restore func()){
		"deleted": func(w *world) func() { return w.without("r1", "") },
		"stopped": func(w *world) func() {
			return w.without("r1", `<primitive id="r1" class="ocf" provider="pacemaker" type="remote"><meta_attributes id="r1-m">
  <nvpair id="r1-1" name="target-role" value="Stopped"/></meta_attributes></primitive>`)
		},
	} {
		unfencedRemotes(t, name, func(w *world) {
			w.operator.unmanage("far", true)
			w.run(w.now + 2*time.Second)
			restore := disconnect(w)
			w.run(w.now + 15*time.Second)
			w.operator.unmanage("far", false)
			w.run(w.now + 10*time.Second)
			restore()
			w.keepsRunning("r1", "far", 20*time.Second)
		})
	}
}
