package membership

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/membership/detector"
	"github.com/quorate/quorate/membership/link"
)

const (
	// goodbyeBeats is how often a goodbye is said: with 10 % loss on the only link, one goodbye of a
	// thousand is not heard, and then the node counts as lost after the dead time.
	goodbyeBeats = 3
	// minStreamDead bounds from below the time in which a stream must come: two handshakes and a back-off.
	minStreamDead = 2 * time.Second
	// witnessBeats is the age, in intervals, up to which the row of a peer says anything about whom it
	// hears now.
	witnessBeats = 3
	// deafAfter is how long heartbeats may fail to go both ways beside an open stream until that is told; the pause
	// doubles up to deafMost.
	deafAfter = time.Second
	deafMost  = time.Minute
	// oldNeeds is how many heartbeats in a row bring a process back that was replaced by another.
	oldNeeds = 5
	// oldIncarnations is the number of past processes of a peer whose late datagrams are recognised.
	oldIncarnations = 4
	// maxEvents bounds the events that wait; the oldest go first. It is far above what one input makes.
	maxEvents = 10_000
)

// storedRow is a row of the matrix and the local instant at which its node said it.
type storedRow struct {
	row  Row
	said Instant
	us   LinkSet // on which its node hears this one
	// counted says that the row was young enough to belong to the matrix when that was looked at last.
	counted bool
}

type linkState struct {
	link   link.Link
	stream streamHealth
	// The newest heartbeat received: its "sent" field and the instant, for the echo.
	echo   uint64
	echoAt Instant
	echoOK bool
}

type peer struct {
	id    NodeID
	voter bool
	use   LinkSet  // links that both have
	used  []LinkID // the same, ascending
	links [MaxLinks]linkState
	row   *storedRow      // what it says, or is said to; nil = nothing is known
	cfg   detector.Config // own timing, stretched to what the peer promises
	// arrived is its newest heartbeat; the next is read into the same lists.
	arrived heartbeat
	// promised is the interval that the peer announced last; 0 = none.
	promised time.Duration

	incarnation Incarnation
	old         []Incarnation // newest last, at most oldIncarnations
	lastHeard   Instant       // newest heartbeat of it on any link
	firstHeard  Instant       // first heartbeat of its present process
	// Another process that is heard in between: heartbeats in a row, by its ascending clock; 0 = none.
	other      Incarnation
	otherSent  uint64
	otherCount int

	boot    string
	sent    uint64 // highest "sent" of this incarnation: the newest state of the fields below
	flags   byte
	back    bool // streams have come up again since it said goodbye
	leader  NodeID
	applied uint64

	everHeard bool // by this process
	unbroken  bool // it was not lost since it was heard here last
	twoWay    bool // heard us in its present incarnation
	oneWay    bool
	oneWayAt  Instant // since when, valid with oneWay

	streams    LinkSet
	noStreamAt Instant // since when no stream is open though it is heard
	noStream   bool    // called so
	noPart     bool    // it takes no part in the log, says the owner
	reset      bool    // all streams were reset, and no later heartbeats came yet
	resetSent  uint64  // newest heartbeat at that time, by the peer's clock

	// While a stream is open and heartbeats do not go both ways: when that is told next, and the pause after it; 0 = neither.
	deafAt    Instant
	deafPause time.Duration

	elsewhere   bool // silent here, but heard by others
	elsewhereAt Instant

	state State
	cause Cause
	since Instant

	apart   bool // lives outside of the set that goes on, since apartAt
	apartAt Instant
	losses  int

	route    LinkID
	hasRoute bool
}

