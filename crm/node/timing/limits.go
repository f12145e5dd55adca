package timing

import (
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/membership"
)

// Limits that do not depend on the configuration.
const (
	// ToolWait is how long an agent's tool waits for the leader before the node answers from its own state. Agents call
	// several tools within one operation's timeout.
	ToolWait = time.Second
	// FenceRetry is the pause after one of two voters has failed to fence the other.
	FenceRetry = 5 * time.Second
	// Boot is how long machines that have lost their power together may differ in coming back.
	Boot = 20 * time.Second
	// HandOver is how long a save may take until a leader hands over to a better node. That stops no service.
	HandOver = 2 * time.Second
	// Resume bounds the time between two processes of one of two voters, if the second is to go on as the first would
	// have. After a longer one an administrator may have confirmed the node as down.
	Resume = 10 * time.Second
)

// Limits are the times for which a node waits before it gives somebody up: a peer, the leader, its storage or its runner.
// Table describes each.
type Limits struct {
	MemberSilent  time.Duration
	LeaderSilent  time.Duration
	LeaderAnswers time.Duration
	StorageSilent time.Duration
	StorageHangs  time.Duration
	RunnerSilent  time.Duration
	RunnerHangs   time.Duration
	NeverHeard    time.Duration
	NewPeer       time.Duration
	Leave         time.Duration
	Hold          time.Duration
}

// LimitsOf derives the limits from the dead time. Each grows by as much as that exceeds the default, so a stall that is
// shorter than the dead time reaches none of them, and their order stays. A shorter dead time makes no disk and no
// connection faster, so it shortens only Hold.
func LimitsOf(t membership.Timing) Limits {
	longer := max(0, t.Dead-membership.DefaultTiming.Dead)
	return Limits{
		MemberSilent:  5*time.Second + longer, // a connection that died on one link was replaced by then
		LeaderSilent:  3*time.Second + longer,
		LeaderAnswers: max(2*time.Second, 2*t.Interval),
		StorageSilent: 10*time.Second + longer, // well above what a healthy disk takes under load
		StorageHangs:  20*time.Second + longer,
		RunnerSilent:  membership.DefaultTiming.Dead + longer,
		RunnerHangs:   10*time.Second + longer,
		NeverHeard:    Boot + longer,
		NewPeer:       5*time.Second + longer,
		Leave:         10*time.Second + longer,
		Hold:          11*time.Second + t.Dead, // by default a node without quorum then runs nothing 15 s after the cut
	}
}

// Limit is a row of Table.
type Limit struct {
	Name string
	Time time.Duration
	// What says what happens when the time has passed.
	What string
}

// Table lists the configured timings and the limits that follow from them.
func Table(doc *cib.Document) []Limit {
	t, quorum, _ := Of(doc)
	l := LimitsOf(t)
	return []Limit{
		{"heartbeat", t.Interval, "a node sends the next heartbeat"},
		{"dead-after", t.Dead, "a node without heartbeats is lost"},
		{"quorum-timeout", quorum, "a node without a leader follows no-quorum-policy"},
		{"no-connection", t.StreamDead(), "a node with heartbeats but no connection is cut"},
		{"member-silent", l.MemberSilent, "a node with heartbeats that does not answer in raft is cut"},
		{"cut", membership.Patience, "one of two voters fences the other one that is cut"},
		{"leader-silent", l.LeaderSilent, "a leader with heartbeats that is silent in raft is given up"},
		{"two-node-hold", l.Hold, "one of two voters stops the services that it may not keep, unless its fencing of the other is under way"},
		{"fence-retry", FenceRetry, "one of two voters repeats a fencing that has failed"},
		{"resume", Resume, "one of two voters whose daemon was killed waits for the other one when it is back"},
		{"storage-slow", HandOver, "a leader whose disk does not answer hands over to a better node"},
		{"storage-silent", l.StorageSilent, "a node whose disk does not answer takes no part, and is fenced"},
		{"storage-hangs", l.StorageHangs, "the node process ends if its disk does not answer"},
		{"runner-silent", l.RunnerSilent, "a node whose runner does not answer gets no new resources, and fences nobody"},
		{"runner-hangs", l.RunnerHangs, "such a node is fenced, if the others keep their quorum"},
		{"never-heard", l.NeverHeard, "a member that was not heard since the start is lost"},
		{"new-peer", l.NewPeer, "a member that a new voter or leader has not heard yet is lost; one that is missing when quorum returns is fenced"},
		{"leave", l.Leave, "a voter that leaves goes without having handed over its vote"},
		{"tool-wait", ToolWait, "an agent's tool is answered from the node's own state"},
		{"tool-leader", l.LeaderAnswers, "agents' tools stop waiting for a leader that is silent in raft"},
	}
}

// GuestSilence is how long a guest or a container may be silent on an open stream. A snapshot or a busy host stops it for seconds.
const GuestSilence = 10 * time.Second
