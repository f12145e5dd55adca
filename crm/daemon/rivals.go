package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/keyring"
)

// A recovery removes the nodes that it was told are off. If they are not, they are no members any more, and no raft message
// shows that they have a history of their own. Where both sides have removed each other, neither would even connect to the
// other. So a node asks at their addresses whether they run.

const (
	// rivalAsk is the pause between two questions. It grows with the age of the recovery up to rivalAskOld, while nobody answers.
	rivalAsk    = 5 * time.Second
	rivalAskOld = 5 * time.Minute
	// rivalAfter is how long a removed node may run until it is reported. One that comes back learns of its removal sooner, and leaves.
	rivalAfter = 10 * time.Second
	// rivalMemory is how long the report outlasts the last answer of a machine that has become unreachable.
	rivalMemory = 10 * time.Minute
)

// rivals are the nodes that were removed by a recovery or in a split brain, and that still run under their old identity.
type rivals struct {
	mu   sync.Mutex // guards seen
	seen map[membership.NodeID]rival
}

type rival struct {
	name        string
	first, last time.Time
}

// leftBehind returns the removed members that a recovery did not hear, with the time of the newest such recovery in
// milliseconds since 1970, and those that were removed while they had another history. Those whose address a member has now are left out.
func leftBehind(s *command.State) (list []command.Member, newest int64) {
	live := layoutOf(s).members
	for _, m := range s.Members {
		if !m.Removed {
			continue
		}
		reused := false
		for _, k := range live {
			reused = reused || sharesAddress(k.Links, m.Links)
		}
		found := m.Diverged && !reused
		for _, r := range s.Lineage {
			if !reused && slices.Contains(r.Without, m.NodeID) {
				found, newest = true, max(newest, r.Time)
			}
		}
		if found {
			list = append(list, m)
		}
	}
	return list, newest
}

// watchRivals asks the nodes that recoveries have removed, until ctx ends.
func (n *network) watchRivals(ctx context.Context) {
	round := time.NewTicker(rivalAsk)
	defer round.Stop()
	var asked time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-round.C:
		}
		s, err := n.d.loop.State(ctx, false)
		if err != nil {
			continue
		}
		list, newest := leftBehind(s)
		pause := min(time.Since(time.UnixMilli(newest))/100, rivalAskOld)
		if answered := n.rivals.keep(list); len(list) == 0 || !answered && time.Since(asked) < pause {
			continue
		}
		asked = time.Now()
		n.askRivals(ctx, list)
	}
}

func (n *network) askRivals(ctx context.Context, list []command.Member) {
	for batch := range slices.Chunk(list, askAtOnce) {
		var group sync.WaitGroup
		for _, m := range batch {
			group.Go(func() {
				err := n.stream.Ask(ctx, membership.NodeID(m.NodeID))
				if n.rivals.answered(&m, err, time.Now()) {
					n.d.log.Error("a removed node runs on and has another history", "peer", m.Name)
				}
			})
		}
		group.Wait()
	}
}

// keep forgets all but the listed nodes, and reports whether one of them has answered.
func (r *rivals) keep(list []command.Member) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.seen, func(id membership.NodeID, _ rival) bool {
		return !slices.ContainsFunc(list, func(m command.Member) bool { return m.NodeID == uint16(id) })
	})
	return len(r.seen) > 0
}

// answered takes the end of a question to a removed node, and reports whether that is a rival from now on. A node that runs
// shows a certificate of this cluster which is no member's. A machine that refuses the connection runs no node.
func (r *rivals) answered(m *command.Member, err error, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := membership.NodeID(m.NodeID)
	v, known := r.seen[id]
	if !errors.Is(err, keyring.ErrNotMember) {
		if errors.Is(err, syscall.ECONNREFUSED) || !v.certain() || now.Sub(v.last) >= rivalMemory {
			delete(r.seen, id)
		}
		return false
	}
	if !known {
		v = rival{name: m.Name, first: now}
	}
	was := v.certain()
	v.last = now
	if r.seen == nil {
		r.seen = map[membership.NodeID]rival{}
	}
	r.seen[id] = v
	return v.certain() && !was
}

func (v rival) certain() bool { return v.last.Sub(v.first) >= rivalAfter }

// any reports whether a removed node has answered, even if not for long enough to be reported.
func (r *rivals) any() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.seen) > 0
}

// warning returns the report for the status; "" means that there is no rival.
func (r *rivals) warning() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var names []string
	for _, v := range r.seen {
		if v.certain() {
			names = append(names, v.name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return api.SplitBrain + fmt.Sprintf("%s was removed from this cluster, but the daemon runs on there with another history, and "+
		"%s", strings.Join(names, ", "), chooseSide)
}

// chooseSide ends a report of a split brain in which one side has removed the other.
const chooseSide = "resources may be active twice; choose the side to give up, and run on each of its nodes: crm cluster leave"

// splitBrains reports those that no raft message shows: nodes that were removed here and run on, and members that have removed
// this node although it has quorum.
func (n *network) splitBrains(quorate bool) (list []string) {
	if text := n.rivals.warning(); text != "" {
		list = append(list, text)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if say, _ := n.dismissedBy(); quorate && len(say) > 0 {
		list = append(list, api.SplitBrain+fmt.Sprintf("%s has quorum, but was removed from the cluster according to %s, and %s",
			n.d.name, strings.Join(say, ", "), chooseSide))
	}
	return list
}
