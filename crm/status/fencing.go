package status

import (
	"cmp"
	"strings"
	"time"
)

// FencingState says how far a fencing is.
type FencingState uint8

// States of fencings.
const (
	FencingPending FencingState = iota
	FencingDone
	FencingFailed
)

var fencingWords = [...]string{"pending", "success", "failed"}

// String returns the state as the XML form has it.
func (s FencingState) String() string { return fencingWords[s] }

// FencingEvent is one fencing that is under way or over.
type FencingEvent struct {
	Target, Action string // node; reboot, off, on
	State          FencingState
	By             string    // node that carried it out; "" = not known, or nobody
	Client         string    // who asked for it
	Origin         string    // node on which it was asked for
	Detail         string    // why it failed
	Completed      time.Time // zero while it is under way
	Confirmed      bool      // nothing has switched the target: an administrator has said that it is off
	LaterBy        string    // of a failure: who has succeeded with the same action since; "" = nobody
}

// delegate is who has carried a fencing out, in Pacemaker's words.
func (e *FencingEvent) delegate() string {
	if e.Confirmed {
		return "a human"
	}
	return e.By
}

// FencingForm says how a fencing is put into a line.
type FencingForm struct {
	Detail bool // with named fields, and not as a sentence
	Whole  bool // it is part of the whole history, and so not called the last one
	Zone   *time.Location
}

// Line words a fencing as crm_mon and stonith_admin do.
func (e *FencingEvent) Line(form FencingForm) string {
	action := cmp.Or(map[string]string{"off": "turning off", "on": "unfencing"}[e.Action], e.Action)
	state := [...]string{"pending", "successful", "failed"}[e.State]
	some := func(before, value, after string) string {
		if value == "" {
			return ""
		}
		return before + value + after
	}
	var by, when string
	if e.State != FencingPending {
		by = e.delegate()
		when = strings.Replace(e.Completed.In(form.Zone).Format("2006-01-02 15:04:05 Z07:00"), " Z", "Z", 1)
	}
	completed, last := "completed", ""
	if !form.Whole {
		completed, last = "last-"+state, "last "
	}
	state += some(" (", e.Detail, ")")
	text := action + " of " + e.Target
	if form.Detail {
		text += " " + state + ": " + some("delegate=", by, ", ") + "client=" + e.Client + some(", origin=", e.Origin, "") + some(", "+completed+"='", when, "'")
	} else {
		text += some(" by ", by, "") + " for " + e.Client + some("@", e.Origin, "") + " " + last + state + some(" at ", when, "")
	}
	return text + some(" (a later attempt from ", e.LaterBy, " succeeded)")
}

// fencing writes fencings: what failed, and then what is under way, or with FencingAll all others.
func (p *printer) fencing() {
	p.fencings("Failed Fencing Actions", func(e FencingEvent) bool { return e.State == FencingFailed })
	if p.o.FencingAll {
		p.fencings("Fencing History", func(e FencingEvent) bool { return e.State != FencingFailed })
		return
	}
	p.fencings("Pending Fencing Actions", func(e FencingEvent) bool { return e.State == FencingPending })
}

func (p *printer) fencings(title string, want func(FencingEvent) bool) {
	began := false
	for _, e := range p.o.Fencing {
		if !want(e) || p.o.Only.Nodes != nil && !p.o.Only.Nodes[e.Target] {
			continue
		}
		if !began {
			p.section(title)
			began = true
		}
		p.item(1, e.Line(FencingForm{Detail: p.o.Detail, Whole: p.o.FencingAll, Zone: p.c.Now.Location()}))
	}
}
