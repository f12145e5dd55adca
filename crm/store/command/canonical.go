package command

import (
	"bytes"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/fxamacker/cbor/v2"
)

// Entries and states are written in the deterministic form of CBOR (RFC 8949, 4.2.1), in which the fields of a struct come in one known
// order. This file reads just that form, some three times as fast as the library, which has to look each key up. Reading is much of what a
// start, a client of a large cluster and a dispatch cost.
//
// It judges nothing. At whatever it does not expect, such as an unknown field, it gives up, and the library reads the data from the start. So
// what is accepted, what it means and the words of each error are the library's; FuzzCanonical holds the two together.

var readEntryForm, readStateForm = readerOf(reflect.TypeFor[Entry]()), readerOf(reflect.TypeFor[State]())

// decode reads a value; read is the reader of its type.
func decode[T any](data []byte, read valueReader) (*T, error) {
	if v := new(T); readCanonical(data, read, v) {
		return v, nil
	}
	v := new(T)
	return v, decMode.Unmarshal(data, v)
}

// readCanonical reads all of data into the zero value at which v points. After false that is of no use.
func readCanonical(data []byte, read valueReader, v any) bool {
	c := canonical{data: data, items: uint64(len(data))}
	if len(data) >= shareFrom {
		c.texts = new([256]string)
	}
	return read(&c, reflect.ValueOf(v).Elem()) && c.at == len(data)
}

// Major types and simple values (RFC 8949, 3.1 and 3.3), as they stand in the first byte of an item.
const (
	majorUnsigned = iota << 5
	majorNegative
	majorBytes
	majorText
	majorArray
	majorMap

	simpleFalse, simpleTrue, simpleNull = 0xf4, 0xf5, 0xf6
)

const (
	// Both are below the limits of decMode, which so decides on all that comes near them.
	canonicalDepth = 32
	canonicalItems = 1 << 19

	shareFrom = 4 << 10 // bytes of data from which on equal texts share their memory
)

// canonical is data that is being read.
type canonical struct {
	data  []byte
	at    int
	depth int
	items uint64       // that lists and maps may still claim: each takes a byte at least
	texts *[256]string // read before, by a hash; nil = not kept
}

// valueReader reads the next item into v, which is zero, and reports whether it could.
type valueReader func(c *canonical, v reflect.Value) bool

// take passes the next byte if it is b.
func (c *canonical) take(b byte) bool {
	if c.at < len(c.data) && c.data[c.at] == b {
		c.at++
		return true
	}
	return false
}

// head reads the number with which an item of the major type begins.
func (c *canonical) head(major byte) (n uint64, ok bool) {
	if c.at >= len(c.data) || c.data[c.at]&0xe0 != major {
		return 0, false
	}
	info := c.data[c.at] & 0x1f
	if info < 24 {
		c.at++
		return uint64(info), true
	}
	end := c.at + 1 + 1<<(info-24)
	if info > 27 || end > len(c.data) {
		return 0, false
	}
	for _, b := range c.data[c.at+1 : end] {
		n = n<<8 | uint64(b)
	}
	c.at = end
	return n, true
}

// enter begins a list or map, and returns its length. At its end the caller lowers depth.
func (c *canonical) enter(major byte) (int, bool) {
	n, ok := c.head(major)
	if c.depth++; !ok || n > min(c.items, canonicalItems) || c.depth > canonicalDepth {
		return 0, false
	}
	c.items -= n
	return int(n), true
}

// content reads a byte or text string, as a part of the data.
func (c *canonical) content(major byte) ([]byte, bool) {
	n, ok := c.head(major)
	if !ok || n > uint64(len(c.data)-c.at) {
		return nil, false
	}
	c.at += int(n)
	return c.data[c.at-int(n) : c.at], true
}

func (c *canonical) text() (string, bool) {
	b, ok := c.content(majorText)
	if len(b) == 0 || c.texts == nil {
		return string(b), ok && utf8.Valid(b)
	}
	known := &c.texts[byte(len(b))*29+b[0]*7+b[len(b)/2]*3+b[len(b)-1]]
	if *known != string(b) {
		if !utf8.Valid(b) {
			return "", false
		}
		*known = string(b)
	}
	return *known, true
}

