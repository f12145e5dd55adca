package watchdog

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// standIn notes what is done to it.
type standIn struct{ log []string }

func (d *standIn) Feed() error     { d.log = append(d.log, "feed"); return nil }
func (d *standIn) FeedLast() error { d.log = append(d.log, "last"); return nil }
func (d *standIn) Disarm() error   { d.log = append(d.log, "disarm"); return nil }

// A device is armed with the first permission, fed while there is one, and left alone when it has ended.
func TestKeeper(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dev, said := &standIn{}, []string(nil)
		begin := time.Now()
		k := NewKeeper(5*time.Second, func() (Device, error) { return dev, nil }, func(text string, _ error) { said = append(said, text) })
		k.now = func() time.Duration { return time.Since(begin) }
		go k.Run(t.Context())
		time.Sleep(10*time.Second + time.Millisecond)
		if len(dev.log) != 0 {
			t.Fatalf("before the first permission: %q", dev.log)
		}
		if err := k.FeedUntil(13 * time.Second); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if want := []string{"feed", "feed", "last"}; !slices.Equal(dev.log, want) {
			t.Errorf("3 s of permission: %q, want %q", dev.log, want)
		}
		if len(said) != 1 || !strings.Contains(said[0], "resets this machine within 5s") {
			t.Errorf("said %q", said)
		}
		if err := k.FeedUntil(13 * time.Second); err == nil {
			t.Error("a permission of the past was taken")
		}
		if err := k.Disarm(); err != nil || dev.log[len(dev.log)-1] != "disarm" {
			t.Errorf("Disarm() = %v after %q", err, dev.log)
		}
	})
}

// Once the machine is to be reset, no permission has the device fed any more.
func TestKeeper_Starve(t *testing.T) {
	t.Parallel()
	dev := &standIn{}
	k := NewKeeper(5*time.Second, func() (Device, error) { return dev, nil }, func(string, error) {})
	if err := k.FeedUntil(Now() + time.Hour); err != nil {
		t.Fatal(err)
	}
	k.Starve()
	k.Allow(Now() + time.Hour)
	k.feed(false)
	if err := k.FeedUntil(Now() + time.Hour); err == nil || len(dev.log) != 1 {
		t.Errorf("FeedUntil() = %v, and the device saw %q", err, dev.log)
	}
}

func TestKeeper_NoDevice(t *testing.T) {
	t.Parallel()
	none := errors.New("no such device")
	k := NewKeeper(5*time.Second, func() (Device, error) { return nil, none }, func(string, error) {})
	if err := k.FeedUntil(Now() + time.Minute); !errors.Is(err, none) {
		t.Errorf("FeedUntil() = %v", err)
	}
	if err := k.Disarm(); err != nil {
		t.Errorf("Disarm() = %v", err)
	}
}

// What takes no time for a watchdog is none: a file, for example.
func TestOpen_NoWatchdog(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "watchdog")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(path, 5*time.Second); err == nil || !strings.Contains(err.Error(), "does not say what it supports") {
		t.Errorf("Open() = %v", err)
	}
	if _, err := Open(path+"-none", 5*time.Second); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Open() = %v", err)
	}
}

// The supervisor ends what runs and then resets, within its time, also when the first of these hangs.
func TestSoft(t *testing.T) {
	t.Parallel()
	for _, hangs := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var log []string
			stop := make(chan struct{})
			s := NewSoft(5*time.Second, func() {
				log = append(log, "end")
				if hangs {
					<-stop
				}
			}, func() { log = append(log, "reset") })
			time.Sleep(3 * time.Second)
			if err := s.Feed(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3900 * time.Millisecond)
			if len(log) != 0 {
				t.Errorf("early: %q", log)
			}
			time.Sleep(1100*time.Millisecond + time.Microsecond)
			if want := []string{"end", "reset"}; !slices.Equal(log, want) {
				t.Errorf("hangs %v: %q, want %q", hangs, log, want)
			}
			close(stop)
			if err := s.Disarm(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestBackstop(t *testing.T) {
	t.Parallel()
	for _, disarmed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			now := func() time.Duration { return time.Since(began) }
			var resetAt time.Duration
			Backstop(func() (Note, time.Duration, bool) { // fed for 20 s
				return Note{}, min(now(), 20*time.Second) + 5*time.Second, !disarmed || now() < 21*time.Second
			}, now, func() { time.Sleep(time.Hour) }, func(Note) { resetAt = now() })
			if want := 25 * time.Second; disarmed && resetAt != 0 || !disarmed && resetAt != want {
				t.Errorf("disarmed %v: reset at %v, the deadline is %v", disarmed, resetAt, want)
			}
			time.Sleep(time.Hour)
		})
	}
}

// A new process does not put the deadline off by arming the watchdog again.
func TestNoted(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "note")
	arm := func(boot string, d time.Duration) (Device, time.Duration) {
		t.Helper()
		dev, err := Noted(func() Device { return NewSoft(time.Hour, nil, nil) }, path, Note{Boot: boot}, d)
		_, deadline, ok := ReadNote(path, boot)
		if err != nil || !ok {
			t.Fatalf("no note: %v", err)
		}
		return dev, deadline
	}
	_, first := arm("1", time.Minute)
	dev, second := arm("1", time.Hour)
	if err := dev.Feed(); err != nil || second != first {
		t.Errorf("the deadline went from %v to %v, error %v", first, second, err)
	}
	if _, fed, _ := ReadNote(path, "1"); fed < first+time.Minute {
		t.Errorf("the deadline is %v after it was fed, and was %v", fed, first)
	}
	dev, booted := arm("2", time.Second)
	if booted >= first {
		t.Error("the note of another boot counts")
	}
	err := dev.Disarm()
	if _, _, ok := ReadNote(path, "2"); ok || err != nil {
		t.Errorf("the note stays, error %v", err)
	}
}

// Where the shared disk is to allow it, the device is armed only while the disk does.
func TestKeeper_Unallowed(t *testing.T) {
	t.Parallel()
	opened := errors.New("opened")
	k := NewKeeper(5*time.Second, func() (Device, error) { return nil, opened }, func(string, error) {})
	k.Unallowed, k.now = errors.New("not read"), func() time.Duration { return time.Minute }
	for allowed, want := range map[time.Duration]error{0: k.Unallowed, time.Second: k.Unallowed, time.Hour: opened} {
		k.Allow(allowed)
		if err := k.FeedUntil(time.Hour); !errors.Is(err, want) {
			t.Errorf("allowed until %v: FeedUntil() = %v, want %v", allowed, err, want)
		}
	}
}
