package node

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/store/command"
)

// A device on the wrong plug says "off" just when the target's daemon is silent for a moment. The machine has not
// booted, so that confirms nothing.
func TestFencing_RestartIsNotOff(t *testing.T) {
	for _, tc := range []struct {
		name     string
		silence  time.Duration
		restarts bool
	}{{"restart at once", hop, true}, {"restart", 900 * time.Millisecond, true}, {"pause", 900 * time.Millisecond, false}} {
		t.Run(tc.name, func(t *testing.T) {
			h := newHarness(t, 3, "", primitive("power", ""), "")
			h.metadata["fence_x"] = strings.Replace(harnessMetadata, `<action name="reboot"/>`, `<action name="reboot"/><action name="status"/>`, 1)
			h.run(30*time.Second, h.settled)
			victim, struck := h.follower(), false
			victim.ends = true
			h.fence = func(_ string, req agents.Request) (agents.Result, time.Duration) {
				if req.Operation != agents.OpStatus {
					return agents.Result{}, hop
				}
				if !struck {
					struck, victim.dead = true, true
					h.after(tc.silence, func() {
						victim.dead = false
						if tc.restarts {
							h.restart(victim)
						}
					})
				}
				return agents.Result{RC: fencePlugOff}, hop
			}
			now, wall := h.clock()
			if _, err := h.leader().n.Propose(now, wall, &command.Entry{Kind: command.KindAttributes, Actor: "uid:0",
				Attributes: []command.Attribute{{Node: victim.name, Name: "terminate", Value: "true"}}}); err != nil {
				t.Fatal(err)
			}
			h.run(15*time.Second, nil)
			if list := h.history(); !struck || len(list) == 0 || slices.ContainsFunc(list, func(f command.FencingRecord) bool { return f.OK }) {
				t.Errorf("history %+v, want failures only", list)
			}
		})
	}
}

// A machine that was paused for longer than the others wait for its watchdog resets itself as soon as it learns of that.
func TestFencing_ResumedAfterWatchdogTime(t *testing.T) {
	h := newHarness(t, 3, nvpair("w", "fencing-watchdog-timeout", "-1"), service, "")
	for _, p := range h.nodes {
		p.n.cfg.Watchdog = 5 * time.Second
		p.n.WatchdogArmed(h.clock())
	}
	h.run(30*time.Second, h.settled)
	h.run(5*time.Second, nil)
	victim := h.follower()
	victim.dead, victim.ends = true, true
	h.run(30*time.Second, h.ended(victim.name))
	victim.dead = false
	h.run(10*time.Second, func() bool { return victim.err != nil })
	if !errors.Is(victim.err, ErrPanic) {
		t.Errorf("it ends with %v, want ErrPanic", victim.err)
	}
}

// Exit code 2 says "the plug is off" only as the answer to a status. The agents' library also ends with it for wrong arguments.
func TestFencing_ExitCode2(t *testing.T) {
	for _, action := range []string{"reboot", "off"} {
		h := newHarness(t, 3, nvpair("a", "stonith-action", action), primitive("power", "")+service, "")
		h.run(30*time.Second, h.settled)
		h.fence = func(string, agents.Request) (agents.Result, time.Duration) { return agents.Result{RC: 2}, hop }
		h.follower().dead = true
		h.run(30*time.Second, func() bool { return len(h.history()) > 0 })
		if f := h.history()[0]; f.OK || f.Op != action {
			t.Errorf("history %+v, want a failed %s", f, action)
		}
	}
}
