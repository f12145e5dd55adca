package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// removal says that a change leaves no resource, or less than half; "" = it does not.
func removal(had, left int) string {
	switch {
	case had > 0 && left == 0:
		return fmt.Sprintf("NO RESOURCE IS LEFT: all %d go, and the services that they run are stopped", had)
	case 2*left < had:
		return fmt.Sprintf("MOST RESOURCES GO: %d of %d are left, and the services of the others are stopped", left, had)
	}
	return ""
}

// newRisks names what an administrator should know before applying: what the change brings, and what stands already.
func newRisks(base *editor.Snapshot, doc *cib.Document, summary []policy.Change) (fresh, standing []string) {
	before := risks(base, base.Doc)
	for _, r := range risks(base, doc) {
		if slices.Contains(before, r) {
			standing = append(standing, r)
		} else {
			fresh = append(fresh, r)
		}
	}
	for _, ch := range summary {
		if ch.Verb == "Fence" {
			fresh = append(fresh, fmt.Sprintf("node %s is fenced: everything on it ends hard", ch.Node))
		}
	}
	return append(fresh, settingRisks(base.Doc, doc)...), standing
}

// settingRisks names changes of what holds the cluster together.
func settingRisks(now, then *cib.Document) []string {
	var out []string
	for _, c := range cib.Diff(now, then) {
		switch c.Kind {
		case cib.KindCluster:
			out = append(out, "the links or timings of the cluster change: nodes that cannot reach each other on the new ones are cut off")
		case cib.KindNode:
			was, had := cib.FindObject(&now.Config, c.Kind, c.ID)
			switch {
			case had && c.Object != nil && slices.ContainsFunc(was.Node.Links, func(l cib.NodeLink) bool { return !slices.Contains(c.Object.Node.Links, l) }):
				out = append(out, fmt.Sprintf("the addresses of node %s change: wrong ones cut it off", c.ID))
			case had && c.Object != nil && (was.Node.Voter != c.Object.Node.Voter || was.Node.Witness != c.Object.Node.Witness):
				out = append(out, fmt.Sprintf("node %s votes in another way: quorum changes", c.ID))
			}
		}
	}
	return out
}

// risks names what is dangerous in a configuration.
func risks(base *editor.Snapshot, doc *cib.Document) []string {
	var out []string
	if q := options.Property(doc, time.Now(), "no-quorum-policy"); q == "ignore" {
		out = append(out, "no-quorum-policy=ignore: a part without quorum continues")
	}
	if options.Enabled(doc, time.Now(), "maintenance-mode") {
		out = append(out, "maintenance-mode is on: nothing is started, stopped or watched")
	}
	reader := options.At(doc, time.Now())
	cib.EachResource(&doc.Config, func(r, parent *cib.Resource) {
		if r = reader.Resource(r.ID); r == nil || r.Kind == cib.Template {
			return
		}
		unmanaged := func(r *cib.Resource) bool { return r != nil && cib.IsFalse(reader.Meta(r.ID).Text("is-managed")) }
		if unmanaged(r) && !unmanaged(parent) {
			out = append(out, fmt.Sprintf("%s is not managed: it is not recovered", r.ID))
		}
		if r.Kind != cib.Primitive || r.Class == "stonith" || cib.IsConnectionAgent(r.Class, r.Provider, r.Type) {
			return
		}
		if !slices.ContainsFunc(r.Operations.List, func(o cib.Operation) bool { return o.Name == "monitor" }) {
			out = append(out, fmt.Sprintf("%s has no monitor: its failure would not be noticed", r.ID))
		}
	})
	out = append(out, leaseRisks(doc)...)
	for _, n := range doc.Config.RemoteNodes() {
		if base.State != nil && !n.Container && base.State.Remote(n.Name) == nil {
			out = append(out, command.NotJoined(n.Name))
		}
	}
	if able := ableNodes(base, doc); able == 1 {
		out = append(out, "only one node can run resources: nothing can fail over")
	} else if able == 0 {
		out = append(out, "no node can run resources")
	}
	return out
}

// leaseRisks names the constraints whose ticket is granted for a time only.
func leaseRisks(doc *cib.Document) (out []string) {
	ends := map[string]time.Time{}
	for i := range doc.Status.Tickets {
		if end, leased := doc.Status.Tickets[i].Lease(); leased {
			ends[doc.Status.Tickets[i].ID] = end
		}
	}
	for i := range doc.Config.Constraints {
		k := &doc.Config.Constraints[i]
		if end, leased := ends[k.Ticket]; leased && k.Kind == cib.Ticket {
			out = append(out, fmt.Sprintf("%s needs the ticket %s, which expires at %s unless it is renewed",
				cmp.Or(k.Resource, k.ID), k.Ticket, admin.Clock(end)))
		}
	}
	return out
}

// ableNodes counts the nodes that run resources with the configuration: online, no witness, not in standby. -1 = not
// known.
func ableNodes(base *editor.Snapshot, doc *cib.Document) int {
	if base.State == nil {
		return -1
	}
	able, reader := 0, options.At(doc, time.Now())
	for _, name := range admin.NodeNames(doc) {
		if r := base.State.Remote(name); r != nil && r.Launcher != "" { // it ends with its host
			continue
		}
		m, n := base.State.Node(name), cmp.Or(doc.Config.Node(name), &cib.Node{})
		if m != nil && m.Online && !n.Witness && !cib.IsTrue(reader.Permanent(name).Text("standby")) {
			able++
		}
	}
	return able
}

// CountResources counts the primitives and bundles of a configuration.
func CountResources(doc *cib.Document) int {
	n := 0
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		if r.Kind == cib.Primitive || r.Kind == cib.Bundle {
			n++
		}
	})
	return n
}
