package replica

import "math"

// Stored is the index of the last entry that is on stable storage.
func (r *Replica) Stored() uint64 { return r.durable.last }

// Unapplied returns the entries that are on stable storage here and have not been applied. Other members may have applied
// them. Of two voters, neither has applied an entry that comes after these.
func (r *Replica) Unapplied() ([]Entry, error) {
	if r.durable.last <= r.applied {
		return nil, nil
	}
	stored, err := r.cfg.Storage.Entries(r.applied+1, r.durable.last+1, math.MaxUint64)
	if err != nil {
		return nil, err
	}
	list := make([]Entry, len(stored))
	for i, e := range stored {
		list[i], _ = decode(e)
	}
	return list, nil
}
