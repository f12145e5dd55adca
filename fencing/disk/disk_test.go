package disk

import (
	"context"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func device(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(path, make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestDevice(t *testing.T) {
	t.Parallel()
	path := device(t)
	if _, err := Open(path); err == nil || !strings.Contains(err.Error(), "is no device of sbd") {
		t.Errorf("Open() of an empty device = %v", err)
	}
	if err := Create(path, 7*time.Second, true); err != nil {
		t.Fatal(err)
	}
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if d.Watchdog != 7*time.Second || d.MsgWait != 14*time.Second {
		t.Errorf("watchdog %v, msgwait %v", d.Watchdog, d.MsgWait)
	}
	for i, name := range []string{"alpha", "beta", "ALPHA"} {
		if slot, err := d.Slot(name, true); err != nil || slot != i%2 {
			t.Errorf("Slot(%s) = %d, %v", name, slot, err)
		}
	}
	if _, err := d.Slot("gamma", false); err == nil {
		t.Error("gamma has a slot")
	}
	if err := d.Leave(1, Reset, "alpha"); err != nil {
		t.Fatal(err)
	}
	for slot, want := range []Message{Clear, Reset} {
		if m, from, err := d.Message(slot); err != nil || m != want || from != "alpha" {
			t.Errorf("Message(%d) = %v of %q, %v", slot, m, from, err)
		}
	}
}

// The bytes that "sbd -1 7 -4 14 create", "allocate alpha", "allocate beta" and "message beta reset" leave are read as they are meant.
func TestOpen_OfSbd(t *testing.T) {
	t.Parallel()
	path := device(t)
	raw, _ := os.ReadFile(path)
	for at, text := range map[int]string{
		0:     "5342445f5342445f02ff000000000200" + "0000000700000002000000010000000e" + "01",
		0x200: "01616c70686100", 0x600: "016265746100", 0x800: "02766d00",
	} {
		b, err := hex.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		copy(raw[at:], b)
	}
	if err := os.WriteFile(path, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	slot, err := d.Slot("beta", false)
	m, from, merr := d.Message(slot)
	if err != nil || merr != nil || slot != 1 || m != Reset || from != "vm" || d.MsgWait != 14*time.Second {
		t.Errorf("slot %d, message %v of %q, msgwait %v, %v, %v", slot, m, from, d.MsgWait, err, merr)
	}
}

// The watcher allows the node to go on while its slot is clear, clears it once after a boot, and ends the node by a message.
func TestWatcher(t *testing.T) {
	t.Parallel()
	path := device(t)
	if err := Create(path, 5*time.Second, true); err != nil {
		t.Fatal(err)
	}
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if _, err := d.Slot("alpha", true); err != nil {
		t.Fatal(err)
	}
	if err := d.Leave(0, Reset, "beta"); err != nil { // that had its effect: the machine has booted
		t.Fatal(err)
	}
	ended, said := make(chan Message, 1), make(chan error, 8)
	left := false
	w := &Watcher{Path: path, Node: "alpha", Watchdog: 5 * time.Second, Booted: true, Now: func() time.Duration { return time.Minute },
		Allow: func(until time.Duration) {
			if until != time.Minute+5*time.Second {
				t.Errorf("allowed until %v", until)
			}
			if !left {
				left = true
				if err := d.Leave(0, Off, "beta"); err != nil {
					t.Error(err)
				}
			}
		},
		End: func(m Message, _ string) { ended <- m }, Say: func(err error) { said <- err }}
	w.Run(t.Context())
	if m := <-ended; m != Off || !left || len(said) != 0 {
		t.Errorf("ended by %v, was allowed %v", m, left)
	}

	// With a watchdog that is slower than the others wait, the disk allows nothing.
	w.Watchdog, w.Allow = 6*time.Second, func(time.Duration) { t.Error("allowed") }
	ctx, cancel := context.WithCancel(t.Context())
	w.Say = func(err error) { said <- err; cancel() }
	w.Run(ctx)
	if err := <-said; err == nil || !strings.Contains(err.Error(), "must have at most half of that") {
		t.Errorf("said %v", err)
	}
}

// Two nodes looked for a free slot at the same moment, and both took the first: the one whose name does not stand there takes another, and does
// not end by what is left for the other.
func TestWatcher_SlotTakenTwice(t *testing.T) {
	path := device(t)
	if err := Create(path, 5*time.Second, true); err != nil {
		t.Fatal(err)
	}
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	ctx, cancel := context.WithCancel(t.Context())
	looks := 0
	w := &Watcher{Path: path, Node: "alpha", Watchdog: 5 * time.Second, Now: func() time.Duration { return time.Minute },
		Allow: func(time.Duration) {
			switch looks++; looks {
			case 1:
				b := buffer(d.sector)
				b[0] = 1
				copy(b[1:], "beta")
				if err := errors.Join(d.write(1, b), d.Leave(0, Off, "gamma")); err != nil {
					t.Error(err)
				}
			case 2:
				cancel()
			}
		},
		End: func(m Message, from string) { t.Errorf("ended by message %v of %s, which was left for beta", m, from) }, Say: func(err error) { t.Error(err) }}
	w.Run(ctx)
	if names, err := d.Names(); err != nil || names[0] != "beta" || names[1] != "alpha" {
		t.Errorf("slots of %q, %v", names[:2], err)
	}
}

// A machine with a new name leaves no slot behind that nobody watches, and still gets what was left there.
func TestWatcher_NewName(t *testing.T) {
	t.Parallel()
	path := device(t)
	if err := Create(path, 5*time.Second, true); err != nil {
		t.Fatal(err)
	}
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	once, cancel := context.WithCancel(t.Context())
	cancel()
	tested := ""
	w := &Watcher{Path: path, Node: "alpha", Memo: path + ".slot", Now: func() time.Duration { return 0 }, Allow: func(time.Duration) {},
		Tested: func(from string) { tested = from }, Say: func(err error) { t.Error(err) }}
	w.Run(once)
	if err := d.Leave(0, Test, "beta"); err != nil {
		t.Fatal(err)
	}
	w.Node = "delta"
	w.Run(once)
	if names, err := d.Names(); err != nil || strings.Join(names, "") != "delta" || tested != "beta" {
		t.Errorf("slots of %q, tested by %q, %v", strings.Join(names, ""), tested, err)
	}
}
