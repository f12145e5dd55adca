package cib_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/base/memcap"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
)

// times repeats a text with # as the number, from 1, and @ as the number before.
func times(n int, text string) string {
	var b strings.Builder
	for i := 1; i <= n; i++ {
		b.WriteString(strings.NewReplacer("#", fmt.Sprint(i), "@", fmt.Sprint(i-1)).Replace(text))
	}
	return b.String()
}

const agent = ` class="ocf" provider="heartbeat" type="Dummy"`

func sized(t *testing.T, resources, rest string) *cib.Document {
	t.Helper()
	doc, _, err := cibxml.Read([]byte(`<cib validate-with="pacemaker-3.9"><configuration><crm_config/><nodes><node id="1" uname="a"/></nodes><resources><primitive id="p"` +
		agent + `/>` + resources + `</resources>` + rest + `</configuration><status><node_state id="1" uname="a" in_ccm="true" crmd="online" join="member"/></status></cib>`))
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

func doubling(n int) string {
	return `<constraints><rsc_location id="l0" rsc="p"><rule id="r0" score="1"><expression id="e" attribute="x" operation="not_defined"/></rule></rsc_location>` +
		times(n, `<rsc_location id="l#" rsc="p"><rule id="r#" score="1"><rule id-ref="r@"/><rule id-ref="r@"/></rule></rsc_location>`) + `</constraints>`
}

// allocated returns the bytes that f allocates. Tests that use it are not parallel.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Small documents that stand for huge ones are refused, in little memory.
func TestCheckSize(t *testing.T) {
	if memcap.Rerun(t, 512) {
		return
	}
	pairs := times(2000, `<nvpair id="v#" name="n#" value="1"/>`)
	many := times(1100, `<primitive id="q#"`+agent+`/>`)
	tag := `<tags><tag id="all">` + times(1100, `<obj_ref id="q#"/>`) + `</tag></tags>`
	refs := times(1100, `<resource_ref id="q#"/>`)
	clone := func(id, meta, inner string) string {
		return `<clone id="` + id + `"><meta_attributes id="` + id + `m"><nvpair id="` + id + `n" name="clone-max" value="` + meta + `"/></meta_attributes>` + inner + `</clone>`
	}
	for _, row := range []struct{ name, resources, rest, want string }{
		{"rules that double 10 times", "", doubling(10), ""},
		{"rules that double 60 times", "", doubling(60), "conditions in one rule"},
		{"a rule in itself", "", `<constraints><rsc_location id="l" rsc="p"><rule id="r" score="1"><rule id-ref="r"/><rule id-ref="r"/></rule></rsc_location></constraints>`, "contains itself"},
		{"a set that all borrow", `<primitive id="s"` + agent + `><instance_attributes id="big">` + pairs + `</instance_attributes></primitive>` +
			times(1100, `<primitive id="q#"`+agent+`><instance_attributes id-ref="big"/></primitive>`), "", "settings"},
		{"a text that all borrow", `<primitive id="s"` + agent + `><instance_attributes id="i"><nvpair id="big" name="n" value="` + strings.Repeat("x", 500_000) + `"/></instance_attributes></primitive>` +
			times(300, `<primitive id="q#"`+agent+`><instance_attributes id="i#"><nvpair id-ref="big"/></instance_attributes></primitive>`), "", "settings"},
		{"a template", `<template id="t"` + agent + `><meta_attributes id="big">` + pairs + `</meta_attributes></template>` + times(1100, `<primitive id="q#" template="t"/>`), "", "settings"},
		{"defaults", many, `<rsc_defaults><meta_attributes id="big">` + pairs + `</meta_attributes></rsc_defaults>`, "settings"},
		{"defaults of operations", many, `<op_defaults><meta_attributes id="big">` + pairs + `</meta_attributes></op_defaults>`, "settings"},
		{"what members inherit", `<group id="g"><instance_attributes id="big">` + pairs + `</instance_attributes>` + many + `</group>`, "", "settings"},
		{"operations that all add to", `<primitive id="s"` + agent + `><operations id="big">` + times(1000, `<op id="o#" name="monitor" interval="#s"/>`) + `</operations></primitive>` +
			times(2000, `<primitive id="q#"`+agent+`><operations id-ref="big"><op id="qo#" name="start" interval="0"/></operations></primitive>`), "", "too many resources add"},
		{"a clone of a large group", clone("c", "2000", `<group id="g">`+times(30, `<primitive id="q#"`+agent+`/>`)+`</group>`), "", "instances"},
		{"a huge group", `<group id="g">` + times(2600, `<primitive id="q#"`+agent+`/>`) + `</group>`, "", "pairs within"},
		{"many large clones", times(30, clone("c#", "INFINITY", `<primitive id="q#"`+agent+`/>`)), "", "pairs within"},
		{"many small clones", times(1000, clone("c#", "2", `<primitive id="q#"`+agent+`/>`)), "", ""},
		{"many large bundles", times(20, `<bundle id="b#"><podman image="i" replicas="1000"/></bundle>`), "", "pairs within"},
		{"many bundles", times(1000, `<bundle id="b#"><podman image="i" replicas="20"/></bundle>`), "", "instances"},
		{"a tag after a tag", many, `<constraints><rsc_order id="k"><resource_set id="s1"><resource_ref id="all"/></resource_set><resource_set id="s2"><resource_ref id="all"/></resource_set></rsc_order></constraints>` + tag, "pairs"},
		{"locations of a tag", many, `<constraints>` + times(500, `<rsc_location id="l#" rsc="all" node="a" score="1"/>`) + `</constraints>` + tag, "pairs"},
		{"patterns", many, `<constraints>` + times(500, `<rsc_location id="l#" rsc-pattern="." node="a" score="1"/>`) + `</constraints>`, "pairs"},
		{"a set that keeps apart", many, `<constraints><rsc_colocation id="k" score="-1"><resource_set id="s">` + refs + `</resource_set></rsc_colocation></constraints>`, "pairs"},
		{"a pattern with repetitions", many, `<constraints>` + times(9, `<rsc_location id="l#" rsc-pattern="(q{1,30}){1,30}#" node="a" score="1"/>`) + `</constraints>`, "pairs"},
		{"a pattern with a few", many, `<constraints>` + times(9, `<rsc_location id="l#" rsc-pattern="^q[0-9]{1,3}#" node="a" score="1"/>`) + `</constraints>`, ""},
		{"many remote nodes", times(5001, `<primitive id="r#" class="ocf" provider="pacemaker" type="remote"/>`), "", "an instance and a node"},
		{"remote nodes by a template", `<template id="t" class="ocf" provider="pacemaker" type="remote"/>` + times(5001, `<primitive id="r#" template="t"/>`), "", "an instance and a node"},
		{"many guest nodes", times(5001, `<primitive id="r#"`+agent+`><meta_attributes id="m#"><nvpair id="n#" name="remote-node" value="g#"/></meta_attributes></primitive>`), "", "an instance and a node"},
		{"many replicas that are nodes", times(150, `<bundle id="b#"><podman image="i" replicas="20"/><primitive id="q#"`+agent+`/></bundle>`), "", "an instance and a node"},
		{"1,000 remote nodes with 5,000 resources", times(1000, `<primitive id="r#" class="ocf" provider="pacemaker" type="remote"/>`) + times(5000, `<primitive id="q#"`+agent+`/>`), "", ""},
		{"clones on many remote nodes", times(2000, `<primitive id="r#" class="ocf" provider="pacemaker" type="remote"/>`) + times(7, `<clone id="c#"><primitive id="q#"`+agent+`/></clone>`), "", "pairs within"},
		{"many instances of a group", clone("c", "1000", `<group id="g">`+times(10, `<primitive id="q#"`+agent+`/>`)+`</group>`), "", "pairs within"},
		{"colocations that fan out and in", `<primitive id="q0"` + agent + `/>` + many, `<constraints>` + times(1100, strings.Repeat(`<rsc_colocation id="k#" rsc="q#" with-rsc="q@" score="1"/>`, 3)) + `</constraints>`, "steps along"},
		{"a set of 200 that keeps apart", many, `<constraints><rsc_colocation id="k" score="-1"><resource_set id="s">` + times(200, `<resource_ref id="q#"/>`) + `</resource_set></rsc_colocation></constraints>`, "steps along"},
		{"a set of 32 that keeps apart", many, `<constraints><rsc_colocation id="k" score="-1"><resource_set id="s">` + times(32, `<resource_ref id="q#"/>`) + `</resource_set></rsc_colocation></constraints>`, ""},
		{"a set that stays together", many, `<constraints><rsc_colocation id="k" score="1"><resource_set id="s">` + refs + `</resource_set></rsc_colocation></constraints>`, ""},
		{"a tag with one resource", many, `<constraints><rsc_colocation id="k" rsc="all" with-rsc="p" score="1"/></constraints>` + tag, ""},
		{"colocations of a large group", `<group id="g">` + many + `</group>`, `<constraints>` + times(200, `<rsc_colocation id="k#" rsc="p" with-rsc="g" score="1"/>`) + `</constraints>`, "steps along"},
		{"colocations of large clones", times(2, clone("c#", "2000", `<primitive id="q#"`+agent+`/>`)), `<constraints>` + times(4000, `<rsc_colocation id="k#" rsc="c1" with-rsc="c2" score="1"/>`) + `</constraints>`, "steps along"},
		{"a set in order", many, `<constraints><rsc_order id="k"><resource_set id="s">` + refs + `</resource_set></rsc_order></constraints>`, ""},
	} {
		doc := sized(t, row.resources, row.rest)
		var p *cib.Problem
		if used := allocated(func() { p = cib.CheckSize(doc) }); used > 128<<20 {
			t.Errorf("%s: the check allocated %d bytes", row.name, used)
		}
		if (p == nil) != (row.want == "") || p != nil && !strings.Contains(p.Text, row.want) {
			t.Errorf("%s: CheckSize() = %v, want %q", row.name, p, row.want)
		}
	}
}

// An older version may have stored rules that double. They are resolved and evaluated once each.
func TestResolve_SharedRules(t *testing.T) {
	doc := sized(t, "", doubling(60))
	used := allocated(func() {
		c, err := policy.Read(policy.Input{Document: doc, Now: time.Unix(1700000000, 0), Quorate: true})
		if err != nil || len(c.Locations) != 61 {
			t.Errorf("Read() = %v, want all 61 rules to pass", err)
		}
	})
	if used > 16<<20 {
		t.Errorf("%d bytes were allocated", used)
	}
}

// Each form refuses a text past its limits, in memory that is a small multiple of the text.
func TestLimits_Texts(t *testing.T) {
	if memcap.Rerun(t, 1024) {
		return
	}
	crm := func(text string) error {
		_, errs := cibcrm.Parse(text)
		if len(errs) == 0 {
			return nil
		}
		return errs[0]
	}
	toml := func(text string) error { _, err := cibtoml.Read([]byte(text), cibtoml.Options{}); return err }
	xml := func(text string) error {
		doc, _, err := cibxml.Read([]byte(`<cib><configuration><resources>` + text + `</resources></configuration></cib>`))
		if err == nil && cib.FirstError(doc) != nil {
			err = errors.New(cib.FirstError(doc).Text)
		}
		return err
	}
	for _, row := range []struct {
		read       func(string) error
		text, want string
	}{
		{crm, strings.Repeat("#", 32<<20+1), "at most"},
		{crm, "primitive p Dummy" + strings.Repeat(" a=b", 1<<16), "65536"},
		{toml, strings.Repeat("#", 64<<20+1), "at most"},
		{toml, "a = " + strings.Repeat("[", 100_000), "32"},
		{xml, strings.Repeat("<group>", 100_000), "200"},
		{xml, `<primitive id="p" description="` + strings.Repeat("x", 1<<20+1) + `"/>`, "1048576"},
		{xml, `<primitive id="` + strings.Repeat("x", 257) + `"` + agent + `/>`, "256"},
	} {
		var err error
		used := allocated(func() { err = row.read(row.text) })
		if err == nil || !strings.Contains(err.Error(), row.want) || used > 32<<20+2*uint64(len(row.text)) {
			t.Errorf("%.30q: %.200v after %d bytes were allocated, want %q", row.text, err, used, row.want)
		}
	}
}
