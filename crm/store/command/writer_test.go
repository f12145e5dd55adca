package command

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

func writtenAlike[T any](t *testing.T, seed uint64, depth, zeroOneIn int) {
	v := new(T)
	fillAny(rand.New(rand.NewPCG(seed, 1)), reflect.ValueOf(v).Elem(), depth, zeroOneIn)
	sameBytes(t, v)
}

func sameBytes(t *testing.T, v any) {
	t.Helper()
	want, wantErr := encMode.Marshal(v)
	var w writer
	if writerOf(reflect.TypeOf(v))(&w, reflect.ValueOf(v)); (w.err != nil) != (wantErr != nil) || wantErr == nil && !bytes.Equal(w.data, want) {
		t.Fatalf("%T is written as %.200x, %v; the library writes %.200x, %v", v, w.data, w.err, want, wantErr)
	}
}

// What is stored and sent must not depend on who wrote it. The values have every field that there is, also those that are added later.
func TestWriter(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		depth, zeroOneIn := 1+int(seed%10), []int{2, 3, 10}[seed%3]
		writtenAlike[Entry](t, seed, depth, zeroOneIn)
		writtenAlike[State](t, seed, depth, zeroOneIn)
	}
	for _, n := range []int{0, 23, 24, 255, 256, 65535, 65536} {
		sameBytes(t, strings.Repeat("\xff", n))
		sameBytes(t, make([]bool, n))
		sameBytes(t, []int64{int64(n), int64(-n), int64(-n - 1), int64(n) << 16, int64(n)<<16 - 1})
	}
	type Inner struct{ A int }
	sameBytes(t, struct{ Inner }{})
	sameBytes(t, struct{ Wrong func() }{})
	sameBytes(t, &State{Objects: RevisionsOf(map[string]uint64{})})
}
