package verify

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// leastFencing is the shortest time-out in milliseconds that a fence agent can be expected to keep: it is a program that talks to a device.
const leastFencing = 1000

// fenceTimes names the time-outs of fencing within which no device answers: each fencing would fail, and what ran on a lost node start
// nowhere else.
func fenceTimes(doc *cib.Document, now time.Time) []cib.Problem {
	var out []cib.Problem
	check := func(place, name, value string) {
		if ms, err := cib.ParseInterval(value); err == nil && ms > 0 && ms < leastFencing {
			out = append(out, problem(cib.Warning, cib.Pos{}, place, "the default is 60s",
				"%s=%s is too short for a fence device to answer: fencing would fail", name, value))
		}
	}
	check(cib.PropertiesPlace, "fencing-timeout", options.Property(doc, now, "fencing-timeout"))
	devices, params := FenceDevices(doc, now)
	for i := range devices {
		var names []string
		for name := range params[i] {
			if strings.HasPrefix(name, "pcmk_") && strings.HasSuffix(name, "_timeout") {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		for _, name := range names {
			check("primitive "+devices[i].ID, name, params[i][name])
		}
	}
	return out
}
