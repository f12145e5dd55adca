package node

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/link"
	"github.com/quorate/quorate/membership/quorum"
)

// Heartbeat is a datagram of the membership layer to a peer on one link.
type Heartbeat = membership.OutHeartbeat

// Known is a member that a node knows of before it has the document.
type Known struct {
	Name  string
	Node  membership.NodeID
	Raft  membership.RaftID
	Key   []byte
	Links []cib.NodeLink
}

// members joins the membership core to the node: it configures the core from the state, and turns what the
// core sees into what the controller and raft need.
type members struct {
	n      *Node
	core   *membership.Core
	timing membership.Timing
	quorum time.Duration // after which a node without a leader looks after itself
	limits timing.Limits
	links  []string
	names  map[membership.NodeID]string
	// The newest view for the controller: it is asked for at every input, and seldom another one.
	seen      []controller.NodeView
	seenAt    uint64
	seenUntil membership.Instant
	levels    map[membership.NodeID]uint32 // the newest feature level that a member's program can run, as it says
	part      participation
	began     membership.Instant
	bye       bool

	streamFaults string // of this node, as its reports have them

	lead    replica.Role // the leader heard last, and the process that was elected
	leadRun membership.Incarnation

	asked     map[membership.RaftID]bool // reachable voters at the last call for an election
	askFor    membership.RaftID
	askAt     membership.Instant
	weakAt    membership.Instant // since when the leader says that it hears no majority; 0 = it hears one
	strangeAt membership.Instant // when leadership was handed over last for the sake of a member that does not know this node

	lost   replica.Role // leader that was given up last, and when
	lostAt membership.Instant
}

func (m *members) init(n *Node) error {
	m.n, m.began, m.levels = n, n.now, map[membership.NodeID]uint32{}
	m.timing, m.part = membership.DefaultTiming, newParticipation()
	if n.cfg.Timing.Heartbeat > 0 {
		m.timing = membership.Timing{Interval: n.cfg.Timing.Heartbeat, Dead: n.cfg.Timing.Dead}
	}
	m.limits = timing.LimitsOf(m.timing)
	cfg := m.config()
	core, err := membership.New(cfg, n.now)
	if err != nil {
		return err
	}
	m.core = core
	return nil
}

// config builds the core's settings from the state, or from what a joiner was told.
func (m *members) config() membership.Config {
	s := m.n.con.state
	known := knownOf(s)
	m.links = s.Links
	if len(known) == 0 {
		known, m.links = m.n.cfg.Known, m.n.cfg.KnownLinks
	} else {
		m.timings(s.Document)
	}
	voters := m.n.con.rep.Members().Voters
	cfg := membership.Config{Self: m.n.cfg.NodeID, Incarnation: m.n.cfg.Incarnation, Boot: m.n.cfg.Boot,
		Timing: m.timing, IgnoreStreams: m.n.cfg.IgnoreStreams, Star: s.ClusterID != "" && s.Feature >= command.Level2}
	if len(cfg.Boot) > membership.MaxBoot {
		cfg.Boot = cfg.Boot[:membership.MaxBoot]
	}
	for i, name := range s.Links[:min(len(s.Links), membership.MaxLinks)] {
		cfg.Ranks[i] = s.Document.Config.Cluster.Link(name).Rank()
	}
	m.names = map[membership.NodeID]string{}
	self := false
	for _, k := range known {
		m.names[k.Node] = k.Name
		self = self || k.Node == cfg.Self
		mem := membership.Member{ID: k.Node, Voter: slices.Contains(voters, k.Raft)}
		for _, l := range k.Links {
			if at := slices.Index(m.links, l.Link); at >= 0 && at < membership.MaxLinks {
				mem.Links |= membership.Links(membership.LinkID(at))
			}
		}
		cfg.Members = append(cfg.Members, mem)
	}
	if !cfg.Star {
		cfg.Members = mesh(cfg.Members, cfg.Self)
	}
	if !self {
		m.names[cfg.Self] = m.n.cfg.Name
		cfg.Members = append(cfg.Members, membership.Member{ID: cfg.Self, Links: membership.Links(0)})
	}
	return cfg
}

