package cib

import (
	"hash/maphash"
	"math/bits"
)

// distinct shows that texts differ from each other, at a fraction of what a map of them costs. Nearly all configurations have no id twice, and
// only the others need the map.
type distinct struct {
	seed   maphash.Seed
	hashes []uint64 // open addressing; 0 = free
}

// newDistinct has room for so many texts, and no more may be added.
func newDistinct(texts int) distinct {
	return distinct{maphash.MakeSeed(), make([]uint64, 1<<bits.Len(uint(texts+texts/2)))}
}

// add reports whether the text is sure to be new. After false it is likely, but not certain, that it was added before.
func (d distinct) add(text string) bool {
	hash, mask := maphash.String(d.seed, text)|1<<63, uint64(len(d.hashes)-1)
	for i := hash & mask; d.hashes[i] != hash; i = (i + 1) & mask {
		if d.hashes[i] == 0 {
			d.hashes[i] = hash
			return true
		}
	}
	return false
}
