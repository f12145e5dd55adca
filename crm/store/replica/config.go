package replica

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/quorate/quorate/membership"
)

// Storage is what a replica reads from stable storage; raftlog.Log is one. Snapshot need not give the data.
type Storage interface {
	raft.Storage
	// Applied is the stored applied index, to which the configuration of InitialState belongs.
	Applied() (uint64, error)
	// PeerMarks is the stored list of Save.Peers.
	PeerMarks() ([]PeerMark, error)
}

// Config of a replica. Zero fields get the default.
type Config struct {
	// ID is the raft id; it must be the one for which the storage was made.
	ID membership.RaftID
	// Incarnation of this process, not zero. It keeps read requests from before a restart apart from later ones.
	Incarnation membership.Incarnation
	Storage     Storage
	// Retired is the storage's mark that this identity must not take part again; New refuses then.
	Retired bool
	// Doubted says that the storage is a copy, or was found to be an older one, so that more may have been confirmed than it has.
	Doubted bool
	// Fellows lists the members by the applied state; nil = there are none but those of raft. Raft knows no others for a moment after Survive.
	Fellows func() []membership.RaftID
	// SettleTime is how long a process that has just started waits for the word of voters that do not answer; default 3 s.
	SettleTime time.Duration

	// TickInterval is one tick of raft; default 250 ms. Smaller costs wake-ups on the leader.
	TickInterval time.Duration
	// HeartbeatTicks between two heartbeats of a leader; default 2 (500 ms). They carry retries of
	// lost messages and keep CheckQuorum going; failure detection is membership's.
	HeartbeatTicks int
	// ElectionTicks is the least silence after which raft itself elects; default 20 (5 s), twice that at most. It is the backstop
	// and must be longer than any pause that is to be ridden out. A leader that has not heard a majority for so long steps down.
	ElectionTicks int
	// CampaignStagger is the time between the turns of the candidates after LeaderLost; default 50 ms. What
	// round trips and saves are measured to take is added; see Pace.
	CampaignStagger time.Duration

	MaxMessageBytes     uint64 // entries in one append; default 1 MiB
	MaxInflightMessages int    // appends to one peer without an answer; default 128
	MaxInflightBytes    uint64 // default 16 MiB
	MaxUncommittedBytes uint64 // in the leader's log; beyond it proposals are dropped; default 64 MiB
	MaxProposalBytes    int    // one proposal; default 4 MiB
	MaxPending          int    // proposals and reads of this node that wait, each; default 4096
	// RequestTimeout is how long a request may wait until it is reported as dropped, beyond what Pace explains; default 10 s.
	RequestTimeout time.Duration

	// A snapshot is asked for after SnapshotEntries applied entries (default 10,000), SnapshotBytes of their data
	// (default 16 MiB), or when it would take SnapshotReplay (default 300 ms) to apply them again; see Replay. KeepEntries (default 5,000) before it stay in the log, so that a peer which lags less needs no snapshot.
	SnapshotEntries uint64
	SnapshotBytes   uint64
	SnapshotReplay  time.Duration
	KeepEntries     uint64
}

func (c *Config) validate() error {
	def := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	defInt := func(d *int, v int) {
		if *d == 0 {
			*d = v
		}
	}
	defUint := func(d *uint64, v uint64) {
		if *d == 0 {
			*d = v
		}
	}
	def(&c.TickInterval, 250*time.Millisecond)
	defInt(&c.HeartbeatTicks, 2)
	defInt(&c.ElectionTicks, 20)
	def(&c.CampaignStagger, 50*time.Millisecond)
	defUint(&c.MaxMessageBytes, 1<<20)
	defInt(&c.MaxInflightMessages, 128)
	defUint(&c.MaxInflightBytes, 16<<20)
	defUint(&c.MaxUncommittedBytes, 64<<20)
	defInt(&c.MaxProposalBytes, 4<<20)
	defInt(&c.MaxPending, 4096)
	def(&c.RequestTimeout, 10*time.Second)
	def(&c.SettleTime, 3*time.Second)
	defUint(&c.SnapshotEntries, 10000)
	defUint(&c.SnapshotBytes, 16<<20)
	def(&c.SnapshotReplay, 300*time.Millisecond)
	defUint(&c.KeepEntries, 5000)
	switch {
	case c.ID == 0 || raft.IsLocalMsgTarget(uint64(c.ID)):
		return fmt.Errorf("raft id %d is reserved", c.ID)
	case c.Incarnation == 0:
		return errors.New("incarnation is 0, must be drawn at start")
	case c.Storage == nil:
		return errors.New("storage is missing")
	case c.TickInterval < time.Millisecond:
		return fmt.Errorf("tick interval is %v, must be 1ms or above", c.TickInterval)
	case c.HeartbeatTicks < 1 || c.ElectionTicks < 3*c.HeartbeatTicks:
		return fmt.Errorf("election after %d ticks, heartbeat every %d: must be three heartbeats or more", c.ElectionTicks, c.HeartbeatTicks)
	case c.CampaignStagger < 0 || c.RequestTimeout < 0 || c.SettleTime < 0:
		return errors.New("a time is negative")
	case c.MaxInflightMessages < 1 || c.MaxPending < 1 || c.MaxProposalBytes < 1:
		return errors.New("a limit is below 1")
	case c.MaxInflightBytes < c.MaxMessageBytes:
		return fmt.Errorf("limit of %d bytes in flight is below that of one message, %d", c.MaxInflightBytes, c.MaxMessageBytes)
	}
	return nil
}
