// Package security judges a running cluster by ten practices, and writes rules for programs that watch its files. It asks nobody anything: who calls it has the facts.
package security

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/auditproof"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/audit/due"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
)

// Facts are what is known of a cluster.
type Facts struct {
	State    *command.State
	Now      time.Time
	Metadata verify.Metadata // says which parameters are private; nil = their names alone do

	Machines []api.Machine  // of the nodes that have answered
	Logs     []audit.Answer // of the nodes and their keepers, asked to verify from RecordsSince on
	Gone     []string       // services that do not come back when some node is lost
	// Vulnerable names the nodes whose programs have known vulnerabilities.
	Vulnerable []string

	// Each of these says why something could not be looked at; "" = it was.
	NoMachines, NoLogs, NoVulnerabilities, Unsure string
}

// RecordsSince is the time from which on a missing audit record counts against a cluster.
func RecordsSince(now time.Time) time.Time { return now.AddDate(0, 0, -30) }

// Finding is the judgement on one practice.
type Finding struct {
	Practice string   `json:"practice"`
	OK       bool     `json:"ok"`
	Wrong    []string `json:"wrong"`
	// Unchecked says what could not be looked at. Then the practice is not OK either.
	Unchecked []string `json:"unchecked,omitempty"`
	Why       string   `json:"why"`  // it matters
	Mend      string   `json:"mend"` // a command
}

// backupAge is how old the newest backup may be.
const backupAge = 48 * time.Hour

// forwardAge is how long ago the audit log may have been sent. A forwarder that runs says each minute that it is up to date.
const forwardAge = 15 * time.Minute

// practices are judged in this order. Each check names what is wrong; none = all is well.
var practices = []struct {
	name, why, mend  string
	check, unchecked func(f *Facts) []string
}{
	{"1 secure communication", "who reads an open password or key can use it", "crm secret adopt for passwords; for files, the command that is named above", openSecrets, silentMachines},
	{"2 access control", "who works as root can do anything, and records say only that it was root", "crm configure acl_target USER operator", roles, nil},
	{"3 updates", "a version that is behind lacks corrections, and holds the others back", "crm cluster upgrade status", versions, unknownVersions},
	{"4 safe settings", "without them two nodes may write the same data", "crm configure primitive NAME stonith:AGENT ... ; crm configure property fencing-enabled=true", settings, nil},
	{"5 audit log", "nobody can prove what happened on a node whose log is not whole, or not known to the cluster", "crm audit verify --all ; then docs/operating/audit.md", audited, silentLogs},
	{"6 intrusion detection", "a changed program or agent runs as root on the next operation, and a series of refusals or failures may be an attack", "crm audit show ; then, if it was you: crm node status-attr NODE delete NAME", changed, offline},
	{"7 isolation", "the loss of one cable or switch cuts a node off, and it is fenced", "crm configure node NAME ... ; see docs/operating/configuration.md", links, nil},
	{"8 backup", "after a fire the cluster would be made again from memory", "crm backup create", backups, nil},
	{"9 central logs and alerts", "a log on the machine that is broken into, and a failure that nobody is notified of, help nobody", "crm audit forward TARGET ; crm configure alert NAME PROGRAM", checkForwarding, silentMachines},
	{"10 prepared for disasters", "these services stay down until somebody acts", "crm drill", prepared, unsure},
}

// Score judges all ten practices.
func Score(f *Facts) []Finding {
	out := make([]Finding, len(practices))
	for i, p := range practices {
		x := Finding{Practice: p.name, Wrong: append([]string{}, p.check(f)...), Why: p.why, Mend: p.mend}
		if p.unchecked != nil {
			x.Unchecked = p.unchecked(f)
		}
		x.OK = len(x.Wrong)+len(x.Unchecked) == 0
		out[i] = x
	}
	return out
}

func plainSecrets(f *Facts) (wrong []string) {
	for _, x := range cib.OpenSecrets(&f.State.Document.Config, verify.Marked(f.Metadata)) {
		text := fmt.Sprintf("%s of %s stands in the configuration as it is", x.Name, x.Owner)
		if !x.Parameter {
			text += ", and is no parameter: it cannot be sealed, so remove it"
		}
		wrong = append(wrong, text)
	}
	return wrong
}

