package status

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/policy/model"
)

// ticketState describes a ticket.
func ticketState(t *model.Ticket) string {
	if t.Granted {
		return "granted"
	}
	return "revoked"
}

func (p *printer) tickets() {
	if len(p.c.Tickets) == 0 {
		return
	}
	p.section("Tickets")
	for _, t := range p.c.SortedTickets() {
		line := t.ID + ": " + ticketState(t)
		if t.Standby {
			line += " [standby]"
		}
		if t.LastGranted > 0 {
			line += " last-granted='" + p.localTime(t.LastGranted) + "'"
		}
		if p.o.Expiry && t.Expires > 0 {
			line += " expires='" + p.localTime(t.Expires) + "'"
		}
		p.item(1, line)
	}
}

// Ban is a location constraint that keeps a resource from a node.
type Ban struct {
	Constraint, Resource string
	Node                 *model.Node
	Score                int32
	PromotedOnly         bool
}

// Bans lists the constraints with a negative score, in document order; prefix restricts them to those whose
// ids begin with it.
func Bans(c *model.Cluster, prefix string) []Ban {
	var list []Ban
	for _, l := range c.Locations {
		if l.Health || !strings.HasPrefix(l.ID, prefix) {
			continue
		}
		for _, n := range l.Nodes {
			if n.Score < 0 {
				list = append(list, Ban{l.ID, l.Resource.ID, n.Node, n.Score, l.Role == model.RolePromoted})
			}
		}
	}
	return list
}

func (p *printer) bans() {
	began := false
	for _, b := range Bans(p.c, p.o.BanPrefix) {
		if p.o.Only.Resources != nil && !p.o.Only.Resources[b.Resource] {
			continue
		}
		if !began {
			p.section("Negative Location Constraints")
			began = true
		}
		role := ""
		if b.PromotedOnly {
			role = "in Promoted role "
		}
		p.item(1, fmt.Sprintf("%s\tprevents %s from running %son %s", b.Constraint, b.Resource, role, p.nodeName(b.Node)))
	}
}

// Summary writes the heading that the field's crm_mon begins with: who leads, when the configuration was
// changed last, how much there is. The first line is "Cluster Summary:"; "" = no part of it is asked for.
func Summary(c *model.Cluster, o Options) string {
	if o.noSummary() {
		return ""
	}
	p := &printer{c: c, o: o}
	p.summary()
	return p.b.String()
}

func (o *Options) noSummary() bool {
	return o.NoStack && o.NoLeader && o.NoTimes && o.NoCounts && !o.Settings
}

func (p *printer) summary() {
	c := p.c
	p.section("Cluster Summary")
	unless := func(hidden bool, line string) {
		if !hidden {
			p.item(1, line)
		}
	}
	stack := c.Options.Properties["cluster-infrastructure"]
	if stack == "" {
		stack = "unknown"
	}
	unless(p.o.NoStack, "Stack: "+stack)
	if dc := currentDC(c); dc == nil {
		unless(p.o.NoLeader, "Current DC: NONE")
	} else {
		version, quorum := c.Options.Properties["dc-version"], "partition with quorum"
		if version == "" {
			version = "unknown"
		}
		if !c.Options.Quorate {
			quorum = "partition WITHOUT quorum"
		}
		unless(p.o.NoLeader, fmt.Sprintf("Current DC: %s (version %s) - %s", p.nodeName(dc), version, quorum))
	}
	unless(p.o.NoTimes, "Last updated: "+p.localTime(c.Now.Unix()))
	if h := &c.Doc.Head; h.LastWritten != "" {
		line := "Last change:  " + h.LastWritten
		if h.UpdateUser != "" {
			line += " by " + h.UpdateUser
		}
		if h.UpdateClient != "" {
			line += " via " + h.UpdateClient
		}
		if h.UpdateOrigin != "" {
			line += " on " + h.UpdateOrigin
		}
		unless(p.o.NoTimes, line)
	}
	unless(p.o.NoCounts, plural(len(c.Nodes), "node", "nodes")+" configured")
	total, disabled, blocked := Instances(c)
	line := plural(total, "resource instance", "resource instances") + " configured"
	switch {
	case disabled > 0 && blocked > 0:
		line += fmt.Sprintf(" (%d DISABLED, %d BLOCKED from further action due to failure)", disabled, blocked)
	case disabled > 0:
		line += fmt.Sprintf(" (%d DISABLED)", disabled)
	case blocked > 0:
		line += fmt.Sprintf(" (%d BLOCKED from further action due to failure)", blocked)
	}
	unless(p.o.NoCounts, line)
	if p.o.Settings {
		p.settings()
	}
	p.b.WriteString(MaintenanceText(c))
}

// settings writes the cluster options that matter most.
func (p *printer) settings() {
	word := func(on bool, yes, no string) string {
		if on {
			return yes
		}
		return no
	}
	o := &p.c.Options
	p.item(1, "STONITH of failed nodes "+word(o.FencingEnabled, "enabled", "disabled"))
	p.item(1, "Cluster is "+word(o.Symmetric, "symmetric", "asymmetric"))
	policy := "Stop ALL resources"
	switch o.QuorumPolicy {
	case model.QuorumIgnore:
		policy = "Ignore"
	case model.QuorumFreeze:
		policy = "Freeze resources"
	case model.QuorumDemote:
		policy = "Demote promotable resources and stop all other resources"
	}
	p.item(1, "No quorum policy: "+policy)
}

// MaintenanceText is the banner that says that the cluster does not do its work; "" = it does.
func MaintenanceText(c *model.Cluster) string {
	const title = "*** Resource management is DISABLED ***\n"
	switch {
	case c.Options.Maintenance:
		return "\n              " + title + "  The cluster will not attempt to start, stop or recover services\n"
	case c.Options.StopAll:
		return "\n    " + title + "  The cluster will keep all resources stopped\n"
	}
	return ""
}

func plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return strconv.Itoa(n) + " " + many
}

// currentDC is the node that decides; nil = none is known.
func currentDC(c *model.Cluster) *model.Node {
	for _, n := range c.Nodes {
		if n.IsDC {
			return n
		}
	}
	return nil
}
