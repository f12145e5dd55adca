package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin/auditproof"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func auditLevel() *level {
	return &level{name: "audit", help: "The audit log of this node: every change, agent run, fencing, join and refusal, in a hash chain.", commands: []*row{
		{name: "verify", args: "[--all | --dir FOLDER [--until TIME]] [--pruned] [--since TIME]", json: true, example: "crm audit verify", help: "check the chain, the signatures, the newest record that the cluster knows, and that each revision and fencing (from --since on) has its record", run: (*Shell).cmdAuditVerify},
		{name: "show", args: "[--last N] [--event NAME] [--resource NAME] [--since TIME] [--until TIME] [--all | --dir FOLDER]", json: true, example: "crm audit show --all --since 24h --resource web",
			help: "list records, oldest first", run: (*Shell).cmdAuditShow},
		{name: "forward", args: "[--once] [--dir FOLDER] TARGET...", example: "crm audit forward journald syslog+tls://logs.example.com", help: "send all records to journald, auditd, syslog, Graylog, OpenTelemetry or files, and continue as they come; a receiver that is down misses none", run: (*Shell).cmdAuditForward},
		{name: "report", args: "[--since TIME] [--until TIME] [--all | --dir FOLDER]", json: true, example: "crm audit report --since 24h", help: "sum up: who changed what, what was refused, fenced, and failed", run: (*Shell).cmdAuditReport},
	}}
}

// auditQuery is what the commands of the level take.
type auditQuery struct {
	audit.Query
	dir          string
	json, pruned bool
	elsewhere    bool // dir was named: it may be another node's
	all          bool // the logs of all nodes
}

func (s *Shell) auditQuery(c *call) (*auditQuery, error) {
	q := &auditQuery{json: c.json, dir: "/var/lib/quorate/runner/audit"}
	if root := s.cfg.Getenv("QUORATE_ROOT"); root != "" {
		q.dir = filepath.Join(root, "var", "runner", "audit")
	}
	for i := 0; i < len(c.args); i++ {
		name, value, has := strings.Cut(c.args[i], "=")
		if name == "--pruned" || name == "--all" {
			q.pruned, q.all = q.pruned || name == "--pruned", q.all || name == "--all"
			continue
		}
		if !slices.Contains([]string{"--dir", "--event", "--resource", "--since", "--until", "--last"}, name) {
			return nil, c.usage("%q is not known", c.args[i])
		}
		if !has {
			if i++; i >= len(c.args) {
				return nil, c.usage("%s needs a value", name)
			}
			value = c.args[i]
		}
		switch name {
		case "--dir":
			q.dir, q.elsewhere = value, true
		case "--event":
			q.Event = value
			var names []string
			for i := range audit.Events {
				names = append(names, audit.Events[i].Name)
			}
			if near := cib.Nearest(value, names); !slices.Contains(names, value) { // a newer program may have written it
				s.warn("no event is known that is called %q%s", value, map[bool]string{true: fmt.Sprintf("; did you mean %q?", near)}[near != ""])
			}
		case "--resource":
			q.Resource = value
		case "--since", "--until":
			at, err := parseTime(value, time.Now())
			if err != nil {
				return nil, c.usage("%v", err)
			}
			if name == "--since" {
				q.Since = at
			} else {
				q.Until = at
			}
		case "--last":
			n, err := strconv.Atoi(value)
			if err != nil || n < 1 {
				return nil, c.usage("--last %q: a number from 1", value)
			}
			q.Last = n
		}
	}
	return q, nil
}

// auditError explains why a log cannot be read.
func auditError(dir string, err error) error {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return failf("denied", "the files of the audit log in %s are for root alone; \"crm audit show\" and \"report\" work with the role security", dir)
	case errors.Is(err, fs.ErrNotExist):
		return failf("bad-file", "there is no audit log in %s: has the daemon run on this node? QUORATE_ROOT or --dir names another place", dir)
	}
	return err
}

// readAudit gives the records to each. Who may not read the files asks the daemon, which lets the role security.
func (s *Shell) readAudit(c *call, q *auditQuery, each func(audit.Record) error) (skipped int, err error) {
	if q.Resource != "" {
		if st, err := s.knownState(c.ctx); err == nil && st.Document != nil { // without the cluster the name stands for itself
			q.Kin = kin(&st.Document.Config, q.Resource)
		}
	}
	if q.all {
		return s.readAll(c, q, each)
	}
	var last uint64
	var warned bool
	f := func(r audit.Record) error {
		if last > 0 && r.Seq != last+1 && !warned {
			warned = true
			s.warn("record %d follows record %d: the log was changed or is damaged; --all lists what copies on other nodes have", r.Seq, last)
		}
		last = r.Seq
		return each(r)
	}
	if s.opts.host == "" || q.elsewhere {
		if skipped, err = audit.Read(q.dir, f); !errors.Is(err, fs.ErrPermission) || q.elsewhere {
			return skipped, err
		}
	}
	cl, err := s.live()
	if err != nil {
		return 0, err
	}
	err = cl.Audit(c.ctx, 1, func(line []byte) error {
		r, err := audit.Parse(line)
		if err != nil {
			skipped++
			return nil
		}
		return f(r)
	})
	return skipped, explain(err)
}

