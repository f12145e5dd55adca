package shell

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/crm/admin/security"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/logcode"
)

// errorCode is a cause of errors that "crm help CODE" explains. Codes stay for good: people and pages refer to them.
type errorCode struct {
	name    string
	cause   string   // what it means, one sentence or two
	next    string   // what to do, beyond the hint of the error itself
	formats []string // of the hints of errors with this cause
}

// Codes of errors whose hints are made as they are needed.
const (
	codeElsewhere = "elsewhere"
	codeNotFenced = "not-fenced"
	codeWeak      = "weak-settings"
	codeNoCommand = "no-command"
)

// errorCodes has a row for each cause. docs/reference-errors.md is made from it.
var errorCodes = []errorCode{
	{"not-running", "`crm` reached no daemon on this machine: `quorated` does not run, or has its socket elsewhere.",
		"`systemctl status quorated` says why it ended. `--socket` or QUORATE_SOCKET name another socket.",
		[]string{`start it with "crm cluster start", or work on a file with CIB_file=FILE`}},
	{"daemon-silent", "The daemon took the connection and did not answer: it is stopped, stuck, or its disk hangs.",
		"Ask another node how it sees this one (`crm status` there). A node that stays silent is fenced by the others.",
		[]string{`the process is stopped or stuck: look at its log, and ask another node ("crm status" there)`}},
	{"daemon-ended", "The daemon ended while it had your request. Whether a change was made is not known.", "`crm revisions` lists the changes that were made.",
		[]string{`it is started again by itself; before you repeat a change, look whether it was made ("crm revisions")`}},
	{"no-cluster", "The daemon runs, and this node belongs to no cluster yet.", "`crm cluster init` makes one; `crm cluster token create` on a member prints the token for `crm cluster join`.",
		[]string{"crm cluster init, or crm cluster join TOKEN"}},
	{"in-cluster", "This node is a member of a cluster, and can be in one only.", "", []string{`"crm cluster leave" takes it out`}},
	{"bad-token", "The join token is cut, was used, has expired or was revoked.", "Tokens are one long word: copy it whole.",
		[]string{`make a new token with "crm cluster token create" on a member, and paste all of it`}},
	{"no-terminal", "The command is for somebody at a terminal.", "",
		[]string{"in scripts, EDITOR names a program that changes the file which it is given; \"configure filter\" and \"configure set\" need none"}},
	{"no-service-manager", "systemd is not there to start or stop the daemon with.", "", []string{"run quorated under your service manager"}},
	{"not-installed", "A part of the installation is missing beside this program.", "`crm version --verify` compares all files with what was installed.",
		[]string{`an installation has it beside crm; "make build" makes it`, `"make install" and the packages write it`}},
	{"not-movable", "Something keeps `crm migrate` from moving the cluster. Its manager is the one that it had.",
		"`crm migrate inspect` lists all that blocks, each with its remedy. See docs/guides/moving-from-pacemaker.md.", nil},
	{"move-unfinished", "A move from or to Pacemaker was called off, or has left something to do. It has stopped no service.",
		"`crm migrate status` says who manages, and what to type next.", nil},
	{"no-ssh", "The command has to run on another node, and ssh is missing here or cannot log in there without a question.", "", []string{`run "%s" on %s`}},

	{"asks-first", "The command changes something that cannot simply be taken back, and asks first; here nobody can answer, as in a script.",
		"Look at what it prints, then say yes beforehand: by `--yes`, or by `--plan ID`, which holds only while the plan is the same.",
		[]string{`%s --yes, or %s --plan %s, which refuses when the plan is another one by then`, "crm secret adopt --yes, or --plan %s", "crm --yes import %s", "--yes says it"}},
	{"plan-changed", "The cluster or the file has changed since the plan was made, so that applying it would do something else than you saw.", "",
		nil},
	{"no-plan", "The file is no plan that `crm plan -o` saved.", "", nil},
	{"edited-by-others", "Somebody else changed the same objects after you had loaded them. Changes of other objects are merged by themselves.",
		"`crm revisions` says who, when and why.",
		[]string{`"commit force" overrides the others' changes of these objects; "refresh" drops yours`, "repeat the command if it is still what you want", `"cib commit %s force" overrides the others' changes of these objects, "cib reset %s" drops the shadow's`}},
	{"invalid", "The configuration would have errors: each has a line above.", "`crm verify` lists all that is wrong with the present one.",
		[]string{`correct it, or %s`, `"crm -F" does it all the same`}},
	{"uncommitted", "There are changes in the level `configure` that are not stored yet.", "`configure diff` shows them.", []string{`"configure commit" stores them, "configure refresh" drops them`}},
	{"nothing-given", "The text defines nothing. It is taken for a slip, since whatever it does not name would be deleted.", "",
		[]string{`"delete ID ..." deletes objects, "erase" all of them`}},
	{"quoted", "Quotes made one word of several.", "", []string{"the quotes make one word of all that: leave them out"}},

	{"still-active", "The resource runs, and the command is for one that does not.", "`crm -w resource stop` waits until it has stopped.",
		[]string{"stop it first (crm -w resource stop %s), or %s",
			"start its daemon and stop them, or have it fenced (crm node fence %s), or %s",
			"a remote node has the name of its connection: stop and delete that, remove the node (crm cluster remove %s), and let it join under the new name",
			"crm -w resource stop %s",
			"crm resource stop %s; or keep it running: crm resource maintenance %[1]s on, and rename it with -F"}},
	{"still-stopped", "A restart was interrupted between the stop and the start.", "The leader starts the resource 15 s after the stop is over, unless it runs an earlier release.", nil},
	{"which-node", "The command needs a node, or the nodes that you named are not the right ones.", "`crm node show` lists them.",
		[]string{"crm resource move %s NODE"}},
	{"no-node", "No node is there that could do it.", "", nil},
	{"services-down", "Services would be down, as there is no second place for them.", "`crm explain RESOURCE NODE` says why it cannot run there.",
		[]string{"crm explain %s --if 'node NODE lost' says why",
			"the property no-quorum-policy says what becomes of services without quorum"}},
	{"no-drill", "A live drill would lose more than it is for, or come at a bad moment. Nothing was done.", "Without `--live` the same is only played.",
		nil},
	{"no-fencing", "Fencing is off, or no device can do it. The cluster then cannot take over what ran on a node that is lost.", "See docs/operating/fencing.md.",
		nil},
	{codeNotFenced, "A fence device did not do what it was asked for, or not in time. What ran on the node starts nowhere else until it is fenced.",
		"`crm fence history` has the answer of the device, `crm fence test` tries it. Only when the node is off for certain: `crm node clearstate NODE`.", nil},

	{"no-decision", "The decision is not known: the node that made it is offline, or it was long ago.", "",
		[]string{"each node keeps those that it made as leader", `"crm history decisions" lists what is known`}},
	{"no-incident", "The incident is not on record. Each node keeps the newest 50 that happened while it was online.", "`crm history incidents` lists them.", nil},
	{"log-damaged", "An audit log is not as it was written: a record was changed, or its end is missing.", "Whoever did it may have had root's rights on that node. `crm audit forward` keeps a copy elsewhere.", nil},
	{"no-recipient", "A backup is encrypted to somebody, and nobody is named.", "Keep the key outside the cluster, or a fire takes both.", nil},
	{"no-data", "The data of a resource could not be had for a backup, or a backup has none.", "The rest of the backup was made. See docs/operating/backup.md.",
		[]string{"a resource has data in the backups that are made while its meta-attribute %s names a program"}},
	{"no-folder", "The folder is not there.", "", []string{"crm backup create %s"}},

	{"secret-open", "The password stands in the configuration, and not in the secret store.", "`crm secret adopt` seals all of them.", []string{"crm resource secret %s stash %s"}},
	{"secret-sealed", "A stored secret can be opened by the nodes alone, and by nobody who asks.", "Set it anew, if it is lost.", []string{"crm resource param %s set %s VALUE puts a value into the document"}},
	{"no-secret", "A parameter or a command names a secret that cannot be had.", "`crm secret list` lists the stored ones, `crm secret check` tries all on each node.", []string{"crm secret set %s", `"crm secret list" lists those there are`}},

	{"shadow-in-use", "The commands work on a shadow, a copy of the configuration, and this one needs the cluster.", "", []string{`"cib use" goes back to the cluster`}},
	{"no-shadow", "The command works on a shadow, and there is none of that name, or none is in use.", "",
		[]string{`"crm cib new %s" makes it`, `"cib commit NAME"; "cib list" lists them`, `"cib new NAME" makes a shadow to work on, "explain RESOURCE --if CHANGE" asks without one`, `"cib new NAME" makes a shadow to work on`}},
	{"name-taken", "Something of that name is there already, or the name means something else.", "",
		[]string{`"cib new %s force" overwrites it, "cib use %s" takes it as it is`, `"cib use live" goes back to it; name the shadow otherwise`, "name another: cib import %s NAME", "name another file, or remove it",
			`choose another name, or "template delete %s"`}},
	{"bad-template", "The template is not known, not filled in rightly, or in use.", "",
		[]string{`"template list templates" lists them`, `"template new NAME TEMPLATE" begins one, "template load NAME" takes one`, `"template edit %s"`, "template delete %s force", "script show %s"}},
	{"no-role", "There is no such role.", "docs/operating/roles.md lists those that are there from the start.", []string{"crm acl show"}},

	{codeNoCommand, "The word is no command of this level.", "`crm help` lists the levels; `crm help topics` has more.", []string{"there is %s"}},
	{codeElsewhere, "The command is one of another shell, or of an older one. What it is for is done in another way here.", "", nil},

	{codeWeak, "The cluster works, and has settings that put data or services at risk.", "Each finding above has the command that fixes it.", nil},
	{"unhealthy", "Something is wrong with nodes, links, keys, clocks or the disk: each has a line above.", "`crm top` says what to do about each.", nil},
	{"bad-backup", "The backup cannot be used: the key is another one, the file is damaged, or somebody else has signed it.", "`crm backup list` lists older ones; `crm backup verify` tries one.", nil},

	{"vulnerable", "A node runs programs that were built with a version of Go or of a library that has a known vulnerability. The faulty code may be unused.", "Install a build with the fixed version, node by node: `crm cluster upgrade`.", nil},
	{"no-vulndb", "There is no usable copy of the Go vulnerability database, and nodes fetch nothing by themselves.", "Unpack https://vuln.go.dev/vulndb.zip into /var/lib/quorate/vulndb, and renew it regularly.", nil},
	{"program-failed", "Another program that the command needs is missing or has failed.", "The message has its last words. Run it by hand to see more.", nil},
	{"bad-time", "A time cannot be read. Nothing was done.", "The message shows the forms that this command takes. Quote one with a space in it.", nil},
	{"bad-value", "A name or a value has a form that is not allowed. Nothing was done.", "The message says what is allowed; `crm help LEVEL COMMAND` has an example.", nil},
	{"wrong-kind", "The object is there, but the command is for another kind.", "`crm configure show ID` shows what it is. Of a group or clone, name a primitive in it.", nil},
	{"overridden", "The change would have no effect, because the value comes from a set with a rule, a template, or a set that another object shares. Nothing was done.", "The message names the set and its rule. Change it with `crm configure edit`.", nil},
	{"too-large", "An input, or the output of a program, is larger than `crm` reads.", "Check that it is the right file. A definition can be split into a folder of files.", nil},
	{"unsafe-file", "A program was not run, because another user could have changed it.", "Check its content, then give it to root and run `chmod go-w` on it.", nil},
	{"needs-cluster", "The commands work on a file, and this one needs a running cluster.", "Unset CIB_file.", nil},
	{"which-address", "`crm` cannot tell by which address the other nodes are to reach this one.", "`ip address` lists them; name one with `--link lan=ADDRESS`.", nil},
	{"not-stored", "The command was not confirmed or not completed, so the cluster is as it was.", "Fix what the lines before it name, and give it again.", nil},
	{"agent-failed", "An agent was run and has failed.", "The message has its exit code and reason. `crm resource trace` records what a resource agent does.", nil},
	{"breaks-contract", "The agent does not behave as the cluster relies on: each failed step has a line above.", "Check the parameters and that the service was stopped, fix the agent, and repeat `crm ra test`.", nil},
	{"drill-failed", "A live drill did not end as it should, or the loss of a ticket would not stop what needs it.", "Its report says what did not come back. Check `crm status` before anything else.", nil},
	{"upgrade-waits", "Not all nodes are known to run the new version, so the feature level stays.", "`crm cluster upgrade status` names them. Upgrade them, or remove those that are gone for good.", nil},
	{"bad-signature", "The list of installed files was not signed with this key, or was changed since.", "Check that it is the right key. If it is, do not trust this installation.", nil},

	// What causeOf finds by the type of an error.
	{"bad-usage", "The command lacks a word, or has one that it does not take. Nothing was done.", "`crm help LEVEL COMMAND` shows its form and an example.", nil},
	{"bad-text", "A statement or a file cannot be understood at the place that is named.", "`crm configure help STATEMENT` shows the form of each.", nil},
	{"bad-file", "A file or folder cannot be read or written.", "Look at its name, owner and mode, and at the free disk.", nil},
	{"in-use", "Other objects refer to this one.", "`crm configure show related:ID` lists them; change or delete them first.", nil},
	{"timed-out", "`crm` has stopped waiting. The cluster continues with what it was doing.", "`crm status` shows how far it is, and `crm wait --timeout TIME` waits longer.", nil},
	{"interrupted", "The command was broken off. A change that it had sent may still take effect.", "`crm revisions` lists the changes that were made.", nil},
	{"failed", "The system or a library has reported an error for which `crm` knows no cause. The message has its words.", "`crm revisions` shows whether anything was changed, `crm status` what is wrong with the cluster.", nil},

	// What the daemon answers with; programs that use the API get the same words.
	{api.CodeDenied, "No role of yours allows it.", "`crm acl explain` lists what you may do, and by which rule. Root may do everything.", nil},
	{api.CodeConflict, "Somebody else changed the same object at the same moment.", "Try again: it is made on the newest configuration then.", nil},
	{api.CodeRefused, "The cluster found that the change makes no sense, and changed nothing.", "", nil},
	{api.CodeNoQuorum, "This part of the cluster has no majority, or no leader yet. Without one nothing is changed, since another part may continue.",
		"`crm cluster status` says who is missing. When the others are gone for good: `crm cluster recover`.", nil},
	{api.CodeUnknown, "There was no answer in time. The change may still take effect.", "Look at the configuration before you repeat it.", nil},
	{api.CodeBad, "The daemon does not understand the request.", "`crm` may be newer than the daemon, while a cluster is upgraded.", nil},
	{api.CodeNotFound, "There is no such thing.", "`crm status` and `crm configure show` list names.", nil},
	{api.CodeState, "The cluster or the node is not in a state in which this can be done.", "", nil},
	{api.CodeInternal, "The daemon failed at something that it should be able to do.", "Its log has more: `journalctl -u quorated`. `crm report` packs what a report of the fault needs.", nil},
	{api.CodeBusy, "You have too many connections or requests open.", "", nil},
}

