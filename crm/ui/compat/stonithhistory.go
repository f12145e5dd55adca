package compat

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/base/plain"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// history shows the fencings of a node, or of all. As text and without --verbose that is only the last one that succeeded.
func (o *stonithOptions) history(c *cluster) error {
	events, err := c.fencings()
	if err != nil {
		return err
	}
	events = slices.DeleteFunc(events, func(e status.FencingEvent) bool { return o.argument != "*" && !strings.EqualFold(e.Target, o.argument) })
	if o.cleanup {
		if events, err = o.cleanUp(c, events); err != nil {
			return err
		}
	}
	switch {
	case o.xml != nil:
		return o.historyXML(c, events)
	case o.cleanup && !o.quiet:
		o.printf("cleaning up fencing-history for node %s\n", o.argument)
		return nil
	}
	if o.quiet || !o.f.io.verbose {
		events = slices.DeleteFunc(events, func(e status.FencingEvent) bool { return e.State != status.FencingDone })
		events = events[:min(len(events), 1)]
	}
	for _, e := range events {
		if o.quiet {
			o.printf("%d\n", e.Completed.Unix())
		} else {
			o.printf("%s\n", plain.Line(e.Line(status.FencingForm{Detail: true, Whole: o.f.io.verbose, Zone: time.Local})))
		}
	}
	if !o.quiet {
		o.printf("%d %s found\n", len(events), map[bool]string{true: "event", false: "events"}[len(events) == 1])
	}
	return nil
}

// cleanUp has the tools leave out the fencings that are over from now on, and returns those that are not.
func (o *stonithOptions) cleanUp(c *cluster, events []status.FencingEvent) ([]status.FencingEvent, error) {
	left := slices.DeleteFunc(slices.Clone(events), func(e status.FencingEvent) bool { return e.State != status.FencingPending })
	if _, unknown := findNode(c.doc, o.argument); unknown != nil && o.argument != "*" && len(events) == 0 {
		o.warn("stonith_admin: warning: there is no node %s, and no fencing of one", o.argument)
	}
	if len(left) == len(events) {
		return left, nil
	}
	e := &command.Entry{Kind: command.KindFencingCleanup, FencingCleanup: &command.FencingCleanup{Node: strings.TrimPrefix(o.argument, "*")}}
	if err := c.state.CheckLevel(e); err != nil {
		return nil, &codeError{exitUnimplemented, err}
	}
	return left, c.propose(e)
}

// historyXML writes fencings, without --verbose the newest of each target, action and state.
func (o *stonithOptions) historyXML(c *cluster, all []status.FencingEvent) error {
	v, err := c.view()
	if err != nil {
		return err
	}
	var events []status.FencingEvent
	seen := make(map[string]bool)
	for _, e := range all {
		if key := e.Target + "/" + e.Action + "/" + e.State.String(); o.f.io.verbose || !seen[key] {
			seen[key] = true
			events = append(events, e)
		}
	}
	o.xml.Raw(status.XML(v, status.Options{Depth: o.xml.Depth(), NoNodes: true, NoResources: true, Fencing: events, FencingAll: true}))
	return nil
}
