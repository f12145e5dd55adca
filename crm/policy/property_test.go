package policy_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/simulate"
)

var documentTime = time.Unix(1700001000, 0).UTC()

// site is a generated cluster: nodes, resources of all structures but bundles, constraints and history.
type site struct {
	nodes, lost int // lost: number of the node that left uncleanly; 0 = none
	resources   []string
	constraints []string
	history     map[int][]string // by node
	orders      [][2]string      // first, then
	paired      map[string]bool  // interleaved clones
	restless    bool             // may not settle: see TestDecide_FinishedTransitionSettles
}

// cyclic reports whether the orders lead back to where they began.
func (s *site) cyclic() bool {
	for _, start := range s.orders {
		reached := map[string]bool{start[1]: true}
		for range s.orders {
			for _, o := range s.orders {
				if reached[o[0]] {
					reached[o[1]] = true
				}
			}
		}
		if reached[start[0]] {
			return true
		}
	}
	return false
}

func newSite(t *rapid.T) *site {
	s := &site{nodes: rapid.IntRange(2, 4).Draw(t, "nodes"), history: map[int][]string{}, paired: map[string]bool{}}
	if rapid.Bool().Draw(t, "node lost") {
		s.lost = rapid.IntRange(1, s.nodes).Draw(t, "lost")
	}
	var top []string
	number := 0
	primitive := func(exclusive bool) string {
		number++
		id := fmt.Sprintf("r%02d", number)
		if exclusive {
			if home := rapid.IntRange(0, s.nodes).Draw(t, "home"); home > 0 {
				s.history[home] = append(s.history[home], fmt.Sprintf(`<lrm_resource id="%s" class="ocf" provider="heartbeat" type="Dummy"><lrm_rsc_op id="%[1]s_last_0" operation_key="%[1]s_start_0" operation="start" transition-key="1:1:0:u" transition-magic="0:0;1:1:0:u" call-id="%d" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000"/></lrm_resource>`, id, number))
			}
		}
		// People set on a primitive what belongs to its clone.
		misplaced := rapid.SampledFrom([]string{"description", "globally-unique", "notify", "promotable", "interleave", "ordered"}).Draw(t, "misplaced")
		return fmt.Sprintf(`<primitive id="%s" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="%[1]s-a"><nvpair id="%[1]s-v" name="%s" value="%t"/></meta_attributes><operations><op id="%[1]s-m" name="monitor" interval="10s"/></operations></primitive>`,
			id, misplaced, rapid.Bool().Draw(t, "value"))
	}
	for range rapid.IntRange(1, 5).Draw(t, "resources") {
		id := fmt.Sprintf("r%02d", number+1)
		switch kind := rapid.IntRange(0, 3).Draw(t, "kind"); kind {
		case 0:
			s.resources = append(s.resources, primitive(true))
		case 1:
			id = "g-" + id
			s.resources = append(s.resources, `<group id="`+id+`">`+primitive(true)+primitive(true)+`</group>`)
		default:
			id = "c-" + id
			s.paired[id] = rapid.Bool().Draw(t, "interleave")
			s.resources = append(s.resources, fmt.Sprintf(`<clone id="%s"><meta_attributes id="%[1]s-m"><nvpair id="%[1]s-p" name="promotable" value="%t"/><nvpair id="%[1]s-i" name="interleave" value="%[3]t"/></meta_attributes>%[4]s</clone>`,
				id, kind == 3, s.paired[id], primitive(false)))
		}
		top = append(top, id)
	}
	score := rapid.SampledFrom([]string{"-INFINITY", "-100", "50", "INFINITY"})
	for i := range rapid.IntRange(0, 4).Draw(t, "constraints") {
		a, b := rapid.SampledFrom(top).Draw(t, "a"), rapid.SampledFrom(top).Draw(t, "b")
		text := ""
		switch kind := rapid.IntRange(0, 3).Draw(t, "constraint"); {
		case kind == 0 || a == b:
			text = fmt.Sprintf(`<rsc_location id="k%d" rsc="%s" node="n%d" score="%s"/>`, i, a, rapid.IntRange(1, s.nodes).Draw(t, "at"), score.Draw(t, "score"))
		case kind == 1:
			text = fmt.Sprintf(`<rsc_location id="k%d" rsc="%s"><rule id="k%[1]d-r" score="%[3]s"><expression id="k%[1]d-e" attribute="#uname" operation="eq" value="n1"/></rule></rsc_location>`, i, a, score.Draw(t, "score"))
		case kind == 2:
			number := score.Draw(t, "score")
			s.restless = s.restless || number == "-INFINITY" && s.paired[a] && b[0] == 'c'
			text = fmt.Sprintf(`<rsc_colocation id="k%d" rsc="%s" with-rsc="%s" score="%s"/>`, i, a, b, number)
		default:
			s.orders = append(s.orders, [2]string{a, b})
			s.restless = s.restless || a[0] == 'c' && s.paired[b]
			text = fmt.Sprintf(`<rsc_order id="k%d" first="%s" then="%s"/>`, i, a, b)
		}
		s.constraints = append(s.constraints, text)
	}
	return s
}

