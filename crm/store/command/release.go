package command

import (
	"fmt"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/membership/quorum"
)

// A member is released for its restart by a standby that lasts until then. An entry that names the member in Release is
// applied only if CheckRelease allows it, so that of several calls at the same time one succeeds.

// CheckRelease says why a member may not be taken down now. It returns nil if it may.
func (s *State) CheckRelease(name string) error {
	own := s.Member(name)
	if own == nil {
		return fmt.Errorf("no node is called %q", name)
	}
	members, others := 0, 0
	for i := range s.Members {
		m := &s.Members[i]
		if m.Removed {
			continue
		}
		members++
		if !m.Online || m.Name == name {
			continue
		}
		others++
		if own.Online && s.released(m.Name) {
			return fmt.Errorf("%s is in standby until its restart, and nodes are taken down one at a time: wait until it is back, or end that with crm node online %[1]s", m.Name)
		}
	}
	// Of two, the one that stays continues alone, since the other leaves in order.
	if need := quorum.Needed(min(members, quorum.Target(members))); others == 0 || members > 2 && others < need {
		return fmt.Errorf("without it %d of %d nodes would be there, and %d are needed: quorum would be lost", others, members, need)
	}
	return nil
}

// released reports whether a node has a standby that ends with its restart.
func (s *State) released(name string) bool {
	values, _ := s.AttributeValues("standby")
	for _, v := range values {
		if v.Node == name {
			return cib.IsTrue(v.Value)
		}
	}
	return false
}
