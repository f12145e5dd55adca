package migrate

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// stayRemedy is the remedy where there is no other.
const stayRemedy = "keep this cluster on Pacemaker"

// dlmRemedy has the steps for a cluster with DLM, whose locks end with corosync.
const dlmRemedy = "if one node at a time can have the storage: (1) stop what uses it, and the clones of its file systems; " +
	"(2) make each file system and volume group a local one; (3) stop and delete the clones of lvmlockd and controld; " +
	`(4) add the storage again without a clone, and inspect again. "Storage with DLM" in the guide has the commands. Otherwise ` + stayRemedy

// member is a node of corosync.conf under the name that Pacemaker has for it.
type member struct {
	corosync.Node
	// known says that the CIB has the node.
	known bool
}

// membersOf names the nodes of corosync.conf by the CIB, which may be nil.
func membersOf(conf *corosync.Config, doc *cib.Document) []member {
	if doc == nil {
		doc = &cib.Document{}
	}
	list := make([]member, len(conf.Nodes))
	for i, n := range conf.Nodes {
		first := n.Links[0].Address
		if a, err := netip.ParseAddr(first); n.ID == 0 && err == nil && a.Is4() {
			n.ID = binary.BigEndian.Uint32(a.AsSlice())
		}
		n.Name = cmp.Or(n.Name, first)
		at := slices.IndexFunc(doc.Config.Nodes, func(c cib.Node) bool {
			return c.ID == fmt.Sprint(n.ID) || n.ID == 0 && strings.EqualFold(c.Name, n.Name)
		})
		if at >= 0 {
			id, _ := strconv.ParseUint(doc.Config.Nodes[at].ID, 10, 32) // what is no number stays 0, which blocks
			n.Name, n.ID = doc.Config.Nodes[at].Name, uint32(id)
		}
		list[i] = member{n, at >= 0}
	}
	return list
}

// inspectFiles says what follows from corosync.conf and the CIB alone.
func inspectFiles(conf *corosync.Config, original *cib.Document, now time.Time) (f Findings) {
	doc, translations := cib.Import(original)
	f.members(conf, original)
	f.corosyncSettings(conf)
	for _, p := range translations {
		f.problem(Translated, p)
	}
	f.dropped(original, doc)
	f = append(f, toFenceDisk(&doc.Config, "")...)
	for _, c := range handlerConstraints(doc) {
		f.add(Blocks, "constraint "+c.ID, "wait until DRBD is in sync, which removes it", "DRBD's handler keeps a node with old data from being promoted")
	}
	for _, ref := range cib.SecretReferences(&original.Config) {
		f.add(Blocks, "a parameter", "change it, or hide it with cibsecret", "Quorate would take the value %.20s... for a reference to a secret", ref)
	}
	for _, p := range verify.Unsupported(nil, doc) {
		p.Hint = stayRemedy + ", or remove the resource first"
		if strings.Contains(p.Text, "DLM") {
			p.Hint = dlmRemedy
		}
		f.problem(Blocks, p)
	}
	if p := cib.CheckSize(doc); p != nil {
		f.problem(Blocks, *p)
		return f
	}
	for _, p := range cib.Check(doc) {
		f.problem(Differs, p)
	}
	c, err := policy.State(policy.Input{Document: doc, Now: now, Quorate: true})
	if err != nil {
		f.add(Blocks, "the CIB", stayRemedy, "%v", err)
		return f
	}
	f.properties(doc, len(conf.Nodes))
	f.resources(c)
	if len(conf.Nodes) == 2 {
		f.fencingRace(c)
	}
	f.state(c)
	f.remotes(doc, c)
	f.booth(doc, c)
	for _, a := range doc.Config.Alerts {
		f.add(Differs, "alert "+a.ID, "let that user write the files that the agent writes", "%s runs as the user quorate, not as hacluster", a.Path)
	}
	for _, x := range cib.OpenSecrets(&doc.Config, nil) {
		f.add(Translated, x.Owner, "", "%s is sealed in the secret store", x.Name)
	}
	f.add(Translated, "tools", "", "cibadmin, crm_mon and Pacemaker's other tools in /usr/sbin lead to the manager in charge, also for DRBD's handlers")
	f.add(Differs, "tools", "put /usr/libexec/quorate first in the PATH of people and scripts",
		"crm in /usr/sbin stays crmsh, and the tools of corosync reach no cluster after the move")
	f.add(Kept, "the CIB", "", "%d nodes with their ids, %d resources, %d constraints, %d node attributes and fail counts, %d tickets",
		len(conf.Nodes), len(doc.Config.Resources), len(doc.Config.Constraints), len(transientAttributes(doc)), len(doc.Status.Tickets))
	return f
}

