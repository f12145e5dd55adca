package shell

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/base/plain"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
)

func historyLevel() *level {
	const live = "the history is that of the cluster, kept on every node"
	return &level{name: "history", help: "What happened: recorded operations, fencing, members, decisions, and changes of the configuration.", commands: []*row{
		{name: "info", help: "show what is known from when, and what limit and exclude leave of it", example: "history info", run: (*Shell).cmdHistoryInfo},
		{name: "limit", aliases: []string{"timeframe"}, args: "[FROM [TO] | clear]", example: "history limit 14:00 15:30", help: "show what happened in a span of time: 15:04, \"2026-01-31 15:04\", \"Jan 31 15:04\", or 2h (before now)", session: true, run: (*Shell).cmdLimit},
		{name: "events", json: true, args: "[NUMBER]", example: "history events 20", help: "list what happened, the newest last", run: (*Shell).cmdEvents},
		{name: "follow", json: true, args: "[kind=KIND,...] [node=NODE] [resource=RESOURCE] [after=INDEX]", example: "history follow kind=fencing,node",
			help: "print what happens from now on, or after the state with an index, until it is interrupted", run: (*Shell).cmdFollow},
		{name: "log", json: true, args: "[NODE ...]", example: "history log alpha", help: "list what happened on nodes, or on all", run: (*Shell).cmdHistoryNode, complete: completeNodes},
		{name: "node", json: true, args: "NODE ...", example: "history node alpha", help: "list what happened to nodes: membership, fencing, operations", run: (*Shell).cmdHistoryNode, complete: completeNodes},
		{name: "resource", json: true, args: "RESOURCE ...", example: "history resource web", help: "list the operations of resources", run: (*Shell).cmdHistoryResource, complete: completeResources},
		{name: "latest", json: true, help: "list what happened since the newest change of the configuration", example: "history latest", run: (*Shell).cmdHistoryLatest},
		{name: "exclude", args: "[PATTERN | clear]", example: "history exclude monitor", help: "leave out events that match a regular expression; without one, list those in force", session: true, run: (*Shell).cmdExclude},
		{name: "decisions", json: true, aliases: []string{"transitions", "peinputs"}, args: "[NUMBER]", example: "history decisions 50", help: "list what the cluster decided, and on which node; - marks those of which \"crm explain --at\" has no input any more", run: (*Shell).cmdDecisions},
		{name: "transition", args: "ID [RESOURCE [NODE]]", example: "history transition 3.17", help: "show a decision again: what it did, or why a resource went where it did", run: (*Shell).cmdTransition},
		{name: "incidents", json: true, example: "history incidents", help: "list the failures of nodes and resources, with their effect on services", run: (*Shell).cmdIncidents},
		{name: "incident", json: true, args: "[ID] [--html FILE]", example: "history incident --html post-mortem.html",
			help: "show an incident, by default the newest: detection, fencing, each operation and each outage; or export it as one HTML file", run: (*Shell).cmdIncident},
		{name: "fencing", json: true, help: "list fencings: who, by what, with which result", example: "history fencing", run: (*Shell).cmdFencingHistory},
		{name: "revisions", json: true, args: "[NUMBER]", example: "history revisions 10", help: "list changes of the configuration", run: (*Shell).cmdRevisions},
		{name: "diff", json: true, aliases: []string{"wdiff"}, args: "[REVISION [REVISION]]", example: "history diff 120 125", help: "list what changed between two revisions of the configuration", run: (*Shell).cmdDiffRevisions},
		{name: "show", args: "[REVISION]", example: "history show 120", help: "print the configuration as it was", run: (*Shell).cmdHistoryShow},
		elsewhere("source", live, "\"crm report\" packs it for others to read"),
		elsewhere("refresh", live, "every command asks for what is newest"),
		elsewhere("setnodes", live, "\"log NODE\" shows one node"),
		elsewhere("detail", live, "\"journalctl -u quorated\" has the messages of the daemon on its node"),
		elsewhere("session", live, "\"crm report\" packs it for others to read"),
		elsewhere("graph", live, "\"crm configure graph\" draws the configuration, \"crm_simulate -D FILE\" a transition"),
	}}
}

// window is what the history shows.
type window struct {
	from, to time.Time // zero = open
	exclude  []*regexp.Regexp
}

// event is one thing that happened.
type event struct {
	at       int64 // milliseconds since 1970
	text     string
	node     string // "" = of no node
	resource string // instance; "" = of none
}

