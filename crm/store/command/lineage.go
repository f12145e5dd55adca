package command

import (
	"slices"
)

// MaxRecoveries is how many recoveries the state remembers.
const MaxRecoveries = 8

// Recovery records that one node made itself the only voter: by "crm cluster recover", or as the survivor of two.
//
// Raft does not keep two nodes from doing that at the same time, each believing that the other is off. Their logs then
// continue with the same terms and indexes and other entries. The recoveries in a state are its lineage, which tells such
// histories apart.
type Recovery struct {
	// ID is different for each recovery.
	ID uint64 `cbor:"1,keyasint"`
	// Index and Time, in milliseconds since 1970, are those of the entry that recorded it. Apply fills them in.
	Index uint64 `cbor:"2,keyasint,omitempty"`
	Time  int64  `cbor:"3,keyasint,omitempty"`
	// Without are the node ids of the members that the node did not hear.
	Without []uint16 `cbor:"4,keyasint,omitempty"`
}

// Divergence says that a member has been seen with another history than the cluster, or with the same one again.
type Divergence struct {
	RaftID   uint64 `cbor:"1,keyasint"`
	Diverged bool   `cbor:"2,keyasint,omitempty"`
}

// HasRecovery reports whether the lineage has the recovery.
func (s *State) HasRecovery(id uint64) bool {
	return slices.ContainsFunc(s.Lineage, func(r Recovery) bool { return r.ID == id })
}

// recovery adds a recovery to the lineage, once.
func (n *State) recovery(r Recovery, timeMS int64) {
	if n.HasRecovery(r.ID) {
		return
	}
	r.Index, r.Time = n.Index, timeMS
	kept := n.Lineage[max(0, len(n.Lineage)+1-MaxRecoveries):]
	n.Lineage = append(slices.Clone(kept), r)
}

// divergence raises or ends the alarm about a member. One that was removed meanwhile needs none.
func (n *State) divergence(d *Divergence) {
	if m := n.MemberByRaftID(d.RaftID); m != nil {
		n.editMember(m.Name).Diverged = d.Diverged
	}
}
