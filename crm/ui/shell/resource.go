package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/rule/iso8601"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/verify"
)

func resourceLevel() *level {
	l := &level{name: "resource", switches: true, help: "Start, stop, move and clean up resources.", commands: []*row{
		{name: "status", json: true, aliases: []string{"show", "list", "st"}, args: "[RESOURCE ...]", example: "crm resource status web", help: "show all resources, or the nodes that run the named ones", run: (*Shell).cmdResourceStatus},
		{name: "start", args: "RESOURCE ...", example: "crm resource start web", help: "let resources run", run: (*Shell).cmdTargetRole},
		{name: "stop", args: "RESOURCE ...", example: "crm resource stop web", help: "stop resources", run: (*Shell).cmdTargetRole},
		{name: "restart", args: "RESOURCE ... [--node NODE]", example: "crm resource restart web", help: "stop resources, wait, and start them; with a node, of a clone only the instances there", run: (*Shell).cmdResourceRestart},
		{name: "promote", args: "RESOURCE", example: "crm resource promote db-clone", help: "let a promotable clone have promoted instances", run: (*Shell).cmdTargetRole},
		{name: "demote", args: "RESOURCE", example: "crm resource demote db-clone", help: "keep all instances of a promotable clone unpromoted", run: (*Shell).cmdTargetRole},
		{name: "move", aliases: []string{"migrate"}, args: "RESOURCE [NODE] [--promoted] [--for TIME] [force]", example: "crm resource move web beta --for 1h", help: "run a resource, or its promoted role, on another node, until \"clear\"", run: (*Shell).cmdMove},
		{name: "clear", aliases: []string{"unmove", "unmigrate", "unban"}, args: "RESOURCE [NODE] [--promoted]", example: "crm resource clear web", help: "take back what move and ban did", run: (*Shell).cmdClear},
		{name: "ban", args: "RESOURCE [NODE] [--promoted] [--for TIME] [force]", example: "crm resource ban web beta", help: "keep a resource, or its promoted role, off a node, until \"clear\"", run: (*Shell).cmdMove},
		{name: "cleanup", args: "[RESOURCE] [NODE] [force]", example: "crm resource cleanup web", help: "forget failures and look at the resource again", run: (*Shell).cmdCleanup},
		{name: "clearstate", args: "RESOURCE NODE", example: "crm resource clearstate db gamma", help: "confirm that a resource does not run on a node that cannot tell", run: (*Shell).cmdResourceClearstate},
		{name: "refresh", args: "[RESOURCE] [NODE] [force]", example: "crm resource refresh web", help: "forget the whole history and look at the resource again", run: (*Shell).cmdCleanup},
		{name: "failcount", args: "RESOURCE show|set|delete NODE [VALUE]", example: "crm resource failcount web show alpha", help: "show or set how often a resource has failed on a node; 0 forgets the failures", run: (*Shell).cmdFailcount},
		{name: "manage", args: "RESOURCE", example: "crm resource manage web", help: "let the cluster start and stop a resource again", run: (*Shell).cmdResourceOrder},
		{name: "unmanage", args: "RESOURCE", example: "crm resource unmanage web", help: "leave a resource as it is; it is still watched", run: (*Shell).cmdResourceOrder},
		{name: "maintenance", args: "RESOURCE [on|off|true|false]", example: "crm resource maintenance web on", help: "leave a resource as it is, unwatched", run: (*Shell).cmdResourceMaintenance},
		{name: "constraints", args: "RESOURCE", example: "crm resource constraints web", help: "list the constraints that touch a resource", run: (*Shell).cmdConstraints},
		{name: "operations", args: "[RESOURCE] [NODE]", example: "crm resource operations web alpha", help: "list recorded operations", run: (*Shell).cmdOperations},
		{name: "locate", json: true, args: "RESOURCE ...", example: "crm resource locate web", help: "print the nodes that run resources", run: (*Shell).cmdLocate},
		{name: "param", args: "RESOURCE set NAME VALUE | show NAME | delete NAME", example: "crm resource param vip set ip 10.0.0.9", help: "one parameter of a resource", run: (*Shell).cmdResourceAttribute},
		{name: "meta", args: "RESOURCE set NAME VALUE | show NAME | delete NAME", example: "crm resource meta web set resource-stickiness 100", help: "one meta-attribute of a resource", run: (*Shell).cmdResourceAttribute},
		{name: "utilization", args: "RESOURCE set NAME VALUE | show NAME | delete NAME", example: "crm resource utilization vm set memory 2048", help: "what a resource needs of a node", run: (*Shell).cmdResourceAttribute},
		{name: "secret", args: "RESOURCE set NAME [VALUE] | stash NAME | show NAME | check NAME | delete NAME", example: "crm resource secret ipmi stash password", help: "keep a parameter in the secret store, out of the document (set without a value reads standard input)", run: (*Shell).cmdResourceSecret},
		{name: "trace", args: "RESOURCE [OPERATION [INTERVAL]] [FOLDER]", example: "crm resource trace web monitor /var/tmp/trace", help: "have an OCF agent write down what it does", run: (*Shell).cmdTrace},
		{name: "untrace", args: "RESOURCE [OPERATION [INTERVAL]]", example: "crm resource untrace web", help: "end the trace of an agent", run: (*Shell).cmdUntrace},
		{name: "scores", help: "print the scores of all resources on all nodes", run: (*Shell).cmdScores},
	}}
	for _, c := range l.commands {
		switch c.name {
		case "move", "ban", "clear", "cleanup", "refresh":
			c.complete = completeMove
		case "trace", "untrace":
			c.complete = completeOperations
		case "param":
			c.complete = completeAttributeCommand(completeResources, (*Shell).parameterNames)
		case "meta":
			c.complete = completeAttributeCommand(completeResources, func(*Shell, string) []string {
				var out []string
				for _, o := range cib.MetaOptions() {
					out = append(out, o.Name)
				}
				return out
			})
		case "failcount":
			c.complete = func(s *Shell, words []string) []string {
				if len(words) == 3 {
					return completeNodes(s, words)
				}
				return completeAttributeCommand(completeResources, nil)(s, words)
			}
		case "scores":
		default:
			c.complete = completeResources
		}
	}
	return withPcs(l)
}

