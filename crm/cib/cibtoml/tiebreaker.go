package cibtoml

import (
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/membership/tiebreak"
)

// Definition is all that a text can say of a cluster.
type Definition struct {
	Document *cib.Document
	// TieBreaker is nil if the text says nothing of it. Its kind may be tiebreak.None.
	TieBreaker *tiebreak.Settings
}

func (c *codec) tieBreaker(s *tiebreak.Settings) {
	c.text("kind", (*string)(&s.Kind))
	c.text("address", &s.Address)
	c.text("region", &s.Region)
	c.text("secret", &s.Secret)
	c.text("ca", &s.CA)
	c.list("disks", &s.Disks)
	if !c.reading {
		return
	}
	if s.Kind == tiebreak.Arbiter {
		s.Address = tiebreak.WithArbiterPort(s.Address)
	}
	if err := s.ValidateOrNone(); err != nil {
		c.errorAt(c.n, "", "", "%v", err)
	}
}
