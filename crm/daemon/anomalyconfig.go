package daemon

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/audit/anomaly"
	"github.com/quorate/quorate/crm/cib"
)

// maxAnomalyCount bounds a threshold: the detector remembers as many events for each subject.
const maxAnomalyCount = 10000

// AnomalyConfig is [anomalies] of quorated.toml: thresholds by the names of rules. What is not given stays as the rule has it.
type AnomalyConfig map[string]struct {
	Count  *int64 `toml:"count"` // 0 = the rule is off
	Within string `toml:"within"`
}

// rules returns the rules that are changed, by name.
func (c AnomalyConfig) rules() (map[string]anomaly.Rule, error) {
	all, out := anomaly.Rules(), map[string]anomaly.Rule{}
	var names []string
	for _, r := range all {
		names = append(names, r.Name)
	}
	for name, set := range c {
		at := slices.Index(names, name)
		if at < 0 {
			return nil, fmt.Errorf("[anomalies]: unknown rule %q%s", name, nearest(name, names))
		}
		r := all[at]
		if set.Count != nil {
			if r.Count = uint64(*set.Count); r.Count > maxAnomalyCount {
				return nil, fmt.Errorf("[anomalies]: %s: count must be from 1 to %d, or 0 to switch the rule off", name, maxAnomalyCount)
			}
		}
		var err error
		if r.Within, err = timeSetting(set.Within, r.Within, 10*time.Second); err != nil {
			return nil, fmt.Errorf("[anomalies]: %s: within: %w", name, err)
		}
		out[name] = r
	}
	return out, nil
}

// timeSetting reads a time of up to a day.
func timeSetting(text string, unset, least time.Duration) (time.Duration, error) {
	if text == "" {
		return unset, nil
	}
	ms, err := cib.ParseInterval(text)
	if err != nil || ms < least.Milliseconds() || ms > (24*time.Hour).Milliseconds() {
		return 0, fmt.Errorf("%q must be a time from %v to 24h", text, least)
	}
	return time.Duration(ms) * time.Millisecond, nil
}