// Core is the membership state machine of one node. Inputs are its methods that take the present instant;
// instants must not go backwards (an earlier one counts as the newest seen). After each input the owner
// takes [Core.Ready], and it calls [Core.Tick] at [Core.NextTick] at the latest: a Core that is called late
// concludes that its process was stopped. A Core is not safe for concurrent use.
type Core struct {
	cfg   Config
	now   Instant
	start Instant
	// graceUntil is the end of the time after a pause in which nobody is accused of not hearing this node.
	graceUntil Instant
	peers      []*peer            // ascending by id
	open       map[NodeID]LinkSet // streams, also to members that are no peers yet
	own        Row
	votes      bool    // this node has a vote
	wake       Instant // not after the next instant at which time alone changes something
	part       int     // where the next part of the own row begins, when it has more than one
	local      Local
	pause      detector.Pause

	nextBeat, lastBeat Instant
	nextProbe          Instant
	beaten             bool
	seq                uint64        // of the last heartbeats; one count for all, since a peer that is dropped and taken up again remembers its last
	pace               time.Duration // time between heartbeats now
	paceUntil          Instant       // pace is kept until then
	rotate             int           // where the next heartbeat begins with others' rows
	leaving            bool
	goodbyes           int // to be sent; -1 = not asked
	gone               bool

	dirty       bool    // the matrix changed
	weighAt     Instant // the set that goes on is not looked for again before
	best        []NodeID
	bestSince   Instant
	number      ViewID
	changes     uint64
	shown       [2][]NodeID // Together and Isolate as of the last ViewChanged
	shownOut    bool
	heartbeats  []OutHeartbeat
	probes      []Probe
	events      []Event
	rowsScratch []byte
	steady      bool // all peers but workers are reachable, and in the set that goes on
}

// Local is what the owner tells of its own node for the heartbeats.
type Local struct {
	// Leader is whom this node follows, itself while it leads; 0 = nobody. It breaks ties in [Matrix.Best].
	Leader NodeID
	// Quorate says that this node believes to have quorum. Applied is its raft index.
	Quorate bool
	Applied uint64
	// Stalled says that this node cannot work, though it lives: the others are to do without it.
	Stalled bool
}

// New returns the state machine of a node that starts now.
func New(cfg Config, now Instant) (*Core, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	c := &Core{start: now, now: now, open: map[NodeID]LinkSet{}, goodbyes: -1, nextBeat: now, bestSince: now}
	c.adopt(cfg.normal())
	c.finish()
	return c, nil
}

// SetConfig changes members, links and timing. Self, Incarnation and Boot must stay as they are. When it
// returns an error nothing has changed.
func (c *Core) SetConfig(cfg Config, now Instant) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	if cfg.Self != c.cfg.Self || cfg.Incarnation != c.cfg.Incarnation || cfg.Boot != c.cfg.Boot {
		return fmt.Errorf("%w: number, incarnation and boot mark of a node can't change while it runs", ErrConfig)
	}
	c.advance(now)
	c.adopt(cfg.normal())
	c.finish()
	return nil
}

func (c *Core) adopt(cfg Config) {
	old := c.cfg.Timing
	c.cfg = cfg
	switch {
	case c.pace == 0:
		c.pace = cfg.Timing.Interval
	case cfg.Timing == old:
	case cfg.Timing.Interval > c.pace:
		// Peers that have not heard of the longer interval must not miss heartbeats: the old pace is kept
		// until they have been told, many times over.
		c.paceUntil = c.now.Add(4 * old.Dead)
	default:
		c.pace = cfg.Timing.Interval
	}
	self := cfg.Members[slices.IndexFunc(cfg.Members, func(m Member) bool { return m.ID == cfg.Self })]
	c.votes = self.Voter
	peers := make([]*peer, 0, len(cfg.Members)-1)
	for _, m := range cfg.Members {
		if m.ID == cfg.Self || cfg.Star && !m.Voter && !self.Voter {
			continue
		}
		p := c.peer(m.ID)
		if p == nil {
			p = &peer{id: m.ID, cause: NeverHeard, since: c.now, streams: c.open[m.ID], noStreamAt: c.now}
			p.cfg = detector.Config{Interval: cfg.Timing.Interval, Dead: cfg.Timing.Dead}
		}
		p.voter = m.Voter
		use := m.Links & self.Links
		for l := LinkID(0); l < MaxLinks; l++ {
			if use.Has(l) && !p.use.Has(l) {
				p.links[l] = linkState{link: link.New(p.cfg, c.now), stream: streamHealth{noHeartbeatsAt: c.now}}
			}
		}
		p.use, p.used = use, use.IDs()
		if len(p.used) == 1 {
			p.links[p.used[0]].stream.works(c.now) // it is not probed any more
		}
		peers = append(peers, p)
	}
	c.peers = peers
	for _, p := range c.peers {
		c.retime(p, p.promised)
	}
	c.own.Node = cfg.Self
	c.dirty = true
	c.hurry()
}

