package shell

import (
	"fmt"

	"github.com/quorate/quorate/crm/admin/ops"
)

func (s *Shell) cmdResourceClearstate(c *call) error {
	if err := c.want(2, 2); err != nil {
		return err
	}
	if _, err := s.live(); err != nil {
		return err
	}
	if !s.sure(fmt.Sprintf("Is %s really stopped on %s? It may start elsewhere at once", c.args[0], c.args[1])) {
		return nil
	}
	_, err := s.give(c, ops.Request{Target: ops.Resource, Names: c.args[:1], Node: c.args[1]})
	return err
}
