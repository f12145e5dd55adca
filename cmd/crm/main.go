// Command crm is the shell of Quorate. Called by the name of one of Pacemaker's tools, it answers as that
// tool.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"golang.org/x/term"

	"github.com/quorate/quorate/crm/ui/compat"
	"github.com/quorate/quorate/crm/ui/shell"
)

// installSteps are the options by which an installation has crm fill a folder.
var installSteps = map[string]func(dir string) error{"--manuals": manuals, "--link-tools": linkTools}

func main() {
	if tool, ok := compat.Lookup(os.Args[0]); ok {
		os.Exit(tool(compat.IO{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}, os.Args[1:]))
	}
	if len(os.Args) == 3 && installSteps[os.Args[1]] != nil {
		if err := installSteps[os.Args[1]](os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, "crm:", err)
			os.Exit(1)
		}
		return
	}
	// A command keeps most of what it reads until it ends, so that early collections find little.
	debug.SetGCPercent(300)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	code := shell.Run(ctx, shell.Config{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr,
		Terminal: term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stdout.Fd())),
	}, os.Args[1:])
	stop()
	os.Exit(code)
}