func (s *site) xml() string {
	var b strings.Builder
	b.WriteString(`<cib validate-with="pacemaker-3.10" crm_feature_set="3.19.0" have-quorum="1" dc-uuid="1"><configuration><crm_config><cluster_property_set id="o"><nvpair id="o-s" name="stonith-enabled" value="true"/></cluster_property_set></crm_config><nodes>`)
	for i := range s.nodes {
		fmt.Fprintf(&b, `<node id="%d" uname="n%[1]d"/>`, i+1)
	}
	b.WriteString(`</nodes><resources><primitive id="fence" class="stonith" type="fence_dummy"/>` + strings.Join(s.resources, "") + `</resources><constraints>` + strings.Join(s.constraints, "") + `</constraints></configuration><status>`)
	for i := range s.nodes {
		member, crmd := "true", "online"
		if s.lost == i+1 {
			member, crmd = "false", "offline"
		}
		fmt.Fprintf(&b, `<node_state id="%d" uname="n%[1]d" in_ccm="%s" crmd="%s" join="member" expected="member"><lrm id="%[1]d"><lrm_resources>%[4]s</lrm_resources></lrm></node_state>`,
			i+1, member, crmd, strings.Join(s.history[i+1], ""))
	}
	b.WriteString(`</status></cib>`)
	return b.String()
}

func mustRead(t interface{ Fatalf(string, ...any) }, text string) *cib.Document {
	doc, _, err := cibxml.Read([]byte(text))
	if err != nil {
		t.Fatalf("read: %v\n%s", err, text)
	}
	return doc
}

func decideOn(t interface{ Fatalf(string, ...any) }, doc *cib.Document) *policy.Decision {
	d, err := policy.Decide(policy.Input{Document: doc, Now: documentTime, Quorate: true, Sanitized: true, Trace: model.Trace{Scores: true}})
	if err != nil {
		t.Fatalf("decide: %v", err)
	}
	return d
}

// result is everything about a decision that a user can see.
func result(d *policy.Decision) []byte {
	var b bytes.Buffer
	for _, l := range d.Cluster.Scores {
		fmt.Fprintln(&b, l.Text())
	}
	for _, m := range d.Messages {
		fmt.Fprintln(&b, m.Text)
	}
	for _, ch := range d.Summary() {
		fmt.Fprintln(&b, ch.String(), ch.Reason)
	}
	b.Write(d.Dot(policy.DotOptions{All: true, Numbers: true}))
	return b.Bytes()
}

func TestDecide_TwiceIsEqual(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		text := newSite(t).xml()
		doc := mustRead(t, text)
		one, two, fresh := result(decideOn(t, doc)), result(decideOn(t, doc)), result(decideOn(t, mustRead(t, text)))
		if !bytes.Equal(one, two) || !bytes.Equal(one, fresh) {
			t.Fatalf("one document, two decisions:\n%s\n%s\n%s", one, two, text)
		}
	})
}

// TestDecide_FinishedTransitionSettles carries transitions out until nothing is left. A probe or a fencing
// changes what is known, so the next decision may go on; but it must come to rest. Only actions that reach a node
// count: a clone that may start nowhere can keep pseudo actions in every transition. The exceptions, in all of which
// Pacemaker 2.1.5 does not come to rest either:
//
//   - orders in a circle leave actions that each wait for the other, so that transition cannot finish;
//   - an interleaved clone that must not be with a clone keeps away from one instance of it at a time, which bans
//     the node where it is from the next decision;
//   - an order that ends in an interleaved clone after a clone: an instance with no partner loses its node when its
//     start was already wanted, and what is ordered after the clone starts again with it each time.
func TestDecide_FinishedTransitionSettles(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		s := newSite(t)
		text := s.xml()
		doc := mustRead(t, text)
		const rounds = 4
		var last []policy.Change
		for range rounds {
			d := decideOn(t, doc)
			if len(realActions(d)) == 0 {
				return
			}
			last = d.Summary()
			x := simulate.Execute(doc, d, nil, documentTime)
			if x.Terminated {
				if !s.cyclic() {
					t.Fatalf("the transition cannot finish: %v\n%s", last, text)
				}
				return
			}
			doc = x.Document
		}
		if left := realActions(decideOn(t, doc)); len(left) > 0 && !s.restless {
			t.Fatalf("after %d transitions there is still something to do: %v %v\n%s", rounds, left, last, text)
		}
	})
}

