package compat

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/xmltree"
	"github.com/quorate/quorate/crm/status"
)

// cibadminOptions are the options of cibadmin.
type cibadminOptions struct {
	out                                 output
	what, scope, path, text, file       string
	schema, user, access                string
	pipe, force, create, shallow, paths bool
	given                               bool // XML was given
}

func (o *cibadminOptions) table() []option {
	do := func(name string) func(string) error { return func(string) error { o.what = name; return nil } }
	// Of --scope and --xpath the last one counts.
	scope := func(s string) error { o.scope, o.path = s, ""; return nil }
	return []option{
		{short: 'Q', long: "query", help: "show the document, or a part of it", set: do("query")},
		{short: 'C', long: "create", help: "add an object; it must not be there", set: do("create")},
		{short: 'M', long: "modify", help: "change an object that is there", set: do("modify")},
		{short: 'R', long: "replace", help: "put an object in place of the one with its id, or a section in place of it", set: do("replace")},
		{short: 'D', long: "delete", help: "delete the first object that matches", set: do("delete")},
		{short: 'd', long: "delete-all", help: "with --xpath and --force: delete all that match", set: do("delete-all")},
		{short: 'E', long: "erase", help: "with --force: delete the whole configuration", set: do("erase")},
		{short: 'B', long: "bump", help: "count the configuration's epoch up", set: do("bump")},
		{short: 'u', long: "upgrade", help: "with --force: bring a file to the newest schema (a cluster understands all)", set: do("upgrade")},
		{short: 'P', long: "patch", help: "apply a patch that crm_diff made", set: do("patch")},
		{short: '5', long: "md5-sum", help: "show the checksum of the XML that is given", set: do("md5-sum")},
		{short: '6', long: "md5-sum-versioned", help: "show the checksum of the XML that is given, as patches have it", set: do("md5-sum-versioned")},
		{short: 'a', long: "empty", optional: true, arg: "SCHEMA", help: "show an empty document",
			set: func(s string) error { o.what, o.schema = "empty", s; return nil }},
		{short: 'S', long: "show-access", optional: true, arg: "STYLE", set: o.setAccess,
			help: "with --query and --user: mark what the user may read and write, by " + strings.Join(accessStyles, ", ")},
		{short: 'U', long: "user", value: true, arg: "USER", help: "apply the ACLs of this user to a file or a shadow", set: text(&o.user)},
		{short: 'o', long: "scope", value: true, arg: "SECTION", help: "only this section: " + strings.Join(cibSections, ", "), set: scope},
		{long: "obj_type", value: true, arg: "SECTION", help: "the same as --scope", set: scope},
		{short: 'A', long: "xpath", value: true, arg: "XPATH", help: "what this XPath finds, such as //nvpair[@name='x']", set: text(&o.path)},
		{short: 'e', long: "node-path", help: "with --xpath: show where it was found", set: flag(&o.paths)},
		{short: 'n', long: "no-children", help: "with --query: without what is in it", set: flag(&o.shallow)},
		{short: 'X', long: "xml-text", value: true, arg: "XML", help: "the XML", set: func(s string) error { o.text, o.given = s, true; return nil }},
		{short: 'x', long: "xml-file", value: true, arg: "FILE", help: "file with the XML", set: func(s string) error { o.file, o.given = s, true; return nil }},
		{short: 'p', long: "xml-pipe", help: "the XML comes from standard input", set: func(string) error { o.pipe, o.given = true, true; return nil }},
		{short: 'c', long: "allow-create", help: "with --modify: add the object when it is not there", set: flag(&o.create)},
		{short: 'f', long: "force", help: "do what destroys much", set: flag(&o.force)},
		{long: "score", help: "accepted; NAME++ and NAME+=N always count up", set: ignored},
		{short: 'l', long: "local", help: "accepted", set: ignored},
		{short: 's', long: "sync-call", help: "accepted; every change is waited for", set: ignored},
		{short: 't', long: "timeout", value: true, arg: "SECONDS", help: "accepted", set: ignored},
		{short: 'N', long: "node", value: true, arg: "NODE", help: "accepted", set: ignored},
		{long: "host", value: true, arg: "NODE", help: "the same as --node", set: ignored},
	}
}

func (o *cibadminOptions) setAccess(style string) error {
	if style == "" {
		style = "auto"
	}
	if !slices.Contains(accessStyles, style) {
		return fmt.Errorf("%q is none of %s", style, strings.Join(accessStyles, ", "))
	}
	o.access = style
	return nil
}

// cibSections are the sections that --scope names.
var cibSections = []string{"configuration", "nodes", "resources", "constraints", "crm_config", "rsc_defaults", "op_defaults", "acls",
	"fencing-topology", "tags", "alerts", "status", "tickets", "cib", "all"}

// needsForce is the answer to a command that destroys much.
func needsForce(code int) error {
	return bare(code, "The supplied command is considered dangerous.  To prevent accidental destruction of the cluster, "+
		"the --force flag is required in order to proceed.")
}

// cibAdmin is cibadmin: the document as XML.
func cibAdmin(stdio IO, args []string) int {
	f := &frame{"cibadmin", "show and change the configuration as XML", stdio}
	var o cibadminOptions
	return o.out.serve(f, args, o.table(), o.call)
}

