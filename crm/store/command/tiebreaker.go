package command

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/membership/tiebreak"
)

// TieBreakerChange sets, replaces or removes the tie-breaker.
type TieBreakerChange struct {
	// Settings are the new ones; nil removes the tie-breaker.
	Settings *tiebreak.Settings `cbor:"1,keyasint,omitempty"`
}

// TieBreakerNeeds lists the rights that it takes to set or to try a tie-breaker. It decides which node continues without a majority.
func TieBreakerNeeds(settings *tiebreak.Settings) []acl.Need {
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
	n.TieBreaker = c.Settings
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