// events lists what happened within the window, oldest first.
func (s *Shell) events(ctx context.Context) ([]event, error) {
	snap, err := s.load(ctx)
	if err != nil {
		return nil, err
	}
	var list []event
	for i := range snap.Doc.Status.Nodes {
		n := &snap.Doc.Status.Nodes[i]
		if since, err := strconv.ParseInt(n.InCCM, 10, 64); err == nil && since > 1 {
			list = append(list, event{at: since * 1000, text: "node " + n.Name + " became a member", node: n.Name})
		}
		for j := range n.History {
			h := &n.History[j]
			for k := range h.Operations {
				o := &h.Operations[k]
				// A failure is recorded twice, and an operation that is under way has no result yet.
				twice := slices.ContainsFunc(h.Operations[:k], func(x cib.HistoryOp) bool {
					return x.CallID == o.CallID && x.Operation == o.Operation && x.RC == o.RC && x.LastRCChange == o.LastRCChange
				})
				if o.LastRCChange <= 0 || o.Status < 0 || twice {
					continue
				}
				text := fmt.Sprintf("%s of %s on %s: rc=%d", o.Operation, h.ID, n.Name, o.RC)
				if o.ExitReason != "" {
					text += " (" + o.ExitReason + ")"
				}
				list = append(list, event{at: o.LastRCChange * 1000, text: text, node: n.Name, resource: h.ID})
			}
		}
	}
	if snap.State != nil {
		for _, f := range snap.State.Fencing {
			list = append(list, event{at: f.Ended, text: fencingText(&f), node: f.Target})
		}
		for _, ch := range snap.State.Changes {
			list = append(list, event{at: ch.Time, text: fmt.Sprintf("configuration changed by %s: %s %s", ch.Who(), strings.Join(ch.Objects, ", "), ch.Message)})
		}
	}
	sort.SliceStable(list, func(i, j int) bool { return list[i].at < list[j].at })
	return slices.DeleteFunc(list, func(e event) bool {
		at := time.UnixMilli(e.at)
		return !s.window.from.IsZero() && at.Before(s.window.from) || !s.window.to.IsZero() && at.After(s.window.to) ||
			slices.ContainsFunc(s.window.exclude, func(r *regexp.Regexp) bool { return r.MatchString(e.text) })
	}), nil
}

func (s *Shell) printEvents(c *call, list []event) error {
	if c.json {
		out := make([]eventView, 0, len(list))
		for _, e := range list {
			out = append(out, eventView{Time: time.UnixMilli(e.at).UTC(), Text: strings.TrimSpace(e.text), Node: e.node, Resource: e.resource})
		}
		return s.printJSON(out)
	}
	for _, e := range list {
		s.printf("%s %s\n", time.UnixMilli(e.at).Format(time.DateTime), plain.Line(strings.TrimSpace(e.text)))
	}
	return nil
}

func (s *Shell) cmdEvents(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	most := 50
	if len(c.args) == 1 {
		n, err := strconv.Atoi(c.args[0])
		if err != nil || n < 1 {
			return c.usage("%q is no number", c.args[0])
		}
		most = n
	}
	list, err := s.events(c.ctx)
	if err != nil {
		return err
	}
	return s.printEvents(c, list[max(0, len(list)-most):])
}

func (s *Shell) cmdHistoryNode(c *call) error {
	if c.cmd.name == "node" {
		if err := c.want(1, -1); err != nil {
			return err
		}
	}
	doc := s.completionDocument()
	for _, name := range c.args {
		if _, err := admin.FindNode(doc, name); err != nil {
			return err
		}
	}
	list, err := s.events(c.ctx)
	if err != nil {
		return err
	}
	return s.printEvents(c, slices.DeleteFunc(list, func(e event) bool { return len(c.args) > 0 && !slices.Contains(c.args, e.node) }))
}

func (s *Shell) cmdHistoryResource(c *call) error {
	if err := c.want(1, -1); err != nil {
		return err
	}
	doc := s.completionDocument()
	wanted := make(map[string]bool)
	for _, id := range c.args {
		r, err := admin.FindResource(doc, id)
		if err != nil {
			return err
		}
		for _, p := range within(r) {
			wanted[p.ID] = true
		}
	}
	list, err := s.events(c.ctx)
	if err != nil {
		return err
	}
	return s.printEvents(c, slices.DeleteFunc(list, func(e event) bool {
		return !wanted[cib.WithoutInstance(e.resource)]
	}))
}

func (s *Shell) cmdHistoryLatest(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	if cl, live := s.live(); live == nil && !s.stale(c.ctx, &editor.Live{Client: cl}) {
		if err := s.waitIdle(c.ctx, 0); err != nil {
			return err
		}
	}
	list, err := s.events(c.ctx)
	if err != nil {
		return err
	}
	from := 0
	for i := range list {
		if strings.HasPrefix(list[i].text, "configuration changed") {
			from = i
		}
	}
	return s.printEvents(c, list[from:])
}

