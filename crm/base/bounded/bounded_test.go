package bounded

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/base/memcap"
)

func TestReadAll(t *testing.T) {
	for _, size := range []int{0, 1, zeros, 999, 1000, 1001} {
		text := strings.Repeat("x", size)
		data, err := ReadAll(strings.NewReader(text), 1000)
		if errors.Is(err, ErrTooLarge) != (size > 1000) || err == nil && string(data) != text {
			t.Errorf("ReadAll(%d bytes) = %d bytes, %v", size, len(data), err)
		}
	}
}

// Devices without an end and files with holes are refused in little memory. Not parallel: what others allocate would count.
func TestReadFile(t *testing.T) {
	if memcap.Rerun(t, 256) {
		return
	}
	const most = 512 << 20
	small, huge := filepath.Join(t.TempDir(), "small"), filepath.Join(t.TempDir(), "huge")
	if err := errors.Join(os.WriteFile(small, []byte("text"), 0o600), os.WriteFile(huge, nil, 0o600), os.Truncate(huge, most+1)); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for name, want := range map[string]string{"/dev/zero": "/dev/zero: this is no text", "/dev/urandom": "too large", huge: "too large"} {
		if _, err := ReadFile(name, most); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ReadFile(%s) = %v, want %q", name, err, want)
		}
	}
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > 32<<20 {
		t.Errorf("%d bytes were allocated", used)
	}
	if data, err := ReadFile(small, 4); string(data) != "text" || err != nil {
		t.Errorf("ReadFile() = %q, %v", data, err)
	}
	if _, err := ReadFile(small+"-not", 4); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("ReadFile() of what is not there = %v", err)
	}
}