func (s *Shell) cmdTargetRole(c *call) error {
	if err := c.want(1, -1); err != nil {
		return err
	}
	done, err := s.give(c, ops.Request{Target: ops.Resource, Names: c.args})
	if err != nil || !s.opts.wait {
		return err
	}
	return s.waitFor(c.ctx, done.Resources) // for these alone
}

func (s *Shell) cmdResourceRestart(c *call) error {
	r := ops.Request{Target: ops.Resource}
	for i := 0; i < len(c.args); i++ {
		name, node, has := strings.Cut(c.args[i], "=")
		if name != "--node" {
			r.Names = append(r.Names, c.args[i])
			continue
		}
		if !has && i+1 < len(c.args) {
			i++
			node = c.args[i]
		}
		if node == "" || r.Node != "" {
			return c.usage("--node needs the name of one node")
		}
		r.Node = node
	}
	if err := (&call{cmd: c.cmd, args: r.Names}).want(1, -1); err != nil {
		return err
	}
	if _, err := s.live(); err != nil {
		return err
	}
	until := *c
	var end func()
	until.ctx, end = editor.UntilInterrupted(c.ctx)
	defer end()
	_, err := s.give(&until, r)
	return err
}

// withoutPromoted takes --promoted out of the arguments, or --master, as it was called.
func withoutPromoted(args []string) (rest []string, promoted bool) {
	rest = slices.DeleteFunc(slices.Clone(args), func(a string) bool { return a == "--promoted" || a == "--master" })
	return rest, len(rest) < len(args)
}

