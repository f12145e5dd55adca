package node

import (
	"encoding/binary"
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
)

// msgReport is the type of the messages by which a node reports that it is slow, that it is electing, or that a link has lost TCP. They travel like
// raft's messages, so one that arrives also shows that those do. A node that has nothing to report sends none, and a
// release that does not know the type drops it.
//
// Context has one byte of flags, the time of a save in milliseconds as a varint, and the faults of streams (encodeStreamFaults).
// Unknown flags and what follows are ignored.
const msgReport = raftpb.MessageType(101)

// Flags of a report. The list is append-only.
const (
	reportSlowDisk byte = 1 << iota
	reportStarved
	reportElecting
)

const (
	// reportEvery is the time between two reports. The first of an election comes as late, so a usual one needs none.
	reportEvery = 500 * time.Millisecond
	// reportValid is how long a report counts.
	reportValid = 6 * reportEvery
	// maxReportedSave bounds what a report can make others wait for.
	maxReportedSave = 10 * time.Minute
)

// report is what a node says about itself.
type report struct {
	// save is how long its saves take; 0 means that they are not slow.
	save time.Duration
	// slowDisk says that the saves are slow enough, or have been for long enough, to warn of it.
	slowDisk bool
	// starved says that its process often runs late.
	starved bool
	// electing says that it votes, knows no leader, hears the receiver and does not want it fenced.
	electing bool
	// streamFaults are its links that pass heartbeats and no streams, encoded.
	streamFaults string
}

func (r report) encode() []byte {
	var flags byte
	if r.slowDisk {
		flags |= reportSlowDisk
	}
	if r.starved {
		flags |= reportStarved
	}
	if r.electing {
		flags |= reportElecting
	}
	return append(binary.AppendUvarint([]byte{flags}, uint64(r.save.Milliseconds())), r.streamFaults...)
}

func decodeReport(data []byte) (report, error) {
	if len(data) == 0 {
		return report{}, fmt.Errorf("%w: a report is empty", replica.ErrMessage)
	}
	ms, size := binary.Uvarint(data[1:])
	if size <= 0 {
		return report{}, fmt.Errorf("%w: a report has no time of a save", replica.ErrMessage)
	}
	return report{
		save:     time.Duration(min(ms, uint64(maxReportedSave.Milliseconds()))) * time.Millisecond,
		slowDisk: data[0]&reportSlowDisk != 0,
		starved:  data[0]&reportStarved != 0,
		electing: data[0]&reportElecting != 0,

		streamFaults: string(data[1+size:]),
	}, nil
}

// reports holds what the other members have reported.
type reports struct {
	received map[membership.RaftID]receivedReport
	// sentAt is when this node sent its own report last, and sent is what it said then.
	sentAt membership.Instant
	sent   report
	// leaderless is since when this node knows no leader; 0 means that it knows one.
	leaderless membership.Instant
}

type receivedReport struct {
	report
	at membership.Instant
}

// reportOf returns the newest report of a member that is heard; the zero value means that it has nothing to report.
func (n *Node) reportOf(id membership.RaftID) report {
	r, ok := n.reports.received[id]
	if !ok || n.now >= r.at.Add(reportValid) || !n.mem.hears(id) {
		return report{}
	}
	return r.report
}

// takeReport takes a message of the type msgReport.
func (n *Node) takeReport(m *raftpb.Message) error {
	r, err := decodeReport(m.GetContext())
	from := membership.RaftID(m.GetFrom())
	if err != nil || n.mem.nodeID(from) == 0 {
		return err
	}
	n.reports.received[from] = receivedReport{r, n.now}
	if r.electing {
		n.mem.part.spoke(from, n.now) // it takes part, although its vote may wait for its disk
	}
	return nil
}

// sendReports reports to the members that are heard when it is time, and once more when there is nothing left to report.
// Heartbeats make the ticks for it.
func (n *Node) sendReports() {
	s := &n.reports
	switch {
	case n.con.role.Leader != 0:
		s.leaderless = 0
	case s.leaderless == 0:
		s.leaderless = max(n.now, 1)
	}
	if n.now < s.sentAt.Add(reportEvery) {
		return
	}
	own := n.ownReport()
	own.streamFaults = n.mem.streamFaults
	own.electing = s.leaderless != 0 && n.now >= s.leaderless.Add(reportEvery) && n.canElect()
	if own == (report{}) && s.sent == own {
		return
	}
	s.sentAt, s.sent = n.now, own
	view := n.mem.core.View()
	for i := range view.Members {
		p := &view.Members[i]
		to := n.mem.raftID(p.Node)
		if to == 0 || !here(p.State) {
			continue
		}
		r := own
		r.electing = own.electing && !n.wantsFenced(&view, p)
		n.sendReport(to, r)
	}
}

func (n *Node) sendReport(to membership.RaftID, r report) {
	n.out.Messages = append(n.out.Messages, n.reportMessage(to, r))
}

func (n *Node) reportMessage(to membership.RaftID, r report) *raftpb.Message {
	return &raftpb.Message{Type: msgReport.Enum(), From: new(uint64(n.cfg.RaftID)), To: new(uint64(to)), Context: r.encode()}
}
