package compat

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/rule/iso8601"
)

// dateOptions are the options of iso8601. What is nil was not given.
type dateOptions struct {
	output
	date, period, duration, expected *string
	style                            byte
	now, local                       bool
}

// isoDates is iso8601: dates as rules understand them.
func isoDates(stdio IO, args []string) int {
	var o dateOptions
	given := func(p **string) func(string) error { return func(s string) error { *p = &s; return nil } }
	as := func(c byte) func(string) error { return func(string) error { o.style = c; return nil } }
	return o.serve(&frame{"iso8601", "show how dates are understood", stdio}, args, []option{
		{short: 'n', long: "now", help: "the present date", set: flag(&o.now)},
		{short: 'd', long: "date", value: true, arg: "DATE", help: "a date, such as 2019-09-24 or 2019-040", set: given(&o.date)},
		{short: 'p', long: "period", value: true, arg: "PERIOD", help: "a period, such as 2005-040/2005-043", set: given(&o.period)},
		{short: 'D', long: "duration", value: true, arg: "DURATION", help: "a duration, such as P1M; with a date also when it ends", set: given(&o.duration)},
		{short: 'E', long: "expected", value: true, arg: "TEXT", help: "fail unless the date, or the end of the duration, is shown as this text", set: given(&o.expected)},
		{short: 's', long: "seconds", help: "as seconds since year 0", set: as('s')},
		{short: 'S', long: "epoch", help: "as seconds since 1970", set: as('S')},
		{short: 'L', long: "local", help: "in the zone of the date instead of UTC", set: flag(&o.local)},
		{short: 'O', long: "ordinal", help: "with the day of the year", set: as('O')},
		{short: 'W', long: "week", help: "with the week", set: as('W')},
	}, o.run)
}

func invalidDate(what, text string, cause error) error {
	return &stockError{code: exitInvalid, text: "Invalid " + what + " specified: " + text, cause: cause}
}

func (o *dateOptions) run(rest []string) error {
	if len(rest) > 0 || !o.now && o.date == nil && o.period == nil && o.duration == nil {
		return coded(exitUsage, "say what to show: --now, --date DATE, --period PERIOD or --duration DURATION")
	}
	date, dated := time.Now(), o.now || o.date != nil
	switch {
	case o.date != nil:
		var err error
		if date, err = parseDate(*o.date); err != nil {
			return invalidDate("date/time", *o.date, err)
		}
		o.line("Date", "date", o.show(date))
	case o.now:
		o.line("Current date/time", "date", o.show(date))
	}
	var duration iso8601.Duration
	if o.duration != nil {
		var err error
		if duration, err = iso8601.ParseDuration(*o.duration); err != nil {
			return invalidDate("duration", *o.duration, err)
		}
		o.line("Duration", "duration", showDuration(duration))
	}
	if o.period != nil {
		p, err := iso8601.ParsePeriod(*o.period, time.Now(), time.Local)
		if err != nil {
			return invalidDate("interval", *o.period, err)
		}
		o.printf("Period: %s to %s\n", o.show(p.Start), o.show(p.End))
		if o.xml != nil {
			o.xml.Open("period")
			o.xml.Text("start", o.show(p.Start))
			o.xml.Text("end", o.show(p.End))
			o.xml.Close("period")
		}
	}
	if dated && o.duration != nil {
		date = duration.AddTo(date)
		o.line("Duration ends at", "duration_ends", o.show(date))
	}
	if dated && o.expected != nil && *o.expected != "" && o.show(date) != *o.expected {
		return &codeError{code: exitError}
	}
	return nil
}

func (o *dateOptions) line(label, element, text string) {
	o.printf("%s: %s\n", label, text)
	if o.xml != nil {
		o.xml.Text(element, text)
	}
}

// yearZero is how many seconds before 1970 the year 0 began, with its first day counted as day 1.
const yearZero = 62135596800

func (o *dateOptions) show(t time.Time) string {
	if !o.local {
		t = t.UTC()
	}
	clock := t.Format("15:04:05Z")
	if _, offset := t.Zone(); offset != 0 {
		clock = t.Format("15:04:05 -07:00")
	}
	switch o.style {
	case 's':
		return strconv.FormatInt(t.Unix()+yearZero, 10)
	case 'S':
		return strconv.FormatInt(t.Unix(), 10)
	case 'O':
		return fmt.Sprintf("%04d-%03d %s", t.Year(), t.YearDay(), clock)
	case 'W':
		year, week := t.ISOWeek()
		return fmt.Sprintf("%04d-W%02d-%d %s", year, week, iso8601.Weekday(t), clock)
	}
	return t.Format("2006-01-02 ") + clock
}

// showDuration writes a duration in words.
func showDuration(d iso8601.Duration) string {
	var parts []string
	add := func(list *[]string, width int, n int64, unit string) {
		if n != 1 {
			unit += "s"
		}
		if n != 0 {
			*list = append(*list, fmt.Sprintf("%*d %s", width, n, unit))
		}
	}
	add(&parts, 4, d.Years, "year")
	add(&parts, 2, d.Months, "month")
	add(&parts, 2, d.Weeks*7+d.Days, "day")
	seconds := d.Hours*3600 + d.Minutes*60 + d.Seconds
	add(&parts, 0, seconds, "second")
	if all := max(seconds, -seconds); all >= 60 {
		var clock []string
		add(&clock, 0, all/3600, "hour")
		add(&clock, 0, all/60%60, "minute")
		add(&clock, 0, all%60, "second")
		parts = append(parts, "("+strings.Join(clock, " ")+")")
	}
	if len(parts) == 0 {
		return "0 seconds"
	}
	return strings.Join(parts, " ")
}
