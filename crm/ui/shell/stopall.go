package shell

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// stopAll stops all members that are online by the cluster's log. done is false where that cannot be: without quorum, and while members may
// run a release that does not obey.
func (s *Shell) stopAll(c *call) (done bool, err error) {
	cl, local, err := s.local(c.ctx)
	if err != nil {
		return true, err
	}
	st, err := cl.State(c.ctx, true)
	if err != nil {
		return true, explain(err)
	}
	if !local.Quorate || st.Feature < command.Level4 {
		return false, nil
	}
	if !s.opts.force {
		if err := ops.CheckStopAll(c.ctx, admin.NewView(st, local, local.Leader)); err != nil {
			return true, orCode("refused", err)
		}
	}
	reply, err := cl.Leave(c.ctx, true)
	if err != nil {
		return true, explain(err)
	}
	var stopped []string
	for _, m := range st.Members {
		switch {
		case m.Removed || slices.Contains(reply.Unfinished, m.Name):
		case m.Online:
			stopped = append(stopped, m.Name)
		default:
			s.info("node %s was offline", m.Name)
		}
	}
	s.info("stopped in order: %s", strings.Join(stopped, ", "))
	s.sayStartFirst(reply)
	if len(reply.Unfinished) > 0 {
		return true, failf("timed-out", "services may still run on %s: look at \"crm status\" there", strings.Join(reply.Unfinished, ", "))
	}
	return true, nil
}

// sayStartFirst names the nodes without which the cluster does not come up again.
func (s *Shell) sayStartFirst(reply api.StopReply) {
	switch {
	case len(reply.StartFirst) == 0:
	case slices.Equal(reply.StartFirst, []string{reply.Node}):
		s.warn("this node has the last vote: start this one first, the others wait for it")
	default:
		s.warn("the last votes are with %s: start there first, the others wait for that", strings.Join(reply.StartFirst, " and "))
	}
}
