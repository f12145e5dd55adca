package twin

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const failover = `primitive db ocf:twin:Service params service=db
primitive app ocf:twin:Service params service=app
primitive mail ocf:twin:Service params service=mail
order after Mandatory: db app
steps
poweroff n1
boot
`

func mustParse(t *testing.T, text string) *Scenario {
	t.Helper()
	s, err := Parse("test", text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// run is a recording of failover. Its second step has the fencing and the starts of db, app and mail, one after the other.
func run() Recording {
	call := func(place int, node, resource, operation string) Call {
		return Call{Node: node, Resource: resource, Operation: operation, Result: "0", Begin: 10 * place, End: 10*place + 5,
			Environment: map[string]string{"OCF_RESKEY_port": "1", metaPrefix + "notify_active_uname": "n2 n3"}, Tools: "$ crm_node -n\nn2\nexit 0\n"}
	}
	return Recording{{Output: "exit 0\n"}, {
		Calls: []Call{call(0, "n1", fenceAgentName, "reboot"), call(1, "n2", "db", "start"), call(2, "n2", "app", "start"),
			call(3, "n3", "mail", "start")},
		Services: []string{"app started n2", "db started n2"}, Monitors: []string{"n2 db monitor-1000"}, Status: []string{"node n1 offline"},
		Quorate: true,
	}, {}}
}

func TestCompare_FindsEachKind(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name   string
		change func(o *Outcome)
		want   []Kind
	}{
		{"nothing", func(*Outcome) {}, nil},
		{"unrelated starts in another order", func(o *Outcome) { o.Calls[3].Begin, o.Calls[3].End = 7, 8 }, nil},
		{"a list in another order", func(o *Outcome) { o.Calls[1].Environment[metaPrefix+"notify_active_uname"] = "n3 n2" }, nil},
		{"a reboot by off and on", func(o *Outcome) {
			o.Calls[0].Operation = "off"
			o.Calls = append(o.Calls, Call{Node: "n1", Resource: fenceAgentName, Operation: "on"})
		}, nil},
		{"a default that is spelled out", func(o *Outcome) { o.Calls[1].Environment["OCF_CHECK_LEVEL"] = "0" }, nil},
		{"another value in its place", func(o *Outcome) { o.Calls[1].Environment["OCF_CHECK_LEVEL"] = "10" }, []Kind{KindEnvironment}},
		{"a node missing in a list", func(o *Outcome) { o.Calls[1].Environment[metaPrefix+"notify_active_uname"] = "n2" }, []Kind{KindEnvironment}},
		{"a parameter missing", func(o *Outcome) { delete(o.Calls[1].Environment, "OCF_RESKEY_port") }, []Kind{KindEnvironment}},
		{"a node left off", func(o *Outcome) { o.Calls[0].Operation = "off" }, []Kind{KindFenced}},
		{"no fencing", func(o *Outcome) { o.Calls = o.Calls[1:] }, []Kind{KindFenced, KindCalls}},
		{"ordered starts overlap", func(o *Outcome) { o.Calls[2].Begin = 12 }, []Kind{KindOrder}},
		{"a start before the fencing ends", func(o *Outcome) { o.Calls[3].Begin = 2 }, []Kind{KindOrder}},
		{"a call too many", func(o *Outcome) { o.Calls = append(o.Calls, o.Calls[1]) }, []Kind{KindCalls}},
		{"a failed call", func(o *Outcome) { o.Calls[1].Result = "1" }, []Kind{KindCalls}},
		{"a tool's exit code", func(o *Outcome) { o.Calls[1].Tools = "$ crm_node -n\nn2\nexit 1\n" }, []Kind{KindTools}},
		{"a service elsewhere", func(o *Outcome) { o.Services[0] = "app started n3" }, []Kind{KindPlacement}},
		{"a monitor missing", func(o *Outcome) { o.Monitors = nil }, []Kind{KindMonitors}},
		{"another status", func(o *Outcome) { o.Status[0] = "node n1 unclean" }, []Kind{KindStatus}},
		{"another output", func(o *Outcome) { o.Output = "exit 1\n" }, []Kind{KindOutput}},
		{"no rest", func(o *Outcome) { o.Restless = "n1 is unclean" }, []Kind{KindRest}},
	} {
		ours := run()
		row.change(&ours[1])
		var got []Kind
		for _, d := range Compare(mustParse(t, failover), []Recording{run()}, ours).Unexplained() {
			got = append(got, d.Kind)
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s: Compare() finds %v, want %v", row.name, got, row.want)
		}
	}
}

// Quorate may repeat a notification where Pacemaker has, and nowhere else.
func TestCompare_RepeatedNotifications(t *testing.T) {
	t.Parallel()
	notified := func(times int) Recording {
		r := run()
		for i := range times {
			r[1].Calls = append(r[1].Calls, Call{Node: "n3", Resource: "db", Operation: "notify-pre-promote", Result: "0", Begin: 50 + 2*i, End: 51 + 2*i})
		}
		return r
	}
	for _, row := range []struct{ theirs, ours, differences int }{{2, 2, 0}, {2, 1, 0}, {1, 2, 1}, {2, 3, 1}} {
		found := Compare(mustParse(t, failover), []Recording{notified(row.theirs)}, notified(row.ours)).Unexplained()
		if len(found) != row.differences {
			t.Errorf("%+v: Compare() finds %v", row, found)
		}
	}
}

func TestCompare_SeveralRunsOfPacemaker(t *testing.T) {
	t.Parallel()
	s, elsewhere, ours := mustParse(t, failover), run(), run()
	elsewhere[1].Services = []string{"db started n3"}
	elsewhere[2].Output, ours[2].Output = "late", "late"
	if r := Compare(s, []Recording{elsewhere}, ours); r.Steps != 2 {
		t.Errorf("%d steps are compared, want none after the clusters have parted in the second", r.Steps)
	}
	// The run that has parted does not excuse a later step.
	found := Compare(s, []Recording{elsewhere, run()}, ours).Unexplained()
	if len(found) != 1 || found[0].Step != 2 {
		t.Errorf("Compare() finds %v, want the output of the last step", found)
	}
}

// Further probes are intended only for a resource that may migrate, without quorum, and if they find nothing.
func TestCompare_ProbesForALiveMigration(t *testing.T) {
	t.Parallel()
	s := mustParse(t, strings.Replace(failover, "service=app", "service=app meta allow-migrate=true", 1))
	for _, row := range []struct {
		resource, result string
		quorate, want    bool
	}{{"app", "7", false, true}, {"app", "7", true, false}, {"app", "0", false, false}, {"mail", "7", false, false}} {
		theirs, ours := run(), run()
		ours[0].Quorate, ours[1].Quorate = true, row.quorate
		ours[1].Calls = append(ours[1].Calls, Call{Node: "n2", Resource: row.resource, Operation: "probe", Result: row.result})
		if got := len(Compare(s, []Recording{theirs}, ours).Unexplained()) == 0; got != row.want {
			t.Errorf("%+v: the probe is intended: %v", row, got)
		}
	}
}

// An order after a promotion holds back the demote. Pacemaker stops an unpromoted instance beside the dependent service.
func TestCompare_OrderOfStops(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		awaited, operation string
		differs            bool
	}{{"start", "stop", true}, {"start", "demote", true}, {"promote", "demote", true}, {"promote", "stop", false}} {
		s := mustParse(t, failover)
		s.ordered[[2]string{"db", "app"}] = row.awaited
		stops := func(begin int) Recording {
			r := run()
			r[1].Calls = []Call{{Node: "n2", Resource: "app", Operation: "stop", Result: "0", Begin: 1, End: 4},
				{Node: "n2", Resource: "db", Operation: row.operation, Result: "0", Begin: begin, End: 9}}
			return r
		}
		if found := Compare(s, []Recording{stops(5)}, stops(2)).Unexplained(); len(found) > 0 != row.differs {
			t.Errorf("%+v: Compare() finds %v", row, found)
		}
	}
}

