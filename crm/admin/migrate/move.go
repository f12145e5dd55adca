package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/fencecheck"
	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// Options of a move.
type Options struct {
	Goal steps.Goal
	// Limit is after how long a handover that has not passed its gate is called off.
	Limit time.Duration
	// Progress is told of each step before it begins, and Note of what differs afterwards. Neither may block.
	Progress func(text string)
	Note     func(Finding)
}

// DefaultLimit is the usual Options.Limit.
const DefaultLimit = time.Minute

// Pauses and bounds of a move.
const (
	// pollTime is the first pause of a wait. Later ones grow to slowPoll, because each look starts programs on all nodes.
	pollTime = 100 * time.Millisecond
	slowPoll = time.Second
	// stepTime bounds one step. The programs that it runs have shorter bounds of their own.
	stepTime = 2 * time.Minute
)

// mover carries the steps of one move out.
type mover struct {
	*Cluster
	Options
	// world is what the present step was decided on.
	world *world
	// formed says that this move has made the cluster, and has begun to join the other nodes.
	formed bool
	// source is Pacemaker's document at the last load.
	source *cib.Document
	// passed is the StatusRevision of the state that has passed the gate.
	passed uint64
	// record is the newest record of the takeover that was seen.
	record command.Takeover
	// handedOver says that a manager was put in charge during this move.
	handedOver bool
}

// Move leads the cluster to a goal, and returns for how long nobody managed it. The end of ctx calls the move off, and
// Move returns when somebody manages again.
func (c *Cluster) Move(ctx context.Context, o Options) (unmanaged time.Duration, err error) {
	m, machine := &mover{Cluster: c, Options: o}, steps.New(o.Goal, o.Limit)
	work, began := context.WithoutCancel(ctx), time.Now()
	told, acted := "", began
	for {
		m.see(c.observe(work))
		if ctx.Err() != nil {
			machine.Interrupt()
		}
		s := machine.Next(time.Since(began), &m.world.View)
		if s.Kind == steps.End {
			if m.handedOver {
				unmanaged = time.Duration(m.record.UnmanagedMS) * time.Millisecond
			}
			return unmanaged, m.explain(s.Err)
		}
		if text := describe(s); text != "" && text != told {
			told = text
			o.Progress(text)
		}
		err := m.do(work, s)
		machine.Finished(time.Since(began), s, err)
		if err != nil || s.Kind == steps.Wait {
			time.Sleep(min(max(pollTime, time.Since(acted)/8), slowPoll))
		} else {
			acted = time.Now()
		}
	}
}

func (m *mover) see(w *world) {
	m.world = w
	if w.state != nil && w.state.Takeover != nil {
		m.handedOver = m.handedOver || m.record.Phase.Unmanaged() && !w.Phase.Unmanaged()
		m.record = *w.state.Takeover
	}
}

// explain adds to an error why nodes were not reached, or may not have joined.
func (m *mover) explain(err error) error {
	if err == nil || admin.Code(err) == "not-movable" {
		return err
	}
	text := err.Error()
	for _, name := range m.names() {
		if why := m.unreached[name]; why != nil {
			text += fmt.Sprintf("\nnode %s: %v", name, why)
		}
	}
	if m.formed && m.source == nil && !errors.Is(err, steps.ErrInterrupted) {
		text += fmt.Sprintf("\ndoes the firewall let 5404/tcp and %d/udp through between the nodes?", datagramPort(m.conf))
	}
	return admin.Failf("move-unfinished", "%s", text)
}

