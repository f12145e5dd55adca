package compat

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// cibadminOptions are the options of cibadmin.
type cibadminOptions struct {
	what, scope, path, text, file      string
	pipe, force, create, shallow, show bool
	given                              bool // XML was given
}

func (o *cibadminOptions) table() []option {
	do := func(name string) func(string) error { return func(string) error { o.what = name; return nil } }
	ignore := func(string) error { return nil }
	return []option{
		{short: 'Q', long: "query", help: "show the document, or a part of it", set: do("query")},
		{short: 'C', long: "create", help: "add an object; it must not be there", set: do("create")},
		{short: 'M', long: "modify", help: "change an object that is there", set: do("modify")},
		{short: 'R', long: "replace", help: "put an object in place of the one with its id, or a section in place of it", set: do("replace")},
		{short: 'D', long: "delete", help: "delete the first object that matches", set: do("delete")},
		{short: 'd', long: "delete-all", help: "with --xpath and --force: delete all that match", set: do("delete-all")},
		{short: 'E', long: "erase", help: "with --force: delete the whole configuration", set: do("erase")},
		{short: 'B', long: "bump", help: "count the configuration's epoch up (of a file; a cluster counts changes itself)", set: do("bump")},
		{short: 'u', long: "upgrade", help: "accepted; the newest form is always used", set: do("upgrade")},
		{short: 'P', long: "patch", help: "apply a patch that crm_diff made", set: do("patch")},
		{short: '5', long: "md5-sum", help: "show the checksum of the XML that is given", set: do("md5-sum")},
		{short: '6', long: "md5-sum-versioned", help: "show the checksum of the XML that is given, as patches have it", set: do("md5-sum-versioned")},
		{short: 'a', long: "empty", help: "show an empty document", set: do("empty")},
		{short: 'o', long: "scope", value: true, arg: "SECTION", help: "only this section: " + strings.Join(cibSections, ", "), set: text(&o.scope)},
		{long: "obj_type", value: true, arg: "SECTION", help: "the same as --scope", set: text(&o.scope)},
		{short: 'A', long: "xpath", value: true, arg: "XPATH", help: "what this XPath finds, such as //nvpair[@name='x']", set: text(&o.path)},
		{short: 'e', long: "node-path", help: "with --xpath: show where it was found", set: flag(&o.show)},
		{short: 'n', long: "no-children", help: "with --query: without what is in it", set: flag(&o.shallow)},
		{short: 'X', long: "xml-text", value: true, arg: "XML", help: "the XML", set: func(s string) error { o.text, o.given = s, true; return nil }},
		{short: 'x', long: "xml-file", value: true, arg: "FILE", help: "file with the XML", set: func(s string) error { o.file, o.given = s, true; return nil }},
		{short: 'p', long: "xml-pipe", help: "the XML comes from standard input", set: func(string) error { o.pipe, o.given = true, true; return nil }},
		{short: 'c', long: "allow-create", help: "with --modify: add the object when it is not there", set: flag(&o.create)},
		{short: 'f', long: "force", help: "do what destroys much", set: flag(&o.force)},
		{short: 'l', long: "local", help: "accepted", set: ignore},
		{short: 's', long: "sync-call", help: "accepted; every change is waited for", set: ignore},
		{short: 't', long: "timeout", value: true, arg: "SECONDS", help: "accepted", set: ignore},
		{short: 'N', long: "node", value: true, arg: "NODE", help: "accepted", set: ignore},
	}
}

// cibSections are the sections that --scope names.
var cibSections = []string{"configuration", "nodes", "resources", "constraints", "crm_config", "rsc_defaults", "op_defaults", "acls",
	"fencing-topology", "tags", "alerts", "status", "all"}

// cibAdmin is cibadmin: the document as XML.
func cibAdmin(stdio IO, args []string) int {
	f := &frame{"cibadmin", "show and change the configuration as XML", stdio}
	var o cibadminOptions
	rest, code, done := f.parse(args, o.table())
	switch {
	case done:
		return code
	case len(rest) > 0:
		return f.fail(exitUsage, "unexpected argument %q; see cibadmin --help", rest[0])
	case o.what == "":
		return f.fail(exitUsage, "say what to do: --query, --create, --modify, --replace, --delete; see cibadmin --help")
	case o.scope != "" && !slices.Contains(cibSections, o.scope):
		return f.fail(exitUsage, "section %q is none of %s", o.scope, strings.Join(cibSections, ", "))
	case !o.force && (o.what == "erase" || o.what == "delete-all"):
		return f.fail(exitUnsafe, "The supplied command is considered dangerous.  To prevent accidental destruction of the cluster, the --force flag is required in order to proceed.")
	case o.what == "empty":
		fmt.Fprint(stdio.Out, string(cibxml.Write(&cib.Document{}, cibxml.Options{Plain: true, NoDeclaration: true})))
		return exitOK
	}
	if err := o.run(f); err != nil {
		return f.failed(err)
	}
	return exitOK
}

