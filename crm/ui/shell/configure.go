package shell

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/plan"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/base/plain"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/verify"
)

// workArea is the configuration that the configure level edits.
type workArea struct {
	base  *editor.Snapshot
	doc   *cib.Document
	ed    *cibcrm.Editor
	dirty bool // a command may have changed doc
	// forced are the resources that were deleted by force, so that they may go although they run.
	forced map[string]bool

	provider func(agent string) string // see cibcrm.Editor
}

func (w *workArea) changed() bool {
	return w.dirty && (w.doc.Head.ValidateWith != w.base.Doc.Head.ValidateWith || len(cib.Diff(w.base.Doc, w.doc)) > 0)
}

// newWorkArea makes a work area on a document that is, so far, the same as that of base.
func (s *Shell) newWorkArea(ctx context.Context, base *editor.Snapshot, doc *cib.Document) *workArea {
	w := &workArea{base: base, doc: doc, forced: map[string]bool{}, provider: func(agent string) string { return s.catalog().Provider(ctx, agent) }}
	w.restart()
	return w
}

// restart begins to edit what the document is now.
func (w *workArea) restart() {
	w.ed = cibcrm.NewEditor(&w.doc.Config)
	w.ed.Provider = w.provider
}

// open returns the work area, loading it at the first use.
func (s *Shell) open(ctx context.Context) (*workArea, error) {
	if s.work == nil {
		base, err := s.load(ctx)
		if err == nil {
			err = s.whole()
		}
		if err != nil {
			return nil, err
		}
		s.work = s.newWorkArea(ctx, base, base.Doc.Clone())
	}
	return s.work, nil
}

// edit changes the work area: all of it or, when f fails, nothing.
func (s *Shell) edit(ctx context.Context, f func(w *workArea) error) error {
	w, err := s.open(ctx)
	if err != nil {
		return err
	}
	before, dirty := w.doc.Config.Clone(), w.dirty
	w.dirty = true
	w.ed.Reindex() // f may change the document by itself
	err = f(w)
	w.ed.Reindex()
	notes := w.ed.Notes
	w.ed.Notes = nil
	if err != nil {
		w.doc.Config = before
		w.restart()
		w.dirty = dirty
		return err
	}
	for _, n := range notes {
		s.info("%s", n)
	}
	return nil
}

// editOne is edit for a statement, which changes all or nothing by itself: the work area is not copied for it.
func (s *Shell) editOne(ctx context.Context, f func(w *workArea) error) error {
	w, err := s.open(ctx)
	if err != nil {
		return err
	}
	if err := f(w); err != nil {
		return err
	}
	w.dirty = true
	for _, n := range w.ed.Notes {
		s.info("%s", n)
	}
	w.ed.Notes = nil
	return nil
}

// obscured are the names of parameters whose values show hides.
var obscured = []string{"passw*"}

