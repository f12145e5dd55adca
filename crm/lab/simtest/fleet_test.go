package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
)

// servicesOfRemote is how many resources each node of a fleet runs.
const servicesOfRemote = 20

// fleet is a cluster of seven voters with many remote nodes, and what was measured on it.
type fleet struct {
	w    *world
	size int

	decisions int
	decided   time.Duration // of the real clock, as the next two
	idle      time.Duration // to simulate a minute at rest
	entries   uint64        // that the log has gained in it
	stateSize int
	// These are simulated times: until all runs, until the services of a lost remote node run again, and until the remote nodes of a lost
	// member are connected again.
	up, recovered, reconnected time.Duration
}

func fleetNode(i int) string       { return fmt.Sprintf("f%04d", i) }
func fleetService(i, k int) string { return fmt.Sprintf("f%04d-%02d", i, k) }

// connections defines the connections of the fleet, and keeps all other resources away from it.
func (f *fleet) connections() (resources, constraints string) {
	var all, set strings.Builder
	for i := range f.size {
		fmt.Fprintf(&all, `<primitive id="%s" class="ocf" provider="pacemaker" type="remote"><operations>`+
			`<op id="%[1]s-mon" name="monitor" interval="60s" timeout="30s"/></operations>`+
			`<meta_attributes id="%[1]s-m"><nvpair id="%[1]s-s" name="resource-stickiness" value="100"/></meta_attributes></primitive>`, fleetNode(i))
	}
	for _, r := range f.w.newestState().Document.Config.Resources {
		fmt.Fprintf(&set, `<resource_ref id="%s"/>`, r.ID)
	}
	return all.String(), `<rsc_location id="members" resource-discovery="never"><resource_set id="members-set">` + set.String() +
		`</resource_set><rule id="members-r" score="-INFINITY"><expression id="members-e" attribute="#kind" operation="ne" value="cluster"/></rule></rsc_location>`
}

// services defines those of some nodes. Each may run on its own node and on the next one.
func (f *fleet) services(from, to int) (resources, constraints string) {
	var all, locations strings.Builder
	for i := from; i < to; i++ {
		var set strings.Builder
		for k := range servicesOfRemote {
			all.WriteString(strings.Replace(primitive(fleetService(i, k)), `interval="2s"`, `interval="60s"`, 1))
			fmt.Fprintf(&set, `<resource_ref id="%s"/>`, fleetService(i, k))
		}
		for next, score := range []int{200, 100} {
			fmt.Fprintf(&locations, `<rsc_location id="on-%d-%d" node="%s" score="%d" resource-discovery="exclusive">`+
				`<resource_set id="on-%[1]d-%[2]d-set">%[5]s</resource_set></rsc_location>`, i, next, fleetNode((i+next)%f.size), score, set.String())
		}
	}
	return all.String(), locations.String()
}

// nodesOfChange is for how many nodes one change adds services. All would not fit into an entry of the log.
const nodesOfChange = 250

func (f *fleet) configure() {
	f.add(f.connections())
	for from := 0; from < f.size; from += nodesOfChange {
		f.add(f.services(from, min(from+nodesOfChange, f.size)))
	}
}

// add makes one change, and waits for it.
func (f *fleet) add(resources, constraints string) {
	w := f.w
	doc, _, err := cibxml.Read([]byte(`<cib validate-with="pacemaker-3.9"><configuration><resources>` + resources + `</resources><constraints>` +
		constraints + `</constraints></configuration></cib>`))
	if w.want(err == nil, "the definition of the fleet: %v", err); err != nil {
		return
	}
	changes, based := cib.Diff(&cib.Document{}, doc), map[string]uint64{}
	for i := range changes {
		based[changes[i].Key()] = 0
	}
	want := len(w.newestState().Document.Config.Resources) + len(doc.Config.Resources)
	w.operator.once("fleet", &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: changes, Based: based}})
	f.await("the change is stored", func() bool { return len(w.newestState().Document.Config.Resources) == want })
}

// await runs until something holds, and returns how long that took.
func (f *fleet) await(what string, holds func() bool) time.Duration {
	w, began := f.w, f.w.now
	for w.run(w.now+100*time.Millisecond) && !holds() {
		w.want(w.now < began+10*time.Minute, "waited ten minutes until %s", what)
	}
	return w.now - began
}

// serves reports whether the services of node i have started on that machine.
func (f *fleet) serves(m *machine, i int) bool {
	for k := range servicesOfRemote {
		if s := m.services[fleetService(i, k)]; s == nil || !s.settled {
			return false
		}
	}
	return true
}

