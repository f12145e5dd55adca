package server

import (
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Permissions judge a change by its XML, so at no feature level may anything be added that XML does not show.
func TestPropose_WhatXMLCannotHold(t *testing.T) {
	for _, level := range []uint32{command.Level3, command.Level4} {
		f := newFixture(t)
		f.state.Feature, f.state.Document.Config.Targets = level, nil
		code, text := f.edit(acl.Identity{}, false, func(c *cib.Configuration) { c.Nodes[0].Extra = []cib.Attr{{Name: "a <", Value: "x"}} })
		if code != http.StatusUnprocessableEntity || !strings.Contains(text, "cannot be the name of an attribute") {
			t.Errorf("level %d: %d %s", level, code, text)
		}
	}
}
