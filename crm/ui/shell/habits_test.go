package shell

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

// agentDir installs OCF agents without parameters of the given PROVIDER/TYPE names.
func (o *offline) agents(names ...string) {
	o.t.Helper()
	for _, name := range names {
		file := filepath.Join(o.env["OCF_ROOT"], "resource.d", name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			o.t.Fatal(err)
		}
		text := `#!/bin/sh
echo '<resource-agent name="x"><parameters><parameter name="listen"><content type="string"/></parameter></parameters><actions/></resource-agent>'
`
		if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
			o.t.Fatal(err)
		}
	}
}

// TestOptionNames sets options by one of their names where the configuration has another: one value is left, and it is the new one.
func TestOptionNames(t *testing.T) {
	t.Parallel()
	for _, names := range [][2]string{{"fencing-enabled", "stonith-enabled"}, {"stonith-enabled", "fencing-enabled"}, {"stop-orphan-resources", "stop-removed-resources"}} {
		o := newOffline(t)
		o.must("configure", "property", names[0]+"=false")
		o.must("configure", "property", names[1]+"=no")
		show := o.must("configure", "show", "type:property")
		if !strings.Contains(show, names[1]+"=no") || strings.Contains(show, names[0]) {
			t.Errorf("%s after %s:\n%s", names[1], names[0], show)
		}
		if got := o.must("configure", "get_property", names[0]); got != "no\n" {
			t.Errorf("get_property %s = %q", names[0], got)
		}
	}
	o := newOffline(t)
	o.must("resource", "meta", "c", "set", "master-max", "2")
	o.must("resource", "meta", "c", "set", "promoted-max", "1")
	if got := o.must("resource", "meta", "c", "show", "master-max"); got != "1\n" {
		t.Errorf("master-max = %q", got)
	}
	o.must("resource", "meta", "c", "delete", "master-max")
	if show := o.must("configure", "show", "c"); strings.Contains(show, "promoted-max") || strings.Contains(show, "master-max") {
		t.Errorf("after the deletion:\n%s", show)
	}
	// Two sets, of which the one that is not changed would count.
	file := filepath.Join(t.TempDir(), "two.crm")
	if err := os.WriteFile(file, []byte("property other: stop-removed-resources=false\nproperty cib-bootstrap-options: stop-orphan-resources=true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	o = newOffline(t)
	code, _, err := o.crm("", "configure", "load", "update", file)
	if code != 0 || !strings.Contains(err, "two names of one option") {
		t.Errorf("load of two values: exit %d, %s", code, err)
	}
	o.must("configure", "property", "stop-orphan-resources=true")
	if got := o.must("configure", "get_property", "stop-orphan-resources"); got != "true\n" {
		t.Errorf("with another set: %q", got)
	}
}

// TestAttributeNames sets attributes whose names cannot stand in an id.
func TestAttributeNames(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	for _, name := range []string{"#health-disk", "a/b", "x y", "größe"} {
		o.must("node", "attribute", "n1", "set", name, "1")
		if got := o.must("node", "attribute", "n1", "show", name); got != "scope=nodes  name="+name+" value=1\n" {
			t.Errorf("show %s = %q", name, got)
		}
	}
	if id := o.document().Config.Nodes[0].Attributes[0].Pairs[0].ID; id != "nodes-1-.health-disk" {
		t.Errorf("id = %q", id)
	}
}

// TestBareAgent finds the provider of an agent that was named without one.
func TestBareAgent(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.agents("heartbeat/Both", "pacemaker/Both", "pacemaker/Only", "zoo/Own", "acme/Own")
	for agent, want := range map[string]string{"Both": "ocf:heartbeat:Both", "Only": "ocf:pacemaker:Only", "ocf:Only": "ocf:pacemaker:Only", "Own": "ocf:acme:Own"} {
		id := "x" + strings.ReplaceAll(agent, ":", "-")
		o.must("configure", "primitive", id, agent)
		if got := o.must("configure", "show", id); !strings.HasPrefix(got, "primitive "+id+" "+strings.TrimPrefix(want, "ocf:heartbeat:")) {
			t.Errorf("%s became %s, want %s", agent, got, want)
		}
	}
	if got := o.must("ra", "info", "Only"); !strings.Contains(got, "ocf:pacemaker:Only") {
		t.Errorf("ra info:\n%s", got)
	}
	o.refusedOffline("there is no agent ocf:heartbeat:None", "configure", "primitive", "y", "None")
	o.refusedOffline("there is no agent ocf:pacemaker:ping", "configure", "primitive", "y", "ping")
}

// TestEmptyDefinition gives texts that define nothing to all that would delete everything.
func TestEmptyDefinition(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	before := o.must("configure", "show")
	dir := t.TempDir()
	for name, text := range map[string]string{"a.toml": "", "b.toml": " \n\t\n", "c.toml": "# nothing yet\n", "d.crm": "", "e.crm": "# nothing\n", "f.xml": "",
		"g.xml": "<cib><configuration/></cib>", "h.toml": "\ufeff", "i.txt": "\r\n"} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		o.refusedOffline("defines nothing", "apply", "--yes", file)
		if strings.HasSuffix(name, ".toml") {
			continue
		}
		o.refusedOffline("defines nothing", "configure", "load", "replace", file)
		o.refusedOffline("defines nothing", "configure", "load", "push", file)
	}
	o.refusedOffline("no statement is left", "configure", "filter", "true")
	if got := o.must("configure", "show"); got != before {
		t.Errorf("the configuration has changed:\n%s", got)
	}
	some := filepath.Join(dir, "some.crm")
	if err := os.WriteFile(some, []byte("property stonith-enabled=false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := o.must("plan", some); !strings.HasPrefix(got, "NO RESOURCE IS LEFT") {
		t.Errorf("plan:\n%s", got)
	}
}

// TestSavedText reads files as editors of other systems save them, and what was copied from a web page.
func TestSavedText(t *testing.T) {
	t.Parallel()
	const text = "primitive x ocf:test:Dummy \\\n\tparams a=1\nprimitive y ocf:test:Dummy\n"
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	wide := func(order binary.AppendByteOrder, mark bool) string {
		var out []byte
		if mark {
			out = order.AppendUint16(out, 0xfeff)
		}
		for _, u := range utf16.Encode([]rune(crlf)) {
			out = order.AppendUint16(out, u)
		}
		return string(out)
	}
	for name, saved := range map[string]string{"plain": text, "crlf": crlf, "mark": "\ufeff" + crlf, "utf-16le": wide(binary.LittleEndian, true), "utf-16be": wide(binary.BigEndian, true),
		"no mark": wide(binary.LittleEndian, false)} {
		o := newOffline(t)
		file := filepath.Join(t.TempDir(), "site.crm")
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		o.must("configure", "load", "update", file)
		if got := o.must("configure", "show", "x", "y"); !strings.Contains(got, "a=1") || !strings.Contains(got, "primitive y") {
			t.Errorf("%s: load made\n%s", name, got)
		}
		o = newOffline(t)
		if code, _, err := o.crm(saved, "configure"); code != 0 {
			t.Errorf("%s on standard input: exit %d, %s", name, code, err)
		}
		if got := o.must("configure", "show", "x"); !strings.Contains(got, "a=1") {
			t.Errorf("%s: input made\n%s", name, got)
		}
	}
	o := newOffline(t)
	o.crm("primitive x\u00a0ocf:test:Dummy params a=\u201cone two\u201d b=\u201810.0.0.1\u2019\u00a0c=3\nlocation l9 x \u2212inf: n1\n", "configure")
	got := o.must("configure", "show", "x", "l9")
	for _, want := range []string{`a="one two"`, "b=10.0.0.1", "c=3", "-inf: n1"} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is missing in\n%s", want, got)
		}
	}
}

