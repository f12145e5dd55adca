package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// The bundle has notify=true on itself, as those of OpenStack do. What is ordered after its promotion must wait for the end of that.
func TestBundle_Promoted(t *testing.T) {
	cfg := usual(1)
	cfg.Remotes, cfg.PromotedBundle, cfg.Nodes = true, true, 3
	fail(t, simulate(t, cfg), cfg)
}

// The history of a deleted connection names a node of which nothing else is known. That is no reason to fence it.
func TestBundle_DeletedIsNotFenced(t *testing.T) {
	withRemotes(t, func(w *world) {
		s := w.newestState()
		at := slices.IndexFunc(s.Document.Config.Resources, func(r *cib.Resource) bool { return r.ID == "box" })
		bundle := cib.Object{Resource: s.Document.Config.Resources[at]}
		stopped := bundle.Clone()
		stopped.Resource.Meta = []cib.AttributeSet{{ID: "box-m", Pairs: []cib.NVPair{{ID: "box-m-1", Name: "target-role", Value: "Stopped"}}}}
		for _, o := range []*cib.Object{&stopped, nil, &bundle} {
			w.operator.do("bundle", func(s *command.State) *command.Entry {
				return config(s, cib.Change{Kind: cib.KindResource, ID: "box", Object: o})
			}, nil)
			w.checks.provided["boxed"] = 0 // it is down on purpose
			w.run(w.now + 3*time.Second)
			w.want(len(w.newestState().FencingFailures("box-0")) == 0, "a device was to fence box-0")
		}
	})
}

// The daemon of a host is stopped and started in maintenance, as for an upgrade. "crm wait" on a follower waits for an empty decision.
func TestGuest_HostRestartsInMaintenance(t *testing.T) {
	for name, service := range map[string]string{"g1": "guested", "box-0": "boxed"} {
		withRemotes(t, func(w *world) {
			m := w.machineByName(name)
			host, boot := m.remote.host, m.boot
			w.operator.maintainCluster(true)
			w.run(w.now + 2*time.Second)
			host.leavesForGood()
			w.run(w.now + 15*time.Second)
			w.want(host.proc == nil, "%s has not stopped", host.name)
			host.noProcess = false
			j := w.watch(nil)
			host.start()
			w.keepsRunning(name, service, 15*time.Second)
			w.want(name == "g1" || len(j.of("monitor", service, name)) > 0, "%s was not probed, so its score on the host is lost", service)
			d, err := policy.Decide(policy.Input{Document: command.PolicyDocument(w.newestState(), host.name), Now: epoch.Add(w.now), Quorate: true})
			w.want(err == nil && len(d.Graph.Synapses) == 0, "the decision in maintenance is not empty: %v", err)
			w.operator.maintainCluster(false)
			w.keepsRunning(name, service, 15*time.Second)
			w.want(m.boot == boot, "%s was restarted", name)
		})
	}
}

// Somebody stops the container with podman. It is started again without waiting for its monitor, or for the timeout of its connection.
func TestBundle_StoppedByHand(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("box-0")
		boot := m.boot
		m.leaveRemote()
		w.reach(15*time.Second, "the service runs in a new container", func() bool { return m.boot > boot && w.provided("boxed") })
	})
}

// The daemon does not come up in the containers of one host. No other member could reach it there, so the container moves.
func TestBundle_NoDaemonOnOneHost(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("box-0")
		host := m.remote.host
		m.noProcess = true
		m.killRemote()
		w.checks.provided["boxed"] = 0 // it cannot work meanwhile
		w.reach(45*time.Second, "the container has moved", func() bool { return m.remote.host != host })
		m.noProcess = false
		m.start()
		w.reach(10*time.Second, "its service runs", func() bool { return w.provided("boxed") })
	})
}