func configureLevel() *level {
	l := &level{name: "configure", help: "Edit the configuration. Changes stay here until \"commit\"; then they are applied as a whole.",
		leave: func(ctx context.Context, s *Shell) error { return s.leaveConfigure(ctx) }}
	for _, k := range statementHelp {
		l.commands = append(l.commands, &row{name: k.name, aliases: k.aliases, args: k.args, help: k.help, example: k.example,
			run: (*Shell).cmdStatement, raw: true, complete: completeStatement})
	}
	l.commands = append(l.commands, []*row{
		{name: "show", args: "[xml|toml] [changed] [ID | type:KIND | tag:TAG | related:ID | obscure:PATTERN ...]", example: "show type:primitive",
			help: "print the configuration as statements that can be typed in again", run: (*Shell).cmdShow, complete: completeShow},
		{name: "edit", args: "[ID ...]", help: "edit objects in $EDITOR", example: "edit web", run: (*Shell).cmdEdit, complete: completeIDs},
		{name: "commit", args: "[force]", example: "commit", help: "check the changes and apply them in one step", run: (*Shell).cmdCommit},
		{name: "verify", help: "check the configuration with its changes", run: (*Shell).cmdVerify},
		{name: "diff", help: "list the changes that commit would apply", run: (*Shell).cmdDiff},
		{name: "delete", aliases: []string{"rm"}, args: "[--force] ID ...", example: "delete web", help: "delete objects with the constraints on them",
			run: (*Shell).cmdDelete, complete: completeIDs},
		{name: "rename", args: "OLD NEW", example: "rename web www", help: "rename an object and all references to it", run: (*Shell).cmdRename, complete: completeIDs},
		{name: "modgroup", args: "GROUP add ID [after|before ID] | GROUP remove ID", example: "modgroup site add web after vip",
			help: "add a resource to a group, or take it out", run: (*Shell).cmdModgroup, complete: completeModgroup},
		{name: "set", args: "ID.[OPERATION.[INTERVAL.]]NAME VALUE", example: "set vip.ip 10.0.0.2", help: "change one value", run: (*Shell).cmdSet, complete: completeSet},
		{name: "load", args: "[xml] update|replace|push FILE", example: "load update site.crm", help: "read statements from a file (\"-\": standard input)", run: (*Shell).cmdLoad},
		{name: "save", args: "[xml] [ID ...] FILE", example: "save site.crm", help: "write the configuration to a file (\"-\": standard output)", run: (*Shell).cmdSave},
		{name: "filter", args: "PROGRAM [ID ...]", example: `filter "sed s/10s/20s/" vip`, help: "pass statements through a program and take what it prints", run: (*Shell).cmdFilter, complete: completeIDs},
		{name: "get-property", aliases: []string{"get_property"}, args: "[-t] NAME ...", example: "get-property no-quorum-policy",
			help: "print the value of a cluster property that counts (-t: true or false)", run: (*Shell).cmdGetProperty, complete: completeProperties},
		{name: "erase", args: "[nodes]", example: "erase", help: "delete the whole configuration but the nodes; with \"nodes\", only those that are no members", run: (*Shell).cmdErase},
		{name: "refresh", help: "drop the changes and load the configuration again", run: (*Shell).cmdRefresh},
		{name: "simulate", aliases: []string{"ptest"}, args: "[nograph] [scores] [actions] [graph FILE.dot|svg|json|xml]", example: "simulate scores", help: "show what the cluster would do after a commit", run: (*Shell).cmdSimulate},
		{name: "graph", args: "[dot [FILE]]", example: "graph dot site.dot", help: "print the orders and colocations as a graph for dot", run: (*Shell).cmdGraph},
		{name: "schema", args: "[NAME]", example: "schema pacemaker-3.9", help: "show or set the name of the schema that the XML form names", run: (*Shell).cmdSchema},
		{name: "upgrade", args: "[force]", example: "upgrade", help: "rewrite old forms as what today's schema calls them", run: (*Shell).cmdUpgrade},
		{name: "default-timeouts", aliases: []string{"default_timeouts"}, args: "ID ...", example: "default-timeouts web", help: "set the timeouts that the agents advise", run: (*Shell).cmdDefaultTimeouts, complete: completeIDs},
		{name: "validate-all", aliases: []string{"validate_all"}, args: "ID", example: "validate-all web", help: "check the parameters of a resource against its agent", run: (*Shell).cmdValidateAll, complete: completeIDs},
		{name: "ra", help: "agents and their parameters", level: raLevel},
		{name: "template", help: "common set-ups with values to fill in", level: templateLevel},
		{name: "assist", help: "make a template of resources, or loosely keep them together", level: assistLevel},
		{name: "history", help: "what happened", level: historyLevel},
		rsctestRow(),
		{name: "cib", help: "shadows, copies of the configuration to work on", level: cibLevel},
	}...)
	return withPcs(l)
}

