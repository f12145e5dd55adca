package shell

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
)

// severalNodes runs "crm cluster VERB" on the nodes that the arguments name, "--all" for each member. Others are reached by ssh, as in the
// field: a daemon that does not run hears nobody. done is false where no node is named, so that only this one is meant.
func (s *Shell) severalNodes(c *call, verb string, own func(*call) error) (done bool, err error) {
	if len(c.args) == 0 {
		return false, nil
	}
	all := slices.Contains(c.args, "--all")
	if all && len(c.args) > 1 {
		return true, c.usage("either --all or names of nodes")
	}
	for _, a := range c.args {
		if strings.HasPrefix(a, "-") && a != "--all" {
			return true, c.usage("unknown option %s", a)
		}
	}
	here := *c
	here.args = nil
	cl, err := s.live()
	if err != nil {
		return true, err
	}
	if _, err := cl.Local(c.ctx); errors.Is(err, client.ErrNotRunning) && verb == "start" && all {
		// Who is a member is known to the daemon.
		if err := own(&here); err != nil {
			return true, err
		}
		ctx, cancel := context.WithTimeout(c.ctx, waitTime)
		defer cancel()
		replayed := func() (bool, error) { // before that, it knows only the members of its last snapshot
			l, err := cl.Local(ctx)
			return err == nil && l.Applied >= l.Committed, nil
		}
		if err := admin.Poll(ctx, replayed); err != nil {
			return true, fmt.Errorf("the daemon of this node does not answer: %w", err)
		}
	}
	named := c.args
	if all {
		named = nil
	}
	names, this, err := s.members(c.ctx, named)
	if err != nil {
		return true, err
	}
	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == this })
	errs := make([]error, len(others)+1)
	var group sync.WaitGroup
	for i, name := range others {
		if verb == "restart" { // one after the other, so that services run on
			if errs[i] = remote(c.ctx, name, "crm cluster restart && crm cluster wait_for_startup"); errs[i] != nil {
				return true, fmt.Errorf("%w; the nodes after it were not restarted", errs[i])
			}
			continue
		}
		group.Go(func() { errs[i] = remote(c.ctx, name, "crm cluster "+verb) })
	}
	if slices.Contains(names, this) {
		errs[len(others)] = own(&here)
	}
	group.Wait()
	return true, listErrors(errs)
}

// members returns the named members, or all where none is named, and the name of this one. It needs no quorum.
func (s *Shell) members(ctx context.Context, named []string) (names []string, this string, err error) {
	cl, local, err := s.local(ctx)
	if err != nil {
		return nil, "", err
	}
	st, err := cl.State(ctx, true)
	if err != nil {
		return nil, "", explain(err)
	}
	for i := range st.Members {
		if !st.Members[i].Removed {
			names = append(names, st.Members[i].Name)
		}
	}
	if len(names) == 0 {
		return nil, "", explain(editor.ErrNoCluster)
	}
	for _, name := range named {
		if !slices.Contains(names, name) {
			return nil, "", notFound("no node is called %q: nothing was done", name)
		}
	}
	if len(named) > 0 {
		names = slices.Clone(named)
	}
	return names, local.Node, nil
}
