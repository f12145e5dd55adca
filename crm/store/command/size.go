package command

import (
	"errors"

	"github.com/quorate/quorate/crm/cib"
)

// CheckSize refuses changes that take the configuration past a limit of cib.CheckSize. Apply does so from Level4 on
// only, so below that level the node that takes a request asks.
func (s *State) CheckSize(changes []cib.Change) error {
	after, err := cib.Apply(s.Document, changes)
	if err != nil {
		return err
	}
	return s.checkSize(after)
}

// checkSize lets a configuration be changed that is too large already: an older version has accepted it, and it may
// take several steps to repair.
func (s *State) checkSize(after *cib.Document) error {
	if p := cib.CheckSize(after); p != nil && cib.CheckSize(s.Document) == nil {
		return errors.New(p.String())
	}
	return nil
}