// mesh leaves the newest members without a vote out when there are more than can all hear each other: they get nothing to do until the
// feature level of the cluster is raised, and nobody else is kept from anything.
func mesh(list []membership.Member, self membership.NodeID) []membership.Member {
	for i := len(list) - 1; i >= 0 && len(list) > membership.MaxMesh; i-- {
		if !list[i].Voter && list[i].ID != self {
			list = slices.Delete(list, i, i+1)
		}
	}
	return list
}

// configure takes over members, links, voters and timings.
func (m *members) configure() {
	if err := m.core.SetConfig(m.config(), m.n.now); err != nil {
		m.n.note(Warn, "membership settings", "error", err)
	}
	view := m.core.View()
	m.seen, m.streamFaults = nil, encodeStreamFaults(&view)
	m.n.votes.update()
}

func knownOf(s *command.State) []Known {
	var out []Known
	for i := range s.Members {
		mem := &s.Members[i]
		if mem.Removed {
			continue
		}
		k := Known{Name: mem.Name, Node: membership.NodeID(mem.NodeID), Raft: membership.RaftID(mem.RaftID), Key: mem.Key}
		if c := s.Document.Config.Node(mem.Name); c != nil {
			k.Links = s.Document.Config.Cluster.Joining(c)
		}
		out = append(out, k)
	}
	return out
}

// timings takes over the timings of the document. One that would be unstable is left aside with a warning.
func (m *members) timings(doc *cib.Document) {
	next, quorum, err := timing.Of(doc)
	if err != nil {
		m.n.note(Warn, "timings of the document are not used", "error", err)
	}
	m.n.member.SetQuorumTimeout(quorum)
	m.timing, m.quorum, m.limits = next, quorum, timing.LimitsOf(next)
}

// retimed reports whether the document has other timings than those in use.
func (m *members) retimed() bool {
	next, quorum, _ := timing.Of(m.n.con.state.Document)
	return next != m.timing || quorum != m.quorum
}

// checkTimings refuses a change that brings timings which contradict each other.
func (m *members) checkTimings(e *command.Entry) error {
	s := m.n.con.state
	if e.Config == nil || e.Config.Force || s.ClusterID == "" || timing.BudgetOf(s.Document) == 0 &&
		!slices.ContainsFunc(e.Config.Changes, func(c cib.Change) bool { return c.Kind == cib.KindCluster || c.Kind == cib.KindProperties }) {
		return nil
	}
	doc, err := cib.Apply(s.Document, e.Config.Changes)
	if err != nil {
		return nil // Apply says so
	}
	was := timing.Contradictions(s.Document, m.n.wall)
	for _, text := range timing.Contradictions(doc, m.n.wall) {
		if !slices.Contains(was, text) {
			return &command.NetworkError{Text: text + "; nothing was changed, and --force overrides this"}
		}
	}
	return nil
}

// nodeID finds the member with the raft id; 0 = none.
func (m *members) nodeID(id membership.RaftID) membership.NodeID {
	if mem := m.n.con.state.MemberByRaftID(uint64(id)); mem != nil {
		return membership.NodeID(mem.NodeID)
	}
	for _, k := range m.n.cfg.Known {
		if k.Raft == id {
			return k.Node
		}
	}
	return 0
}

// raftID finds the raft id of a node; 0 = none.
func (m *members) raftID(id membership.NodeID) membership.RaftID {
	if mem := m.n.con.state.MemberByID(uint16(id)); mem != nil {
		return membership.RaftID(mem.RaftID)
	}
	return 0
}

// tick sends heartbeats that are due and notices who went silent.
func (m *members) tick() {
	m.local()
	m.judge()
	m.core.Tick(m.n.now)
	m.events()
}

// local tells the core what its heartbeats say about this node.
func (m *members) local() {
	role := m.n.con.role
	quorate := role.Leader != 0
	if role.State == replica.Leader {
		quorate = m.n.votes.majority() && !m.n.survivor.unconfirmed() // raft itself finds out only after its election timeout
	}
	m.core.SetLocal(membership.Local{Leader: m.nodeID(role.Leader), Quorate: quorate, Applied: m.n.con.rep.Applied(), Stalled: m.n.stalled()}, m.n.now)
}

