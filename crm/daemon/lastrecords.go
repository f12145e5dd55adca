package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
)

// A node that was fenced tells the cluster, once it is back, what its own audit log had last: the history of the fencing has both sides then.

const (
	lastWords     = 15        // records that are told
	lastWordBytes = 300       // of each
	lastWordsTail = 256 << 10 // bytes of the log that are looked at
)

// outcomeFields come first in a line, which is cut at lastWordBytes: a failed stop may be why the node was fenced.
var outcomeFields = []string{"operation", "rc", "resource", "reason"}

// lastRecordsFile has the newest records from before this start. The runner, which alone reads the audit log, writes it for the node process.
func (p Paths) lastRecordsFile() string { return filepath.Join(p.nodeDir(), "last-records") }

// keepLastRecords writes the newest records of the audit log for the node process.
func keepLastRecords(p Paths) error {
	list, err := newestRecords(filepath.Join(p.runnerDir(), "audit"))
	if err != nil || len(list) == 0 {
		return err
	}
	data, err := json.Marshal(list)
	if err != nil {
		return err
	}
	// Whatever stands there in the folder of the node process is not followed.
	if err := os.Remove(p.lastRecordsFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(p.lastRecordsFile(), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// newestRecords reads the end of the newest file of an audit log: each record as a line for people. It does not verify them.
func newestRecords(dir string) ([]string, error) {
	files, err := filepath.Glob(filepath.Join(dir, "audit-*.jsonl"))
	if err != nil || len(files) == 0 {
		return nil, err
	}
	f, err := os.Open(slices.Max(files))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil {
		return nil, err
	} else if _, err := f.Seek(max(0, info.Size()-lastWordsTail), io.SeekStart); err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(f, lastWordsTail))
	if err != nil {
		return nil, err
	}
	var list []string
	for _, line := range slices.Backward(slices.Collect(bytes.Lines(data))) {
		if len(list) == lastWords {
			break
		}
		var r struct {
			Time  time.Time      `json:"ts"`
			Event string         `json:"event"`
			Data  map[string]any `json:"data"`
		}
		// The first line may be the end of one, and the last one torn.
		if json.Unmarshal(line, &r) != nil || r.Event == audit.EventCheckpoint || r.Event == audit.EventRecovered {
			continue
		}
		var words []string
		for _, name := range slices.Concat(outcomeFields, slices.Sorted(maps.Keys(r.Data))) {
			if value, ok := r.Data[name]; ok {
				words = append(words, fmt.Sprintf("%s=%v", name, value))
				delete(r.Data, name)
			}
		}
		list = append(list, agents.CleanLine(r.Time.UTC().Format("2006-01-02T15:04:05.000Z")+" "+r.Event+" "+strings.Join(words, " "), lastWordBytes))
	}
	slices.Reverse(list)
	return list, nil
}

// tellLast tells the cluster the newest records from before this start, if the node was fenced since it told of itself last. It reports whether that is settled.
func (d *instance) tellLast(ctx context.Context) bool {
	data, err := os.ReadFile(d.paths.lastRecordsFile())
	if err != nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	s, err := d.loop.State(ctx, true)
	if err != nil {
		return false
	}
	if m := s.Member(d.name); m == nil || m.Incarnation != uint64(d.loop.incarnation) {
		return false // the fencing may not be recorded yet
	}
	var list []string
	if s.Unexplained(d.name) && json.Unmarshal(data, &list) == nil && len(list) > 0 {
		_, out, err := d.loop.Propose(ctx, &command.Entry{Kind: command.KindMemberUpdate, Actor: "cluster", MemberUpdate: &command.MemberUpdate{Name: d.name, Last: list}})
		if err != nil || out.Err != nil {
			return false
		}
	}
	return os.Remove(d.paths.lastRecordsFile()) == nil
}
