package admin

import (
	"fmt"
	"strings"
	"time"
)

// Some names at most a few things of a list.
func Some(list []string) string {
	const most = 6
	if len(list) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(list[:most-1], ", "), len(list)-most+1)
	}
	return strings.Join(list, ", ")
}

// Clock writes a time of today, or a date.
func Clock(t time.Time) string {
	if t = t.Local(); time.Since(t).Abs() > 20*time.Hour {
		return t.Format(time.DateTime)
	}
	return t.Format(time.TimeOnly)
}

// Task names an operation of the history for people. A failure that no recurring monitor has reported is recorded as "asyncmon".
func Task(operation string) string {
	if operation == "asyncmon" {
		return "monitor"
	}
	return operation
}