func (m *members) nextTick() membership.Instant {
	if t, ok := m.core.NextTick(); ok {
		return t
	}
	return 1<<63 - 1
}

// events takes what the core gives: heartbeats to send, and what is worth a line in the log. It reports whether
// something changed that the other cores should see.
func (m *members) events() (changed bool) {
	if !m.core.HasReady() {
		return false
	}
	o := m.core.Ready()
	if out := &m.n.out; out.Heartbeats == nil {
		out.Heartbeats = o.Heartbeats
	} else {
		out.Heartbeats = append(out.Heartbeats, o.Heartbeats...)
	}
	m.n.out.Probes = append(m.n.out.Probes, o.Probes...)
	for _, e := range o.Events {
		switch e := e.(type) {
		case membership.NodeChanged:
			changed = true
			level := Info
			if e.To == membership.Lost || e.To == membership.Cut {
				level = Warn
			}
			if e.To == membership.Lost {
				m.n.out.Lost = append(m.n.out.Lost, e.Node)
			}
			m.n.note(level, "node is "+e.To.String(), "peer", m.names[e.Node], "was", e.From.String(), "cause", e.Cause.String())
		case membership.NodeRestarted:
			changed = true
			m.part.began(m.raftID(e.Node), m.n.now)
			m.n.note(Info, "node runs as a new process", "peer", m.names[e.Node])
		case membership.LinkChanged:
			m.noteLink(e)
			m.route(e.Node)
		case membership.RouteChanged:
			m.route(e.Node)
		case membership.StreamChanged:
			m.noteStream(e)
		case membership.Deaf:
			m.n.out.Renew = append(m.n.out.Renew, e.Node)
		case membership.SelfPaused:
			m.part.paused(m.n.now)
			m.n.note(Warn, "this process was paused", "for", e.For)
		}
	}
	if changed {
		m.n.survivor.dropStaleProofs()
		m.n.votes.update()
	}
	return changed
}

// route tells which link to a peer is the best now. The streams find out by themselves only after seconds that one is dead, and raft cannot wait that long.
func (m *members) route(id membership.NodeID) {
	view := m.core.View()
	p, known := view.Member(id)
	if !known || !p.HasRoute {
		return // there is nothing better than what is
	}
	r := Route{Node: id, Best: p.Route}
	for _, l := range p.Links {
		r.Dead[l.Link] = !l.State.Alive()
	}
	m.n.out.Routes = append(m.n.out.Routes, r)
}

// noteLink tells that a link is better or worse than it was.
func (m *members) noteLink(e membership.LinkChanged) {
	a := &e.Alarm
	level := Warn
	if a.To == link.Up {
		level = Info
	}
	fields := []any{"peer", m.names[e.Node], "link", m.linkName(int(e.Link)), "was", a.From.String()}
	if a.To.Alive() && a.Quality.RTT > 0 {
		fields = append(fields, "latency", a.Quality.RTT.Round(time.Microsecond), "loss", fmt.Sprintf("%d%%", a.Quality.Loss))
	}
	if a.Suppressed > 0 {
		fields = append(fields, "changes not logged before", a.Suppressed)
	}
	m.n.note(level, "link is "+a.To.String(), fields...)
}

func (m *members) linkName(i int) string {
	if i < len(m.links) {
		return m.links[i]
	}
	return ""
}

// HeartbeatReceived gives a heartbeat that came from a peer; its sender is authenticated.
func (n *Node) HeartbeatReceived(now membership.Instant, wall time.Time, from membership.NodeID, link membership.LinkID, payload []byte) error {
	n.at(now, wall)
	err := n.mem.core.ReceiveHeartbeat(from, link, payload, now)
	if id := n.mem.raftID(from); err == nil && id != 0 {
		n.con.rep.ObserveApplied(id, n.mem.core.Applied(from))
	}
	if n.mem.events() {
		n.work()
	}
	return err
}

