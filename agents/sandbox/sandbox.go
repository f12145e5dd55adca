// Package sandbox puts a program into namespaces and under a filter of system calls. Go runs no code between fork and exec, so this
// happens in a process of its own ("quorated sandbox"), which then becomes the program.
//
// Namespaces and filters belong to a thread: everything here is done on the one that calls execve(2).
package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/quorate/quorate/agents"
)

const (
	// Verb is the first argument with which a program is to call Enter.
	Verb = "sandbox"
	// exitFailed is what shells give for a program that cannot be run. No class of agents takes it for "stopped".
	exitFailed = 126
)

// order is what the process is told.
type order struct {
	agents.Sandbox
	Lasting bool
}

// Command returns the words that run what follows them in a sandbox. lasting says that the run may leave a service behind. Such a run is
// refused where the machine is not as the sandbox needs it; the others go on, since a stop that fails has the node fenced.
func Command(s *agents.Sandbox, lasting bool) []string {
	text, _ := json.Marshal(order{*s, lasting}) // texts and flags alone
	// This very program, also when its file was replaced by another release.
	return []string{"/proc/self/exe", Verb, string(text)}
}

// Validate checks the settings of a sandbox.
func Validate(s *agents.Sandbox) error {
	for _, name := range s.DenyCalls {
		if !slices.Contains(groupNames(), name) {
			return fmt.Errorf("seccomp: %q is none of %s", name, strings.Join(groupNames(), ", "))
		}
	}
	for _, name := range s.Namespaces {
		if !slices.ContainsFunc(namespaces, func(n namespace) bool { return n.name == name }) {
			return fmt.Errorf("namespaces: %q is none of ipc, network, uts; read-only, hidden and private-tmp make one for mounts", name)
		}
	}
	for _, path := range slices.Concat(s.ReadOnly, s.Hidden) {
		if !filepath.IsAbs(path) {
			return fmt.Errorf("read-only and hidden take absolute paths, not %q", path)
		}
	}
	if slices.ContainsFunc(s.Hidden, func(path string) bool { return filepath.Clean(path) == "/" }) {
		return errors.New("hidden: nothing runs without /")
	}
	return nil
}

// Enter takes the arguments after Verb and becomes the program that they name. It does not return.
func Enter(args []string) {
	runtime.LockOSThread()
	fmt.Fprintf(os.Stderr, "ocf-exit-reason:profile: %v\n", enter(args))
	os.Exit(exitFailed)
}

func enter(args []string) error {
	var o order
	if len(args) < 2 || json.Unmarshal([]byte(args[0]), &o) != nil {
		return errors.New("this command is for quorated itself")
	}
	if o.Mounts() || len(o.Namespaces) > 0 {
		if os.Geteuid() != 0 {
			return errors.New("namespaces need a quorated that was started by root")
		}
		if err := o.share(); err != nil {
			return err
		}
		o.DenyCalls = append(o.DenyCalls, "namespaces")
	}
	if o.Mounts() {
		if err := o.mount(); err != nil {
			return err
		}
		// Besides undoing all this, an agent could report a file system as mounted or unmounted that is so in its own view alone.
		o.DenyCalls = append(o.DenyCalls, "mount")
	}
	if err := deny(o.DenyCalls); err != nil {
		return fmt.Errorf("seccomp: %w", err)
	}
	return fmt.Errorf("run %s: %w", args[1], syscall.Exec(args[1], args[1:], os.Environ()))
}
