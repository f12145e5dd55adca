package twin

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// episodes is how many things happen in a generated scenario. Most take several steps.
const episodes = 3

// generator writes one scenario.
type generator struct {
	random *rand.Rand
	text   strings.Builder
	nodes  []string
	tops   []string // resources that are in no other
	// primitives are all that there are; single are those in no clone, and alone those in no group either.
	primitives, single, alone []string
	constrained               map[string]bool
	changes                   int
}

// Generate returns the text of the scenario that belongs to a seed.
func Generate(seed uint64) string {
	g := &generator{random: rand.New(rand.NewPCG(seed, 0x7717)), nodes: []string{"n1", "n2", "n3"}, constrained: map[string]bool{}}
	if g.chance(40) {
		g.nodes = g.nodes[:2]
	}
	g.line("nodes %d", len(g.nodes))
	g.line("rsc_defaults resource-stickiness=%s migration-threshold=%s", g.pick("0", "100", "100"), g.pick("1", "2", "INFINITY"))
	g.resources()
	g.constraints()
	g.line("steps")
	all := []func(){g.standby, g.stopAndStart, g.move, g.crash, g.failMonitor, g.failStart, g.failStop, g.changeParameter,
		g.refresh, g.maintenance, g.loseNode, g.loseNode, g.stopNode, g.loseQuorum, g.delete, g.rename}
	for range episodes {
		all[g.random.IntN(len(all))]()
	}
	return g.text.String()
}

func (g *generator) line(format string, args ...any) { fmt.Fprintf(&g.text, format+"\n", args...) }
func (g *generator) chance(percent int) bool         { return g.random.IntN(100) < percent }
func (g *generator) pick(from ...string) string      { return from[g.random.IntN(len(from))] }

func (g *generator) primitive(id, agent, rest string) {
	g.line("primitive %s ocf:twin:%s params service=%[1]s port=1 level=1 op monitor interval=1s timeout=8s %[3]s", id, agent, rest)
	g.primitives = append(g.primitives, id)
}

func (g *generator) resources() {
	g.primitive("app", g.pick("Service", "Legacy"), "op start timeout=8s "+g.pick("", "", "meta allow-migrate=true"))
	g.tops, g.single, g.alone = []string{"app"}, []string{"app"}, []string{"app"}
	if g.chance(50) {
		g.primitive("disk", "Service", "op start timeout=8s")
		g.primitive("web", "Service", "op start timeout=8s")
		g.line("group site disk web")
		g.tops, g.single = append(g.tops, "site"), append(g.single, "disk", "web")
	}
	switch g.random.IntN(4) {
	case 0:
		g.primitive("cache", "Service", "")
		g.line("clone caches cache meta notify=%s interleave=%s", g.pick("true", "false"), g.pick("true", "false"))
		g.tops = append(g.tops, "caches")
	case 1, 2:
		g.primitive("db", "Replica", "role=Unpromoted op monitor interval=900ms timeout=8s role=Promoted")
		g.line("clone dbs db meta promotable=true notify=true")
		g.tops = append(g.tops, "dbs")
	default:
		g.primitive("mail", "Service", "op start timeout=8s")
		g.tops, g.single, g.alone = append(g.tops, "mail"), append(g.single, "mail"), append(g.alone, "mail")
	}
}

// constraints ties each resource to a later one at most, so that there is no loop.
func (g *generator) constraints() {
	for i, id := range g.tops[:len(g.tops)-1] {
		other := g.pick(g.tops[i+1:]...)
		role, action := "", ""
		if other == "dbs" {
			role, action = ":Promoted", ":promote"
		}
		if g.chance(50) {
			g.line("colocation with-%d %s: %s %s%s", i, g.pick("inf", "inf", "50"), id, other, role)
			g.constrained[id], g.constrained[other] = true, true
		}
		if g.chance(60) {
			g.line("order after-%d Mandatory: %s%s %s:start", i, other, action, id)
			g.constrained[id], g.constrained[other] = true, true
		}
		if g.chance(40) {
			g.line("location at-%d %s %s: %s", i, id, g.pick("50", "200"), g.pick(g.nodes...))
			g.constrained[id] = true
		}
	}
}

func (g *generator) standby() {
	node := g.pick(g.nodes...)
	g.line("$ crm_standby -N %s -v on", node)
	g.line("$ crm_standby -N %s -D", node)
}

