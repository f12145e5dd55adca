package timing

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

func document(timing cib.TimingSettings, properties ...string) *cib.Document {
	doc := &cib.Document{}
	doc.Config.Cluster.Timing = timing
	set := cib.AttributeSet{ID: "o"}
	for i := 0; i < len(properties); i += 2 {
		set.Pairs = append(set.Pairs, cib.NVPair{ID: properties[i], Name: properties[i], Value: properties[i+1]})
	}
	doc.Config.Properties = []cib.AttributeSet{set}
	return doc
}

// What is written counts before the budget, and the budget before the profile.
func TestOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		doc             *cib.Document
		beat, dead, out time.Duration
	}{
		{document(cib.TimingSettings{}), 100 * time.Millisecond, 1500 * time.Millisecond, 5 * time.Second},
		{document(cib.TimingSettings{Profile: "fast"}), 20 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second},
		{document(cib.TimingSettings{}, "recovery-budget", "5s"), 66 * time.Millisecond, time.Second, 3 * time.Second},
		{document(cib.TimingSettings{}, "recovery-budget", "1s"), 13 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second},
		{document(cib.TimingSettings{}, "recovery-budget", "30s"), 400 * time.Millisecond, 6 * time.Second, 18 * time.Second},
		{document(cib.TimingSettings{DeadAfter: "2s"}, "recovery-budget", "5s"), 66 * time.Millisecond, 2 * time.Second, 3 * time.Second},
	} {
		got, out, err := Of(c.doc)
		if err != nil || got.Interval != c.beat || got.Dead != c.dead || out != c.out {
			t.Errorf("Of(%+v) = %v, %v, %v, want %v, %v, %v", c.doc.Config, got, out, err, c.beat, c.dead, c.out)
		}
	}
}

func TestContradictions(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		doc  *cib.Document
		want string // "" = none
	}{
		{document(cib.TimingSettings{}), ""},
		{document(cib.TimingSettings{}, "recovery-budget", "5s"), ""},
		{document(cib.TimingSettings{}, "recovery-budget", "1s"), ""},
		{document(cib.TimingSettings{}, "recovery-budget", "500ms"), "less than 1s"},
		{document(cib.TimingSettings{}, "recovery-budget", "5s", "priority-fencing-delay", "15s"), "priority-fencing-delay 15s = 17.066s"},
		{document(cib.TimingSettings{DeadAfter: "3s"}, "recovery-budget", "5s"), "recovery-budget 5s is spent"},
		{document(cib.TimingSettings{QuorumTimeout: "1s"}), "quorum-timeout 1s is less than dead-after 1.5s + heartbeat 100ms = 1.6s"},
	} {
		if got := strings.Join(Contradictions(c.doc, time.Time{}), "\n"); c.want == "" && got != "" || !strings.Contains(got, c.want) {
			t.Errorf("Contradictions() = %q, want %q", got, c.want)
		}
	}
}