var stepTexts = map[steps.Kind]string{
	steps.Inspect:        "looking for what blocks the move",
	steps.Form:           "forming Quorate beside Pacemaker",
	steps.StartQuorate:   "starting quorated",
	steps.Load:           "copying configuration and state to Quorate",
	steps.Gate:           "checking that Quorate would change nothing",
	steps.TestFencing:    "asking the fence devices for their status",
	steps.Guard:          "starting the guard of the handover",
	steps.ReturnTools:    "switching the tools to Pacemaker",
	steps.Freeze:         "putting Pacemaker into maintenance",
	steps.Detach:         "masking and stopping Pacemaker",
	steps.StopCorosync:   "stopping corosync",
	steps.InspectBack:    "looking for what blocks the way back",
	steps.Prepare:        "starting Pacemaker in maintenance",
	steps.LoadBack:       "copying configuration and state to Pacemaker",
	steps.GateBack:       "checking that Pacemaker would change nothing",
	steps.StartPacemaker: "starting Pacemaker",
	steps.Thaw:           "ending Pacemaker's maintenance",
	steps.Outrank:        "raising the version of Pacemaker's CIB above that of the lost nodes",
	steps.Remove:         "removing Quorate",
}

func describe(s steps.Step) string {
	switch {
	case s.Kind == steps.Enter:
		return "entering the phase " + string(s.Phase)
	case len(s.Nodes) > 0:
		return stepTexts[s.Kind] + " on " + strings.Join(s.Nodes, ", ")
	}
	return stepTexts[s.Kind]
}

func (m *mover) do(ctx context.Context, s steps.Step) error {
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	switch s.Kind {
	case steps.Wait:
		return nil
	case steps.Inspect:
		f, err := m.Inspect(ctx)
		return cmp.Or(err, f.Err())
	case steps.Form:
		return m.form(ctx)
	case steps.Load:
		return m.load(ctx)
	case steps.Gate:
		return m.gate()
	case steps.TestFencing:
		return m.testFencing(ctx)
	case steps.Freeze, steps.Thaw:
		return setMaintenance(ctx, s.Kind == steps.Freeze)
	case steps.Outrank:
		return outrank(ctx, versionOf(m.world.live.doc))
	case steps.Carry:
		return m.carry(ctx)
	case steps.InspectBack:
		return m.inspectBack(ctx)
	case steps.Prepare:
		return m.prepare(ctx, s.Nodes)
	case steps.LoadBack:
		return m.loadBack(ctx)
	case steps.GateBack:
		return m.gateBack(ctx)
	case steps.Enter:
		return m.enter(ctx, s)
	default:
		_, errs := m.on(ctx, s.Nodes, &request{Op: s.Kind})
		return errors.Join(errs...)
	}
}

// proposalTime bounds the wait for an entry of Quorate's log.
const proposalTime = 10 * time.Second

func propose(ctx context.Context, e *command.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, proposalTime)
	defer cancel()
	e.Actor = steps.Actor
	_, err := quorate().Propose(ctx, e)
	return err
}

func proposeStep(ctx context.Context, step command.TakeoverStep) error {
	return propose(ctx, &command.Entry{Kind: command.KindTakeover, Takeover: &step})
}

func (m *mover) enter(ctx context.Context, s steps.Step) error {
	step := command.TakeoverStep{After: m.record.Index, Phase: s.Phase, Probe: s.Probe}
	if m.record.Phase == command.PhaseFreezing && s.Phase == command.PhaseDetaching {
		step.Revision = m.passed
	}
	if m.record.Phase == command.PhaseManaging {
		// A failure that came since the inspection is recovered first, and not after a handover that it would call off.
		if err := atRest(m.world.state, m.self, time.Now()); err != nil {
			return err
		}
		step.Revision = m.world.state.StatusRevision
	}
	return proposeStep(ctx, step)
}

