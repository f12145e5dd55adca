package replica

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

// An older copy knows the voters of the time when it was taken. It may have helped to commit entries among other voters
// since, and enough answers from the former ones say nothing about those. So each answer names the configurations that its
// sender's log leads to. The change to any later one was committed by a majority of these, so that asking enough of them
// finds it, and so on to the newest.

// maxConfs bounds the configurations in one answer. Changes are made one at a time, so a log seldom has more than two that
// are not applied.
const maxConfs = 8

// storedConfs returns the applied configuration and those of the stored changes after it, each as the data of an entry.
func (r *Replica) storedConfs(last uint64) (list []*raftpb.Entry) {
	confs := []*raftpb.ConfState{r.conf}
	for _, index := range r.confAhead {
		if index > last {
			break
		}
		ents, err := r.cfg.Storage.Entries(index, index+1, maxApplied)
		if err != nil {
			break
		}
		cc, err := parseConfChange(ents[0])
		if err != nil {
			continue // it is refused when it is applied, as is the next
		}
		if next, err := nextConf(confs[len(confs)-1], cc); err == nil {
			confs = append(confs, next)
		}
	}
	for _, conf := range confs[max(0, len(confs)-maxConfs):] {
		if data, err := proto.Marshal(conf); err == nil {
			list = append(list, &raftpb.Entry{Data: data})
		}
	}
	return list
}

// confsOf reads the configurations of an answer. One of a release that does not name them has none.
func confsOf(m *raftpb.Message) (list []*raftpb.ConfState) {
	for _, e := range m.GetEntries()[:min(len(m.GetEntries()), maxConfs)] {
		conf := &raftpb.ConfState{}
		if proto.Unmarshal(e.GetData(), conf) == nil {
			list = append(list, conf)
		}
	}
	return list
}

// laterConfs returns the configurations of the longest log that has answered, if that is longer than the one here.
func (r *Replica) laterConfs() (list []*raftpb.ConfState) {
	longest, _ := r.end()
	var from membership.RaftID
	for id, w := range r.trust.heard {
		if longest.less(w.end) || longest == w.end && id < from {
			longest, from, list = w.end, id, w.confs
		}
	}
	return list
}

// testimony is what a set of voters has answered.
type testimony struct {
	// others are the voters without this replica.
	others []membership.RaftID
	// good counts the answers from sound storage, and copies those from older copies with the voters that are waived.
	good, copies int
	// need is how many good answers it takes: an entry that was committed is on a majority, so one of them has it.
	need int
}

// testimonies returns what each set of voters has answered among which this replica may have helped to commit an entry.
func (r *Replica) testimonies() []testimony {
	own := r.electorate() // the learner of a sole voter may be a voter that it has forgotten
	list := []testimony{r.testimonyOf(own, len(own)+1)}
	for _, conf := range r.laterConfs() {
		for _, voters := range [][]uint64{conf.GetVoters(), conf.GetVotersOutgoing()} {
			others := slices.DeleteFunc(raftIDs(voters), func(id membership.RaftID) bool { return id == r.cfg.ID })
			if len(voters) > 0 {
				list = append(list, r.testimonyOf(others, len(voters)))
			}
		}
	}
	return list
}

func (r *Replica) testimonyOf(others []membership.RaftID, voters int) testimony {
	t := testimony{others: others, need: voters - quorum.Needed(voters) + 1}
	for _, id := range others {
		w, answered := r.trust.heard[id]
		switch {
		case w.worth == oldCopy, !answered && slices.Contains(r.trust.waived, id):
			t.copies++
		case answered:
			t.good++
		}
	}
	return t
}

// witnesses are the members that are asked: the electorate and, for an older copy, all who have voted since. When too many
// of these are copies as well, the learners are asked, too, which may have what the voters have lost.
func (r *Replica) witnesses() []membership.RaftID {
	list := r.electorate()
	if r.trust.standing != doubted {
		return list
	}
	add := func(ids []membership.RaftID) {
		for _, id := range ids {
			if id != r.cfg.ID && !slices.Contains(list, id) {
				list = append(list, id)
			}
		}
	}
	enough := true
	for _, t := range r.testimonies() {
		add(t.others)
		enough = enough && len(t.others)-t.copies >= t.need
	}
	if !enough {
		for _, conf := range append(slices.Clip(r.laterConfs()), r.conf) {
			add(raftIDs(conf.GetLearners()))
		}
	}
	return list
}
