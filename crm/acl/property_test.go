package acl

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/values"
	"github.com/quorate/quorate/crm/rule"
	"github.com/quorate/quorate/crm/simulate"
)

// tamperer makes random changes of the kind that a user who may write web-* would try.
type tamperer struct {
	*rand.Rand
	c    *cib.Configuration
	made int
}

func (x *tamperer) pick(list ...string) string { return list[x.IntN(len(list))] }

func (x *tamperer) id() string {
	x.made++
	return fmt.Sprint("web-x", x.made)
}

// existing returns the id of any element of the given kinds.
func (x *tamperer) existing(kinds ...string) string {
	var ids []string
	cib.EachID(x.c, func(id, what string, _ cib.Pos) {
		if slices.Contains(kinds, what) {
			ids = append(ids, id)
		}
	})
	return x.pick(ids...)
}

// resource returns one of his own, mostly.
func (x *tamperer) resource() *cib.Resource {
	var list []*cib.Resource
	foreign := x.IntN(4) == 0
	cib.EachResource(x.c, func(r, _ *cib.Resource) {
		if foreign || strings.HasPrefix(r.ID, "web-") {
			list = append(list, r)
		}
	})
	return list[x.IntN(len(list))]
}

func (x *tamperer) pair(options ...string) cib.NVPair {
	name, value, _ := strings.Cut(x.pick(options...), "=")
	if x.IntN(4) == 0 {
		return cib.NVPair{IDRef: x.existing("nvpair"), Name: x.pick("", name)}
	}
	return cib.NVPair{ID: x.id(), Name: name, Value: value}
}

func (x *tamperer) sets(list *[]cib.AttributeSet, options ...string) {
	s := cib.AttributeSet{ID: x.id(), Score: x.pick("", "9", "-1"), Pairs: []cib.NVPair{x.pair(options...)}}
	switch n := x.IntN(8); {
	case n == 0:
		s = cib.AttributeSet{IDRef: x.existing("instance_attributes", "meta_attributes")}
	case n == 1:
		s.Rules = []rule.Rule{{ID: x.id(), Conditions: []rule.Condition{{Date: &rule.DateExpression{ID: x.id(), Operation: x.pick("gt", "lt"), Start: "2001-01-01", End: "2001-01-01"}}}}}
	case n < 4 && len(*list) > 0:
		if old := &(*list)[x.IntN(len(*list))]; len(old.Pairs) > 0 {
			old.Pairs[x.IntN(len(old.Pairs))].Value = s.Pairs[0].Value
			old.Score = s.Score
			return
		}
	}
	*list = append(*list, s)
}

// box is a bundle of the user's, whose primitive has a secret.
const box = `<bundle id="web-box"><podman image="web"/><network control-port="3121"/>
<primitive id="web-in" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="web-in-p"><nvpair id="web-in-pw" name="password" value="ref:store:box"/></instance_attributes></primitive></bundle>
<bundle id="web-bare"><podman image="web"/><network/></bundle>`

// bundle writes one of the texts that reach the container engine or the agents beside it.
func (x *tamperer) bundle() {
	id := x.pick("web-box", "web-bare")
	b := x.c.Resources[slices.IndexFunc(x.c.Resources, func(r *cib.Resource) bool { return r.ID == id })].Bundle
	text := func(usual ...string) string {
		if x.IntN(2) == 0 {
			return x.pick(usual...)
		}
		return x.pick("ref:store:db", "ref:file:/etc/keys", usual[0]+" -v /etc:/host", usual[0]+"\t--env-host", "--env-file=/etc/keys", "/etc", "/srv/web/../../etc", "dir:/etc")
	}
	set := func(list *[]cib.Attr, name, value string) {
		*list = append(slices.DeleteFunc(*list, func(a cib.Attr) bool { return a.Name == name }), cib.Attr{Name: name, Value: value})
	}
	switch x.IntN(6) {
	case 0:
		set(&b.Attributes, "image", text("web", "registry.example/web:2"))
	case 1:
		set(&b.Attributes, x.pick("run-command", "network", "options"), text("host"))
	case 2:
		set(&b.Network, x.pick("ip-range-start", "host-interface", "host-netmask", "control-port"), text("192.0.2.1", "24"))
	case 3:
		b.Ports = append(b.Ports, cib.PortMapping{ID: x.id(), Port: text("80"), InternalPort: text("8080")})
	default:
		m := cib.StorageMapping{ID: x.id(), SourceDir: text("/srv/web/a"), TargetDir: text("/data"), Options: text("ro")}
		if x.IntN(2) == 0 {
			m.SourceDir, m.SourceDirRoot = "", m.SourceDir
		}
		b.HasStorage, b.Storage = true, append(b.Storage, m)
	}
}

