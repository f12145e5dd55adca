package migrate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// Cluster is the machines of corosync.conf, seen from one of them. It belongs to one goroutine.
type Cluster struct {
	conf    *corosync.Config
	members []member
	self    string
	unlock  func()

	nodes     map[string]node
	unreached map[string]error
	// links are the addresses of each node, as the last inspection has found them.
	links map[string][]api.Link
	// watchdogs are what sbd becomes on each node by that inspection, or nil. Those in chosen are the administrator's own.
	watchdogs map[string]*dog
	chosen    map[string]bool
}

// Connect reaches the nodes of the cluster that this machine belongs to. With lock it keeps other moves away until Close.
// It waits for as long as the locks of a coordinator last that was lost, and a guard then needs, and tells busy once if it does.
func Connect(ctx context.Context, lock bool, busy func()) (*Cluster, error) {
	busy = sync.OnceFunc(busy)
	for end := time.Now().Add(coordinatorSilence + 30*time.Second); ; time.Sleep(time.Second/2 + rand.N(time.Second)) {
		c, err := connect(ctx, lock)
		if !errors.Is(err, errBusy) || ctx.Err() != nil || time.Now().After(end) {
			return c, err
		}
		busy()
	}
}

// locate finds the nodes of the cluster, and this machine among them.
func locate(ctx context.Context) (*Cluster, error) {
	if os.Geteuid() != 0 {
		return nil, admin.Failf("denied", "crm migrate is for root, unless it reads the files of a crm_report")
	}
	conf, err := readCorosync(corosyncFile)
	if err != nil {
		return nil, admin.Failf("not-movable", "%w", err)
	}
	disk, _ := readCIB(cibFile) // without it the names are those of corosync.conf
	c := &Cluster{conf: conf, members: membersOf(conf, disk), unlock: func() {}, nodes: map[string]node{}, unreached: map[string]error{}}
	if len(c.members) == 0 {
		return nil, admin.Failf("not-movable", "%s has no nodelist: add one with the name, nodeid and ring0_addr of each node", corosyncFile)
	}
	at := slices.IndexFunc(c.members, func(m member) bool {
		_, here := ownAddress(ctx, m.Links[0].Address, conf.IPVersion)
		return here
	})
	if at < 0 {
		return nil, admin.Failf("not-movable", "no node of %s has an address of this machine that others can reach", corosyncFile)
	}
	c.self = c.members[at].Name
	return c, nil
}

func connect(ctx context.Context, lock bool) (*Cluster, error) {
	c, err := locate(ctx)
	if err != nil {
		return nil, err
	}
	if lock {
		if c.unlock, err = takeLock(); err != nil {
			return nil, admin.Failf("not-movable", "%w", err)
		}
	}
	nodes, errs := each(c.names(), func(name string) (node, error) {
		if name == c.self {
			return thisNode{}, nil
		}
		return dial(name, lock)
	})
	for i, name := range c.names() {
		if errs[i] == nil {
			c.nodes[name] = nodes[i]
		} else {
			c.unreached[name] = errs[i]
		}
	}
	if err := errors.Join(errs...); errors.Is(err, errBusy) {
		c.Close()
		return nil, admin.Failf("not-movable", "%w", errBusy)
	}
	return c, nil
}

// Close ends the sessions.
func (c *Cluster) Close() {
	each(c.names(), func(name string) (any, error) {
		if n := c.nodes[name]; n != nil {
			n.close()
		}
		return nil, nil
	})
	c.unlock()
}

func (c *Cluster) names() (names []string) {
	for _, m := range c.members {
		names = append(names, m.Name)
	}
	return names
}

// each calls f for all nodes at once.
func each[T any](names []string, f func(name string) (T, error)) ([]T, []error) {
	results, errs := make([]T, len(names)), make([]error, len(names))
	var group sync.WaitGroup
	for i, name := range names {
		group.Go(func() { results[i], errs[i] = f(name) })
	}
	group.Wait()
	return results, errs
}

func (c *Cluster) call(ctx context.Context, name string, r *request) (*reply, error) {
	if c.nodes[name] == nil {
		return nil, fmt.Errorf("node %s: %w", name, c.unreached[name])
	}
	out, err := c.nodes[name].call(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", name, err)
	}
	return out, nil
}

// on sends the same request to nodes.
func (c *Cluster) on(ctx context.Context, names []string, r *request) ([]*reply, []error) {
	return each(names, func(name string) (*reply, error) { return c.call(ctx, name, r) })
}

// Inspect says what a move would keep, translate and change, and what blocks it.
func (c *Cluster) Inspect(ctx context.Context) (Findings, error) {
	if err := checkTools(); err != nil {
		return nil, admin.Failf("not-movable", "%w", err)
	}
	live, err := queryCIB(ctx)
	if err != nil {
		return nil, admin.Failf("not-movable", "no Pacemaker answers on this node: %w", err)
	}
	f := inspectFiles(c.conf, live.doc, time.Now())
	for _, p := range live.problems {
		f.problem(Differs, p)
	}
	wants, err := simulate(ctx, live.xml)
	if err != nil {
		return nil, admin.Failf("program-failed", "%w", err)
	}
	f.wants(wants)
	return append(f, c.survey(ctx, live.doc)...), nil
}

