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
		resources, constraints, _ := strings.Cut(resources, "|")
		doc, _, err := cibxml.Read([]byte(`<cib validate-with="pacemaker-3.9"><configuration><resources>` + resources + `</resources><constraints>` +
			constraints + `</constraints></configuration></cib>`))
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
	named := func(id string) string { return strings.Replace(dummy, `"d"`, `"`+id+`"`, 1) }
	const placed = `|<rsc_location id="l" rsc="b" node="r" score="100"/>`
	for _, c := range []struct {
		name, before, after, want string
		upgrading                 bool
	}{
		{"remote", "", remote, "", false},
		{"guest and bundle", "", guest + bundle(dummy), "", false},
		{"remote during an upgrade", "", remote, "a remote node cannot run before", true},
		{"guest in a group", dummy, `<group id="x">` + dummy + guest + `</group>`, "a guest node", true},
		{"primitive for a bundle", bundle(""), bundle(dummy), "a bundle with a primitive", true},
		{"second one beside a stored one", remote, remote + strings.Replace(remote, `"r"`, `"r2"`, 1), "primitive r2", true},
		{"bundle alone", "", bundle(""), "", true},
		{"edit of a stored one", remote, strings.Replace(remote, "/>", ` description="x"/>`, 1) + dummy, "", true},
		{"rename of a stored guest", guest, strings.Replace(guest, `"vm"`, `"vm2"`, 1), "", true},
		{"removal", remote + guest, "", "", true},
		{"controld in a clone", "", `<clone id="c"><primitive id="dlm" class="ocf" provider="pacemaker" type="controld"/></clone>`, "NFS", false},
		{"connection in a group", remote, `<group id="x">` + dummy + remote + `</group>`, `add "node r:remote"`, false},
		{"use of a template", template("remote"), template("remote") + user, "primitive u", false},
		{"change of a template", template("Dummy") + user, template("remote") + user, "primitive u", false},
		{"bundle on a remote node", remote + bundle(dummy), remote + bundle(dummy) + placed, "cannot run on a remote node", false},
		{"promotion in its own container", bundle(dummy), bundle(dummy) + strings.Replace(placed, `node="r"`, `node="b-0" role="Promoted"`, 1), "", false},
		{"name of a bundle's node", bundle(dummy), bundle(dummy) + named("b-0"), "b-0 is taken", false},
		{"name of a container", named("b-podman-0"), bundle(dummy) + named("b-podman-0"), "b-podman-0 is taken", false},
		{"name of no replica", bundle(dummy), bundle(dummy) + named("b-1"), "", false},
		{"name of a guest", guest, guest + `<group id="g">` + dummy + `</group>`, "g is taken", false},
		{"guest and remote node of one name", guest, guest + strings.Replace(remote, `"r"`, `"G"`, 1), "G is taken", false},
		{"bundle without a primitive there", remote + bundle(""), remote + bundle("") + placed, "", false},
	} {
		before, after := read(c.before), read(c.after)
		err := CheckChanges(before, cib.Diff(before, after), !c.upgrading)
		var refused *UnsupportedError
		if c.want == "" && err != nil || c.want != "" && (!errors.As(err, &refused) || len(refused.Problems) != 1 || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: CheckChanges() = %v, want %q", c.name, err, c.want)
		}
		if refused := CheckNew(after) != nil; refused != (c.want != "" && !c.upgrading) {
			t.Errorf("%s: CheckNew() refuses: %v", c.name, refused)
		}
	}
}

func TestCheckChanges_NameOfRemoteNode(t *testing.T) {
	t.Parallel()
	with := func(nodes []cib.Node, resources ...*cib.Resource) *cib.Document {
		return &cib.Document{Config: cib.Configuration{Nodes: nodes, Resources: resources}}
	}
	connection := &cib.Resource{Kind: cib.Primitive, ID: "r", Class: "ocf", Provider: "pacemaker", Type: "remote"}
	member, entry := []cib.Node{{ID: "1", Name: "r"}}, []cib.Node{{ID: "r", Name: "r", Type: "remote"}}
	for _, c := range []struct {
		name          string
		before, after *cib.Document
		refused       bool
	}{
		{"its entry", with(nil, connection), with(entry, connection), false},
		{"an entry without the type", with(nil, connection), with(member, connection), true},
		{"a connection named like a member", with(member), with(member, connection), true},
	} {
		if err := CheckChanges(c.before, cib.Diff(c.before, c.after), true); (err != nil) != c.refused {
			t.Errorf("%s: CheckChanges() = %v", c.name, err)
		}
	}
}