// placementArgs reads the arguments of move and ban.
func placementArgs(c *call) (r ops.Request, force bool, err error) {
	r.Target = ops.Resource
	var args []string
	for i := 0; i < len(c.args); i++ {
		value, has := strings.CutPrefix(c.args[i], "--for=")
		if c.args[i] == "--for" && i+1 < len(c.args) {
			i++
			value, has = c.args[i], true
		}
		if !has {
			args = append(args, c.args[i])
			continue
		}
		ms, err := cib.ParseInterval(value)
		if err != nil || ms <= 0 {
			return r, false, c.usage("--for %s: that is no time, such as 1h or 30min", value)
		}
		r.Until = time.Now().Add(time.Duration(ms) * time.Millisecond)
	}
	args, r.Promoted = withoutPromoted(args)
	if err := (&call{cmd: c.cmd, args: args}).want(1, 4); err != nil {
		return r, false, err
	}
	r.Names = args[:1]
	for i, w := range args[1:] {
		switch {
		case w == "force" || w == "--force":
			force = true
		case strings.HasPrefix(w, "P") && r.Until.IsZero() && iso8601Duration(w):
			d, _ := iso8601.ParseDuration(w)
			r.Until = d.AddTo(time.Now().UTC())
		case i == 0:
			r.Node = w
		default:
			return r, false, c.usage("%q is no lifetime, such as PT1H, nor force", w)
		}
	}
	return r, force, nil
}

func iso8601Duration(w string) bool {
	_, err := iso8601.ParseDuration(w)
	return err == nil
}

// cmdMove is move and ban. A move without a node is a ban from where the resource runs.
func (s *Shell) cmdMove(c *call) error {
	r, force, err := placementArgs(c)
	if err != nil {
		return err
	}
	id, what := r.Names[0], "Move"
	if c.cmd.name == "move" && r.Node == "" && !force && !s.opts.force {
		return hint(errors.New("move needs a node, or \"force\" to move away from where it is"), "crm resource move %s NODE", id)
	}
	if c.cmd.name == "ban" || r.Node == "" {
		r.Order, what = "ban", "Ban"
	}
	done, err := s.order(c, r)
	if err != nil {
		return err
	}
	s.info("%s constraint created for %s to %s", what, id, done.Node)
	if !r.Until.IsZero() {
		s.info("it ends by itself at %s", ops.EndText(r.Until))
	}
	s.info("Use `crm resource clear %s` to remove this constraint", id)
	return nil
}

func (s *Shell) cmdClear(c *call) error {
	args, promoted := withoutPromoted(c.args)
	if err := (&call{cmd: c.cmd, args: args}).want(1, 2); err != nil {
		return err
	}
	r := resourceOnNode(args)
	r.Promoted = promoted
	done, err := s.order(c, r)
	switch {
	case err != nil:
	case len(done.Constraints) == 0:
		s.info("There are no migration constraints for %s", args[0])
	default:
		s.info("Removed migration constraints for %s", args[0])
	}
	return err
}

// resourceOnNode reads the arguments [RESOURCE [NODE]].
func resourceOnNode(args []string) ops.Request {
	r := ops.Request{Target: ops.Resource, Names: args[:min(1, len(args))]}
	if len(args) > 1 {
		r.Node = args[1]
	}
	return r
}

func (s *Shell) cmdCleanup(c *call) error {
	args := slices.DeleteFunc(slices.Clone(c.args), func(a string) bool { return a == "force" })
	if len(args) > 2 {
		return c.usage("%q is too much", args[2])
	}
	if _, err := s.live(); err != nil {
		return err
	}
	_, err := s.order(c, resourceOnNode(args))
	return err
}

