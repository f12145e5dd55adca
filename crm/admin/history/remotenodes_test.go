package history

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// newRemoteScene adds the remote node r with far, and the guest g with inside, whose vm runs on c.
func newRemoteScene() *scene {
	s := newScene("a")
	for _, name := range []string{"g", "r"} {
		s.state.Remotes = append(s.state.Remotes, &command.RemoteNode{Node: command.Member{Name: name, Online: true, Incarnation: 1}})
		s.state.Document.Status.Nodes = append(s.state.Document.Status.Nodes, cib.NodeState{ID: name, Name: name})
	}
	s.state.Remotes[0].Launcher = "vm"
	for _, x := range [][2]string{{"c", "vm"}, {"c", "g"}, {"b", "r"}, {"g", "inside"}, {"r", "far"}} {
		s.record(s.state, x[0], x[1], "start", 0)
	}
	return s
}

func editRemote(next *command.State, name string, edit func(r *command.RemoteNode)) {
	next.Remotes = slices.Clone(next.Remotes)
	at := slices.IndexFunc(next.Remotes, func(r *command.RemoteNode) bool { return r.Node.Name == name })
	r := *next.Remotes[at]
	edit(&r)
	next.Remotes[at] = &r
}

func switchOff(next *command.State, name string) {
	editRemote(next, name, func(r *command.RemoteNode) { r.Node.Fenced, r.Node.Incarnation, r.Absent = 1, 0, true })
	next.Document.Status.Node(name).History = nil
}

func TestRecorder_RemoteNodes(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name string
		play func(s *scene)
		want string
	}{
		{"the connection of a lost node is no service, and the attempts to make it are no incidents", func(s *scene) {
			s.apply(0, func(next *command.State) {
				s.record(next, "b", "r", "monitor", 1)
				editRemote(next, "r", func(r *command.RemoteNode) { r.Absent = true })
			})
			s.action(10, 500, command.Pending{Task: "stonith", Target: "r", FenceOp: "off", Node: "a"}, func(next *command.State, id command.ActionID) {
				next.Fencing = []command.FencingRecord{{ID: id, Target: "r", Op: "off", By: "a", OK: true, Index: next.Index}}
				switchOff(next, "r")
			})
			s.run(500, 700, "start", "far", "a", 0)
			connect := command.Pending{Task: "start", Resource: "r", Node: "a", Class: "ocf", Provider: "pacemaker", Type: "remote"}
			s.action(700, 60700, connect, func(next *command.State, _ command.ActionID) { s.record(next, "a", "r", "start", 1) })
		}, `Node r was lost: recovered: far was down for 700 ms
outage far, 0 +700 ms
failed Monitor r, 0 +0 ms
fencing Fence r, 10 +490 ms
operation Start far, 500 +200 ms`},
		{"the services of a guest are down from the last heartbeat of its host", func(s *scene) {
			s.lose(1500)
			s.action(1500, 2000, command.Pending{Task: "stonith", Target: "c", FenceOp: "reboot", Node: "b"}, func(next *command.State, id command.ActionID) {
				fenced(next, command.FencingRecord{ID: id, By: "b", OK: true})
				switchOff(next, "g")
			})
			s.run(2000, 2100, "start", "web", "a", 0)
			s.run(2100, 3000, "start", "vm", "a", 0)
			s.run(4000, 5000, "start", "inside", "g", 0)
		}, `Nodes c, g were lost: recovered: 3 services were down for up to 5.00 s
outage web, 0 +2.10 s
outage vm, 0 +3.00 s
outage inside, 0 +5.00 s
detection Detect loss of c, 0 +1.50 s
fencing Fence c, 1500 +500 ms
operation Start web, 2000 +100 ms
operation Start vm, 2100 +900 ms
operation Start inside, 4000 +1.00 s`},
		{"a stop in order is no incident", func(s *scene) {
			s.run(0, 100, "stop", "far", "r", 0)
			s.apply(200, func(next *command.State) {
				editRemote(next, "r", func(r *command.RemoteNode) { r.Node.Incarnation = 0 })
			})
		}, ""},
	} {
		s := newRemoteScene()
		row.play(s)
		if got := s.told(); got != row.want {
			t.Errorf("%s:\n%s\nwant\n%s", row.name, got, row.want)
		}
	}
}

// After "crm cluster recover" the log has the confirmation first, and no detection.
func TestTitle_ConfirmationIsNoFencing(t *testing.T) {
	t.Parallel()
	s := newScene("a")
	s.apply(0, func(next *command.State) {
		fenced(next, command.FencingRecord{OK: true, By: "a", Detail: command.ConfirmedDetail, Actor: "joe"})
	})
	if got := title(&s.recorder.Incidents(at(0))[0]); got != "Node c was confirmed to be off" {
		t.Errorf("title() = %q", got)
	}
}