// knownState returns what this node knows, with or without quorum.
func (s *Shell) knownState(ctx context.Context) (*command.State, error) {
	cl, err := s.live()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, apiTime)
	defer cancel()
	return cl.State(ctx, false)
}

// kin lists what is in a resource, and what it is in.
func kin(c *cib.Configuration, id string) (ids []string) {
	above := map[string][]string{}
	cib.EachResource(c, func(r, parent *cib.Resource) {
		if parent != nil {
			above[r.ID] = append(slices.Clip(above[parent.ID]), parent.ID)
		}
		if slices.Contains(above[r.ID], id) {
			ids = append(ids, r.ID)
		}
	})
	return append(ids, above[id]...)
}

func (s *Shell) cmdAuditVerify(c *call) error {
	q, err := s.auditQuery(c)
	if err != nil {
		return err
	}
	if q.all {
		return s.verifyAll(c, q)
	}
	rep, err := auditproof.Verify(c.ctx, s.live, auditproof.Folder{Dir: q.dir, Elsewhere: q.elsewhere, Until: q.Until, Pruned: q.pruned, Since: q.Since})
	if errors.Is(err, fs.ErrPermission) && !q.elsewhere { // an auditor asks the daemons
		return s.verifyAll(c, q)
	}
	var bad *audit.BadRecord
	if q.json && (err == nil || errors.As(err, &bad)) {
		v := auditView{Intact: err == nil, Missing: rep.Unrecorded, Dropped: rep.Dropped, Records: rep.Records, Files: rep.Files,
			First: rep.First.Seq, Last: rep.Last.Seq, Signed: rep.Signed, Recovered: rep.Recovered, Compared: rep.Compared}
		if err := s.printJSON(v); err != nil || v.Intact {
			return cmp.Or(err, explain(auditproof.Unrecorded(rep.Unrecorded)))
		}
	}
	if errors.As(err, &bad) {
		if !q.json && bad.Seq > rep.Last.Seq {
			s.printf("%d records are as they were written, up to record %d.\n", rep.Records, rep.Last.Seq)
		}
		return explain(auditproof.Damaged(fmt.Errorf("the audit log in %s was changed or is damaged: %w", q.dir, bad)))
	}
	if err != nil {
		return auditError(q.dir, err)
	}
	s.printf("%s in %s, %d to %d: each is as it was written.\n", number(int(rep.Records), "record"), number(rep.Files, "file"), rep.First.Seq, rep.Last.Seq)
	if rep.Checkpoints > 0 {
		s.printf("Checkpoints: %d, the last one signs the records up to %d.\n", rep.Checkpoints, rep.Signed)
	} else {
		s.printf("There is no checkpoint yet.\n")
	}
	if rep.Recovered > 0 {
		s.printf("After crashes, %d torn records were marked.\n", rep.Recovered)
	}
	if rep.Dropped > 0 {
		s.printf("The log says that %s could not be written.\n", number(int(rep.Dropped), "record"))
	}
	s.printf("%s\n", rep.Compared)
	return explain(auditproof.Unrecorded(rep.Unrecorded))
}

func (s *Shell) cmdAuditShow(c *call) error {
	q, err := s.auditQuery(c)
	if err != nil {
		return err
	}
	var lines []string
	keep := func(line string) {
		if q.Last > 0 && len(lines) == q.Last {
			lines = append(lines[:0], lines[1:]...)
		}
		lines = append(lines, line)
	}
	skipped, err := s.readAudit(c, q, func(r audit.Record) error {
		if !q.Matches(&r) {
			return c.ctx.Err()
		}
		line := string(r.Line)
		if !q.json {
			line = q.line(&r)
		}
		if q.Last == 0 {
			s.printExact(line)
			return c.ctx.Err()
		}
		keep(line)
		return c.ctx.Err()
	})
	if err != nil {
		return auditError(q.dir, err)
	}
	for _, line := range lines {
		s.printExact(line)
	}
	if skipped > 0 {
		s.warn("%d lines are no whole records; \"crm audit verify\" says which", skipped)
	}
	return nil
}