// TestCopiedText says what is wrong with a text in another encoding, and with options whose dashes a word processor has joined.
func TestCopiedText(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	file := filepath.Join(t.TempDir(), "latin1.crm")
	if err := os.WriteFile(file, []byte("primitive x ocf:test:Dummy\nprimitive y ocf:test:Dummy params a=caf\xe9\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	o.refusedOffline("line 2, column 40: the text is not UTF-8", "configure", "load", "update", file)
	o.refusedOffline("type --force", "resource", "stop", "d1", "\u2013force")
	o.crm("primitive x ocf:test:Dummy meta target\u2011role=Stopped\n", "configure")
	if got := o.must("configure", "show", "x"); !strings.Contains(got, "target-role=Stopped") {
		t.Error(got)
	}
}

// TestSavedFiles reads definitions under names and with line ends as other systems write them, and names the file that is at fault.
func TestSavedFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	const statements, toml = "property stonith-enabled=false\nprimitive x ocf:test:Dummy\n", "[cluster]\nfencing-enabled = false\n[primitives.x]\nagent = \"ocf:test:Dummy\"\n"
	for _, file := range []string{write("SITE.CRM", statements), write("mac.crm", strings.ReplaceAll(statements, "\n", "\r")), write("mac.toml", strings.ReplaceAll(toml, "\n", "\r")),
		filepath.Dir(write("folder/SITE.TOML", toml))} {
		if got := newOffline(t).must("plan", file); !strings.Contains(got, "+ primitive x") {
			t.Errorf("%s:\n%s", file, got)
		}
	}
	newOffline(t).refusedOffline("latin.toml: the text is not UTF-8", "plan", write("latin.toml", "# gr\xfc\xdfe\n"+toml))
}

// TestQuotedWords takes off the quotes that programs put around words once more.
func TestQuotedWords(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.must("configure", "property", `$id="cib-bootstrap-options"`, "no-quorum-policy=freeze")
	o.must("configure", "primitive", `"x"`, "ocf:test:Dummy", "params", `a="1"`, "b='2'", `c=say "hi"`, `d={"k":"v"}`)
	if sets := o.document().Config.Properties; len(sets) != 1 {
		t.Errorf("there are %d sets of properties", len(sets))
	}
	got := o.must("configure", "show", "x")
	for _, want := range []string{"a=1", "b=2", `c="say \"hi\""`, `d="{\"k\":\"v\"}"`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is missing in\n%s", want, got)
		}
	}
}

