package compat

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// The tools treat a CIB in a file as XML that belongs to somebody else: what a command does not change keeps its place,
// its order of attributes and its comments. Versions are counted and ACLs applied as a cluster would do it.

// toolFile returns the file that CIB_file or CIB_shadow names; "-" is standard input, which is only read.
func toolFile(path string) (*editor.File, error) {
	file := &editor.File{Path: path, View: visibleText, Render: renderChange}
	if path != "-" {
		return file, nil
	}
	text, err := bounded.ReadAll(os.Stdin, maxDocument)
	file.Text = append([]byte{}, text...)
	return file, err
}

// withFile has the tools work on a file until restore is called.
func withFile(path string) (restore func()) {
	shadow, file := withVariable("CIB_shadow", ""), withVariable("CIB_file", path)
	return func() {
		file()
		shadow()
	}
}

// parseTree reads XML with its comments.
func parseTree(text []byte) (*xmltree.Element, error) { return cibxml.Tree(text) }

// documentTree returns a document as a tree.
func documentTree(doc *cib.Document) (*xmltree.Element, error) {
	return parseTree(cibxml.Write(doc, cibxml.Options{NoDeclaration: true}))
}

// renderChange returns the text of a file after its document has changed from before to after.
func renderChange(text []byte, before, after *cib.Document) ([]byte, error) {
	return changeText(text, func(root *xmltree.Element) error {
		// The version is counted from the change itself.
		changed := *after
		changed.Head.Epoch, changed.Head.NumUpdates = before.Head.Epoch, before.Head.NumUpdates
		return graft(root, before, &changed)
	}, countSteps)
}

// countSteps counts the version up once for each element that has changed: Pacemaker's tools write them one by one.
func countSteps(old, root *xmltree.Element) {
	steps := func(name string) int {
		was, is := section(old, name), section(root, name)
		if was == nil || is == nil {
			return 0
		}
		diff := differences(was, is, false)
		if diff == nil {
			return 0
		}
		return len(slices.DeleteFunc(diff.Children, func(step *xmltree.Element) bool { return attrOf(step, "operation") == "move" }))
	}
	if reconfigured(old, root) {
		raise(root, "epoch", max(steps("configuration"), 1))
		root.Set("num_updates", "0")
	} else {
		raise(root, "num_updates", max(steps("status"), 1))
	}
}

// graft makes in the tree of a file the changes that lead from one document to the other.
func graft(root *xmltree.Element, before, after *cib.Document) error {
	was, err := documentTree(before)
	if err != nil {
		return err
	}
	is, err := documentTree(after)
	if err != nil {
		return err
	}
	is.Each(orderAsTools)
	root.Graft(was, is)
	if restrictedUser() != "" {
		return nil // the documents are only what this user sees
	}
	// Should the tree not say what the document says, it is written anew.
	if result, _, err := cibxml.Read([]byte(root.String())); err != nil || meaning(result) != meaning(after) {
		replaceContent(root, is)
	}
	return nil
}

// orderAsTools gives the attributes of a location constraint the order in which crm_resource writes them.
func orderAsTools(e *xmltree.Element) bool {
	last := map[string]string{"rsc_location": "score", "rule": "boolean-op"}[e.Name]
	if value, has := e.Attr(last); has {
		e.Unset(last)
		e.Set(last, value)
	}
	return true
}

// meaning returns a text that is the same for documents which differ only in the order of unlike parts of an object.
func meaning(doc *cib.Document) string {
	root, err := documentTree(doc)
	if err != nil {
		return err.Error()
	}
	root.Each(func(e *xmltree.Element) bool {
		if e.Name != "resources" && e.Name != "rule" {
			slices.SortStableFunc(e.Children, func(a, b *xmltree.Element) int { return strings.Compare(a.Name, b.Name) })
		}
		return true
	})
	return root.String()
}

// changeText returns the text of a file after an edit of its tree, if the user may make it and the result is valid.
// count raises the version.
func changeText(text []byte, edit func(root *xmltree.Element) error, count func(old, root *xmltree.Element)) ([]byte, error) {
	old, err := parseTree(text)
	if err != nil {
		return nil, err
	}
	root := old.Copy()
	if err := edit(root); err != nil {
		return nil, err
	}
	if root.String() == old.String() {
		return text, nil
	}
	if err := mayChange(text, old, root); err != nil {
		return nil, err
	}
	if slices.Compare(versionOf(root), versionOf(old)) < 0 {
		return nil, errOlder
	}
	count(old, root)
	if reconfigured(old, root) {
		root.Set("cib-last-written", localTime(time.Now().Unix()))
	}
	result := []byte(root.String())
	if err := checkResult(text, result, old, root); err != nil {
		return nil, err
	}
	if bytes.HasPrefix(text, []byte("<?xml")) {
		result = append([]byte(xmlDeclaration), result...)
	}
	return result, nil
}

const xmlDeclaration = "<?xml version=\"1.0\"?>\n"

// errOlder is the answer to a change that would lower the version, and to a patch for another version.
var errOlder = &codeError{exitOld, errors.New("the change was made for an older configuration")}

// versionOf returns the version of a document, the weightiest number first.
func versionOf(root *xmltree.Element) []int {
	version := make([]int, len(versionNames))
	for i, name := range versionNames {
		version[i] = numberOf(root, name)
	}
	return version
}

// countChange raises the version: the epoch for a change of the configuration, else the number of updates. A number
// that the change itself has raised stays as it is.
func countChange(old, root *xmltree.Element) {
	switch configured := reconfigured(old, root); {
	case configured && numberOf(root, "epoch") == numberOf(old, "epoch"):
		raise(root, "epoch", 1)
		root.Set("num_updates", "0")
	case !configured && numberOf(root, "num_updates") == numberOf(old, "num_updates"):
		raise(root, "num_updates", 1)
	}
}

func reconfigured(old, root *xmltree.Element) bool {
	return sectionText(old, "configuration") != sectionText(root, "configuration")
}

func raise(e *xmltree.Element, name string, by int) { e.Set(name, strconv.Itoa(numberOf(e, name)+by)) }

func sectionText(root *xmltree.Element, name string) string {
	if e := section(root, name); e != nil {
		return e.String()
	}
	return ""
}

// checkResult refuses a change that brings errors, or XML that the document's schema does not have. What was wrong
// before is not the change's fault. With validate-with="none" the result only has to be readable.
func checkResult(oldText, text []byte, old, root *xmltree.Element) error {
	if set := attrOf(root, "crm_feature_set"); set != attrOf(old, "crm_feature_set") && newerFeatureSet(set) {
		return coded(exitProtocol, "the feature set %s is newer than any that is known here", set)
	}
	after, problems, err := cibxml.Read(text)
	if err != nil {
		return &codeError{exitConfig, err}
	}
	if after.Head.ValidateWith == "none" {
		return nil
	}
	before, known, err := cibxml.Read(oldText)
	if err != nil {
		return err
	}
	for _, p := range problems {
		if !slices.ContainsFunc(known, func(k cib.Problem) bool { return k.Text == p.Text }) {
			what, _, _ := strings.Cut(p.Text, ";")
			return coded(exitConfig, "%s: %s", p.Where, strings.Replace(what, " is dropped", "", 1))
		}
	}
	if err := schemaViolation(root); err != nil && schemaViolation(old) == nil {
		return &codeError{exitConfig, err}
	}
	return editor.Check(before, after)
}
