package shell

import (
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/crm/cib/cibcrm"
)

// replaceItems takes the statements of text instead of those of items: what is missing is deleted.
func (w *workArea) replaceItems(items []cibcrm.Item, text string) error {
	list, errs := cibcrm.Parse(text)
	if len(errs) > 0 {
		return &errorList{errs}
	}
	if len(list) == 0 && len(items) > 0 {
		return hint(errors.New("no statement is left: nothing was changed"), "\"delete ID ...\" deletes objects, \"erase\" all of them")
	}
	kept := make(map[string]bool)
	for _, st := range list {
		kept[st.ID] = true
		if st.XML != "" {
			inner, err := cibcrm.ParseXML(st.XML)
			if err != nil {
				return fmt.Errorf("line %d: %w", st.Line, orCode("bad-text", err))
			}
			for _, x := range inner {
				kept[x.ID] = true
			}
		}
		// The text says all of a set: what is not in it goes.
		st.Replace()
	}
	var gone []string
	for _, it := range items {
		if !kept[it.ID] {
			if it.ID == "" {
				it.ID = it.Keyword
			}
			gone = append(gone, it.ID)
		}
	}
	if len(gone) > 0 {
		if err := w.ed.Delete(gone...); err != nil {
			return err
		}
	}
	return w.applyAll(list)
}

func itemText(items []cibcrm.Item) string {
	var b strings.Builder
	for _, it := range items {
		b.WriteString(it.Text + "\n")
	}
	return b.String()
}

// joinLines puts every statement on one line.
func joinLines(text string) string {
	return strings.NewReplacer(" \\\n\t", " ", " \\\n", " ").Replace(text)
}

func (s *Shell) cmdEdit(c *call) error {
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	items, err := s.filterItems(w, c.args, cibcrm.PrintOptions{})
	if err != nil {
		return err
	}
	text := itemText(items)
	for before := text; ; {
		after, err := s.runEditor(c.ctx, text)
		if err != nil {
			return err
		}
		if after == before {
			return nil
		}
		err = s.edit(c.ctx, func(w *workArea) error { return w.replaceItems(items, after) })
		if err == nil || !s.interactive {
			return err
		}
		s.fail(err)
		if !s.confirm("Edit it again?") {
			return failf("not-stored", "nothing was changed")
		}
		text = after
	}
}

func (s *Shell) cmdFilter(c *call) error {
	if err := c.want(1, -1); err != nil {
		return err
	}
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	items, err := s.filterItems(w, c.args[1:], cibcrm.PrintOptions{})
	if err != nil {
		return err
	}
	// One line a statement: programs work line by line.
	text := joinLines(itemText(items))
	after, err := s.runFilter(c.ctx, c.args[0], text)
	if err != nil || after == text {
		return err
	}
	return s.edit(c.ctx, func(w *workArea) error { return w.replaceItems(items, after) })
}