// dropped finds the resources that the import leaves out. Pacemaker 2.1 still runs them, and after the move nobody would.
func (f *Findings) dropped(original, doc *cib.Document) {
	kept := map[string]bool{}
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) { kept[r.ID] = true })
	cib.EachResource(&original.Config, func(r, _ *cib.Resource) {
		if !kept[r.ID] {
			f.add(Blocks, r.Kind.String()+" "+r.ID, "replace it first", "Quorate cannot run it, and would leave it out")
		}
	})
}

func confLine(line int) string { return fmt.Sprintf("corosync.conf, line %d", line) }

func (f *Findings) members(conf *corosync.Config, doc *cib.Document) {
	members := membersOf(conf, doc)
	if len(members) == 0 {
		f.add(Blocks, "corosync.conf", "add a nodelist with the name, nodeid and ring0_addr of each node", "it has no nodelist")
		return
	}
	numbers := func(m member) (list []int) {
		for _, l := range m.Links {
			list = append(list, l.Number)
		}
		return list
	}
	for _, m := range members {
		switch where := confLine(m.Line); {
		case !m.known:
			f.add(Blocks, where, "start the node, or remove it from the nodelist", "the CIB has no node %s with the id %d", m.Name, m.ID)
		case !cib.ValidName(m.Name):
			f.add(Blocks, where, "rename the node", "%q cannot be the name of a node in Quorate", m.Name)
		case m.ID == 0 || m.ID > command.MaxGivenNodeID:
			f.add(Blocks, where, fmt.Sprintf("give each node a nodeid from 1 to %d, which needs a restart of corosync", command.MaxGivenNodeID),
				"Quorate cannot keep the id %d of %s", m.ID, m.Name)
		case !slices.Equal(numbers(m), numbers(members[0])):
			f.add(Blocks, where, "give each node an address on each ring", "%s has other rings than %s", m.Name, members[0].Name)
		case m.Votes != 1:
			f.add(Blocks, where, "give each node one vote", "%s has %d votes, and another part of a split cluster would continue in Quorate", m.Name, m.Votes)
		}
	}
	for i := range doc.Config.Nodes {
		if n := &doc.Config.Nodes[i]; command.FullNode(n) && !slices.ContainsFunc(members, func(m member) bool { return m.Name == n.Name }) {
			f.add(Blocks, "node "+n.Name, "crm_node --force --remove "+n.Name, "it is in the CIB and not in corosync.conf")
		}
	}
	f.add(Translated, "corosync.conf", "let these ports through the firewall between the nodes",
		"each ring becomes a link with the same addresses, on 5404/tcp and %d/udp", datagramPort(conf))
}

