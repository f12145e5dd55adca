package shell

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

func (s *Shell) cmdFencingHistory(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	list := st.Fencing
	if len(c.args) == 1 {
		list = slices.DeleteFunc(slices.Clone(list), func(f command.FencingRecord) bool { return !strings.EqualFold(f.Target, c.args[0]) })
		if len(list) == 0 && st.Node(c.args[0]) == nil && st.Document.Config.RemoteNode(c.args[0]) == nil {
			return notFound("no node is called %q, and none of that name was fenced", c.args[0])
		}
	}
	if c.json {
		return s.printJSON(viewFencing(list))
	}
	for i := range list {
		s.printf("%s %s\n", time.UnixMilli(list[i].Ended).Format(time.DateTime), fencingText(&list[i]))
		if len(c.args) == 1 {
			s.printf("%s", evidenceText(&list[i]))
		}
	}
	return nil
}

// evidenceText tells what is known of a fencing beside its result.
func evidenceText(f *command.FencingRecord) string {
	var b strings.Builder
	if !f.Confirmed() {
		asked := "the cluster"
		if f.Actor != "" {
			asked = f.Actor
		}
		fmt.Fprintf(&b, "  asked for by: %s", asked)
		if f.ID.Transition > 0 && f.ID.Term > 0 {
			fmt.Fprintf(&b, " (crm explain %s --at %d.%d)", f.Target, f.ID.Term, f.ID.Transition)
		}
		b.WriteByte('\n')
	}
	e := f.Evidence
	if e == nil {
		return b.String()
	}
	for _, c := range e.Contact {
		heard := "not since " + f.By + " was started"
		if c.Heard != 0 {
			heard = time.UnixMilli(c.Heard).Format("2006-01-02 15:04:05.000")
		}
		fmt.Fprintf(&b, "  heard last by %s on link %s: %s\n", f.By, c.Link, heard)
	}
	for i, part := range [][]string{e.Transcript, e.Last} {
		if len(part) > 0 {
			fmt.Fprintf(&b, "  %s:\n    %s\n", [...]string{"what the devices did (UTC)", "what " + f.Target + " had recorded last"}[i], strings.Join(part, "\n    "))
		}
	}
	return b.String()
}

// evidenceView is Evidence for programs.
type evidenceView struct {
	Contact     []contactView `json:"contact,omitempty"`
	Transcript  []string      `json:"transcript,omitempty"`
	LastRecords []string      `json:"last_records,omitempty"`
}

type contactView struct {
	Link  string    `json:"link"`
	Heard time.Time `json:"heard,omitzero"`
}

func viewEvidence(e *command.Evidence) *evidenceView {
	if e == nil {
		return nil
	}
	v := &evidenceView{Transcript: e.Transcript, LastRecords: e.Last}
	for _, c := range e.Contact {
		view := contactView{Link: c.Link}
		if c.Heard != 0 {
			view.Heard = time.UnixMilli(c.Heard).UTC()
		}
		v.Contact = append(v.Contact, view)
	}
	return v
}