// readerOf makes the reader of a type. Null is for its caller to pass.
func readerOf(t reflect.Type) valueReader {
	switch reflect.Zero(reflect.PointerTo(t)).Interface().(type) {
	case *Revisions:
		return readRevisions
	case *map[string]string:
		return readTexts
	case cbor.Unmarshaler, interface{ UnmarshalBinary([]byte) error }:
		return giveUp
	}
	switch t.Kind() {
	case reflect.Bool:
		return func(c *canonical, v reflect.Value) bool {
			v.SetBool(c.take(simpleTrue))
			return v.Bool() || c.take(simpleFalse)
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return readInt
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return func(c *canonical, v reflect.Value) bool {
			n, ok := c.head(majorUnsigned)
			v.SetUint(n)
			return ok && v.Uint() == n
		}
	case reflect.String:
		return func(c *canonical, v reflect.Value) bool {
			s, ok := c.text()
			v.SetString(s)
			return ok
		}
	case reflect.Pointer:
		read := readerOf(t.Elem())
		return func(c *canonical, v reflect.Value) bool {
			v.Set(reflect.New(t.Elem()))
			return read(c, v.Elem())
		}
	case reflect.Slice:
		return sliceReader(t)
	case reflect.Array:
		return arrayReader(t)
	case reflect.Map:
		return mapReader(t)
	case reflect.Struct:
		return structReader(t)
	}
	return giveUp
}

func giveUp(*canonical, reflect.Value) bool { return false }

func readInt(c *canonical, v reflect.Value) bool {
	n, ok := c.head(majorUnsigned)
	value := int64(n)
	if !ok {
		n, ok = c.head(majorNegative)
		value = -1 - int64(n)
	}
	v.SetInt(value)
	return ok && n <= math.MaxInt64 && v.Int() == value
}

func sliceReader(t reflect.Type) valueReader {
	if t.Elem().Kind() == reflect.Uint8 {
		return func(c *canonical, v reflect.Value) bool {
			b, ok := c.content(majorBytes)
			v.SetBytes(slices.Clip(bytes.Clone(b)))
			return ok
		}
	}
	read := readerOf(t.Elem())
	return func(c *canonical, v reflect.Value) bool {
		n, ok := c.enter(majorArray)
		if n == 0 {
			v.Set(reflect.MakeSlice(t, 0, 0)) // empty is not nil
		}
		v.Grow(n)
		v.SetLen(n)
		v.SetCap(n) // states share lists, so that an append must not find room
		for i := 0; ok && i < n; i++ {
			ok = c.take(simpleNull) || read(c, v.Index(i))
		}
		c.depth--
		return ok
	}
}

func arrayReader(t reflect.Type) valueReader {
	read := readerOf(t.Elem())
	return func(c *canonical, v reflect.Value) bool {
		n, ok := c.enter(majorArray)
		ok = ok && n == v.Len()
		for i := 0; ok && i < n; i++ {
			ok = read(c, v.Index(i))
		}
		c.depth--
		return ok
	}
}

func mapReader(t reflect.Type) valueReader {
	readKey, readValue := readerOf(t.Key()), readerOf(t.Elem())
	return func(c *canonical, v reflect.Value) bool {
		n, ok := c.enter(majorMap)
		v.Set(reflect.MakeMapWithSize(t, n))
		for i := 0; ok && i < n; i++ {
			key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			ok = readKey(c, key) && readValue(c, value)
			v.SetMapIndex(key, value)
		}
		c.depth--
		return ok && v.Len() == n // no key twice
	}
}

// readByName is mapReader without reflection, for the maps that are many or large.
func readByName[V any](c *canonical, value func() (V, bool)) (map[string]V, bool) {
	n, ok := c.enter(majorMap)
	m := make(map[string]V, n)
	for i := 0; ok && i < n; i++ {
		var key string
		if key, ok = c.text(); ok {
			m[key], ok = value()
		}
	}
	c.depth--
	return m, ok && len(m) == n
}

func readTexts(c *canonical, v reflect.Value) bool {
	m, ok := readByName(c, c.text)
	v.Set(reflect.ValueOf(m))
	return ok
}

func readRevisions(c *canonical, v reflect.Value) bool {
	m, ok := readByName(c, func() (uint64, bool) { return c.head(majorUnsigned) })
	v.Set(reflect.ValueOf(RevisionsOf(m)))
	return ok
}

// fieldReader reads one field of a struct.
type fieldReader struct {
	field
	zero byte // the item that leaves the field as it is
	read valueReader
}

func structReader(t reflect.Type) valueReader {
	// Not before one is met: types contain themselves, and a client that runs for a moment meets few.
	list := sync.OnceValue(func() []fieldReader { return fieldReaders(t) })
	return func(c *canonical, v reflect.Value) bool {
		left, ok := c.enter(majorMap)
		fields := list()
		for i := 0; ok && left > 0 && i < len(fields); i++ {
			f := &fields[i]
			if end := c.at + len(f.key); end <= len(c.data) && string(c.data[c.at:end]) == f.key {
				c.at, left = end, left-1
				ok = c.take(f.zero) || f.read(c, v.Field(f.index))
			}
		}
		c.depth--
		return ok && left == 0
	}
}

func fieldReaders(t reflect.Type) (list []fieldReader) {
	for _, f := range fieldsOf(t) {
		ft := t.Field(f.index).Type
		r := fieldReader{field: f, zero: simpleNull, read: readerOf(ft)}
		if ft == reflect.TypeFor[string]() {
			r.zero = majorText
		}
		list = append(list, r)
	}
	return list
}

// field is one of a struct.
type field struct {
	key   string // encoded
	index int
}

// fieldsOf lists the fields of a struct in the order of their keys. The names are those that cbor.Marshal documents: by the tag cbor, else
// by the tag json, else the field's own.
func fieldsOf(t reflect.Type) []field {
	list := make([]field, 0, t.NumField())
	for i := range t.NumField() {
		f := t.Field(i)
		tag := f.Tag.Get("cbor")
		if tag == "" {
			tag = f.Tag.Get("json")
		}
		if f.Anonymous || !f.IsExported() || tag == "-" {
			continue
		}
		var key any = f.Name
		name, options, _ := strings.Cut(tag, ",")
		if strings.Contains(options, "keyasint") {
			key, _ = strconv.Atoi(name)
		} else if name != "" {
			key = name
		}
		encoded, err := encMode.Marshal(key)
		if err != nil {
			return nil
		}
		list = append(list, field{string(encoded), i})
	}
	slices.SortFunc(list, func(a, b field) int { return strings.Compare(a.key, b.key) })
	return list
}
