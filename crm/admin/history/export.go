package history

import (
	_ "embed" // for the style of the exported file
	"fmt"
	"html"
	"strings"
)

//go:embed export.css
var exportStyle string

// markup builds HTML. Every string among the arguments of printf is escaped, so that what agents and users wrote stays text.
type markup struct{ strings.Builder }

func (m *markup) printf(format string, args ...any) {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = html.EscapeString(text)
		}
	}
	fmt.Fprintf(m, format, args...)
}

// HTML returns the report as one file that has no script and loads nothing.
func (r *Report) HTML(cluster string) []byte {
	var m markup
	m.printf(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Incident %d of %s: %s</title>
`, r.ID, cluster, r.Title)
	m.WriteString("<style>\n" + exportStyle + "</style>\n")
	m.printf("<p class=soft>Cluster %s, incident %d</p>\n<h1>%s</h1>\n", cluster, r.ID, r.Title)
	m.printf("<p>%s · <b>%s</b> · %s</p>\n<dl>\n", r.Began.Format("2006-01-02 15:04:05 MST"), r.State, r.Impact)
	for _, f := range r.Figures {
		m.printf("<div><dt>%s</dt><dd>%s</dd></div>\n", f.Label, f.Value)
	}
	m.printf("</dl>\n<h2>What happened</h2>\n<ol>\n")
	for _, text := range r.Story {
		m.printf("<li>%s</li>\n", text)
	}
	m.printf("</ol>\n")
	r.chart(&m, "Outages", r.Outages)
	r.chart(&m, "Steps", r.Steps)
	m.printf("<p class=soft>%s</p>\n</html>\n", r.Note)
	return []byte(m.String())
}

func (r *Report) chart(m *markup, title string, bars []Bar) {
	if len(bars) == 0 {
		return
	}
	share := func(ms int64) float64 { return 100 * float64(ms) / float64(r.Length) }
	m.printf("<h2>%s</h2>\n<table>\n<tr><th>What<th class=n>Began after<th class=n>Duration<th class=track>", title)
	for _, t := range r.Ticks[:len(r.Ticks)-1] {
		m.printf(`<span style="left:%.2f%%">%s</span>`, share(t.At), t.Label)
	}
	for _, b := range bars {
		m.printf("\n<tr><td><b>%s</b> <span class=soft>%s</span><td class=n>%.3f s<td class=n>%s", b.Label, b.Detail, float64(b.From)/1000, b.Took)
		m.printf(`<td class=track><i class="%s" style="margin-left:%.2f%%;width:%.2f%%"></i>`, b.Kind, share(b.From), share(b.Length))
	}
	m.printf("\n</table>\n")
}
