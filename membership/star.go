package membership

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// This file has what is different when members without a vote, here called workers, exchange heartbeats with voters only.

// few appends the voters that this node hears.
func (c *Core) few(out []Heard) []Heard {
	for _, p := range c.peers {
		if s := c.heard(p); p.voter && s != 0 {
			out = append(out, Heard{p.id, s})
		}
	}
	return out
}

// rowFor encodes the row that a worker gets: whom of the voters this node hears, and whether it hears the worker.
func (c *Core) rowFor(few []Heard, p *peer) []byte {
	r := Row{Node: c.cfg.Self, Heard: few}
	if heard := c.heard(p); heard != 0 {
		at, _ := slices.BinarySearchFunc(few, p.id, func(h Heard, id NodeID) int { return int(h.Node) - int(id) })
		r.Heard = make([]Heard, 0, maxStarVoters+1)
		r.Heard = append(append(append(r.Heard, few[:at]...), Heard{p.id, heard}), few[at:]...)
	}
	if p.noStream || p.noPart {
		r.NoStream = []NodeID{p.id}
	}
	c.rowsScratch = appendRow(append(c.rowsScratch[:0], 1), &r, 0)
	return c.rowsScratch
}

// maxStreamless bounds the peers without stream that a row of runs names: more at a time are a fault of this node.
const maxStreamless = 64

// appendRuns encodes the number of rows, the own one, and those of other voters that have room. An own row that is too long is
// told in parts, one with each heartbeat.
func (c *Core) appendRuns() []byte {
	room := MaxHeartbeat - maxHead
	b, next := appendRunRow(append(make([]byte, 0, 64), 1), &c.own, 0, c.part, room)
	c.part = next
	n := 1
	for i := range c.peers {
		p := c.peers[(c.rotate+i)%len(c.peers)]
		s := p.row
		if !p.voter || s == nil || p.flags&flagGoodbye != 0 || c.heard(p) == 0 {
			continue // see appendRows
		}
		if longer, rest := appendRunRow(b, &s.row, uint64(min(max(c.now.Sub(s.said), 0), maxAge).Milliseconds()), 0, room); rest == 0 && len(longer) <= room {
			b = longer
			n++
		}
	}
	c.rotate++
	b[0] = byte(n)
	return b
}

// appendRunRow appends the peers of a row from the one with the given place on, as far as b has room, and returns the place of
// the first that had none; 0 = it came to the end.
func appendRunRow(b []byte, r *Row, ageMS uint64, start, room int) ([]byte, int) {
	if start >= len(r.Heard) {
		start = 0
	}
	type run struct {
		first NodeID
		count int
		links LinkSet
	}
	none := r.NoStream[:min(len(r.NoStream), maxStreamless)]
	const longest = 3 + 2 + 1 // of a run
	left := (room - len(b) - (3 + 3 + 3 + 3 + 2 + 1) - 3*len(none)) / longest
	runs := make([]run, 0, 8)
	end := len(r.Heard)
	for i := start; i < len(r.Heard); i++ {
		h := r.Heard[i]
		if n := len(runs); n > 0 && runs[n-1].links == h.Links && int(runs[n-1].first)+runs[n-1].count == int(h.Node) {
			runs[n-1].count++
			continue
		}
		if len(runs) >= max(left, 1) {
			end = i
			break
		}
		runs = append(runs, run{h.Node, 1, h.Links})
	}
	from, to, next := NodeID(0), NodeID(0), 0
	if start > 0 {
		from = r.Heard[start-1].Node + 1
	}
	if end < len(r.Heard) {
		to, next = r.Heard[end].Node-1, end
	}
	b = binary.AppendUvarint(b, uint64(r.Node))
	b = binary.AppendUvarint(b, ageMS)
	b = binary.AppendUvarint(b, uint64(from))
	b = binary.AppendUvarint(b, uint64(to))
	b = binary.AppendUvarint(b, uint64(len(runs)))
	last := 0
	for _, x := range runs {
		b = binary.AppendUvarint(b, uint64(int(x.first)-last))
		b = binary.AppendUvarint(b, uint64(x.count))
		b = append(b, byte(x.links))
		last = int(x.first) + x.count - 1
	}
	b = binary.AppendUvarint(b, uint64(len(none)))
	at := NodeID(0)
	for _, id := range none {
		b = binary.AppendUvarint(b, uint64(id-at))
		at = id
	}
	return b, next
}

