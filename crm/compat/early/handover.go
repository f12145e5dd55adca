package early

import (
	"os"
	"path"
	"strconv"
	"syscall"
)

// askedVariable has the descriptor of Asked in the environment of the program that takes over.
const askedVariable = "QUORATE_ASKED_FD"

// HandOver replaces this program by the crm beside it, which goes on as attrd_updater. It returns only when that has failed.
func HandOver(args []string) error {
	self, err := os.Executable() // /proc/self/exe, so no link
	if err != nil {
		return err
	}
	if Asked != nil {
		fd, err := syscall.Dup(int(Asked.Fd())) // a copy stays open across exec, dup(2)
		if err != nil {
			return os.NewSyscallError("dup", err)
		}
		if err := os.Setenv(askedVariable, strconv.Itoa(fd)); err != nil {
			return err
		}
	}
	crm := path.Join(path.Dir(self), "crm")
	return &os.PathError{Op: "start", Path: crm, Err: syscall.Exec(crm, append([]string{tool}, args...), os.Environ())}
}

// handedOver is the connection that HandOver has left to this program; nil = none.
func handedOver() *os.File {
	text := os.Getenv(askedVariable)
	if text == "" {
		return nil
	}
	fd, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return nil
	}
	return os.NewFile(uintptr(fd), "daemon")
}
