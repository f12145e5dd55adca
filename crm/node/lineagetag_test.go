package node

import (
	"reflect"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/crm/store/command"
)

func TestLineageTag_Diverges(t *testing.T) {
	tag := func(applied uint64, indexAndID ...uint64) (out lineageTag) {
		out.applied = applied
		for i := 0; i < len(indexAndID); i += 2 {
			out.recoveries = append(out.recoveries, command.Recovery{Index: indexAndID[i], ID: indexAndID[i+1]})
		}
		return out
	}
	full := tag(900, 200, 2, 210, 3, 220, 4, 230, 5, 240, 6, 250, 7, 260, 8, 270, 9)
	for _, tc := range []struct {
		name string
		a, b lineageTag
		want bool
	}{
		{"no recovery", tag(10), tag(500), false},
		{"one lags", tag(99), tag(500, 100, 1), false},
		{"the same lineage", tag(100, 100, 1), tag(500, 100, 1), false},
		{"one has continued without a recovery", tag(100), tag(500, 100, 1), true},
		{"two recoveries at one index", tag(100, 100, 1), tag(100, 100, 2), true},
		{"two recoveries at different indexes", tag(101, 100, 1), tag(500, 300, 2), true},
		{"a fork after a common recovery", tag(300, 100, 1, 200, 2), tag(300, 100, 1, 201, 3), true},
		{"one lags by more than is remembered", tag(150, 100, 1), full, false},
		{"a fork before what is remembered", tag(205, 100, 11), full, true},
	} {
		if got := tc.a.divergesFrom(tc.b); got != tc.want || tc.b.divergesFrom(tc.a) != got {
			t.Errorf("%s: divergesFrom() = %v, want %v on both sides", tc.name, got, tc.want)
		}
	}
}

func TestLineageTag_TravelsInAMessage(t *testing.T) {
	want := lineageTag{77, []command.Recovery{{ID: 1 << 63, Index: 5}, {ID: 9, Index: 70}}}
	sent := &raftpb.Message{Type: raftpb.MsgApp.Enum(), Term: new(uint64(3))}
	sent.ProtoReflect().SetUnknown(want.encode())
	data, err := proto.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	received := &raftpb.Message{}
	if err := proto.Unmarshal(data, received); err != nil {
		t.Fatal(err)
	}
	if got, found, err := takeLineageTag(received); !found || err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("takeLineageTag() = %v, %v, %v, want %v", got, found, err, want)
	}
	if _, found, _ := takeLineageTag(received); found {
		t.Error("the tag is still in the message")
	}
}

// FuzzPeerFields: what a peer adds to raft's messages is read again as it is written, or refused.
func FuzzPeerFields(f *testing.F) {
	f.Add(lineageTag{77, []command.Recovery{{ID: 1, Index: 5}}}.encode())
	f.Add(report{save: time.Second, slowDisk: true, electing: true}.encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		if tag, found, _ := decodeLineageTag(data); found {
			if again, _, err := decodeLineageTag(tag.encode()); err != nil || !reflect.DeepEqual(again, tag) {
				t.Errorf("the tag %v is read again as %v, %v", tag, again, err)
			}
		}
		if r, err := decodeReport(data); err == nil {
			if again, err := decodeReport(r.encode()); err != nil || again != r {
				t.Errorf("the report %v is read again as %v, %v", r, again, err)
			}
		}
	})
}