// realActions lists the actions of the transition that are not pseudo actions.
func realActions(d *policy.Decision) []string {
	var list []string
	d.Cluster.Expand()
	for _, a := range d.Cluster.Actions {
		if a.InGraph && !a.Pseudo {
			list = append(list, a.Key)
		}
	}
	return list
}

// TestDecide_NoStartBeforeFencing looks at every start of a resource that may be active on the lost node: the
// fencing must stand before it in the graph.
func TestDecide_NoStartBeforeFencing(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		s := newSite(t)
		text := s.xml()
		d := decideOn(t, mustRead(t, text))
		if s.lost == 0 {
			return
		}
		lost := d.Cluster.NodeByName(fmt.Sprintf("n%d", s.lost))
		for _, a := range d.Cluster.Actions {
			if a.Task != "start" || !a.InGraph || a.Pseudo || a.Resource == nil {
				continue
			}
			for _, n := range a.Resource.Active {
				if n == lost && !afterFencing(a, lost, map[*model.Action]bool{}) {
					t.Fatalf("%s starts on %s before %s is fenced\n%s", a.Resource.ID, a.Node.Name, lost.Name, text)
				}
			}
		}
	})
}

func afterFencing(a *model.Action, lost *model.Node, seen map[*model.Action]bool) bool {
	if a.Task == "stonith" && a.Node == lost {
		return a.InGraph
	}
	if seen[a] {
		return false
	}
	seen[a] = true
	for _, r := range a.Before {
		if r.Used && afterFencing(r.First, lost, seen) {
			return true
		}
	}
	return false
}

var (
	resourceNumber = regexp.MustCompile(`r(\d\d)`)
	nodeNumber     = regexp.MustCompile(`\bn(\d)\b`)
)

// renamed gives all resources and nodes in the text other names, in the same order.
func renamed(text string) string {
	return nodeNumber.ReplaceAllString(resourceNumber.ReplaceAllString(text, "rsc-$1"), "node$1")
}

func TestDecide_RenamingRenamesTheResult(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		text := newSite(t).xml()
		got := result(decideOn(t, mustRead(t, renamed(text))))
		if want := renamed(string(result(decideOn(t, mustRead(t, text))))); string(got) != want {
			t.Fatalf("with other names another decision:\n%s\ninstead of\n%s\n%s", got, want, text)
		}
	})
}

// TestDecide_UnrelatedResourceMovesNothing adds a resource at the end, of the lowest priority and with no constraint.
func TestDecide_UnrelatedResourceMovesNothing(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		s := newSite(t)
		before := decideOn(t, mustRead(t, s.xml()))
		s.resources = append(s.resources, `<primitive id="zz" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="zz-m"><nvpair id="zz-p" name="priority" value="-1000000"/></meta_attributes></primitive>`)
		after := decideOn(t, mustRead(t, s.xml()))
		var want, got []string
		for _, ch := range before.Summary() {
			want = append(want, ch.String())
		}
		for _, ch := range after.Summary() {
			if text := ch.String(); !strings.Contains(text, "zz") {
				got = append(got, text)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("one more resource changes the rest:\n%s\ninstead of\n%s\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"), s.xml())
		}
	})
}

// FuzzDecide feeds changed documents, those of the corpus where it is there: none may panic, and deciding
// twice gives the same.
func FuzzDecide(f *testing.F) {
	files, _ := filepath.Glob(filepath.Join("..", "..", "..", "shared", "conformance", "scheduler", "xml", "*.xml"))
	for i, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		if i%10 == 0 && len(data) < 30000 {
			f.Add(data)
		}
	}
	f.Add([]byte((&site{nodes: 2, lost: 1, resources: []string{`<primitive id="a" class="ocf" provider="heartbeat" type="Dummy"/>`},
		constraints: []string{`<rsc_colocation id="k" rsc="a" with-rsc="a" score="99999999999999"/>`, `<rsc_order id="k" first="a" then="a"/>`}}).xml()))
	f.Fuzz(func(t *testing.T, data []byte) {
		doc, _, err := cibxml.Read(data)
		if err != nil {
			return
		}
		in := policy.Input{Document: doc, Now: documentTime, Quorate: true, Trace: model.Trace{Scores: true, Reasons: true}}
		one, err := policy.Decide(in)
		if err != nil {
			return
		}
		two, err := policy.Decide(in)
		if err != nil {
			t.Fatal("the same document is refused the second time:", err)
		}
		if !bytes.Equal(result(one), result(two)) {
			t.Error("one document, two decisions")
		}
	})
}
