package security

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// wazuhRule is as much of a rule as ours use.
type wazuhRule struct {
	ID      int    `xml:"id,attr"`
	Level   int    `xml:"level,attr"`
	Decoder string `xml:"decoded_as"`
	Parent  int    `xml:"if_sid"`
	Fields  []struct {
		Name    string `xml:"name,attr"`
		Pattern string `xml:",chardata"`
	} `xml:"field"`
}

func (r *wazuhRule) matches(fields map[string]string) bool {
	for _, f := range r.Fields {
		// Its patterns have the dot the other way round.
		value, has := fields[f.Name]
		if !has || !regexp.MustCompile(strings.NewReplacer(`\.`, `.`, `.`, `\.`).Replace(f.Pattern)).MatchString(value) {
			return false
		}
	}
	return true
}

// flatten names the values of a record as Wazuh's decoder for JSON does.
func flatten(prefix string, object map[string]any, out map[string]string) {
	for name, value := range object {
		if inner, is := value.(map[string]any); is {
			flatten(prefix+name+".", inner, out)
		} else {
			out[prefix+name] = fmt.Sprint(value)
		}
	}
}

// TestWazuh_Samples passes records of a real cluster through a model of Wazuh's decoder and rules. Below each record the file has
// what is expected, which wazuh-logtest should print as well.
func TestWazuh_Samples(t *testing.T) {
	t.Parallel()
	var group struct {
		Rules []wazuhRule `xml:"rule"`
	}
	text, err := os.ReadFile("testdata/wazuh.txt")
	if err == nil {
		err = xml.Unmarshal([]byte(wazuh(nil)), &group)
	}
	if err != nil {
		t.Fatal(err)
	}
	for sample := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		lines := strings.Split(sample, "\n")
		var record map[string]any
		if err := json.Unmarshal([]byte(lines[0]), &record); err != nil {
			t.Fatal(err)
		}
		fields, hit := map[string]string{}, wazuhRule{}
		flatten("", record, fields)
		for _, r := range group.Rules {
			if r.Parent == hit.ID && (r.Parent != 0 || r.Decoder == "json") && r.matches(fields) {
				hit = r
			}
		}
		fields["rule"] = fmt.Sprintf("%d, level %d", hit.ID, hit.Level)
		for _, line := range lines[1:] {
			if name, want, _ := strings.Cut(line, ": "); fields[name] != want {
				t.Errorf("%s: %s is %q, want %q", fields["event"], name, fields[name], want)
			}
		}
	}
}
