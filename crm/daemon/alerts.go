package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/alert"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
)

// alertPrefix begins the ids of runs of alert agents, whose results are nobody else's.
const alertPrefix = "alert-"

// Bounds of alerts. Their agents run beside everything else: nothing waits for them.
const (
	maxAlertQueue = 2000 // calls that wait for one recipient; the newest are dropped, and counted
	maxAlertRuns  = 64   // calls for one recipient that start at once when the node stops
	alertDrain    = 4 * time.Second
	alertMemory   = time.Hour
)

// alerts runs alert agents for what this node had applied.
type alerts struct {
	name  string // of the node
	start func(agents.Request) error
	ack   func(id string) error

	mu       sync.Mutex
	sequence uint64 // of the newest event
	runs     uint64
	lanes    map[alertLane][]alertRun // the first of each runs, the others wait
	going    map[string]alertRun
	trouble  map[string]alertTrouble // by alert
	dropped  int
	// droppedAt is when the last call was dropped.
	droppedAt time.Time
}

// alertLane is whom calls are for. Each gets its calls one after the other, in the order of their numbers, and one that hangs keeps no other waiting.
type alertLane struct{ alert, path, recipient string }

func laneOf(c alert.Call) alertLane { return alertLane{c.Alert, c.Path, c.Recipient} }

type alertRun struct {
	id   string
	call alert.Call
	done chan agents.Result // nil = nobody waits
}

// alertTrouble is the newest failure of an alert's agent.
type alertTrouble struct {
	times int
	text  string
	at    time.Time
}

func newAlerts(name string, incarnation uint64, now time.Time, start func(agents.Request) error, ack func(string) error) *alerts {
	// Numbers grow over restarts, too: more than one event a second in all the life of a process is not to be had.
	return &alerts{name: name, sequence: uint64(now.Unix()), runs: incarnation, start: start, ack: ack,
		lanes: map[alertLane][]alertRun{}, going: map[string]alertRun{}, trouble: map[string]alertTrouble{}}
}

// tell has the agents called that the configuration has for these events.
func (a *alerts) tell(c *cib.Configuration, events []alert.Event) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.prune(c.Alerts)
	for _, e := range events {
		a.sequence++
		for _, call := range alert.Calls(c, e, a.sequence, version.Version) {
			lane := laneOf(call)
			if len(a.lanes[lane]) > maxAlertQueue {
				a.dropped, a.droppedAt = a.dropped+1, time.Now()
				continue
			}
			if a.lanes[lane] = append(a.lanes[lane], a.run(call, nil)); len(a.lanes[lane]) == 1 {
				a.begin(a.lanes[lane][0])
			}
		}
	}
}

// prune forgets the calls that wait for an agent which is not configured any more. The caller holds the lock.
func (a *alerts) prune(configured []cib.Alert) {
	for lane := range a.lanes {
		if !slices.ContainsFunc(configured, func(x cib.Alert) bool { return x.ID == lane.alert && x.Path == lane.path }) {
			delete(a.lanes, lane)
		}
	}
}

// drain gives the agents a last moment when the node has left: the runner ends them with it.
func (a *alerts) drain() {
	for began := time.Now(); time.Since(began) < alertDrain; time.Sleep(alertDrain / 200) {
		if time.Since(began) > alertDrain/4 {
			a.flush()
		}
		a.mu.Lock()
		idle := len(a.going) == 0
		a.mu.Unlock()
		if idle {
			return
		}
	}
}

// flush starts the newest of the calls that still wait: out of order is better than never.
func (a *alerts) flush() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for lane, list := range a.lanes {
		delete(a.lanes, lane)
		for _, r := range list[max(1, len(list)-maxAlertRuns):] {
			a.begin(r)
		}
	}
}

// run gives a call its id. The caller holds the lock.
func (a *alerts) run(call alert.Call, done chan agents.Result) alertRun {
	a.runs++
	return alertRun{fmt.Sprintf("%s%x", alertPrefix, a.runs), call, done}
}

// begin starts a run. The caller holds the lock.
func (a *alerts) begin(r alertRun) {
	a.going[r.id] = r
	req := agents.Request{ID: r.id, Resource: alertResource(r.call.Alert), Agent: agents.Ref{Class: agents.ClassAlert, Type: r.call.Path}, Operation: "alert",
		Timeout: r.call.Timeout, Params: r.call.Env}
	if err := a.start(req); err != nil {
		a.ended(agents.Refused(req, agents.StatusError, agents.RCGeneric, err.Error()))
	}
}