var statementHelp = []struct {
	name, args, help, example string
	aliases                   []string
}{
	{"node", "[ID:] NAME[:TYPE] [attributes NAME=VALUE ...] [utilization NAME=VALUE ...]", "define a node or change its attributes", "node alpha attributes rack=a", nil},
	{"primitive", "ID [CLASS:[PROVIDER:]]AGENT|@TEMPLATE [params ...] [meta ...] [utilization ...] [op NAME interval=TIME timeout=TIME ...]", "define a resource",
		"primitive vip IPaddr2 params ip=10.0.0.100 op monitor interval=10s", nil},
	{"group", "ID MEMBER ... [params ...] [meta ...]", "define a group: its members run together, started in order", "group site vip web", nil},
	{"clone", "ID RESOURCE [params ...] [meta ...]", "run a resource on many nodes; promotable with meta promotable=true", "clone db-clone db meta promotable=true", nil},
	{"ms", "ID RESOURCE [params ...] [meta ...]", "the older form of a promotable clone", "ms db-ms db", []string{"master"}},
	{"bundle", "ID docker|podman image=NAME [network ...] [storage ...] [primitive ID] [meta ...]", "define a container that runs on some nodes", "bundle httpd podman image=httpd replicas=2", nil},
	{"rsc_template", "ID AGENT [params ...] [meta ...] [op ...]", "define a pattern for primitives (@ID)", "rsc_template vm VirtualDomain op monitor interval=30s", nil},
	{"location", "ID RESOURCE|/PATTERN/|{ SET } [role=ROLE] [resource-discovery=HOW] SCORE: NODE | rule ...", "prefer or ban nodes for a resource", "location l1 web 100: alpha", nil},
	{"colocation", "ID SCORE: RESOURCE[:ROLE] RESOURCE[:ROLE] ...", "keep resources together (inf:) or apart (-inf:)", "colocation c1 inf: web vip", []string{"collocation"}},
	{"order", "ID [Mandatory|Optional|Serialize:] FIRST[:ACTION] THEN[:ACTION] ... [symmetrical=BOOL]", "start resources in an order", "order o1 Mandatory: vip web", nil},
	{"rsc_ticket", "ID TICKET: RESOURCE[:ROLE] ... [loss-policy=stop|demote|fence|freeze]", "tie resources to a ticket", "rsc_ticket t1 ticketA: web loss-policy=stop", nil},
	{"property", "[ID:] NAME=VALUE ...", "set cluster properties", "property no-quorum-policy=stop", nil},
	{"rsc_defaults", "[ID:] NAME=VALUE ...", "set defaults of resources' meta-attributes", "rsc_defaults resource-stickiness=100", nil},
	{"op_defaults", "[ID:] NAME=VALUE ...", "set defaults of operations", "op_defaults timeout=60s", nil},
	{"monitor", "RESOURCE[:ROLE] INTERVAL[:TIMEOUT]", "add a monitor operation to a primitive", "monitor web 10s:20s", nil},
	{"tag", "ID: OBJECT ...", "give several objects one name", "tag all: web vip", nil},
	{"fencing_topology", "[TARGET:] DEVICE[,DEVICE] ... ", "say which devices fence which node, level by level", "fencing_topology alpha: ipmi-a pdu-a", nil},
	{"role", "ID [description=TEXT] read|write|deny OBJECT ...", "define an access control role", "role operators write meta:web:target-role read cib", nil},
	{"user", "NAME role:ROLE ...", "the older form of acl_target, which no schema since pacemaker-2.0 has", "user ann role:operators", nil},
	{"acl_target", "USER [name=NAME] ROLE ...", "give roles to a user; with name= where the user is called otherwise than an id may be", "acl_target ann operators", nil},
	{"acl_group", "GROUP [name=NAME] ROLE ...", "give roles to a group of users", "acl_group ops operators", nil},
	{"alert", "ID PATH [attributes ...] [meta ...] [select ...] to RECIPIENT ...", "run a program on events", "alert mail /usr/local/bin/alert.sh to admin@example.com", nil},
	{"xml", "<ELEMENT>", "define an object as XML", `xml <tag id="t"><obj_ref id="web"/></tag>`, nil},
}

// cmdStatement brings a statement of the configure language into the work area.
func (s *Shell) cmdStatement(c *call) error {
	var list []*cibcrm.Statement
	if c.text != "" {
		// The word may be short or an old name: the statement begins with the command's own.
		rest := afterFirstWord(c.text)
		var errs []error
		if list, errs = cibcrm.Parse(c.cmd.name + " " + rest); len(errs) > 0 {
			return statementErrors(errs, s.line)
		}
	} else {
		st, err := cibcrm.ParseWords(append([]string{c.cmd.name}, c.args...))
		if err != nil {
			return err
		}
		list = []*cibcrm.Statement{st}
	}
	if len(s.comments) > 0 && len(list) > 0 {
		list[0].Comments = s.comments
	}
	if s.single && s.work == nil {
		base, err := s.loadBy(c.ctx, (*editor.Live).Configuration) // nothing that follows looks at the status
		if err != nil {
			return err
		}
		if len(list) == 1 && list[0].Adds() && !s.opts.force {
			doc := *base.Doc // what is there stays as it is, and need not be copied and compared
			doc.Config.Resources = slices.Clip(doc.Config.Resources)
			s.work = s.newWorkArea(c.ctx, base, &doc)
		} else {
			s.work = s.newWorkArea(c.ctx, base, base.Doc.Clone())
		}
	}
	edit := s.edit
	if len(list) == 1 && list[0].XML == "" {
		edit = s.editOne
	}
	return edit(c.ctx, func(w *workArea) error {
		for _, st := range list {
			st.Line = 0
			mode := cibcrm.Create
			if s.opts.force {
				mode = cibcrm.Update
			}
			if err := w.ed.Apply(st, mode); err != nil {
				return err
			}
			if st.Keyword == "ms" {
				s.warn("\"ms\" is the older form: \"clone %s %s meta promotable=true\" says the same", st.ID, strings.Join(st.Nested, " "))
			}
			if _, live := s.connect().(*editor.Live); live && s.opts.host == "" && st.Alert != nil {
				if _, err := os.Stat(st.Alert.Path); errors.Is(err, fs.ErrNotExist) {
					s.warn("alert %s: there is no %s on this node; each node needs it", st.Alert.ID, st.Alert.Path)
				}
			}
		}
		return nil
	})
}