func (s *Shell) cmdFailcount(c *call) error {
	if err := c.want(3, 4); err != nil {
		return err
	}
	id, action, node := c.args[0], c.args[1], c.args[2]
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	names, err := ops.HistoryNames(admin.FileView(snap.Doc), []string{id})
	if err != nil {
		return err
	}
	n, err := admin.FindNode(snap.Doc, node)
	if err != nil {
		return err
	}
	var count cib.Score
	switch action {
	case "show":
		s.printf("scope=status  name=fail-count-%s value=%s\n", id, ops.FailCount(snap.Doc, n.Name, names, ""))
		return nil
	case "set":
		if len(c.args) != 4 {
			return c.usage("the value is missing")
		}
		if count, err = cib.ParseScore(c.args[3]); err != nil || c.args[3] != "INFINITY" && strings.Trim(c.args[3], "0123456789") != "" {
			return c.usage("%q is no number of failures: 0 and more, or INFINITY", c.args[3])
		}
	case "delete":
	default:
		return c.usage("%q is none of show, set, delete", action)
	}
	if _, err := s.live(); err != nil {
		return err
	}
	if err := ops.SetFailCount(c.ctx, s.cluster(), id, n.Name, count); err != nil || !s.opts.wait {
		return explain(err)
	}
	return s.waitIdle(c.ctx, 0)
}

// cmdResourceOrder gives the order of the command's name to one resource, or to those with a tag.
func (s *Shell) cmdResourceOrder(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	_, err := s.order(c, ops.Request{Target: ops.Resource, Names: c.args})
	return err
}

func (s *Shell) cmdResourceMaintenance(c *call) error {
	if err := c.want(1, 2); err != nil {
		return err
	}
	r := ops.Request{Target: ops.Resource, Names: c.args[:1]}
	if len(c.args) == 2 {
		v, err := cib.ParseBool(c.args[1])
		if err != nil {
			return c.usage("%q is neither on nor off", c.args[1])
		}
		if !v {
			r.Order = "ready"
		}
	}
	_, err := s.order(c, r)
	return err
}

func (s *Shell) cmdResourceAttribute(c *call) error {
	if err := c.want(3, 4); err != nil {
		return err
	}
	o := &attributeOwner{name: c.args[0], scope: client.Scope{Resource: c.args[0]}}
	o.find = func(doc *cib.Document, _ bool) (options.Place, error) {
		r, err := admin.FindResource(doc, c.args[0])
		switch {
		case err != nil:
			return options.Place{}, err
		case c.cmd.name == "param":
			return options.Place{Kind: options.Parameters, ID: r.ID, Names: s.parameterAliases(c.ctx, doc, r.ID)}, nil
		case c.cmd.name == "meta":
			return options.Place{Kind: options.Meta, ID: r.ID}, nil
		case r.Kind != cib.Primitive:
			return options.Place{}, failf("wrong-kind", "%s is a %s: only primitives have utilization", r.ID, r.Kind)
		}
		return options.Place{Kind: options.Utilization, ID: r.ID}, nil
	}
	return s.attributeCommand(c, o, c.args[1:])
}

// parameterAliases tells which names of parameters mean the same to the agent of a resource; nil = it cannot be asked.
func (s *Shell) parameterAliases(ctx context.Context, doc *cib.Document, id string) cib.Names {
	r := options.At(doc, time.Now()).Resource(id)
	if r == nil || r.Type == "" {
		return nil
	}
	meta, err := s.metadata(ctx, verify.AgentName(r))
	if err != nil || meta == nil {
		return nil
	}
	return verify.ParameterNames(meta)
}

func (s *Shell) cmdConstraints(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	if _, err := admin.FindResource(snap.Doc, c.args[0]); err != nil {
		return err
	}
	touching := make(map[string]bool)
	for id := c.args[0]; ; { // what binds its group or clone binds it
		for _, ref := range cib.References(&snap.Doc.Config, id) {
			if ref.Kind == cib.KindConstraint {
				touching[ref.ID] = true
			}
		}
		_, parent, _ := cibcrm.Find(&snap.Doc.Config, id)
		if parent == nil {
			break
		}
		id = parent.ID
	}
	for _, it := range cibcrm.Items(&snap.Doc.Config, cibcrm.PrintOptions{}) {
		if touching[it.ID] {
			s.printf("%s\n", it.Text)
		}
	}
	return nil
}

