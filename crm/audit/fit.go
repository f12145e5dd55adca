package audit

import (
	"strings"
)

// envelope is the room that a record keeps for what stands around its data.
const envelope = 4 << 10

// Fit returns data that a record can hold. What is too long has its texts and lists cut, and two fields more:
// "shortened" has its size, and "shortened_sha256" its digest, by which whoever has the whole can prove it.
func Fit(data map[string]any) map[string]any {
	whole, err := appendValue(nil, data, 0)
	if err != nil || len(whole) <= MaxRecord-envelope {
		return data
	}
	return Shorten(data, MaxRecord-envelope)
}

// Shorten cuts data as Fit does, until they have at most so many bytes as JSON. They may have been read from a record.
func Shorten(data map[string]any, size int) map[string]any {
	whole, _ := canonical(data) // it fails for no type that a record has
	for most := 4 << 10; ; most /= 4 {
		short, _ := cut(data, most).(map[string]any)
		short["shortened"], short["shortened_sha256"] = len(whole), lineHash(whole)
		if line, _ := canonical(short); len(line) <= size {
			return short
		}
		if most == 0 {
			return map[string]any{"shortened": len(whole), "shortened_sha256": lineHash(whole)}
		}
	}
}

// cut copies a value with texts of at most so many bytes, and lists of a sixteenth as many elements.
func cut(v any, most int) any {
	switch v := v.(type) {
	case string:
		if len(v) > most {
			return strings.ToValidUTF8(v[:most], "") + "..."
		}
	case []string:
		return cutList(v, most)
	case []any:
		return cutList(v, most)
	case map[string]any:
		out := make(map[string]any, len(v))
		for name, value := range v {
			out[name] = cut(value, most)
		}
		return out
	}
	return v
}

func cutList[T any](list []T, most int) []any {
	out := make([]any, min(len(list), most/16))
	for i := range out {
		out[i] = cut(list[i], most)
	}
	return out
}
