package shell

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
)

// goneResources returns the resources that were there, and are not in a configuration any more.
func goneResources(had []string, c *cib.Configuration) (gone []string) {
	left := map[string]bool{}
	cib.EachResource(c, func(r, _ *cib.Resource) { left[r.ID] = true })
	for _, id := range had {
		if !left[id] {
			gone = append(gone, id)
		}
	}
	return gone
}

func resourceIDs(c *cib.Configuration) (ids []string) {
	cib.EachResource(c, func(r, _ *cib.Resource) { ids = append(ids, r.ID) })
	return ids
}

// checkStopped refuses the deletion of resources if one of them may still run. force is the way to delete them all the same.
func checkStopped(snap *editor.Snapshot, ids []string, force string) error {
	for _, id := range ids {
		if node := ops.StillActiveOn(snap, id); node != "" {
			return hint(fmt.Errorf("resource %s runs on %s, and would be deleted", id, node), "stop it first (crm -w resource stop %s), or %s", id, force)
		}
		if left := ops.StillActiveBehind(snap, id); len(left) > 0 {
			return hint(fmt.Errorf("%s may still run on the remote node %s", admin.Some(left), id),
				"start its daemon and stop them, or have it fenced (crm node fence %s), or %s", id, force)
		}
	}
	return nil
}

// checkDeletions refuses a commit that takes running resources out of a cluster, whichever command has left them out.
func (s *Shell) checkDeletions(ctx context.Context, w *workArea) error {
	if w.base.State == nil {
		return nil
	}
	var gone []string
	for _, id := range goneResources(resourceIDs(&w.base.Doc.Config), &w.doc.Config) {
		if !w.forced[id] {
			gone = append(gone, id)
		}
	}
	if len(gone) == 0 {
		return nil
	}
	now, err := s.load(ctx) // they may have been stopped or started since the work began
	if err != nil {
		return err
	}
	return checkStopped(now, gone, s.forceWords())
}

// forceWords says how to force the commit that is refused. A command on the command line has left nothing to commit.
func (s *Shell) forceWords() string {
	if s.single {
		return `repeat the command with "crm -F"`
	}
	return `"commit force"`
}

// refuseRename refuses to rename a resource that runs. The hint says how it can be done.
func refuseRename(w *workArea, id string) error {
	node := ops.StillActiveOn(w.base, id)
	if node == "" {
		return nil
	}
	err := failf("still-active", "resource %s runs on %s: it cannot be renamed now", id, node)
	r, missing := admin.FindResource(w.base.Doc, id)
	launches := slices.ContainsFunc(w.base.Doc.Config.RemoteNodes(), func(n cib.RemoteNode) bool { return n.Launcher == id })
	switch {
	case w.base.Doc.Config.RemoteNode(id) != nil:
		return hint(err, "a remote node has the name of its connection: stop and delete that, remove the node (crm cluster remove %s), and let it join under the new name", id)
	case missing == nil && r.Kind == cib.Bundle, launches: // the nodes that it provides would be taken for new ones
		return hint(err, "crm -w resource stop %s", id)
	}
	return hint(err, "crm resource stop %s; or keep it running: crm resource maintenance %[1]s on, and rename it with -F", id)
}