// form makes a cluster of all nodes. It is held before it gets a resource or a fence device.
func (m *mover) form(ctx context.Context) error {
	_, errs := each(m.names(), func(name string) (*reply, error) {
		if m.chosen[name] {
			return nil, nil
		}
		return m.call(ctx, name, &request{Op: opSettings, Watchdog: m.watchdogs[name]})
	})
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if _, errs := m.on(ctx, m.names(), &request{Op: steps.StartQuorate}); errors.Join(errs...) != nil {
		return errors.Join(errs...)
	}
	first := cibxml.Write(firstDocument(m.conf, m.members), cibxml.Options{NoStatus: true})
	name := m.conf.Name
	if !cib.ValidName(name) {
		name = "" // the daemon has a default
	}
	if err := quorate().Init(ctx, api.InitRequest{Cluster: name, Node: m.self, Links: m.links[m.self], Config: first}); err != nil {
		return fmt.Errorf("node %s: %w", m.self, err)
	}
	if err := proposeStep(ctx, command.TakeoverStep{Phase: command.PhaseRehearsing}); err != nil {
		return err
	}
	m.formed = true
	for _, name := range slices.DeleteFunc(m.names(), func(name string) bool { return name == m.self }) {
		token, err := quorate().Token(ctx, api.TokenRequest{Node: name})
		if err != nil {
			return err
		}
		if _, err := m.call(ctx, name, &request{Op: opJoin, Join: &api.JoinRequest{Token: token.Token, Node: name, Links: m.links[name]}}); err != nil {
			return err
		}
	}
	return nil
}

// load gives Quorate the configuration and the state of Pacemaker. The attributes come first, because probes read them.
func (m *mover) load(ctx context.Context) error {
	st := m.world.state
	if m.world.live == nil {
		return fmt.Errorf("%w: Pacemaker has no DC", steps.ErrNotYet)
	}
	if len(st.Pending) > 0 { // Their results would be older than the state.
		return fmt.Errorf("%w: Quorate has still to finish %s on %s", steps.ErrNotYet, st.Pending[0].Key, st.Pending[0].Node)
	}
	theirs := m.world.live.doc
	wanted, err := imported(st.Document, theirs, m.conf, sharedDisk(m.watchdogs))
	if err != nil {
		return err
	}
	// What waits for its dampening is written first, so that it cannot come later, and so that the changes take effect at once.
	attributes := slices.Concat([]command.Attribute{{Write: true}}, everyAttribute(st, theirs), []command.Attribute{{Write: true}})
	if err := propose(ctx, &command.Entry{Kind: command.KindAttributes, Attributes: attributes}); err != nil {
		return fmt.Errorf("copy the attributes: %w", err)
	}
	if tickets := ticketChanges(st.Document, theirs); len(tickets) > 0 {
		if err := propose(ctx, &command.Entry{Kind: command.KindTickets, Tickets: tickets}); err != nil {
			return fmt.Errorf("copy the tickets: %w", err)
		}
	}
	if err := m.loadConfiguration(ctx, st, wanted); err != nil {
		return fmt.Errorf("copy the configuration: %w", err)
	}
	m.source = theirs
	if len(st.Document.Config.Resources) == 0 {
		return nil // The first probes have just begun.
	}
	return proposeStep(ctx, command.TakeoverStep{After: m.record.Index, Probe: true})
}

// everyAttribute is the change of the attributes to those of a document, with the values that wait for their dampening overruled.
func everyAttribute(st *command.State, theirs *cib.Document) []command.Attribute {
	ed := cib.NewEditor(st.Document)
	for _, a := range st.Attributes {
		for _, v := range a.Values {
			if n := st.Document.Status.Node(v.Node); n != nil && a.Waits() {
				ed.SetTransient(ed.Node(n.Name, n.ID), a.Name, cmp.Or(v.Value, "deleted"))
			}
		}
	}
	return attributeChanges(ed.Document(), theirs)
}

func (m *mover) loadConfiguration(ctx context.Context, st *command.State, wanted *cib.Document) error {
	if m.source != nil {
		// To compare passwords with their sealed values is slow, and nobody manages meanwhile.
		if before, err := imported(st.Document, m.source, m.conf, sharedDisk(m.watchdogs)); err == nil && len(cib.Diff(before, wanted)) == 0 {
			return nil
		}
	}
	cl := quorate()
	// A node whose key comes later would get the secrets after its first probes, which fail without them.
	keyed, err := editor.AwaitKeys(ctx, cl, st, m.names())
	if err != nil {
		return err
	}
	return configure(ctx, (&editor.Live{Client: cl}).Stored(ctx, &editor.Snapshot{Doc: st.Document, State: keyed}, cib.Diff(st.Document, wanted)))
}

