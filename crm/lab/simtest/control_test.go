package simtest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
)

// seen is an operation that an agent was started for.
type seen struct {
	node string
	req  agents.Request
	at   time.Duration
}

// what names the operation, a notification as "post-promote".
func (s *seen) what() string {
	if s.req.Operation == agents.OpNotify {
		return s.req.Meta["notify_type"] + "-" + s.req.Meta["notify_operation"]
	}
	return string(s.req.Operation)
}

type journal []seen

// watch writes down the operations from now on. script, if it is not nil, may give one another duration and another result.
func (w *world) watch(script func(s *seen, took *time.Duration, rc *agents.ExitCode)) *journal {
	j := &journal{}
	w.scriptAgent = func(m *machine, req *agents.Request, took *time.Duration, rc *agents.ExitCode) {
		*j = append(*j, seen{m.name, *req, w.now})
		if script != nil {
			script(&(*j)[len(*j)-1], took, rc)
		}
	}
	return j
}

// of lists the operations of a kind for a resource, on a node or with "" on any.
func (j *journal) of(what, resource, node string) []seen {
	return slices.DeleteFunc(slices.Clone(*j), func(s seen) bool {
		return s.what() != what || s.req.Resource != resource || node != "" && s.node != node
	})
}

// reach lets time pass until something holds, for at most limit.
func (w *world) reach(limit time.Duration, what string, holds func() bool) bool {
	for end := w.now + limit; w.err == nil && !holds(); w.run(w.now + 10*time.Millisecond) {
		w.want(w.now < end, "after %v not yet: %s", limit, what)
	}
	return w.err == nil
}

// define adds the resources of an XML text to the configuration, and removes the named ones in the same change.
func (w *world) define(text string, remove ...string) {
	doc, _, err := cibxml.Read([]byte(`<cib validate-with="pacemaker-3.9"><configuration><resources>` + text + `</resources></configuration></cib>`))
	if err != nil {
		w.violate("contract", "definition: %v", err)
		return
	}
	var changes []cib.Change
	for _, id := range remove {
		changes = append(changes, cib.Change{Kind: cib.KindResource, ID: id})
	}
	for _, r := range doc.Config.Resources {
		changes = append(changes, cib.Change{Kind: cib.KindResource, ID: r.ID, Object: &cib.Object{Resource: r}})
	}
	done := false
	w.operator.do("definition", func(*command.State) *command.Entry {
		return &command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true, Changes: changes}}
	}, func(_ *process, r node.Reply) {
		done = true
		w.want(r.Outcome.Err == nil, "the definition is refused: %v", r.Outcome.Err)
	})
	w.reach(30*time.Second, "the definition is stored", func() bool { return done })
}

// cutAll cuts the machines from all others, and with apart from each other.
func (w *world) cutAll(d time.Duration, apart bool, these ...*machine) {
	var cut []pathKey
	for i, a := range w.machines {
		for _, b := range w.machines[:i] {
			if x, y := slices.Contains(these, a), slices.Contains(these, b); x != y || x && apart {
				cut = append(cut, both(a, b)...)
			}
		}
	}
	w.cutFor(d, cut)
}

// A node is still busy with a slow stop, which it began without quorum, when the cluster is whole again. The other services come back
// meanwhile, on that node too, and the leader does not decide over and over.
func TestSlowOwnStop(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		m := w.machineByName(w.ledger.holders("solo")[0])
		w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
			if s.what() == "stop" && s.req.Resource == "solo" {
				*took = 19 * time.Second
			}
		})
		w.power.refuse = true
		w.cutAll(time.Minute, true, w.machines...)
		w.reach(30*time.Second, "solo is being stopped", func() bool { return m.busyWith("solo", agents.OpStop) })
		w.run(w.now + 4*time.Second)
		w.heal()
		for _, c := range w.clients {
			c.stopped = true
		}
		decisions := w.hits["decision"]
		w.reach(14*time.Second, "the other services run", func() bool {
			return !slices.ContainsFunc(exclusives, func(name string) bool {
				return name != "solo" && !w.ledger.row(name).ready || len(w.ledger.holders(name)) == 0
			})
		})
		w.reach(20*time.Second, "solo has stopped", func() bool { return !m.busyWith("solo", agents.OpStop) })
		w.want(w.hits["decision"]-decisions < 60, "%d decisions during one stop", w.hits["decision"]-decisions)
		w.scriptAgent = nil
	})
}

