package daemon

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/fencing/watchdog"
)

// killTime is how long the killing of agents and services may hold up a reset.
const killTime = 200 * time.Millisecond

// endMachine kills what runs and resets the machine, or switches it off. It returns if that could not be done at once,
// or is the work of a program. The keeper may be nil.
func (c *WatchdogConfig) endMachine(p Paths, keeper *watchdog.Keeper, kill func(), off bool, log hclog.Logger) {
	if len(c.Reset) > 0 {
		kill()
		startReset(c.Reset)
		return
	}
	m := watchdog.Machine{Nested: p.Root != ""}
	if keeper != nil {
		keeper.Starve()
		m.KernelWatchdog = c.Device != softwareWatchdog && keeper.Armed()
	}
	watchdog.Within(killTime, kill)
	var err error
	if off {
		err = m.PowerOff(c.time / 2) // the message is read within c.time, and its sender waits for twice that
	} else {
		err = m.Reset()
	}
	log.Error("the machine was not reset", "error", err)
}

// resetOnce resets the machine for a watchdog whose deadline has passed. The software watchdog and the backstop may
// both get here: a program in place of the kernel's reset is started by the one that takes the note away.
func resetOnce(p Paths, n watchdog.Note) {
	if len(n.Reset) == 0 {
		_ = watchdog.Machine{Nested: p.Root != "", KernelWatchdog: n.Kernel}.Reset() // nothing is left to try
	} else if err := os.Remove(p.watchdogNote()); !errors.Is(err, fs.ErrNotExist) {
		startReset(n.Reset)
	}
}

// startReset starts the program that has the place of the kernel's reset, and tries again until that works.
func startReset(program []string) {
	for {
		if _, err := os.StartProcess(program[0], program, &os.ProcAttr{}); err == nil {
			return
		}
		time.Sleep(time.Second)
	}
}
