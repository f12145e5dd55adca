package compat

import (
	"os"
	"strings"
	"syscall"
)

// crmReport is crm_report: "crm report", with the options that people and sosreport give.
func crmReport(stdio IO, args []string) int {
	f := &frame{"crm_report", "pack configuration, status, history and this node's log for those who help", stdio}
	words, code, done := reportWords(f, args)
	if done {
		return code
	}
	self, err := os.Executable()
	if err != nil {
		return f.failed(err)
	}
	return f.failed(syscall.Exec(self, append([]string{"crm"}, words...), os.Environ()))
}

// reportWords are the words of crm for the arguments of crm_report.
func reportWords(f *frame, args []string) (words []string, code int, done bool) {
	var from, to, dest, test string
	var folder, ver, sos bool
	var logs, masked []string
	ignore := func(string) error { return nil }
	rest, code, done := f.parse(args, []option{
		{short: 'f', long: "from", value: true, arg: "TIME", help: "when the trouble had not begun yet: \"2026-1-31 13:05:00\", 2026-01-31, 13:05 or 2h", set: text(&from)},
		{short: 't', long: "to", value: true, arg: "TIME", help: "when it was over; default: now", set: text(&to)},
		{short: 'n', long: "nodes", value: true, arg: "NODES", help: "accepted: the report has what the cluster knows of all nodes, and the log of this one", set: ignore},
		{short: 'S', long: "single-node", help: "accepted: no other node is logged in to", set: ignore},
		{short: 'd', long: "as-directory", help: "leave a folder instead of an archive", set: flag(&folder)},
		{long: "dest", value: true, arg: "DEST", help: "name of the archive or folder, as the argument DEST", set: text(&dest)},
		{short: 'l', long: "logfile", value: true, arg: "FILE", help: "not collected: send the file with the report", set: list(&logs)},
		{short: 'p', value: true, arg: "PATTERN", help: "also mask the values whose names match this regular expression", set: list(&masked)},
		{short: 'T', long: "cts", value: true, arg: "TEST", help: "not served", set: text(&test)},
		{long: "sos-mode", help: "for sosreport: without a time it is the last three days", set: flag(&sos)},
		{short: 'v', help: "show the version", set: flag(&ver)},
		{short: 'M', help: "accepted", set: ignore},
		{short: 'L', value: true, arg: "PATTERN", help: "accepted", set: ignore},
		{short: 'c', long: "cluster", value: true, arg: "TYPE", help: "accepted", set: ignore},
		{short: 'C', long: "corosync", help: "accepted", set: ignore},
		{short: 'u', long: "user", value: true, arg: "USER", help: "accepted", set: ignore},
		{short: 'e', long: "rsh", value: true, arg: "COMMAND", help: "accepted", set: ignore},
		{short: 'D', long: "max-depth", value: true, arg: "N", help: "accepted", set: ignore},
	})
	if sos && from == "" {
		from = "72h"
	}
	switch {
	case done:
		return nil, code, true
	case ver:
		return nil, f.showVersion(), true
	case test != "":
		return nil, f.fail(exitUnimplemented, "there are no tests of CTS here"), true
	case dest == "" && len(rest) > 0:
		dest, rest = rest[0], rest[1:]
	}
	switch {
	case len(rest) > 0:
		return nil, f.fail(exitUsage, "unexpected argument %q; see crm_report --help", rest[0]), true
	case from == "":
		return nil, f.fail(exitUsage, "say since when, as in crm_report -f 2h or crm_report -f \"2026-01-31 13:05:00\""), true
	case strings.HasPrefix(dest, "-"):
		return nil, f.fail(exitUsage, "%q is no name for a report; ./%s is", dest, dest), true
	}
	if len(logs) > 0 {
		f.fail(exitOK, "not collected, send it with the report: %s", strings.Join(logs, ", "))
	}
	words = []string{"report", "-f", from}
	if to != "" {
		words = append(words, "-t", to)
	}
	for _, pattern := range masked {
		words = append(words, "-p", pattern)
	}
	if folder {
		words = append(words, "-d")
	}
	if dest != "" {
		words = append(words, dest)
	}
	return words, 0, false
}