// runs reads the peers of a row of runs into an empty list.
func (r *reader) runs(out []Heard) []Heard {
	n := r.uint("the number of runs", MaxMembers)
	last := uint64(0)
	for range n {
		step, count := r.uint("the first node of a run", 1<<16-1), r.uint("the length of a run", MaxMembers)
		links := LinkSet(r.byte("the links of a run"))
		if r.err != nil {
			return nil
		}
		if step == 0 || count == 0 || last+step+count-1 > 1<<16-1 || uint64(len(out))+count > MaxMembers {
			r.fail("the runs of a row are not ascending nodes, at most %d of them", MaxMembers)
			return nil
		}
		for i := range count {
			out = append(out, Heard{NodeID(last + step + i), links})
		}
		last += step + count - 1
	}
	return out
}

// whole joins a part of a row with what is known of the rest.
func (w *wireRow) whole(s *storedRow) Row {
	if w.from == 0 && w.to == 0 || s == nil {
		return w.row
	}
	var before, after []Heard
	for _, h := range s.row.Heard {
		switch {
		case h.Node < w.from:
			before = append(before, h)
		case w.to != 0 && h.Node > w.to:
			after = append(after, h)
		}
	}
	return Row{Node: w.row.Node, Heard: slices.Concat(before, w.row.Heard, after), NoStream: w.row.NoStream}
}

// maxStarVoters bounds the voters among which BestStar looks for a set: package quorum never has so many.
const maxStarVoters = 12

// BestStar is Best where workers exchange heartbeats with voters only: a set holds voters that are all connected with each
// other, and the workers that all of these are connected with, as the rows of the voters say. The same order decides among several.
func (m Matrix) BestStar(members []Member, needed int, leader NodeID) []NodeID {
	ms := slices.Clone(members)
	slices.SortFunc(ms, func(a, b Member) int { return int(a.ID) - int(b.ID) })
	var voters []*Row
	var ids []NodeID
	lead := 0
	for _, mem := range ms {
		if mem.Voter && len(ids) < maxStarVoters {
			if mem.ID == leader {
				lead = 1 << len(ids)
			}
			ids, voters = append(ids, mem.ID), append(voters, m.Row(mem.ID))
		}
	}
	adjacent := make([]int, len(ids)) // by voter: those that it is connected with, and itself
	for i := range ids {
		for j := range ids {
			if i == j || connected(voters[i], voters[j]) {
				adjacent[i] |= 1 << j
			}
		}
	}
	reach := make([]int, len(ms)) // by member: the voters that are connected with this worker
	sizes := map[int]int{}
	for i, mem := range ms {
		if mem.Voter {
			continue
		}
		for j, r := range voters {
			if r != nil && r.HearsOn(mem.ID) != 0 && !slices.Contains(r.NoStream, mem.ID) {
				reach[i] |= 1 << j
			}
		}
		sizes[reach[i]]++
	}
	best, most := 0, 0
	for set := 1; set < 1<<len(ids); set++ {
		votes := bits.OnesCount(uint(set))
		if votes < needed {
			continue
		}
		clique := true
		for i := range ids {
			clique = clique && (set&(1<<i) == 0 || voters[i] != nil && adjacent[i]&set == set)
		}
		if !clique {
			continue
		}
		size := votes
		for mask, n := range sizes {
			if mask&set == set {
				size += n
			}
		}
		if best == 0 || size > most || size == most && preferred(set, best, lead) {
			best, most = set, size
		}
	}
	if best == 0 {
		return nil
	}
	var out []NodeID
	for i, mem := range ms {
		if at, voter := slices.BinarySearch(ids, mem.ID); voter && best&(1<<at) != 0 || !mem.Voter && reach[i]&best == best {
			out = append(out, mem.ID)
		}
	}
	return out
}

// preferred orders sets of voters that come to the same number of nodes.
func preferred(a, b, lead int) bool {
	if x, y := a&lead != 0, b&lead != 0; x != y {
		return x
	}
	if x, y := bits.OnesCount(uint(a)), bits.OnesCount(uint(b)); x != y {
		return x > y
	}
	diff := a ^ b
	return diff != 0 && a&(diff&-diff) != 0
}
