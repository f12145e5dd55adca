package migrate

import (
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/verify"
)

// This file judges what has a part outside the members, which a handover neither stops nor switches. A remote node, a guest
// and the container of a bundle with a primitive run a daemon of their manager. booth can revoke a ticket after the state
// was copied, and the service would then run in two sites.

// boothRemedy says how a site moves. The holder of a ticket and the arbitrator keep their majority meanwhile.
const boothRemedy = "move one site at a time: let booth give this site's tickets to the other, stop booth here, " +
	`and run "crm_ticket --ticket NAME --cleanup" for each ticket; start booth again after the move`

// remotes says how remote nodes, guests and bundles come to Quorate.
func (f *Findings) remotes(doc *cib.Document, c *model.Cluster) {
	problems := verify.RemoteNodes(doc)
	for _, p := range problems {
		p.Text += " cannot be taken over in place, because it runs Pacemaker's own daemon"
		f.problem(Blocks, p)
	}
	for _, n := range c.Nodes {
		switch {
		case !n.IsRemoteKind():
		case n.Connection == nil || n.Connection.Removed:
			f.add(Blocks, "node "+n.Name, "crm_node --force --remove "+n.Name, "it is left of a remote node or guest")
		case len(problems) == 0:
			f.add(Blocks, "node "+n.Name, "delete what defines it, and add that again after the move", "only members can be taken over in place")
		}
	}
	for _, r := range doc.Config.Resources {
		if r.Kind == cib.Bundle && len(r.Members) == 0 {
			f.add(Kept, "bundle "+r.ID, "", "its containers and addresses are taken over in place")
		}
	}
}

// booth finds a booth that runs, and the tickets that it has written. A booth that is stopped goes along like any resource.
func (f *Findings) booth(doc *cib.Document, c *model.Cluster) {
	for _, r := range c.All {
		if r.Type == "booth-site" && len(r.Active) > 0 {
			f.add(Blocks, "primitive "+r.ID, boothRemedy, "booth runs, and a ticket that it revokes during the handover would stay granted")
		} else if r.Type == "booth-site" {
			f.add(Differs, "primitive "+r.ID, "read docs/guides/two-sites.md before you start it",
				"booth needs a role for hacluster in Quorate, and the before-acquire-handler of the manager in charge")
		}
	}
	for i := range doc.Status.Tickets {
		if t := &doc.Status.Tickets[i]; t.Get("owner") != "" || t.Get(cib.TicketExpires) != "" {
			f.add(Blocks, "ticket "+t.ID, boothRemedy, "booth manages it")
		}
	}
}

// outsideBack finds the same for the way back.
func (f *Findings) outsideBack(doc *cib.Document, now time.Time) error {
	for _, p := range verify.RemoteNodes(doc) {
		p.Text += " cannot be handed back in place, because it runs Quorate's own daemon"
		p.Hint = "move or stop its resources, and delete it (of a guest only remote-node); add it again afterwards, " +
			"with pacemaker-remote on that machine or in that image"
		f.problem(Blocks, p)
	}
	c, err := policy.State(policy.Input{Document: doc, Now: now, Quorate: true})
	if err != nil {
		return err
	}
	f.booth(doc, c)
	return nil
}
