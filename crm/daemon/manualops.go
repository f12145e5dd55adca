package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/executor"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
)

// Bounds of operations by hand.
const (
	// handBegin is how long an operation waits until it may begin: for a monitor to end, or for a probe after the operation
	// before it. Then it is refused; it never begins when nobody counts on it any more.
	handBegin = 20 * time.Second
	handPause = 100 * time.Millisecond // between two tries
	// handConfirm is how long another node has to say that it still wants what it asked for. A question that lay about, since this
	// process or the network stood still, must not be answered by a start that nobody expects.
	handConfirm = 5 * time.Second
	// handMargin is what another node may take beyond the rest for its messages.
	handMargin = 10 * time.Second
	// maxManualOps bounds the operations that are run for other nodes at a time: administrators type them, or one script does.
	maxManualOps = 32 // one more is not answered, and so not run
)

// manualOps runs operations of resources that administrators ask for, here and, over the streams, on other nodes. Whether one may be
// run is decided on the node that runs it. Its result is not recorded in the history, which holds what the cluster did. Instead the
// history of the resource on this node is forgotten before an operation that may change it: the cluster has to probe, and the probe waits
// until the operation has ended. So nothing is ever decided on a history that is wrong, also when the resource is handed back to the
// cluster in the middle. Should this process end meanwhile, the next one finds the run at the runner, waits for it, and probes everything.
//
// Its methods may be called by several goroutines.
type manualOps struct {
	d      *instance
	peers  *peer.Endpoint
	served peer.Limit

	mu   sync.Mutex // guards runs
	runs map[string]chan agents.Result
}

// manualNotice asks a member for an operation by hand (peer.KindRun), or answers (peer.KindRan). The member asks back whether that is
// still wanted (Confirm), hears that it is (Confirm), tells that the operation has begun, then what came of it. It goes over a
// stream, so the sender is known.
type manualNotice struct {
	Kind    peer.Kind       `cbor:"1,keyasint"`
	Number  uint64          `cbor:"2,keyasint"` // of the question, chosen by who asks
	Actor   string          `cbor:"3,keyasint,omitempty"`
	Request *api.RunRequest `cbor:"4,keyasint,omitempty"`
	Begun   time.Duration   `cbor:"5,keyasint,omitempty"` // it has begun, and may take so long
	Reply   *api.RunReply   `cbor:"6,keyasint,omitempty"`
	Error   *api.Error      `cbor:"7,keyasint,omitempty"`
	Confirm bool            `cbor:"8,keyasint,omitempty"`
}

func newManualOps(d *instance, peers *peer.Endpoint) *manualOps {
	h := &manualOps{d: d, peers: peers, served: peer.NewLimit(maxManualOps), runs: map[string]chan agents.Result{}}
	peer.Handle(peers, transport.MaxClient, h.take, peer.KindRun, peer.KindRan)
	return h
}

// run runs an operation on the node that the request names, and returns when it has ended. When ctx ends before the operation has
// begun, it does not begin; one that has begun goes on.
func (h *manualOps) run(ctx context.Context, r api.RunRequest, actor string) (api.RunReply, error) {
	if len(r.Edited) > api.MaxEdited {
		return api.RunReply{}, &server.StateError{Message: fmt.Sprintf("the edited configuration has %d bytes: at most %d", len(r.Edited), api.MaxEdited), Hint: "commit it first"}
	}
	if r.Node == "" || strings.EqualFold(r.Node, h.d.name) {
		return h.here(ctx, r, actor, func(time.Duration) {})
	}
	s, err := h.d.loop.State(ctx, false)
	if err != nil {
		return api.RunReply{}, err
	}
	i := slices.IndexFunc(s.Members, func(m command.Member) bool { return !m.Removed && strings.EqualFold(m.Name, r.Node) })
	if i < 0 {
		return api.RunReply{}, &server.StateError{Message: fmt.Sprintf("no member of the cluster is called %q", r.Node), Hint: "\"crm node show\" lists them"}
	}
	return h.there(ctx, membership.NodeID(s.Members[i].NodeID), r, actor)
}

