package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/crm/cib/xmltree"
)

// TestDifferences makes patches between trees that chance has made, and applies them: the second tree comes out.
func TestDifferences(t *testing.T) {
	t.Parallel()
	names := []string{"group", "primitive", "meta"}
	var grow func(t *rapid.T, depth int, ids map[string]bool) *xmltree.Element
	grow = func(t *rapid.T, depth int, ids map[string]bool) *xmltree.Element {
		e := &xmltree.Element{Name: rapid.SampledFrom(names).Draw(t, "name")}
		id := rapid.SampledFrom([]string{"a", "b", "c", "d", "e", "f", "g", "h"}).Draw(t, "id")
		if ids[id] {
			return nil
		}
		ids[id] = true
		e.Set("id", id)
		if rapid.Bool().Draw(t, "has value") {
			e.Set("value", rapid.SampledFrom([]string{"1", "2", `"<&>`}).Draw(t, "value"))
		}
		for range rapid.IntRange(0, 3-depth).Draw(t, "children") {
			if c := grow(t, depth+1, ids); c != nil {
				e.Add(c)
			}
		}
		return e
	}
	tree := func(t *rapid.T) *xmltree.Element {
		root, list := &xmltree.Element{Name: "cib"}, &xmltree.Element{Name: "resources"}
		root.Add(list)
		ids := make(map[string]bool)
		for range rapid.IntRange(0, 5).Draw(t, "objects") {
			if c := grow(t, 0, ids); c != nil {
				list.Add(c)
			}
		}
		return root
	}
	rapid.Check(t, func(t *rapid.T) {
		a, b := tree(t), tree(t)
		diff := differences(a, b, true)
		if diff == nil {
			if a.String() != b.String() {
				t.Fatalf("no difference between\n%s\n%s", a, b)
			}
			return
		}
		again, err := xmltree.Parse([]byte(diff.String()))
		if err != nil {
			t.Fatal(err)
		}
		if err := applyPatch(a, again, nil); err != nil {
			t.Fatalf("%v\n%s", err, diff)
		}
		if got, want := sortedAttributes(a), sortedAttributes(b); got != want {
			t.Fatalf("the patch\n%s\nmade\n%s, want\n%s", diff, got, want)
		}
	})
}

// sortedAttributes prints a tree in which the order of attributes says nothing.
func sortedAttributes(e *xmltree.Element) string {
	c := e.Copy()
	c.Each(func(x *xmltree.Element) bool {
		value, has := x.Attr("value")
		id, hadID := x.Attr("id")
		x.Attrs = nil
		if hadID {
			x.Set("id", id)
		}
		if has {
			x.Set("value", value)
		}
		return true
	})
	return c.String()
}

// TestCrmDiff compares two files, applies the difference to the document, and refuses it the second time.
func TestCrmDiff(t *testing.T) {
	dir := t.TempDir()
	old, now, patch := filepath.Join(dir, "old.xml"), filepath.Join(dir, "new.xml"), filepath.Join(dir, "patch.xml")
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const before = `<cib admin_epoch="0" epoch="3" num_updates="0"><configuration><crm_config/><nodes/><resources><primitive id="a" class="ocf" provider="x" type="y"/></resources><constraints/></configuration><status/></cib>`
	after := strings.Replace(strings.Replace(before, `epoch="3"`, `epoch="4"`, 1), `</resources>`, `<primitive id="b" class="ocf" provider="x" type="y"/></resources>`, 1)
	write(old, before)
	write(now, after)
	t.Setenv("CIB_file", old)
	code, out, errs := runTool(t, "crm_diff -o "+old+" -n "+now)
	if code != 1 || !strings.Contains(out, `<change operation="create" path="/cib/configuration/resources" position="1">`) {
		t.Fatalf("crm_diff: exit %d, %s%s", code, out, errs)
	}
	write(patch, out)
	if code, out, _ := runTool(t, "crm_diff -o "+old+" -n "+old); code != 0 || out != "" {
		t.Errorf("no difference: exit %d, %s", code, out)
	}
	if code, out, _ := runTool(t, "crm_diff -o "+old+" -p "+patch); code != 0 || !strings.Contains(out, `id="b"`) {
		t.Errorf("crm_diff --patch: exit %d, %s", code, out)
	}
	if code, _, errs := runTool(t, "cibadmin --patch -x "+patch); code != 0 {
		t.Errorf("cibadmin --patch: exit %d, %s", code, errs)
	}
	if _, out, _ := runTool(t, "cibadmin -Q"); !strings.Contains(out, `id="b"`) || !strings.Contains(out, `epoch="4"`) {
		t.Errorf("after the patch:\n%s", out)
	}
	if code, _, _ := runTool(t, "cibadmin --patch -x "+patch); code != exitOld {
		t.Errorf("the patch again: exit %d, want %d", code, exitOld)
	}
	// As Pacemaker 2.1.5 prints them for the same text.
	write(old, "<cib epoch=\"1\">\n <a b=\"&lt;\"/></cib>")
	if _, out, _ := runTool(t, "cibadmin --md5-sum -x "+old); out != "53180874beb10d99a53f1456e73eb3a6\n" {
		t.Errorf("md5-sum: %s", out)
	}
}

// TestCrmShadow tries a change in a copy, and commits it.
func TestCrmShadow(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "cib.xml")
	if err := os.WriteFile(file, []byte(toolsDoc), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("CIB_file", file)
	t.Setenv("CIB_shadow_dir", dir)
	t.Setenv("CIB_shadow", "")
	step := func(line string, want int) string {
		t.Helper()
		code, out, errs := runTool(t, line)
		if code != want {
			t.Fatalf("%s: exit %d, want %d: %s", line, code, want, errs)
		}
		return out
	}
	step("crm_shadow -w", 105)
	step("crm_shadow --batch --create try", 0)
	step("crm_shadow --batch --create try", 73)
	step("crm_attribute -n dc-deadtime -v 30s", 0)
	t.Setenv("CIB_shadow", "try")
	if out := step("crm_shadow --diff", 0); out != "" {
		t.Errorf("nothing was changed in the shadow, and the difference is %s", out)
	}
	step("crm_attribute -n cluster-delay -v 61s", 0)
	if out := step("crm_shadow --diff", 1); !strings.Contains(out, "61s") {
		t.Errorf("diff:\n%s", out)
	}
	t.Setenv("CIB_shadow", "")
	step("crm_attribute -n cluster-delay -G", 105)
	step("crm_shadow --commit try", 64)
	step("crm_shadow --commit try --force", 0)
	if out := step("crm_attribute -n cluster-delay -G -q", 0); out != "61s\n" {
		t.Errorf("after the commit: %s", out)
	}
	// What was deleted on both sides is no obstacle.
	step(`cibadmin -C -o resources -X '<primitive id="new" class="ocf" provider="heartbeat" type="Dummy"/>'`, 0)
	step("crm_shadow --batch --force --create try", 0)
	t.Setenv("CIB_shadow", "try")
	step(`cibadmin -D -X '<primitive id="new"/>'`, 0)
	t.Setenv("CIB_shadow", "")
	step(`cibadmin -D -X '<primitive id="new"/>'`, 0)
	step("crm_shadow --commit try --force", 0)
	step("crm_shadow -b --delete try --force", 0)
	step("crm_shadow -b --switch try", 105)
}
