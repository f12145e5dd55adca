package cib

import (
	"bytes"
	"compress/gzip"
	"runtime"
	"strings"
	"testing"
)

func gzipped(t *testing.T, data []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	if _, err := z.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// A file that is refused for its unpacked size takes far less memory than the limit.
func TestUnpack_LimitCountsWhileUnpacking(t *testing.T) {
	const limit = 64 << 20
	part := bytes.Repeat([]byte("<a/>"), 1<<18)
	packed := gzipped(t, part) // gzip files may be joined
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := Unpack(bytes.Repeat(packed, 1000), limit)
	runtime.ReadMemStats(&after)
	if taken := after.TotalAlloc - before.TotalAlloc; err == nil || !strings.Contains(err.Error(), "more than") || taken > limit {
		t.Errorf("%d bytes were allocated; error: %v", taken, err)
	}
	if data, err := Unpack(bytes.Repeat(packed, 10), 10<<20); err != nil || !bytes.Equal(data, bytes.Repeat(part, 10)) {
		t.Errorf("a file of exactly the limit gives %d bytes and %v", len(data), err)
	}
	if _, err := Unpack(gzipped(t, packed), limit); err == nil {
		t.Error("a file that is compressed twice is taken")
	}
}
