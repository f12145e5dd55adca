// Package timing says what the timings of a configuration come to.
package timing

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/membership"
)

// profiles are the named timings, with the time after which a node without a leader looks after itself.
var profiles = map[string]settings{
	"":        {membership.DefaultTiming, 5 * time.Second},
	"default": {membership.DefaultTiming, 5 * time.Second},
	"fast":    {membership.FastTiming, 2 * time.Second},
}

type settings struct {
	timing membership.Timing
	quorum time.Duration
}

// leastBudget is the smallest recovery budget: with less, the detection of dead nodes would take live ones for dead.
const leastBudget = time.Second

// derived are the timings of a recovery budget. Two fifths of it are for the detection at worst, the rest is for the fence device and the
// start of the services. A dead time has fifteen heartbeats, as by default.
func derived(budget time.Duration) settings {
	dead := min(max(budget, leastBudget)/5, 2*time.Minute)
	return settings{membership.Timing{Interval: min(dead/15, 5*time.Second).Truncate(time.Millisecond), Dead: dead}, max(2*time.Second, 3*dead)}
}

// BudgetOf is the property recovery-budget; 0 = it is not set.
func BudgetOf(doc *cib.Document) time.Duration {
	return span(options.Fixed(doc, "recovery-budget"))
}

func span(text string) time.Duration {
	ms, err := cib.ParseInterval(text)
	if err != nil || ms < 0 || ms > int64(24*time.Hour/time.Millisecond) {
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

// Of returns heartbeat and dead time, and the quorum timeout: as written, else those of the recovery budget, else those of the profile. Where they would be
// unstable those of the profile count, and the error says why.
func Of(doc *cib.Document) (membership.Timing, time.Duration, error) {
	t := &doc.Config.Cluster.Timing
	p, ok := profiles[t.Profile]
	if !ok {
		p = profiles[""]
	}
	now := p
	if budget := BudgetOf(doc); budget > 0 {
		now = derived(budget)
	}
	for _, o := range []struct {
		text string
		into *time.Duration
	}{{t.Heartbeat, &now.timing.Interval}, {t.DeadAfter, &now.timing.Dead}, {t.QuorumTimeout, &now.quorum}} {
		if d := span(o.text); d > 0 {
			*o.into = d
		}
	}
	if err := now.timing.Validate(); err != nil {
		return p.timing, now.quorum, err
	}
	return now.timing, now.quorum, nil
}

// Part is a time that passes for certain between the loss of a node and the moment at which its fence device is asked.
type Part struct {
	What string
	Time time.Duration
}

// Spent lists what of a recovery budget is spent before the fence device and the agents get any of it.
func Spent(doc *cib.Document, now time.Time) (parts []Part) {
	t, _, _ := Of(doc)
	parts = append(parts, Part{fmt.Sprintf("detection at worst (2 × dead-after %v + heartbeat %v)", t.Dead, t.Interval), 2*t.Dead + t.Interval})
	for _, name := range []string{"priority-fencing-delay", "transition-delay"} {
		if d := span(options.Property(doc, now, name)); d > 0 {
			parts = append(parts, Part{name, d})
		}
	}
	devices, _ := verify.FenceDevices(doc, now)
	longest := Part{}
	for i := range devices {
		d := &devices[i]
		delay := max(d.Delay, d.DelayMax)
		for _, n := range d.Delays {
			delay = max(delay, n.Delay)
		}
		if delay > longest.Time {
			longest = Part{"delay of the fence device " + d.ID, delay}
		}
	}
	if longest.Time > 0 {
		parts = append(parts, longest)
	}
	return parts
}

// Sum adds up parts, and shows how.
func Sum(parts []Part) (sum time.Duration, text string) {
	var words []string
	for _, p := range parts {
		sum += p.Time
		words = append(words, fmt.Sprintf("%s %v", p.What, p.Time))
	}
	return sum, strings.Join(words, " + ") + " = " + sum.String()
}

// Contradictions names timings of a configuration that cannot work together, with the sum.
func Contradictions(doc *cib.Document, now time.Time) (list []string) {
	t, quorum, err := Of(doc)
	if err != nil {
		list = append(list, fmt.Sprintf("%v; the nodes go by the profile instead", err))
	}
	if quorum < t.Dead+t.Interval {
		list = append(list, fmt.Sprintf("quorum-timeout %v is less than dead-after %v + heartbeat %v = %v: a node stops its services before the others are known to be gone",
			quorum, t.Dead, t.Interval, t.Dead+t.Interval))
	}
	budget := BudgetOf(doc)
	if budget > 0 && budget < leastBudget {
		return append(list, fmt.Sprintf("recovery-budget %v is less than %v, with which the detection would take live nodes for dead", budget, leastBudget))
	}
	if sum, text := Sum(Spent(doc, now)); budget > 0 && sum >= budget {
		list = append(list, fmt.Sprintf("recovery-budget %v is spent before a fence device is asked: %s", budget, text))
	}
	return list
}
