package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// canonical encodes a value as encoding/json does, which defines the form of a record.
func canonical(v any) ([]byte, error) {
	var buf bytes.Buffer
	e := json.NewEncoder(&buf)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, fmt.Errorf("encode audit record: %w", err)
	}
	return bytes.TrimSuffix(buf.Bytes(), []byte("\n")), nil
}

// encode makes the line of the next record, with its keys in order.
func (l *Log) encode(event string, data map[string]any) ([]byte, error) {
	b := appendText(append(make([]byte, 0, 768), `{"boot":`...), l.cfg.Boot)
	b, err := appendValue(append(b, `,"data":`...), data, 0)
	if err != nil {
		return nil, err
	}
	b = appendText(append(b, `,"event":`...), event)
	hashAt := len(b)
	b = strconv.AppendInt(append(b, `,"mono":`...), l.cfg.Mono().Nanoseconds(), 10)
	b = appendText(append(b, `,"node":`...), l.cfg.Node)
	b = appendText(append(b, `,"prev":`...), l.prev)
	b = strconv.AppendUint(append(b, `,"seq":`...), l.seq+1, 10)
	b = l.cfg.Now().UTC().AppendFormat(append(b, `,"ts":"`...), time.RFC3339Nano)
	b = append(b, `","v":1}`...)
	b = slices.Insert(b, hashAt, []byte(`,"hash":"`+lineHash(b)+`"`)...)
	if len(b) >= MaxRecord {
		return nil, fmt.Errorf("record of %d bytes: %w: at most %d", len(b), ErrRecord, MaxRecord)
	}
	return b, nil
}

// appendValue is canonical for the types that a record may have, without the reflection that would be most of the cost of a record.
func appendValue(b []byte, v any, depth int) ([]byte, error) {
	if depth > MaxDepth {
		return nil, fmt.Errorf("data nested deeper than %d: %w", MaxDepth, ErrRecord)
	}
	switch v := v.(type) {
	case string:
		return appendText(b, v), nil
	case uint64:
		return strconv.AppendUint(b, v, 10), nil
	case bool, int, int32, int64, uint16, uint32:
		return fmt.Append(b, v), nil
	case []string:
		return appendList(b, v, depth)
	case []any:
		return appendList(b, v, depth+1)
	case map[string]any:
		return appendObject(b, v, depth+1)
	}
	return nil, fmt.Errorf("value of type %T: %w: strings, booleans, integers, lists and objects only", v, ErrRecord)
}

func appendList[T any](b []byte, list []T, depth int) (_ []byte, err error) {
	b = append(b, '[')
	for i, v := range list {
		if i > 0 {
			b = append(b, ',')
		}
		if b, err = appendValue(b, v, depth); err != nil {
			return nil, err
		}
	}
	return append(b, ']'), nil
}

func appendObject(b []byte, object map[string]any, depth int) (_ []byte, err error) {
	names := slices.AppendSeq(make([]string, 0, len(object)), maps.Keys(object))
	slices.Sort(names)
	if slices.ContainsFunc(names, func(name string) bool { return !utf8.ValidString(name) }) {
		mended := make(map[string]any, len(object)) // their order may be another one, and two may become one
		for _, name := range names {
			mended[valid(name)] = object[name]
		}
		return appendObject(b, mended, depth)
	}
	b = append(b, '{')
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		if b, err = appendValue(append(appendText(b, name), ':'), object[name], depth); err != nil {
			return nil, err
		}
	}
	return append(b, '}'), nil
}

func appendText(b []byte, text string) []byte {
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			escaped, _ := canonical(valid(text)) // a string never fails
			return append(b, escaped...)
		}
	}
	return append(append(append(b, '"'), text...), '"')
}

// valid replaces bytes that are not UTF-8. The encoder would write an escape for them, which is not what a verifier writes for the
// character that it reads.
func valid(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