// StreamUp tells that a stream to a peer is connected on a link.
func (n *Node) StreamUp(now membership.Instant, id membership.NodeID, link membership.LinkID) {
	n.mem.part.met(n.mem.raftID(id), now)
	n.mem.core.StreamUp(id, link, now)
	if n.mem.events() {
		n.work()
	}
}

// StreamDown tells that a stream to a peer was lost on a link. reset says that the peer's machine closed it: a
// process that was killed is first known by that.
func (n *Node) StreamDown(now membership.Instant, id membership.NodeID, link membership.LinkID, reset bool) {
	n.mem.core.StreamDown(id, link, reset, now)
	if n.mem.events() {
		n.work()
	}
}

func (m *members) leave() {
	m.bye, m.seen = true, nil
	m.core.Leave(m.n.now)
}

// here reports whether a peer is there: it is heard, or is only overdue.
func here(s membership.State) bool {
	return s == membership.Reachable || s == membership.Suspect
}

// leads reports whether the member with that raft id is there and says that it leads with a majority in sight. A
// leader that lost its majority knows it long before raft tells its followers.
func (m *members) leads(id membership.RaftID) bool {
	node := m.nodeID(id)
	leader, quorate := m.core.Says(node)
	return here(m.core.State(node)) && leader == node && quorate
}

// hears reports whether the member with that raft id is there.
func (m *members) hears(id membership.RaftID) bool {
	return here(m.core.State(m.nodeID(id)))
}

// left reports whether the member with that raft id said goodbye: its process has ended, and runs nothing.
func (m *members) left(id membership.RaftID) bool {
	return m.core.State(m.nodeID(id)) == membership.Left
}

// view is what the leader's controller gets.
func (m *members) view() []controller.NodeView {
	if now := m.core.Changes(); m.seen == nil || now != m.seenAt || m.n.now >= m.seenUntil {
		m.seen, m.seenAt, m.seenUntil = m.look(), now, m.n.now.Add(m.timing.Interval)
	}
	return m.seen
}

func (m *members) look() []controller.NodeView {
	out := []controller.NodeView{{Name: m.n.cfg.Name, Reachable: true, Leaving: m.bye,
		Incarnation: uint64(m.n.cfg.Incarnation), Boot: m.n.cfg.Boot, Feature: m.n.cfg.Feature}}
	v := m.core.View()
	out = slices.Grow(out, len(v.Members))
	for i := range v.Members {
		p := &v.Members[i]
		lost := p.State == membership.Lost || p.State == membership.Cut && p.Cause == membership.Stalled || slices.Contains(v.Isolate, p.Node) ||
			p.State == membership.Unknown && m.n.now >= max(m.began.Add(m.limits.NeverHeard), p.Since.Add(m.limits.NewPeer)) || m.leftUnadmitted(p)
		// A process joins only after raft has its node for a member, and has heard it: the document must not show that it is there before
		// its log shows that it was not (see votes.seenAll).
		raft := m.raftID(p.Node)
		var comesBy time.Duration
		if p.State == membership.Unknown || here(p.State) {
			comesBy = time.Duration(m.began.Add(m.limits.NeverHeard))
		}
		if r := &m.n.votes.regained; r.awaits(p) {
			comesBy = max(comesBy, time.Duration(r.at.Add(m.limits.NewPeer)))
		}
		out = append(out, controller.NodeView{ComesBy: comesBy, Name: m.names[p.Node], Reachable: here(p.State) && !lost && m.n.votes.knows(raft) && !m.part.fresh[raft] && m.n.mayJoin(raft), Lost: lost,
			Left: p.State == membership.Left && !lost, Leaving: p.Leaving, Incarnation: uint64(p.Incarnation), Boot: p.Boot,
			Cut: p.State == membership.Cut, Feature: m.levels[p.Node]})
	}
	for i := range out {
		v := &out[i]
		v.Reachable = v.Reachable && !m.n.self.awaits(v.Name, v.Incarnation, v.Boot) && !m.n.fences.delaysJoin(v.Name, v.Incarnation)
	}
	return out
}

