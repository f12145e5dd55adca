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

	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/verify"
)

// readConfig reads a configuration in any of its forms: XML when it begins with "<", crm statements in files
// called .crm, else TOML. Of a folder all TOML files are read as one, by name.
func (s *Shell) readConfig(ctx context.Context, name string) (*cib.Document, error) {
	if st, err := os.Stat(name); err == nil && st.IsDir() {
		entries, err := os.ReadDir(name)
		if err != nil {
			return nil, err
		}
		var files []string
		for _, e := range entries {
			if hasExtension(e.Name(), ".toml") && !e.IsDir() {
				files = append(files, filepath.Join(name, e.Name()))
			}
		}
		for _, sub := range subdirectories(name) {
			s.warn("%s: folders in a folder are not read", filepath.Join(name, sub))
		}
		if len(files) == 0 {
			return nil, failf("bad-file", "%s holds no .toml file", name)
		}
		sort.Strings(files)
		out := &cib.Document{}
		from := make(map[string]string)
		for _, f := range files {
			doc, err := s.readConfig(ctx, f)
			if err != nil {
				return nil, err
			}
			for _, c := range cib.Diff(&cib.Document{}, doc) {
				if other := from[c.Key()]; other != "" {
					return nil, failf("bad-text", "%s: %s stands in %s already; an object belongs into one file of the folder", f, strings.TrimSpace(c.Key()), other)
				}
				from[c.Key()] = f
			}
			merged, err := cib.Apply(out, cib.Diff(&cib.Document{}, doc))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", f, err)
			}
			out = merged
		}
		return out, nil
	}
	doc, err := s.readFile(ctx, name)
	if err != nil {
		return nil, err
	}
	if definesNothing(doc) {
		return nil, emptyDefinition(name)
	}
	return doc, nil
}

// hasExtension reports how a file is called. Other systems write it in capitals.
func hasExtension(name, extension string) bool {
	return strings.EqualFold(filepath.Ext(name), extension)
}

// definesNothing reports whether a document has no object.
func definesNothing(doc *cib.Document) bool { return len(cib.Diff(&cib.Document{}, doc)) == 0 }

// saysNothing reports whether a text that can be loaded holds comments and empty sections only.
func saysNothing(text []byte) bool {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("<")) {
		list, errs := cibcrm.Parse(string(text))
		return len(list)+len(errs) == 0
	}
	doc, _, err := cibxml.ReadPart(text)
	return err == nil && definesNothing(doc)
}

