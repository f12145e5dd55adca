// Package early sends the usual change of attrd_updater before the rest of the program is initialised. Agents call the tool with each
// monitor, and the tables of a hundred packages and the reflection of the encoder cost its process as much as
// all the rest.
//
// A package is initialised as soon as its imports are, before all that come later in the alphabet (the Go specification,
// "Program initialization"). So this one imports nothing above os, and its init ends the process when the daemon has said yes.
// Everything else, from other options to the wording of errors, is left to package compat. quorate-attr, which consists of this
// package alone, becomes crm for that.
package early

import (
	"os"
	"path"
	"syscall"
	"time"
)

// Asked is the connection on which the change was sent, and from which nothing was read; nil = none was sent. The change must not be
// sent again: "value++" would count twice.
var Asked *os.File

const tool = "attrd_updater"

func init() {
	if len(os.Args) == 0 || path.Base(os.Args[0]) != tool {
		return
	}
	if Asked = handedOver(); Asked != nil {
		return
	}
	var done bool
	if Asked, done = Update(os.Args[1:], os.Getenv); done {
		os.Exit(0)
	}
}

// Update sends the change that the arguments ask for, if it is a usual one. Unless the daemon has made it within a second, it returns
// the connection, or nil if nothing was sent.
func Update(args []string, getenv func(string) string) (asked *os.File, done bool) {
	c, usual := parse(args)
	if !usual || getenv("CIB_file")+getenv("CIB_shadow")+getenv("QUORATE_HOST") != "" {
		return nil, false
	}
	if c.node == "" || c.node == "auto" || c.node == "localhost" {
		c.node = getenv("OCF_RESKEY_CRM_meta_on_node")
	}
	request := c.request()
	if request == nil {
		return nil, false
	}
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, false
	}
	if !send(fd, socket(getenv), request) {
		syscall.Close(fd)
		return nil, false
	}
	if asked = os.NewFile(uintptr(fd), "daemon"); !granted(asked) {
		return asked, false
	}
	return nil, true
}

// granted looks at the answer without taking it. It waits in the runtime's poller: beside a system call that blocks, a thread of the
// runtime would wake fifty times.
func granted(asked *os.File) bool {
	const yes = "HTTP/1.1 200 "
	var answer [len(yes)]byte
	raw, err := asked.SyscallConn()
	if err != nil || asked.SetReadDeadline(time.Now().Add(time.Second)) != nil {
		return false
	}
	err = raw.Read(func(fd uintptr) bool {
		_, _, err := syscall.Recvfrom(int(fd), answer[:], syscall.MSG_PEEK)
		return err != syscall.EAGAIN
	})
	return err == nil && string(answer[:]) == yes
}

// socket is client.Socket.
func socket(getenv func(string) string) string {
	if name := getenv("QUORATE_SOCKET"); name != "" {
		return name
	}
	if root := getenv("QUORATE_ROOT"); root != "" {
		return root + "/run/api.sock"
	}
	return "/run/quorate/api.sock"
}

// send reports whether the whole request went to a daemon of root or of this user. A part of one changes nothing.
func send(fd int, socket string, request []byte) bool {
	if syscall.Connect(fd, &syscall.SockaddrUnix{Name: socket}) != nil {
		return false
	}
	if peer, err := syscall.GetsockoptUcred(fd, syscall.SOL_SOCKET, syscall.SO_PEERCRED); err != nil || peer.Uid != 0 && int(peer.Uid) != os.Getuid() {
		return false
	}
	n, err := syscall.SendmsgN(fd, request, nil, nil, syscall.MSG_NOSIGNAL)
	return err == nil && n == len(request)
}