func (s *Shell) cmdOperations(c *call) error {
	if err := c.want(0, 2); err != nil {
		return err
	}
	doc, _, err := s.statusDocument(c.ctx)
	if err != nil {
		return err
	}
	if len(c.args) > 0 {
		if _, err := admin.FindResource(doc, c.args[0]); err != nil && !ops.Recorded(doc, c.args[0]) {
			return err
		}
	}
	rows := [][]string{{"NODE", "RESOURCE", "OPERATION", "INTERVAL", "RESULT", "WHEN", "TOOK", "REASON"}}
	for i := range doc.Status.Nodes {
		n := &doc.Status.Nodes[i]
		if len(c.args) == 2 && !strings.EqualFold(n.Name, c.args[1]) {
			continue
		}
		for j := range n.History {
			h := &n.History[j]
			if base, _, _ := strings.Cut(h.ID, ":"); len(c.args) > 0 && h.ID != c.args[0] && base != c.args[0] {
				continue
			}
			for k := range h.Operations {
				o := &h.Operations[k]
				when := ""
				if o.LastRCChange > 0 {
					when = time.Unix(o.LastRCChange, 0).Format(time.DateTime)
				}
				result := fmt.Sprintf("rc=%d", o.RC)
				if o.Status == -1 {
					result = "under way"
				}
				rows = append(rows, []string{n.Name, h.ID, o.Operation, (time.Duration(o.Interval) * time.Millisecond).String(), result, when,
					(time.Duration(max(o.ExecTime, 0)) * time.Millisecond).String(), o.ExitReason})
			}
		}
	}
	s.table(rows)
	return nil
}

func (s *Shell) cmdLocate(c *call) error {
	if err := c.want(1, -1); err != nil {
		return err
	}
	return s.locate(c, s.out)
}

// locate says where resources run, in the words that scripts look for; of those that run nowhere on stopped.
func (s *Shell) locate(c *call, stopped io.Writer) error {
	doc, leader, err := s.statusDocument(c.ctx)
	if err != nil {
		return err
	}
	cluster, err := state(doc, leader != "")
	if err != nil {
		return err
	}
	ids, views := c.args, []placeView{}
	if len(ids) == 0 {
		cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
			if r.Kind != cib.Template {
				ids = append(ids, r.ID)
			}
		})
	}
	for _, id := range ids {
		if !slices.ContainsFunc(cluster.All, func(r *model.Resource) bool { return r.ID == id }) { // an instance such as web:0
			if _, err := admin.FindResource(doc, id); err != nil {
				return err
			}
		}
		nodes := admin.ActiveNodes(cluster, id)
		promoted := make(map[string]bool)
		for _, r := range admin.Primitives(cluster, id) {
			for _, n := range r.Active {
				promoted[n.Name] = promoted[n.Name] || r.Role == model.RolePromoted
			}
		}
		if c.json {
			v := placeView{Resource: id, Nodes: append([]string{}, nodes...)}
			v.Promoted = slices.DeleteFunc(slices.Clone(v.Nodes), func(n string) bool { return !promoted[n] })
			views = append(views, v)
			continue
		}
		if len(nodes) == 0 {
			fmt.Fprintf(stopped, "resource %s is NOT running\n", id)
		}
		for _, n := range nodes {
			role := ""
			if promoted[n] {
				role = " Promoted"
			}
			s.printf("resource %s is running on: %s%s\n", id, n, role)
		}
	}
	if c.json {
		return s.printJSON(views)
	}
	return nil
}

func (s *Shell) cmdResourceStatus(c *call) error {
	if len(c.args) > 0 || c.json {
		return s.locate(c, s.err)
	}
	doc, leader, err := s.statusDocument(c.ctx)
	if err != nil {
		return err
	}
	cluster, err := state(doc, leader != "")
	if err != nil {
		return err
	}
	text := status.Text(cluster, status.Options{Pending: true})
	if _, rest, ok := strings.Cut(text, "Full List of Resources:\n"); ok {
		text = "Full List of Resources:\n" + rest
	}
	s.printf("%s", text)
	return nil
}

func (s *Shell) cmdScores(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	d, err := decideTraced(snap, snap.Doc, model.Trace{Scores: true})
	if err != nil {
		return err
	}
	for _, l := range d.Cluster.Scores {
		s.printf("%s\n", l.Text())
	}
	return nil
}
