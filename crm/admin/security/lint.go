package security

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// Severity says how bad a weakness is.
type Severity string

// Severities, the worst first.
const (
	High   Severity = "high"   // data or passwords are at risk
	Medium Severity = "medium" // services may stay down
	Low    Severity = "low"
)

// Weakness is a setting that is allowed and unwise.
type Weakness struct {
	Rule     string   `json:"rule"`
	Severity Severity `json:"severity"`
	Wrong    []string `json:"wrong"`
	Why      string   `json:"why"`
	Mend     string   `json:"mend"`
}

// lints need only the configuration. Their names stay as they are.
var lints = []struct {
	rule      string
	severity  Severity
	why, mend string
	check     func(f *Facts) []string
}{
	{"fencing", High, "a node that is lost may still write while another takes over", "crm configure primitive NAME stonith:AGENT ... ; crm configure property fencing-enabled=true", unfenced},
	{"startup-fencing", High, "a node that was never heard is taken to run nothing", "crm configure property startup-fencing=true", func(f *Facts) []string {
		return when(!options.Enabled(f.State.Document, f.Now, "startup-fencing"), "startup-fencing is off")
	}},
	{"quorum", High, "both parts of a split cluster run the same services", "crm configure property no-quorum-policy=stop", withoutQuorum},
	{"ignored-stop", High, "a service that did not stop is started elsewhere, too", "crm configure edit RESOURCE ; remove on-fail=ignore", services("failed stops are ignored", func(reader *options.Reader, r *cib.Resource) bool {
		return reader.Operation(r.ID, "stop", 0).Text("on-fail") == "ignore"
	})},
	{"open-secret", High, "whoever reads the configuration, a backup or a report has these passwords", "crm secret adopt", plainSecrets},
	{"no-monitor", Medium, "nobody notices when the service dies", "crm configure monitor RESOURCE 10s", services("not monitored", func(reader *options.Reader, r *cib.Resource) bool {
		return !slices.ContainsFunc(r.Operations.List, func(op cib.Operation) bool {
			ms := options.Interval(&op)
			return op.Name == "monitor" && ms > 0 && !cib.IsFalse(reader.Operation(r.ID, op.Name, ms).Text("enabled"))
		})
	})},
	{"unlimited-retries", Medium, "a service that fails on a sick node is restarted there for ever", "crm configure rsc_defaults migration-threshold=3 failure-timeout=10min", services("no migration-threshold", func(reader *options.Reader, r *cib.Resource) bool {
		n, err := strconv.Atoi(reader.Meta(r.ID).Text("migration-threshold"))
		return err != nil || n <= 0 || n >= int(cib.Infinity)
	})},
	{"maintenance", Medium, "nothing is recovered", "crm maintenance off", func(f *Facts) []string {
		return when(options.Enabled(f.State.Document, f.Now, "maintenance-mode"), "the cluster is in maintenance")
	}},
	{"one-link", Medium, "the loss of one cable or switch cuts a node off, and it is fenced", "crm export site.toml ; add a link under [nodes.NAME] ; crm apply site.toml", links},
	{"no-tie-breaker", Low, "two nodes that lose each other must race to fence, and one of them has to wait out a head start", "crm cluster tie-breaker add arbiter|s3|disk ...", withoutTieBreaker},
	{"no-power-fencing", Low, "a virtual machine that was paused still writes for a moment when it is resumed: virtual machines need a power fence device", "crm configure primitive NAME stonith:AGENT ... ; with the agent of the hypervisor or cloud", fencedByTimeAlone},
	{"no-alert", Low, "failures and alarms wait until somebody looks", "crm configure alert NAME PROGRAM", unalerted},
	{"no-roles", Low, "whoever works as root can do anything", "crm configure acl_target USER operator", roles},
	{"unused-secret", Low, "it is kept for a rollback, and goes into each backup", "crm secret rm NAME", func(f *Facts) (wrong []string) {
		used := cib.SecretReferences(&f.State.Document.Config)
		for _, s := range f.State.Secrets {
			wrong = append(wrong, when(!slices.Contains(used, cib.ReferencePrefix+"store:"+s.Name) && s.Name != f.State.TieBreaker.SecretName(), "nothing refers to "+s.Name)...)
		}
		return wrong
	}},
}

// Lint lists the weak settings of a configuration, the worst first. Of the facts it needs State.Document and Now.
func Lint(f *Facts) []Weakness {
	out := []Weakness{}
	for _, l := range lints {
		if wrong := l.check(f); len(wrong) > 0 {
			out = append(out, Weakness{l.rule, l.severity, wrong, l.why, l.mend})
		}
	}
	return out
}

// LintRules names the rules of Lint.
func LintRules() (names []string) {
	for _, l := range lints {
		names = append(names, l.rule)
	}
	return names
}

// Weaknesses describes all that Lint can find.
func Weaknesses() (list []Weakness) {
	for _, l := range lints {
		list = append(list, Weakness{Rule: l.rule, Severity: l.severity, Why: l.why, Mend: l.mend})
	}
	return list
}

// withoutTieBreaker finds clusters in which exactly two nodes may vote, and nothing else does.
func withoutTieBreaker(f *Facts) []string {
	voters := 0
	for i := range f.State.Document.Config.Nodes {
		if n := &f.State.Document.Config.Nodes[i]; command.FullNode(n) && !strings.EqualFold(n.Voter, "no") {
			voters++
		}
	}
	return when(voters == 2 && f.State.TieBreaker == nil, "the cluster has two voters and no tie-breaker")
}

// fencedByTimeAlone finds clusters in which nothing but watchdogs, with or without a shared disk, ends a lost node.
func fencedByTimeAlone(f *Facts) []string {
	doc := f.State.Document
	devices := verify.UsableFenceDevices(doc, f.Now)
	_, watchdogs := command.WatchdogTimeout(doc)
	other := slices.ContainsFunc(devices, func(d verify.FenceDevice) bool { return !command.ByDisk(d.Agent.Type) })
	fences := options.Enabled(doc, f.Now, "fencing-enabled") && (watchdogs || len(devices) > 0)
	return when(fences && !other, "only watchdogs fence, which is not enough if the nodes are virtual machines")
}

func when(is bool, text string) []string {
	if is {
		return []string{text}
	}
	return nil
}

// services makes a check of all primitives but fence devices and connections.
func services(text string, weak func(reader *options.Reader, r *cib.Resource) bool) func(*Facts) []string {
	return func(f *Facts) (wrong []string) {
		reader := options.At(f.State.Document, f.Now)
		for _, r := range reader.Primitives() {
			if r.Class != "stonith" && !cib.IsConnectionAgent(r.Class, r.Provider, r.Type) && weak(reader, r) {
				wrong = append(wrong, r.ID+": "+text)
			}
		}
		return wrong
	}
}
