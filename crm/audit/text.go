package audit

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/base/plain"
)

// saidFirst are the fields of records that say most, in the order in which they are shown; the rest follows by name.
var saidFirst = []string{"actor", "uid", "user", "login", "verb", "object", "name", "target", "resource", "operation", "agent", "rc", "status", "reason", "objects", "message", "refused", "error", "before", "after", "decision"}

// saidNever are fields that only the chain or a machine needs.
var saidNever = []string{"sha256", "output_sha256", "env", "source", "key", "signature", "endpoint", "cgroup", "run", "output_bytes", "timeout_ms", "uid", "pid", "intent", "affects", "kind"}

// Summary says in one line what the record is about, as NAME=VALUE.
func (r *Record) Summary() string {
	var b strings.Builder
	names := slices.SortedFunc(maps.Keys(r.Data), func(x, y string) int {
		rank := func(n string) int {
			if i := slices.Index(saidFirst, n); i >= 0 {
				return i
			}
			return len(saidFirst)
		}
		return cmp.Or(cmp.Compare(rank(x), rank(y)), strings.Compare(x, y))
	})
	for _, name := range names {
		text := fieldText(r.Data[name])
		hidden := slices.Contains(saidNever, name) && (name != "uid" || r.Event != "denied")
		if text == "" || hidden || text == "0" && (name == "leftover" || name == "interval_ms") {
			continue
		}
		if b.Len() > 0 {
			b.WriteByte(' ')
		}
		fmt.Fprintf(&b, "%s=%s", name, text)
	}
	return plain.Line(b.String())
}

func fieldText(v any) string {
	switch v := v.(type) {
	case string:
		if strings.ContainsAny(v, " \t\n\"=") {
			return strconv.Quote(v)
		}
		return v
	case json.Number:
		return v.String()
	case bool:
		if !v {
			return ""
		}
		return "true"
	case []any:
		parts := make([]string, len(v))
		for i, e := range v {
			parts[i] = fieldText(e)
		}
		return strings.Join(parts, ",")
	case nil:
		return ""
	}
	data, err := json.Marshal(v)
	if err != nil {
		return ""
	}
	return string(data)
}

// Failed reports whether the record tells of something that was refused or went wrong.
func (r *Record) Failed() bool {
	switch r.Event {
	case "denied", "join-refused", EventLost, "agent-interrupted", "anomaly", EventDropped, EventDamaged:
		return true
	case "agent-run", "fence-run":
		// 7 is the answer of a probe that finds nothing, 8 that of a promoted instance.
		rc := r.Text("rc")
		return r.Text("status") != "0" || rc != "0" && rc != "7" && rc != "8"
	}
	return r.Text("refused") != "" || r.Text("error") != ""
}
