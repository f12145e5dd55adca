package transition

import (
	"iter"
	"math/bits"
)

// Outcome is what became of an action that was fired.
type Outcome uint8

// Outcomes of firing.
const (
	Done     Outcome = iota // confirmed at once
	Failed                  // failed at once
	InFlight                // will be confirmed or failed later
	Deferred                // cannot start now (a limit); it is offered again in the next pass
	Held                    // the same, but it is not offered again before Release
)

// maxPriority is the synapse priority of actions that run even after a failure.
const maxPriority = 1000000

// State is how far an action has come.
type State uint8

// States of actions.
const (
	Waiting State = iota // not begun
	Running              // fired, and neither confirmed nor failed yet
	Confirmed
	Ended // without success
)

// Progress is the state of a transition that is being carried out.
type Progress struct {
	graph   *Graph
	states  []State
	missing []int32  // inputs not yet confirmed, by synapse
	next    []int32  // the synapses that have the first one as input, then those that have the second one, and so on
	from    []int32  // where those of a synapse begin in next; those of the next one begin where they end
	ready   []uint64 // a bit for each synapse that waits for no input any more: most of a large graph is not looked at
	held    []uint64 // the same for those that were held; they are not in ready
	numbers []int32  // synapse by the number of its action, counted from 1; 0 = none
	flying  int
	touched bool // an action was fired
	aborted bool
	kept    []uint64 // a bit for each synapse that goes on after Abort; nil = none
}

// NewProgress starts carrying out g.
func NewProgress(g *Graph) *Progress {
	p := &Progress{
		graph:   g,
		states:  make([]State, len(g.Synapses)),
		missing: make([]int32, len(g.Synapses)),
		ready:   make([]uint64, (len(g.Synapses)+63)/64),
		from:    make([]int32, len(g.Synapses)+1),
	}
	highest, count := 0, 0
	for i := range g.Synapses {
		s := &g.Synapses[i]
		highest = max(highest, s.Action.Number)
		p.missing[i] = int32(len(s.Inputs))
		for _, in := range s.Inputs {
			if in.Synapse >= 0 {
				p.from[in.Synapse]++
				count++
			}
		}
	}
	// from holds the number of followers first, then where they end, and where they begin once all are written.
	end := int32(0)
	for i := range p.from {
		end += p.from[i]
		p.from[i] = end
	}
	p.next, p.numbers = make([]int32, count), make([]int32, highest+1)
	for i := len(g.Synapses) - 1; i >= 0; i-- {
		s := &g.Synapses[i]
		p.numbers[s.Action.Number] = int32(i) + 1
		for _, in := range s.Inputs {
			if in.Synapse >= 0 {
				p.from[in.Synapse]--
				p.next[p.from[in.Synapse]] = int32(i)
			}
		}
		if p.missing[i] == 0 {
			p.ready[i/64] |= 1 << (i % 64)
		}
	}
	return p
}

// Pass walks once through all synapses in order and fires those that may start. What fire confirms at
// once counts for the synapses further down the list in the same pass (docs/policy/simulation.md 3.1). It
// returns how many were fired.
func (p *Progress) Pass(fire func(a *Action, synapse int) Outcome) int {
	fired := 0
	for i := p.nextReady(0); i >= 0; i = p.nextReady(i + 1) {
		if !p.may(i) {
			continue
		}
		switch fire(&p.graph.Synapses[i].Action, i) {
		case Done:
			p.settle(i, Confirmed)
		case Failed:
			p.settle(i, Ended)
		case InFlight:
			p.fly(i)
		case Deferred:
			continue
		case Held:
			if p.held == nil {
				p.held = make([]uint64, len(p.ready))
			}
			p.ready[i/64] &^= 1 << (i % 64)
			p.held[i/64] |= 1 << (i % 64)
			continue
		}
		fired++
	}
	return fired
}

// Awaited reports whether the synapse is an input of another one.
func (p *Progress) Awaited(synapse int) bool { return p.from[synapse] < p.from[synapse+1] }

// Release offers held actions again, those that match; nil = all.
func (p *Progress) Release(match func(a *Action) bool) {
	for i := next(p.held, 0); i >= 0; i = next(p.held, i+1) {
		if match == nil || match(&p.graph.Synapses[i].Action) {
			p.held[i/64] &^= 1 << (i % 64)
			p.ready[i/64] |= 1 << (i % 64)
		}
	}
}

// nextReady is the first synapse from i on that waits for no input; -1 = none.
func (p *Progress) nextReady(i int) int { return next(p.ready, i) }

// next is the first bit from i on that is set; -1 = none.
func next(set []uint64, i int) int {
	for w := i / 64; w < len(set); w++ {
		word := set[w]
		if w == i/64 {
			word &= ^uint64(0) << (i % 64)
		}
		if word != 0 {
			return w*64 + bits.TrailingZeros64(word)
		}
	}
	return -1
}

// may reports whether synapse i, which waits for no input, may fire. After a failure only pseudo events and synapses of
// the highest priority do (docs/policy/simulation.md 3.2).
func (p *Progress) may(i int) bool {
	s := &p.graph.Synapses[i]
	return !p.aborted || s.Action.Kind == PseudoEvent || s.Priority >= maxPriority || p.kept != nil && p.kept[i/64]&(1<<(i%64)) != 0
}

func (p *Progress) fly(i int) {
	p.touched = true
	p.states[i] = Running
	p.ready[i/64] &^= 1 << (i % 64)
	p.flying++
}

