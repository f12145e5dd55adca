package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/base/memcap"
)

// Below Level2 removed members count for the limit; from then on only those that are there, and the oldest removed ones are
// forgotten.
func TestApply_Room(t *testing.T) {
	t.Parallel()
	if memcap.Rerun(t, 512) {
		return
	}
	fill := func(level uint32, members, removed int) *State {
		s := New()
		s.ClusterID, s.Feature = "x", level
		for i := range members + removed {
			s.Members = append(s.Members, Member{Name: fmt.Sprint("n", i+1), NodeID: uint16(i + 1), RaftID: uint64(i + 1), Feature: level, Removed: i < removed})
		}
		s.NextNodeID, s.NextRaftID = uint16(len(s.Members)+1), uint64(len(s.Members)+1)
		return s
	}
	for _, c := range []struct {
		level            uint32
		members, removed int
		want             string
	}{
		{Level1, 1, 254, ""}, {Level1, 1, 255, "has seen 256 members"},
		{Level2, 1, 255, ""}, {Level2, MaxMembers - 1, 5, ""}, {Level2, MaxMembers, 0, "has 1024 members"}, {Level2, 3, MaxMembers, ""},
	} {
		s := fill(c.level, c.members, c.removed)
		data, err := (&Entry{Kind: KindMemberAdd, MemberAdd: &MemberAdd{Name: "new", Key: []byte{1}, Feature: c.level}}).Encode()
		if err != nil {
			t.Fatal(err)
		}
		next, out := Apply(s, 1, 1, data)
		switch {
		case c.want == "" && (out.Err != nil || next.Member("new") == nil || len(next.Members) > 2*MaxMembers):
			t.Errorf("%+v: %v, %d members", c, out.Err, len(next.Members))
		case c.want != "" && (out.Err == nil || !strings.Contains(out.Err.Error(), c.want)):
			t.Errorf("%+v: error %v", c, out.Err)
		}
	}
}