func (o *cibadminOptions) run(f *frame) error {
	var path *xmltree.XPath
	if o.path != "" {
		var err error
		if path, err = xmltree.ParseXPath(o.path); err != nil {
			return &codeError{exitUsage, err}
		}
		o.scope = "" // a path says itself where, from the root
	}
	if o.what == "query" {
		return o.query(f, path)
	}
	var given *xmltree.Element
	switch o.what {
	case "create", "modify", "replace", "delete", "patch", "md5-sum", "md5-sum-versioned":
		if o.what == "delete" && path != nil {
			break
		}
		data, err := o.xml(f)
		if err != nil {
			return err
		}
		if given, err = xmltree.Parse(data); err != nil {
			return coded(exitDataErr, "the XML: %w", err)
		}
		if versioned := o.what == "md5-sum-versioned"; versioned || o.what == "md5-sum" {
			label := "Digest"
			if versioned {
				label = fmt.Sprintf("Versioned (%s) digest", status.PacemakerFeatureSet)
			}
			_, err := fmt.Fprintf(f.io.Out, "%s: %s\n", label, digest(given, versioned))
			return err
		}
	case "delete-all":
		if path == nil {
			return coded(exitUsage, "--delete-all needs --xpath")
		}
	case "upgrade":
		return nil
	}
	c, end, err := open()
	if err != nil {
		return err
	}
	defer end()
	if o.what == "patch" {
		if err := checkVersion(c.version(), given); err != nil {
			return err
		}
		return c.changeTree("cibadmin --patch", func(root *xmltree.Element) error {
			return applyPatch(root, given, func(path string) bool { return c.client != nil && ownPath(path) })
		})
	}
	if c.client == nil || o.what == "replace" { // a saved document has the status and version of its day, and means neither
		return c.changeTree("cibadmin --"+o.what, func(root *xmltree.Element) error { return o.change(root, given, path) })
	}
	return o.changeLive(f, c, given, path)
}

// changeLive changes a running cluster, where the version and the status are no part of the configuration.
func (o *cibadminOptions) changeLive(f *frame, c *cluster, given *xmltree.Element, path *xmltree.XPath) error {
	var epoch int64
	if err := c.changeTree("cibadmin --"+o.what, func(root *xmltree.Element) error {
		err := o.change(root, given, path)
		text, _ := root.Attr("admin_epoch")
		epoch, _ = strconv.ParseInt(text, 10, 64) // what is no number raises nothing
		return err
	}); err != nil {
		return err
	}
	if o.what != "erase" && o.meansStatus(c, given, path) {
		fmt.Fprintln(f.io.Err, `cibadmin: the status was not changed: the cluster alone writes it. See attrd_updater, "crm resource cleanup" and "crm node clearstate"`)
	}
	if o.what != "modify" || epoch <= c.doc.Head.AdminEpoch {
		return nil
	}
	e := &command.Entry{Kind: command.KindAdminEpoch, AdminEpoch: epoch}
	if err := c.state.CheckLevel(e); err != nil {
		fmt.Fprintf(f.io.Err, "cibadmin: admin_epoch was not changed: %v\n", err)
		return nil
	}
	_, err := c.client.Propose(c.ctx, e)
	return err
}

// meansStatus tries the change on a copy of the status alone, and reports whether it does something there.
func (o *cibadminOptions) meansStatus(c *cluster, given *xmltree.Element, path *xmltree.XPath) bool {
	root, err := xmltree.Parse(cibxml.Write(&cib.Document{Status: c.doc.Status}, cibxml.Options{NoDeclaration: true}))
	if err != nil || root.Child("status") == nil {
		return false
	}
	before := root.Child("status").String()
	return o.change(root, given, path) == nil && (root.Child("status") == nil || root.Child("status").String() != before)
}

// version is an element with the version of the document as it is shown.
func (c *cluster) version() *xmltree.Element {
	head := c.doc.Head
	if c.state != nil {
		head = status.CIB(c.state, "").Head
	}
	return xmltree.New("cib", "admin_epoch", fmt.Sprint(head.AdminEpoch), "epoch", fmt.Sprint(head.Epoch), "num_updates", fmt.Sprint(head.NumUpdates))
}

// ownPath reports whether a path leads to what a live cluster shows and does not store: its status, and its own properties.
func ownPath(path string) bool {
	if strings.HasPrefix(path, "/cib/status") {
		return true
	}
	return slices.ContainsFunc([]string{"have-watchdog", "dc-version", "cluster-infrastructure", "cluster-name"},
		func(name string) bool { return strings.HasSuffix(path, "-"+name+"']") })
}

