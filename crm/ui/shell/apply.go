package shell

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/installed"
	"github.com/quorate/quorate/crm/admin/plan"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/verify"
)

// readConfig reads a configuration in any of its forms: XML when it begins with "<", crm statements in files
// called .crm, else TOML. Of a folder all TOML files are read as one, by name.
func (s *Shell) readConfig(ctx context.Context, name string) (out cibtoml.Definition, err error) {
	if st, err := os.Stat(name); err == nil && st.IsDir() {
		entries, err := os.ReadDir(name)
		if err != nil {
			return out, err
		}
		var files []string
		for _, e := range entries {
			if plan.HasExtension(e.Name(), ".toml") && !e.IsDir() {
				files = append(files, filepath.Join(name, e.Name()))
			}
		}
		for _, sub := range installed.Folders(name) {
			s.warn("%s: folders in a folder are not read", filepath.Join(name, sub))
		}
		if len(files) == 0 {
			return out, failf("bad-file", "%s holds no .toml file", name)
		}
		sort.Strings(files)
		out.Document = &cib.Document{}
		from := make(map[string]string)
		for _, f := range files {
			d, err := s.readConfig(ctx, f)
			if err != nil {
				return out, err
			}
			if d.TieBreaker != nil {
				if out.TieBreaker != nil {
					return out, failf("bad-text", "%s: [tie-breaker] stands in another file of the folder already", f)
				}
				out.TieBreaker = d.TieBreaker
			}
			doc := d.Document
			for _, c := range cib.Diff(&cib.Document{}, doc) {
				if other := from[c.Key()]; other != "" {
					return out, failf("bad-text", "%s: %s stands in %s already; an object belongs into one file of the folder", f, strings.TrimSpace(c.Key()), other)
				}
				from[c.Key()] = f
			}
			merged, err := cib.Apply(out.Document, cib.Diff(&cib.Document{}, doc))
			if err != nil {
				return out, fmt.Errorf("%s: %w", f, err)
			}
			out.Document = merged
		}
		return out, nil
	}
	return s.readFile(ctx, name)
}

// saysNothing reports whether a text that can be loaded holds comments and empty sections only.
func saysNothing(text []byte) bool {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("<")) {
		list, errs := cibcrm.Parse(string(text))
		return len(list)+len(errs) == 0
	}
	doc, _, err := cibxml.ReadPart(text)
	return err == nil && plan.DefinesNothing(doc)
}

// readFile reads a configuration in one file.
func (s *Shell) readFile(ctx context.Context, name string) (cibtoml.Definition, error) {
	data, err := s.readText(name)
	if err != nil {
		return cibtoml.Definition{}, err
	}
	d, warnings, err := s.planner().Read(ctx, name, data)
	for _, text := range warnings {
		s.warn("%s", text)
	}
	return d, explain(err)
}

func (s *Shell) cmdExport(c *call) error {
	form, name := "toml", "-"
	var release cibxml.Release
	var args []string
	for i := 0; i < len(c.args); i++ {
		switch value, has := strings.CutPrefix(c.args[i], "--for="); {
		case has:
			release = cibxml.Release(value)
		case c.args[i] == "--for":
			if i++; i >= len(c.args) {
				return c.usage("--for needs a release of Pacemaker: %s or %s", cibxml.Release2, cibxml.Release3)
			}
			release = cibxml.Release(c.args[i])
		case strings.HasPrefix(c.args[i], "-") && c.args[i] != "-":
			return c.usage("%q is not known", c.args[i])
		default:
			args = append(args, c.args[i])
		}
	}
	forms := []string{"toml", "xml", "crm"}
	switch {
	case len(args) == 0:
	case slices.Contains(forms, args[0]):
		form, args = args[0], args[1:]
	case slices.Contains([]string{"json", "yaml", "yml", "text"}, args[0]): // who wants a file of that name writes ./json
		return c.usage("%q is none of %s", args[0], strings.Join(forms, ", "))
	default:
		for _, f := range forms {
			if plan.HasExtension(args[0], "."+f) {
				form = f
			}
		}
	}
	if release != "" && form != "xml" {
		return c.usage("--for is for the XML of Pacemaker: export xml --for %s", cibxml.Release2)
	}
	switch len(args) {
	case 0:
	case 1:
		name = args[0]
	default:
		return c.usage("%q is too much", args[1])
	}
	snap, err := s.load(c.ctx)
	if err == nil {
		err = s.whole()
	}
	if err != nil {
		return err
	}
	var text string
	switch form {
	case "xml":
		doc := snap.Doc
		if release != "" {
			out, problems, err := cibxml.Export(doc, release)
			if err != nil {
				return err
			}
			for _, p := range problems {
				s.warn("%s", plan.Placed("", p))
			}
			doc = out
			if snap.State != nil {
				doc.Head.Epoch, doc.Head.NumUpdates = status.Epoch(snap.State), 0
			}
		}
		text = string(cibxml.Write(doc, cibxml.Options{NoStatus: release == "", Plain: true}))
	case "crm":
		text = cibcrm.Print(&snap.Doc.Config, cibcrm.PrintOptions{})
	default:
		data, err := cibtoml.WriteDefinition(plan.DefinitionOf(snap), s.catalog().TOMLOptions(c.ctx))
		if err != nil {
			return err
		}
		text = string(data)
	}
	if name == "-" {
		_, err := io.WriteString(s.exact(), text)
		return err
	}
	return writeNew(name, text)
}