// here runs an operation on this node.
func (h *manualOps) here(ctx context.Context, r api.RunRequest, actor string, begun func(timeout time.Duration)) (api.RunReply, error) {
	data := addWho(map[string]any{"actor": actor, "resource": short(r.Resource), "operation": short(r.Operation)}, server.Caller(ctx))
	p, run, err := h.begin(ctx, r, actor)
	if err != nil {
		data["refused"] = short(err.Error())
		h.d.note("hand-run", data)
		return api.RunReply{}, err
	}
	data["run"] = run.id
	h.d.note("hand-run", data)
	begun(time.Duration(p.TimeoutMS) * time.Millisecond)
	var res agents.Result
	select {
	case res = <-run.result:
	case <-h.d.loop.quit:
		return api.RunReply{}, errors.New("the daemon ends while the operation runs: what comes of it is not known here")
	}
	reply := api.RunReply{Node: h.d.name, RC: int(res.RC), Status: res.Status.String(), Code: res.RC.String(), Reason: res.Reason, Output: res.Output,
		Truncated: res.Truncated, Took: res.ExecTime, Complete: res.Status == agents.StatusDone}
	return reply, nil
}

// short bounds what a client sent, for a record.
func short(text string) string { return agents.CleanLine(text, agents.MaxReason) }

// handRun is an operation that has begun.
type handRun struct {
	id     string
	result chan agents.Result // has room for the one result
}

// begin starts an operation as soon as it may be run, or says why it may not.
func (h *manualOps) begin(ctx context.Context, r api.RunRequest, actor string) (command.Pending, handRun, error) {
	req := policy.HandRequest{Resource: r.Resource, Operation: r.Operation, Node: h.d.name}
	if len(r.Edited) > 0 {
		doc, _, err := cibxml.Read(r.Edited)
		if err != nil {
			return command.Pending{}, handRun{}, &server.StateError{Message: "the edited configuration: " + err.Error()}
		}
		req.Edited = &doc.Config
	}
	ctx, cancel := context.WithTimeout(ctx, handBegin)
	defer cancel()
	for {
		p, run, err := h.try(ctx, req, actor)
		var hand *policy.HandError
		var state *server.StateError
		again := errors.Is(err, node.ErrMoved) || errors.Is(err, node.ErrUnderWay) || errors.Is(err, executor.ErrBusy)
		switch {
		case errors.As(err, &hand):
			again, state = hand.Passing, &server.StateError{Message: hand.Message, Hint: hand.Hint}
		case again:
			state = &server.StateError{Message: err.Error(), Hint: "try again when \"crm wait\" has returned"}
		case errors.Is(err, node.ErrCutOff):
			state = &server.StateError{Message: err.Error(), Hint: "look at \"crm cluster status\""}
		default:
			return p, run, err
		}
		if !again {
			return p, run, state
		}
		pause := time.NewTimer(handPause)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
			return p, run, state
		case <-h.d.loop.quit:
			pause.Stop()
			return p, run, state
		}
	}
}

// try starts an operation if it may be run in the newest state.
func (h *manualOps) try(ctx context.Context, req policy.HandRequest, actor string) (p command.Pending, run handRun, err error) {
	s, err := h.d.loop.State(ctx, true)
	if err != nil {
		return p, run, err
	}
	if p, err = controller.ByHand(s, h.d.leaderName(s), req, time.Now()); err != nil {
		return p, run, err
	}
	var hold *executor.Hold
	if !policy.Looks(req.Operation) {
		if err = h.do(func(n *node.Node) (err error) {
			hold, err = n.HoldByHand(h.d.loop.now(), time.Now(), s, &p)
			return err
		}); err != nil {
			return p, run, err
		}
		defer func() {
			if err != nil {
				h.d.loop.post(func() { h.d.loop.n.ReleaseByHand(h.d.loop.now(), time.Now(), hold) })
			}
		}()
		if s, err = h.forget(ctx, &p, req, actor); err != nil {
			return p, run, err
		}
	}
	run.result = make(chan agents.Result, 1)
	err = h.do(func(n *node.Node) (err error) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if run.id, err = n.RunByHand(h.d.loop.now(), time.Now(), s, &p, hold); err == nil {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.runs[run.id] = run.result
		}
		return err
	})
	return p, run, err
}

