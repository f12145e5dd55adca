package migrate

import (
	"context"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/cib"
)

// nodeCheck is one thing that is checked on each node. A report and a live cluster go through the same list.
type nodeCheck struct {
	// what completes "... was not checked".
	what string
	// judge needs only what a report can have, and reports whether that was there.
	judge func(*surveyor) bool
	// look needs the machine.
	look func(*surveyor, context.Context)
	// remedy says how a report can show it.
	remedy string
}

// nodeChecks are in order: later ones use what earlier ones have found.
var nodeChecks = []nodeCheck{
	{what: "the installation of Pacemaker and of quorate-core", look: (*surveyor).installation},
	{what: "the version of Pacemaker", judge: (*surveyor).version, remedy: "save cib.xml with cibadmin --query"},
	{what: "the units of systemd, and whether sbd runs", look: (*surveyor).units},
	{what: "other clients of corosync", look: (*surveyor).clients},
	{what: "quorated.toml", look: (*surveyor).ownSettings},
	{what: "the settings of Pacemaker", judge: (*surveyor).pacemakerSettings, remedy: "put /etc/sysconfig/pacemaker or /etc/default/pacemaker into the node's folder of the report"},
	{what: "the settings of sbd", judge: (*surveyor).sbdSettings, remedy: "put /etc/sysconfig/sbd or /etc/default/sbd into the node's folder of the report"},
	{what: "whether sbd lets Pacemaker end (" + sbdSync + ")", judge: (*surveyor).sbdShutdown, remedy: "set it to yes"},
	{what: "the disk and the watchdog of sbd", look: (*surveyor).sbdDevices},
	{what: "logins by ssh", look: (*surveyor).logins},
	{what: "addresses and ports", look: (*surveyor).links},
	{what: "the files of agents and of cibsecret", look: (*surveyor).files},
}

const onNodeRemedy = "run crm migrate inspect on a node"

// check goes through the list. What needs the machine is left out of a report, and listed as not checked.
func (s *surveyor) check(ctx context.Context, onMachine bool) *survey {
	var skipped []string
	for _, c := range nodeChecks {
		switch {
		case c.look == nil:
			if !c.judge(s) {
				s.Findings.add(Unchecked, "node "+s.node, c.remedy+", or "+onNodeRemedy, "%s", c.what)
			}
		case onMachine:
			c.look(s, ctx)
		default:
			skipped = append(skipped, c.what)
		}
	}
	if skipped != nil {
		s.Findings.add(Unchecked, "all nodes", onNodeRemedy, "%s", strings.Join(skipped, "; "))
	}
	return &s.survey
}

func (s *surveyor) version() bool {
	if strings.HasPrefix(s.Version, "1.") || strings.HasPrefix(s.Version, "2.0.") {
		s.block("upgrade to Pacemaker 2.1 or 3 first", "Pacemaker %s is too old for a move", s.Version)
	}
	return s.Version != ""
}

func (s *surveyor) pacemakerSettings() bool {
	s.Findings.pacemakerSettings("node "+s.node, s.pacemakerFile, s.environment)
	return s.pacemakerFile != nil
}

// surveys checks what the nodes have found against each other. doc is the imported CIB.
func (f *Findings) surveys(conf *corosync.Config, doc *cib.Document, nodes map[string]*survey) {
	dogs := map[string]*dog{}
	var versions []string
	for _, m := range membersOf(conf, doc) {
		if s := nodes[m.Name]; s != nil {
			*f = append(*f, s.Findings...)
			versions = append(versions, s.Version)
			if !s.sbdUnknown {
				dogs[m.Name] = s.Watchdog
			}
		}
	}
	f.watchdogs(conf, doc, dogs)
	slices.Sort(versions)
	if versions = slices.Compact(versions); len(versions) > 1 {
		f.add(Blocks, "Pacemaker", "finish its upgrade first", "the nodes have the versions %s", some(versions))
	}
}