// recordLine writes a record as one line.
func recordLine(r *audit.Record) string {
	return strings.TrimRight(fmt.Sprintf("%6d  %s  %-16s %s", r.Seq, r.Time.Local().Format("2006-01-02 15:04:05.000"), r.Event, r.Summary()), " ")
}

// tally counts records of one sort.
type tally map[string]int

func (t tally) print(s *Shell, title string) {
	if len(t) == 0 {
		return
	}
	s.printf("%s:\n", title)
	for _, name := range slices.SortedFunc(maps.Keys(t), func(x, y string) int { return cmp.Or(cmp.Compare(t[y], t[x]), strings.Compare(x, y)) }) {
		s.printf("  %6d  %s\n", t[name], name)
	}
}

func (s *Shell) cmdAuditReport(c *call) error {
	q, err := s.auditQuery(c)
	if err != nil {
		return err
	}
	events, changes, denied, failed := tally{}, tally{}, tally{}, tally{}
	var notable []string
	var first, last time.Time
	skipped, err := s.readAudit(c, q, func(r audit.Record) error {
		if !q.Matches(&r) {
			return c.ctx.Err()
		}
		if first.IsZero() {
			first = r.Time
		}
		last = r.Time
		times := r.Times()
		events[r.Event]++
		switch r.Event {
		case "change":
			what := "changes"
			if r.Text("unknown") != "" {
				what = "changes that may have been made"
			} else if r.Text("refused") != "" || r.Text("error") != "" {
				what = "changes that were refused"
			}
			who := r.Text("actor")
			if !q.json {
				who = acl.NameOf(r.Text("user"), who, r.Text("login"))
			}
			changes[who+": "+what] += times
		case "denied":
			who := "uid " + r.Text("uid")
			if r.Text("certificate") != "" { // from another machine
				who = r.Text("user") + " (certificate " + r.Text("certificate") + ")"
			}
			verb := r.Text("verb")
			if !q.json {
				if r.Text("user") != "" && r.Text("certificate") == "" {
					who = acl.NameOf(r.Text("user"), "uid:"+r.Text("uid"), r.Text("login"))
				}
				verb = strings.TrimSpace(verb + " " + r.Text("object"))
			}
			denied[who+": "+verb] += times
		case "agent-run", "fence-run":
			if r.Text("target") != "" { // else the device was only looked at
				notable = q.note(notable, &r)
				break
			}
			// 7 is the answer of a probe that finds nothing.
			if rc := r.Text("rc"); r.Text("status") != "0" || rc != "0" && rc != "7" && rc != "8" {
				failed[r.Text("resource")+" "+r.Text("operation")+": "+cmp.Or(r.Text("reason"), "exit code "+rc)] += times
			}
		case "fence-start", "agent-interrupted", "token-issued", "node-joined", "join-refused", "key-received", "key-dropped",
			"certificate-renewed", "daemon-start", "daemon-stop", "anomaly", audit.EventLost, "file-changed", audit.EventDropped, audit.EventRecovered, audit.EventDamaged:
			notable = q.note(notable, &r)
		}
		return c.ctx.Err()
	})
	if err != nil {
		return auditError(q.dir, err)
	}
	if q.json {
		return s.printJSON(auditSummary{From: first, To: last, Events: events, Changes: changes, Denied: denied, Failed: failed, Notable: append([]string{}, notable...)})
	}
	if first.IsZero() {
		s.printf("There are no records in that time.\n")
		return nil
	}
	s.printf("Records from %s to %s\n", first.Local().Format(time.DateTime), last.Local().Format(time.DateTime))
	events.print(s, "Events")
	changes.print(s, "Changes by")
	denied.print(s, "Requests denied")
	failed.print(s, "Operations that failed")
	if len(notable) > 0 {
		s.printf("Alarms, fencing, keys, members, starts and stops:\n%s\n", strings.Join(notable, "\n"))
	}
	if len(notable) == maxNotable {
		s.info("there are more; \"crm audit show --event NAME\" lists all of one event")
	}
	if skipped > 0 {
		s.warn("%d lines are no whole records; \"crm audit verify\" says which", skipped)
	}
	return nil
}

// note appends a record to those that a report lists one by one, while there is room.
func (q *auditQuery) note(list []string, r *audit.Record) []string {
	if len(list) < maxNotable {
		list = append(list, q.line(r))
	}
	return list
}

// maxNotable bounds the records that a report lists one by one.
const maxNotable = 200
