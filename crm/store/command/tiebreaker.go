package command

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/membership/tiebreak"
)

// TieBreakerChange sets, replaces or removes the tie-breaker.
type TieBreakerChange struct {
	// Settings are the new ones; nil removes the tie-breaker.
	Settings *tiebreak.Settings `cbor:"1,keyasint,omitempty"`
}

// SetTieBreaker returns the entry that gives the cluster these settings. Those of the kind tiebreak.None remove the tie-breaker.
func SetTieBreaker(settings *tiebreak.Settings) *Entry {
	if settings.Kind == tiebreak.None {
		settings = nil
	}
	return &Entry{Kind: KindTieBreaker, TieBreaker: &TieBreakerChange{Settings: settings}}
}

// TieBreakerAttribute is the transient attribute by which a member reports whether it reaches the tie-breaker: ReachOK, or one of the other
// two with ": " and the problem.
const TieBreakerAttribute = "#tie-breaker"

// How a member reaches the tie-breaker.
const (
	ReachOK       = "ok"
	ReachDegraded = "degraded"
	ReachNone     = "unreachable"
)

// SharedDiskAttribute is the transient attribute by which a member reports what is wrong with the disks by which it is fenced.
const SharedDiskAttribute = "#shared-disk"

// Reported returns a transient attribute of a node; "" = it has none of that name.
func (s *State) Reported(node, name string) string {
	st := s.Document.Status.Node(node)
	if st == nil {
		return ""
	}
	text, _ := cib.Value(st.Attributes, name)
	return text
}

// tieBreakerNeeds lists the rights that it takes to set a tie-breaker. It decides which node continues without a majority.
func tieBreakerNeeds(settings *tiebreak.Settings) []acl.Need {
	needs := []acl.Need{{Verb: acl.ClusterRecover}}
	if name := settings.SecretName(); name != "" {
		needs = append(needs, on(acl.SecretRefer, "store:"+name)...)
	}
	return needs
}

// CheckTieBreaker returns why the cluster cannot have a tie-breaker with these settings.
func (s *State) CheckTieBreaker(settings *tiebreak.Settings) error {
	if err := settings.Validate(); err != nil {
		return err
	}
	name := settings.SecretName()
	switch secret := s.Secret(name); {
	case name == "":
	case secret == nil:
		return fmt.Errorf("the tie-breaker refers to the secret %q, which is not stored: store it with \"crm secret set\"", name)
	case !secret.All:
		return fmt.Errorf("the secret %s of the tie-breaker is stored for some nodes only: store it for all", name)
	}
	return nil
}

func (n *State) setTieBreaker(c *TieBreakerChange) error {
	switch {
	case c.Settings != nil:
		if err := n.CheckTieBreaker(c.Settings); err != nil {
			return err
		}
	case n.TieBreaker == nil:
		return errors.New("the cluster has no tie-breaker")
	}
	n.TieBreaker, n.Agreement.Processes = c.Settings, 0
	return nil
}

// keepTieBreakerSecret refuses to change or remove the secret of the tie-breaker. Another token leads to other claims, and the
// nodes must be able to see each such change from the kind of its entry.
func (s *State) keepTieBreakerSecret(name string) error {
	if name != "" && name == s.TieBreaker.SecretName() {
		return fmt.Errorf("the tie-breaker uses the secret %s: give it another one with \"crm cluster tie-breaker add\", or remove it first", name)
	}
	return nil
}
