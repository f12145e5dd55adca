package forward

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/audit"
)

// A record that a user has made long reaches each receiver within its limit, and still says who did what.
func TestFormats_LongRecord(t *testing.T) {
	t.Parallel()
	l := open(t, audit.Config{})
	add(t, l, "change", map[string]any{"user": "joe", "index": 7, "message": strings.Repeat("\x01<", 8<<10),
		"after": "acl_target joe admin", "names": slices.Repeat([]string{strings.Repeat("n", 4000)}, 40)})
	list, err := audit.Follow(dirOf(l), 0).Read(1)
	if err != nil || len(list) != 1 {
		t.Fatal(list, err)
	}
	r := &list[0]
	for name, most := range map[string]int{
		"syslog://h": 8096, "syslog+tcp://h": 8096, "syslog+tls://h": 8096, "syslog+tcp://h?size=2048": 2048,
		"wazuh:-": 65000, "journald": 200_000, "otlp://h": 2 * 65000,
	} {
		got := target(t, name).format(r)
		if len(got) > most {
			t.Errorf("%s: %d bytes, want at most %d", name, len(got), most)
		}
		for _, want := range []string{"joe", "acl_target joe admin", "shortened_sha256"} {
			if !bytes.Contains(got, []byte(want)) {
				t.Errorf("%s lacks %q", name, want)
			}
		}
		if name == "journald" || name == "otlp://h" {
			if !bytes.Contains(got, []byte(lineHash(r.Line))) {
				t.Errorf("%s lacks the hash of the record in the log", name)
			}
			continue
		}
		var line struct{ Seq int }
		if err := json.Unmarshal(got[bytes.IndexByte(got, '{'):], &line); err != nil || line.Seq != 1 {
			t.Errorf("%s: the text is not the record as JSON: %v", name, err)
		}
	}
	for _, name := range []string{"syslog+tcp://h?size=300000", "json:-"} {
		if !bytes.HasSuffix(target(t, name).format(r), r.Line) {
			t.Errorf("%s does not get the whole record", name)
		}
	}
	var fields map[string]any
	if err := json.Unmarshal(gelf(r), &fields); err != nil {
		t.Fatal(err)
	}
	for name, value := range fields {
		if text, _ := value.(string); len(text) > 32766 {
			t.Errorf("the field %s for Graylog has %d bytes", name, len(text))
		}
	}
	for _, name := range []string{"syslog://h?size=70000", "syslog+tcp://h?size=100", "syslog+tcp://h?size=x", "gelf://h?size=9000"} {
		if _, err := Parse(name); err == nil {
			t.Errorf("Parse(%q) succeeds", name)
		}
	}
}