// The leader is lost during an operation of an instance. The other instances get the notification that follows it all the same, before
// anything else happens to the clone or to what depends on it.
func TestLeaderLostBeforePostNotification(t *testing.T) {
	for _, operation := range []string{"demote", "stop", "start", "promote"} {
		for seed := uint64(1); seed <= 2; seed++ {
			cfg := Config{Seed: seed, Nodes: 4, kind: fencePlain, script: func(w *world) { loseLeaderDuring(w, operation) }}
			fail(t, simulate(t, cfg), cfg)
		}
	}
}

func loseLeaderDuring(w *world, operation string) {
	const slow = 6 * time.Second
	j := w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
		if s.req.Resource == "cp" && s.what() == operation {
			*took = slow
		}
	})
	promoted := w.ledger.holders(promotedRow)[0]
	w.operator.standby(promoted, true)
	if !w.reach(time.Minute, "the "+operation+" begins", func() bool { return len(j.of(operation, "cp", "")) > 0 }) {
		return
	}
	began, leader := j.of(operation, "cp", "")[0], w.leader()
	if w.cfg.Seed%2 == 0 && leader.name != began.node {
		w.dark(leader)
	} else {
		leader.kill(true)
		leader.restart(100 * time.Millisecond)
	}
	var receivers []*machine
	for _, m := range w.machines {
		if s := m.services["cp"]; s != nil && s.active && (operation != "stop" || m.name != began.node) {
			receivers = append(receivers, m)
		}
	}
	w.run(w.now + 40*time.Second)
	for _, m := range receivers {
		got := slices.DeleteFunc(j.of("post-"+operation, "cp", m.name), func(s seen) bool { return !slices.Contains(notified(&s.req), began.node) })
		if !m.on {
			continue
		}
		if w.want(len(got) > 0, "%s got no notification after the %s on %s", m.name, operation, began.node); w.err != nil {
			return
		}
		w.want(got[0].at >= began.at+slow, "%s was notified before the %s had ended", m.name, operation)
		for _, s := range *j {
			next := s.req.Resource == "cp" && s.what() != operation || s.req.Resource == "app" && s.what() == "start"
			if s.at > began.at && s.at <= got[0].at && next && s.req.Operation != agents.OpMonitor && s.req.Operation != agents.OpNotify {
				w.violate("script", "%s of %s on %s began before %s was notified of the %s", s.what(), s.req.Resource, s.node, m.name, operation)
			}
		}
	}
	w.scriptAgent = nil
	w.lit(leader)
	w.operator.standby(promoted, false)
}

// A node without quorum notifies its instance of the demote and of the stop, once and in order.
func TestNotificationsWithoutQuorum(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		m := w.machineByName(w.ledger.holders(promotedRow)[0])
		j := w.watch(nil)
		w.power.refuse = true
		w.cutAll(20*time.Second, false, m)
		w.reach(19*time.Second, "cp has stopped", func() bool { return m.services["cp"] == nil || !m.services["cp"].active })
		var got []string
		for _, s := range *j {
			if s.node == m.name && s.req.Resource == "cp" && s.what() != "monitor" {
				got = append(got, s.what())
				w.want(s.req.Operation != agents.OpNotify || slices.Equal(notified(&s.req), []string{m.name}), "%s tells of %v", s.what(), notified(&s.req))
			}
		}
		want := []string{"pre-demote", "demote", "post-demote", "pre-stop", "stop"}
		w.want(slices.Equal(got, want) || w.power.watchdog() > 0 && !m.on, "without quorum %s ran %v, want %v", m.name, got, want)
	})
}

// Two of five nodes are cut off together. The instance on one of them is notified before the other one demotes or stops its own.
func TestNotificationsInAMinority(t *testing.T) {
	for seed := uint64(1); seed <= 2; seed++ {
		cfg := Config{Seed: seed, Nodes: 5, kind: fencePlain, script: func(w *world) {
			m := w.machineByName(w.ledger.holders(promotedRow)[0])
			other := w.machines[slices.IndexFunc(w.machines, func(o *machine) bool { return o != m && o.clones("cp") > 0 })]
			j := w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
				if s.node == other.name && s.what() == "pre-stop" && slices.Contains(notified(&s.req), other.name) {
					*took = 3 * time.Second // so that its instance is still there
				}
			})
			w.power.refuse = true
			w.cutAll(25*time.Second, false, m, other)
			w.reach(24*time.Second, "both have stopped cp", func() bool { return m.clones("cp")+other.clones("cp") == 0 })
			pre, demote := j.of("pre-demote", "cp", other.name), j.of("demote", "cp", m.name)
			w.want(len(pre) == 1 && len(demote) == 1 && pre[0].at < demote[0].at && slices.Equal(notified(&pre[0].req), []string{m.name}),
				"%s got %v for the demote %v", other.name, pre, demote)
			w.scriptAgent = nil
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// A definition whose start and stop fail everywhere has one node fenced, as a primitive and as a clone. Then it is blocked, with the reason.
func TestTypoCostsOneFencing(t *testing.T) {
	for id, text := range map[string]string{"c-typo": primitive("c-typo"), "c-typos": `<clone id="c-typos">` + primitive("c-typo") + `</clone>`} {
		for seed := uint64(1); seed <= 3; seed++ {
			cfg := Config{Seed: seed, Nodes: 3, kind: fencePlain, script: func(w *world) {
				w.watch(func(s *seen, _ *time.Duration, rc *agents.ExitCode) {
					if s.req.Resource == "c-typo" && (s.what() == "start" || s.what() == "stop") {
						*rc = agents.RCGeneric
					}
				})
				w.define(text)
				w.run(w.now + 90*time.Second)
				targets := map[string]bool{}
				for _, f := range w.power.log {
					targets[f.target] = true
				}
				w.want(len(w.power.log) == 1, "%d fencings, of %v; want one", len(w.power.log), targets)
				w.want(slices.ContainsFunc(w.leader().proc.n.State().Document.Status.Nodes, func(st cib.NodeState) bool {
					h := st.Resource("c-typo")
					return h != nil && slices.ContainsFunc(h.Operations, func(op cib.HistoryOp) bool { return strings.HasPrefix(op.ExitReason, cib.NeverWorked) })
				}), "no failure says why the resource is blocked")
				w.relocate(heldBy{"c-typo", id}) // its stop fails all the same
				w.run(w.now + 10*time.Second)
				w.want(id != "c-typo" || len(w.power.log) == 1, "the correction of the definition has cost another fencing")
				w.scriptAgent = nil
				w.define("", id)
				for _, m := range w.machines {
					delete(m.services, "c-typo")
				}
				w.operator.refresh()
			}}
			fail(t, simulate(t, cfg), cfg)
		}
	}
}

// The members of a group that is removed, or of which the first is renamed, stop last first, each with the timeout that it had.
func TestRemovedGroupStopsInOrder(t *testing.T) {
	group := func(ids ...string) string {
		text := ""
		for _, id := range ids {
			where := `<instance_attributes id="` + id + `-p"><nvpair id="` + id + `-w" name="of" value="` + id[:3] + `"/></instance_attributes><operations>`
			text += strings.NewReplacer(`timeout="20s"`, `timeout="120s"`, "<operations>", where).Replace(primitive(id))
		}
		return `<group id="c-g">` + text + `</group>`
	}
	for _, rename := range []bool{false, true} {
		scriptedOf(t, 3, func(w *world) {
			const slow = 25 * time.Second
			j := w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
				if s.what() == "stop" && s.req.Resource == "c-3" {
					*took = slow
				}
			})
			w.define(group("c-1", "c-2", "c-3"))
			w.finish()
			if rename {
				w.define(group("c-1-new", "c-2", "c-3"))
			} else {
				w.define("", "c-g")
			}
			w.finish()
			stops := [][]seen{j.of("stop", "c-3", ""), j.of("stop", "c-2", ""), j.of("stop", "c-1", "")}
			if w.want(len(stops[0]) == 1 && len(stops[1]) == 1 && len(stops[2]) == 1, "stops: %v, want one of each", stops); w.err != nil {
				return
			}
			w.want(stops[0][0].at+slow <= stops[1][0].at && stops[1][0].at < stops[2][0].at, "the stops are out of order: %v", stops)
			w.want(stops[2][0].req.Timeout == 120*time.Second, "the stop of c-1 has the timeout %v", stops[2][0].req.Timeout)
			w.want(len(w.power.log) == 0, "fencings: %v", w.power.log)
			if w.scriptAgent = nil; rename {
				w.want(len(j.of("start", "c-1-new", "")) == 1, "the renamed resource has not started once")
				w.define("", "c-g")
			}
		})
	}
}

