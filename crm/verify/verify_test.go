package verify

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
)

// document makes a document from crm statements.
func document(t *testing.T, text string) *cib.Document {
	t.Helper()
	list, errs := cibcrm.Parse(text)
	if len(errs) > 0 {
		t.Fatal(errs[0])
	}
	doc := &cib.Document{}
	e := cibcrm.NewEditor(&doc.Config)
	for _, st := range list {
		if err := e.Apply(st, cibcrm.Update); err != nil {
			t.Fatal(err)
		}
	}
	return doc
}

// metadata knows one agent of each kind of answer.
func metadata(agent string) (*agents.Metadata, error) {
	switch agent {
	case "ocf:test:Known":
		return &agents.Metadata{
			Parameters: []agents.Parameter{{Name: "ip", Required: true, Unique: true}, {Name: "pin", Private: true}, {Name: "state"}},
			Actions:    []agents.ActionInfo{{Name: "start", Timeout: 20 * time.Second}, {Name: "monitor", Timeout: 10 * time.Second}},
		}, nil
	case "ocf:test:Broken":
		return nil, errors.New("meta-data ended with 1")
	case "ocf:test:Knwon":
		return nil, &NoAgentError{Near: "ocf:test:Known"}
	case "lsb:x":
		return nil, ErrNoMetadata
	}
	return nil, ErrNoAgent
}

const off = "property stonith-enabled=false\n"

