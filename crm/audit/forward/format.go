package forward

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/audit"
)

// facility is that of syslog for audit logs.
const facility = 13

// message is what people read.
func message(r *audit.Record) string { return strings.TrimSpace(r.Event + " " + r.Summary()) }

// syslog writes a record as RFC 5424 has it. The text is the record itself, as one line of JSON with its hash.
func syslog(r *audit.Record) []byte {
	e := audit.EventOf(r.Event)
	return fmt.Appendf(nil, "<%d>1 %s %s quorate - %s [meta sequenceId=\"%d\"] %s",
		facility*8+int(e.Severity), r.Time.UTC().Format("2006-01-02T15:04:05.000000Z"), word(r.Node, 255), word(r.Event, 32), (r.Seq-1)%(1<<31-1)+1, r.Line)
}

// word makes a text one of the header of syslog: printable, without spaces.
func word(text string, most int) string {
	text = strings.Map(func(c rune) rune {
		if c <= ' ' || c > '~' {
			return '_'
		}
		return c
	}, text)
	if text == "" {
		return "-"
	}
	return text[:min(len(text), most)]
}

// gelfReserved are the names that Graylog has for fields of its own. It drops an additional field that is called so.
var gelfReserved = []string{"id", "message", "full_message", "source", "timestamp", "level", "streams"}

// wazuh writes a record with its data under the name quorate. Wazuh puts all fields below data, and its index takes
// data.data for a word: it refuses an alert that has an object there.
func wazuh(r *audit.Record) []byte {
	return bytes.Replace(r.Line, []byte(`,"data":{`), []byte(`,"quorate":{`), 1)
}

// gelf writes a record for Graylog, GELF 1.1.
func gelf(r *audit.Record) []byte {
	e := audit.EventOf(r.Event)
	out := map[string]any{"version": "1.1", "host": r.Node, "short_message": gelfText(message(r)), "timestamp": json.Number(fmt.Sprintf("%.6f", float64(r.Time.UnixMicro())/1e6)),
		"level": int(e.Severity), "_event": r.Event, "_event_id": e.ID, "_seq": r.Seq, "_hash": lineHash(r.Line)}
	for name, v := range r.Data {
		field := "_" + name
		if slices.Contains(gelfReserved, name) {
			field = "_record_" + name
		}
		if number, ok := v.(json.Number); ok {
			out[field] = number
		} else {
			out[field] = gelfText(r.Text(name))
		}
	}
	return encode(out)
}

// gelfText cuts a text for which Graylog's index would refuse the whole message.
func gelfText(text string) string {
	if len(text) <= maxGELFField {
		return text
	}
	return strings.ToValidUTF8(text[:maxGELFField], "") + "..."
}

// ecs writes a record by the Elastic Common Schema.
func ecs(r *audit.Record) []byte {
	e := audit.EventOf(r.Event)
	outcome, kind := "success", "event"
	if r.Failed() {
		outcome = "failure"
	}
	if e.Severity <= audit.Error {
		kind = "alert"
	}
	out := map[string]any{
		"@timestamp": r.Time.UTC().Format(time.RFC3339Nano), "message": message(r), "ecs": map[string]any{"version": "8.11.0"},
		"event": map[string]any{"kind": kind, "module": "quorate", "dataset": "quorate.audit", "category": []string{string(e.Category)}, "type": []string{eventType(r)},
			"action": r.Event, "code": fmt.Sprint(e.ID), "severity": int(e.Severity), "outcome": outcome, "sequence": r.Seq, "hash": lineHash(r.Line)},
		"host": map[string]any{"name": r.Node}, "quorate": r.Data,
	}
	user := map[string]any{}
	for to, from := range map[string]string{"name": "user", "id": "uid"} {
		if text := r.Text(from); text != "" {
			user[to] = text
		}
	}
	if len(user) > 0 {
		out["user"] = user
	}
	if file := r.Text("file"); file != "" {
		out["process"] = map[string]any{"executable": file, "exit_code": r.Data["rc"], "hash": map[string]any{"sha256": r.Text("sha256")}}
	}
	return encode(out)
}

func eventType(r *audit.Record) string {
	switch {
	case r.Event == "denied" || r.Event == "join-refused" || r.Text("refused") != "":
		return "denied"
	case r.Event == "change":
		return "change"
	}
	return "info"
}

// journal writes a record in the protocol of systemd-journald.
func journal(r *audit.Record) []byte {
	e := audit.EventOf(r.Event)
	id := sha256.Sum256([]byte("quorate audit event " + r.Event))
	var out []byte
	put := func(name, value string) {
		if strings.ContainsRune(value, '\n') {
			out = append(out, name+"\n"...)
			out = binary.LittleEndian.AppendUint64(out, uint64(len(value)))
			out = append(out, value+"\n"...)
			return
		}
		out = append(out, name+"="+value+"\n"...)
	}
	put("MESSAGE", message(r))
	put("MESSAGE_ID", hex.EncodeToString(id[:16]))
	put("PRIORITY", fmt.Sprint(int(e.Severity)))
	put("SYSLOG_FACILITY", fmt.Sprint(facility))
	put("SYSLOG_IDENTIFIER", "quorate-audit")
	put("QUORATE_EVENT", r.Event)
	put("QUORATE_EVENT_ID", fmt.Sprint(e.ID))
	put("QUORATE_SEQ", fmt.Sprint(r.Seq))
	put("QUORATE_HASH", lineHash(r.Line))
	for _, name := range []string{"actor", "user", "login", "resource", "operation", "target", "name", "rc", "verb"} {
		if text := r.Text(name); text != "" {
			put("QUORATE_"+strings.ToUpper(name), text)
		}
	}
	return out
}

func lineHash(line []byte) string {
	sum := sha256.Sum256(line)
	return hex.EncodeToString(sum[:])
}

func encode(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil { // all of it comes from JSON
		return fmt.Appendf(nil, `{"message":%q}`, err.Error())
	}
	return data
}
