package shell

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/plain"
	"github.com/quorate/quorate/crm/store/command"
)

// watchTime is how long one request waits for news.
const watchTime = 20 * time.Second

// watch shows the status again whenever something has changed, until it is interrupted.
func (s *Shell) watch(c *call, r *statusRequest) error {
	cl, err := s.live()
	if err != nil {
		return err
	}
	screen := s.cfg.Terminal && r.output == "text"
	var before *command.State
	var changed []string
	shown := false
	var pages *pager // of crm top, which scrolls where the status is shortened
	if screen && r.top {
		ctx, quit := context.WithCancel(c.ctx)
		defer quit()
		c = &call{ctx: ctx, cmd: c.cmd}
		pages = &pager{out: s.out, size: windowSize}
		if s.colours() {
			pages.colour = colouredStatus
		}
		defer s.printf("\n")
		defer pages.listen(s.cfg.In, quit)()
	}
	// broken says on the screen what went wrong, and has it tried again: the daemon may be restarting.
	broken := func(err error) error {
		err = explain(err)
		if !screen || !shown {
			return err
		}
		before = nil
		// In reverse, over the first lines: what is below them stays to be read.
		old := wrap("WHAT YOU SEE MAY BE OLD: "+plain.Line(strings.TrimSpace(err.Error())), r.width, 0)
		if pages != nil {
			err = pages.warn(strings.ReplaceAll(old, "\n", " "))
		} else {
			_, err = fmt.Fprintf(s.out, "\x1b[H\x1b[7m\x1b[2K%s\x1b[0m\n", strings.ReplaceAll(old, "\n", "\n\x1b[2K"))
		}
		if err != nil {
			return err
		}
		select {
		case <-c.ctx.Done():
		case <-time.After(time.Second):
		}
		return nil
	}
	for c.ctx.Err() == nil {
		var after uint64
		if before != nil {
			after = before.Index
		}
		st, err := cl.Wait(c.ctx, after, watchTime)
		if c.ctx.Err() != nil {
			return nil
		}
		if err != nil {
			if err := broken(err); err != nil {
				return err
			}
			continue
		}
		if before != nil && st.Index == after {
			if !screen {
				continue
			}
		} else if before != nil {
			for _, e := range api.Diff(before, st) {
				changed = append(changed, time.Now().Format(time.TimeOnly)+" "+plain.Line(e.Text))
			}
			changed = changed[max(0, len(changed)-shownChanges):]
		}
		before = st
		if !screen {
			if err := s.showStatus(c.ctx, r); err != nil {
				return err
			}
			continue
		}
		width, height := windowSize()
		r.width = width
		var text bytes.Buffer
		out, errs := s.out, s.err
		s.out, s.err = &text, &text
		err = s.showStatus(c.ctx, r)
		s.out, s.err = out, errs
		if err != nil {
			if err := broken(err); err != nil {
				return err
			}
			continue
		}
		shown = true
		layout := time.DateTime
		if width < 50 {
			layout = time.TimeOnly
		}
		head := "Updated " + time.Now().Format(layout) + "; Ctrl-C ends it"
		var news []string
		for _, l := range changed {
			news = append(news, strings.Split(wrap(l, width, len(time.TimeOnly)+1), "\n")...)
		}
		lines := strings.Split(strings.TrimRight(text.String(), "\n"), "\n")
		if pages != nil {
			if len(news) > 0 {
				lines = slices.Concat(lines, []string{"", "Changed:"}, news)
			}
			if err := pages.show(lines, time.Now().Format(time.TimeOnly)); err != nil {
				return err
			}
			continue
		}
		lines = fitScreen(head, wrapLines(lines, width), news, width, height-1)
		page := strings.Join(lines, "\n")
		if s.colours() {
			page = colouredStatus(page)
		}
		if _, err := io.WriteString(s.out, "\x1b[H\x1b[2J"+page+"\n"); err != nil {
			return err
		}
	}
	return nil
}

// shownChanges is how many of the newest changes stand below the status.
const shownChanges = 3

// fitScreen puts the head, the status and what changed last on a screen of so many lines. What does not fit is taken out where it
// says least: lines of the lists of resources, operations and the history, while what is wrong stays.
func fitScreen(head string, status, changed []string, width, height int) []string {
	rows := func(list []string) (n int) {
		for _, l := range list {
			n += 1 + max(0, len([]rune(l))-1)/max(width, 1)
		}
		return n
	}
	tail := changed
	if len(tail) > 0 {
		tail = append([]string{"", "Changed:"}, tail...)
	}
	room := height - rows([]string{head, ""}) - rows(tail)
	if rows(status) > room {
		status = shorten(status, func(l []string) bool { return rows(l) <= room })
	}
	if rows(status) > room {
		room += rows(tail)
		tail = nil
	}
	// What is wrong stands at the top, so the end goes.
	if rows(status) > room {
		for len(status) > 1 && rows(status)+1 > room {
			status = status[:len(status)-1]
		}
		status = append(slices.Clip(status), "... a larger window has room for more")
	}
	return append(append([]string{head, ""}, status...), tail...)
}

// wrapLines breaks long lines between words. What follows is indented more than the line.
func wrapLines(lines []string, width int) (out []string) {
	for _, line := range lines {
		indent := len(line) - len(strings.TrimLeft(line, " *"))
		out = append(out, strings.Split(wrap(line, width, min(indent+2, width/2)), "\n")...)
	}
	return out
}

// longSections are those that give way first.
var longSections = []string{"Fencing History", "Operations:", "Node Attributes:", "Migration Summary:", "Full List of Resources:", "Active Resources:", "Node List:"}

func shorten(lines []string, fits func([]string) bool) []string {
	for _, title := range longSections {
		start := -1
		for i, l := range lines {
			if strings.HasPrefix(l, title) {
				start = i + 1
			}
		}
		if start < 0 {
			continue
		}
		end := start
		for end < len(lines) && lines[end] != "" {
			end++
		}
		for cut := 1; cut <= end-start; cut++ {
			out := append(append([]string{}, lines[:end-cut]...), fmt.Sprintf("  ... %d more lines: a larger window has room for them", cut))
			out = append(out, lines[end:]...)
			if fits(out) {
				return out
			}
			if cut == end-start {
				lines = out
			}
		}
	}
	return lines
}

// statePatterns are the words for states in the status, and their colours.
var statePatterns = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\b(UNCLEAN|OFFLINE|FAILED|DOWN|BLOCKED|WITHOUT quorum|NO RESOURCE|DISABLED|MAINTENANCE MODE|OFF|WARNING|Failed Resource Actions|LOCKED|ORPHANED|standby|maintenance|unmanaged|pending|Stopped|waits|Online|Started|Promoted|Unpromoted|ACT|WAIT|LOOK)\b`)
})

// colouredStatus marks states: red needs a look, yellow is on purpose or will pass, green is well.
func colouredStatus(text string) string {
	return statePatterns().ReplaceAllStringFunc(text, func(word string) string {
		switch word {
		case "Online", "Started", "Promoted", "Unpromoted":
			return "\x1b[32m" + word + colourEnd
		case "standby", "maintenance", "unmanaged", "pending", "Stopped", "waits", "MAINTENANCE MODE", "WARNING", "WAIT":
			return "\x1b[33m" + word + colourEnd
		}
		if word == "LOOK" {
			return "\x1b[36m" + word + colourEnd
		}
		return "\x1b[31m" + word + colourEnd
	})
}
