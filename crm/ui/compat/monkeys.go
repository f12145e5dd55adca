package compat

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// monKeys change the display while it runs. Each is the letter of the option that does the same.
var monKeys = []struct {
	key      byte
	help     string
	sections []string
	flag     func(*monOptions) *bool
}{
	{'n', "resources below their nodes", nil, func(o *monOptions) *bool { return &o.byNode }},
	{'r', "inactive resources", nil, func(o *monOptions) *bool { return &o.inactive }},
	{'b', "resources counted by agent", nil, func(o *monOptions) *bool { return &o.brief }},
	{'R', "details", nil, func(o *monOptions) *bool { return &o.detail }},
	{'f', "fail counts", []string{"failcounts"}, nil},
	{'o', "operations", []string{"operations"}, nil},
	{'t', "operations with times", []string{"operations"}, func(o *monOptions) *bool { return &o.timing }},
	{'c', "tickets", []string{"tickets"}, nil},
	{'A', "node attributes", []string{"attributes"}, nil},
	{'L', "bans", []string{"bans"}, nil},
	{'m', "fencings that succeeded", []string{"fencing-succeeded"}, nil},
	{'D', "summary", []string{"counts", "dc", "stack", "times"}, nil},
	{'?', "this list", nil, func(o *monOptions) *bool { return &o.keyHelp }},
}

// press turns on or off what a key stands for.
func (o *monOptions) press(key byte) {
	for _, k := range monKeys {
		if k.key != key {
			continue
		}
		var on bool
		if k.flag != nil {
			on = !*k.flag(o)
			*k.flag(o) = on
		} else {
			on = !o.sections[k.sections[0]]
		}
		for _, name := range k.sections {
			o.sections[name] = on
		}
	}
}

func monKeyHelp() string {
	var b strings.Builder
	b.WriteString("Keys that show or hide something; Ctrl-C ends crm_mon:\n")
	for _, k := range monKeys {
		fmt.Fprintf(&b, "  %c  %s\n", k.key, k.help)
	}
	return b.String()
}

// keys delivers what is typed at the terminal, without Enter and without echo, until restore is called. Signals and output stay as
// they are (termios(3), "Canonical and noncanonical mode"). Without a terminal nothing comes.
func (m *mon) keys() (typed <-chan byte, restore func()) {
	file, ok := m.io.In.(*os.File)
	if !ok {
		return nil, func() {}
	}
	fd := int(file.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	// A process in the background, as under timeout(1), would be stopped for touching the terminal.
	if front, _ := unix.IoctlGetUint32(fd, unix.TIOCGPGRP); err != nil || int(front) != unix.Getpgrp() {
		return nil, func() {}
	}
	mode := *before
	mode.Lflag &^= unix.ICANON | unix.ECHO
	mode.Cc[unix.VMIN], mode.Cc[unix.VTIME] = 1, 0
	if unix.IoctlSetTermios(fd, unix.TCSETS, &mode) != nil {
		return nil, func() {}
	}
	out := make(chan byte)
	go func() { // a read of a terminal cannot be called off; it ends with the process
		var key [8]byte
		for {
			n, err := file.Read(key[:])
			if err != nil {
				return
			}
			if key[0] == '\x1b' { // arrows and the like end in letters
				continue
			}
			for _, k := range key[:n] {
				out <- k
			}
		}
	}()
	return out, func() { _ = unix.IoctlSetTermios(fd, unix.TCSETS, before) } // the terminal may be gone
}