// The notifications of a restart are intended only together with that restart.
func TestCompare_ChangeAfterDemote(t *testing.T) {
	t.Parallel()
	s := mustParse(t, failover)
	s.Steps[1].Line = "$ crm_resource -r db -p port -v 2"
	for _, before := range []string{"demote", "start"} {
		theirs, ours := run(), run()
		theirs[0].Calls = []Call{{Node: "n2", Resource: "db", Operation: before, Result: "0"}}
		ours[0].Calls, theirs[1].Calls = theirs[0].Calls, nil
		ours[1].Calls = []Call{{Node: "n1", Resource: "db", Operation: "notify-pre-stop", Result: "0"},
			{Node: "n2", Resource: "db", Operation: "stop", Result: "0"}, {Node: "n2", Resource: "db", Operation: "start", Result: "0"}}
		if found := Compare(s, []Recording{theirs}, ours).Unexplained(); len(found) != map[string]int{"demote": 0, "start": 2}[before] {
			t.Errorf("after a %s Compare() finds %v", before, found)
		}
	}
}

func TestSummary_AControlMustDiffer(t *testing.T) {
	t.Parallel()
	s, ours := mustParse(t, "differs placement\n"+failover), run()
	var summary Summary
	if summary.Add(s, Compare(s, []Recording{run()}, ours), nil); summary.Failed != 1 {
		t.Error("a control without its difference passes")
	}
	ours[1].Services = nil
	if summary.Add(s, Compare(s, []Recording{run()}, ours), nil); summary.Failed != 1 {
		t.Error("a control with its difference fails")
	}
}

func TestIntended_AreThoseOfTheManual(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../../docs/fidelity.md")
	if err != nil {
		t.Fatal(err)
	}
	var listed, known []string
	for _, m := range regexp.MustCompile(`(?m)^\| \*\*(.+?)\*\* \|`).FindAllStringSubmatch(string(manual), -1) {
		listed = append(listed, m[1])
	}
	for _, k := range intended {
		known = append(known, k.name)
	}
	if !slices.Equal(listed, known) {
		t.Errorf("docs/fidelity.md lists\n%s\nwant\n%s", strings.Join(listed, "\n"), strings.Join(known, "\n"))
	}
}

// A service on a node that is offline is intended in the status only if it does run there.
func TestCompare_LeftRunning(t *testing.T) {
	t.Parallel()
	for node, want := range map[string]bool{"n1": true, "n2": false} {
		theirs, ours := run(), run()
		theirs[1].Services = []string{"db started " + node}
		ours[1].Services = theirs[1].Services
		ours[1].Status = append(ours[1].Status, "resource db Started n1")
		if got := len(Compare(mustParse(t, failover), []Recording{theirs}, ours).Unexplained()) == 0; got != want {
			t.Errorf("with db on %s, its status on n1 is intended: %v", node, got)
		}
	}
}

// What is intended on a remote node is a difference on a member.
func TestCompare_VariablesOnARemoteNode(t *testing.T) {
	t.Parallel()
	for head, want := range map[string]bool{"nodes 2\nremote\n": true, "nodes 3\n": false} {
		ours := run()
		ours[1].Calls[3].Environment["HA_debug"] = "0" // on n3
		if got := len(Compare(mustParse(t, head+failover), []Recording{run()}, ours).Unexplained()) == 0; got != want {
			t.Errorf("with %q the variable is intended: %v", head, got)
		}
	}
}