// statementErrors gives errors of one typed statement the line of the input.
func statementErrors(errs []error, line int) error {
	for _, err := range errs {
		var e *cibcrm.Error
		if errors.As(err, &e) {
			e.Line = 0
		}
	}
	return &errorList{errs}
}

// filter picks objects; with and, of those that the filters before it have picked.
type filter struct {
	and   bool
	picks func(it cibcrm.Item) bool
}

// filterItems picks the objects that the arguments of show name: all that any of them names, but for one that follows the
// word "and".
func (s *Shell) filterItems(w *workArea, args []string, o cibcrm.PrintOptions) ([]cibcrm.Item, error) {
	var filters []filter
	var missing []string
	and := false
	add := func(picks func(it cibcrm.Item) bool) {
		filters = append(filters, filter{and && len(filters) > 0, picks})
		and = false
	}
	for _, a := range args {
		kind, arg, has := strings.Cut(a, ":")
		switch {
		case a == "xml":
			o.XML = true
		case a == "or":
		case a == "and":
			and = true
		case a == "changed":
			changed := map[string]bool{}
			for _, ch := range cib.Diff(w.base.Doc, w.doc) {
				changed[ch.ID] = true
				if ch.Object != nil && ch.Object.Resource != nil {
					cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{ch.Object.Resource}}, func(r, _ *cib.Resource) {
						old, _, ok := cibcrm.Find(&w.base.Doc.Config, r.ID)
						x, y := cib.Object{Resource: old}, cib.Object{Resource: r}
						changed[r.ID] = !ok || !x.Equal(&y)
					})
				}
			}
			add(func(it cibcrm.Item) bool { return changed[it.ID] })
		case has && kind == "type":
			k, ok := cibcrm.Keyword(arg)
			if !ok {
				return nil, failf("bad-value", "type:%s: %q is no kind of object; known are %s", arg, arg, strings.Join(cibcrm.Keywords(), ", "))
			}
			add(func(it cibcrm.Item) bool { return it.Keyword == k })
		case has && kind == "tag":
			at := slices.IndexFunc(w.doc.Config.Tags, func(t cib.Tag) bool { return t.ID == arg })
			if at < 0 {
				return nil, notFound("there is no tag %s", arg)
			}
			refs := w.doc.Config.Tags[at].Refs
			add(func(it cibcrm.Item) bool { return it.ID == arg || slices.Contains(refs, it.ID) })
		case has && kind == "related":
			related := relatedTo(&w.doc.Config, arg)
			add(func(it cibcrm.Item) bool { return related[it.ID] })
		case has && kind == "obscure":
			if _, err := path.Match(arg, ""); err != nil {
				return nil, failf("bad-value", "obscure:%s: %w", arg, err)
			}
			o.Obscure = append(slices.Clone(o.Obscure), arg)
		default:
			missing = append(missing, a)
			add(func(it cibcrm.Item) bool {
				ok, err := path.Match(a, it.ID)
				return it.ID == a || it.ID == "" && it.Keyword == a || err == nil && ok
			})
		}
	}
	items := cibcrm.Items(&w.doc.Config, o)
	for _, m := range missing {
		if !strings.ContainsAny(m, "*?[") && !slices.ContainsFunc(items, func(it cibcrm.Item) bool { return it.ID == m || it.ID == "" && it.Keyword == m }) {
			return nil, noObject(&w.doc.Config, m)
		}
	}
	if len(filters) == 0 {
		return items, nil
	}
	return slices.DeleteFunc(items, func(it cibcrm.Item) bool {
		picked := false
		for _, f := range filters {
			if f.and {
				picked = picked && f.picks(it)
			} else {
				picked = picked || f.picks(it)
			}
		}
		return !picked
	}), nil
}

