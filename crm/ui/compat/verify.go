package compat

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/cib/xmltree"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/status"
	check "github.com/quorate/quorate/crm/verify"
)

// verifyOptions are the options of crm_verify.
type verifyOptions struct {
	output
	source, argument, save string
	quiet                  bool
}

// crmVerify is crm_verify: is a configuration sound?
func crmVerify(stdio IO, args []string) int {
	var o verifyOptions
	from := func(name string) func(string) error {
		return func(s string) error { o.source, o.argument = name, s; return nil }
	}
	return o.serve(&frame{"crm_verify", "check a configuration; with --verbose, warnings are shown too", stdio}, args, []option{
		{short: 'L', long: "live-check", help: "check the configuration of the running cluster", set: from("live")},
		{short: 'x', long: "xml-file", value: true, arg: "FILE", help: "check a file", set: from("file")},
		{short: 'X', long: "xml-text", value: true, arg: "XML", help: "check this text", set: from("text")},
		{short: 'p', long: "xml-pipe", help: "check standard input", set: from("pipe")},
		{short: 'S', long: "save-xml", value: true, arg: "FILE", help: "save what was checked", set: text(&o.save)},
		{short: 'q', long: "quiet", help: "answer by the exit code alone", set: flag(&o.quiet)},
	}, o.run)
}

func (o *verifyOptions) run(rest []string) error {
	if err := o.noArguments(rest); err != nil {
		return err
	}
	data, err := o.input()
	if err == nil {
		data, err = cib.DecodeText(data)
	}
	if err != nil {
		return err
	}
	if o.quiet {
		o.f.io.Err = io.Discard
	}
	return verify(&o.output, data, o.f.io.verbose, o.save)
}

func (o *verifyOptions) input() ([]byte, error) {
	switch o.source {
	case "":
		return nil, coded(exitError, "No configuration source specified.  Use --help for usage information.")
	case "live":
		return liveCIB()
	case "file":
		data, err := readDocument(o.argument, maxDocument)
		if err != nil {
			return nil, coded(exitError, "Couldn't parse input file: %w", err)
		}
		return data, nil
	case "pipe":
		return bounded.ReadAll(o.f.io.In, xmltree.MaxSize)
	}
	return []byte(o.argument), nil
}

// verify checks the document: its form, what it refers to, and what the policy says of it. As of Pacemaker's, the
// configuration is not valid either when there is something in its status that an administrator should look at.
func verify(o *output, data []byte, verbose bool, save string) error {
	invalid := coded(exitConfig, "Errors found during check: config not valid")
	doubtful := coded(exitConfig, "Warnings found during check: config may not be valid")
	doc, problems, err := cibxml.Read(data)
	root, unread := parseTree(data) // a sound document may be too large for a tree
	switch {
	case err != nil:
		if unread == nil && root.Name != "cib" {
			return coded(exitProtocol, "This tool can only check complete configurations (i.e. those starting with <cib>).")
		}
	case !bytes.Contains(data, []byte("<configuration")):
		err = errors.New("the document has no configuration")
	case olderSchema(doc.Head.ValidateWith, status.PacemakerSchema):
		if unread == nil {
			err = schemaViolation(root)
		}
	default:
		err = unknownSchema(doc.Head.ValidateWith)
	}
	if err != nil {
		o.warn("error: %v", err)
		return invalid
	}
	if save != "" {
		if err := os.WriteFile(save, cibxml.Write(doc, cibxml.Options{}), 0o600); err != nil {
			return &codeError{exitCantCreate, err}
		}
	}
	wrong := false
	if unread == nil {
		for _, text := range typos(root) {
			wrong = true
			o.warn("error: %s", text)
		}
	}
	for _, p := range append(problems, check.Problems(check.Input{After: doc})...) {
		wrong = wrong || p.Severity == cib.Error
		if p.Severity == cib.Error || verbose {
			o.warn("%s: %s", map[bool]string{true: "error", false: "warning"}[p.Severity == cib.Error], p)
		}
	}
	if wrong && cib.CheckSize(doc) != nil {
		return invalid // to decide on it may take all memory
	}
	in := policy.Input{Document: doc, Now: time.Now(), Quorate: cib.IsTrue(doc.Head.HaveQuorum)}
	v, err := policy.Read(in)
	var d *policy.Decision
	if err == nil {
		d, err = policy.Decide(in)
	}
	if err != nil {
		o.warn("error: %v", err)
		return invalid
	}
	for _, m := range v.Messages {
		wrong = wrong || m.Error
		if m.Error || verbose {
			o.warn("%s: %s", map[bool]string{true: "error", false: "warning"}[m.Error], m.Text)
		}
	}
	list := configurationDoubts(doc)
	if bytes.Contains(data, []byte("<status")) { // a saved configuration says nothing of its nodes
		list = append(statusDoubts(doc, d), list...)
	}
	if verbose {
		for _, text := range list {
			o.warn("warning: %s", text)
		}
	}
	switch {
	case wrong:
		return invalid
	case len(list) > 0:
		return doubtful
	}
	return nil
}

