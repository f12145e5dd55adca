// Package disks keeps the claims of a tie-breaker on one to three shared disks, by majority.
//
// A disk cannot compare and swap, so this is Disk Paxos (Gafni and Lamport, 2003). Each node has a block of its own on each disk. In each of
// two phases it writes its block and then reads those of the others, on a majority of the disks, and starts again if it finds a higher
// ballot. A block serves one round after the other: who finds a later round than its own is superseded, and earlier ones count as empty.
//
// The blocks lie behind the slots of a device of fencing/disk, so one device can serve both purposes.
package disks

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/membership/tiebreak"
)

// Places is the number of blocks for claims on a disk. As many for tests follow them.
const Places = 32

// Store is the disks as one node uses them.
type Store struct {
	pool  *Pool
	paths []string
	place int
}

// Store returns the store on these disks for the node that has the place, which is below Places. No other node may have the same.
func (p *Pool) Store(paths []string, place int) *Store { return &Store{p, paths, place} }

// Claim implements tiebreak.Store.
func (s *Store) Claim(ctx context.Context, key tiebreak.Key, holder string) (string, error) {
	if err := tiebreak.Check(key, holder); err != nil {
		return "", err
	}
	select {
	case s.pool.turns[key.Trial] <- struct{}{}:
		defer func() { <-s.pool.turns[key.Trial] }()
	case <-ctx.Done():
		return "", fmt.Errorf("an earlier claim still waits for the disks: %w", ctx.Err())
	}
	for pause := time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		began := time.Now()
		stands, err := s.ballot(ctx, key, holder)
		if !errors.Is(err, errOvertaken) {
			return stands, err
		}
		select {
		case <-time.After(rand.N(pause + 2*time.Since(began))): // so that one of two gets through, on slow disks too
		case <-ctx.Done():
			return "", fmt.Errorf("%w: %w", err, ctx.Err())
		}
	}
}

var errOvertaken = errors.New("another node claims at the same time")

// ballot makes one attempt.
func (s *Store) ballot(ctx context.Context, key tiebreak.Key, holder string) (string, error) {
	// The node remembers nothing between attempts: its own block comes from the disks, as after a crash.
	found, err := s.exchange(ctx, key, nil)
	if err != nil || found.newest > key.Round {
		return found.superseded(err)
	}
	if holder == "" && found.best.accepted == 0 {
		return "", nil
	}
	own := found.own
	own.round, own.promised = key.Round, (found.promised/Places+1)*Places+uint64(s.place)
	for phase := 1; phase <= 2; phase++ {
		if found, err = s.exchange(ctx, key, &own); err != nil || found.newest > key.Round {
			return found.superseded(err)
		}
		switch {
		case found.promised > own.promised:
			return "", errOvertaken
		case phase == 2:
		case found.best.accepted > 0:
			own.accepted, own.lineage, own.holder = own.promised, found.best.lineage, found.best.holder
		case holder == "":
			return "", nil
		default:
			own.accepted, own.lineage, own.holder = own.promised, digest(key.Lineage), holder
		}
	}
	if own.lineage != digest(key.Lineage) {
		return tiebreak.Superseded(key.Round), nil
	}
	return own.holder, nil
}

// summary is what the blocks on a majority of the disks say.
type summary struct {
	newest   uint64 // the highest round
	promised uint64 // the highest ballot that was begun in the round of the key
	// best is the block with the highest accepted ballot of that round, and own the same among the blocks of this node.
	best, own block
}

// superseded is the answer to a claim that has failed, or has found a later round.
func (f *summary) superseded(err error) (string, error) {
	if err != nil {
		return "", err
	}
	return tiebreak.Superseded(f.newest), nil
}

// exchange writes the block of this node, unless it is nil, and then reads all blocks. It returns when a majority of the disks has done that.
func (s *Store) exchange(ctx context.Context, key tiebreak.Key, own *block) (found summary, err error) {
	first := 0
	if key.Trial {
		first = Places
	}
	var written block
	if own != nil {
		written = *own // a slow disk writes it when the caller has gone on
	}
	answers, err := s.gather(ctx, len(s.paths)/2+1, func(d *device) (*contents, error) {
		c, err := d.read(key.Cluster, key.Trial)
		if err != nil || own == nil {
			return c, err
		}
		if err := d.write(c, first+s.place, &written); err != nil {
			return nil, err
		}
		return d.read(key.Cluster, key.Trial)
	})
	if err != nil {
		return found, err
	}
	for _, c := range answers {
		for place, b := range c.blocks[first:][:Places] {
			if found.newest = max(found.newest, b.round); b.round != key.Round {
				continue
			}
			found.promised = max(found.promised, b.promised)
			if b.accepted > found.best.accepted {
				found.best = b
			}
			if place == s.place && b.accepted > found.own.accepted {
				found.own = b
			}
		}
	}
	return found, nil
}

// Probe implements tiebreak.Store. It writes this node's block for tests back to each disk as it was.
func (s *Store) Probe(ctx context.Context, cluster string) error {
	answers, err := s.gather(ctx, len(s.paths), func(d *device) (*contents, error) {
		c, err := d.read(cluster, false)
		if err != nil {
			return nil, err
		}
		return c, d.write(c, Places+s.place, &c.blocks[Places+s.place])
	})
	if err != nil && len(answers) > len(s.paths)/2 {
		return tiebreak.DegradedError(err.Error())
	}
	return err
}

// Digest sums up the blocks of all disks. While nobody claims, it is the same on all nodes that really share them.
func (s *Store) Digest(ctx context.Context, cluster string) (string, error) {
	answers, err := s.gather(ctx, len(s.paths), func(d *device) (*contents, error) { return d.read(cluster, false) })
	var sums []string
	for _, c := range answers {
		sums = append(sums, fmt.Sprintf("%x", digest(fmt.Sprint(*c))))
	}
	slices.Sort(sums)
	return strings.Join(sums, " "), err
}

// gather has all disks do some work, and returns when enough have done it. Otherwise it returns what it has, and why the others have not.
func (s *Store) gather(ctx context.Context, enough int, work func(*device) (*contents, error)) (list []*contents, err error) {
	type answer struct {
		disk     int
		contents *contents
		err      error
	}
	answers, problems := make(chan answer, len(s.paths)), make([]string, len(s.paths))
	for i, path := range s.paths {
		problems[i] = path + " does not answer"
		d := s.pool.device(path)
		if !d.submit(func() {
			c, err := d.open(work)
			answers <- answer{i, c, err}
		}) {
			answers <- answer{disk: i, err: errors.New("it does not answer")}
		}
	}
	seen := map[[16]byte]string{}
	for waiting := len(s.paths); waiting > 0 && len(list) < enough; waiting-- {
		select {
		case <-ctx.Done():
			waiting = 0
		case a := <-answers:
			switch path := s.paths[a.disk]; {
			case a.err != nil:
				problems[a.disk] = path + ": " + a.err.Error()
			case seen[a.contents.uuid] != "":
				problems[a.disk] = path + " is the same disk as " + seen[a.contents.uuid] + ", or a copy of it"
			default:
				list, seen[a.contents.uuid], problems[a.disk] = append(list, a.contents), path, ""
			}
		}
	}
	if len(list) >= enough {
		return list, nil
	}
	return list, errors.New(strings.Join(slices.DeleteFunc(problems, func(p string) bool { return p == "" }), "; "))
}
