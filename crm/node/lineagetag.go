package node

import (
	"errors"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate/crm/store/command"
)

// lineageField is the number of the protobuf field in which each raft message carries its sender's lineageTag. Raft's
// schema does not have it, so a release that knows nothing of lineages ignores it.
const lineageField protowire.Number = 5404

// lineageTag is what two nodes need to know of each other to tell whether they have one history.
//
// Its encoding is the applied index as a varint, and then for each recovery its index as a varint and its id in 8 bytes.
type lineageTag struct {
	applied uint64
	// recoveries are the newest ones, oldest first. Only their Index and ID count.
	recoveries []command.Recovery
}

func tagOf(s *command.State) lineageTag { return lineageTag{s.Index, s.Lineage} }

// divergesFrom reports whether neither history descends from the other.
func (t lineageTag) divergesFrom(other lineageTag) bool { return t.passed(other) || other.passed(t) }

// passed reports whether t has applied the index of a recovery of the other history without finding it there. A node that
// only lags has not got so far.
func (t lineageTag) passed(other lineageTag) bool {
	return slices.ContainsFunc(other.recoveries, func(r command.Recovery) bool {
		forgotten := len(t.recoveries) >= command.MaxRecoveries && r.Index < t.recoveries[0].Index
		same := func(own command.Recovery) bool { return own.ID == r.ID && own.Index == r.Index }
		return r.Index <= t.applied && !forgotten && !slices.ContainsFunc(t.recoveries, same)
	})
}

// encode returns the tag as a protobuf field.
func (t lineageTag) encode() []byte {
	value := protowire.AppendVarint(nil, t.applied)
	for _, r := range t.recoveries {
		value = protowire.AppendVarint(value, r.Index)
		value = protowire.AppendFixed64(value, r.ID)
	}
	return protowire.AppendBytes(protowire.AppendTag(nil, lineageField, protowire.BytesType), value)
}

var errLineageTag = errors.New("the lineage of the sender is damaged")

// takeLineageTag removes the tag from a message, which raft may pass on, and returns it; false means that it had none.
func takeLineageTag(m *raftpb.Message) (t lineageTag, found bool, err error) {
	fields := m.ProtoReflect().GetUnknown()
	m.ProtoReflect().SetUnknown(nil)
	return decodeLineageTag(fields)
}

// decodeLineageTag finds the tag among protobuf fields.
func decodeLineageTag(fields []byte) (t lineageTag, found bool, err error) {
	for len(fields) > 0 {
		number, kind, size := protowire.ConsumeField(fields)
		if size < 0 {
			return t, false, errLineageTag
		}
		if number == lineageField && kind == protowire.BytesType {
			_, _, head := protowire.ConsumeTag(fields)
			value, _ := protowire.ConsumeBytes(fields[head:])
			t, err = decodeLineage(value)
			return t, err == nil, err
		}
		fields = fields[size:]
	}
	return t, false, nil
}

func decodeLineage(value []byte) (t lineageTag, err error) {
	applied, size := protowire.ConsumeVarint(value)
	if size < 0 {
		return t, errLineageTag
	}
	t.applied = applied
	for value = value[size:]; len(value) > 0; {
		index, indexSize := protowire.ConsumeVarint(value)
		if indexSize < 0 || len(t.recoveries) == command.MaxRecoveries {
			return t, errLineageTag
		}
		id, idSize := protowire.ConsumeFixed64(value[indexSize:])
		if idSize < 0 {
			return t, errLineageTag
		}
		t.recoveries = append(t.recoveries, command.Recovery{ID: id, Index: index})
		value = value[indexSize+idSize:]
	}
	return t, nil
}