// TestShowSeveral joins filters as the field's shell does: any of them, but for those behind "and".
func TestShowSeveral(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	for args, want := range map[string]string{"type:group type:location": "g l", "type:group l": "g l", "l type:group": "g l", "type:primitive and d1": "d1",
		"d1 d2 and type:group": "", "type:location or type:clone": "c l", "d1 g and type:primitive l": "d1 l"} {
		var got []string
		for _, line := range strings.Split(o.must(append([]string{"configure", "show"}, strings.Fields(args)...)...), "\n") {
			if words := strings.Fields(line); len(words) > 1 && !strings.HasPrefix(line, "\t") {
				got = append(got, words[1])
			}
		}
		slices.Sort(got)
		if strings.Join(got, " ") != want {
			t.Errorf("show %s = %v, want %s", args, got, want)
		}
	}
}

// TestBatch_Missing goes on after the deletion of what is not there; another error ends a script, which says what was not run.
func TestBatch_Missing(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	code, _, err := o.crm("delete old d2 older\nprimitive new ocf:test:Dummy\n", "configure")
	if code != 1 || !strings.Contains(err, "object old does not exist") || !strings.Contains(err, "object older does not exist") {
		t.Errorf("exit %d, %s", code, err)
	}
	if got := o.must("configure", "show"); !strings.Contains(got, "primitive new") || strings.Contains(got, "primitive d2") {
		t.Errorf("the script made\n%s", got)
	}
	// One command does the same: a script cleans up what a former run may have left.
	if code, _, _ := o.crm("", "configure", "delete", "old", "new"); code != 1 || strings.Contains(o.must("configure", "show"), "primitive new") {
		t.Errorf("delete old new: exit %d, and what is there stays", code)
	}
	code, _, err = o.crm("primitive first ocf:test:Dummy\nbogus\n# a comment\nprimitive second ocf:test:Dummy\ncommit\n", "configure")
	if code != 1 || !strings.Contains(err, "Lines 4 to 5 were not run") {
		t.Errorf("exit %d, %s", code, err)
	}
	if got := o.must("configure", "show"); strings.Contains(got, "first") || strings.Contains(got, "second") {
		t.Errorf("a broken script made\n%s", got)
	}
}