// relatedTo returns the ids of an object, what it refers to, and what refers to it; of an agent, or its type, the resources that it runs.
func relatedTo(c *cib.Configuration, id string) map[string]bool {
	out := map[string]bool{id: true}
	cib.EachReference(c, func(r cib.Reference) {
		if r.To == id {
			out[r.ID] = true
		}
		if r.ID == id {
			out[r.To] = true
		}
	})
	cib.EachResource(c, func(r, parent *cib.Resource) {
		if parent != nil && r.ID == id {
			out[parent.ID] = true
		}
		if parent != nil && parent.ID == id || r.Type != "" && (r.Type == id || verify.AgentName(r) == id) {
			out[r.ID] = true
		}
	})
	return out
}

func (s *Shell) cmdShow(c *call) error {
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	if len(c.args) == 1 && c.args[0] == "xml" {
		_, err := s.exact().Write(cibxml.Write(w.doc, cibxml.Options{NoStatus: true}))
		return err
	}
	if len(c.args) == 1 && c.args[0] == "toml" {
		data, err := cibtoml.Write(w.doc, s.catalog().TOMLOptions(c.ctx))
		if err != nil {
			return err
		}
		_, err = s.exact().Write(data)
		return err
	}
	items, err := s.filterItems(w, c.args, cibcrm.PrintOptions{Obscure: obscured, Field: true})
	if err != nil {
		return err
	}
	if slices.Contains(c.args, "xml") {
		doc, err := only(cib.WithoutSecrets(w.doc, nil), items)
		if err != nil {
			return err
		}
		_, err = s.exact().Write(cibxml.Write(doc, cibxml.Options{NoStatus: true}))
		return err
	}
	s.printItems(items)
	return nil
}

// only returns the document with nothing in its configuration but the objects of the items, each with what it is part of.
func only(doc *cib.Document, items []cibcrm.Item) (*cib.Document, error) {
	type name struct {
		node bool // a node and a resource may have one name
		id   string
	}
	picked := make(map[name]bool)
	for _, it := range items {
		picked[name{it.Keyword == "node", cmp.Or(it.ID, it.Keyword)}] = true
	}
	empty := &cib.Document{Head: doc.Head}
	return cib.Apply(empty, slices.DeleteFunc(cib.Diff(empty, doc), func(ch cib.Change) bool {
		if ch.Object != nil && ch.Object.Resource != nil {
			found := false
			cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{ch.Object.Resource}}, func(r, _ *cib.Resource) { found = found || picked[name{false, r.ID}] })
			return !found
		}
		if ch.Kind == cib.KindLevel {
			return !picked[name{false, "fencing_topology"}]
		}
		return !picked[name{ch.Kind == cib.KindNode, ch.ID}]
	}))
}

func (s *Shell) printItems(items []cibcrm.Item) {
	var b strings.Builder
	for _, it := range items {
		text := plain.Text(it.Text)
		if text != it.Text {
			s.warn("%s has control characters, which are shown as \\uXXXX; \"configure save\" writes them as they are", it.ID)
		}
		if s.colours() {
			text = coloured(text)
		}
		b.WriteString(text)
		b.WriteByte('\n')
	}
	io.WriteString(s.out, b.String())
}

func (s *Shell) cmdDelete(c *call) error {
	args := c.args
	force := s.opts.force
	args = slices.DeleteFunc(slices.Clone(args), func(a string) bool {
		if a == "--force" || a == "-f" {
			force = true
			s.opts.force = s.opts.force || s.single // the change is stored when the command has ended
			return true
		}
		return false
	})
	if len(args) == 0 {
		return c.usage("the id of an object is missing")
	}
	remove := func(ids []string) error {
		return s.edit(c.ctx, func(w *workArea) error {
			had := resourceIDs(&w.doc.Config)
			if err := w.ed.Delete(ids...); err != nil {
				return err
			}
			gone := goneResources(had, &w.doc.Config) // a template takes its resources with it
			if !force {
				return checkStopped(w.base, gone, "delete --force")
			}
			for _, id := range gone {
				w.forced[id] = true
			}
			return nil
		})
	}
	missing := &errorList{}
	for {
		err := remove(args)
		var none *cibcrm.MissingError
		if !errors.As(err, &none) || s.interactive {
			if err == nil && len(missing.errs) > 0 {
				return missing
			}
			return err
		}
		// Scripts delete what may be there, to define it anew: the rest is deleted, and a here-document goes on.
		missing.errs = append(missing.errs, err)
		if args = slices.DeleteFunc(slices.Clone(args), func(id string) bool { return id == none.ID }); len(args) == 0 {
			return missing
		}
	}
}

