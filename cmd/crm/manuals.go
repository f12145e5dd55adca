package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/ui/compat"
	"github.com/quorate/quorate/crm/ui/shell"
)

// manuals writes the manual pages into a folder: crm from its tables, the tools under Pacemaker's names from their help. "make
// build" calls it as "crm --manuals FOLDER".
func manuals(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var page bytes.Buffer
	if err := shell.Manual(&page, version.Version); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "crm.8"), page.Bytes(), 0o644); err != nil {
		return err
	}
	for _, name := range compat.Names() {
		tool, _ := compat.Lookup(name)
		var out, errs bytes.Buffer
		if code := tool(compat.IO{In: strings.NewReader(""), Out: &out, Err: &errs}, []string{"--help"}); code != 0 {
			return fmt.Errorf("%s --help ends with %d: %s", name, code, errs.String())
		}
		summary, rest, _ := strings.Cut(out.String(), "\n")
		summary = strings.TrimPrefix(summary, name+": ")
		if err := write(dir, name, summary, rest, "A tool of Pacemaker's that Quorate answers as: crm under another name. crm(8) does the same and more."); err != nil {
			return err
		}
	}
	return nil
}

// write makes a page around the help text of a program, which is laid out already.
func write(dir, name, summary, help, more string) error {
	roff := func(text string) string {
		text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`).Replace(text)
		var b strings.Builder
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, ".") {
				b.WriteString(`\&`)
			}
			b.WriteString(line)
		}
		return b.String()
	}
	page := fmt.Sprintf(".TH %s 8 \"\" \"Quorate %s\"\n.SH NAME\n%s \\- %s\n.SH DESCRIPTION\n%s\n.PP\n.nf\n%s\n.fi\n.SH SEE ALSO\ncrm(8), quorated(8)\n",
		strings.ToUpper(roff(name)), roff(version.Version), roff(name), roff(summary), roff(more), roff(strings.Trim(help, "\n")))
	return os.WriteFile(filepath.Join(dir, name+".8"), []byte(page), 0o644)
}