// xml reads the XML that was given.
func (o *cibadminOptions) xml(f *frame) ([]byte, error) {
	switch {
	case !o.given:
		return nil, coded(exitUsage, "Please supply XML to process with -X, -x or -p")
	case o.pipe:
		return io.ReadAll(io.LimitReader(f.io.In, xmltree.MaxSize+1))
	case o.file != "":
		return readDocument(o.file)
	}
	return []byte(o.text), nil
}

func (o *cibadminOptions) query(f *frame, path *xmltree.XPath) error {
	data, err := liveCIB()
	if err != nil {
		return err
	}
	if path == nil && o.scope == "" && !o.shallow {
		_, err := f.io.Out.Write(data)
		return err
	}
	root, err := xmltree.Parse(data)
	if err != nil {
		return err
	}
	if o.scope != "" {
		if root = section(root, o.scope); root == nil {
			return coded(exitNoSuch, "Call failed: there is no section %s", o.scope)
		}
	}
	if path == nil {
		var b strings.Builder
		root.Write(&b, 0, !o.shallow)
		_, err := io.WriteString(f.io.Out, b.String())
		return err
	}
	found, err := path.Find(root)
	if err != nil {
		return &codeError{exitUsage, err}
	}
	if len(found) == 0 {
		return coded(exitNoSuch, "Call failed: No such device or address: nothing matches %s", o.path)
	}
	var b strings.Builder
	depth := 0
	if len(found) > 1 && !o.show {
		b.WriteString("<xpath-query>\n")
		depth = 1
	}
	for _, e := range found {
		if o.show {
			b.WriteString(e.Path() + "\n")
		} else {
			e.Write(&b, depth, !o.shallow)
		}
	}
	if depth == 1 {
		b.WriteString("</xpath-query>\n")
	}
	_, err = io.WriteString(f.io.Out, b.String())
	return err
}

// section returns the element of a section; nil = there is none.
func section(root *xmltree.Element, name string) *xmltree.Element {
	switch name {
	case "all":
		return root
	case "configuration", "status":
		return root.Child(name)
	}
	if c := root.Child("configuration"); c != nil {
		return c.Child(name)
	}
	return nil
}

// change carries a changing command out on the tree.
func (o *cibadminOptions) change(root, given *xmltree.Element, path *xmltree.XPath) error {
	place := root
	if o.scope != "" && o.scope != "all" {
		if place = section(root, o.scope); place == nil {
			parent := root.Child("configuration")
			if parent == nil {
				return coded(exitConfig, "the document has no configuration")
			}
			place = &xmltree.Element{Name: o.scope}
			parent.Add(place)
		}
	}
	switch o.what {
	case "create":
		return create(place, given)
	case "modify":
		return o.modify(place, given)
	case "replace":
		return replace(place, given)
	case "delete":
		if path == nil {
			if e := like(place, given); e != nil {
				e.Remove()
			}
			break
		}
		found, err := path.Find(place)
		if err != nil {
			return &codeError{exitUsage, err}
		}
		if len(found) > 0 {
			found[0].Remove()
		}
	case "delete-all":
		found, err := path.Find(place)
		if err != nil {
			return &codeError{exitUsage, err}
		}
		for _, e := range found {
			e.Remove()
		}
	case "erase":
		for _, name := range []string{"crm_config", "resources", "constraints", "rsc_defaults", "op_defaults", "acls", "fencing-topology", "tags", "alerts"} {
			if e := section(root, name); e != nil {
				e.Children = nil
			}
		}
	case "bump":
		n, _ := strconv.Atoi(attrOf(root, "epoch"))
		root.Set("epoch", strconv.Itoa(n+1))
	}
	return nil
}

func attrOf(e *xmltree.Element, name string) string {
	value, _ := e.Attr(name)
	return value
}

// like finds the first element within e that has the name and all attributes of given.
func like(e, given *xmltree.Element) (found *xmltree.Element) {
	e.Each(func(x *xmltree.Element) bool {
		if x != e && x.Name == given.Name && !slices.ContainsFunc(given.Attrs, func(a xmltree.Attr) bool { v, ok := x.Attr(a.Name); return !ok || v != a.Value }) {
			found = x
		}
		return found == nil
	})
	return found
}

// same finds the object in place that given means: the element of its name and id.
func same(place, given *xmltree.Element) *xmltree.Element {
	id, hasID := given.Attr("id")
	var found *xmltree.Element
	place.Each(func(e *xmltree.Element) bool {
		x, has := e.Attr("id")
		if e.Name == given.Name && has == hasID && x == id {
			found = e
			return false
		}
		return true
	})
	return found
}