func (s *Shell) cmdRename(c *call) error {
	if err := c.want(2, 2); err != nil {
		return err
	}
	return s.edit(c.ctx, func(w *workArea) error {
		if err := refuseRename(w, c.args[0]); err != nil && !s.opts.force {
			return err
		}
		out, err := cib.Rename(w.doc, c.args[0], c.args[1])
		if err != nil {
			return orCode("refused", err)
		}
		w.doc.Config = out.Config
		w.restart()
		return nil
	})
}

func (s *Shell) cmdModgroup(c *call) error {
	if err := c.want(3, 5); err != nil {
		return err
	}
	m := cibcrm.Member{Group: c.args[0], Resource: c.args[2]}
	switch c.args[1] {
	case "add":
		switch {
		case len(c.args) == 3:
		case len(c.args) == 5 && c.args[3] == "after":
			m.After = c.args[4]
		case len(c.args) == 5 && c.args[3] == "before":
			m.Before = c.args[4]
		default:
			return c.usage("after the resource comes after or before, and a member")
		}
	case "remove":
		if len(c.args) > 3 {
			return c.usage("%q is too much", c.args[3])
		}
		m.Remove = true
	default:
		return c.usage("%q is neither add nor remove", c.args[1])
	}
	return s.edit(c.ctx, func(w *workArea) error { return orCode("refused", w.ed.ModifyGroup(m)) })
}

func (s *Shell) cmdErase(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	if len(c.args) == 1 && c.args[0] != "nodes" {
		return c.usage("%q is not nodes", c.args[0])
	}
	if !s.interactive && !s.sure("Delete the whole configuration?") { // at the prompt it waits for commit
		return nil
	}
	return s.edit(c.ctx, func(w *workArea) error {
		if len(c.args) == 0 {
			eraseConfig(w)
			return nil
		}
		// The field's shell deletes the nodes alone then.
		w.doc.Config.Nodes = nil
		w.keepMembers()
		w.restart()
		return nil
	})
}

// eraseConfig empties the configuration but for the nodes, which come from the membership.
func eraseConfig(w *workArea) {
	old := w.doc.Config
	w.doc.Config = cib.Configuration{Cluster: old.Cluster, Nodes: old.Nodes}
	w.restart()
}

func (s *Shell) cmdRefresh(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	if s.work != nil && s.work.changed() && s.interactive && !s.confirm("Drop the changes?") {
		return nil
	}
	s.work = nil
	return nil
}

// apply brings the statements of a text into the work area, what is referred to first.
func (w *workArea) apply(text string, mode cibcrm.Mode) error {
	list, errs := cibcrm.Parse(text)
	if len(errs) > 0 {
		return &errorList{errs}
	}
	cibcrm.Order(list)
	return w.ed.ApplyAll(list, mode)
}

func (s *Shell) cmdLoad(c *call) error {
	args := c.args
	asXML := len(args) > 0 && args[0] == "xml"
	if asXML {
		args = args[1:]
	}
	if len(args) != 2 {
		return c.usage("a method (update, replace, push) and a file are needed")
	}
	method, name := args[0], args[1]
	if !slices.Contains([]string{"update", "replace", "push"}, method) {
		return c.usage("%q is none of update, replace and push", method)
	}
	data, err := s.readText(name)
	if err != nil {
		return err
	}
	if method != "update" && saysNothing(data) {
		return emptyDefinition(name)
	}
	return s.edit(c.ctx, func(w *workArea) error {
		if method != "update" {
			eraseConfig(w)
		}
		err := w.load(data, asXML)
		if err == nil && method != "update" {
			w.keepMembers()
		}
		return err
	})
}

// keepMembers puts back the nodes that are members of the cluster: they go by "crm cluster remove" only.
func (w *workArea) keepMembers() {
	if w.base.State == nil {
		return
	}
	for i := range w.base.Doc.Config.Nodes {
		old := &w.base.Doc.Config.Nodes[i]
		if w.base.State.Member(old.Name) == nil {
			continue
		}
		at := slices.IndexFunc(w.doc.Config.Nodes, func(n cib.Node) bool { return n.Name == old.Name })
		if at < 0 {
			w.doc.Config.Nodes = append(w.doc.Config.Nodes, cib.Node{ID: old.ID, Name: old.Name})
			at = len(w.doc.Config.Nodes) - 1
		}
		n := &w.doc.Config.Nodes[at]
		n.Links, n.Witness, n.Voter, n.ID = old.Links, old.Witness, old.Voter, old.ID
	}
	w.restart()
}

