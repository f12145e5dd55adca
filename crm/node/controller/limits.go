package controller

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// limits are the cluster properties that say how fast the leader goes on. Fencing is under none of them.
type limits struct {
	batch      int  // operations at a time in the whole cluster, batch-limit; 0 = any number
	node       int  // the same on a node, node-action-limit
	migrations int  // live migrations at a time from or to a node, migration-limit
	load       bool // busy nodes take fewer operations, load-threshold

	deadtime time.Duration // how long a new cluster waits for members that it has never seen, dc-deadtime
	recheck  time.Duration // from one decision to the next at most, cluster-recheck-interval; 0 = until something happens
	delay    time.Duration // from what happens to the decision about it, transition-delay
	shutdown time.Duration // after which a node that is still leaving is fenced, shutdown-escalation; 0 = never
}

func limitsOf(doc *cib.Document, now time.Time) limits {
	count := func(name string) int {
		n, err := cib.ParseInteger(options.Property(doc, now, name))
		if err != nil {
			return 0
		}
		return int(max(0, min(n, command.MaxPending)))
	}
	span := func(name string) time.Duration {
		ms, err := cib.ParseInterval(options.Property(doc, now, name))
		if err != nil {
			return 0
		}
		const most = int64(100 * 365 * 24 * time.Hour / time.Millisecond)
		return time.Duration(max(0, min(ms, most))) * time.Millisecond
	}
	m := limits{
		batch: count("batch-limit"), node: count("node-action-limit"), migrations: count("migration-limit"), load: loadThreshold(doc, now) > 0,
		deadtime: span("dc-deadtime"), recheck: span("cluster-recheck-interval"), delay: span("transition-delay"),
	}
	if options.Enabled(doc, now, "fencing-enabled") {
		m.shutdown = span("shutdown-escalation")
	}
	return m
}

// full says which limit keeps p from beginning while the others are under way; "" = none.
func (m *limits) full(doc *cib.Document, p *command.Pending, underWay ...[]command.Pending) (text, property string) {
	busy := 0
	if m.load && !relieves(p.Task) {
		busy = loadLimit(doc, p.Node)
	}
	if p.Task == "stonith" || m.batch == 0 && m.node == 0 && busy == 0 && (m.migrations == 0 || p.Task != "migrate_to") {
		return "", ""
	}
	all, here, from, to := 0, 0, 0, 0
	source, target := migration(p)
	for _, list := range underWay {
		for i := range list {
			q := &list[i]
			if q.Task == "stonith" {
				continue
			}
			all++
			if q.Node == p.Node {
				here++
			}
			if s, t := migration(q); s != "" {
				if s == source || t == source {
					from++
				}
				if s == target || t == target {
					to++
				}
			}
		}
	}
	switch {
	case m.batch > 0 && all >= m.batch:
		return underWayText(all), "batch-limit"
	case m.node > 0 && here >= m.node:
		return underWayText(here) + " on " + p.Node, "node-action-limit"
	case busy > 0 && here >= busy:
		return "the load of " + p.Node + " is high, and " + underWayText(here) + " there", "load-threshold"
	case m.migrations > 0 && p.Task == "migrate_to" && from >= m.migrations:
		return fmt.Sprintf("%d live migrations from or to %s are under way", from, source), "migration-limit"
	case m.migrations > 0 && p.Task == "migrate_to" && to >= m.migrations:
		return fmt.Sprintf("%d live migrations from or to %s are under way", to, target), "migration-limit"
	}
	return "", ""
}

func underWayText(operations int) string {
	if operations == 1 {
		return "1 operation is under way"
	}
	return strconv.Itoa(operations) + " operations are under way"
}

// migration returns the nodes between which an operation migrates a resource; "" = it does not.
func migration(p *command.Pending) (source, target string) {
	if !strings.HasPrefix(p.Task, "migrate_") {
		return "", ""
	}
	return p.Attributes["CRM_meta_migrate_source"], p.Attributes["CRM_meta_migrate_target"]
}

// limited defers an action that one of the limits holds back now. What else a property is to hold back belongs here.
func (p *pass) limited(a *transition.Action) *verdict {
	text, property := p.limits.full(p.state.Document, p.operation(a), p.state.Pending, p.dispatch.Actions)
	if text == "" {
		return nil
	}
	value := p.state.Property(property)
	return wait(text).endedBy("an operation has ended (property " + property + "=" + strconv.Quote(value) + ")")
}