func (p *Progress) settle(i int, to State) {
	p.states[i] = to
	p.ready[i/64] &^= 1 << (i % 64)
	if to == Ended {
		p.aborted = true
	}
	for _, n := range p.next[p.from[i]:p.from[i+1]] {
		if to == Confirmed || p.graph.Synapses[n].Priority >= maxPriority {
			if p.missing[n]--; p.missing[n] == 0 && p.states[n] == Waiting {
				p.ready[n/64] |= 1 << (n % 64)
			}
		}
	}
}

// Confirm records the result of an action in flight, by its number. It reports whether the action was in
// flight; a result that comes twice or for another transition changes nothing.
func (p *Progress) Confirm(number int, ok bool) bool {
	if number < 0 || number >= len(p.numbers) {
		return false
	}
	i := int(p.numbers[number]) - 1
	if i < 0 || p.states[i] != Running {
		return false
	}
	p.flying--
	if ok {
		p.settle(i, Confirmed)
	} else {
		p.settle(i, Ended)
	}
	return true
}

// Retract makes an action in flight one that waits to start: it was never begun.
func (p *Progress) Retract(number int) {
	if number < 0 || number >= len(p.numbers) {
		return
	}
	if i := int(p.numbers[number]) - 1; i >= 0 && p.states[i] == Running {
		p.states[i] = Waiting
		p.ready[i/64] |= 1 << (i % 64)
		p.flying--
	}
}

// Adopt marks the waiting actions that match as in flight: they were started by an earlier transition and
// this one still wants them. It returns their numbers in order. What comes after something else that is still to be done
// with the same resource on the same node is not meant: a start under way is not the start of a restart.
func (p *Progress) Adopt(match func(a *Action) bool) []int {
	var adopted []int
	for i := range p.states {
		a := &p.graph.Synapses[i].Action
		if p.states[i] == Waiting && a.Kind != PseudoEvent && match(a) && !p.follows(i) {
			p.fly(i)
			adopted = append(adopted, a.Number)
		}
	}
	return adopted
}

// follows reports whether something waits to be done before synapse i with the same resource on the same node.
func (p *Progress) follows(i int) bool {
	a := &p.graph.Synapses[i].Action
	if a.Resource == nil {
		return false
	}
	seen := make([]bool, len(p.states))
	var before func(i int) bool
	before = func(i int) bool {
		for _, in := range p.graph.Synapses[i].Inputs {
			if in.Synapse < 0 || seen[in.Synapse] {
				continue
			}
			seen[in.Synapse] = true
			b := &p.graph.Synapses[in.Synapse].Action
			if p.states[in.Synapse] == Waiting && b.Kind != PseudoEvent && b.Resource != nil && b.Resource.ID == a.Resource.ID && b.Node == a.Node || before(in.Synapse) {
				return true
			}
		}
		return false
	}
	return before(i)
}

// Undone reports whether an action that matches has no result yet.
func (p *Progress) Undone(match func(a *Action) bool) bool {
	for i, s := range p.states {
		if s <= Running && match(&p.graph.Synapses[i].Action) {
			return true
		}
	}
	return false
}

// Open are the actions without a result that wait for no other: they are under way, or begin as soon as there is room for them.
func (p *Progress) Open() iter.Seq[*Action] {
	return func(yield func(*Action) bool) {
		for i, s := range p.states {
			if (s == Running || s == Waiting && p.missing[i] == 0) && !yield(&p.graph.Synapses[i].Action) {
				return
			}
		}
	}
}

// Ready reports whether the action with the number waits for no other one any more.
func (p *Progress) Ready(number int) bool {
	return p.Action(number) != nil && p.missing[p.numbers[number]-1] == 0
}

// Keep lets the actions that match start although the transition was aborted, and no others; see Abort.
func (p *Progress) Keep(match func(a *Action) bool) {
	p.kept = nil
	for i := range p.states {
		if a := &p.graph.Synapses[i].Action; p.states[i] == Waiting && a.Kind != PseudoEvent && match(a) {
			if p.kept == nil {
				p.kept = make([]uint64, len(p.ready))
			}
			p.kept[i/64] |= 1 << (i % 64)
		}
	}
}

// All yields the actions with how far they have come.
func (p *Progress) All() iter.Seq2[*Action, State] {
	return func(yield func(*Action, State) bool) {
		for i := range p.states {
			if !yield(&p.graph.Synapses[i].Action, p.states[i]) {
				return
			}
		}
	}
}

// Untouched reports whether no action but pseudo events has ever started.
func (p *Progress) Untouched() bool { return !p.touched }

// Action returns the action with the number; nil = there is none.
func (p *Progress) Action(number int) *Action {
	if number < 0 || number >= len(p.numbers) || p.numbers[number] == 0 {
		return nil
	}
	return &p.graph.Synapses[p.numbers[number]-1].Action
}

// Abort keeps actions that are not of the highest priority from starting, as after a failure.
func (p *Progress) Abort() { p.aborted = true }

// Aborted reports whether an action failed or Abort was called.
func (p *Progress) Aborted() bool { return p.aborted }

// InFlight is the number of actions fired and not yet settled.
func (p *Progress) InFlight() int { return p.flying }

// Left is the number of synapses that were neither confirmed nor failed nor are in flight.
func (p *Progress) Left() int {
	n := 0
	for _, s := range p.states {
		if s == Waiting {
			n++
		}
	}
	return n
}
