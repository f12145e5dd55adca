package node

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/node/pair"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/tiebreak"
)

// claimant asks the tie-breaker. The claims of an agreement form a chain that begins at its round, and the holder of the
// last one has the right to continue. The holder is one boot of one node.
//
// A node that contends adds its claim if the chain is empty or ends with one of its own earlier boots, and has lost if it
// ends with one of the other node. A node that has become the only voter in another way, such as by an administrator's
// word, adds its claim in any case, so that the other one loses after a boot.
type claimant struct {
	n *Node
	// request is the newest one, and out says that its answer is waited for. first is the round at which its chain begins.
	request tiebreak.Request
	out     bool
	first   uint64
	// marks says that it is the claim of a sole voter.
	marks bool
	// marked is the first round of the chain that this process ends as the sole voter, and markAt the time of the next attempt.
	marked uint64
	markAt membership.Instant
}

// claim begins at the agreed round.
func (c *claimant) claim(round uint64, marks bool) {
	c.first, c.marks = round, marks
	c.n.agreement.claimed = round
	c.send(round, c.holder())
}

// holder is how this boot of this node is named in a claim.
func (c *claimant) holder() string { return fmt.Sprintf("%d/%.64s", c.n.cfg.RaftID, c.n.cfg.Boot) }

// send claims a round for holder, or with "" only reads it.
func (c *claimant) send(round uint64, holder string) {
	s := c.n.con.state
	c.out, c.request = true, tiebreak.Request{ID: c.request.ID + 1, Holder: holder,
		Key: tiebreak.Key{Cluster: s.ClusterID, Lineage: fmt.Sprintf("%x", s.Agreement.Processes), Round: round}}
	c.n.out.Claims = append(c.n.out.Claims, c.request)
}

// idle is called while the node misses nobody. It drops a claim that nobody waits for, and makes that of a sole voter.
func (c *claimant) idle() {
	c.out = c.out && c.marks
	n := c.n
	if !n.votes.sole() || n.leader == nil || c.out || n.now < c.markAt {
		return
	}
	if round := n.agreement.terms().round; round != 0 && round != c.marked {
		c.claim(round, true)
	}
}

// ClaimAnswered gives the answer to one of Output.Claims.
func (n *Node) ClaimAnswered(now membership.Instant, wall time.Time, a tiebreak.Answer) {
	n.at(now, wall)
	c := &n.claimant
	if a.ID != c.request.ID || !c.out {
		return
	}
	round := c.request.Key.Round
	newest, superseded := tiebreak.IsSuperseded(a.Holder)
	switch {
	case a.Error != "":
		c.end(pair.Unanswered, a.Error)
	case a.Holder == c.holder():
		c.end(pair.Won, "")
	case superseded && newest > round:
		c.send(newest, c.holder()) // which is taken, so the answer names its holder
	case c.marks, strings.HasPrefix(a.Holder, fmt.Sprintf("%d/", n.cfg.RaftID)):
		c.send(round+1, c.holder())
	case superseded: // by a claim of another agreement
		c.end(pair.Lost, "")
	case a.Holder != "":
		c.send(round+1, "")
	default:
		n.agreement.claimed = 0 // the winner knows when the round is used up
		c.end(pair.Lost, "")
	}
	n.work()
}

func (c *claimant) end(outcome pair.Claim, problem string) {
	n := c.n
	c.out = false
	if !c.marks {
		n.survivor.claimed(c.first, outcome, problem)
		return
	}
	if c.markAt = n.now.Add(timing.FenceRetry); outcome == pair.Won {
		c.marked = c.first
	}
}
