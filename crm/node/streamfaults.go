package node

import (
	"encoding/binary"
	"math"

	"github.com/quorate/quorate/membership"
)

// maxReportedFaults bounds the stream faults in one report. More of them would tell an administrator nothing new.
const maxReportedFaults = 16

// streamFault is a link to a peer that passes heartbeats and no streams.
type streamFault struct {
	peer  membership.NodeID
	link  membership.LinkID
	fault membership.StreamFault
}

// encodeStreamFaults lists the faults in a view for a report: for each the peer as a varint, a byte for the link and one for the fault.
// A peer of 0 ends the list.
func encodeStreamFaults(v *membership.View) string {
	var data []byte
	count := 0
	for i := range v.Members {
		for _, l := range v.Members[i].Links {
			if l.Fault != membership.StreamOK && count < maxReportedFaults {
				data = append(binary.AppendUvarint(data, uint64(v.Members[i].Node)), byte(l.Link), byte(l.Fault))
				count++
			}
		}
	}
	return string(data)
}

// decodeStreamFaults reads such a list, as far as it is whole.
func decodeStreamFaults(text string) (list []streamFault) {
	for data := []byte(text); len(list) < maxReportedFaults; {
		peer, size := binary.Uvarint(data)
		if size <= 0 || peer == 0 || peer > math.MaxUint16 || len(data) < size+2 {
			break
		}
		list = append(list, streamFault{membership.NodeID(peer), membership.LinkID(data[size]), membership.StreamFault(data[size+1])})
		data = data[size+2:]
	}
	return list
}

// StreamAnswered gives the answer to one of Output.Probes.
func (n *Node) StreamAnswered(now membership.Instant, id membership.NodeID, link membership.LinkID) {
	n.mem.core.StreamAnswered(id, link, now)
}

// noteStream logs that the stream on a link has failed or recovered, and has the other members notified by the next reports.
func (m *members) noteStream(e membership.StreamChanged) {
	fields := []any{"peer", m.names[e.Node], "link", m.linkName(int(e.Link))}
	if e.Fault == membership.StreamOK {
		m.n.note(Info, "the TCP fault of a link has ended", fields...)
	} else {
		m.n.note(Warn, "link is without TCP", append(fields, "cause", e.Fault.String())...)
	}
	view := m.core.View()
	m.streamFaults = encodeStreamFaults(&view)
}

// reportedStreamFaults returns what another member has reported of its links: the cause by "node/link".
func (m *members) reportedStreamFaults(id membership.NodeID) (causes map[string]string) {
	for _, f := range decodeStreamFaults(m.n.reportOf(m.raftID(id)).streamFaults) {
		if peer, link := m.names[f.peer], m.linkName(int(f.link)); peer != "" && link != "" {
			if causes == nil {
				causes = map[string]string{}
			}
			causes[peer+"/"+link] = f.fault.String()
		}
	}
	return causes
}
