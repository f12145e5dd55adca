package shell

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestFitScreen shows a large cluster in a small terminal: what is wrong stays on the screen, and the lists give way.
func TestFitScreen(t *testing.T) {
	t.Parallel()
	status := []string{"Cluster Summary:", "  * Fencing of beta has FAILED", "", "Node List:", "  * Online: [ alpha ]", "", "Full List of Resources:"}
	for i := range 60 {
		status = append(status, fmt.Sprintf("  * r%d Started alpha", i))
	}
	status = append(status, "", "Failed Resource Actions:", "  * web start on alpha", "", "Fencing History:", "  * one", "  * two")
	got := fitScreen("Updated", status, []string{"12:00:00 node beta was lost"}, 80, 23)
	if len(got) != 23 {
		t.Errorf("%d lines, want 23", len(got))
	}
	for _, want := range []string{"  * Fencing of beta has FAILED", "  * Online: [ alpha ]", "  * r0 Started alpha", "  * web start on alpha", "12:00:00 node beta was lost"} {
		if !slices.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, strings.Join(got, "\n"))
		}
	}
	if got := fitScreen("Updated", status[:5], nil, 80, 23); len(got) != 7 {
		t.Errorf("what fits was changed:\n%s", strings.Join(got, "\n"))
	}
	// Warnings of several rows on a small screen: they are what stays, and nothing scrolls away.
	long := "WARNING: there is no leader with quorum " + strings.Repeat("x", 200)
	got = fitScreen("Updated", append([]string{long, long, long}, status...), []string{"12:00:00 node beta was lost"}, 80, 20)
	rows := 0
	for _, l := range got {
		rows += 1 + max(0, len(l)-1)/80
	}
	if rows > 20 || got[0] != "Updated" || got[2] != long || got[4] != long {
		t.Errorf("%d rows, want 20 at most with all warnings:\n%s", rows, strings.Join(got, "\n"))
	}
	if text := colouredStatus("Online: [ a ] OFFLINE"); !strings.Contains(text, "\x1b[32mOnline") || !strings.Contains(text, "\x1b[31mOFFLINE") {
		t.Errorf("colours: %q", text)
	}
}

func TestWrapLines(t *testing.T) {
	t.Parallel()
	got := wrapLines([]string{"  * web is stopped on purpose", "", "short"}, 20)
	if want := []string{"  * web is stopped", "      on purpose", "", "short"}; !slices.Equal(got, want) {
		t.Errorf("wrapLines() = %q, want %q", got, want)
	}
}
