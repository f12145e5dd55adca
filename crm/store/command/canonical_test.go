package command

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"strconv"
	"testing"
)

// fillAny gives v and all in it random values, down to the depth. One in so many stays zero.
func fillAny(rng *rand.Rand, v reflect.Value, depth, zeroOneIn int) {
	if !v.CanSet() || depth == 0 || rng.IntN(zeroOneIn) == 0 {
		return
	}
	switch t := v.Type(); {
	case t == reflect.TypeFor[Revisions]():
		v.Set(reflect.ValueOf(RevisionsOf(map[string]uint64{"a": 1, "b": rng.Uint64()})))
	case v.CanInt():
		v.SetInt(int64(rng.Uint64()) >> rng.IntN(64))
	case v.CanUint():
		v.SetUint(rng.Uint64() >> rng.IntN(64))
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		v.SetString("ä" + strconv.Itoa(rng.IntN(500)))
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		fillAny(rng, v.Elem(), depth, zeroOneIn)
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, rng.IntN(3), 2))
		fallthrough
	case t.Kind() == reflect.Array:
		for i := range v.Len() {
			fillAny(rng, v.Index(i), depth, zeroOneIn)
		}
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range rng.IntN(3) {
			key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			fillAny(rng, key, depth, zeroOneIn)
			fillAny(rng, value, depth, 1<<30)
			v.SetMapIndex(key, value)
		}
	case t.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fillAny(rng, v.Field(i), depth-1, zeroOneIn)
		}
	}
}

// anyEncoded is the encoding of a random T.
func anyEncoded[T any](t testing.TB, seed uint64, depth, zeroOneIn int) []byte {
	v := new(T)
	fillAny(rand.New(rand.NewPCG(seed, 1)), reflect.ValueOf(v).Elem(), depth, zeroOneIn)
	data, err := encMode.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// readAlike reports whether the canonical reader takes the data, and fails unless the library then reads the same.
func readAlike[T any](t *testing.T, data []byte, read valueReader) bool {
	got, want := new(T), new(T)
	if !readCanonical(data, read, got) {
		return false
	}
	if err := decMode.Unmarshal(data, want); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%x is read as %+v; the library reads %+v, %v", data, got, want, err)
	}
	return true
}

// A field of a type that the reader does not know would make each start and client slow, unnoticed.
func TestCanonical_ReadsAllThatIsWritten(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		if !readAlike[Entry](t, anyEncoded[Entry](t, seed, 9, 10), readEntryForm) {
			t.Fatalf("seed %d: the entry is left to the library", seed)
		}
		if !readAlike[State](t, anyEncoded[State](t, seed, 9, 10), readStateForm) {
			t.Fatalf("seed %d: the state is left to the library", seed)
		}
	}
}

// Nodes that read by the library alone share a cluster with this build, so damaged data must mean the same to both.
func TestCanonical_Damaged(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		damage[Entry](t, anyEncoded[Entry](t, seed, 4, 3), readEntryForm)
		damage[State](t, anyEncoded[State](t, seed, 3, 3), readStateForm)
	}
	// Entry.Dispatch.Actions[0].Attributes has a name twice.
	data, _ := encMode.Marshal(Entry{Dispatch: &Dispatch{Actions: []Pending{{Attributes: map[string]string{"one": "", "two": ""}}}}})
	readAlike[Entry](t, bytes.Replace(data, []byte("two"), []byte("one"), 1), readEntryForm)
}

func damage[T any](t *testing.T, data []byte, read valueReader) {
	for i, was := range data {
		readAlike[T](t, data[:i], read)
		for _, b := range []byte{was + 1, was - 1, was ^ 0x20, simpleNull, 0x9b, 0xff} {
			data[i] = b
			readAlike[T](t, data, read)
		}
		data[i] = was
	}
}

func FuzzCanonical(f *testing.F) {
	for seed := range uint64(10) {
		f.Add(anyEncoded[Entry](f, seed, 5, 2))
		f.Add(anyEncoded[State](f, seed, 5, 2))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		readAlike[Entry](t, data, readEntryForm)
		readAlike[State](t, data, readStateForm)
	})
}