func openSecrets(f *Facts) []string {
	wrong := plainSecrets(f)
	// Who may not see a password gets a mask in its place.
	if bytes.Contains(cibxml.Write(f.State.Document, cibxml.Options{NoStatus: true}), []byte(`"`+cib.Hidden+`"`)) {
		wrong = append(wrong, "values that are masked for you stand in the configuration as they are")
	}
	for _, m := range f.Machines {
		for _, text := range m.Weak {
			wrong = append(wrong, "on "+m.Node+": "+text)
		}
	}
	return wrong
}

// members says something of each member for which is is true.
func members(f *Facts, format string, is func(m *command.Member) bool) (list []string) {
	for i := range f.State.Members {
		if m := &f.State.Members[i]; !m.Removed && is(m) {
			list = append(list, fmt.Sprintf(format, m.Name))
		}
	}
	return list
}

func silentMachines(f *Facts) []string {
	if f.NoMachines != "" {
		return []string{f.NoMachines}
	}
	return members(f, "%s is offline, or runs a version that does not tell", func(m *command.Member) bool {
		return !slices.ContainsFunc(f.Machines, func(x api.Machine) bool { return x.Node == m.Name })
	})
}

func silentLogs(f *Facts) []string {
	if f.NoLogs != "" {
		return []string{f.NoLogs}
	}
	return members(f, "%s has not verified its audit log", func(m *command.Member) bool {
		return !slices.ContainsFunc(f.Logs, func(a audit.Answer) bool { return a.Node == m.Name && a.Keeper == "" && a.Report != nil })
	})
}

func offline(f *Facts) []string {
	return members(f, "%s is offline, and reports no changed files", func(m *command.Member) bool { return !m.Online })
}

func unknownVersions(f *Facts) []string { return when(f.NoVulnerabilities != "", f.NoVulnerabilities) }

func unsure(f *Facts) []string { return when(f.Unsure != "", f.Unsure) }

func roles(f *Facts) []string {
	if c := &f.State.Document.Config; len(c.Targets)+len(c.Groups) == 0 {
		return []string{"nobody but root has a role"}
	}
	return nil
}

func versions(f *Facts) (wrong []string) {
	for _, node := range f.Vulnerable {
		wrong = append(wrong, node+" has known vulnerabilities (crm security vulnerabilities)")
	}
	for i := range f.State.Members {
		if m := &f.State.Members[i]; !m.Removed && m.Feature < command.FeatureLevel {
			wrong = append(wrong, fmt.Sprintf("%s runs an older version than this node", m.Name))
		}
	}
	return wrong
}

func settings(f *Facts) []string { return append(unfenced(f), withoutQuorum(f)...) }

func unfenced(f *Facts) (wrong []string) {
	doc := f.State.Document
	if !options.Enabled(doc, f.Now, "fencing-enabled") {
		wrong = append(wrong, "fencing is off")
	} else if len(verify.UsableFenceDevices(doc, f.Now)) == 0 {
		if _, relied := command.WatchdogTimeout(doc); !relied {
			wrong = append(wrong, "there is no fence device that is not stopped")
		}
	}
	if len(wrong) == 0 {
		wrong = unfencedRemoteNodes(doc, f.Now)
	}
	return wrong
}

// unfencedRemoteNodes finds the remote nodes that no device knows. Watchdogs and shared disks cannot fence them.
func unfencedRemoteNodes(doc *cib.Document, now time.Time) (wrong []string) {
	devices, _ := verify.FenceDevices(doc, now)
	usable := verify.UsableFenceDevices(doc, now)
	devices = slices.DeleteFunc(devices, func(d fencing.Device) bool {
		return !slices.ContainsFunc(usable, func(u verify.FenceDevice) bool { return u.ID == d.ID && !command.ByDisk(u.Agent.Type) })
	})
	for _, n := range doc.Config.RemoteNodes() {
		knows := func(d fencing.Device) bool {
			answer, _ := d.Knows(n.Name)
			return answer != fencing.No
		}
		if n.Launcher == "" && !slices.ContainsFunc(devices, knows) {
			wrong = append(wrong, "no fence device is for the remote node "+n.Name)
		}
	}
	return wrong
}

