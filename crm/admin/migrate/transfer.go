package migrate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

const maintenanceMode = "maintenance-mode"

// datagramPort is a UDP port that corosync leaves free. It takes 5405 and up for its links unless the file names others,
// and with multicast also the port below.
func datagramPort(conf *corosync.Config) int {
	port := 5415
	for slices.ContainsFunc(conf.Ports, func(p int) bool { return port >= p-1 && port < p+membership.MaxLinks }) {
		port += 10
	}
	return port
}

// firstDocument is what Quorate is formed with: corosync's nodes in their order, and nothing that could run.
func firstDocument(conf *corosync.Config, members []member) *cib.Document {
	doc := &cib.Document{}
	doc.Config.Cluster = cib.ClusterSettings{Links: linksOf(conf), Timing: timingOf(conf), Ports: cib.PortSettings{Datagram: datagramPort(conf)}}
	for _, m := range members {
		doc.Config.Nodes = append(doc.Config.Nodes, cib.Node{ID: fmt.Sprint(m.ID), Name: m.Name})
	}
	return doc
}

// imported is Quorate's present document with Pacemaker's configuration. The maintenance of a handover does not go along.
// disk is that of sbd, if there is one.
func imported(now, theirs *cib.Document, conf *corosync.Config, disk string) (*cib.Document, error) {
	doc, _ := cib.Import(theirs)
	doc = cib.WithoutPositions(doc)
	cib.DeleteValue(doc.Config.Properties, maintenanceMode)
	if startsAlone(conf) {
		cib.SetValue(&doc.Config, &doc.Config.Properties, cib.BootstrapSet, waitForAll, "false")
	}
	toFenceDisk(&doc.Config, disk)
	nodes := slices.Clone(now.Config.Nodes)
	for i := range nodes {
		own, n := nodes[i], doc.Config.Node(nodes[i].Name)
		if n == nil || n.ID != own.ID || len(nodes) != len(doc.Config.Nodes) {
			return nil, fmt.Errorf(`the nodes of Pacemaker have changed since Quorate was formed: run "crm migrate back", and begin again`)
		}
		nodes[i] = *n
		nodes[i].Links, nodes[i].Voter = own.Links, own.Voter
	}
	doc.Config.Nodes, doc.Config.Cluster = nodes, now.Config.Cluster
	doc.Head, doc.Status = now.Head, now.Status
	return doc, nil
}

// handlerConstraints lists the constraints by which DRBD's handler keeps nodes with old data from being promoted.
func handlerConstraints(doc *cib.Document) []cib.Constraint {
	return slices.DeleteFunc(slices.Clone(doc.Config.Constraints), func(c cib.Constraint) bool { return !strings.HasPrefix(c.ID, "drbd-fence-by-handler") })
}

// withHandlerConstraints returns a document that also has those constraints of another, for the resources that it knows.
func withHandlerConstraints(own, theirs *cib.Document) *cib.Document {
	doc, ids := own.Clone(), map[string]bool{}
	cib.EachID(&doc.Config, func(id, _ string, _ cib.Pos) { ids[id] = true })
	theirs, _ = cib.Import(theirs)
	for _, c := range handlerConstraints(cib.WithoutPositions(theirs)) {
		if !ids[c.ID] && ids[c.Resource] {
			doc.Config.Constraints = append(doc.Config.Constraints, c)
		}
	}
	return doc
}

// managersAttributes are those that a manager keeps for itself, beside all that begin with #.
var managersAttributes = []string{"shutdown", "terminate", "probe_complete",
	command.FenceTestAttribute, command.TwinAttribute, command.StartRefusedAttribute, command.FilesAttribute}

// attribute is a transient attribute of a node.
type attribute struct{ node, name string }

// transientAttributes returns the attributes that go from one manager to the other, with the fail counts among them.
// Those of node health begin with # too, and are written by agents.
func transientAttributes(doc *cib.Document) map[attribute]string {
	values := map[attribute]string{}
	for i := range doc.Status.Nodes {
		n := &doc.Status.Nodes[i]
		if doc.Config.Node(n.Name) == nil {
			continue
		}
		for _, set := range n.Attributes {
			for _, p := range set.Pairs {
				internal := strings.HasPrefix(p.Name, "#") && !strings.HasPrefix(p.Name, "#health")
				if !internal && !slices.Contains(managersAttributes, p.Name) && p.Value != "" {
					values[attribute{n.Name, p.Name}] = p.Value
				}
			}
		}
	}
	return values
}

// attributeChanges gives the nodes of one document the transient attributes that they have in another.
func attributeChanges(now, wanted *cib.Document) (list []command.Attribute) {
	has, wants := transientAttributes(now), transientAttributes(wanted)
	for a, value := range wants {
		if has[a] != value {
			list = append(list, command.Attribute{Node: a.node, Name: a.name, Value: value})
		}
	}
	for a := range has {
		if wants[a] == "" {
			list = append(list, command.Attribute{Node: a.node, Name: a.name, Delete: true})
		}
	}
	slices.SortFunc(list, func(a, b command.Attribute) int { return strings.Compare(a.Node+" "+a.Name, b.Node+" "+b.Name) })
	return list
}

// ticketChanges gives one document the tickets of another. A ticket of which only the name is said is deleted.
func ticketChanges(now, wanted *cib.Document) []cib.TicketState {
	list := slices.Clone(wanted.Status.Tickets)
	for _, t := range now.Status.Tickets {
		if !slices.ContainsFunc(list, func(x cib.TicketState) bool { return x.ID == t.ID }) {
			list = append(list, cib.TicketState{ID: t.ID})
		}
	}
	return list
}

