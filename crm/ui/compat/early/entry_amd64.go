//go:build !go1.27 && !cgo

package early

import "unsafe"

// entry is where the kernel starts a program that was linked with "-E" and this function's name, as the Makefile does wherever this file
// is built. It calls start, and then the runtime's own entry point.
//
// What Go code needs of its caller is in src/cmd/compile/abi-internal.md of the toolchain, and may change with each version of Go. Hence the
// constraint above: for the next version raise it, and see that TestAttr in cmd passes. Until then init does the work there.
//
//lint:ignore U1000 the linker refers to it
func entry()

// environment is that of the process, as a list of C strings that ends with nil.
var environment **byte

// start is given the stack of a new process: the number of arguments, the arguments and nil, and the environment (System V ABI for AMD64, 3.4.1).
//
//lint:ignore U1000 entry calls it
func start(stack *int) {
	var args [16]string // a call with more is left to init
	count := *stack
	if count > len(args) {
		return
	}
	list := (**byte)(unsafe.Pointer(stack))
	for i := range count {
		list = next(list)
		args[i] = text(*list)
	}
	environment = next(next(list))
	run(args[:count], getenv)
}

// getenv is os.Getenv, for which the first of equal names counts, too.
func getenv(name string) string {
	for list := environment; *list != nil; list = next(list) {
		if pair := text(*list); len(pair) > len(name) && pair[len(name)] == '=' && pair[:len(name)] == name {
			return pair[len(name)+1:]
		}
	}
	return ""
}

func next(list **byte) **byte { return (**byte)(unsafe.Add(unsafe.Pointer(list), unsafe.Sizeof(list))) }

// text is a C string, not copied.
func text(first *byte) string {
	length := 0
	for *(*byte)(unsafe.Add(unsafe.Pointer(first), length)) != 0 {
		length++
	}
	return unsafe.String(first, length)
}