// leftUnadmitted reports whether a goodbye came from another process than the one that the log counts on. It says nothing of what that one ran,
// and nothing more will be heard. A new leader first waits for a newer process that it may have missed.
func (m *members) leftUnadmitted(p *membership.NodeView) bool {
	if p.State != membership.Left || m.n.now < max(p.Since, m.n.health.leading).Add(m.limits.NewPeer) {
		return false
	}
	mem := m.n.con.state.MemberByID(uint16(p.Node))
	return mem != nil && mem.Online && mem.Incarnation != uint64(p.Incarnation)
}

// askAgain is the time after which a call for an election, or a transfer of leadership, is repeated.
const askAgain = time.Second

// leaderCheck calls for an election when the leader is dead, or when there is none and others are there.
func (m *members) leaderCheck() {
	role := m.n.con.role
	if role.State == replica.Leader {
		m.asked = nil
		// The others give up a leader whose runner hangs, but each of its messages would call their election off.
		givenUp := m.n.runner.hangs && len(m.n.votes.conf.Voters) > 2
		if m.bye && !m.n.together || m.n.votes.barred() && m.n.votes.known() || givenUp {
			m.handOver()
		}
		m.handOverIfUnknown()
		return
	}
	if role.Leader != 0 && !m.leaderGone(role) {
		m.asked = nil
		return
	}
	conf := &m.n.votes.conf
	if !slices.Contains(conf.Voters, m.n.cfg.RaftID) {
		return
	}
	if m.n.now < m.askAt.Add(askAgain) && m.n.votes.barred() {
		return // it has just handed over, and would win against a slower successor
	}
	v := m.core.View()
	var voters []replica.Voter
	reachable := map[membership.RaftID]bool{}
	for _, id := range conf.Voters {
		node := m.nodeID(id)
		for i := range v.Members {
			// A former leader that is heard counts as a voter like any other: it has restarted, or lost its majority.
			if p := &v.Members[i]; p.Node == node && here(p.State) {
				voters = append(voters, replica.Voter{ID: id, Applied: p.Applied})
				reachable[id] = true
			}
		}
	}
	if len(voters)+1 < quorum.Needed(len(conf.Voters)) {
		m.asked = nil
		return // no majority: nobody can win
	}
	// Without a leader it is the one that was forgotten when it was asked.
	same := m.asked != nil && len(reachable) == len(m.asked) && (role.Leader == 0 || m.askFor == role.Leader)
	for id := range reachable {
		same = same && m.asked[id]
	}
	if same && m.n.now < m.askAt.Add(askAgain) {
		return
	}
	if role.Leader != 0 {
		// A leader whose messages still come, though its heartbeats do not, is known again with each of them. To
		// forget it every time would answer each message by more than one: a storm.
		if role.Leader == m.lost.Leader && role.Term == m.lost.Term && m.n.now < m.lostAt.Add(askAgain) {
			return
		}
		m.lost, m.lostAt = role, m.n.now
	}
	m.asked, m.askFor, m.askAt = reachable, role.Leader, m.n.now
	if same && role.Leader == 0 {
		m.n.con.rep.StillLeaderless(m.n.now, voters)
		return
	}
	m.n.con.rep.LeaderLost(m.n.now, role.Leader, voters)
}

// freeVote is called before a request for a vote. Raft ignores that while it has a leader, and each message of a leader that is gone
// makes it one again. Followers that forget it at different moments would then never elect another.
func (m *members) freeVote() {
	if role := m.n.con.role; role.State == replica.Follower && role.Leader != 0 && m.leaderGone(role) {
		m.n.con.rep.ForgetLeader(m.n.now)
	}
}