// withMaintenance returns a copy of a document in which maintenance-mode is on, or is not set.
func withMaintenance(doc *cib.Document, on bool) *cib.Document {
	doc = doc.Clone()
	cib.DeleteValue(doc.Config.Properties, maintenanceMode)
	if on {
		cib.SetValue(&doc.Config, &doc.Config.Properties, cib.BootstrapSet, maintenanceMode, "true")
	}
	return doc
}

// withOwnProperties gives a document the properties that Pacemaker has set in its own. Pacemaker 2.1 does not set them
// again when its configuration is replaced. It changes the document.
func withOwnProperties(doc, theirs *cib.Document) *cib.Document {
	for _, name := range []string{"dc-version", "cluster-infrastructure", "have-watchdog"} {
		if value, has := cib.Value(theirs.Config.Properties, name); has {
			cib.SetValue(&doc.Config, &doc.Config.Properties, cib.BootstrapSet, name, value)
		}
	}
	return doc
}

// skeleton is the CIB with which Pacemaker starts beside Quorate. It has no resources, because their probes must wait
// for the attributes. All nodes start together, so none waits long for a DC that might be there already.
func skeleton(exported *cib.Document, newest version) *cib.Document {
	doc := &cib.Document{Head: cib.Head{AdminEpoch: newest.AdminEpoch, Epoch: newest.Epoch + 1, ValidateWith: exported.Head.ValidateWith}}
	doc.Config.Nodes = exported.Config.Nodes
	cib.SetValue(&doc.Config, &doc.Config.Properties, cib.BootstrapSet, "dc-deadtime", "3s")
	return withMaintenance(doc, true)
}

// resolveStored puts the values of stored secrets in the place of their references, since Pacemaker has no such store.
// Other references block, except those to the files of cibsecret, which the export has translated.
func (f *Findings) resolveStored(doc *cib.Document, open func(name string) (string, error)) {
	resolve := func(where string, sets []cib.AttributeSet) {
		for _, set := range sets {
			for i := range set.Pairs {
				p := &set.Pairs[i]
				kind, name, isReference := cib.ParseReference(p.Value)
				if !isReference {
					continue
				}
				if kind != "store" {
					f.add(Blocks, where, "set the value itself", "%s refers to a secret of the kind %s, which Pacemaker cannot resolve", p.Name, kind)
					continue
				}
				value, err := open(name)
				if err != nil {
					f.add(Blocks, where, "run crm migrate back on a node that has the secret", "%s: %v", p.Name, err)
					continue
				}
				p.Value = value
				f.add(Differs, where, "hide it with cibsecret, if you wish", "%s stands in Pacemaker's CIB in the open", p.Name)
			}
		}
	}
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		where := r.Kind.String() + " " + r.ID
		resolve(where, r.Params)
		for _, op := range r.Operations.List {
			resolve(where, op.Params)
		}
	})
	for _, a := range doc.Config.Alerts {
		resolve("alert "+a.ID, a.Params)
		for _, r := range a.Recipients {
			resolve("alert "+a.ID, r.Params)
		}
	}
}

// needsSbd reports whether Pacemaker would take a node for reset by its sbd.
func needsSbd(st *command.State) bool {
	_, relied := command.WatchdogTimeout(st.Document)
	cib.EachResource(&st.Document.Config, func(r, _ *cib.Resource) { relied = relied || command.ByDisk(r.Type) })
	return relied
}

// inspectBack says what of Quorate's state Pacemaker cannot take.
func inspectBack(st *command.State, members []member, nodes []steps.Node) (f Findings) {
	for _, m := range members {
		if own := st.Member(m.Name); own == nil || uint32(own.NodeID) != m.ID {
			f.add(Blocks, confLine(m.Line), "make corosync.conf on all nodes list the present nodes, with the ids of crm node list",
				"Quorate has no node %s with the id %d", m.Name, m.ID)
		}
	}
	for i := range st.Members {
		m := &st.Members[i]
		armed := command.GuardOf(st, m.Name).Within > 0
		sbd := slices.ContainsFunc(nodes, func(n steps.Node) bool { return n.Name == m.Name && n.Sbd })
		switch where := "node " + m.Name; {
		case m.Removed:
		case !slices.ContainsFunc(members, func(x member) bool { return x.Name == m.Name }):
			f.add(Blocks, where, "crm cluster remove "+m.Name, "it is not in corosync.conf")
		case !m.Online:
			f.add(Blocks, where, "start it", "it is not online")
		case armed && !sbd:
			f.add(Blocks, where, "take [watchdog] out of quorated.toml, or set sbd up and add sbd = true there", "its watchdog is armed, and no sbd is to take it over")
		case !sbd && needsSbd(st):
			f.add(Blocks, where, "set sbd up, and write [watchdog] with sbd = true", "the cluster's fencing relies on watchdogs, and no sbd is to run there")
		}
	}
	if options.Enabled(st.Document, time.Now(), maintenanceMode) {
		f.add(Blocks, "cluster properties", "crm maintenance off", "the cluster is in maintenance, which the way back would end")
	}
	return f
}

// withoutPacemaker finds the nodes to which there is no way back.
func withoutPacemaker(nodes []steps.Node) (f Findings) {
	for _, n := range nodes {
		if n.NoPacemaker {
			f.add(Blocks, "node "+n.Name, "install Pacemaker and corosync there again, with their units masked, and keep quorate-core", "Pacemaker is not installed there: the package quorate replaces it")
		}
	}
	return f
}
