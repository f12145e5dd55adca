package forecast

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// Steps is a set of kinds of steps.
type Steps uint8

// steps names the kinds, in the order in which they usually come. The last stands for all that are not listed.
var steps = []string{"fencing", "probe", "notify", "demote", "stop", "start", "promote", "another operation"}

// Fencing is the set that has only the fencing of a node.
const Fencing Steps = 1

func stepOf(task string) Steps {
	if task == cib.OpMonitor {
		task = "probe"
	}
	at := slices.Index(steps, task)
	if at < 0 {
		at = len(steps) - 1
	}
	return 1 << at
}

// String lists the kinds, such as "demote, stop".
func (s Steps) String() string {
	var names []string
	for i, name := range steps {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// Describe is a downtime for people, from its fields in the API: the usual time without the steps that are named as
// unrecorded, and the worst.
func Describe(usualMS, worstMS int64, unrecorded string) string {
	length := func(ms int64) time.Duration {
		d := time.Duration(ms) * time.Millisecond
		if d < time.Second {
			return d
		}
		return d.Round(100 * time.Millisecond)
	}
	switch {
	case unrecorded == "":
		return fmt.Sprintf("about %v, at most %v", length(usualMS), length(worstMS))
	case usualMS == 0:
		return fmt.Sprintf("at most %v (no time on record for %s)", length(worstMS), unrecorded)
	}
	return fmt.Sprintf("about %v plus %s (no time on record), at most %v", length(usualMS), unrecorded, length(worstMS))
}
