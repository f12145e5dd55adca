package command

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/fencing"
)

// WatchdogAttribute is the transient attribute by which a node reports an armed watchdog, as Guard.String writes it. It holds for the
// machine until it has left, was fenced or has booted anew: a watchdog that was armed goes on when the processes that fed it are others.
const WatchdogAttribute = "#watchdog"

// DiskAgent is the fence agent that leaves a message on a shared disk, and then relies on the target's watchdog.
const DiskAgent = "fence_disk"

// ByDisk reports whether a type of agents fences by a message on a shared disk.
func ByDisk(agent string) bool { return agent == DiskAgent || agent == fencing.SbdAgent }

// NeedsGuard reports whether a type of agents relies on the watchdogs that nodes report. That of sbd does where Quorate watches the slots, which
// any member shows; otherwise the daemon of sbd does, of which nothing is known.
func NeedsGuard(s *State, agent string) bool {
	return agent == DiskAgent || ByDisk(agent) && slices.ContainsFunc(s.Members, func(m Member) bool { return GuardOf(s, m.Name).Disk })
}

// Guard is what a node has reported of its watchdog; the zero value says that none is armed.
type Guard struct {
	// Within is after what time the machine is reset at the latest when nothing allows it to go on.
	Within time.Duration
	// Process is the incarnation that made the report, which it does before it joins.
	Process uint64
	// Disk: a clear slot on the shared disk allows it to go on, too. So it is not off just because time has passed.
	Disk bool
	// MoreDisks is how many shared disks it watches beside the first. It is reported from Level5 on.
	MoreDisks int
}

// String gives "MILLISECONDS PROCESS", with " disk" after it for a node that goes by the shared disk, or " disk+N" with N more.
func (g Guard) String() string {
	text := fmt.Sprintf("%d %x", g.Within.Milliseconds(), g.Process)
	if g.Disk {
		text += " disk"
	}
	if g.MoreDisks > 0 {
		text += "+" + strconv.Itoa(g.MoreDisks)
	}
	return text
}

func parseGuard(text string) Guard {
	within, rest, _ := strings.Cut(text, " ")
	process, by, _ := strings.Cut(rest, " ")
	ms, err := strconv.ParseInt(within, 10, 32)
	if err != nil || ms <= 0 {
		return Guard{}
	}
	g := Guard{Within: time.Duration(ms) * time.Millisecond, Disk: by == "disk"}
	if by == "disk+1" || by == "disk+2" {
		g.Disk, g.MoreDisks = true, int(by[len(by)-1]-'0')
	}
	g.Process, _ = strconv.ParseUint(process, 16, 64) // 0 is no process
	return g
}

// GuardOf is the newest report of a node.
func GuardOf(s *State, node string) Guard {
	for i := range s.Document.Status.Nodes {
		if st := &s.Document.Status.Nodes[i]; st.Name == node {
			if text, ok := cib.Value(st.Attributes, WatchdogAttribute); ok {
				return parseGuard(text)
			}
		}
	}
	return Guard{}
}

// firstReports are those of the processes that join by these facts. They stay, while all other attributes of an earlier boot are forgotten.
func (s memberPart) firstReports(facts []NodeFact) (list []Attribute) {
	for _, f := range facts {
		if g := GuardOf(s.State, f.Name); s.Feature >= Level2 && f.Change == NodeJoined && g.Within > 0 && g.Process == f.Incarnation {
			list = append(list, Attribute{Node: f.Name, Name: WatchdogAttribute, Value: g.String()})
		}
	}
	return list
}

// Watchdog is after what time the watchdog of a node resets it when the cluster counts on it no more; false = time alone proves nothing.
func Watchdog(s *State, node string) (time.Duration, bool) {
	m := s.Member(node)
	if m == nil || m.Incarnation == 0 {
		return 0, false
	}
	g := GuardOf(s, node)
	return g.Within, g.Within > 0 && !g.Disk
}

// DiskWaitParameter tells DiskAgent how long the watchdog of the target takes, as that has reported it. It waits so long at least.
const DiskWaitParameter = "target_watchdog"

// DiskCountParameter tells DiskAgent how many disks the target watches, as that has reported it.
const DiskCountParameter = "target_disks"

// Unguarded names the nodes that may run something and could outlive a fencing by that type of agent. A slot on the shared disk says nothing
// about that: it stays when the node's watchdog is broken, or it does not look at the disk any more.
func Unguarded(s *State, agent string) (names []string) {
	if !NeedsGuard(s, agent) {
		return nil
	}
	for i := range s.Members {
		m := &s.Members[i]
		mayRun := m.Incarnation != 0 || len(s.ClaimedOn(m.Name)) > 0 // one that left services behind has disarmed its watchdog
		// The agent of sbd does not know how many disks the node watches, and might leave its message on too few.
		if g := GuardOf(s, m.Name); !m.Removed && mayRun && (!g.Disk || g.MoreDisks > 0 && agent != DiskAgent) {
			names = append(names, m.Name)
		}
	}
	for _, r := range s.Remotes { // none has a watchdog, or reads the disk
		names = append(names, r.Node.Name)
	}
	return names
}

// WatchdogTimeout is how long after a node was lost its watchdog has certainly reset it (fencing-watchdog-timeout); 0 = as long as each node
// says itself. It reports whether the configuration relies on watchdogs at all.
func WatchdogTimeout(doc *cib.Document) (time.Duration, bool) {
	text := strings.TrimSpace(options.Fixed(doc, "fencing-watchdog-timeout"))
	if strings.HasPrefix(text, "-") {
		return 0, true
	}
	ms, err := cib.ParseInterval(text)
	return time.Duration(ms) * time.Millisecond, err == nil && ms > 0
}

// FewMembers reports whether the loss of any member is that of the majority.
func FewMembers(st *State) bool {
	return len(slices.DeleteFunc(slices.Clone(st.Members), func(m Member) bool { return m.Removed })) <= 2
}

// WatchdogWait is how long the others wait for the watchdog of a node; 0 = waiting proves nothing.
func WatchdogWait(st *State, node string) time.Duration {
	limit, relied := WatchdogTimeout(st.Document)
	if own, armed := Watchdog(st, node); relied && armed && (limit == 0 || own <= limit) && (!FewMembers(st) || st.Agreement.Watchdogs) {
		return max(own, limit)
	}
	return 0
}
