package lab

import "testing"

// A side that failed or did not finish must not look like a measured one.
func TestRatioTable(t *testing.T) {
	t.Parallel()
	row := func(name string, unfinished bool, values ...float64) *figure {
		return &figure{name: name, unit: "s", values: values, unfinished: unfinished}
	}
	own := &contender{"ours", report{rows: []*figure{
		row("a", false, 1, 2, 9), row("b", false, 4), row("c", false, 1), row("d", true, 45), row("e", false), row("f", false, 1200)}}}
	other := &contender{"theirs", report{rows: []*figure{
		row("b", true, 45), row("a", false, 10, 11), row("d", false, 9), row("e", false, 1), row("f", false, 600)}}}
	const want = `| what | unit | ours | theirs | ratio | runs |
|---|---|---|---|---|---|
| a | s | 2 | 10.5 | 5.25 | 2 |
| b | s | 4 | > 45 | > 11.2 | 1 |
| c | s | 1 | failed | – | 0 |
| d | s | > 45 | 9 | – | 1 |
| e | s | failed | 1 | – | 0 |
| f | s | 1200 | 600 | 0.5 | 1 |
`
	if got := ratioTable(own, other); got != want {
		t.Errorf("ratioTable() =\n%s\nwant\n%s", got, want)
	}
}