// TestOtherWords answers the commands of pcs with those here, and offers no command that does the opposite or harm.
func TestOtherWords(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	for args, want := range map[string]string{"node unstandby n1": "crm node online", "node unmaintenance n1": "crm node ready", "resource delete d1": "crm configure delete",
		"resource disable d1": "crm resource stop", "cluster setup x": "crm cluster init", "constraint location x": "crm configure location", "stonith fence n1": "crm node fence",
		"stonith confirm n1": `"crm node clearstate NODE"`, "stonith": "primitive NAME stonith:AGENT params ...\"", "tag create t d1": `"crm configure tag ID: OBJECT ..."`,
		"resource op add d1 monitor interval=3s": "configure monitor", "resource op defaults timeout=3s": "configure op_defaults", "resource op remove d1 monitor": "configure edit",
		"constraint order d1 then d2": "configure order ID", "alert create path=/x": "configure alert", "acl enable": "enable-acl=true", "config backup f": "configure save"} {
		o.refusedOffline(want, strings.Fields(args)...)
	}
	for _, args := range []string{"resource unstart d1", "node unfence n1", "cluster steup", "node delet2x n1"} {
		code, _, err := o.crm("", strings.Fields(args)...)
		if code == 0 || strings.Contains(err, "did you mean") {
			t.Errorf("crm %s: exit %d, %s", args, code, err)
		}
	}
	o.refusedOffline(`did you mean "status"`, "resource", "statsu")
	o.refusedOffline("leave them out", "configure", "primitive x Dummy")
	o.must("configure", "primitive", "s1", "ocf:test:Dummy")
	o.must("configure", "primitive", "s2", "ocf:test:Dummy")
	o.must("configure", "colocation", "sets", "inf:", "( s1 s2 )", "d1")
	o.must("configure", "order", "turns", "Mandatory:", "[ s1", "s2 ]", "d1")
	o.must("configure", "location", "homes", "{ s1 s2 }", "100:", "n1")
	if got := o.must("configure", "show", "sets", "turns", "homes"); !strings.Contains(got, "( s1 s2 ) d1") || !strings.Contains(got, "[ s1 s2 ] d1") || !strings.Contains(got, "{ s1 s2 } 100: n1") {
		t.Error(got)
	}
	// Commands of other levels, where the level was forgotten or not left.
	for args, want := range map[string]string{"primitive x Dummy": `there is "crm configure primitive"`, "move d1 n1": `there is "crm resource move"`,
		"resource configure": `there is "crm configure"`, "configure standby n1": `there is "crm node standby"`, "unheard": `"crm help" lists`} {
		o.refusedOffline(want, strings.Fields(args)...)
	}
}

// TestResourceParam_Checked refuses what "configure primitive" would refuse.
func TestResourceParam_Checked(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.agents("heartbeat/Web")
	o.must("configure", "primitive", "web", "Web")
	o.refusedOffline(`did you mean "listen"`, "resource", "param", "web", "set", "listne", "1")
	o.refusedOffline("target-role", "resource", "meta", "web", "set", "target-role", "Sometimes")
	o.must("resource", "param", "web", "set", "listen", "1")
	o.must("-F", "resource", "param", "web", "set", "listne", "1")
	o.must("resource", "param", "web", "delete", "listne")
}

