// Package logcode gives each warning and error in the daemon's log a code, which "crm help CODE" explains. Messages are constants,
// so one table finds the code by the message, and those who log know nothing of it. A test finds the messages in the source.
package logcode

import "strings"

// Code is a cause of warnings and errors. Its name stays for good.
type Code struct {
	Name, Cause, Next string
	messages          []string // each is a part of one; the first row that has a part counts
}

// Of returns the code of a message; "" = it has none.
func Of(message string) string {
	for i := range Codes {
		for _, part := range Codes[i].messages {
			if strings.Contains(message, part) {
				return Codes[i].Name
			}
		}
	}
	return ""
}

// Codes has a row for each cause. docs/reference-errors.md is made from it.
var Codes = []Code{
	{"audit-cut", "The audit log of this node lacks a record that the cluster knows.", "Keep its folder as it is. `crm audit verify --all` compares it with the copies on other nodes.",
		[]string{"was changed or cut"}},
	{"node-removed", "This node was removed from the cluster, or a removal did not go through.", "Check that nothing runs here any more. A new token lets it join again.",
		[]string{"was removed from", "that was not removed"}},
	{"split-brain", "Two parts of the cluster have each continued alone after a recovery, and have different histories. Resources may be active twice.",
		"Choose the side to keep. `crm cluster health` names the command; see docs/operating/quorum.md.", []string{"has another history"}},
	{"twin-refused", "A copy of a member's machine was started beside the original, and is refused.", "Switch the copy off, or give it another address and an empty state folder.",
		[]string{"a copy of a member runs"}},
	{"member-question", "A question between two members got no usable answer, so a report or a copy may be incomplete.", "Repeat the command. If it stays, compare their versions with `crm cluster upgrade status`.",
		[]string{"audit log of a member", "audit logs on a member", "copy of an audit log", "not sent to another member", "decisions of a member", "by hand"}},
	{"audit-unwritten", "The audit log cannot be written or read. Operations and fencing continue without their records.", "Look at the disk of /var/lib/quorate, then run `crm audit verify`.",
		[]string{"audit log", "audit record"}},
	{"files-unwatched", "Programs and settings could not be compared with their digests, or a change could not be reported.", "The field error names the file. `crm version --verify` checks the programs meanwhile.",
		[]string{"files are not compared", "changed files"}},
	{"anomaly", "A series of events looks like an attack or a fault that keeps coming back.", "`crm audit show --event anomaly` has the details; `[anomalies]` in quorated.toml sets the thresholds.", []string{"anomaly"}},
	{"client-refused", "A client was refused: it has no role for the request, or could not show who it is.", "`crm acl explain USER` and `crm access list` show who may do what.",
		[]string{"request denied", "client on another machine is refused", "client without credentials", "read-group"}},
	{"peer-refused", "A machine was not accepted as a member, or has not accepted this one.", "The line has the reason. If the address is none of yours, close the ports with `crm cluster firewall`.",
		[]string{"join refused", "peer is refused", "connection refused"}},
	{"peer-message", "What a member sent could not be used, or something could not be sent to it. It is sent again.", "If it continues, look at the links (`crm cluster status`) and at that member's log.",
		[]string{"notice of a member", "malformed raft message", "heartbeat", "snapshot of a peer", "send snapshot", "datagram keys"}},
	{"key-trouble", "A certificate or a key of the cluster could not be made, stored or renewed, or has expired.", "`crm key status` and `crm cluster health` say what is left; `crm key rotate` makes new ones.",
		[]string{" CA", "certificate"}},
	{"member-keys-unsaved", "A remote node could not store the keys of the members. After a restart it may refuse those that are new.", "Repair its state folder, or let it join again.",
		[]string{"the keys of the members"}},
	{"secret-unshared", "A stored secret could not be sealed for a new member, so what needs it cannot start there.", "`crm secret check` names it; `crm secret set` stores it for all.", []string{"a stored secret"}},
	{"clocks-differ", "The clocks of two nodes differ. Rules with dates, tokens and the order of records depend on them.", "Run chronyd or systemd-timesyncd on all nodes.", []string{"the clocks of"}},
	{"no-listener", "An address or a port cannot be used.", "Compare the node's links with `ip address`; `ss -lntup` shows who has the port.",
		[]string{"other machines are not served", "address of a node", "network settings", "datagram socket"}},
	{"settings-unused", "Settings for membership or timing cannot be used.", "`crm verify` says what is wrong with them.", []string{"membership settings", "timings of the document"}},
	{"in-drill", "A drill takes links or the disk from this node for a while, or could not begin.", "It ends by itself. `crm audit show --event drill` says who asked for it.", []string{"drill"}},
	{"only-voter", "This node continues alone, as the other voters were fenced or declared off.", "Bring the others back soon: there is no failover until then.", []string{"as the only voter"}},
	{"older-copies", "Voters whose state was restored from copies continue without members that were declared off.", "Check the configuration: what only those members had stored is lost.", []string{"older copies continue"}},
	{"quorum-lost", "This node hears no leader with a majority, and follows no-quorum-policy.", "`crm cluster status` says who is missing.", []string{"no leader with quorum", "cannot stop without quorum"}},
	{"self-fencing", "This node ends itself, because the others take it for off or cannot count on it.", "`crm fence history` on another node says why. If a device reported success, check its wiring with `crm fence test`.",
		[]string{"this node was fenced", "the machine was not reset", "this one has to end", "has not counted on this node"}},
	{"tie-breaker-trouble", "This node does not reach the tie-breaker, or only a part of it. Services are not affected.", "`crm cluster tie-breaker test` names the cause. See docs/operating/tie-breaker.md.",
		[]string{"the tie-breaker does not work"}},
	{"watchdog-trouble", "The watchdog or the shared disk does not work as configured: the machine may be reset, or fail to be.", "Check the devices under `[watchdog]` in quorated.toml. See docs/operating/fencing.md.",
		[]string{"the watchdog", "the shared disk"}},
	{"tools-missing", "Agents do not find crm_attribute and the other tools by which they talk to the cluster.", "Put `crm` beside `quorated`, or set `tool-dir` in quorated.toml, and restart the daemon.",
		[]string{"the cluster's tools"}},
	{"run-unrecorded", "The runner could not keep or drop its note of a run. After a restart of the daemon the run may be repeated.", "Look at the free space of /run and /var/lib/quorate.",
		[]string{"no record of", "the record of", "a result was not fetched"}},
	{"fence-untested", "The regular test of the fence devices has failed, or its result was not stored.", "`crm fence test` tries them now, and prints what each answers.", []string{"test of the fence devices"}},
	{"node-fencing", "A node is being fenced, or that has not worked yet. Its services start elsewhere only afterwards.", "`crm fence history` has the reason and the device's answer.",
		[]string{"fencing", "is not fenced", "fence agent", "fence device", "is switched on again", "at the tie-breaker", "the tie-breaker does not answer", "by a corrected configuration"}},
	{"machine-slow", "The disk or the processors of this machine did not answer in time.", "Look at its load, swap and disk; on a virtual machine also at snapshots and migrations.",
		[]string{"the storage does not answer", "this machine is slow", "this process was paused"}},
	{"runner-silent", "The privileged process that runs agents does not answer, so nothing on this node is monitored, started or stopped.", "Look at the state of the parent quorated process with `ps`, and at the machine's load. `crm timing` says when the node is fenced.",
		[]string{"the runner does not answer"}},
	{"node-lost", "A member is not heard any more.", "`crm status` shows whether it was fenced, and where its services are.", []string{"node is "}},
	{"link-trouble", "A link to a member is dead, slow, or loses packets.", "`crm cluster status` shows each link. Check cable, switch and firewall.", []string{"link is "}},
	{"operation-failed", "An operation of a resource has failed, was not run, or was broken off.", "`crm explain RESOURCE` says what follows from it; after the repair, `crm resource cleanup RESOURCE`.",
		[]string{"operation failed", "operation refused", "cancel run", "ended a run", "data of a resource", "the container ends"}},
	{"attribute-dropped", "A write to an attribute of this node was accepted while no leader answered, and may not reach the cluster.", "Agents write their attributes again with the next monitor. Repeat a write of your own if it still applies.",
		[]string{"an attribute write", "attribute backlog"}},
	{"ticket-expired", "A ticket that was granted with an expiry was not renewed in time, or not since the whole cluster was down.", "Look at the ticket manager, such as booth. Grant it by hand only if no other site holds it.",
		[]string{"a ticket is revoked"}},
	{"entry-refused", "An entry of the replicated log was not applied, mostly because something else had changed first.", "Its sender got the error. Act only if it keeps coming.", []string{"entry refused"}},
	{"decision-failed", "The leader could not work out what to do. Services stay as they are, and failed ones are not recovered.", "Run `crm verify`, and take back the last change with `crm rollback`. `crm report` packs the input.", []string{"no decision"}},
	{"decision-unkept", "The input of a decision was not stored or not removed. Only `crm explain --at` is affected.", "Look at the disk of /var/lib/quorate.", []string{"decisions came", "old decision", "decisions cannot be kept"}},
	{"process-ended", "The node process has ended or had to be killed. Its services may run on.", "The lines before say why. `systemctl status quorated` shows whether it is back.",
		[]string{"node process", "this process ends", "signal not passed on"}},
	{"systemd-untold", "systemd could not be notified that the daemon is ready or is stopping.", "The unit needs Type=notify and NotifyAccess=main.", []string{"systemd is not notified"}},
	{"daemon-fault", "The daemon failed at something that should always work.", "The field `error` names the cause, such as disk, memory or systemd. `crm report` packs what a report of the fault needs.", []string{"replica", "encode snapshot", "launcher", "request failed"}},
}