// load brings statements or XML into the work area; objects that exist are replaced.
func (w *workArea) load(data []byte, asXML bool) error {
	text := strings.TrimSpace(string(data))
	if !asXML && !strings.HasPrefix(text, "<") {
		return w.apply(string(data), cibcrm.Update)
	}
	if strings.HasPrefix(text, "<?xml") || strings.HasPrefix(text, "<cib") {
		doc, _, err := cibxml.Read(data)
		if err != nil {
			return err
		}
		return w.applyAll(cibcrm.Statements(&doc.Config))
	}
	if rest, ok := strings.CutPrefix(text, "<configuration>"); ok {
		doc, _, err := cibxml.Read([]byte("<cib><configuration>" + rest + "</cib>"))
		if err != nil {
			return err
		}
		return w.applyAll(cibcrm.Statements(&doc.Config))
	}
	list, err := cibcrm.ParseXML(text)
	if err != nil {
		return orCode("bad-text", err)
	}
	return w.applyAll(list)
}

func (w *workArea) applyAll(list []*cibcrm.Statement) error {
	cibcrm.Order(list)
	return w.ed.ApplyAll(list, cibcrm.Update)
}

// maxInput bounds a file that is read, in bytes.
const maxInput = 512 << 20

// readInput reads a file, or what is left of the input for "-".
func (s *Shell) readInput(name string) (data []byte, err error) {
	switch {
	case name == "-" && s.in != nil:
		data, err = bounded.ReadAll(s.in, maxInput)
	case name == "-":
		data, err = bounded.ReadAll(s.cfg.In, maxInput)
	case strings.Contains(name, "://"):
		return nil, failf("bad-file", "%s: only files are read; fetch it first", name)
	default:
		data, err = bounded.ReadFile(name, maxInput)
	}
	if errors.Is(err, bounded.ErrTooLarge) {
		return nil, failf("too-large", "%w", err)
	}
	return data, err
}