// do runs f on the loop.
func (h *manualOps) do(f func(*node.Node) error) error {
	done := make(chan error, 1)
	if !h.d.loop.post(func() { done <- f(h.d.loop.n) }) {
		return server.ErrNoQuorum
	}
	select {
	case err := <-done:
		return err
	case <-h.d.loop.quit:
		return server.ErrNoQuorum
	}
}

// forget has the history of the resource on this node forgotten, and returns a state in which it is and the cluster still leaves the
// resource alone.
func (h *manualOps) forget(ctx context.Context, p *command.Pending, req policy.HandRequest, actor string) (*command.State, error) {
	_, out, err := h.d.loop.Propose(ctx, &command.Entry{Kind: command.KindForget, Actor: actor, Forget: &command.Forget{Resource: p.Resource, Node: h.d.name}})
	if err == nil {
		err = out.Err
	}
	if err != nil {
		return nil, fmt.Errorf("have the cluster look at %s again: %w", p.Resource, err)
	}
	s, err := h.d.loop.State(ctx, false)
	if err != nil {
		return nil, err
	}
	if req.Operation == string(agents.OpStart) {
		// Of two nodes that are asked at the same time, one at least finds here that it is not known what the other does.
		_, err = controller.ByHand(s, h.d.leaderName(s), req, time.Now())
		return s, err
	}
	return s, controller.LeftAlone(s, h.d.leaderName(s), req.Resource, time.Now())
}

// finished takes the result of a run. One that an earlier process began is of no interest to anybody.
func (h *manualOps) finished(r agents.Result) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if ch := h.runs[r.ID]; ch != nil {
		delete(h.runs, r.ID)
		ch <- r // has room
	}
}

// there has another member run an operation. The request is never sent twice.
func (h *manualOps) there(ctx context.Context, to membership.NodeID, r api.RunRequest, actor string) (api.RunReply, error) {
	ctx, cancel := h.d.loop.whileRunning(ctx)
	defer cancel()
	number := h.peers.NextNumber()
	call := peer.Open[*manualNotice](h.peers, peer.ID{Peer: to, Kind: peer.KindRan, Number: number})
	defer call.Close()
	if err := h.send(ctx, to, &manualNotice{Kind: peer.KindRun, Number: number, Actor: actor, Request: &r}); err != nil {
		return api.RunReply{}, unreached(r.Node, err)
	}
	confirmed := false
	timeout := handMargin
	for {
		a, err := call.Next(ctx, timeout)
		switch {
		case errors.Is(err, peer.ErrTimeout) && !confirmed:
			return api.RunReply{}, unreached(r.Node, err)
		case errors.Is(err, peer.ErrTimeout):
			return api.RunReply{}, unknownEnd(r.Node, "gave no answer in time")
		case errors.Is(err, peer.ErrDisconnected):
			return api.RunReply{}, unknownEnd("the node", "was lost")
		case err != nil && errors.Is(context.Cause(ctx), errLoopEnded):
			return api.RunReply{}, unknownEnd(r.Node, "cannot be heard, since this node's daemon ends")
		case err != nil:
			return api.RunReply{}, err
		case a.Error != nil:
			return api.RunReply{}, &server.StateError{Message: a.Error.Message, Hint: a.Error.Hint}
		case a.Reply != nil:
			return *a.Reply, nil
		case !a.Confirm:
			timeout = min(max(a.Begun, 0), agents.MaxTimeout) + executor.RunnerMargin + handMargin
		case !confirmed:
			if err := h.send(ctx, to, &manualNotice{Kind: peer.KindRun, Number: number, Confirm: true}); err != nil {
				return api.RunReply{}, unreached(r.Node, err)
			}
			confirmed = true
			timeout = handConfirm + handBegin + handMargin
		}
	}
}

