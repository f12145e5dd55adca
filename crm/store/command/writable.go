package command

import (
	"fmt"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

// CheckWritable refuses changes that bring something which XML cannot hold. Permissions judge a change by its XML, so
// anybody with any permission could add it, and the tools could not read the CIB any more. What is stored already does
// not hold up other changes. Apply checks this from Level4 on only, so below that level the node that takes a request asks.
func (s *State) CheckWritable(changes []cib.Change) error {
	for _, c := range changes {
		if c.Object == nil {
			continue
		}
		flaws := cibxml.Flaws(c.Kind, *c.Object)
		if len(flaws) == 0 {
			continue
		}
		old, _ := cib.FindObject(&s.Document.Config, c.Kind, c.ID)
		stored := map[cibxml.Flaw]int{}
		for _, f := range cibxml.Flaws(c.Kind, old) {
			stored[f]++
		}
		for _, f := range flaws {
			if stored[f] == 0 {
				return fmt.Errorf("%s: %s", c.Key(), f.Problem)
			}
			stored[f]--
		}
	}
	return nil
}