func (g *generator) setRole(id, role string) {
	g.line("$ crm_resource -r %s --meta -p target-role -v %s", id, role)
}

func (g *generator) stopAndStart() {
	id := g.pick(g.tops...)
	g.setRole(id, "Stopped")
	g.setRole(id, "Started")
}

func (g *generator) move() {
	id := g.pick(g.tops...)
	g.line("$ crm_resource -r %s --ban -N %s -Q", id, g.pick(g.nodes...))
	g.line("$ crm_resource -r %s --clear -Q", id)
}

func (g *generator) cleanUp() {
	if g.chance(60) {
		g.line("$ crm_resource --cleanup >/dev/null")
	}
}

func (g *generator) crash() {
	g.line("crash %s", g.pick(g.primitives...))
	g.cleanUp()
}

func (g *generator) failMonitor() {
	id := g.pick(g.primitives...)
	node := ""
	if !slices.Contains(g.single, id) {
		node = " " + g.pick(g.nodes...)
	}
	g.line("fail %s monitor %s%s", id, g.pick("1", "1", "2", "hang"), node)
	g.cleanUp()
}

func (g *generator) failStart() {
	id := g.pick(g.single...)
	g.line("fail %s start %s", id, g.pick("1", "1", "5", "6", "hang"))
	g.line("crash %s", id)
	g.line("$ crm_resource --cleanup >/dev/null")
}

func (g *generator) failStop() {
	id := g.pick(g.single...)
	g.line("fail %s stop 1", id)
	g.line("crash %s", id)
	g.line("boot")
}

func (g *generator) changeParameter() {
	g.changes++
	g.line("$ crm_resource -r %s -p %s -v %d", g.pick(g.primitives...), g.pick("port", "level"), g.changes+1)
}

func (g *generator) refresh() {
	g.line("$ crm_resource --refresh -r %s -N %s >/dev/null", g.pick(g.tops...), g.pick(g.nodes...))
}

func (g *generator) maintenance() {
	setting := g.pick("crm_attribute -n maintenance-mode", "crm_attribute -N "+g.pick(g.nodes...)+" -n maintenance",
		"crm_resource -r "+g.pick(g.tops...)+" --meta -p maintenance")
	g.line("$ %s -v true", setting)
	inside := []func(){g.changeParameter, g.refresh, g.stopNode, func() { g.line("crash %s", g.pick(g.primitives...)) }}
	inside[g.random.IntN(len(inside))]()
	g.line("$ %s -v false", setting)
}

func (g *generator) loseNode() {
	if g.chance(30) {
		g.line("fencing slow")
	}
	verb, node := g.pick("poweroff", "cut"), g.pick(g.nodes...)
	if verb == "cut" && len(g.nodes) == 2 {
		node = "n2" // it loses the race
	}
	g.line("%s %s", verb, node)
	g.line("boot")
}

func (g *generator) stopNode() {
	g.line("shutdown %s", g.pick(g.nodes...))
	g.line("boot")
}

func (g *generator) loseQuorum() {
	if len(g.nodes) == 2 {
		g.loseNode()
		return
	}
	order := g.random.Perm(len(g.nodes))
	first, second := g.nodes[order[0]], g.nodes[order[1]]
	g.line("%s %s", g.pick("poweroff", "shutdown"), first)
	g.line("poweroff %s", second)
	g.line("boot %s", first)
	g.line("boot %s", second)
}

// delete removes a primitive that nothing refers to, while it runs.
func (g *generator) delete() {
	id := g.pick(g.alone...)
	if g.constrained[id] || len(g.alone) == 1 {
		g.stopAndStart()
		return
	}
	g.line("$ crm_resource -r %s --delete -t primitive", id)
	for _, list := range []*[]string{&g.tops, &g.primitives, &g.single, &g.alone} {
		*list = slices.DeleteFunc(*list, func(other string) bool { return other == id })
	}
}

// rename gives a running primitive another name, and its old one again.
func (g *generator) rename() {
	id := g.pick(g.single...)
	const edit = `$ cibadmin -Q -o configuration | sed -E 's/ (id|rsc|with-rsc|first|then)="%s"/ \1="%s"/g' | cibadmin -R -o configuration -p`
	g.line(edit, id, "renamed")
	g.line(edit, "renamed", id)
}