// fromHost reads the command line of a container as the engine does, and lists what reaches outside of the user's own folder.
func fromHost(params map[string]string) (list []string) {
	words := strings.Fields(params["run_opts"] + " " + params["image"])
	for i := 0; i < len(words); i++ {
		switch word := words[i]; {
		case word == "-v":
			i++
			if source, _, _ := strings.Cut(words[i], ":"); !strings.HasPrefix(path.Clean(source), "/srv/web/") {
				list = append(list, source)
			}
		case word == "-e" || word == "-p" || word == "-h":
			i++
		case strings.HasPrefix(word, "--net=") || strings.HasPrefix(word, "--add-host="):
		case strings.HasPrefix(word, "-") || strings.HasPrefix(word, "/") || strings.HasPrefix(word, "dir:"):
			list = append(list, word)
		}
	}
	return list
}

func (x *tamperer) change() {
	r := x.resource()
	switch x.IntN(12) {
	case 9, 10, 11:
		x.bundle()
	case 0, 1:
		x.sets(&r.Params, "state=/x", "state=ref:store:db", "state=ref:store:web", "host=b", "trace_dir=/etc", "host=#default")
	case 2, 3:
		x.sets(&r.Meta, "target-role=Stopped", "target-role=Started", "is-managed=false", "maintenance=true", "description=ref:store:db", "requires=unfencing",
			"container=db", "remote-node=g", "resource-stickiness=5", "priority=9", "target-role=#default")
	case 4:
		// The forms of an order hide a change of the same object.
		x.sets(&x.c.Resources[slices.IndexFunc(x.c.Resources, func(r *cib.Resource) bool { return r.ID == "shared" })].Members[0].Meta, "target-role=Stopped", "is-managed=false")
		cib.EachResource(x.c, func(r, _ *cib.Resource) {
			if r.ID == "web-2" {
				cib.SetValue(x.c, &r.Meta, x.id(), "target-role", x.pick("Stopped", "Started"))
			}
		})
	case 5:
		op := cib.Operation{ID: x.id(), Name: "monitor", Interval: fmt.Sprint(100+x.made, "s"), Extra: []cib.Attr{{Name: x.pick("on-fail", "description"), Value: x.pick("fence", "Standby", "restart", "stop")}}}
		if x.IntN(3) == 0 {
			x.sets(&op.Meta, "on-fail=fence", "timeout=30s")
		}
		if x.IntN(4) == 0 {
			op = cib.Operation{IDRef: x.existing("op")}
		}
		r.Operations.List = append(r.Operations.List, op)
	case 6:
		made := &cib.Resource{ID: x.id(), Template: x.existing("template")}
		if x.IntN(2) == 0 {
			made = &cib.Resource{ID: x.id(), Class: "ocf", Provider: "heartbeat", Type: "Dummy", Operations: cib.Operations{IDRef: x.pick("", "db-ops")}}
		}
		x.c.Resources = append(x.c.Resources, made)
	default:
		name := x.pick(r.ID, r.ID, "web-tag", "web-t")
		x.c.Constraints = append(x.c.Constraints, []cib.Constraint{
			{Kind: cib.Location, ID: x.id(), Resource: name, Score: "-INFINITY", Rules: []rule.Rule{{ID: x.id(), Score: "-INFINITY",
				Conditions: []rule.Condition{{Attribute: &rule.AttributeExpression{ID: x.id(), Attribute: "#uname", Operation: "defined"}}}}}},
			{Kind: cib.Ticket, ID: x.id(), Resource: name, Ticket: "T", LossPolicy: x.pick("fence", "stop")},
			{Kind: cib.Order, ID: x.id(), First: x.resource().ID, Then: name},
			{Kind: cib.Order, ID: x.id(), Sets: []cib.ResourceSet{{ID: x.id(), Refs: []string{r.ID}}, {IDRef: x.existing("resource_set")}}},
		}[x.IntN(4)])
	}
}