// statusDoubts lists what crm_verify warns of in the state of the cluster.
func statusDoubts(doc *cib.Document, d *policy.Decision) []string {
	var out []string
	known := make(map[string]bool)
	for _, n := range d.Cluster.Nodes {
		known[n.Name] = true
		if n.Unclean && !n.IsGuestKind() {
			out = append(out, fmt.Sprintf("node %s is unclean", n.Name))
		}
	}
	for i := range doc.Status.Nodes {
		if n := &doc.Status.Nodes[i]; !known[n.Name] {
			out = append(out, fmt.Sprintf("node %s is in the status and not in the configuration", n.Name))
		}
	}
	for _, c := range d.Summary() {
		if c.Verb == "Fence" && c.Container == "" && c.FenceOp != "on" { // unfencing is part of every start
			out = append(out, fmt.Sprintf("node %s would be fenced (%s): %s", c.Node, c.FenceOp, c.Reason))
		}
	}
	for _, r := range d.Cluster.All {
		if r.Removed && len(r.Active) > 0 {
			out = append(out, fmt.Sprintf("resource %s runs on %s and is not in the configuration", r.ID, r.Active[0].Name))
		}
	}
	return out
}

// configurationDoubts lists what crm_verify warns of in a configuration that is not wrong.
func configurationDoubts(doc *cib.Document) (out []string) {
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		seen := make(map[string]bool)
		for i := range r.Operations.List {
			op := &r.Operations.List[i]
			ms, err := cib.ParseInterval(op.Interval)
			if key := fmt.Sprint(op.Name, " every ", ms, " ms"); err == nil && ms > 0 && op.IDRef == "" {
				if seen[key] {
					out = append(out, fmt.Sprintf("operation %s of %s is configured twice", key, r.ID))
				}
				seen[key] = true
			}
			onFail := ""
			for _, a := range op.Extra {
				if a.Name == "on-fail" {
					onFail = a.Value
				}
			}
			switch {
			case op.Name == "stop" && onFail == "stop":
				out = append(out, fmt.Sprintf("on-fail=stop has no meaning for the operation stop of %s; the default counts", r.ID))
			case onFail == "fence" && !options.Enabled(doc, time.Now(), "fencing-enabled"):
				out = append(out, fmt.Sprintf("on-fail=fence of the operation %s of %s cannot be met: fencing is off", op.Name, r.ID))
			}
		}
	})
	for i := range doc.Config.Constraints {
		if k := &doc.Config.Constraints[i]; k.Kind == cib.Order && k.RequireAll != "" {
			out = append(out, fmt.Sprintf("order %s: require-all goes with sets of resources, and with clone-min of a clone", k.ID))
		}
	}
	return out
}
