package daemon

import (
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/base/logqueue"
)

// Stderr is the standard error of the daemon's processes. Writing to it never blocks.
var Stderr = logqueue.New(os.Stderr)

// exitFlush is how long a process that ends waits for its log to be read. It is short because the next process has to
// send heartbeats within the dead time.
const exitFlush = 500 * time.Millisecond

// Exit ends the process after it has given Stderr a moment to be written.
func Exit(code int) {
	Stderr.Flush(exitFlush)
	os.Exit(code)
}

// outliveLogReader keeps the process from ending by SIGPIPE when the reader of its standard error is gone. The signal is
// caught and not ignored, because agents would inherit an ignored one.
func outliveLogReader() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }
