package node

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

// runnerWatch notices a runner that does not answer. Such a node has heartbeats, but can neither monitor, stop nor fence.
//
// After Limits.RunnerSilent the node reports it in an attribute: it then gets no new resources, and leaves fencing to
// others. That costs nothing if the runner was only slow. After Limits.RunnerHangs the node counts as stalled and is
// fenced, unless that would take the quorum from the others.
type runnerWatch struct {
	n *Node
	// answered is when the runner answered last, moved on by the time in which this process itself stood still.
	answered membership.Instant
	asking   bool               // a ping is out
	next     membership.Instant // of the next look
	silent   bool
	hangs    bool
}

// runnerLooks is how often the node looks at its runner within Limits.RunnerSilent.
const runnerLooks = 3

// RunnerAnswered gives the answer to Output.PingRunner.
func (n *Node) RunnerAnswered(now membership.Instant) {
	n.runner.asking, n.runner.answered = false, now
}

func (r *runnerWatch) nextTick() membership.Instant {
	if !r.n.cfg.WatchRunner {
		return never
	}
	return r.next
}

func (r *runnerWatch) tick() {
	n, limits := r.n, &r.n.mem.limits
	if n.now < r.nextTick() {
		return
	}
	r.answered = min(n.now, r.answered.Add(n.now.Sub(r.next)))
	var silence time.Duration
	if r.asking {
		silence = n.now.Sub(r.answered)
	} else {
		r.asking, n.out.PingRunner = true, true
	}
	r.next = n.now.Add(limits.RunnerSilent / runnerLooks)
	if left := limits.RunnerSilent - silence; silence > 0 && left > 0 {
		r.next = min(r.next, n.now.Add(left))
	}
	if silent := silence >= limits.RunnerSilent; silent != r.silent {
		r.silent = silent
		if silent {
			n.note(Warn, "the runner does not answer: this node gets no new resources and fences nobody until it does", "for", silence.Round(time.Millisecond))
		} else {
			n.note(Info, "the runner answers again")
		}
	}
	if hangs := silence >= limits.RunnerHangs && r.dispensable(); hangs != r.hangs {
		r.hangs = hangs
		if hangs {
			n.note(Warn, "the runner does not answer: this node takes no part, so that the others recover its services", "for", silence.Round(time.Second))
		}
	}
	r.report()
	r.passOnFencing()
}

// dispensable reports whether the others can fence this node and go on without it.
func (r *runnerWatch) dispensable() bool {
	n := r.n
	doc, voters := n.con.state.Document, n.votes.conf.Voters
	if own := doc.Config.Node(n.cfg.Name); own == nil || own.Witness || !options.Enabled(doc, r.n.wall, "fencing-enabled") {
		return false
	}
	others := 0
	for _, id := range voters {
		if id != n.cfg.RaftID && n.mem.hears(id) {
			others++
		}
	}
	return others >= quorum.Needed(len(voters)) || len(voters) == 2 && others == 1
}

// report brings the attribute into line with what the runner does.
func (r *runnerWatch) report() {
	n := r.n
	if !n.started || runnerSilent(n.con.state, n.cfg.Name) == r.silent {
		return
	}
	change := command.Attribute{Node: n.cfg.Name, Name: cib.RunnerSilentAttribute, Value: "true", Delete: !r.silent}
	n.con.proposeOwn(n.now, &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: wallMS(n.wall), Attributes: []command.Attribute{change}})
}

// runnerSilent reports whether a node has said that its runner does not answer.
func runnerSilent(s *command.State, node string) bool {
	return s.TransientValue(node, cib.RunnerSilentAttribute).Set
}

// passOnFencing lets the fencings fail that were handed to this node and that another one can carry out.
func (r *runnerWatch) passOnFencing() {
	n, f := r.n, &r.n.fences
	if !r.silent || len(f.orders) == 0 || !n.leaderHeard() {
		return
	}
	s := n.con.state
	var online []string
	for i := range s.Members {
		m := &s.Members[i]
		if c := s.Document.Config.Node(m.Name); m.Online && !m.Removed && c != nil && !c.Witness {
			online = append(online, m.Name)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(f.orders)) {
		o := f.orders[id]
		if other := f.choose(s, o.p.Target, o.p.FenceOp, online); o.cancelled || other == "" || other == n.cfg.Name {
			continue
		}
		f.cancel(id)
		f.finish(o, fencing.Answer{Problems: []string{"the runner of " + n.cfg.Name + " does not answer"}, Started: n.now, Ended: n.now})
		for _, run := range slices.Sorted(maps.Keys(f.runs)) {
			if orderOf(run) == id {
				n.out.Cancel = append(n.out.Cancel, run) // the runner must not switch anything when it wakes up
			}
		}
	}
}

// choose names the member that is to carry out a fencing, or "" if none can. One whose runner is silent comes last.
func (f *fencer) choose(s *command.State, target, op string, online []string) string {
	answering := slices.DeleteFunc(slices.Clone(online), func(node string) bool { return runnerSilent(s, node) })
	if len(answering) < len(online) {
		if who := f.chooseAmong(s, target, op, answering); who != target && slices.Contains(answering, who) {
			return who
		}
	}
	return f.chooseAmong(s, target, op, online)
}