// readText is readInput for text that people write: saved by any editor, and with something in it.
func (s *Shell) readText(name string) ([]byte, error) {
	data, err := s.readInput(name)
	if err != nil {
		return nil, err
	}
	if data, err = cib.DecodeText(data); err != nil {
		return nil, failf("bad-text", "%s: %w", name, err)
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return nil, emptyDefinition(name)
	}
	if !bytes.Contains(data, []byte("\n")) { // some editors end lines by a carriage return alone
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	return data, nil
}

// emptyDefinition is the error about a text that defines nothing.
func emptyDefinition(name string) error { return explain(plan.Empty(name)) }

func (s *Shell) cmdSave(c *call) error {
	args := c.args
	asXML := len(args) > 0 && args[0] == "xml"
	if asXML {
		args = args[1:]
	}
	if len(args) == 0 {
		return c.usage("the name of the file is missing")
	}
	name, args := args[len(args)-1], args[:len(args)-1]
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	var text string
	if asXML && len(args) == 0 {
		text = string(cibxml.Write(w.doc, cibxml.Options{NoStatus: true}))
	} else {
		items, err := s.filterItems(w, args, cibcrm.PrintOptions{XML: asXML})
		if err != nil {
			return err
		}
		for _, it := range items {
			text += it.Text + "\n"
		}
	}
	if name == "-" {
		_, err := io.WriteString(s.exact(), text)
		return err
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		return err
	}
	return nil
}

func (s *Shell) cmdDiff(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	for _, l := range cib.Describe(w.base.Doc, cib.Diff(w.base.Doc, w.doc)) {
		s.printf("%s\n", l)
	}
	return nil
}

func (s *Shell) cmdCommit(c *call) error {
	force := s.opts.force
	for _, a := range c.args {
		switch a {
		case "force", "--force":
			force = true
		case "replace":
		default:
			return c.usage("%q is not force", a)
		}
	}
	return s.commit(c.ctx, s.opts.message, force)
}

// commit checks the work area and applies what differs from the base.
func (s *Shell) commit(ctx context.Context, message string, force bool) error {
	if message == "" {
		message = "crm configure"
	}
	w, err := s.open(ctx)
	if err != nil {
		return err
	}
	changes := cib.Diff(w.base.Doc, w.doc)
	schema := w.doc.Head.ValidateWith != w.base.Doc.Head.ValidateWith
	if len(changes) == 0 && !schema {
		w.dirty = false
		return nil
	}
	if err := s.verify(ctx, w); err != nil {
		if !force {
			return hint(err, "correct it, or %s", s.forceWords())
		}
		s.fail(err)
	}
	if !force {
		if err := s.checkDeletions(ctx, w); err != nil {
			return err
		}
	}
	if schema {
		if err := s.storeSchema(ctx, w); err != nil {
			return err
		}
	}
	if len(changes) > 0 {
		s.warnOfEdit(ctx, func(doc *cib.Document) error { // the work area may lack the status
			changed, err := cib.Apply(doc, changes)
			if err == nil {
				doc.Config = changed.Config
			}
			return err
		})
		err = s.store(ctx, w.base, changes, message, force)
	}
	var conflict *editor.ConflictError
	if errors.As(err, &conflict) {
		lines := []string{err.Error(), "your changes:"}
		for _, l := range cib.Describe(w.base.Doc, changes) {
			lines = append(lines, "  "+l)
		}
		if now, e := s.load(ctx); e == nil {
			lines = append(lines, "changed meanwhile:")
			for _, l := range cib.Describe(w.base.Doc, cib.Diff(w.base.Doc, now.Doc)) {
				lines = append(lines, "  "+l)
			}
		}
		if s.single {
			return hint(errors.New(strings.Join(lines, "\n")), "repeat the command if it is still what you want")
		}
		return hint(errors.New(strings.Join(lines, "\n")), "\"commit force\" overrides the others' changes of these objects; \"refresh\" drops yours")
	}
	if err != nil {
		return err
	}
	s.work = nil
	s.tellContradictions(ctx, w.base.Doc, changes)
	if s.opts.wait {
		return s.waitIdle(ctx, 0)
	}
	return nil
}

// leaveConfigure is called when the level is left with changes: a person is asked, a script commits.
func (s *Shell) leaveConfigure(ctx context.Context) error {
	if s.work == nil || !s.work.dirty || s.interactive && !s.work.changed() {
		s.work = nil
		return nil
	}
	if s.interactive {
		switch s.ask("There are changes. Commit them (y), drop them (n) or stay (c)?", "y", "n", "c") {
		case "n":
			s.work = nil
			return nil
		case "c":
			return &errorList{} // nothing went wrong, so there is nothing to say
		}
	}
	if err := s.commit(ctx, s.opts.message, s.opts.force); err != nil {
		return err
	}
	s.work = nil
	return nil
}

func (s *Shell) cmdGetProperty(c *call) error {
	truth := false
	args := slices.DeleteFunc(slices.Clone(c.args), func(a string) bool {
		if a == "-t" || a == "--true" {
			truth = true
			return true
		}
		return false
	})
	if len(args) == 0 {
		return c.usage("the name of a property is missing")
	}
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	for _, name := range args {
		now := time.Now()
		if _, set := options.At(w.doc, now).Properties().Get(name); !set && cib.PropertyOption(name) == nil {
			return notFound("%s is no cluster property and not set", name)
		}
		v := options.Property(w.doc, now, name)
		if truth {
			v = strconv.FormatBool(cib.IsTrue(v))
		}
		s.printExact(v)
	}
	return nil
}

func (s *Shell) cmdSchema(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	if len(c.args) == 0 {
		s.printf("%s\n", cmp.Or(w.doc.Head.ValidateWith, status.PacemakerSchema)) // a running cluster has none of its own
		return nil
	}
	// Pacemaker 3 has the series 4, whose documents are a subset of the newest one here.
	if schema, ok := cib.ParseSchema(c.args[0]); !ok || cib.Newest.Before(schema) && schema.Major != 4 {
		return failf("bad-value", "%q is no schema; they are called pacemaker-3.9 and the like", c.args[0])
	}
	w.doc.Head.ValidateWith = c.args[0]
	w.dirty = true
	return nil
}

// storeSchema writes the name of the schema, which only a file has.
func (s *Shell) storeSchema(ctx context.Context, w *workArea) error {
	b, ok := s.connect().(*editor.File)
	if !ok {
		return failf("wrong-kind", "a running cluster has no schema: the document is a model of its own; \"save xml\" writes today's")
	}
	doc := w.base.Doc.Clone()
	doc.Head.ValidateWith = w.doc.Head.ValidateWith
	return b.Replace(ctx, w.base, doc)
}

func (s *Shell) cmdUpgrade(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	return s.edit(c.ctx, func(w *workArea) error {
		out, problems := cib.Upgrade(w.doc)
		for _, p := range problems {
			s.warn("%s", p.String())
		}
		w.doc.Config = out.Config.Clone()
		w.doc.Head.ValidateWith = out.Head.ValidateWith
		w.restart()
		return nil
	})
}