// The last member of a group is removed, and the rest is to restart: that waits for its stop.
func TestRemovedMemberStopsBeforeTheRest(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		const slow = 10 * time.Second
		j := w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
			if s.what() == "stop" && s.req.Resource == "c-2" {
				*took = slow
			}
		})
		w.define(`<group id="c-g">` + primitive("c-1") + primitive("c-2") + `</group>`)
		w.finish()
		changed := `<instance_attributes id="c-1-p"><nvpair id="c-1-w" name="of" value="other"/></instance_attributes><operations>`
		w.define(`<group id="c-g">` + strings.Replace(primitive("c-1"), "<operations>", changed, 1) + `</group>`)
		w.finish()
		removed, stays := j.of("stop", "c-2", ""), j.of("stop", "c-1", "")
		w.want(len(removed) == 1 && len(stays) == 1 && removed[0].at+slow <= stays[0].at, "the stops are out of order: %v, %v", removed, stays)
		w.scriptAgent = nil
		w.define("", "c-g")
	})
}

// A removed resource whose stop fails is blocked if its on-fail said so, and what was to stop after it runs on.
func TestRemovedKeepsOnFail(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		j := w.watch(func(s *seen, _ *time.Duration, rc *agents.ExitCode) {
			if s.what() == "stop" && s.req.Resource == "c-2" {
				*rc = agents.RCGeneric
			}
		})
		w.define(`<group id="c-g">` + primitive("c-1") + strings.Replace(primitive("c-2"), `name="stop"`, `name="stop" on-fail="block"`, 1) + `</group>`)
		w.finish()
		w.define("", "c-g")
		w.run(w.now + 30*time.Second)
		w.want(len(j.of("stop", "c-2", "")) == 1 && len(j.of("stop", "c-1", "")) == 0, "stops of c-2: %v, of c-1: %v", j.of("stop", "c-2", ""), j.of("stop", "c-1", ""))
		w.want(len(w.power.log) == 0, "fencings: %v", w.power.log)
		for _, m := range w.machines {
			delete(m.services, "c-2")
		}
		w.scriptAgent = nil
		w.operator.cleanup()
	})
}

// The whole cluster stops by one entry: nothing is started on the way, the order of stops holds though one of them is slow, nobody is
// fenced, and the voters stay as they were.
func TestStopAll(t *testing.T) {
	for _, nodes := range []int{2, 3, 5} {
		scriptedOf(t, nodes, func(w *world) {
			j := w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
				if s.what() == "stop" && s.req.Resource == "web" {
					*took = 18 * time.Second
				}
			})
			voters, left, alone := w.voters(), w.hits["node left"], w.hits["own stop"]
			w.operator.do("stop of the cluster", func(s *command.State) *command.Entry { return command.StopAll(s) }, nil)
			w.reach(time.Minute, "all nodes have left", func() bool { return w.hits["node left"] >= left+nodes })
			w.scriptAgent = nil
			for _, s := range *j {
				w.want(s.what() != "start" && s.what() != "promote" && s.what() != "migrate_to", "%s of %s on %s while the cluster stops", s.what(), s.req.Resource, s.node)
			}
			w.want(w.hits["own stop"] == alone, "a node had to stop services without quorum")
			w.want(len(w.power.log) == 0, "fencings: %v", w.power.log)
			for _, m := range w.machines {
				w.want(m.proc == nil || len(m.proc.n.Members().Voters) == len(voters), "%s has lost voters", m.name)
			}
		})
	}
}
