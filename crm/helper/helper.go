// Package helper finds quorate-web, which has what would cost each start of crm more than what it does, and reaches nodes on other machines
// through it.
package helper

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/api/client"
)

// HostVariable names a node on another machine for crm and the tools under Pacemaker's names.
const HostVariable = "QUORATE_HOST"

// Client returns a client of the node at host, or without one of the daemon behind the socket. The helper complains to errs.
func Client(host, socket string, errs io.Writer) *client.Client {
	if host == "" {
		return client.New(socket)
	}
	return client.NewThrough(host, func(ctx context.Context) (net.Conn, error) { return dial(ctx, host, errs) })
}

// Path is where the helper lies: beside this program.
func Path() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	if self, err = filepath.EvalSymlinks(self); err != nil {
		return "", err
	}
	return filepath.Join(filepath.Dir(self), "quorate-web"), nil
}

// maxGreeting bounds the first line of the helper, in bytes.
const maxGreeting = 4096

// dial connects to a node by a helper that carries the connection over TLS.
func dial(ctx context.Context, host string, errs io.Writer) (net.Conn, error) {
	program, err := Path()
	if err != nil {
		return nil, err
	}
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	mine, theirs := os.NewFile(uintptr(pair[0]), "helper"), os.NewFile(uintptr(pair[1]), "crm")
	defer mine.Close()
	defer theirs.Close()
	cmd := exec.Command(program, "connect", host) // it ends with the connection
	cmd.Stdin, cmd.Stdout, cmd.Stderr = theirs, theirs, errs
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("%w: an installation has it beside crm", err)
	}
	go func() { _ = cmd.Wait() }()
	theirs.Close()
	c, err := net.FileConn(mine)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	greeting := ""
	for one := make([]byte, 1); len(greeting) < maxGreeting; greeting += string(one) {
		if _, err := c.Read(one); err != nil {
			c.Close()
			return nil, fmt.Errorf("connect to %s: %w", host, errors.Join(ctx.Err(), err))
		}
		if one[0] == '\n' {
			break
		}
	}
	if greeting != "ok" {
		c.Close()
		return nil, errors.New(strings.TrimSpace(greeting))
	}
	return c, nil
}
