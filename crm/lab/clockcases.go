package lab

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

var clockCases = []labCase{
	{name: "clock-member", help: "the wall clock of a machine that does not lead jumps by an hour and by ten years, in both directions", run: func(t *trial) error { return t.clockJumps(false) }, timed: true, long: true, least: 2, clocks: true},
	{name: "clock-leader", help: "the same on the machine that leads", run: func(t *trial) error { return t.clockJumps(true) }, timed: true, long: true, least: 2, clocks: true},
}

// clockDaemon is the build of .ci/clock: its time.Now adds the seconds in the file "clock" of the machine. Linux has no namespace for the wall clock.
func clockDaemon(bin string) string { return filepath.Join(bin, "clock", "quorated") }

// ownClocks has the machines run that daemon.
func (t *trial) ownClocks() (err error) {
	t.program = func(m *machine) []string { return []string{clockDaemon(t.bin), "--root", m.root} }
	for _, m := range t.nodes {
		err = errors.Join(err, m.setClock(0))
	}
	return err
}

// setClock sets by how much the wall clock of the machine is ahead. The file is mapped, so it is never truncated.
func (m *machine) setClock(ahead time.Duration) error {
	f, err := os.OpenFile(filepath.Join(m.root, "clock"), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(binary.Write(f, binary.NativeEndian, int64(ahead/time.Second)), f.Close())
}

// clockJumps wants that no service notices, and that no certificate of a wrong time is left: afterwards every machine can connect anew.
func (t *trial) clockJumps(leads bool) error {
	const decade = 10 * 365 * 24 * time.Hour
	m, _, err := t.victim(leads)
	if err != nil {
		return err
	}
	at := mono()
	for _, ahead := range []time.Duration{time.Hour, -time.Hour, decade, -decade, 0} {
		if err := errors.Join(m.setClock(ahead), t.write(Record{Kind: KindFault, Node: m.name, Detail: fmt.Sprint("clock ahead by ", ahead)})); err != nil {
			return err
		}
		if _, err := t.crm(m, "configure", "property", fmt.Sprintf("batch-limit=%d", 100+mono()%1e6)); err != nil {
			return err
		}
		if err := errors.Join(t.sleep(t.hold/2), t.waitAll(5*time.Second), t.undisturbed(at)); err != nil {
			return err
		}
	}
	logs, _ := filepath.Glob(filepath.Join(m.state(), "runner", "audit", "audit-*.jsonl"))
	if err := run("grep", append([]string{"-q", time.Now().Add(decade).Format(`"2006-`), os.DevNull}, logs...)...); err != nil {
		return fmt.Errorf("no audit record of %s has the wrong year, so the fault has not acted: %w", m.name, err)
	}
	return coldStart(t)
}
