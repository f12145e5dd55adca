package shell

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/history"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/plain"
)

// Widths of the text of an incident, which fits into 80 columns.
const (
	incidentWidth = 80
	labelWidth    = 36
	barWidth      = 18
)

func (s *Shell) incidents(c *call) ([]api.Incident, string, error) {
	cl, err := s.live()
	if err != nil {
		return nil, "", err
	}
	local, err := cl.Local(c.ctx)
	if err != nil {
		return nil, "", explain(err)
	}
	list, err := history.Incidents(c.ctx, cl)
	if err != nil {
		return nil, "", explain(err)
	}
	return list, local.Cluster, nil
}

func (s *Shell) cmdIncidents(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	list, _, err := s.incidents(c)
	if err != nil {
		return err
	}
	summaries := make([]history.Summary, len(list))
	for i := range list {
		summaries[len(list)-1-i] = history.Summarize(&list[i])
	}
	if c.json {
		return s.printJSON(summaries)
	}
	if len(list) == 0 {
		s.printf("No incident is on record.\n")
		return nil
	}
	rows := [][]string{{"ID", "BEGAN", "STATE", "WHAT"}}
	for _, x := range summaries {
		rows = append(rows, []string{strconv.FormatUint(x.ID, 10), x.Began.Format(time.DateTime), x.State, plain.Line(x.Title + ". " + x.Impact + ".")})
	}
	s.table(rows)
	return nil
}

func (s *Shell) cmdIncident(c *call) error {
	id, file := "", ""
	for i := 0; i < len(c.args); i++ {
		name, value, joined := strings.Cut(c.args[i], "=")
		switch {
		case name == "--html":
			if !joined && i+1 < len(c.args) {
				i++
				value = c.args[i]
			}
			if file = value; file == "" {
				return c.usage("--html needs the name of a file, or - for the standard output")
			}
		case id != "" || strings.HasPrefix(name, "-"):
			return c.usage("%q is not known", c.args[i])
		default:
			id = c.args[i]
		}
	}
	list, cluster, err := s.incidents(c)
	if err != nil {
		return err
	}
	incident, err := history.Find(list, id)
	if err != nil {
		return err
	}
	report := history.Describe(incident, time.Now())
	switch {
	case file == "-":
		_, err := s.exact().Write(report.HTML(cluster))
		return err
	case file != "":
		if err := os.WriteFile(file, report.HTML(cluster), 0o644); err != nil {
			return orCode("bad-file", err)
		}
		s.info("incident %d was written to %s", report.ID, file)
	case c.json:
		return s.printJSON(report)
	default:
		s.printIncident(report)
	}
	return nil
}

func (s *Shell) printIncident(r *history.Report) {
	line := func(indent int, text string) { s.printf("%s\n", wrap(plain.Line(text), incidentWidth, indent)) }
	line(2, fmt.Sprintf("Incident %d: %s", r.ID, r.Title))
	line(2, fmt.Sprintf("Began %s; %s. %s.", r.Began.Format(time.DateTime), r.State, r.Impact))
	s.printf("\n")
	for _, text := range r.Story {
		line(4, "  * "+text)
	}
	chart := func(title string, bars []history.Bar) {
		if len(bars) == 0 {
			return
		}
		s.printf("\n%-*s %9s %12s  0%*s\n", labelWidth, title, "AFTER", "DURATION", barWidth, r.Ticks[len(r.Ticks)-1].Label)
		for _, b := range bars {
			label, detail := plain.Line("  "+b.Label), ""
			if len(label)+1+len(b.Detail) <= labelWidth {
				label += " " + plain.Line(b.Detail)
			} else {
				detail = b.Detail
			}
			from := min(int(b.From*barWidth/r.Length), barWidth-1)
			to := min(max(int((b.From+b.Length)*barWidth/r.Length), from+1), barWidth)
			bar := strings.Repeat(" ", from) + strings.Repeat("#", to-from) + strings.Repeat(" ", barWidth-to)
			s.printf("%-*s %7.2f s %12s |%s|\n", labelWidth, label, float64(b.From)/1000, b.Took, bar)
			if detail != "" {
				line(4, "    "+detail)
			}
		}
	}
	chart("OUTAGES", r.Outages)
	chart("STEPS", r.Steps)
	s.printf("\n")
	line(0, r.Note)
}
