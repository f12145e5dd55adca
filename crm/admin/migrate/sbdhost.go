package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/fencing/disk"
	"github.com/quorate/quorate/fencing/watchdog"
)

// settingsFile is the daemon's. A move adds [watchdog] between two marks, and the way back takes that out again.
const (
	settingsFile = "/etc/quorate/quorated.toml"
	beginMark    = "# Begin of what crm migrate has taken from sbd. \"crm migrate back\" removes it.\n"
	endMark      = "# End of what crm migrate has taken from sbd.\n"
)

var markedPart = regexp.MustCompile(`(?s)\n?` + regexp.QuoteMeta(beginMark) + `.*` + regexp.QuoteMeta(endMark))

// readWatchdog returns [watchdog] of a file of settings, and whether a move has written it. The file need not exist.
func readWatchdog(name string) (d dog, marked bool, err error) {
	text, err := bounded.ReadFile(name, maxScript)
	if errors.Is(err, fs.ErrNotExist) {
		return d, false, nil
	} else if err != nil {
		return d, false, err
	}
	var settings struct{ Watchdog dog }
	if err := toml.Unmarshal(text, &settings); err != nil {
		return d, false, fmt.Errorf("%s: %w", name, err)
	}
	return settings.Watchdog, markedPart.Match(text), nil
}

// writeWatchdog replaces what a move has added to a file of settings; nil removes it. It reports whether the file has changed.
func writeWatchdog(name string, d *dog) (changed bool, err error) {
	before, err := bounded.ReadFile(name, maxScript)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	text := markedPart.ReplaceAll(before, nil)
	if d != nil {
		table, err := toml.Marshal(d)
		if err != nil {
			return false, err
		}
		text = fmt.Appendf(text, "\n%s[watchdog]\n%s%s", beginMark, table, endMark)
	}
	if bytes.Equal(text, before) {
		return false, nil
	}
	if err := toml.Unmarshal(text, &map[string]any{}); err != nil {
		return false, fmt.Errorf("%s would become unreadable: %w", name, err)
	}
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	return true, atomicfile.WriteDurably(name, 0o644, text)
}

// againRemedy is for a cluster of Quorate that was formed with other settings.
const againRemedy = `run "crm migrate back", and begin again`

// ownSettings reads quorated.toml.
func (s *surveyor) ownSettings(context.Context) {
	var err error
	if s.own, s.marked, err = readWatchdog(settingsFile); err != nil {
		s.block("correct it", "%v", err)
		return
	}
	var settings struct{ Environment variables }
	if _, err := toml.DecodeFile(settingsFile, &settings); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.block("correct it", "%v", err)
	}
	s.environment, s.Chosen = settings.Environment, s.own.Device != "" && !s.marked
	switch {
	case s.sbdRuns:
	case s.Chosen:
		s.block("configure the watchdog after the move", "%s has a watchdog, and Pacemaker has no sbd to hand one over", settingsFile)
	case s.marked && isMember():
		s.block(againRemedy, "sbd has ended since Quorate was formed")
	}
}

// sbdDevices finds what keeps the disk and the watchdog of sbd from being handed over.
func (s *surveyor) sbdDevices(context.Context) {
	if s.Watchdog == nil {
		return
	}
	s.sbdDisk(s.Watchdog)
	switch {
	case s.Chosen && (!s.own.Sbd || s.own.Disk != s.Watchdog.Disk):
		s.block("remove it, or give it sbd = true and the disk of sbd", "%s has a watchdog of its own", settingsFile)
	case s.Chosen:
		s.Watchdog = &s.own
	case isMember() && s.own != *s.Watchdog:
		s.block(againRemedy, "the settings of sbd have changed since Quorate was formed")
	}
	if noWayOut(s.Watchdog.Device) {
		s.block("load its driver without nowayout", "%s cannot be stopped (nowayout), and would reset the node when it changes hands", s.Watchdog.Device)
	}
}

// sbdDisk takes the timeout from the header of the disk, as sbd does, and checks this node's slot.
func (s *surveyor) sbdDisk(d *dog) {
	if d.Disk == "" {
		return
	}
	device, err := disk.Open(d.Disk)
	if err != nil {
		s.block("repair the disk, or make it anew with sbd create", "%v", err)
		return
	}
	defer func() { _ = device.Close() }()
	d.Time = fmt.Sprintf("%.0fs", device.Watchdog.Seconds())
	slot, err := device.Slot(d.Slot, false)
	if err != nil {
		s.block("sbd list shows the slots", "%v", err)
		return
	}
	if m, from, err := device.Message(slot); err != nil {
		s.block("repair the disk", "%v", err)
	} else if m != disk.Clear && m != disk.Test {
		s.block(fmt.Sprintf("sbd -d %s message %s clear", d.Disk, d.Slot), "its slot has a message from %s", from)
	}
}

// noWayOut reports whether a watchdog of the kernel is known to run on after it is closed.
func noWayOut(device string) bool {
	if target, err := filepath.EvalSymlinks(device); err == nil {
		device = target
	}
	name := filepath.Base(device)
	if name == "watchdog" {
		if watchdog.IPMI("/sys", "nowayout") == "Y" {
			return true
		}
		name = "watchdog0"
	}
	text, _ := os.ReadFile(filepath.Join("/sys/class/watchdog", name, "nowayout")) // without the file nothing is known
	return strings.TrimSpace(string(text)) == "1"
}