// removals describes the objects that a change takes away.
func removals(now *cib.Document, changes []cib.Change) []string {
	return slices.DeleteFunc(cib.Describe(now, changes), func(line string) bool { return !strings.HasPrefix(line, "- ") })
}

func (s *Shell) cmdImport(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	data, err := s.readText(c.args[0])
	if err != nil {
		return err
	}
	if !strings.HasPrefix(strings.TrimSpace(string(data)), "<") {
		return failf("bad-text", "%s is no XML, and import takes a CIB of Pacemaker; \"crm apply\" takes the other forms", c.args[0])
	}
	doc, problems, err := cibxml.Read(data)
	if err != nil {
		return fmt.Errorf("%s: %w", c.args[0], err)
	}
	up, translated := cib.Import(doc)
	refused := &errorList{}
	for _, p := range append(problems, translated...) {
		if text := plan.Placed(c.args[0], p); p.Severity == cib.Error && !s.opts.force {
			refused.errs = append(refused.errs, errors.New(text))
		} else {
			s.printf("* %s\n", text)
		}
	}
	if len(refused.errs) > 0 {
		return refused
	}
	base, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	want := s.keepAgentState(base, plan.Wanted(base, plan.KeepCluster(base, up)))
	changes := cib.Diff(base.Doc, want)
	if len(changes) == 0 {
		s.printf("Nothing to change.\n")
		return nil
	}
	bad := append(editor.Errors(base.Doc, want), verify.References(want)...)
	for _, p := range verify.Problems(verify.Input{Now: time.Now(), Before: base.Doc, After: want, Metadata: s.metadataOf(c.ctx)}) {
		if text := plan.Placed(c.args[0], p); slices.Contains(bad, p) && !s.opts.force {
			refused.errs = append(refused.errs, errors.New(text))
		} else {
			s.warn("%s", text)
		}
	}
	if len(refused.errs) > 0 {
		return refused
	}
	message := s.opts.message
	if message == "" {
		message = "crm import " + filepath.Base(c.args[0])
	}
	gone := removals(base.Doc, changes)
	if len(gone) > 0 {
		s.printList("Removed:", "  ", gone)
	}
	services := plan.CountResources(base.Doc) > 0 && slices.ContainsFunc(changes, func(c cib.Change) bool { return c.Object == nil && c.Kind == cib.KindResource })
	switch {
	case s.cfg.Terminal:
		if !s.confirm(fmt.Sprintf("Change %d objects?", len(changes))) {
			return nil
		}
	case services && !s.opts.yes && !s.opts.force:
		return hint(errors.New("import would remove resources that are there, and nobody is there to be asked: nothing was changed"), "crm --yes import %s", c.args[0])
	}
	if err := s.store(c.ctx, base, changes, message, s.opts.force); err != nil {
		return err
	}
	s.printf("Imported: %s.\n", counted(len(changes)))
	return nil
}