// create adds an object, or what is in a section, to a section.
func create(place, given *xmltree.Element) error {
	if given.Name == place.Name && given.Name != "cib" {
		for _, child := range slices.Clone(given.Children) {
			if err := create(place, child); err != nil {
				return err
			}
		}
		return nil
	}
	if _, ok := given.Attr("id"); ok && same(place, given) != nil {
		return coded(exitExists, "Call failed: File exists: <%s id=%q> is there already", given.Name, attrOf(given, "id"))
	}
	if place.Name == "cib" {
		return coded(exitUsage, "name the section that <%s> belongs to with --scope", given.Name)
	}
	place.Add(given)
	return nil
}

func (o *cibadminOptions) modify(place, given *xmltree.Element) error {
	target := same(place, given)
	switch {
	case target != nil:
		return merge(target, given)
	case !o.create:
		return coded(exitNoSuch, "Call failed: No such device or address: there is no <%s id=%q>", given.Name, attrOf(given, "id"))
	}
	return create(place, given)
}

// merge updates target with the attributes and, by id, with the children of given.
func merge(target, given *xmltree.Element) error {
	for _, a := range given.Attrs {
		old := attrOf(target, a.Name)
		value := a.Value
		// "epoch++" and "epoch+=2" count up.
		if rest, ok := strings.CutPrefix(a.Value, a.Name); ok && strings.HasPrefix(rest, "+") {
			n, _ := strconv.Atoi(old)
			by := 1
			if text, plus := strings.CutPrefix(rest, "+="); plus {
				var err error
				if by, err = strconv.Atoi(text); err != nil {
					return coded(exitUsage, "%s=%q: %q is no number", a.Name, a.Value, text)
				}
			}
			value = strconv.Itoa(n + by)
		}
		target.Set(a.Name, value)
	}
	for _, child := range given.Children {
		id, hasID := child.Attr("id")
		i := slices.IndexFunc(target.Children, func(e *xmltree.Element) bool {
			x, has := e.Attr("id")
			return e.Name == child.Name && has == hasID && x == id
		})
		if i < 0 {
			target.Add(child)
		} else if err := merge(target.Children[i], child); err != nil {
			return err
		}
	}
	return nil
}

// replace puts given in the place of the object with its name and id, or of the section of its name.
func replace(place, given *xmltree.Element) error {
	target := same(place, given)
	if target == nil {
		return coded(exitNoSuch, "Call failed: No such device or address: there is no <%s id=%q>", given.Name, attrOf(given, "id"))
	}
	target.Attrs, target.Children, target.Text = given.Attrs, nil, given.Text
	for _, child := range given.Children {
		target.Add(child)
	}
	return nil
}

// dropOwn takes out what the cluster sets by itself: it comes back with a document that was read, changed and replaced.
func dropOwn(list []cib.AttributeSet) {
	for i := range list {
		list[i].Pairs = slices.DeleteFunc(list[i].Pairs, func(p cib.NVPair) bool { return status.IsOwnProperty(p.Name) })
	}
}

// keepMembers gives nodes the addresses and votes that they had. The XML carries them as comments, which a document that was
// read, changed and replaced by another program has no more; a node without an address is cut off.
func keepMembers(was, now *cib.Configuration) {
	if len(now.Cluster.Links) == 0 {
		now.Cluster = was.Cluster
	}
	for i := range now.Nodes {
		n := &now.Nodes[i]
		at := slices.IndexFunc(was.Nodes, func(x cib.Node) bool { return x.Name == n.Name })
		if at < 0 || len(n.Links) > 0 {
			continue
		}
		n.Links, n.Witness, n.Voter = was.Nodes[at].Links, was.Nodes[at].Witness, was.Nodes[at].Voter
	}
}

// changeTree changes the document as XML. Of a running cluster only the configuration is changed.
func (c *cluster) changeTree(message string, edit func(root *xmltree.Element) error) error {
	again := func(doc *cib.Document) (*cib.Document, error) {
		root, err := xmltree.ParseXML(cibxml.Write(doc, cibxml.Options{NoDeclaration: true}), true)
		if err != nil {
			return nil, err
		}
		if err := edit(root); err != nil {
			return nil, err
		}
		out, _, err := cibxml.Read([]byte(root.String()))
		if err != nil {
			return nil, &codeError{exitConfig, fmt.Errorf("the result: %w", err)}
		}
		return out, nil
	}
	if c.client == nil {
		return c.replaceFile(again)
	}
	return c.change(message, func(doc *cib.Document) error {
		out, err := again(doc)
		if err == nil {
			keepMembers(&doc.Config, &out.Config)
			doc.Config = out.Config
			dropOwn(doc.Config.Properties)
		}
		return err
	})
}