// call checks the options and carries the command out.
func (o *cibadminOptions) call(rest []string) error {
	if err := o.out.noArguments(rest); err != nil {
		return err
	}
	switch {
	case o.what == "":
		return coded(exitUsage, "say what to do: --query, --create, --modify, --replace, --delete; see cibadmin --help")
	case o.scope != "" && !slices.Contains(cibSections, o.scope):
		return coded(exitUsage, "section %q is none of %s", o.scope, strings.Join(cibSections, ", "))
	case !o.force && (o.what == "erase" || o.what == "delete-all"):
		return needsForce(exitUnsafe)
	case o.access != "" && (o.what != "query" || o.user == "" && restrictedUser() == ""):
		return coded(exitUsage, "--show-access needs --query and --user USER")
	case o.what == "empty":
		return o.show(emptyCIB(o.schema, 1).String())
	}
	if o.user != "" {
		defer withVariable(userVariable, o.user)()
	}
	if err := o.run(o.out.f); err != nil {
		return callFailed(err)
	}
	return nil
}

// show writes the answer.
func (o *cibadminOptions) show(text string) error { return o.out.document("output", text) }

// callFailed words an error of the CIB as scripts know it from cibadmin.
func callFailed(err error) error {
	var stock *stockError
	if errors.As(err, &stock) || libraryText(err) == "" {
		return err
	}
	return &stockError{code: exitCode(err), text: "Call failed: " + libraryText(err), bare: true, cause: err}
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
	var given *xmltree.Element
	switch o.what {
	case "query":
		return o.query(f, path)
	case "delete", "delete-all":
		if path != nil {
			break
		}
		fallthrough
	case "create", "modify", "replace", "patch", "md5-sum", "md5-sum-versioned":
		var err error
		if given, err = o.xml(f); err != nil {
			return err
		}
	}
	if versioned := o.what == "md5-sum-versioned"; versioned || o.what == "md5-sum" {
		if o.out.xml != nil {
			o.out.xml.Empty(o.what, "digest", digest(given, versioned))
			return nil
		}
		label := "Digest"
		if versioned {
			label = fmt.Sprintf("Versioned (%s) digest", status.PacemakerFeatureSet)
		}
		fmt.Fprintf(f.io.Err, "%s: ", label)
		_, err := fmt.Fprintln(f.io.Out, digest(given, versioned))
		return err
	}
	file, err := workFile()
	switch {
	case err != nil:
	case file == "":
		err = o.changeLive(f, given, path)
	default:
		err = o.changeFile(file, given, path)
	}
	var exists *existsError
	switch {
	case errors.As(err, &exists):
		_ = o.show(failedCreation(exists.object, "File exists").String()) // the refusal is the error to report
	case o.what == "create" && exitCode(err) == exitNoPermission && hasNoRole():
		_ = o.show(failedCreation(given, "Permission denied").String()) // the same
	}
	return err
}

// hasNoRole reports whether ACLs apply to the user and give no permission at all.
func hasNoRole() bool {
	data, err := unrestrictedCIB()
	if err != nil {
		return false
	}
	list, enforced, _ := permissions(data) // nothing is enforced after an error
	return enforced && len(list) == 0
}

// unrestrictedCIB returns the document as the caller may read it, whoever CIB_user names.
func unrestrictedCIB() ([]byte, error) {
	defer withVariable(userVariable, "")()
	return liveCIB()
}

// xml reads the XML that was given.
func (o *cibadminOptions) xml(f *frame) (*xmltree.Element, error) {
	data := []byte(o.text)
	var err error
	switch {
	case !o.given:
		return nil, bare(exitUsage, "Please supply XML to process with -X, -x or -p")
	case o.pipe:
		data, err = readTreeText(f.io.In)
	case o.file != "":
		data, err = readDocument(o.file, xmltree.MaxSize)
	}
	if err == nil {
		data, err = cib.DecodeText(data)
	}
	if err != nil {
		return nil, err
	}
	given, err := parseTree(data)
	if err != nil {
		return nil, coded(exitDataErr, "the XML: %w", err)
	}
	return given, nil
}

func (o *cibadminOptions) query(f *frame, path *xmltree.XPath) error {
	if o.access != "" {
		return o.queryAccess(f)
	}
	data, live, err := currentCIB()
	if err != nil {
		return err
	}
	if (live || len(data) > xmltree.MaxSize) && path == nil && o.scope == "" && !o.shallow {
		// DRBD's fence handler looks for the quorum before the first ">".
		return o.show(strings.TrimPrefix(string(data), xmlDeclaration))
	}
	root, err := parseTree(data)
	if err != nil {
		return err
	}
	if live {
		root = patchable(root) // a part has no use for the comments
	}
	found := []*xmltree.Element{section(root, o.scope)}
	if path != nil {
		if found, err = path.Find(root); err != nil {
			return &codeError{exitUsage, err}
		}
	}
	if len(found) == 0 || found[0] == nil {
		return coded(exitNoSuch, "nothing matches %s%s", o.scope, o.path)
	}
	var b strings.Builder
	switch {
	case o.paths && path != nil:
		for _, e := range found {
			b.WriteString(e.Path() + "\n")
		}
	case len(found) == 1:
		found[0].Write(&b, 0, !o.shallow)
	default:
		b.WriteString("<xpath-query>\n")
		for _, e := range found {
			e.Write(&b, 1, !o.shallow)
		}
		b.WriteString("</xpath-query>\n")
	}
	return o.show(b.String())
}

// queryAccess shows the document, as the caller may read it, with the access of another user.
func (o *cibadminOptions) queryAccess(f *frame) error {
	data, err := unrestrictedCIB()
	if err != nil {
		return err
	}
	if file, ok := f.io.Out.(*os.File); ok && o.out.xml == nil && o.access == "auto" && term.IsTerminal(int(file.Fd())) {
		o.access = "color"
	}
	marked, err := showAccess(data, o.access, o.scope)
	if err != nil {
		return err
	}
	return o.show(marked)
}