func TestProblems(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, text string
		want       []string
	}{
		{"fine", off + "primitive a ocf:test:Known params ip=1 op start timeout=20s interval=0 op monitor interval=10s timeout=10s", nil},
		{"watchdogs that say their own time", "property fencing-watchdog-timeout=-1\nprimitive a lsb:x", nil},
		{"no fencing", "primitive a lsb:x", []string{"error: cluster properties: there are resources and no fencing device: none of them would be started; define a device (primitive NAME stonith:AGENT ...), or accept the risk with \"property fencing-enabled=false\""}},
		{"unknown agent", off + "primitive a ocf:test:None", []string{"error: primitive a: there is no agent ocf:test:None; \"crm ra list ocf\" lists those of this node"}},
		{"unknown agent with a neighbour", off + "primitive a ocf:test:Knwon", []string{"error: primitive a: there is no agent ocf:test:Knwon; did you mean ocf:test:Known? \"crm ra list ocf\" lists those of this node"}},
		{"agent of an image", off + "primitive a ocf:test:None\nbundle b podman image=i network control-port=3122 primitive a", []string{
			"warning: primitive a: this node has no agent ocf:test:None, so the parameters are not checked; the image of its bundle must have it"}},
		{"agent of a guest", off + "primitive a ocf:test:None\nprimitive vm lsb:x meta remote-node=g", []string{
			"warning: primitive a: this node has no agent ocf:test:None, so the parameters are not checked; that is right if it is to run on remote nodes or guests only"}},
		{"misspelt agent beside a guest", off + "primitive a ocf:test:Knwon\nprimitive vm lsb:x meta remote-node=g", []string{
			"error: primitive a: there is no agent ocf:test:Knwon; did you mean ocf:test:Known? \"crm ra list ocf\" lists those of this node"}},
		{"unknown fence agent", off + "primitive a stonith:fence_none", []string{"error: primitive a: there is no agent stonith:fence_none; \"crm ra list stonith\" lists those of this node"}},
		{"template of units", off + "primitive a systemd:x@", []string{"error: primitive a: systemd:x@ is a template of units, which cannot be started; name an instance of the template: systemd:x@NAME"}},
		{"unknown operation", off + "primitive a ocf:test:Known params ip=1 op monitr interval=10s op notify interval=0", []string{"warning: primitive a: agent ocf:test:Known has no operation \"monitr\"; did you mean \"monitor\"?"}},
		{"misspelt option of an operation", off + "primitive a ocf:test:Known params ip=1 op monitor interval=10s timout=5s OCF_CHECK_LEVEL=10",
			[]string{"warning: primitive a: timout has no effect on the operation monitor; did you mean \"timeout\"?"}},
		{"older property, misspelt", off + "property stonith-enabeld=true\nprimitive a lsb:x", []string{"warning: cluster properties: unknown property \"stonith-enabeld\" has no effect; did you mean stonith-enabled?"}},
		{"broken agent", off + "primitive a ocf:test:Broken", []string{"warning: primitive a: the parameters are not checked: meta-data ended with 1"}},
		{"role without meaning", off + "role ops allow frobnicate allow operator allow resource:*\nrole monitor allow admin", []string{
			"error: acl-role ops: there is nothing to allow that is called \"frobnicate\"; docs/operating/roles.md and \"crm acl show\" have the names",
			"warning: acl-role monitor: it takes the place of the shipped role monitor for everybody who has that; give it another name, unless that is what you want"}},
		{"no metadata", off + "primitive a lsb:x params anything=1", nil},
		{"unknown parameter", off + "primitive a ocf:test:Known params ip=1 stat=2", []string{"error: primitive a: agent ocf:test:Known has no parameter \"stat\"; did you mean \"state\"?"}},
		{"missing parameter", off + "primitive a ocf:test:Known params state=2", []string{"error: primitive a: agent ocf:test:Known needs the parameter ip"}},
		{"parameter of the template", off + "rsc_template t ocf:test:Known params ip=1\nprimitive a @t", nil},
		{"same value", off + "primitive a ocf:test:Known params ip=1\nprimitive b ocf:test:Known params ip=1", []string{
			"error: primitive a: primitive b has the same ip=1, which agent Known allows only once"}},
		{"monitor without an interval", off + "primitive a ocf:test:Known params ip=1 op monitor timeout=10s", []string{
			"warning: primitive a: its monitor has no interval and is not repeated: its failure would not be noticed; write \"op monitor interval=10s\""}},
		{"monitor for the first look beside another", off + "primitive a ocf:test:Known params ip=1 op monitor interval=0 timeout=20s op monitor interval=10s", nil},
		{"short timeout", off + "primitive a ocf:test:Known params ip=1 op start timeout=5s interval=0", []string{"warning: primitive a: the timeout 5s of start is shorter than the 20s that the agent advises"}},
		{"private by metadata", off + "primitive a ocf:test:Known params ip=1 pin=1234", []string{"warning: primitive a: the value of pin is a password or key and stands in the open; \"crm secret adopt\" seals it; or put it into a file that only root may read, and write pin=ref:file:/etc/quorate/secrets/NAME"}},
		{"private by name", off + "primitive a lsb:x params password=x", []string{"warning: primitive a: the value of password is a password or key and stands in the open; \"crm secret adopt\" seals it; or put it into a file that only root may read, and write password=ref:file:/etc/quorate/secrets/NAME"}},
		{"private and kept elsewhere", off + "primitive a ocf:test:Known params ip=1 pin=ref:file:/x", nil},
		{"inside of a clone", off + "primitive a lsb:x\nprimitive b lsb:x\nclone c a\norder o b a", []string{"error: order o: a is inside of clone c and has many instances; name c instead"}},
		{"moved inside of a clone", off + "node n\nprimitive a lsb:x\nclone c a\nlocation cli-prefer-a a inf: n", nil},
		{"place inside of a clone", off + "node n\nprimitive a lsb:x\nclone c a\nlocation l a 1: n", []string{"error: location l: a is inside of clone c and has many instances; name c instead"}},
		{"a role that gives nothing", off + "role looker read xpath:/cib\nacl_target joe looker\nacl_target anna looker operator\nacl_target nobody operator", []string{
			"warning: role looker: its permissions to read and write are not applied: they allow nobody anything; set enable-acl=true, or allow what the role is for: \"crm acl show\"",
			"warning: acl_target joe: it has no effect: the role looker is one of this cluster's own, and allows nothing; \"crm acl show looker\" lists what the role allows",
			"warning: acl_target nobody: it has no effect: the kernel gives its number to users of containers, too, whoever they are, so it has no rights, whatever its roles are; give the role to another user"}},
		{"target-role", off + "primitive a lsb:x meta target-role=Up\nprimitive b lsb:x meta target-role=\"#default\"", []string{
			"error: primitive a: target-role=\"Up\": expected one of Stopped, Started, Unpromoted, Promoted; until then the default counts"}},
		{"number of a resource", off + "rsc_defaults resource-stickiness=much", []string{"error: rsc_defaults: resource-stickiness=\"much\": expected a whole number, INFINITY or -INFINITY; until then the default counts"}},
		{"nothing promotable", off + "primitive a lsb:x meta target-role=Promoted", []string{"error: primitive a: target-role=Promoted is for promotable clones only; write Started, or make it a clone with meta promotable=true"}},
		{"name of no file", off + "primitive Grün lsb:x\ngroup Büro Grün", []string{"error: primitive Grün: it could not run: the name is that of files, too, so it has letters from A to Z, digits, _, . and - only, and 128 at most; give it another name"}},
		{"old group", off + "primitive a lsb:x\ngroup g a meta ordered=false", []string{"error: group g: ordered=false of groups is not supported any more; use an order or a colocation with a set of resources instead of a group"}},
		{"no reference", off + "primitive a lsb:x params x=ref:nosuch:y", []string{"error: primitive a: the value of x begins with \"ref:\" and is no reference to a secret; the form is ref:KIND:NAME, where KIND is one of file, env, exec, credential, store, vault, consul, dns"}},
		{"value of a property", off + "property batch-limit=many", []string{"error: cluster properties: batch-limit=\"many\": expected a whole number; until then the default counts"}},
		{"ticket without fencing", off + "primitive a lsb:x\nrsc_ticket k t: a loss-policy=fence", []string{"error: ticket k: loss-policy=fence cannot be met: fencing is off"}},
		{"duplicate monitors", off + "primitive a lsb:x op monitor interval=10s op monitor interval=10s timeout=3s", []string{"warning: primitive a: there are two operations monitor with interval 10s; the first counts; remove one of them"}},
	} {
		var got []string
		for _, p := range Problems(Input{After: document(t, c.text), Metadata: metadata}) {
			if !strings.Contains(p.Text, "fencing is off: when") {
				got = append(got, p.Severity.String()+": "+p.String())
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: Problems() =\n%s\nwant\n%s", c.name, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

// TestProblems_Before checks what counts as new: warnings that were there are silent, errors never are, and agents
// are asked about changed resources only.
func TestProblems_Before(t *testing.T) {
	t.Parallel()
	const start = off + "primitive a ocf:test:None\nprimitive w lsb:x op monitor interval=10s op monitor interval=10s timeout=3s\n"
	before := document(t, start)
	after := document(t, start+"primitive b ocf:test:Known params ip=1\nprimitive c lsb:x\nclone d c\norder o b c")
	asked := map[string]int{}
	var got []string
	for _, p := range Problems(Input{Before: before, After: after, Metadata: func(agent string) (*agents.Metadata, error) {
		asked[agent]++
		return metadata(agent)
	}}) {
		got = append(got, p.String())
	}
	want := []string{"order o: c is inside of clone d and has many instances; name d instead"}
	if !slices.Equal(got, want) {
		t.Errorf("Problems() = %q, want %q", got, want)
	}
	if fmt.Sprint(asked) != "map[lsb:x:1 ocf:test:Known:1]" {
		t.Errorf("asked = %v", asked)
	}
	// The times of operations are judged where they change: the field's crm_verify says nothing of them.
	slip := document(t, off+"primitive a lsb:x op monitor interval=10x\nprimitive b lsb:x op monitor interval=10s timeout=1x")
	for _, p := range Problems(Input{Before: document(t, off), After: slip}) {
		if p.Severity != cib.Error && p.Where != cib.PropertiesPlace {
			t.Errorf("in a change: %s", p)
		}
	}
	if got := Problems(Input{After: slip}); cib.HasErrors(got) {
		t.Errorf("in what is there: %v", got)
	}
	if got := Problems(Input{Before: after, After: after}); len(got) != 1 || got[0].Severity != cib.Error {
		t.Errorf("Problems() of no change = %v, want the error that stands", got)
	}
}