// codeOfHint finds the code of an error by the text that its hint is made from.
var codeOfHint = sync.OnceValue(func() map[string]string {
	out := map[string]string{}
	for i := range errorCodes {
		for _, f := range errorCodes[i].formats {
			out[f] = errorCodes[i].name
		}
	}
	return out
})

// logCodes are those of the daemon's warnings and errors.
func logCodes() (list []errorCode) {
	for _, c := range logcode.Codes {
		list = append(list, errorCode{name: c.Name, cause: c.Cause, next: c.Next})
	}
	return list
}

// lintCodes are the rules of "crm lint".
func lintCodes() (list []errorCode) {
	for _, w := range security.Weaknesses() {
		list = append(list, errorCode{name: w.Rule, cause: fmt.Sprintf("A finding of `crm lint`, of %s severity: %s.", w.Severity, w.Why), next: "`" + w.Mend + "`"})
	}
	return list
}

func findCode(name string) *errorCode {
	for _, c := range slices.Concat(errorCodes, logCodes(), lintCodes()) {
		if c.name == name {
			return &c
		}
	}
	return nil
}

// explainCode is what "crm help CODE" prints.
func (s *Shell) explainCode(c *errorCode) {
	text := strings.ReplaceAll(strings.TrimSpace(c.cause+"\n"+c.next), "`", `"`)
	s.printf("%s\n\n%s\n", c.name, text)
}

// line is what is printed of the hint.
func (h *hinted) line() string {
	return fmt.Sprintf("Hint: %s (crm help %s)\n", h.hint, causeOf(h))
}
