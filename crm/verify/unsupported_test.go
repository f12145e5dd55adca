package verify

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

func TestCheckChanges(t *testing.T) {
	t.Parallel()
	read := func(resources string) *cib.Document {
		doc, _, err := cibxml.Read([]byte(`<cib validate-with="pacemaker-3.9"><configuration><resources>` + resources + `</resources></configuration></cib>`))
		if err != nil {
			t.Fatal(err)
		}
		return doc
	}
	const (
		dummy  = `<primitive id="d" class="ocf" provider="heartbeat" type="Dummy"/>`
		remote = `<primitive id="r" class="ocf" provider="pacemaker" type="remote"/>`
		guest  = `<primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain"><meta_attributes id="m">` +
			`<nvpair id="n" name="remote-node" value="g"/></meta_attributes></primitive>`
		user = `<primitive id="u" template="t"/>`
	)
	template := func(agent string) string {
		return `<template id="t" class="ocf" provider="pacemaker" type="` + agent + `"/>`
	}
	bundle := func(inner string) string { return `<bundle id="b"><podman image="i"/>` + inner + `</bundle>` }
	for _, c := range []struct{ name, before, after, want string }{
		{"remote", "", remote, "remote nodes"},
		{"guest in a group", dummy, `<group id="x">` + dummy + guest + `</group>`, "guest nodes"},
		{"controld in a clone", "", `<clone id="c"><primitive id="dlm" class="ocf" provider="pacemaker" type="controld"/></clone>`, "NFS"},
		{"primitive for a bundle", bundle(""), bundle(dummy), "a bundle with a primitive"},
		{"use of a template", template("remote"), template("remote") + user, "primitive u"},
		{"change of a template", template("Dummy") + user, template("remote") + user, "primitive u"},
		{"second one beside a stored one", remote, remote + strings.Replace(remote, `"r"`, `"r2"`, 1), "primitive r2"},
		{"bundle alone", "", bundle(""), ""},
		{"edit of a stored one", remote, strings.Replace(remote, "/>", ` description="x"/>`, 1) + dummy, ""},
		{"rename of a stored guest", guest, strings.Replace(guest, `"vm"`, `"vm2"`, 1), ""},
		{"removal", remote + guest, "", ""},
	} {
		before, after := read(c.before), read(c.after)
		err := CheckChanges(before, cib.Diff(before, after))
		var refused *UnsupportedError
		if c.want == "" && err != nil || c.want != "" && (!errors.As(err, &refused) || len(refused.Problems) != 1 || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: CheckChanges() = %v, want %q", c.name, err, c.want)
		}
		if c.want != "" && CheckNew(after) == nil {
			t.Errorf("%s: CheckNew() = nil, want a refusal", c.name)
		}
	}
}
