package anomaly

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestObserve_Series(t *testing.T) {
	for _, c := range []struct {
		name     string
		minutes  []int
		subjects int
		want     []int // the minutes at which it fires
	}{
		{"too few", []int{0, 1}, 1, nil},
		{"too slow", []int{0, 5, 10, 15, 20}, 1, nil},
		{"the window slides", []int{0, 8, 11, 12}, 1, []int{12}},
		{"once in its time", []int{0, 1, 2, 3, 4, 5, 12, 13, 14}, 1, []int{2, 14}},
		{"subjects are counted apart", []int{0, 1, 2, 3, 4}, 2, []int{4}},
	} {
		var d Detector
		var got []int
		for i, m := range c.minutes {
			if _, fires := d.Observe(time.Unix(int64(60*m), 0), FencingBurst, fmt.Sprint(i%c.subjects), 1); fires {
				got = append(got, m)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: fired at %v, want %v", c.name, got, c.want)
		}
	}
}

// Very many subjects neither fill the memory, nor go unnoticed, nor flood whoever gets the alerts.
func TestObserve_Bounded(t *testing.T) {
	for times, want := range map[uint64]int{1: 1, Refusals.Count: maxAlarms} {
		var d Detector
		alarms := 0
		for i := range 2 * maxSubjects {
			if _, fires := d.Observe(time.Unix(0, 0), Refusals, fmt.Sprint(i), times); fires {
				alarms++
			}
		}
		if alarms != want || len(d.seen[Refusals]) > maxSubjects+1 {
			t.Errorf("%d times each: %d alarms and %d subjects, want %d alarms", times, alarms, len(d.seen[Refusals]), want)
		}
	}
}
