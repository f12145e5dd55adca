package web

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/crm/policy/generate"
)

// firstPaint reloads the page, and returns after how many milliseconds its services are painted.
func firstPaint(t testing.TB, ctx context.Context) (took float64) {
	t.Helper()
	const watch = `new Promise(done => { const look = () => document.querySelector('.svc') ?
		requestAnimationFrame(() => setTimeout(() => done(performance.now()))) : setTimeout(look, 2); look(); })`
	do(t, ctx, chromedp.Reload(), chromedp.Evaluate(watch, &took, awaitPromise))
	return took
}

// BenchmarkFirstPaint loads the page with 2,000 resources in turn with that of the release whose programs are in the
// folder QUORATE_RELEASE, and reports the medians with their ratio.
func BenchmarkFirstPaint(b *testing.B) {
	folder := os.Getenv("QUORATE_RELEASE")
	if folder == "" {
		b.Skip("needs the programs of a release: set QUORATE_RELEASE")
	}
	_, socket := newStage(b, generate.Size{Nodes: 60, Resources: 2000, Mix: "primitives", State: "steady"})
	release := exec.CommandContext(b.Context(), filepath.Join(folder, "quorate-web"), "web", "--socket", socket, "--listen", "127.0.0.1:0")
	out, err := release.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := release.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = release.Wait() }) // the context has ended it
	pages := []context.Context{browse(b, printed(b, out)), browse(b, serve(b, socket))}
	took := make([][]float64, len(pages))
	for b.Loop() {
		for i, page := range pages {
			do(b, page, size(1280, 900, false))
			took[i] = append(took[i], firstPaint(b, page))
		}
	}
	median := func(list []float64) float64 { return slices.Sorted(slices.Values(list))[len(list)/2] }
	b.ReportMetric(median(took[0]), "release-ms")
	b.ReportMetric(median(took[1]), "ms")
	b.ReportMetric(median(took[1])/median(took[0]), "ratio")
}
