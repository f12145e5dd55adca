package migrate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
)

// History compares the decisions of both managers on the scheduler inputs that Pacemaker has saved. That tests the
// policy, and neither agents nor timing nor fencing.
type History struct {
	// Same counts the inputs with equal actions. Idle are those among them on which neither does anything.
	Same int `json:"same"`
	Idle int `json:"idle"`
	// From and To are the times of the oldest and the newest input.
	From        time.Time    `json:"from,omitzero"`
	To          time.Time    `json:"to,omitzero"`
	Differences []Difference `json:"differences,omitempty"`
	// Skipped says for each input that was not compared why not.
	Skipped []string `json:"skipped,omitempty"`
}

// Difference is an input on which the managers do not agree.
type Difference struct {
	Input         string    `json:"input"`
	Time          time.Time `json:"time"`
	OnlyPacemaker []string  `json:"only_pacemaker,omitempty"`
	OnlyQuorate   []string  `json:"only_quorate,omitempty"`
	// Why has Quorate's reasons.
	Why []string `json:"why,omitempty"`
}

var inputName = regexp.MustCompile(`^pe-(input|warn|error)-\d+(\.bz2|\.raw)?$`)

// History has each node compare the inputs of its time as DC. They hold passwords, and do not leave their node.
func (c *Cluster) History(ctx context.Context) *History {
	all := &History{}
	replies, errs := c.on(ctx, c.names(), &request{Op: opHistory})
	for i, name := range c.names() {
		if errs[i] != nil {
			all.Skipped = append(all.Skipped, errs[i].Error())
			continue
		}
		h := replies[i].History
		all.Same, all.Idle = all.Same+h.Same, all.Idle+h.Idle
		all.covers(h.From)
		all.covers(h.To)
		for _, d := range h.Differences {
			d.Input = name + ":" + d.Input
			all.Differences = append(all.Differences, d)
		}
		for _, text := range h.Skipped {
			all.Skipped = append(all.Skipped, name+":"+text)
		}
	}
	return all
}

func ownHistory(ctx context.Context) (*History, error) {
	entries, err := os.ReadDir(inputsDir)
	if err != nil {
		return nil, err
	}
	h := &History{}
	for _, e := range entries {
		if !inputName.MatchString(e.Name()) {
			continue
		}
		name := filepath.Join(inputsDir, e.Name())
		data, err := bounded.ReadFile(name, maxCIB)
		if err == nil {
			err = h.compare(ctx, name, data, simulate)
		}
		h.skip(name, err)
	}
	return h, ctx.Err()
}

func (h *History) skip(name string, err error) {
	if err != nil {
		h.Skipped = append(h.Skipped, fmt.Sprintf("%s: %v", name, err))
	}
}

func (h *History) covers(t time.Time) {
	if !t.IsZero() && (h.From.IsZero() || t.Before(h.From)) {
		h.From = t
	}
	if t.After(h.To) {
		h.To = t
	}
}

// compare adds one input, which may be compressed. theirs is Pacemaker's scheduler.
func (h *History) compare(ctx context.Context, name string, data []byte, theirs func(context.Context, []byte) ([]action, error)) (err error) {
	if data, err = cib.Unpack(data, maxCIB); err != nil {
		return err
	}
	doc, _, err := cibxml.Read(data)
	if err != nil {
		return err
	}
	seconds, err := strconv.ParseInt(doc.Head.ExecutionDate, 10, 64)
	if err != nil || seconds <= 0 || seconds >= 1<<37 {
		return errors.New("it does not say when it was decided on")
	}
	in := policy.Input{Document: doc, Now: time.Unix(seconds, 0).UTC(), Quorate: cib.IsTrue(doc.Head.HaveQuorum), Sanitized: true}
	wanted, err := theirs(ctx, data)
	if err != nil {
		return err
	}
	own, reasons, err := decide(in)
	if err != nil {
		return err
	}
	h.covers(in.Now)
	pacemaker, quorate := actionSet(wanted), actionSet(own)
	d := Difference{Input: name, Time: in.Now, OnlyPacemaker: lacking(pacemaker, quorate), OnlyQuorate: lacking(quorate, pacemaker), Why: reasons}
	if len(d.OnlyPacemaker)+len(d.OnlyQuorate) == 0 {
		h.Same++
		if len(wanted) == 0 {
			h.Idle++
		}
		return nil
	}
	in.AsPacemaker = true
	if alike, _, err := decide(in); err == nil && slices.Equal(lacking(actionSet(alike), nil), lacking(pacemaker, nil)) {
		d.Why = append(d.Why, "Quorate differs here on purpose: see docs/policy/actions.md, 9.5")
	}
	h.Differences = append(h.Differences, d)
	return nil
}

func actionSet(list []action) map[string]bool {
	set := map[string]bool{}
	for _, a := range list {
		set[strings.TrimSpace(a.String())] = true
	}
	return set
}
