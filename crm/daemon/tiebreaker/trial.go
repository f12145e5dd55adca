package tiebreaker

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

const (
	// races is how many claims all members race for in a test.
	races = 3
	// bucketClaimants is how many claimants each member sends into a race for a bucket. A server that first checks and then writes
	// lets two win only if they come at nearly the same moment.
	bucketClaimants = 8
)

// step is one part of a test, which all members carry out at once.
type step struct {
	Settings *tiebreak.Settings
	Round    uint64 // to claim; 0 = none
	Probe    bool
	Digest   bool // asks what the disks hold
}

// result is what came of a step on one member.
type result struct {
	Node  string
	Error string
	Seen  []string // the holders that the store has named, or the digest
}

// Test tries a tie-breaker from all members that are online, and returns their names. It proves that each can read and write, that all reach
// the same store, and that only one of several claimants wins. It touches no real claim.
func (s *Service) Test(ctx context.Context, settings *tiebreak.Settings) (nodes []string, err error) {
	st, err := s.Log.State(ctx, false)
	if err != nil {
		return nil, err
	}
	if err := st.CheckLevel(&command.Entry{Kind: command.KindTieBreaker}); err != nil {
		return nil, err
	}
	if err := st.CheckTieBreaker(settings); err != nil {
		return nil, err
	}
	for i := range st.Members {
		if m := &st.Members[i]; !m.Removed && (m.Online || m.Name == s.Node) {
			nodes = append(nodes, m.Name)
		}
	}
	seen, err := s.everywhere(ctx, nodes, step{Settings: settings})
	if err != nil {
		return nil, err
	}
	round := uint64(max(0, time.Now().UnixNano()))
	for _, holder := range seen {
		newest, _ := tiebreak.IsSuperseded(holder) // an earlier test may have had a clock that was ahead
		round = max(round, newest)
	}
	for range races {
		round++
		if seen, err = s.everywhere(ctx, nodes, step{Settings: settings, Round: round}); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(seen, func(holder string) bool {
			return holder == "" || tiebreak.Check(tiebreak.Key{Cluster: st.ClusterID}, holder) != nil
		}) {
			return nil, errors.New("another test runs at the same time: try again")
		}
		if len(seen) != 1 {
			return nil, fmt.Errorf("%d claimants have won the same claim, so both nodes could win a split: %s", len(seen), twoWinners[settings.Kind])
		}
	}
	if _, err := s.everywhere(ctx, nodes, step{Settings: settings, Probe: true}); err != nil {
		return nil, err
	}
	if settings.Kind == tiebreak.Disk { // a majority that is shared hides one disk that is not
		if seen, err = s.everywhere(ctx, nodes, step{Settings: settings, Digest: true}); err == nil && len(seen) != 1 {
			err = errors.New(twoWinners[tiebreak.Disk])
		}
	}
	return nodes, err
}

// twoWinners says what is wrong with a store that fails to agree.
var twoWinners = map[tiebreak.Kind]string{
	tiebreak.Arbiter: "the address does not lead to the same arbiter from all nodes",
	tiebreak.S3:      "the server does not honour the condition If-None-Match, or the address does not lead to the same bucket from all nodes",
	tiebreak.Disk:    "the paths do not lead to the same disks on all nodes, or a cache hides the writes of one node from the other",
}

// everywhere has the nodes carry out a step, and returns all that they have seen, each once.
func (s *Service) everywhere(ctx context.Context, nodes []string, do step) (seen []string, err error) {
	request, err := json.Marshal(do)
	if err != nil {
		return nil, err
	}
	own := make(chan []byte, 1)
	go func() { own <- s.Answer(ctx, request) }()
	results := map[string]result{}
	for _, data := range append(s.AskOthers(ctx, request), <-own) {
		var r result
		if json.Unmarshal(data, &r) == nil {
			results[r.Node] = r
		}
	}
	var problems []string
	failed := map[string][]string{} // the nodes, by problem
	for _, node := range nodes {
		r, answered := results[node]
		if !answered {
			r.Error = "the node does not answer"
		}
		if seen = append(seen, r.Seen...); r.Error == "" {
			continue
		}
		if failed[r.Error] = append(failed[r.Error], node); len(failed[r.Error]) == 1 {
			problems = append(problems, r.Error)
		}
	}
	for i, problem := range problems {
		problems[i] = "on " + strings.Join(failed[problem], " and ") + ": " + problem
	}
	if len(problems) > 0 {
		return nil, errors.New(strings.Join(problems, "; "))
	}
	slices.Sort(seen)
	return slices.Compact(seen), nil
}

// Answer carries out a step of a test on this node.
func (s *Service) Answer(ctx context.Context, request []byte) []byte {
	ctx, cancel := context.WithTimeout(ctx, tiebreak.Timeout)
	defer cancel()
	r := result{Node: s.Node}
	var do step
	err := json.Unmarshal(request, &do)
	if err == nil {
		r.Seen, err = s.carryOut(ctx, do)
	}
	if err != nil {
		r.Error = describe(err)
	}
	data, _ := json.Marshal(r) // it has only texts
	return data
}

func (s *Service) carryOut(ctx context.Context, do step) ([]string, error) {
	// The secret may have been stored a moment ago, so the leader is asked whether this node has all entries.
	st, err := s.Log.State(ctx, do.Settings.SecretName() != "" && do.Round == 0 && !do.Probe)
	if err != nil {
		return nil, err
	}
	store, err := s.open(ctx, st, do.Settings)
	if err != nil {
		return nil, err
	}
	key := tiebreak.Key{Cluster: st.ClusterID, Round: do.Round, Trial: true}
	if d, is := store.(*runnerDisks); is && do.Digest {
		digest, err := d.ask(ctx, diskDigest, key, "")
		return []string{digest}, err
	}
	if do.Probe {
		return nil, store.Probe(ctx, st.ClusterID)
	}
	if do.Round == 0 {
		holder, err := store.Claim(ctx, key, "")
		return []string{holder}, err
	}
	claimants := 1
	if do.Settings.Kind == tiebreak.S3 {
		claimants = bucketClaimants
	}
	seen, errs := make([]string, claimants), make([]error, claimants)
	var group sync.WaitGroup
	for i := range claimants {
		group.Go(func() { seen[i], errs[i] = store.Claim(ctx, key, "test "+rand.Text()) })
	}
	group.Wait()
	return seen, cmp.Or(errs...)
}
