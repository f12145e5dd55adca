package compat

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// shadowOptions are the options of crm_shadow.
type shadowOptions struct {
	output
	what, name, schema string
	force, batch       bool
}

func (o *shadowOptions) commands() []option {
	query := func(what string) func(string) error { return func(string) error { o.what = what; return nil } }
	command := func(what string) func(string) error {
		return func(name string) error { o.what, o.name = what, name; return nil }
	}
	return []option{
		{short: 'w', long: "which", help: "show which shadow is in use (CIB_shadow)", set: query("which")},
		{short: 'p', long: "display", help: "show the shadow in use", set: query("display")},
		{short: 'F', long: "file", help: "show the file of the shadow in use", set: query("file")},
		{short: 'd', long: "diff", help: "show what the shadow in use changes, as a patch", set: query("diff")},
		{short: 'E', long: "edit", help: "edit the shadow in use in $EDITOR", set: query("edit")},
		{short: 'c', long: "create", value: true, arg: "NAME", help: "copy the cluster's document into a shadow", set: command("create")},
		{short: 'e', long: "create-empty", value: true, arg: "NAME", help: "make a shadow with an empty configuration", set: command("create-empty")},
		{short: 'C', long: "commit", value: true, arg: "NAME", help: "apply to the cluster what was changed in a shadow", set: command("commit")},
		{short: 'D', long: "delete", value: true, arg: "NAME", help: "delete a shadow", set: command("delete")},
		{short: 'r', long: "reset", value: true, arg: "NAME", help: "copy the cluster's document into a shadow again", set: command("reset")},
		{short: 's', long: "switch", value: true, arg: "NAME", help: "use another shadow", set: command("switch")},
		{short: 'f', long: "force", help: "do what replaces or deletes", set: flag(&o.force)},
		{short: 'b', long: "batch", help: "start no shell", set: flag(&o.batch)},
		{short: 'a', long: "all", help: "accepted; only the configuration is committed", set: ignored},
		{short: 'v', long: "validate-with", value: true, arg: "SCHEMA", help: "with --create-empty: the schema that it names", set: text(&o.schema)},
	}
}

// crmShadow works on copies of the document.
func crmShadow(stdio IO, args []string) int {
	f := &frame{"crm_shadow", "try changes of the configuration in a copy", stdio}
	var o shadowOptions
	return o.serve(f, args, o.commands(), func(rest []string) error {
		if o.what == "" {
			return coded(exitUsage, "say what to do: --create, --display, --diff, --commit, --delete; see crm_shadow --help")
		}
		if err := o.noArguments(rest); err != nil {
			return err
		}
		return o.run()
	})
}

func (o *shadowOptions) run() error {
	name := cmp.Or(o.name, os.Getenv("CIB_shadow"))
	if name == "" {
		return bare(exitNoSuch, "No active shadow configuration defined")
	}
	file, origin, err := editor.ShadowFile(os.Getenv, name)
	if err != nil {
		return &codeError{exitUsage, err}
	}
	_, missing := os.Stat(file)
	switch o.what {
	case "which":
		o.describe(name, "instance", name)
		return nil
	case "file":
		o.describe(file, "instance", name, "file", file)
		return nil
	case "create", "create-empty":
		if missing == nil && !o.force {
			return bare(exitCantCreate, "A shadow instance '%s' already exists.\n  To prevent accidental destruction of the cluster, the --force flag is required in order to proceed.", name)
		}
		if err := o.copy(file, origin); err != nil {
			return err
		}
		return o.enter(name)
	case "delete":
		return o.delete(file, origin)
	}
	if errors.Is(missing, fs.ErrNotExist) {
		return bare(exitNoSuch, "Could not access shadow instance '%s': No such file or directory", name)
	} else if missing != nil {
		return missing
	}
	switch o.what {
	case "display":
		data, err := os.ReadFile(file)
		if err == nil {
			o.content(name, string(data))
		}
		return err
	case "diff":
		return o.diff(name, file, origin)
	case "edit":
		program := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"), "vi")
		return replaceProcess("/bin/sh", []string{"sh", "-c", program + ` "$1"`, "crm_shadow", file})
	case "reset":
		if err := o.copy(file, origin); err != nil || !o.batch {
			return err
		}
	case "commit":
		if !o.force {
			return needsForce(exitUsage)
		}
		if err := o.commit(file, origin); err != nil {
			return err
		}
		o.instruct(unsetShadow)
		return nil
	}
	return o.enter(name)
}

const unsetShadow = "Please remember to unset the CIB_shadow variable by pasting the following into your shell:\n  unset CIB_shadow"