func configure(ctx context.Context, changes []cib.Change) error {
	if len(changes) == 0 {
		return nil
	}
	_, err := quorate().Propose(ctx, &command.Entry{Kind: command.KindConfig, Actor: steps.Actor,
		Config: &command.Config{Changes: changes, Force: true, Message: steps.Actor}})
	return err
}

// carry gives Quorate the constraints that DRBD's handler has placed in Pacemaker since the last copy. The tools are
// switched and Pacemaker has ended, so none can follow.
func (m *mover) carry(ctx context.Context) error {
	theirs, err := readCIB(cibFile)
	if err != nil {
		m.Note(Finding{Kind: Differs, Subject: "Pacemaker's last CIB", Text: err.Error(), Remedy: "if you use DRBD, check that it is in sync"})
		return nil // Somebody has to manage.
	}
	own := m.world.state.Document
	return configure(ctx, cib.Diff(own, withHandlerConstraints(own, theirs)))
}

func (m *mover) gate() error {
	st := m.world.state
	if err := judge(st, m.source, m.self, time.Now()); err != nil {
		return err
	}
	m.passed = st.StatusRevision
	return nil
}

// judge is the gate for Quorate.
func judge(st *command.State, theirs *cib.Document, leader string, now time.Time) error {
	if len(st.Pending) > 0 {
		return fmt.Errorf("%w: Quorate has still to finish %s on %s", steps.ErrNotYet, st.Pending[0].Key, st.Pending[0].Node)
	}
	for i := range st.Attributes {
		if st.Attributes[i].Waits() {
			return fmt.Errorf("%w: the attribute %s waits for its dampening", steps.ErrNotYet, st.Attributes[i].Name)
		}
	}
	released := *st
	released.Takeover = nil
	doc := command.PolicyDocument(&released, leader)
	wants, reasons, err := decide(policy.Input{Document: doc, Now: now, Quorate: true})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(wants, action.isProbe) {
		for _, c := range st.Claims {
			if c.State == command.ClaimUnprobed {
				return fmt.Errorf("node %s cannot probe %s, so it is not known to be stopped there: %s", c.Node, c.Resource, c.Reason)
			}
		}
	}
	return gate(side{"Pacemaker", theirs}, side{"Quorate", doc}, wants, reasons, now)
}

// testFencing refuses a cluster in which Quorate could not fence a node.
func (m *mover) testFencing(ctx context.Context) error {
	st := asArmed(m.world.state, m.watchdogs)
	if !options.Enabled(st.Document, time.Now(), "fencing-enabled") {
		return nil
	}
	result := fencecheck.Run(st, nil, func(device, node, operation string) fencecheck.Answer {
		reply, err := quorate().Run(ctx, api.RunRequest{Resource: device, Operation: operation, Node: node})
		a := fencecheck.AnswerOf(node, reply, err)
		if err != nil {
			a.Error = err.Error()
		} else if !a.OK {
			a.Error = fmt.Sprintf("exit code %d", reply.RC)
		}
		return a
	})
	if slices.ContainsFunc(result.Nodes, func(n fencecheck.Node) bool { return len(n.By)+len(n.Asked) == 0 && n.Watchdog == 0 }) {
		return fmt.Errorf("%w\n%s", result.Err(), strings.TrimSpace(result.Text()))
	}
	if err := result.Err(); err != nil {
		m.Note(Finding{Kind: Differs, Subject: "fencing", Text: err.Error(), Remedy: "crm fence test says more"})
	}
	return nil
}