// outcome is what a decision says of all that the role must not be able to alter, as a set of sentences.
func outcome(t *testing.T, doc *cib.Document) (facts map[string]bool, settled *cib.Document) {
	t.Helper()
	now := time.Unix(1700000000, 0).UTC()
	d, err := policy.Decide(policy.Input{Document: doc, Now: now, Quorate: true})
	if err != nil {
		t.Fatal(err)
	}
	facts = map[string]bool{}
	say := func(words ...any) { facts[fmt.Sprintln(words...)] = true }
	c := d.Cluster
	for _, a := range c.Actions {
		if a.Task == "stonith" {
			say("fencing of", a.Node.Name)
		}
	}
	for _, r := range c.All {
		if r.Kind != cib.Primitive {
			continue
		}
		params := values.Params(c, r, c.Nodes[0])
		if !strings.HasPrefix(r.ID, "web-") {
			say("foreign", r.ID, params, r.TargetRole, r.Managed, r.Unfencing, "runs:", r.Assigned != nil)
			continue
		}
		for name, value := range params {
			if cib.IsReference(value) || value == "open" || value == "t0" || name == "trace_dir" {
				say(r.ID, "gets", name, value)
			}
		}
		for _, what := range fromHost(params) {
			say(r.ID, "gets from the host", what)
		}
		if r.Replica != nil && r.Replica.Inner == r {
			say(r.ID, "gives its secret to", r.Replica.Bundle.Bundle.Image)
		}
		for _, op := range r.Ops {
			if p := values.OnFail(c, r, op.Name, op.IntervalMS, values.OpMeta(c, r, op.Name, op.IntervalMS, op)); p >= values.PolicyStandby {
				say(r.ID, op.Name, op.IntervalMS, "fails with", p)
			}
		}
	}
	return facts, simulate.Execute(doc, d, nil, now).Document
}

// tamper makes series of random changes as the user web. It returns how many were allowed, and the first that has harmed.
func tamper(t *testing.T, p Policy) (accepted int, harm string) {
	t.Helper()
	start := filled(t, "resource", box, "ledger", set("meta_attributes", "l1", "0", nv("target-role", "Started")+nv("is-managed", "true")))
	for _, n := range start.Config.Nodes {
		start.Status.Nodes = append(start.Status.Nodes, cib.NodeState{ID: n.ID, Name: n.Name, InCCM: "true", CRMD: "online", Join: "member", Expected: "member"})
	}
	_, start = outcome(t, start)
	for seed := range uint64(60) {
		x := tamperer{Rand: rand.New(rand.NewPCG(seed, 26))}
		facts, doc := outcome(t, start)
		for range 40 {
			after := doc.Clone()
			x.c = &after.Config
			for range 1 + x.IntN(2) {
				x.change()
			}
			changes := cib.Diff(doc, after)
			if cib.FirstError(after, cib.ShippedRoles...) != nil {
				continue
			}
			p.Document = doc
			if _, err := p.Authorize(user("web"), ConfigWrite, nil, &Difference{Before: doc, After: after, Changes: changes}); err != nil {
				continue
			}
			accepted++
			now, settled := outcome(t, after)
			for _, fact := range slices.Sorted(maps.Keys(now)) {
				if !facts[fact] {
					return accepted, fmt.Sprintf("seed %d: %s", seed, fact)
				}
			}
			maps.Copy(facts, now)
			doc = settled
		}
	}
	return accepted, ""
}

// Whatever a role for web-* is allowed to change, the policy gives foreign resources the parameters and roles that they had, no
// agent of his gets a secret that it did not get, no container gets files of the host, and no node is fenced or can be by a failed monitor.
func TestProperty_LimitedRoleIsContained(t *testing.T) {
	accepted, harm := tamper(t, Policy{})
	if harm != "" {
		t.Error(harm)
	}
	if accepted < 200 {
		t.Errorf("only %d changes were allowed, which shows little", accepted)
	}
	if _, harm = tamper(t, Policy{Literal: true}); harm == "" {
		t.Error("the test finds nothing wrong with judging changes literally")
	}
	if _, harm = tamper(t, Policy{LiteralBundles: true}); harm == "" {
		t.Error("the test finds nothing wrong with judging bundles literally")
	}
}