func (f *Findings) properties(doc *cib.Document, nodes int) {
	const where = "cluster properties"
	sets := slices.DeleteFunc(slices.Clone(doc.Config.Properties), func(s cib.AttributeSet) bool {
		_, has := cib.Value([]cib.AttributeSet{s}, maintenanceMode)
		return !has
	})
	switch {
	case len(sets) > 1 || len(sets) == 1 && len(sets[0].Rules) > 0:
		f.add(Blocks, where, "delete it", "maintenance-mode is set in several places, or by a rule")
	case options.Enabled(doc, time.Now(), maintenanceMode):
		f.add(Blocks, where, "end the maintenance first", "the cluster is in maintenance, so it is not known what Pacemaker would do")
	}
	if nodes == 2 && !options.Enabled(doc, time.Now(), "fencing-enabled") {
		f.add(Differs, where, "configure fencing, or add a witness after the move", "without fencing, neither of two nodes continues when the other is lost")
	}
	if options.Property(doc, time.Now(), "no-quorum-policy") == "ignore" {
		f.add(Differs, where, "", "with no-quorum-policy=ignore a node without quorum keeps its services, and starts none")
	}
}

func (f *Findings) resources(c *model.Cluster) {
	classes := []string{agents.ClassOCF, agents.ClassFence, agents.ClassLSB, agents.ClassSystemd, agents.ClassService}
	for _, r := range c.All {
		if r.Kind != cib.Primitive || r.Removed {
			continue
		}
		switch where := "primitive " + r.ConfigID; {
		case !slices.Contains(classes, r.Class):
			f.add(Blocks, where, "use an agent of another class", "Quorate runs no agents of the class %s", r.Class)
		case r.FenceDevice && r.Type == "fence_watchdog":
			f.add(Blocks, where, "remove it, and run sbd on all nodes", "Quorate relies on the watchdogs of all nodes, or of none")
		case r.FenceDevice && !strings.HasPrefix(r.Type, "fence_") && !strings.HasPrefix(r.Type, agents.PluginFolder+"/"):
			f.add(Blocks, where, "use one of fence-agents, such as fence_ipmilan", "Quorate does not run %s, a compiled plugin of cluster-glue", r.Type)
		case r.FenceDevice && (r.Meta["provides"] == "unfencing" || r.Type == "fence_scsi" || r.Type == "fence_mpath"):
			f.add(Blocks, where, "fence with a power switch, or "+stayRemedy, "the state of unfencing cannot be handed over, so services would be restarted")
		case slices.Contains([]string{"lvmlockd", "clvm", "o2cb"}, r.Type):
			f.add(Blocks, where, dlmRemedy, "%s needs DLM, which works with corosync only", r.Type)
		}
	}
}

// fencingRace says that two nodes which could switch each other off take turns.
func (f *Findings) fencingRace(c *model.Cluster) {
	if c.Options.FencingEnabled && slices.ContainsFunc(c.All, func(r *model.Resource) bool { return r.FenceDevice && !command.ByDisk(r.Type) }) {
		f.add(Differs, "fencing", "add a tie-breaker after the move, or set pcmk_reboot_timeout to what the device needs",
			"two nodes take turns to fence: if the first hangs, the other waits as long as the device's timeout")
	}
}

// state finds what is not at rest.
func (f *Findings) state(c *model.Cluster) {
	for _, n := range c.Nodes {
		if !n.IsRemoteKind() && (!n.Online || n.Unclean || n.Pending || n.Shutdown) {
			f.add(Blocks, "node "+n.Name, "start it, or remove it from the cluster", "it is not online")
		}
	}
	for _, r := range c.All {
		switch where := "primitive " + r.ID; {
		case r.Kind != cib.Primitive:
		case r.Removed && len(r.Active) > 0:
			f.add(Blocks, where, "stop it, then crm_resource --refresh", "it is active and no longer configured")
		case r.Failed && !r.FailureIgnored && (len(r.Active) > 0 || r.Blocked):
			f.add(Blocks, where, "repair it, then crm_resource --cleanup", "it has failed and was not recovered")
		case r.PendingTask != "" && r.PendingTask != "monitor":
			f.add(Blocks, where, "wait for its end", "%s is under way", r.PendingTask)
		}
	}
}

// wants notes what Pacemaker has still to do.
func (f *Findings) wants(list []action) {
	if texts := harmful(list); len(texts) > 0 {
		f.add(Blocks, "Pacemaker", "wait until it is done (crm_resource --wait)", "it has still to %s", some(texts))
	}
}