// next starts what waited for a run that has ended. The caller holds the lock.
func (a *alerts) next(ended alertRun) {
	lane := laneOf(ended.call)
	switch list := a.lanes[lane]; {
	case len(list) == 0 || list[0].id != ended.id: // a test, or of an alert that is gone
	case len(list) == 1:
		delete(a.lanes, lane)
	default:
		a.lanes[lane] = list[1:]
		a.begin(list[1])
	}
}

// alertResource is the id of the alert as a name that a request may have.
func alertResource(id string) string {
	if agents.ValidateName("alert", id) != nil {
		return "alert"
	}
	return id
}

// finished takes the result of a run; false = it is no alert's.
func (a *alerts) finished(r agents.Result) bool {
	if !strings.HasPrefix(r.ID, alertPrefix) {
		return false
	}
	_ = a.ack(r.ID) // a result that is not acknowledged is sent again, and passed over
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended(r)
	return true
}

// ended notes what came of a run. The caller holds the lock.
func (a *alerts) ended(r agents.Result) {
	run, ok := a.going[r.ID]
	if !ok {
		return
	}
	delete(a.going, r.ID)
	defer a.next(run)
	if run.done != nil {
		run.done <- r // has room
	}
	if r.Status == agents.StatusDone && r.RC == agents.RCOK {
		delete(a.trouble, run.call.Alert)
		return
	}
	text := r.Status.String()
	if r.Status == agents.StatusDone {
		text = fmt.Sprintf("exit code %d", int(r.RC))
	}
	if r.Reason != "" {
		text += ": " + r.Reason
	}
	t := a.trouble[run.call.Alert]
	a.trouble[run.call.Alert] = alertTrouble{t.times + 1, text, time.Now()}
}

// late is how many calls wait for their turn.
func (a *alerts) late() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.waiting()
}

func (a *alerts) waiting() (n int) {
	for _, list := range a.lanes {
		n += len(list) - 1
	}
	return n
}

// warnings says which agents of the configured alerts fail, and how many calls are late.
func (a *alerts) warnings(now time.Time, configured []cib.Alert) (out []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, t := range a.trouble {
		if now.Sub(t.at) > alertMemory || !slices.ContainsFunc(configured, func(x cib.Alert) bool { return x.ID == name }) {
			delete(a.trouble, name)
			continue
		}
		out = append(out, fmt.Sprintf("the agent of alert %s has failed %d times on %s, last at %s: %s", name, t.times, a.name, t.at.Format(time.TimeOnly), t.text))
	}
	slices.Sort(out)
	if a.waiting() == 0 && now.Sub(a.droppedAt) > alertMemory {
		a.dropped = 0
	}
	if a.dropped > 0 {
		out = append(out, fmt.Sprintf("%d calls of alert agents were dropped on %s: %d of them hang, and %d wait", a.dropped, a.name, len(a.going), a.waiting()))
	}
	return out
}

// test calls the agents of one alert with an event that is marked as a test, and waits for them.
func (a *alerts) test(ctx context.Context, s *command.State, id string) (api.AlertReply, error) {
	i := slices.IndexFunc(s.Document.Config.Alerts, func(x cib.Alert) bool { return x.ID == id })
	if i < 0 {
		return api.AlertReply{}, &server.NotFoundError{Message: fmt.Sprintf("there is no alert %q", id), Hint: `"crm configure show type:alert" lists them`}
	}
	c := cib.Configuration{Alerts: []cib.Alert{s.Document.Config.Alerts[i]}}
	c.Alerts[0].Select = nil
	e := alert.Event{Kind: alert.Node, Node: a.name, Time: time.Now(), Vars: map[string]string{"desc": "test: this node is a member", "nodeid": "0"}}
	if m := s.Member(a.name); m != nil {
		e.Vars["nodeid"] = fmt.Sprint(m.NodeID)
	}
	a.mu.Lock()
	a.sequence++
	var runs []alertRun
	for _, call := range alert.Calls(&c, e, a.sequence, version.Version) {
		runs = append(runs, a.run(call, make(chan agents.Result, 1)))
	}
	for _, r := range runs {
		a.begin(r) // somebody waits for them
	}
	a.mu.Unlock()
	reply := api.AlertReply{Node: a.name}
	for _, r := range runs {
		select {
		case <-ctx.Done():
			return reply, ctx.Err()
		case res := <-r.done:
			reply.Runs = append(reply.Runs, api.AlertRun{Recipient: r.call.Recipient, RC: int(res.RC), Status: res.Status.String(), Reason: res.Reason, Output: string(res.Output), Took: res.ExecTime})
		}
	}
	return reply, nil
}