// TestTags_AsResources starts, stops and leaves alone what has a tag.
func TestTags_AsResources(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.must("configure", "primitive", "t1", "ocf:test:Dummy")
	o.must("configure", "primitive", "t2", "ocf:test:Dummy")
	o.must("configure", "group", "tg", "t2")
	o.must("configure", "tag", "web", "t1", "tg", "n1")
	o.must("resource", "stop", "web")
	o.must("resource", "unmanage", "web")
	o.must("resource", "maintenance", "web", "on")
	for id, want := range map[string]string{"t1": "target-role=Stopped is-managed=false maintenance=true", "tg": "target-role=Stopped is-managed=false maintenance=true"} {
		if got := o.must("configure", "show", id); !strings.Contains(got, want) {
			t.Errorf("%s: %s", id, got)
		}
	}
	o.must("configure", "tag", "nodes", "n1")
	o.refusedOffline("no resource has the tag nodes", "resource", "stop", "nodes")
	o.refusedOffline("t1 is not promotable", "resource", "promote", "web")
}

// TestContainer_SaysForAll sets on a group what a member says otherwise.
func TestContainer_SaysForAll(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.must("configure", "primitive", "m1", "ocf:test:Dummy")
	o.must("configure", "group", "mg", "m1")
	for _, pair := range [][3]string{{"start", "stop", "target-role"}, {"manage", "unmanage", "is-managed"}, {"unmanage", "manage", "is-managed"}} {
		o.must("resource", pair[0], "m1")
		o.must("resource", pair[1], "mg")
		if got := o.must("configure", "show", "m1"); strings.Contains(got, pair[2]) {
			t.Errorf("%s mg after %s m1: %s", pair[1], pair[0], got)
		}
	}
}

// TestSeveralNodes_Marked names several nodes at once: all are marked, or none.
func TestSeveralNodes_Marked(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.must("node", "standby", "n1", "n2")
	o.refusedOffline("node n9 is not in the cluster", "node", "online", "n1", "n9")
	for _, n := range []string{"n1", "n2"} {
		if got := o.must("node", "attribute", n, "show", "standby"); !strings.Contains(got, "value=on") {
			t.Errorf("%s: %s", n, got)
		}
	}
	o.must("node", "online", "n1", "n2")
	o.must("node", "maintenance", "n1", "n2")
	o.must("node", "ready", "n2", "n1")
}

// TestRelated_Agent lists the resources of an agent.
func TestRelated_Agent(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.agents("heartbeat/Own")
	o.must("configure", "primitive", "r1", "Own")
	for _, agent := range []string{"Own", "ocf:heartbeat:Own"} {
		if got := o.must("configure", "show", "related:"+agent); !strings.HasPrefix(got, "primitive r1 Own") {
			t.Errorf("related:%s: %s", agent, got)
		}
	}
	o.refusedOffline("did you mean ocf:heartbeat:Own?", "configure", "primitive", "r2", "ocf:acme:Own")
}

// What is stored and will not do what it looks like is told by the command that stores it.
func TestStored_NotAsItLooks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ words, want string }{
		{"resource param w set listen \u201880\u2019", "typographic quotes"},
		{"resource param w set listen 80\r", "line end of Windows"},
		{"resource param w set listen 8\u200b0", "U+200B"},
		{"configure primitive x ocf:test:Web params listen=80\u00a0a=b", "no-break space"},
		{"configure property other: batch-limit=2", "batch-limit=1 counts"},
		{"configure schema pacemaker-99.9", "is no schema"},
	} {
		o := newOffline(t)
		o.agents("test/Web")
		o.must("configure", "primitive", "w", "ocf:test:Web")
		o.must("configure", "property", "batch-limit=1")
		if _, _, errs := o.crm("", strings.Split(c.words, " ")...); !strings.Contains(errs, c.want) {
			t.Errorf("%q says %q, want %q", c.words, errs, c.want)
		}
	}
}

func TestConstraints_OfGroupAndClone(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.crm("primitive m ocf:test:Dummy\ngroup mg m\nclone mc mg\nlocation outer mc 5: n1\n", "configure")
	if got := o.must("resource", "constraints", "m"); got != "location outer mc 5: n1\n" {
		t.Errorf("constraints of a member: %q", got)
	}
}
