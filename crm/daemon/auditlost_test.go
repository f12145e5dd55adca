package daemon

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
)

// The end of an audit log is cut while the daemon is down. The log grows again, past the record that the cluster knows; the cluster must
// not take the new one for the truth.
func TestBadDays_AuditCut(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.found()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	forget := func() {
		_, err := m.client().Propose(ctx, &command.Entry{Kind: command.KindForget, Forget: &command.Forget{}})
		must(t, err)
	}
	d := m.runs()
	for range 5 {
		forget()
	}
	m.stop(d)
	d = m.runs() // a node that starts tells the cluster what its log has
	head := func() command.AuditHead {
		s, err := m.client().State(ctx, false)
		must(t, err)
		return s.AuditHeads["alpha"]
	}
	for head().Seq < 5 {
		if ctx.Err() != nil {
			t.Fatalf("the cluster knows no record of the log: %+v", head())
		}
		time.Sleep(10 * time.Millisecond)
	}
	known := head()
	m.stop(d)

	files, err := filepath.Glob(filepath.Join(m.paths.runnerDir(), "audit", "*.jsonl"))
	if err != nil || len(files) != 1 {
		t.Fatalf("audit files: %v, %v", files, err)
	}
	text, err := os.ReadFile(files[0])
	must(t, err)
	lines := bytes.SplitAfter(text, []byte("\n"))
	must(t, os.WriteFile(files[0], bytes.Join(lines[:3], nil), 0o600))

	d = m.runs()
	for range 2 * len(lines) {
		forget()
	}
	m.wait(d, func(l *api.Local) bool {
		return strings.Contains(strings.Join(l.Warnings, "\n"), "the audit log of alpha was changed or cut")
	})
	for { // and everybody is told
		s, err := m.client().State(ctx, false)
		must(t, err)
		if strings.Contains(filesAttribute(s, "alpha"), "the audit log was changed or cut") {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	// The node may have told of a newer record before it stopped.
	now := head()
	named := func(line []byte) bool { return fmt.Sprintf("%x", sha256.Sum256(bytes.TrimSpace(line))) == now.Hash }
	if now.Seq < known.Seq || !slices.ContainsFunc(lines, named) {
		t.Errorf("the cluster knows %+v now, want %+v or a later record of the log as it was before the cut", now, known)
	}
}

// One byte of the log is changed while the daemon is down: the node works on, everybody is told, and the record is named, also after further starts.
func TestBadDays_AuditByte(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.found()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	d := m.runs()
	for range 5 {
		_, err := m.client().Propose(ctx, &command.Entry{Kind: command.KindForget, Forget: &command.Forget{}})
		must(t, err)
	}
	m.stop(d)
	files, err := filepath.Glob(filepath.Join(m.paths.runnerDir(), "audit", "*.jsonl"))
	if err != nil || len(files) != 1 {
		t.Fatalf("audit files: %v, %v", files, err)
	}
	text, err := os.ReadFile(files[0])
	must(t, err)
	text[bytes.IndexByte(text, '\n')+20] ^= 1 // of the second record
	must(t, os.WriteFile(files[0], text, 0o600))
	for range 2 {
		d = m.runs()
		m.wait(d, func(l *api.Local) bool { return l.Leader != "" })
		var after uint64
		for {
			s, err := m.client().Wait(ctx, after, patience)
			if err != nil {
				t.Fatalf("nobody was told: %v\n%s", err, d.out)
			}
			if after = s.Index; strings.Contains(filesAttribute(s, "alpha"), "was changed at record 2") {
				break
			}
		}
		list, err := m.client().Audits(ctx, audit.Query{Verify: true})
		if must(t, err); len(list) != 1 || !strings.Contains(list[0].Bad, "record 2") {
			t.Errorf("the change is not found: %+v", list)
		}
		m.stop(d)
	}
}