// leaderGone reports whether the leader is dead, or runs as another process than the one that was elected: that
// one leads no more, and nobody but its peers can tell raft so.
func (m *members) leaderGone(role replica.Role) bool {
	id := m.nodeID(role.Leader)
	switch m.core.State(id) {
	case membership.Lost, membership.Left, membership.Cut:
		return true
	}
	// One that leads and hears no majority says so itself, long before raft deposes it.
	if leader, quorate := m.core.Says(id); leader != id || quorate {
		m.weakAt = 0
	} else if m.weakAt == 0 {
		m.weakAt = m.n.now
	} else if m.n.now >= m.weakAt.Add(2*m.timing.Interval) {
		return true
	}
	running := m.core.Incarnation(id)
	if m.lead.Leader != role.Leader || m.lead.Term != role.Term || m.leadRun == 0 {
		m.lead, m.leadRun = role, running
	}
	// A process may be elected before its first heartbeat shows that it is a new one. Then it says itself that it leads.
	if leader, _ := m.core.Says(id); leader == id {
		m.leadRun = running
	}
	return running != m.leadRun
}

// handOver gives leadership to another voter, before this node leaves or gives up its vote: to the one with the fastest disk.
func (m *members) handOver() {
	if m.justAsked() {
		return
	}
	others := slices.DeleteFunc(slices.Clone(m.n.votes.conf.Voters), func(id membership.RaftID) bool {
		return id == m.n.cfg.RaftID || !m.hears(id) || !m.succeeds(id)
	})
	if len(others) > 0 {
		m.transfer(slices.MinFunc(others, func(a, b membership.RaftID) int {
			return cmp.Compare(m.n.reportOf(a).save, m.n.reportOf(b).save)
		}))
	}
}

// justAsked reports whether this node has called for an election, or begun a transfer, too recently to begin another.
func (m *members) justAsked() bool { return m.askAt != 0 && m.n.now < m.askAt.Add(askAgain) }

// transfer asks a voter to take over as the leader, and reports whether raft took the request.
func (m *members) transfer(to membership.RaftID) bool {
	m.askAt = m.n.now
	return m.n.con.rep.TransferLeader(m.n.now, to) == nil
}

// others are the members that this node exchanges no heartbeats with, since neither has a vote: what is known of them is what the
// document says.
func (m *members) others(v *membership.View) (peers []api.Peer) {
	for i := range m.n.con.state.Members {
		mem := &m.n.con.state.Members[i]
		if _, heard := v.Member(membership.NodeID(mem.NodeID)); heard || mem.Removed || mem.Name == m.n.cfg.Name {
			continue
		}
		p := api.Peer{Node: mem.Name, State: "lost", Cause: "as the cluster says"}
		switch {
		case mem.Online:
			p.State = "reachable"
		case mem.Incarnation == 0:
			p.State = "left"
		}
		peers = append(peers, p)
	}
	return peers
}

// Peers describes the other members for status output: state, links, and who hears whom.
func (n *Node) Peers() (peers []api.Peer, matrix []api.Row) {
	m := &n.mem
	v := m.core.View()
	for i := range v.Members {
		p := &v.Members[i]
		ap := api.Peer{Node: m.names[p.Node], State: p.State.String(), Cause: p.Cause.String(), Connected: p.Stream}
		if p.Leaving && here(p.State) {
			ap.State = "leaving"
		}
		for _, l := range p.Links {
			k := api.PeerLink{Link: m.linkName(int(l.Link)), State: l.State.String(),
				Latency: l.Quality.RTT, Loss: float64(l.Quality.Loss) / 100, InUse: p.HasRoute && p.Route == l.Link}
			if l.Fault != membership.StreamOK {
				k.State, k.NoTCP = link.Degraded.String(), l.Fault.String()
			}
			ap.Links = append(ap.Links, k)
		}
		peers = append(peers, ap)
	}
	peers = append(peers, m.others(&v)...)
	for _, row := range m.core.Matrix() {
		r := api.Row{Node: m.names[row.Node], NoTCP: m.reportedStreamFaults(row.Node)}
		for _, h := range row.Heard {
			for i := range membership.MaxLinks {
				if h.Links&membership.Links(membership.LinkID(i)) != 0 {
					r.Hears = append(r.Hears, m.names[h.Node]+"/"+m.linkName(i))
				}
			}
		}
		matrix = append(matrix, r)
	}
	return peers, matrix
}
