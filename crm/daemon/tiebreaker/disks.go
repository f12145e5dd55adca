package tiebreaker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing/disk"
	"github.com/quorate/quorate/membership/tiebreak"
	"github.com/quorate/quorate/membership/tiebreak/disks"
)

// diskTimeout leaves the runner time to say which disk has not answered.
const diskTimeout = tiebreak.Timeout - 100*time.Millisecond

// diskOperation is what the node process asks of the runner.
type diskOperation string

const (
	diskClaim   diskOperation = "claim"
	diskProbe   diskOperation = "probe"
	diskDigest  diskOperation = "digest"
	diskTrouble diskOperation = "trouble" // of the disks by which this node is fenced
)

type diskRequest struct {
	Operation diskOperation
	Paths     []string
	Place     int
	Key       tiebreak.Key
	Holder    string
}

type diskReply struct {
	Text     string
	Error    string
	Degraded bool
}

// Disks is the runner's part.
type Disks struct {
	pool *disks.Pool
	// Watcher is the one that looks at this node's slots, once there is one.
	Watcher atomic.Pointer[disk.Watcher]
}

// NewDisks returns the runner's part. There must be one only.
func NewDisks() *Disks { return &Disks{pool: disks.NewPool()} }

// Serve answers a request of the node process. It writes only behind the slots of disks that were initialised for fencing.
func (d *Disks) Serve(ctx context.Context, request []byte) ([]byte, error) {
	var r diskRequest
	if err := json.Unmarshal(request, &r); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	text, err := d.do(ctx, &r)
	reply := diskReply{Text: text}
	if degraded, is := errors.AsType[tiebreak.DegradedError](err); is {
		reply.Error, reply.Degraded = string(degraded), true
	} else if err != nil {
		reply.Error = err.Error()
	}
	return json.Marshal(reply)
}

func (d *Disks) do(ctx context.Context, r *diskRequest) (string, error) {
	if r.Operation == diskTrouble {
		if w := d.Watcher.Load(); w != nil {
			return w.Trouble(), nil
		}
		return "", nil
	}
	if err := (&tiebreak.Settings{Kind: tiebreak.Disk, Disks: r.Paths}).Validate(); err != nil {
		return "", err
	}
	store := d.pool.Store(r.Paths, r.Place)
	switch {
	case r.Place < 0 || r.Place >= disks.Places:
		return "", fmt.Errorf("a disk has no place %d", r.Place)
	case r.Operation == diskClaim:
		return store.Claim(ctx, r.Key, r.Holder)
	case r.Operation == diskProbe:
		return "", store.Probe(ctx, r.Key.Cluster)
	case r.Operation == diskDigest:
		return store.Digest(ctx, r.Key.Cluster)
	}
	return "", fmt.Errorf("the operation %q on disks is not known", r.Operation)
}

// placeOf returns the place of a member on the disks. It follows from the raft id, on which all histories of the cluster agree.
func placeOf(st *command.State, node string) (int, error) {
	own := st.Member(node)
	if own == nil {
		return 0, fmt.Errorf("%s is no member", node)
	}
	for i := range st.Members {
		if m := &st.Members[i]; m != own && !m.Removed && m.RaftID%disks.Places == own.RaftID%disks.Places {
			return 0, fmt.Errorf("%s and %s would share a sector of the disks: remove one of them from the cluster and join it again", node, m.Name)
		}
	}
	return int(own.RaftID % disks.Places), nil
}

// runnerDisks is the store of disks as the node process sees it.
type runnerDisks struct {
	runner Runner
	paths  []string
	place  int
}

// Claim implements tiebreak.Store.
func (d *runnerDisks) Claim(ctx context.Context, key tiebreak.Key, holder string) (string, error) {
	return d.ask(ctx, diskClaim, key, holder)
}

// Probe implements tiebreak.Store.
func (d *runnerDisks) Probe(ctx context.Context, cluster string) error {
	_, err := d.ask(ctx, diskProbe, tiebreak.Key{Cluster: cluster}, "")
	return err
}

func (d *runnerDisks) ask(ctx context.Context, operation diskOperation, key tiebreak.Key, holder string) (string, error) {
	data, err := json.Marshal(diskRequest{operation, d.paths, d.place, key, holder})
	if err != nil {
		return "", err
	}
	if data, err = d.runner.Disks(ctx, data); err != nil {
		return "", fmt.Errorf("ask the runner: %w", err)
	}
	var reply diskReply
	switch err := json.Unmarshal(data, &reply); {
	case err != nil:
		return "", err
	case reply.Degraded:
		return "", tiebreak.DegradedError(reply.Error)
	case reply.Error != "":
		return "", errors.New(reply.Error)
	}
	return reply.Text, nil
}