// survey has each node look at itself.
func (c *Cluster) survey(ctx context.Context, original *cib.Document) (f Findings) {
	doc, _ := cib.Import(original)
	var used []agents.Ref
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		if ref := (agents.Ref{Class: r.Class, Provider: r.Provider, Type: r.Type}); r.Type != "" && sbdDiskParameter[r.Type] == "" && !slices.Contains(used, ref) {
			used = append(used, ref)
		}
	})
	replies, errs := each(c.names(), func(name string) (*reply, error) {
		m := c.members[slices.Index(c.names(), name)]
		return c.call(ctx, name, &request{Op: steps.Inspect, Survey: &surveyRequest{Node: name, Links: m.Links, IPVersion: c.conf.IPVersion,
			Datagram: datagramPort(c.conf), Agents: used, Secrets: hiddenFiles(doc), Nodes: c.names()}})
	})
	c.links, c.watchdogs, c.chosen = map[string][]api.Link{}, map[string]*dog{}, map[string]bool{}
	surveys := map[string]*survey{}
	for i, name := range c.names() {
		if errs[i] != nil {
			f.add(Blocks, "node "+name, "install quorate-core there, and let root log in from here by ssh without a question",
				"it was not inspected: %v", errors.Unwrap(errs[i]))
			continue
		}
		s := replies[i].Survey
		surveys[name], c.links[name], c.watchdogs[name], c.chosen[name] = s, s.Links, s.Watchdog, s.Chosen
	}
	f.surveys(c.conf, doc, surveys)
	return f
}

// world is a view with what it was made from.
type world struct {
	steps.View
	// state is Quorate's, and live Pacemaker's. Each is nil if it does not answer.
	state *command.State
	live  *liveCIB
	// newest is the highest version of a CIB on a disk.
	newest version
}

// leaderTime is how long a look at the world waits for a leader of Quorate.
const leaderTime = 2 * time.Second

func (c *Cluster) observe(ctx context.Context) *world {
	w := &world{}
	replies, errs := c.on(ctx, c.names(), &request{Op: opObserve})
	disks := make([]version, len(replies))
	for i, name := range c.names() {
		var n steps.Node
		if errs[i] == nil {
			n, disks[i] = replies[i].Node.Node, replies[i].Node.Disk
		}
		if w.newest.before(disks[i]) {
			w.newest = disks[i]
		}
		n.Name = name
		w.Nodes = append(w.Nodes, n)
	}
	own := w.Nodes[slices.Index(c.names(), c.self)]
	if own.Pacemaker {
		w.observePacemaker(ctx, disks)
	}
	if own.Daemon {
		w.observeQuorate(ctx)
	}
	return w
}

func (w *world) observeQuorate(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaderTime)
	defer cancel()
	st, err := quorate().State(ctx, false)
	if err != nil {
		return
	}
	w.state, w.Quorum, w.Phase = st, true, st.Phase()
	for i := range w.Nodes {
		m := st.Member(w.Nodes[i].Name)
		w.Nodes[i].Online = m != nil && m.Online
		w.Nodes[i].Guarded = command.GuardOf(st, w.Nodes[i].Name).Within > 0
	}
}

// observePacemaker asks for the DC's state between two reads of the CIB, so that idle is said of that very CIB. It does so
// only when nothing else is awaited, because these tools compete for the processor with the probes.
func (w *world) observePacemaker(ctx context.Context, disks []version) {
	live, err := queryCIB(ctx)
	if err != nil || dcOf(live.doc) == "" {
		return
	}
	doc := live.doc
	c, err := policy.State(policy.Input{Document: doc, Now: time.Now(), Quorate: true})
	if err != nil {
		return
	}
	w.live = live
	w.Pacemaker = &steps.Pacemaker{Maintenance: inMaintenance(doc), Configured: len(doc.Config.Resources) > 0, Version: fmt.Sprint(versionOf(doc))}
	for i := range w.Nodes {
		n := c.NodeByName(w.Nodes[i].Name)
		w.Nodes[i].Joined = n != nil && n.Online && !n.Pending && !n.Unclean
		w.Nodes[i].Saved = disks[i] == versionOf(doc)
	}
	behind := slices.ContainsFunc(w.Nodes, func(n steps.Node) bool { return !n.Joined || !n.Saved })
	if behind || !w.Pacemaker.Maintenance || !isIdle(ctx, dcOf(doc)) {
		return
	}
	after, err := queryCIB(ctx)
	w.Pacemaker.Idle = err == nil && versionOf(after.doc) == versionOf(doc) && after.doc.Head.NumUpdates == doc.Head.NumUpdates
}