func (f *fleet) allServe() bool {
	for i, m := range f.w.fleet {
		if !f.serves(m, i) {
			return false
		}
	}
	return true
}

func (f *fleet) allOnline() bool {
	s := f.w.newestState()
	return !slices.ContainsFunc(f.w.fleet, func(m *machine) bool { return !m.online(s) })
}

func (f *fleet) atRest() bool { return f.allServe() && f.allOnline() && f.w.unrest() == "" }

// stops counts the stops on the fleet, and its boots.
func (f *fleet) stops() (n int) {
	for _, m := range f.w.fleet {
		n += m.boot
		for _, s := range m.services {
			n += s.stops
		}
	}
	return n
}

// play brings the fleet up, lets it rest, and takes the power from one of its nodes and from a member.
func (f *fleet) play(w *world) {
	f.w, w.thinking = w, time.Millisecond
	for _, c := range w.clients {
		c.stopped = true
	}
	for i := range f.size {
		w.fleet = append(w.fleet, w.newRemote(fleetNode(i), ""))
		w.run(w.now + 20*time.Millisecond)
	}
	f.await("all have joined", func() bool { return len(w.newestState().Remotes) == f.size })
	configured := w.now
	f.configure()
	f.await("all services run", f.allServe)
	f.up = w.now - configured
	f.await("the cluster rests", f.atRest)

	index, began := w.newestState().Index, time.Now()
	w.run(w.now + time.Minute)
	f.idle, f.entries = time.Since(began), w.newestState().Index-index
	data, err := w.newestState().Encode()
	w.want(err == nil, "the state cannot be encoded: %v", err)
	f.stateSize = len(data)

	w.fleet[0].powerOff("it loses power")
	f.recovered = f.await("its services run on the next node", func() bool { return f.serves(w.fleet[1], 0) })
	f.await("they are back", f.atRest)

	relay, stops := w.relayOf(w.fleet[0]), f.stops()
	relay.powerOff("it loses power")
	f.reconnected = f.await("its remote nodes are connected again", func() bool {
		return f.allOnline() && !slices.ContainsFunc(w.newestState().Remotes, func(r *command.RemoteNode) bool { return r.Relay == relay.name })
	})
	f.await("it is back", f.atRest)
	w.want(f.stops() == stops, "the loss of a member has caused %d stops and boots of remote nodes", f.stops()-stops)
}

// config has each decision take as long in the simulation as the last one has really taken, if timed is set.
func (f *fleet) config(timed bool) Config {
	decide := func(in policy.Input) (*policy.Decision, error) {
		began := time.Now()
		d, err := policy.Decide(in)
		if took := time.Since(began); timed && len(in.Document.Config.Resources) > f.size*servicesOfRemote {
			f.decisions, f.decided, f.w.leastThinking = f.decisions+1, f.decided+took, took
		}
		return d, err
	}
	return Config{Seed: 3, Nodes: 7, kind: fencePlain, Settle: 5 * time.Minute, Verbose: *debugFlag, script: f.play, Decide: decide,
		Replica: replica.Config{SnapshotEntries: 10000}} // as in the daemon
}

func TestFleet(t *testing.T) {
	f := &fleet{size: 12}
	cfg := f.config(false)
	fail(t, simulate(t, cfg), cfg)
	if f.entries != 0 {
		t.Errorf("at rest the log has gained %d entries in a minute", f.entries)
	}
}

// BenchmarkFleet gives the figures of docs/performance.md.
func BenchmarkFleet(b *testing.B) {
	for _, size := range []int{100, 300, 1000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			for b.Loop() {
				f := &fleet{size: size}
				if r := Run(f.config(true)); r.Err != nil {
					b.Fatalf("%v\n%s", r.Err, strings.Join(r.Trace[max(0, len(r.Trace)-100):], "\n"))
				}
				b.ReportMetric(float64(f.idle.Microseconds())/60/float64(size), "idle-µs/s/node")
				b.ReportMetric(float64(f.entries), "idle-entries")
				b.ReportMetric(float64(f.stateSize)/1024/float64(size), "state-KiB/node")
				b.ReportMetric(f.decided.Seconds()/float64(f.decisions), "s/decision")
				b.ReportMetric(float64(f.decisions), "decisions")
				b.ReportMetric(f.up.Seconds(), "s-up")
				b.ReportMetric(f.recovered.Seconds(), "s-recovered")
				b.ReportMetric(f.reconnected.Seconds(), "s-reconnected")
			}
		})
	}
}
