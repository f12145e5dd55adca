package alert

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func state() *command.State {
	s := command.New()
	s.Members = []command.Member{{Name: "alpha", NodeID: 1, Online: true}, {Name: "beta", NodeID: 2, Online: true}, {Name: "gamma", NodeID: 3}}
	s.Pending = []command.Pending{
		{ID: command.ActionID{Action: 1}, Node: "alpha", Resource: "web", Task: "start", TimeoutMS: 20000},
		{ID: command.ActionID{Action: 2}, Node: "alpha", Target: "gamma", Task: "stonith", FenceOp: "reboot"},
		{ID: command.ActionID{Action: 3}, Node: "alpha", Resource: "web", Task: "notify"},
	}
	return s
}

// Each kind of event, with what the documentation of Pacemaker says that its agents get.
func TestEvents(t *testing.T) {
	for _, tc := range []struct {
		name  string
		entry command.Entry
		want  string // variables that the one event has; "" = no event
	}{
		{"lost", command.Entry{Kind: command.KindNodes, Nodes: &command.Nodes{Facts: []command.NodeFact{{Name: "beta", Change: command.NodeLost}}}},
			"kind=node node=beta desc=lost nodeid=2"},
		{"joined", command.Entry{Kind: command.KindNodes, Nodes: &command.Nodes{Facts: []command.NodeFact{{Name: "gamma", Change: command.NodeJoined}}}},
			"kind=node node=gamma desc=member nodeid=3"},
		{"leaving", command.Entry{Kind: command.KindNodes, Nodes: &command.Nodes{Facts: []command.NodeFact{{Name: "beta", Change: command.NodeLeaving}}}}, ""},
		{"started", command.Entry{Kind: command.KindResults, Results: []command.Result{{ID: command.ActionID{Action: 1}, Node: "alpha", ExecMS: 12}}},
			"kind=resource node=alpha rsc=web task=start interval=0 desc=ok status=0 rc=0 target_rc=0 exec_time=12"},
		{"timed out", command.Entry{Kind: command.KindResults, Results: []command.Result{{ID: command.ActionID{Action: 1}, Node: "alpha", RC: 1, Status: 2}}},
			"kind=resource rsc=web status=2 exec_time=20000"},
		{"monitor failed", command.Entry{Kind: command.KindResults, Results: []command.Result{{ID: command.ActionID{Action: 9}, Node: "alpha", RC: 7,
			Recurring: &command.RecurringKey{Resource: "db", Task: "monitor", IntervalMS: 10000}}}}, "rsc=db task=monitor interval=10000 rc=7"},
		{"notification", command.Entry{Kind: command.KindResults, Results: []command.Result{{ID: command.ActionID{Action: 3}, Node: "alpha"}}}, ""},
		{"fenced", command.Entry{Kind: command.KindResults, Results: []command.Result{{ID: command.ActionID{Action: 2}, Node: "alpha"}}},
			"kind=fencing node=gamma task=reboot rc=0"},
		{"attribute", command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "alpha", Name: "load", Value: "3"}}},
			"kind=attribute node=alpha attribute_name=load attribute_value=3"},
		{"configuration", command.Entry{Kind: command.KindConfig, Config: &command.Config{}}, ""},
	} {
		events := Events(state(), &tc.entry)
		if tc.want == "" {
			if len(events) > 0 {
				t.Errorf("%s: %+v, want no event", tc.name, events)
			}
			continue
		}
		if len(events) != 1 {
			t.Errorf("%s: %d events, want 1", tc.name, len(events))
			continue
		}
		calls := Calls(&cib.Configuration{Alerts: []cib.Alert{{ID: "a", Path: "/x", Select: &cib.AlertSelect{Nodes: true, Fencing: true, Resources: true, AttributesOn: true}}}}, events[0], 7, "1")
		for pair := range strings.FieldsSeq(tc.want) {
			name, value, _ := strings.Cut(pair, "=")
			if got := calls[0].Env["CRM_alert_"+name]; got != value || calls[0].Env["CRM_notify_"+name] != value {
				t.Errorf("%s: %s = %q, want %q", tc.name, name, got, value)
			}
		}
	}
}

// A node that is fenced while it answers is lost by that, and no later entry says so.
func TestEvents_FencedWhileOnline(t *testing.T) {
	online := func() *command.State {
		s := state()
		s.Members[2].Online = true
		return s
	}
	fenced := func(s *command.State, r command.Result) string {
		var got []string
		r.ID, r.Node = command.ActionID{Action: 2}, "alpha"
		for _, e := range Events(s, &command.Entry{Kind: command.KindResults, Results: []command.Result{r}}) {
			got = append(got, e.Vars["desc"])
		}
		return strings.Join(got, "; ")
	}
	if got, want := fenced(online(), command.Result{}), "Operation reboot of gamma by alpha: OK; lost"; got != want {
		t.Errorf("online: %q, want %q", got, want)
	}
	if got := fenced(online(), command.Result{RC: 1}); strings.Contains(got, "lost") {
		t.Errorf("failed: %q", got)
	}
	for _, change := range []func(*command.State){
		func(s *command.State) { s.Members[2].Online = false },
		func(s *command.State) { s.Pending[1].FenceOp = "on" },
	} {
		s := online()
		change(s)
		if got := fenced(s, command.Result{}); strings.Contains(got, "lost") {
			t.Errorf("lost before, or switched on: %q", got)
		}
	}
}