func unreached(name string, err error) error {
	return &server.StateError{Message: fmt.Sprintf("%s cannot be reached: %v; the operation was not run", name, err), Hint: "look at \"crm cluster status\""}
}

func unknownEnd(name, why string) error {
	return &server.StateError{Message: fmt.Sprintf("%s %s: whether the operation was run is not known", name, why), Hint: "look at \"crm audit\" on that node, then \"crm resource refresh\""}
}

// send sends a message about a manual operation.
func (h *manualOps) send(ctx context.Context, to membership.NodeID, m *manualNotice) error {
	ctx, cancel := context.WithTimeout(ctx, handMargin)
	defer cancel()
	return h.peers.Send(ctx, to, m)
}

// take handles a message that came from a member. ctx is that of the network.
func (h *manualOps) take(ctx context.Context, from membership.NodeID, m *manualNotice) {
	id := peer.ID{Peer: from, Kind: m.Kind, Number: m.Number}
	if m.Kind == peer.KindRan || m.Confirm {
		h.peers.Deliver(id, m)
		return
	}
	if m.Request == nil {
		h.d.log.Warn("malformed message about an operation by hand", "peer", int(from), "error", "no request")
		return
	}
	err := h.peers.Serve(id, h.served, func() { h.serve(ctx, from, m) })
	if errors.Is(err, peer.ErrBusy) {
		h.d.log.Warn("too many operations by hand for other nodes: one is not run", "peer", int(from), "resource", short(m.Request.Resource))
	}
}

// serve runs an operation for another member, once that has confirmed it, and answers.
func (h *manualOps) serve(ctx context.Context, from membership.NodeID, m *manualNotice) {
	answer := func(a manualNotice) {
		a.Kind, a.Number = peer.KindRan, m.Number
		if err := h.send(ctx, from, &a); err != nil {
			h.d.log.Warn("answer about an operation by hand", "peer", int(from), "resource", short(m.Request.Resource), "error", err)
		}
	}
	confirmation := peer.Open[*manualNotice](h.peers, peer.ID{Peer: from, Kind: peer.KindRun, Number: m.Number})
	defer confirmation.Close()
	asked := time.Now()
	answer(manualNotice{Confirm: true})
	reply, err := api.RunReply{}, error(nil)
	switch {
	case !confirmedInTime(ctx, confirmation, asked):
		err = errors.New("that the operation is still wanted was not confirmed in time; it was not run")
	case len(m.Request.Edited) > api.MaxEdited:
		err = errors.New("the edited configuration is too large")
	default:
		reply, err = h.here(ctx, *m.Request, short(m.Actor)+" on "+h.peerName(ctx, from), func(timeout time.Duration) { answer(manualNotice{Begun: max(timeout, 1)}) })
	}
	if err != nil {
		a := &api.Error{Code: api.CodeState, Message: err.Error()}
		var state *server.StateError
		if errors.As(err, &state) {
			a.Hint = state.Hint
		}
		answer(manualNotice{Error: a})
		return
	}
	answer(manualNotice{Reply: &reply})
}

// confirmedInTime waits for the confirmation that was asked for at a time, and reports whether it came soon enough.
func confirmedInTime(ctx context.Context, confirmation *peer.Call[*manualNotice], asked time.Time) bool {
	_, err := confirmation.Next(ctx, handConfirm)
	return err == nil && time.Since(asked) <= handConfirm // the process may have been stopped meanwhile
}

// peerName is the name of a member, for records.
func (h *manualOps) peerName(ctx context.Context, id membership.NodeID) string {
	if s, err := h.d.loop.State(ctx, false); err == nil {
		if m := s.MemberByID(uint16(id)); m != nil {
			return m.Name
		}
	}
	return fmt.Sprintf("node %d", id)
}