func withoutQuorum(f *Facts) []string {
	return when(options.Property(f.State.Document, f.Now, "no-quorum-policy") == "ignore", "a part without quorum continues (no-quorum-policy=ignore)")
}

func audited(f *Facts) (wrong []string) {
	for _, a := range f.Logs {
		if a.Bad != "" {
			wrong = append(wrong, fmt.Sprintf("the audit log of %s was changed or is damaged: %s", auditproof.WhoseLog(&a), a.Bad))
		}
		if a.Keeper == "" && a.Report != nil && a.Report.Dropped > 0 {
			wrong = append(wrong, fmt.Sprintf("%s has dropped %d audit records within 30 days", a.Node, a.Report.Dropped))
		}
	}
	return slices.Concat(wrong, due.Lacking(f.State, f.Logs), members(f, "the cluster knows no record of the log of %s yet", func(m *command.Member) bool {
		_, known := f.State.AuditHeads[m.Name]
		return m.Online && !known
	}))
}

func changed(f *Facts) []string { return Alarms(f.State) }

// Alarms lists those that no administrator has removed yet.
func Alarms(s *command.State) (wrong []string) {
	for _, a := range RaisedAlarms(s) {
		wrong = append(wrong, a.String())
	}
	return wrong
}

// Alarm is a transient attribute by which a node calls for an administrator.
type Alarm struct{ Node, Name, Text string }

func (a Alarm) String() string { return fmt.Sprintf("on %s: %s (%s)", a.Node, a.Text, a.Name) }

// RaisedAlarms lists those that nobody has removed yet.
func RaisedAlarms(s *command.State) (list []Alarm) {
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		for _, set := range st.Attributes {
			for _, p := range set.Pairs {
				if command.Alarm(p.Name) && p.Value != "" {
					list = append(list, Alarm{st.Name, p.Name, p.Value})
				}
			}
		}
	}
	return list
}

func links(f *Facts) (wrong []string) {
	members := slices.DeleteFunc(slices.Clone(f.State.Document.Config.Nodes), func(n cib.Node) bool { return !command.FullNode(&n) })
	for i := range f.State.Document.Config.Nodes {
		n := &f.State.Document.Config.Nodes[i]
		if c := &f.State.Document.Config; len(c.Cluster.Joining(n)) == 1 && len(members) > 1 {
			wrong = append(wrong, n.Name+" has one link to the others")
		}
	}
	return wrong
}

// backups wants one node to make them.
func backups(f *Facts) []string {
	var newest time.Time
	for _, m := range f.Machines {
		if m.Backup.After(newest) {
			newest = m.Backup
		}
	}
	switch age := f.Now.Sub(newest); {
	case newest.IsZero():
		return []string{"there is no backup that was tried on a node that answers"}
	case age > backupAge:
		return []string{fmt.Sprintf("the newest backup that was tried is %d days old", int(age.Hours()/24))}
	}
	return nil
}

func checkForwarding(f *Facts) (wrong []string) {
	for _, m := range f.Machines {
		if m.Forwarded.IsZero() {
			wrong = append(wrong, "the audit log of "+m.Node+" goes nowhere else")
		} else if age := f.Now.Sub(m.Forwarded); age > forwardAge {
			wrong = append(wrong, fmt.Sprintf("the audit log of %s was last sent elsewhere %d minutes ago", m.Node, int(age.Minutes())))
		}
	}
	return append(wrong, unalerted(f)...)
}

func unalerted(f *Facts) []string {
	return when(len(f.State.Document.Config.Alerts) == 0, "no alert notifies anybody of failures")
}

func prepared(f *Facts) []string {
	if len(f.Gone) > 0 {
		gone := slices.Clone(f.Gone)
		slices.Sort(gone)
		return []string{"when a node is lost, these do not come back: " + strings.Join(slices.Compact(gone), " ")}
	}
	return nil
}
