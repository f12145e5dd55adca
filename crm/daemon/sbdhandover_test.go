package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing/disk"
)

// The watchdog and the slot are left to sbd until the phase arming, and are given back in holding.
func TestLive_WatchdogOfSbd(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	path, mark := filepath.Join(m.paths.Root, "disk"), filepath.Join(m.paths.Root, "was-reset")
	must(t, os.WriteFile(path, make([]byte, 1<<20), 0o600))
	must(t, disk.Create(path, time.Minute, false))
	device, err := disk.Open(path)
	must(t, err)
	defer func() { _ = device.Close() }()
	slot, err := device.Slot("alpha", true)
	must(t, err)
	must(t, device.Leave(slot, disk.Reset, "beta"))
	m.configure(fmt.Sprintf("[watchdog]\ndevice = \"software\"\ntime = \"5s\"\nreset = [\"/bin/touch\", %q]\ndisk = %q\nslot = \"alpha\"\nsbd = true\n", mark, path))
	d := m.runs()
	must(t, m.client().Init(t.Context(), api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links()}))
	state := func() *command.State {
		s, err := m.client().State(t.Context(), false)
		must(t, err)
		return s
	}
	enter := func(armed bool, phases ...command.Phase) {
		t.Helper()
		for _, phase := range phases {
			step := command.TakeoverStep{Phase: phase}
			if s := state(); s.Takeover != nil {
				step.After = s.Takeover.Index
			}
			_, err := m.client().Propose(t.Context(), &command.Entry{Kind: command.KindTakeover, Takeover: &step})
			must(t, err)
		}
		m.wait(d, func(*api.Local) bool {
			_, _, noted := m.paths.readWatchdogNote()
			reported := command.GuardOf(state(), "alpha").Disk
			if reported && !noted && !armed {
				t.Error("the watchdog was disarmed while its report stands")
			}
			return noted == armed && reported == armed
		})
	}
	m.wait(d, func(*api.Local) bool { return state().Member("alpha").Online })
	enter(false, command.PhaseRehearsing, command.PhaseFreezing, command.PhaseDetaching)
	if message, _, err := device.Message(slot); err != nil || message != disk.Reset {
		t.Errorf("the message for sbd has become %v (%v)", message, err)
	}
	for range 2 {
		enter(true, command.PhaseArming, command.PhaseManaging)
		enter(false, command.PhaseHolding, command.PhaseDetaching)
	}
	if _, err := os.Stat(mark); err == nil {
		t.Errorf("the machine was reset\n%s", d.out)
	}
}
