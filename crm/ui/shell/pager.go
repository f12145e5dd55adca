package shell

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// keyPoll is how often, in milliseconds, the pager looks whether it is to end or the window has another size.
const keyPoll = 100

// pager shows a text that changes, and lets the user scroll it.
type pager struct {
	out io.Writer
	// size returns the columns and lines of the window.
	size func() (width, height int)
	// colour marks words in a page. It may be nil.
	colour func(string) string

	mu    sync.Mutex // guards what follows
	lines []string
	stamp string // when the text was made
	old   string // why the text may be out of date; empty if it is not
	first int    // the first row on the screen
}

func windowSize() (width, height int) {
	width, height, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil || height < 5 {
		return 80, 24
	}
	return width, height
}

// show replaces the text, and keeps the position.
func (p *pager) show(lines []string, stamp string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lines, p.stamp, p.old = lines, stamp, ""
	return p.draw()
}

// warn says above the text that it may be out of date.
func (p *pager) warn(text string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.old = text
	return p.draw()
}

// draw writes the screen. The caller holds the lock.
func (p *pager) draw() error {
	width, height := p.size()
	var head, rows []string
	if p.old != "" {
		head = strings.Split(wrap(p.old, width, 0), "\n")
		head = head[:min(len(head), height/2)]
	}
	for _, line := range p.lines {
		for row := range strings.SplitSeq(wrap(line, width, 2), "\n") {
			letters := []rune(row)
			for ; len(letters) > width; letters = letters[width:] { // one word that is longer than the window
				rows = append(rows, string(letters[:width]))
			}
			rows = append(rows, string(letters))
		}
	}
	room := height - 1 - len(head)
	p.first = max(0, min(p.first, len(rows)-room))
	last := min(len(rows), p.first+room)
	page := strings.Join(rows[p.first:last], "\n")
	if p.colour != nil {
		page = p.colour(page)
	}
	foot := "q quits; updated " + p.stamp
	if len(rows) > room {
		foot = fmt.Sprintf("Lines %d-%d of %d; arrows and space scroll, %s", p.first+1, last, len(rows), foot)
	}
	var screen strings.Builder
	screen.WriteString("\x1b[H\x1b[2J")
	for _, row := range head {
		screen.WriteString("\x1b[7m" + row + "\x1b[0m\n")
	}
	fmt.Fprintf(&screen, "%s\x1b[%d;1H\x1b[7m%s\x1b[0m", page, height, foot[:min(len(foot), width-1)])
	_, err := io.WriteString(p.out, screen.String())
	return err
}

// press acts on what was typed, and reports whether the user wants to quit.
func (p *pager) press(typed string) (quit bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, height := p.size()
	const far = 1 << 30
	keys := map[string]int{"j": 1, "\n": 1, "\x1b[B": 1, "\x1bOB": 1, "k": -1, "\x1b[A": -1, "\x1bOA": -1,
		" ": height - 2, "\x1b[6~": height - 2, "b": 2 - height, "\x1b[5~": 2 - height,
		"g": -far, "\x1b[H": -far, "\x1bOH": -far, "\x1b[1~": -far, "G": far, "\x1b[F": far, "\x1bOF": far, "\x1b[4~": far}
	for typed != "" {
		if typed[0] == 'q' {
			return true
		}
		length := 1
		for key, rows := range keys {
			if strings.HasPrefix(typed, key) {
				p.first, length = max(0, min(p.first+rows, far-1)), len(key)
			}
		}
		typed = typed[length:]
	}
	_ = p.draw() // the next update reports a terminal that is gone
	return false
}

// listen reads keys from a terminal without Enter and without echo, until the returned function is called. Signals stay
// as they are. Without a terminal in the foreground no key is read.
func (p *pager) listen(in io.Reader, quit func()) (stop func()) {
	file, ok := in.(*os.File)
	if !ok {
		return func() {}
	}
	fd := int(file.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if front, _ := unix.IoctlGetUint32(fd, unix.TIOCGPGRP); err != nil || int(front) != unix.Getpgrp() {
		return func() {}
	}
	mode := *before
	mode.Lflag &^= unix.ICANON | unix.ECHO
	mode.Cc[unix.VMIN], mode.Cc[unix.VTIME] = 1, 0
	if unix.IoctlSetTermios(fd, unix.TCSETS, &mode) != nil {
		return func() {}
	}
	ended := make(chan struct{})
	var reader sync.WaitGroup
	reader.Go(func() { p.read(fd, ended, quit) })
	return func() {
		close(ended)
		reader.Wait()
		_ = unix.IoctlSetTermios(fd, unix.TCSETS, before) // the terminal may be gone
	}
}

// read polls, since a read that blocks would take the next line away from the interactive shell.
func (p *pager) read(fd int, ended <-chan struct{}, quit func()) {
	width, height := p.size()
	for {
		select {
		case <-ended:
			return
		default:
		}
		var typed [64]byte
		n := 0
		if ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, keyPoll); ready > 0 {
			if n, _ = unix.Read(fd, typed[:]); n <= 0 {
				return
			}
		}
		w, h := p.size()
		if (n > 0 || w != width || h != height) && p.press(string(typed[:n])) {
			quit()
			return
		}
		width, height = w, h
	}
}
