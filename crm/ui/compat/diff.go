package compat

import (
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/xmltree"
	"github.com/quorate/quorate/crm/transition"
)

// diffOptions are the options of crm_diff.
type diffOptions struct {
	output
	original, changed, patch diffSource
	cib, noVersion           bool
}

// diffSource is a file or a text with XML.
type diffSource struct {
	file, text string
	given      bool
}

func (s *diffSource) read(f *frame) (*xmltree.Element, error) {
	data := []byte(s.text)
	var err error
	switch {
	case s.file == "-":
		data, err = readTreeText(f.io.In)
	case s.file != "":
		data, err = readDocument(s.file, xmltree.MaxSize)
	}
	if err == nil {
		data, err = cib.DecodeText(data)
	}
	if err != nil {
		return nil, &codeError{exitDataErr, err}
	}
	root, err := parseTree(data)
	if err != nil {
		name := s.file
		if name == "" {
			name = "the XML"
		}
		return nil, coded(exitDataErr, "%s: %w", name, err)
	}
	return root, nil
}

// crmDiff compares two documents, or applies what a comparison gave.
func crmDiff(stdio IO, args []string) int {
	f := &frame{"crm_diff", "compare two configurations, or apply the difference as a patch", stdio}
	var o diffOptions
	file := func(s *diffSource) func(string) error {
		return func(v string) error { s.file, s.given = v, true; return nil }
	}
	literal := func(s *diffSource) func(string) error {
		return func(v string) error { s.text, s.given = v, true; return nil }
	}
	return o.serve(f, args, []option{
		{short: 'o', long: "original", value: true, arg: "FILE", help: "the older document", set: file(&o.original)},
		{short: 'O', long: "original-string", value: true, arg: "XML", help: "the older document itself", set: literal(&o.original)},
		{short: 'n', long: "new", value: true, arg: "FILE", help: "compare it with this one", set: file(&o.changed)},
		{short: 'N', long: "new-string", value: true, arg: "XML", help: "compare it with this document itself", set: literal(&o.changed)},
		{short: 'p', long: "patch", value: true, arg: "FILE", help: "apply this patch to it and write the result", set: file(&o.patch)},
		{short: 'c', long: "cib", help: "the documents are CIBs: the patch has a digest of the result", set: flag(&o.cib)},
		{short: 's', long: "stdin", help: "not served: standard input is the file -", set: refused("name standard input as the file -, such as --new=-")},
		{short: 'u', long: "no-version", help: "leave versions out", set: flag(&o.noVersion)},
	}, o.run)
}

func (o *diffOptions) run(rest []string) error {
	if err := o.noArguments(rest); err != nil {
		return err
	}
	if !o.original.given || o.changed.given == o.patch.given {
		return coded(exitUsage, "give --original, and one of --new and --patch; see crm_diff --help")
	}
	f := o.f
	before, err := o.original.read(f)
	if err != nil {
		return err
	}
	if o.patch.given {
		diff, err := o.patch.read(f)
		if err != nil {
			return err
		}
		if err := applyPatch(before, diff, nil); err != nil {
			return err
		}
		return o.document("updated", before.String())
	}
	after, err := o.changed.read(f)
	if err != nil {
		return err
	}
	diff := differences(before, after, !o.noVersion)
	if diff == nil {
		return nil
	}
	if o.cib {
		diff.Set("digest", digest(after, true))
	} else {
		diff = (&patchset{versions: !o.noVersion, order: true}).between(before, after)
	}
	if err := o.document("patchset", diff.String()); err != nil {
		return err
	}
	return coded(exitError, "") // as diff does
}

// digest is the checksum by which Pacemaker's tools compare documents. Versioned ones are made of the bare text, without
// the attributes that say who wrote it and when.
func digest(root *xmltree.Element, versioned bool) string {
	var b strings.Builder
	if versioned {
		root = root.Copy()
		root.Each(func(e *xmltree.Element) bool {
			for _, name := range []string{"cib-last-written", "update-origin", "update-client", "update-user", "crm-debug-origin"} {
				e.Unset(name)
			}
			return true
		})
		root.Compact(&b)
	} else {
		b.WriteByte(' ')
		root.Compact(&b)
		b.WriteByte('\n')
	}
	return transition.MD5(b.String())
}
