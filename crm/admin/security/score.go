// Package security judges a running cluster by ten practices, and writes rules for programs that watch its files. It asks nobody anything: who calls it has the facts.
package security

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// Facts are what is known of a cluster, and of the node that is asked.
type Facts struct {
	State    *command.State
	Local    *api.Local
	Now      time.Time
	Metadata verify.Metadata // says which parameters are private; nil = their names alone do

	Backup     time.Time // when the newest backup was made that could be restored; zero = none
	Forwarded  time.Time // when the audit log was last sent elsewhere; zero = never
	Gone       []string  // services that do not come back when some node is lost
	Unsure     string    // why nobody can say that; "" = it is known
	Logs       []string  // what is wrong in the audit logs of the nodes
	Vulnerable []string  // nodes whose programs have known vulnerabilities
}

// Finding is the judgement on one practice.
type Finding struct {
	Practice string   `json:"practice"`
	OK       bool     `json:"ok"`
	Wrong    []string `json:"wrong"`
	Why      string   `json:"why"`  // it matters
	Mend     string   `json:"mend"` // a command
}

// backupAge is how old the newest backup may be.
const backupAge = 48 * time.Hour

// forwardAge is how long ago the audit log may have been sent. A forwarder that runs says each minute that it is up to date.
const forwardAge = 15 * time.Minute

// practices are judged in this order. Each check names what is wrong; none = all is well.
var practices = []struct {
	name, why, mend string
	check           func(f *Facts) []string
}{
	{"1 secure communication", "who reads the configuration, a backup or a report has these passwords", "crm secret adopt", openSecrets},
	{"2 access control", "who works as root can do anything, and records say only that it was root", "crm configure acl_target USER operator", roles},
	{"3 updates", "a version that is behind lacks corrections, and holds the others back", "crm cluster upgrade status", versions},
	{"4 safe settings", "without them two nodes may write the same data", "crm configure primitive NAME stonith:AGENT ... ; crm configure property fencing-enabled=true", settings},
	{"5 audit log", "nobody can prove what happened on a node whose log is not whole, or not known to the cluster", "crm audit verify --all ; then docs/operating/audit.md", audited},
	{"6 intrusion detection", "a changed program or agent runs as root on the next operation, and a series of refusals or failures may be an attack", "crm audit show ; then, if it was you: crm node status-attr NODE delete NAME", changed},
	{"7 isolation", "the loss of one cable or switch cuts a node off, and it is fenced", "crm configure node NAME ... ; see docs/operating/configuration.md", links},
	{"8 backup", "after a fire the cluster would be made again from memory", "crm backup create", backups},
	{"9 central logs and alerts", "a log on the machine that is broken into, and a failure that nobody is told of, help nobody", "crm audit forward TARGET ; crm configure alert NAME PROGRAM", checkForwarding},
	{"10 prepared for disasters", "these services stay down until somebody acts", "crm drill", prepared},
}

// Score judges all ten practices.
func Score(f *Facts) []Finding {
	out := make([]Finding, len(practices))
	for i, p := range practices {
		wrong := p.check(f)
		out[i] = Finding{Practice: p.name, OK: len(wrong) == 0, Wrong: append([]string{}, wrong...), Why: p.why, Mend: p.mend}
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
	for _, w := range f.Local.Warnings {
		if strings.Contains(w, "certificate") {
			wrong = append(wrong, w)
		}
	}
	return wrong
}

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
	if !cib.IsTrue(cib.EffectiveProperty(doc, "fencing-enabled")) {
		wrong = append(wrong, "fencing is off")
	} else if len(verify.UsableFenceDevices(doc, f.Now)) == 0 {
		if _, relied := command.WatchdogTimeout(doc); !relied {
			wrong = append(wrong, "there is no fence device that is not stopped")
		}
	}
	return wrong
}

func withoutQuorum(f *Facts) []string {
	return when(cib.EffectiveProperty(f.State.Document, "no-quorum-policy") == "ignore", "a part without quorum goes on (no-quorum-policy=ignore)")
}

func audited(f *Facts) (wrong []string) {
	wrong = slices.Clone(f.Logs)
	for i := range f.State.Members {
		m := &f.State.Members[i]
		if _, known := f.State.AuditHeads[m.Name]; !m.Removed && m.Online && !known {
			wrong = append(wrong, fmt.Sprintf("the cluster knows no record of the log of %s yet", m.Name))
		}
	}
	for _, w := range f.Local.Warnings {
		if strings.Contains(w, "audit log") {
			wrong = append(wrong, w)
		}
	}
	return wrong
}

func changed(f *Facts) []string { return Alarms(f.State) }

// Alarms lists those that no administrator has removed yet.
func Alarms(s *command.State) (wrong []string) {
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		for _, set := range st.Attributes {
			for _, p := range set.Pairs {
				if command.Alarm(p.Name) && p.Value != "" {
					wrong = append(wrong, fmt.Sprintf("on %s: %s (%s)", st.Name, p.Value, p.Name))
				}
			}
		}
	}
	return wrong
}

func links(f *Facts) (wrong []string) {
	for i := range f.State.Document.Config.Nodes {
		n := &f.State.Document.Config.Nodes[i]
		if c := &f.State.Document.Config; len(c.Cluster.Joining(n)) == 1 && len(c.Nodes) > 1 {
			wrong = append(wrong, n.Name+" has one link to the others")
		}
	}
	return wrong
}

func backups(f *Facts) []string {
	switch age := f.Now.Sub(f.Backup); {
	case f.Backup.IsZero():
		return []string{"there is no backup that was tried on " + f.Local.Node}
	case age > backupAge:
		return []string{fmt.Sprintf("the newest backup that was tried is %d days old", int(age.Hours()/24))}
	}
	return nil
}

func checkForwarding(f *Facts) (wrong []string) {
	if f.Forwarded.IsZero() {
		wrong = append(wrong, "the audit log of "+f.Local.Node+" goes nowhere else")
	} else if age := f.Now.Sub(f.Forwarded); age > forwardAge {
		wrong = append(wrong, fmt.Sprintf("the audit log of %s was last sent elsewhere %d minutes ago", f.Local.Node, int(age.Minutes())))
	}
	return append(wrong, unalerted(f)...)
}

func unalerted(f *Facts) []string {
	return when(len(f.State.Document.Config.Alerts) == 0, "no alert tells anybody of failures")
}

func prepared(f *Facts) []string {
	if f.Unsure != "" {
		return []string{f.Unsure}
	}
	if len(f.Gone) > 0 {
		gone := slices.Clone(f.Gone)
		slices.Sort(gone)
		return []string{"when a node is lost, these do not come back: " + strings.Join(slices.Compact(gone), " ")}
	}
	return nil
}
