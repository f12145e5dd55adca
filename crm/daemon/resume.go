package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/fencing/watchdog"
)

// nodeRunDir is where the node process keeps what is true until the next boot.
func (p Paths) nodeRunDir() string { return filepath.Join(p.Run, "node") }

// resumeRenewal is how often the mark is written while it holds.
const resumeRenewal = node.ResumeWithin / 5

// resumeMark is a file that tells the next node process that this one was node.Resumable, and when. It is left behind only by a process that
// is killed, or whose runner is. The zero value keeps none.
type resumeMark struct {
	path    string
	who     string        // this boot, and the member
	written time.Duration // when, by watchdog.Now; 0 = there is no file
}

// takeResumeMark removes the mark of the process before this one, and reports whether it counts.
func takeResumeMark(p Paths, member string, now time.Duration) (m resumeMark, resumes bool, err error) {
	m = resumeMark{path: filepath.Join(p.nodeRunDir(), "resumable"), who: machineBoot() + " " + member + " ", written: now}
	data, _ := os.ReadFile(m.path)
	text, ours := strings.CutPrefix(string(data), m.who)
	at, bad := strconv.ParseInt(text, 10, 64)
	age := now - time.Duration(at)
	err = m.keep(false, now)
	return m, ours && bad == nil && age >= 0 && age < node.ResumeWithin, err
}

// keep writes, renews or removes the mark. One that cannot be written only makes the next process wait; one that cannot be removed is an error.
func (m *resumeMark) keep(holds bool, now time.Duration) error {
	switch {
	case holds && m.path != "" && (m.written == 0 || now >= m.written+resumeRenewal):
		m.written = now
		_ = atomicfile.Write(m.path, 0o600, strconv.AppendInt([]byte(m.who), int64(now), 10))
	case !holds && m.written != 0:
		m.written = 0
		if err := os.Remove(m.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("the next process would continue as if this one had been killed: %w", err)
		}
	}
	return nil
}

// mark keeps the mark as the node has it, unless the process is about to end.
func (l *loop) mark(ends bool) error {
	holds := !ends && l.n.Resumable()
	if !holds && l.resume.written == 0 {
		return nil
	}
	return l.resume.keep(holds, watchdog.Now())
}
