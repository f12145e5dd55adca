package shell

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/security"
	"github.com/quorate/quorate/crm/store/command"
)

// maxLinted bounds the lines that the text has for one rule; JSON has all.
const maxLinted = 10

func lintRow() *row {
	return &row{name: "lint", json: true, args: "[FILE|FOLDER] [--strict] [--ignore RULE]...", example: "crm lint site.toml --ignore one-link", run: (*Shell).cmdLint,
		help: "list settings that are allowed and unwise, each with its severity, why it matters and what fixes it; exit code 1 for severity high, with --strict for any"}
}

func (s *Shell) cmdLint(c *call) error {
	var file string
	var ignored []string
	strict := false
	for i := 0; i < len(c.args); i++ {
		switch name, value, has := strings.Cut(c.args[i], "="); {
		case c.args[i] == "--strict":
			strict = true
		case name == "--ignore":
			if !has && i+1 < len(c.args) {
				i++
				value = c.args[i]
			}
			if ignored = append(ignored, value); !slices.Contains(security.LintRules(), value) {
				return c.usage("--ignore names one of %s", strings.Join(security.LintRules(), ", "))
			}
		case file != "" || strings.HasPrefix(name, "--"):
			return c.usage("%q is not known", c.args[i])
		default:
			file = c.args[i]
		}
	}
	st, err := s.toLint(c.ctx, file)
	if err != nil {
		return err
	}
	list := slices.DeleteFunc(security.Lint(&security.Facts{State: st, Now: time.Now(), Metadata: s.metadataOf(c.ctx)}), func(w security.Weakness) bool { return slices.Contains(ignored, w.Rule) })
	var failed []string
	for _, w := range list {
		if strict || w.Severity == security.High {
			failed = append(failed, w.Rule)
		}
		if c.json {
			continue
		}
		if len(w.Wrong) > maxLinted {
			w.Wrong = append(w.Wrong[:maxLinted], fmt.Sprintf("and %d more", len(w.Wrong)-maxLinted))
		}
		s.printf("%-6s %s\n", w.Severity, w.Rule)
		s.printWrong(w.Wrong, w.Why, w.Mend)
	}
	if c.json {
		err = s.printJSON(list)
	} else if len(list) == 0 {
		s.printf("No weak setting was found.\n")
	}
	if err == nil && len(failed) > 0 {
		err = coded(codeWeak, fmt.Errorf("weak settings: %s", strings.Join(failed, ", ")), "--ignore RULE accepts one that is meant")
	}
	return err
}

// toLint reads a file, or else the configuration in use with the stored secrets.
func (s *Shell) toLint(ctx context.Context, file string) (*command.State, error) {
	if file != "" {
		d, err := s.readConfig(ctx, file)
		st := &command.State{Document: d.Document}
		if d.TieBreaker != nil {
			st.TieBreaker = command.SetTieBreaker(d.TieBreaker).TieBreaker.Settings
		}
		return st, err
	}
	snap, err := s.load(ctx)
	if err != nil {
		return nil, err
	}
	st := &command.State{Document: snap.Doc}
	if snap.State != nil {
		st.Secrets, st.TieBreaker = snap.State.Secrets, snap.State.TieBreaker
	}
	return st, nil
}
