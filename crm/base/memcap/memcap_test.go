package memcap

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

func TestRerun(t *testing.T) {
	if Rerun(t, 256) {
		return
	}
	data, err := syscall.Mmap(-1, 0, 256<<20, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err == nil {
		_ = syscall.Munmap(data)
	}
	if limited := os.Getenv(variable) != ""; errors.Is(err, syscall.ENOMEM) != limited {
		t.Errorf("asking for as much memory as the limit: %v; the process is limited: %v", err, limited)
	}
}