func (c *Core) peer(id NodeID) *peer {
	// Nodes are numbered from 1 without gaps until one is removed, and this node is not among its peers.
	for _, i := range [...]int{int(id) - 1, int(id) - 2} {
		if i >= 0 && i < len(c.peers) && c.peers[i].id == id {
			return c.peers[i]
		}
	}
	i, ok := slices.BinarySearchFunc(c.peers, id, func(p *peer, id NodeID) int { return int(p.id) - int(id) })
	if !ok {
		return nil
	}
	return c.peers[i]
}

// retime stretches the own timing to the interval that the peer promises: while a change of the timing is
// on its way, the slower side counts.
func (c *Core) retime(p *peer, promised time.Duration) {
	t := c.cfg.Timing
	cfg := detector.Config{Interval: t.Interval, Dead: t.Dead}
	if promised > t.Interval {
		cfg.Interval = promised
		cfg.Dead = max(t.Dead, time.Duration(float64(t.Dead)*float64(promised)/float64(t.Interval)))
	}
	if cfg == p.cfg {
		return
	}
	p.cfg = cfg
	for _, l := range p.used {
		p.links[l].link.SetConfig(cfg, c.now)
	}
}

// settle is how long a partial fault must look the same before anything is concluded from it.
func (c *Core) settle() time.Duration {
	return max(c.cfg.Timing.Dead/4, 2*c.cfg.Timing.Interval)
}

// counts reports whether a row belongs to the matrix. What a peer said that is heard here counts until
// that peer is silent; what was heard through others, as long as its node can't be dead.
func (c *Core) counts(p *peer, s *storedRow) bool {
	return c.heard(p) != 0 || c.now.Sub(s.said) <= p.cfg.Dead+2*p.cfg.Interval
}

func (c *Core) streamDead() time.Duration { return c.cfg.Timing.StreamDead() }

// StreamDead is how long a peer may be heard without an open stream until it is cut.
func (t Timing) StreamDead() time.Duration { return max(2*t.Dead, minStreamDead) }

// hurry sends the next heartbeats early: something changed that peers should know. Not more often than
// four times an interval.
func (c *Core) hurry() {
	at := c.now
	if c.beaten {
		at = max(at, c.lastBeat.Add(c.pace/4))
	}
	c.nextBeat = min(c.nextBeat, at)
}

// join sends the next heartbeats with the ones that have just come, when they are nearly due: so the nodes of a
// cluster beat together, and each is woken once in an interval, not once for each peer. It makes no heartbeat late.
func (c *Core) join() {
	if c.beaten && c.goodbyes < 0 && c.nextBeat.Sub(c.now) <= c.pace/4 {
		c.nextBeat = min(c.nextBeat, c.now)
	}
}

// advance is the first step of every input.
func (c *Core) advance(now Instant) {
	c.now = max(c.now, now)
	late, paused := c.pause.Observe(c.now, max(c.cfg.Timing.Interval/2, 10*time.Millisecond))
	if !paused {
		return
	}
	if late >= c.cfg.Timing.Dead/4 {
		c.emit(SelfPaused{For: late})
	}
	for _, p := range c.peers {
		for _, l := range p.used {
			p.links[l].link.Excuse(c.now, late)
			p.links[l].stream.behindAt = p.links[l].stream.behindAt.Add(late)
		}
		// All waiting begins again: the reasons for it may be in the sockets.
		p.oneWayAt, p.noStreamAt, p.elsewhereAt, p.deafPause = c.now, c.now, c.now, 0
	}
	c.bestSince = c.now
	// After a long pause peers say with reason that they do not hear this node; they will again.
	c.graceUntil = max(c.graceUntil, c.now.Add(min(late+2*c.cfg.Timing.Interval, c.cfg.Timing.Dead)))
}

