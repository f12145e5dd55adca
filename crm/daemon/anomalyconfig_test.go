package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/audit/anomaly"
)

func TestAnomalyConfig(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "quorated.toml")
	for text, want := range map[string]string{
		`refusals = {count = 2}`:                 "2 denied requests of joe within 5 minutes",
		`refusals = {count = 3, within = "24h"}`: "3 denied requests of joe within 1440 minutes",
		`wrong-tokens = {count = 1}`:             "10 denied requests",
		`refusals = {count = 0}`:                 "<nil>",
		`refusals = {count = -1}`:                "count must be",
		`refusals = {within = "soon"}`:           "must be a time",
		`refusal = {count = 1}`:                  `did you mean "refusals"`,
	} {
		must(t, os.WriteFile(name, []byte("[anomalies]\n"+text), 0o600))
		c, err := LoadConfig(name)
		got := fmt.Sprint(err)
		if err == nil {
			a := &anomalies{changed: c.anomalies}
			for range 20 {
				if alarm, fires := a.count(anomaly.Refusals, "joe", 1); fires {
					got = alarm.String()
				}
			}
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