func (o *shadowOptions) delete(file, origin string) error {
	if !o.force {
		return needsForce(exitUsage)
	}
	for _, name := range []string{file, origin} {
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	o.instruct(unsetShadow)
	return nil
}

// describe prints a line, or in XML the element of a shadow with these attributes.
func (o *shadowOptions) describe(line string, attributes ...string) {
	o.printf("%s\n", line)
	if o.xml != nil {
		o.xml.Empty("shadow", attributes...)
	}
}

// content prints a document.
func (o *shadowOptions) content(name, text string) {
	o.printf("%s", text)
	if o.xml != nil {
		o.xml.Open("shadow", "instance", name)
		o.cdata(map[string]string{"display": "content", "diff": "xml-patchset"}[o.what], text)
		o.xml.Close("shadow")
	}
}

// instruct says what the user has to do next.
func (o *shadowOptions) instruct(text string) {
	o.printf("%s\n", text)
	if o.xml != nil {
		o.cdata("instruction", text)
	}
}

// outside runs f as if no shadow were in use: on the cluster, or the file that CIB_file names.
func outside[T any](f func() (T, error)) (T, error) {
	defer withVariable("CIB_shadow", "")()
	return f()
}

// copy writes the document of the cluster, or an empty one, as a shadow and as its origin.
func (o *shadowOptions) copy(file, origin string) error {
	empty := emptyCIB(o.schema, 0)
	data := []byte(empty.String())
	if o.what == "create-empty" {
		if err := unknownSchema(o.schema); err != nil {
			return &codeError{exitUsage, err}
		}
		o.printf("Created new %s configuration\n", attrOf(empty, "validate-with"))
	} else {
		var err error
		if data, err = outside(liveCIB); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
		return err
	}
	if err := os.WriteFile(origin, data, 0o600); err != nil {
		return err
	}
	return os.WriteFile(file, data, 0o600)
}

// enter starts a shell in which the shadow is in use, or says how to use it.
func (o *shadowOptions) enter(name string) error {
	o.printf("Setting up shadow instance\n")
	if o.batch || o.xml != nil {
		what := "A new shadow instance was created.  To begin using it paste the following into your shell:"
		if o.what == "switch" {
			what = "To switch to the named shadow instance, paste the following into your shell:"
		}
		o.instruct(what + "\n  CIB_shadow=" + name + " ; export CIB_shadow")
		return nil
	}
	o.printf("Type Ctrl-D to exit the crm_shadow shell\n")
	if err := errors.Join(os.Setenv("CIB_shadow", name), os.Setenv("PS1", "shadow["+name+"] # ")); err != nil {
		return err
	}
	shell := cmp.Or(os.Getenv("SHELL"), "/bin/sh")
	args := []string{filepath.Base(shell)}
	if args[0] == "bash" {
		args = append(args, "--norc", "--noprofile")
	}
	return replaceProcess(shell, args)
}

// replaceProcess becomes another program.
func replaceProcess(program string, args []string) error {
	return fmt.Errorf("start %s: %w", program, syscall.Exec(program, args, os.Environ()))
}

func (o *shadowOptions) diff(name, file, origin string) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if copied, err := os.ReadFile(origin); err == nil && bytes.Equal(copied, data) {
		return nil // nothing was changed, whatever became of the cluster meanwhile
	}
	now, err := outside(liveCIB)
	if err != nil {
		return err
	}
	before, err := xmltree.Parse(now)
	if err != nil {
		return err
	}
	after, err := xmltree.Parse(data)
	if err != nil {
		return coded(exitDataErr, "%s: %w", file, err)
	}
	diff := differences(before, after, true)
	if diff == nil {
		return nil
	}
	o.content(name, diff.String())
	return &codeError{code: exitError} // as diff does
}

// commit applies what was changed in the shadow since it was copied; of a shadow that another tool has made, all of it.
func (o *shadowOptions) commit(file, origin string) error {
	shadow, err := readShadow(file)
	if err != nil {
		return err
	}
	was, err := readShadow(origin)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	c, err := outside(func() (*cluster, error) { c, _, err := open(); return c, err })
	if err != nil {
		return err
	}
	if err := c.change("crm_shadow --commit "+o.name, func(doc *cib.Document) error {
		base := was
		if base == nil {
			base = doc
		}
		changes, _ := editor.Merge(base, doc, cib.Diff(base, shadow)) // what both changed is as in the shadow: that is what --force says
		out, err := cib.Apply(doc, changes)
		if err != nil {
			return err
		}
		c.keepOwn(&doc.Config, &out.Config)
		doc.Config = out.Config
		return nil
	}); err != nil {
		return err
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return os.WriteFile(origin, data, 0o600)
}

func readShadow(file string) (*cib.Document, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	doc, _, err := cibxml.Read(data)
	if err != nil {
		return nil, coded(exitDataErr, "%s: %w", file, err)
	}
	return doc, nil
}
