package forward

import (
	"bytes"
	"encoding/json"

	"github.com/quorate/quorate/crm/audit"
)

// Users choose the length of a record, by the reason of a change. So a record is shortened to what its receiver takes:
// otherwise they could have it dropped there, or worse. rsyslog takes the rest of a message that is too long for
// another message.
const (
	// syslogSize is the default of maxMessageSize in rsyslog.
	syslogSize = 8096
	// minSyslogSize is what RFC 5425 demands of every receiver.
	minSyslogSize = 2048
	// syslogHeader is more than the longest header that syslog writes.
	syslogHeader = 400
	// largeSize is below the 64 KiB of a message of Wazuh and of the attributes of a line in Loki. A datagram for
	// journald then fits the default buffer of a socket, too.
	largeSize = 60_000
	// maxGELFField is below the longest term that Graylog's index takes, 32,766 bytes.
	maxGELFField = 32_000
)

// shortData limits the data that a format gets. The line stays, so that its hash is that of the record in the log.
func shortData(format func(*audit.Record) []byte, size int) func(*audit.Record) []byte {
	return func(r *audit.Record) []byte {
		if len(r.Line) <= size {
			return format(r)
		}
		short := *r
		short.Data = audit.Shorten(r.Data, size)
		return format(&short)
	}
}

// shortLine limits the line that a format gets. It stays JSON, with all fields around its data.
func shortLine(format func(*audit.Record) []byte, size int) func(*audit.Record) []byte {
	return func(r *audit.Record) []byte {
		if len(r.Line) <= size {
			return format(r)
		}
		var fields struct{ Data json.RawMessage }
		_ = json.Unmarshal(r.Line, &fields) // the record was read from this line
		var data bytes.Buffer
		encoder := json.NewEncoder(&data)
		encoder.SetEscapeHTML(false)
		_ = encoder.Encode(audit.Shorten(r.Data, size-len(r.Line)+len(fields.Data))) // all of it comes from JSON
		short := *r
		short.Line = bytes.Replace(r.Line, fields.Data, bytes.TrimSpace(data.Bytes()), 1)
		return format(&short)
	}
}