// timeForms are how a time may be typed. Those without a date are of today, those without a year of this year.
var timeForms = []string{time.RFC3339, "2006-1-2 15:04:05", "2006-01-02T15:04:05", "2006-1-2 15:04", "2006/1/2 15:04", "2006-1-2", "Jan 2 15:04:05", "Jan 2 15:04", "Jan 2", "15:04:05", "15:04", "3pm"}

// parseTime reads a time the way people type one; a length of time is before now.
func parseTime(text string, now time.Time) (time.Time, error) {
	if d, err := time.ParseDuration(strings.TrimPrefix(text, "-")); err == nil {
		return now.Add(-d), nil
	}
	if days, ok := strings.CutSuffix(strings.TrimPrefix(text, "-"), "d"); ok {
		if n, err := strconv.ParseUint(days, 10, 16); err == nil {
			return now.Add(-time.Duration(n) * 24 * time.Hour), nil
		}
	}
	if back, ok := map[string]int{"today": 0, "yesterday": 1}[text]; ok {
		return time.Date(now.Year(), now.Month(), now.Day()-back, 0, 0, 0, 0, now.Location()), nil
	}
	for _, form := range timeForms {
		t, err := time.ParseInLocation(form, text, now.Location())
		if err != nil {
			continue
		}
		switch {
		case t.Year() == 0 && (strings.HasPrefix(form, "15") || form == "3pm"):
			return time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), 0, now.Location()), nil
		case t.Year() == 0:
			return t.AddDate(now.Year(), 0, 0), nil
		}
		return t, nil
	}
	return time.Time{}, failf("bad-time", "%q is no time: type 15:04, \"2026-01-31 15:04\", \"Jan 31 15:04\", yesterday, or 2h or 3d for so long ago", text)
}

func (s *Shell) cmdLimit(c *call) error {
	if err := c.want(0, 2); err != nil {
		return err
	}
	s.window.from, s.window.to = time.Time{}, time.Time{}
	if len(c.args) == 0 || c.args[0] == "clear" {
		return nil
	}
	var w [2]time.Time
	for i, a := range c.args {
		t, err := parseTime(a, time.Now())
		if err != nil {
			return err
		}
		w[i] = t
	}
	if !w[1].IsZero() && !w[1].After(w[0]) {
		return c.usage("%s is not after %s", c.args[1], c.args[0])
	}
	s.window.from, s.window.to = w[0], w[1]
	return nil
}

func (s *Shell) cmdExclude(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	switch {
	case len(c.args) == 0:
		for _, r := range s.window.exclude {
			s.printf("%s\n", r)
		}
	case c.args[0] == "clear":
		s.window.exclude = nil
	default:
		r, err := regexp.Compile(c.args[0])
		if err != nil {
			return c.usage("%v", err)
		}
		s.window.exclude = append(s.window.exclude, r)
	}
	return nil
}

func (s *Shell) cmdHistoryInfo(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	list, err := s.events(c.ctx)
	if err != nil {
		return err
	}
	s.printf("Source: %s\nEvents: %d\n", s.connect().Name(c.ctx), len(list))
	if len(list) > 0 {
		s.printf("Period: %s - %s\n", time.UnixMilli(list[0].at).Format(time.DateTime), time.UnixMilli(list[len(list)-1].at).Format(time.DateTime))
	}
	doc := s.completionDocument()
	var resources []string
	for _, r := range doc.Config.Resources {
		resources = append(resources, r.ID)
	}
	s.printf("Nodes: %s\nResources: %s\n", strings.Join(admin.NodeNames(doc), " "), orNone(strings.Join(resources, " ")))
	return nil
}

func (s *Shell) cmdTransition(c *call) error {
	if err := c.want(1, 3); err != nil {
		return err
	}
	return s.cmdExplain(&call{ctx: c.ctx, cmd: c.cmd, args: append([]string{"--at", c.args[0]}, c.args[1:]...)})
}

func (s *Shell) cmdHistoryShow(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	if len(c.args) == 0 {
		return s.cmdShow(&call{ctx: c.ctx, cmd: c.cmd})
	}
	doc, err := s.revision(c.ctx, c, c.args[0])
	if err != nil {
		return err
	}
	s.printItems(cibcrm.Items(&doc.Config, cibcrm.PrintOptions{Obscure: obscured}))
	return nil
}
