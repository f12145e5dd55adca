package command

import (
	"slices"
	"strings"
)

// FencingCleanup marks the recorded fencings of a node as cleaned up.
type FencingCleanup struct {
	Node string `cbor:"1,keyasint,omitempty"` // "" = all
}

func (n fencingPart) cleanUpFencings(node string) {
	n.Fencing = slices.Clone(n.Fencing)
	for i := range n.Fencing {
		if f := &n.Fencing[i]; node == "" || strings.EqualFold(f.Target, node) {
			f.CleanedUp = true
		}
	}
}