// readFile reads a configuration in one file.
func (s *Shell) readFile(ctx context.Context, name string) (*cib.Document, error) {
	data, err := s.readText(name)
	if err != nil {
		return nil, err
	}
	switch {
	case strings.HasPrefix(strings.TrimSpace(string(data)), "<"):
		doc, problems, err := cibxml.Read(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		for _, p := range problems {
			s.warn("%s: %s", name, p.String())
		}
		return doc, nil
	case hasExtension(name, ".crm"):
		w := s.newWorkArea(ctx, &editor.Snapshot{Doc: &cib.Document{}}, &cib.Document{})
		if err := w.apply(string(data), cibcrm.Update); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		return w.doc, nil
	}
	doc, err := cibtoml.Read(data, s.tomlOptions(ctx))
	if err != nil {
		var list cibtoml.Errors
		if errors.As(err, &list) {
			out := &errorList{}
			for i := range list {
				text := placed(name, list[i])
				if list[i].Pos.Line == 0 {
					text = name + ": " + text
				}
				out.errs = append(out.errs, errors.New(text))
			}
			return nil, out
		}
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return doc, nil
}

// asWritten is wanted for a file with people's text: an object that says what the present one says in that form is no
// change. Forms differ in what they carry: ids that nobody chose, empty sets, the order of properties.
func (s *Shell) asWritten(ctx context.Context, now *editor.Snapshot, file *cib.Document, name string) *cib.Document {
	if hasExtension(name, ".crm") || hasExtension(name, ".xml") || !hasExtension(name, ".toml") && file.Head.ValidateWith != "" {
		file = keepCluster(now, file)
	}
	want := wanted(now, file)
	changes := cib.Diff(now.Doc, want)
	var present []cib.Change
	for _, c := range changes {
		if o, had := cib.FindObject(&now.Doc.Config, c.Kind, c.ID); had && c.Object != nil {
			present = append(present, cib.Change{Kind: c.Kind, ID: c.ID, Object: &o})
		}
	}
	part, err := cib.Apply(&cib.Document{Head: now.Doc.Head}, present)
	if err != nil || len(present) == 0 {
		return want
	}
	again := s.reread(ctx, part, name)
	if again == nil {
		return want
	}
	again = wanted(now, again)
	changes = slices.DeleteFunc(changes, func(c cib.Change) bool {
		if c.Object == nil || c.Place != cib.PlaceKeep || !slices.ContainsFunc(present, func(p cib.Change) bool { return p.Key() == c.Key() }) {
			return false
		}
		o, ok := cib.FindObject(&again.Config, c.Kind, c.ID)
		return ok && o.Equal(c.Object)
	})
	out, err := cib.Apply(cib.WithoutPositions(now.Doc), changes) // places are those of the file
	if err != nil {
		return want
	}
	return out
}

// reread writes a document in the form of a file and reads it again; nil where that cannot be done.
func (s *Shell) reread(ctx context.Context, doc *cib.Document, name string) *cib.Document {
	if hasExtension(name, ".crm") {
		w := s.newWorkArea(ctx, &editor.Snapshot{Doc: &cib.Document{}}, &cib.Document{})
		if w.apply(cibcrm.Print(&doc.Config, cibcrm.PrintOptions{}), cibcrm.Update) != nil {
			return nil
		}
		return w.doc
	}
	if hasExtension(name, ".xml") {
		again, _, err := cibxml.Read(cibxml.Write(doc, cibxml.Options{NoStatus: true, Plain: true}))
		if err != nil {
			return nil
		}
		return again
	}
	data, err := cibtoml.Write(doc, cibtoml.Options{})
	if err != nil {
		return nil
	}
	again, err := cibtoml.Read(data, cibtoml.Options{AllowPlain: true})
	if err != nil {
		return nil
	}
	return again
}

// keepCluster takes the settings of links, timings and ports from the present configuration: only TOML can say them.
func keepCluster(now *editor.Snapshot, file *cib.Document) *cib.Document {
	out := *file
	out.Config.Cluster = now.Doc.Config.Cluster
	return &out
}

// wanted returns the document that a file asks for: its configuration, with what only the cluster knows, the
// members with their ids and links, taken from the present one where the file says nothing of it.
func wanted(now *editor.Snapshot, file *cib.Document) *cib.Document {
	out := cib.WithoutPositions(now.Doc)
	config := file.Config.Clone()
	if len(config.Cluster.Links) == 0 {
		config.Cluster.Links = out.Config.Cluster.Links
	}
	for i := range out.Config.Nodes {
		old := &out.Config.Nodes[i]
		at := slices.IndexFunc(config.Nodes, func(n cib.Node) bool { return n.Name == old.Name })
		if at < 0 {
			member := now.State != nil && now.State.Member(old.Name) != nil
			if member || len(file.Config.Nodes) == 0 {
				config.Nodes = append(config.Nodes, old.Clone())
			}
			continue
		}
		n := &config.Nodes[at]
		n.ID = old.ID
		if len(n.Links) == 0 {
			n.Links = old.Links
		}
		if n.Voter == "" {
			n.Voter = old.Voter
		}
		n.Witness = n.Witness || old.Witness
		if len(n.Attributes) == 0 {
			n.Attributes = cib.CloneSets(old.Attributes)
		}
	}
	// The order of nodes says nothing: it stays as it is.
	place := func(n cib.Node) int {
		at := slices.IndexFunc(out.Config.Nodes, func(o cib.Node) bool { return o.Name == n.Name })
		if at < 0 {
			return len(out.Config.Nodes)
		}
		return at
	}
	slices.SortStableFunc(config.Nodes, func(a, b cib.Node) int { return place(a) - place(b) })
	out.Config = config
	return out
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
			if hasExtension(args[0], "."+f) {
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
				s.warn("%s", placed("", p))
			}
			doc = out
		}
		text = string(cibxml.Write(doc, cibxml.Options{NoStatus: true, Plain: true}))
	case "crm":
		text = cibcrm.Print(&snap.Doc.Config, cibcrm.PrintOptions{})
	default:
		data, err := cibtoml.Write(snap.Doc, s.tomlOptions(c.ctx))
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

// resourcesOf counts the primitives and bundles of a configuration.
func resourcesOf(doc *cib.Document) int {
	n := 0
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		if r.Kind == cib.Primitive || r.Kind == cib.Bundle {
			n++
		}
	})
	return n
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
		if text := placed(c.args[0], p); p.Severity == cib.Error && !s.opts.force {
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
	want := wanted(base, keepCluster(base, up))
	changes := cib.Diff(base.Doc, want)
	if len(changes) == 0 {
		s.printf("Nothing to change.\n")
		return nil
	}
	bad := append(editor.Errors(base.Doc, want), verify.References(want)...)
	for _, p := range verify.Problems(verify.Input{Before: base.Doc, After: want, Metadata: s.metadataOf(c.ctx)}) {
		if text := placed(c.args[0], p); slices.Contains(bad, p) && !s.opts.force {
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
	services := resourcesOf(base.Doc) > 0 && slices.ContainsFunc(changes, func(c cib.Change) bool { return c.Object == nil && c.Kind == cib.KindResource })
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
