package runner

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/base/atomicfile"
)

// fencings has a file for each run of a fence device of which the node process has not said yet that it knows the result: that it has
// begun, and then the result. A later runner answers from them what an earlier one has done, so that no node loses its power
// twice. Without a folder nothing is kept.
type fencings struct {
	dir string
	log hclog.Logger
}

// fencing is the content of such a file.
type fencing struct {
	Request agents.Request `cbor:"1,keyasint"`           // without parameters
	Result  *agents.Result `cbor:"2,keyasint,omitempty"` // nil = the runner did not see the end
}

// maxFencing bounds a file that is read: the largest result, and what is around it.
const maxFencing = 1 << 20

// open makes the folder and returns what an earlier runner has left.
func (f *fencings) open() ([]fencing, error) {
	if f.dir == "" {
		return nil, nil
	}
	if err := privateFolder(f.dir); err != nil {
		return nil, fmt.Errorf("records of fencings: %w", err)
	}
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return nil, fmt.Errorf("records of fencings: %w", err)
	}
	var list []fencing
	for _, e := range entries {
		name := filepath.Join(f.dir, e.Name())
		info, err := e.Info()
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		var one fencing
		unfinished := atomicfile.IsTemporary(e.Name()) || strings.HasSuffix(name, ".new") // the latter of an earlier release
		if data, err := os.ReadFile(name); unfinished || info.Size() > maxFencing || err != nil || decoder.Unmarshal(data, &one) != nil || one.Request.ID == "" {
			_ = os.Remove(name) // it was cut while it was written: the run had not begun, or its end was not told
			continue
		}
		list = append(list, one)
	}
	return list, nil
}

func (f *fencings) name(id string) string {
	sum := sha256.Sum256([]byte(id))
	return filepath.Join(f.dir, hex.EncodeToString(sum[:16]))
}

// keeps reports whether a run is written down: all but questions about the device itself.
func (f *fencings) keeps(req *agents.Request) bool {
	return f.dir != "" && req.Agent.Class == agents.ClassFence &&
		slices.Contains([]agents.Operation{agents.OpOn, agents.OpOff, agents.OpReboot, agents.OpStatus, agents.OpList}, req.Operation)
}

// put writes down that a run has begun, or how it ended. A fencing does not wait for a folder that takes nothing.
func (f *fencings) put(req *agents.Request, res *agents.Result) {
	if !f.keeps(req) {
		return
	}
	name := f.name(req.ID)
	data, err := encoder.Marshal(fencing{Request: agents.Request{ID: req.ID, Resource: req.Resource, Agent: req.Agent, Operation: req.Operation, Timeout: req.Timeout}, Result: res})
	if err == nil {
		err = atomicfile.Write(name, 0o600, data)
	}
	if err != nil {
		f.log.Error("no record of a fencing: if this process is killed, it may be done twice", "device", req.Resource, "error", err)
	}
}

// drop forgets a run.
func (f *fencings) drop(id string) {
	if f.dir == "" {
		return
	}
	if err := os.Remove(f.name(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.log.Error("the record of a fencing stays", "error", err)
	}
}

// resume takes over the fencings of an earlier runner. What it did not see the end of has the result "interrupted" where it changes a
// node's power, and is asked again where it is a question.
func (r *Runner) resume() error {
	list, err := r.fencings.open()
	if err != nil {
		return err
	}
	for _, f := range list {
		if f.Result == nil {
			if f.Request.Operation == agents.OpStatus || f.Request.Operation == agents.OpList {
				r.fencings.drop(f.Request.ID)
				continue
			}
			res := agents.Refused(f.Request, agents.StatusError, agents.RCGeneric, "the runner was killed before the device answered")
			res.Interrupted = true
			f.Result = &res
			r.fencings.put(&f.Request, f.Result)
		}
		r.runs[f.Request.ID] = &entry{req: f.Request, started: r.began, cancel: func() {}, result: f.Result}
		r.kept = append(r.kept, f.Request.ID)
	}
	return nil
}
