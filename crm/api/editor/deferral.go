package editor

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/api"
)

// DescribeDeferral says what the cluster wants and does not begin yet, why, and what ends that.
func DescribeDeferral(d *api.Deferral) string {
	what := d.Operation
	switch {
	case what == "":
		what = "the first decision"
	case what == "stonith":
		what = "fencing of " + d.Node
	case d.Resource != "":
		what = fmt.Sprintf("%s of %s on %s", what, d.Resource, d.Node)
	case d.Node != "":
		what += " on " + d.Node
	}
	text := fmt.Sprintf("%s waits: %s; it continues when %s", what, d.Text, d.Ends)
	if !d.Until.IsZero() {
		text += fmt.Sprintf(" (at %s)", d.Until.Local().Format(time.TimeOnly))
	}
	return text
}

// DescribeDeferrals describes at most so many of a list, and says how many more there are.
func DescribeDeferrals(list []api.Deferral, most int) []string {
	var out []string
	for i := range list[:min(len(list), most)] {
		out = append(out, DescribeDeferral(&list[i]))
	}
	if more := len(list) - most; more > 0 {
		out = append(out, fmt.Sprintf("and %d more wait", more))
	}
	return out
}
