package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin/history"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

const (
	// incidentsDelay is how long after a change the record is written, so that the disk is left to the log during a failover.
	incidentsDelay = 3 * time.Second
	// maxIncidentsFile is several times the size of a full record.
	maxIncidentsFile = 64 << 20
)

func (p Paths) incidentsFile() string { return filepath.Join(p.nodeDir(), "incidents.json") }

// incidents keeps this node's record of incidents, in memory and in a file beside its log.
type incidents struct {
	d           *instance
	file        string
	incarnation uint64
	changed     chan struct{}

	mu         sync.Mutex // guards what follows
	recorder   *history.Recorder
	index      uint64 // of the entry that was observed last
	ownFencing time.Time
}

func openIncidents(d *instance, p Paths, incarnation uint64) *incidents {
	n := &incidents{d: d, file: p.incidentsFile(), incarnation: incarnation, changed: make(chan struct{}, 1)}
	var kept []api.Incident
	data, err := bounded.ReadFile(n.file, maxIncidentsFile)
	if err == nil {
		err = json.Unmarshal(data, &kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.log.Info("the record of incidents cannot be read, and begins anew", "error", err)
		kept = nil
	}
	n.recorder = history.NewRecorder(d.name, kept)
	return n
}

// began notes a run that is given to the runner.
func (n *incidents) began(r *agents.Request) {
	if r.Agent.Class != agents.ClassFence || r.Operation != agents.OpOff && r.Operation != agents.OpReboot {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ownFencing = time.Now()
}

// happened takes an applied entry. Only those count that come while this process is a member: others are applied long
// after they were made, so that this node's clock says nothing about them.
func (n *incidents) happened(before, after *command.State, list []api.Event) {
	heard := func(node string) time.Time {
		if m := after.Member(node); m != nil {
			return n.d.timings.lastHeard(membership.NodeID(m.NodeID))
		}
		return time.Time{}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	self := after.Member(n.d.name)
	live := self != nil && self.Online && self.Incarnation == n.incarnation
	changed := false
	if !live || before.Index != n.index {
		changed = n.recorder.Interrupt()
	}
	n.index = after.Index
	if live {
		o := history.Observation{Now: time.Now(), Before: before, After: after, Events: list, Heard: heard, OwnFencing: n.ownFencing}
		changed = n.recorder.Observe(o) || changed
	}
	if changed {
		select {
		case n.changed <- struct{}{}:
		default:
		}
	}
}

func (n *incidents) list() []api.Incident {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.recorder.Incidents(time.Now())
}

// Run writes the record after it has changed, until ctx ends.
func (n *incidents) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			if len(n.changed) == 0 {
				return
			}
			<-n.changed
		case <-n.changed:
		}
		select {
		case <-ctx.Done():
		case <-time.After(incidentsDelay):
		}
		data, err := json.Marshal(n.list())
		if err == nil {
			err = atomicfile.Write(n.file, 0o600, data) // other nodes have a record, too
		}
		if err != nil {
			n.d.log.Info("the record of incidents cannot be written", "error", err)
		}
	}
}

// Incidents joins the records of all members that answer, since a node that was lost has not seen its own incident.
func (b backend) Incidents(ctx context.Context) ([]api.Incident, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	records := [][]api.Incident{d.incidents.list()}
	for _, data := range d.requests.askAll(ctx, peerRequest{Incidents: true}) {
		var answer incidentsAnswer
		if peer.Unpack(data, &answer) == nil { // an earlier release answers with a list of decisions, which is no object
			records = append(records, answer.Incidents)
		}
	}
	return history.Merge(records...), nil
}

// incidentsAnswer is the record of a member.
type incidentsAnswer struct {
	Incidents []api.Incident `json:"incidents"`
}
