//go:build !go1.27 && !cgo

#include "textflag.h"

#define SYS_arch_prctl 158
#define ARCH_SET_FS 0x1002

// Each Go function compares the stack pointer with a bound in its goroutine, which it finds in the word below FS. This one is
// all zeros, so the stack of the process is always found large enough.
GLOBL goroutine<>(SB), NOPTR, $1024
GLOBL thread<>(SB), NOPTR, $16

TEXT ·entry(SB), NOSPLIT|NOFRAME|TOPFRAME, $0-0
	LEAQ goroutine<>(SB), AX
	MOVQ AX, thread<>(SB)
	MOVQ $SYS_arch_prctl, AX
	MOVQ $ARCH_SET_FS, DI
	LEAQ thread<>+8(SB), SI
	SYSCALL
	TESTQ AX, AX
	JNE runtime
	MOVQ SP, AX
	PUSHQ AX
	CALL ·start(SB)
	POPQ AX

runtime:
	JMP _rt0_amd64_linux(SB) // sets FS anew
