package command

import (
	"encoding"
	"encoding/binary"
	"errors"
	"math"
	"reflect"
	"slices"
	"sync"

	"github.com/fxamacker/cbor/v2"
)

// This file writes the bytes that encMode does, faster: each snapshot and each client of a large cluster takes megabytes of them. It knows
// the kinds of values of which a state mostly consists, and has the library write all others. TestWriter holds the two together.

var writeEntryForm, writeStateForm = writerOf(reflect.TypeFor[*Entry]()), writerOf(reflect.TypeFor[*State]())

// writer is data that is being written.
type writer struct {
	data []byte
	err  error // of the library
}

// valueWriter appends v.
type valueWriter func(w *writer, v reflect.Value)

// head writes the number with which an item of the major type begins, in its shortest form (RFC 8949, 4.2.1).
func (w *writer) head(major byte, n uint64) {
	switch {
	case n < 24:
		w.data = append(w.data, major|byte(n))
	case n <= math.MaxUint8:
		w.data = append(w.data, major|24, byte(n))
	case n <= math.MaxUint16:
		w.data = binary.BigEndian.AppendUint16(append(w.data, major|25), uint16(n))
	case n <= math.MaxUint32:
		w.data = binary.BigEndian.AppendUint32(append(w.data, major|26), uint32(n))
	default:
		w.data = binary.BigEndian.AppendUint64(append(w.data, major|27), n)
	}
}

func byLibrary(w *writer, v reflect.Value) {
	data, err := encMode.Marshal(v.Interface())
	w.data, w.err = append(w.data, data...), errors.Join(w.err, err)
}

func writerOf(t reflect.Type) valueWriter {
	switch reflect.Zero(reflect.PointerTo(t)).Interface().(type) {
	case cbor.Marshaler, encoding.BinaryMarshaler:
		return byLibrary
	}
	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.Bool:
		return func(w *writer, v reflect.Value) {
			if w.data = append(w.data, simpleFalse); v.Bool() {
				w.data[len(w.data)-1] = simpleTrue
			}
		}
	case zero.CanInt():
		return func(w *writer, v reflect.Value) {
			if n := v.Int(); n < 0 {
				w.head(majorNegative, uint64(-1-n))
			} else {
				w.head(majorUnsigned, uint64(n))
			}
		}
	case zero.CanUint():
		return func(w *writer, v reflect.Value) { w.head(majorUnsigned, v.Uint()) }
	case t.Kind() == reflect.String:
		return func(w *writer, v reflect.Value) {
			s := v.String()
			w.head(majorText, uint64(len(s)))
			w.data = append(w.data, s...)
		}
	case t.Kind() == reflect.Pointer:
		write := writerOf(t.Elem())
		return orNull(func(w *writer, v reflect.Value) { write(w, v.Elem()) })
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		write := writerOf(t.Elem())
		return orNull(func(w *writer, v reflect.Value) {
			w.head(majorArray, uint64(v.Len()))
			for i := range v.Len() {
				write(w, v.Index(i))
			}
		})
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Map:
		return orNull(byLibrary)
	case t.Kind() == reflect.Struct:
		return structWriter(t)
	}
	return byLibrary
}

func orNull(write valueWriter) valueWriter {
	return func(w *writer, v reflect.Value) {
		if v.IsNil() {
			w.data = append(w.data, simpleNull)
		} else {
			write(w, v)
		}
	}
}

// fieldWriter writes one field of a struct.
type fieldWriter struct {
	field
	omit  func(reflect.Value) bool // nil = it is always written
	write valueWriter
}

func structWriter(t reflect.Type) valueWriter {
	list := sync.OnceValue(func() []fieldWriter { return fieldWriters(t) }) // types contain themselves
	return func(w *writer, v reflect.Value) {
		fields := list()
		if fields == nil {
			byLibrary(w, v)
			return
		}
		count := len(fields)
		var omitted uint64
		for i := range fields {
			if f := &fields[i]; f.omit != nil && f.omit(v.Field(f.index)) {
				count, omitted = count-1, omitted|1<<i
			}
		}
		w.head(majorMap, uint64(count))
		for i := range fields {
			if f := &fields[i]; omitted&(1<<i) == 0 {
				w.data = append(w.data, f.key...)
				f.write(w, v.Field(f.index))
			}
		}
	}
}

// fieldWriters is nil for a struct with an embedded field, or with options that only the library knows.
func fieldWriters(t reflect.Type) (list []fieldWriter) {
	if t.NumField() > 64 || slices.ContainsFunc(slices.Collect(t.Fields()), func(f reflect.StructField) bool { return f.Anonymous || f.Name == "_" }) {
		return nil
	}
	for _, f := range fieldsOf(t) {
		ft := t.Field(f.index).Type
		next := fieldWriter{field: f, write: writerOf(ft)}
		zero := reflect.Zero(ft)
		switch kind := ft.Kind(); {
		case f.omission == "":
		case f.omission == "omitzero" && ft == reflect.TypeFor[Revisions]():
			next.omit = func(v reflect.Value) bool { return v.Interface().(Revisions).IsZero() }
		case f.omission != "omitempty":
			return nil
		case kind == reflect.String, kind == reflect.Slice, kind == reflect.Map, kind == reflect.Array:
			next.omit = func(v reflect.Value) bool { return v.Len() == 0 }
		case kind == reflect.Bool, kind == reflect.Pointer, zero.CanInt(), zero.CanUint():
			next.omit = reflect.Value.IsZero
		case kind == reflect.Struct: // empty is what is written as a map without fields, says cbor.OmitEmptyCBORValue
			next.omit = func(v reflect.Value) bool {
				var alone writer
				next.write(&alone, v)
				return len(alone.data) == 1 && alone.data[0] == majorMap
			}
		default:
			return nil
		}
		list = append(list, next)
	}
	return list
}