// Tick notes that time has passed.
func (c *Core) Tick(now Instant) {
	c.advance(now)
	for _, p := range c.peers {
		for _, l := range p.used {
			p.links[l].link.Tick(c.now)
		}
	}
	c.finish()
}

// SetLocal tells what the heartbeats say about this node.
func (c *Core) SetLocal(l Local, now Instant) {
	if c.local.Applied = l.Applied; l == c.local {
		return // the index waits for the next heartbeat
	}
	c.advance(now)
	c.dirty = c.dirty || l.Leader != c.local.Leader
	c.local = l
	c.hurry()
	c.finish()
}

// Leave announces that this node was asked to stop. It stays a member until [Core.Goodbye].
func (c *Core) Leave(now Instant) {
	c.advance(now)
	c.leaving = true
	c.hurry()
	c.finish()
}

// SetPart tells whether a peer takes part in the log. One that does not is cut, as one without a stream.
func (c *Core) SetPart(id NodeID, part bool, now Instant) {
	p := c.peer(id)
	if p == nil || p.noPart == !part {
		return
	}
	c.advance(now)
	p.noPart = !part
	c.finish()
}

// worker reports whether a peer has no vote and is heard by voters only.
func (c *Core) worker(p *peer) bool { return p != nil && c.cfg.Star && !p.voter }

// tells returns the links to a peer that the own row tells: those on which it is heard, and of a worker those that work both ways,
// since nobody else tells that.
func (c *Core) tells(p *peer) LinkSet {
	s := c.heard(p)
	if s != 0 && c.worker(p) {
		s &= c.hearsUs(p)
	}
	return s
}

// finish is the last step of every input: it draws the conclusions.
func (c *Core) finish() {
	for _, p := range c.peers {
		c.watch(p)
	}
	c.refreshRow()
	for _, p := range c.peers {
		c.conclude(p)
	}
	c.decide()
	if !c.gone && !c.now.Before(c.nextBeat) && len(c.peers) > 0 {
		c.beat()
		c.probe()
	}
	if len(c.peers) == 0 && c.goodbyes > 0 {
		c.goodbyes, c.gone = 0, true
	}
	// Everything else that waits is at least two intervals long, and is looked at with each heartbeat.
	c.wake, c.steady = c.nextBeat, !c.shownOut
	for _, p := range c.peers {
		c.wake = min(c.wake, c.deadline(p))
		c.steady = c.steady && (c.worker(p) || p.state == Reachable && !p.oneWay && !p.apart)
	}
	c.expect()
}

// Changes counts what became different in the states of members, their processes and what they announce.
func (c *Core) Changes() uint64 { return c.changes }

func (c *Core) emit(e Event) {
	c.changes++
	if len(c.events) >= maxEvents {
		c.events = slices.Delete(c.events, 0, 1)
	}
	c.events = append(c.events, e)
}

// NextTick returns when Tick must be called at the latest; false while there is nothing to wait for, which
// is so only for a cluster of one node, and after the goodbye.
func (c *Core) NextTick() (Instant, bool) {
	if len(c.peers) == 0 || c.gone {
		return 0, false
	}
	return max(c.wake, c.now), true
}

// HasReady reports whether Ready has anything to give.
func (c *Core) HasReady() bool { return len(c.heartbeats) > 0 || len(c.events) > 0 }

// Ready returns what is to be done since it was called last.
func (c *Core) Ready() Output {
	o := Output{Heartbeats: c.heartbeats, Probes: c.probes, Events: c.events, Gone: c.gone}
	c.heartbeats, c.probes, c.events = nil, nil, nil
	return o
}