func set(pairs ...string) []cib.AttributeSet {
	s := cib.AttributeSet{}
	for i := 0; i < len(pairs); i += 2 {
		s.Pairs = append(s.Pairs, cib.NVPair{Name: pairs[i], Value: pairs[i+1]})
	}
	return []cib.AttributeSet{s}
}

func TestCalls(t *testing.T) {
	at := time.Date(2026, 2, 3, 4, 5, 6, 789012000, time.UTC)
	c := &cib.Configuration{Alerts: []cib.Alert{
		{ID: "mail", Path: "/mail", Params: set("from", "a@x", "LD_PRELOAD", "/evil", "PATH", "/evil"), Meta: set("timeout", "15s"), Recipients: []cib.AlertRecipient{
			{Value: "one"}, {Value: "two", Params: set("from", "b@x"), Meta: set("timestamp-format", "%D %H:%M", "timeout", "2")}}},
		{ID: "nodes", Path: "/nodes", Select: &cib.AlertSelect{Nodes: true}},
		{ID: "some", Path: "/some", Select: &cib.AlertSelect{AttributesOn: true, Attributes: []cib.AlertAttribute{{Name: "standby"}}}},
	}}
	list := func(e Event) string {
		var out []string
		for _, c := range Calls(c, e, 1, "v") {
			out = append(out, strings.TrimSpace(c.Path+" "+c.Recipient))
		}
		return strings.Join(out, ", ")
	}
	for _, tc := range []struct {
		e    Event
		want string
	}{
		{Event{Kind: Node}, "/mail one, /mail two, /nodes"},
		{Event{Kind: Resource}, "/mail one, /mail two"},
		{Event{Kind: Attribute, Vars: map[string]string{"attribute_name": "load"}}, ""},
		{Event{Kind: Attribute, Vars: map[string]string{"attribute_name": "standby"}}, "/some"},
	} {
		if got := list(tc.e); got != tc.want {
			t.Errorf("%s %v calls %q, want %q", tc.e.Kind, tc.e.Vars, got, tc.want)
		}
	}
	calls := Calls(c, Event{Kind: Node, Node: "n", Time: at}, 42, "v")
	one, two := calls[0], calls[1]
	if calls[2].Timeout != 30*time.Second {
		t.Errorf("an alert without a timeout has %v, not the 30s of Pacemaker's alerts", calls[2].Timeout)
	}
	if one.Timeout != 15*time.Second || two.Timeout != 2*time.Second || one.Env["from"] != "a@x" || two.Env["from"] != "b@x" {
		t.Errorf("calls = %+v, %+v: the recipient's settings must win over the alert's", one, two)
	}
	if one.Env["CRM_alert_timestamp"] != "04:05:06.789012" || two.Env["CRM_alert_timestamp"] != "02/03/26 04:05" ||
		one.Env["CRM_alert_timestamp_epoch"] != "1770091506" || one.Env["CRM_alert_timestamp_usec"] != "789012" || one.Env["CRM_alert_node_sequence"] != "42" {
		t.Errorf("times = %v", one.Env)
	}
	if one.Env["LD_PRELOAD"] != "" || one.Env["PATH"] != "" {
		t.Error("the configuration can choose which code the agent loads")
	}
}

// date(1) is the definition of timestamp-format.
func TestFormat(t *testing.T) {
	date, err := exec.LookPath("date")
	if err != nil {
		t.Skip("no date(1) here")
	}
	formats := []string{"%H:%M:%S.%06N", "%Y-%m-%d,%H:%M:%S.%01N", "%D %H:%M", "%c", "%s %N %3N", "%a %A %b %B %h %e %k|%l|%I %p %j", "%u %w %U %W %V %G %g%%", "%R %r %T %F %x %X %y %C %z %Z", "100%"}
	for _, at := range []string{"2026-02-03 04:05:06.789012345", "2024-12-30 23:59:59.000000001", "2021-01-03 12:00:00.5", "2026-01-01 00:00:00"} {
		when, err := time.Parse("2006-01-02 15:04:05.999999999", at)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range formats {
			cmd := exec.Command(date, "--utc", "--date", at, "+"+f)
			cmd.Env = []string{"LC_ALL=C"}
			want, err := cmd.Output()
			if err != nil {
				t.Skipf("this date(1) is not GNU's: %v", err)
			}
			if got := Format(when, f); got != strings.TrimSuffix(string(want), "\n") {
				t.Errorf("Format(%s, %q) = %q, want %q", at, f, got, want)
			}
		}
	}
}
