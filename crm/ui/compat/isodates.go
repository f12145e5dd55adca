package compat

import (
	"fmt"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/rule/iso8601"
)

// isoDates is iso8601: dates as rules understand them.
func isoDates(stdio IO, args []string) int {
	f := &frame{"iso8601", "show how dates are understood", stdio}
	var o output
	var what, argument, expected string
	style := byte('d')
	ask := func(name string) func(string) error {
		return func(s string) error { what, argument = name, s; return nil }
	}
	as := func(c byte) func(string) error { return func(string) error { style = c; return nil } }
	local := false
	rest, code, done := f.parse(args, append(o.table(),
		option{short: 'n', long: "now", help: "the present date", set: ask("now")},
		option{short: 'd', long: "date", value: true, arg: "DATE", help: "a date, such as 2019-09-24 or 2019-040", set: ask("date")},
		option{short: 'p', long: "period", value: true, arg: "PERIOD", help: "a period, such as 2005-040/2005-043", set: ask("period")},
		option{short: 'D', long: "duration", value: true, arg: "DURATION", help: "a duration, such as P1M", set: ask("duration")},
		option{short: 'E', long: "expected", value: true, arg: "TEXT", help: "fail unless the date is shown as this text", set: text(&expected)},
		option{short: 's', long: "seconds", help: "as seconds since year 0", set: as('s')},
		option{short: 'S', long: "epoch", help: "as seconds since 1970", set: as('S')},
		option{short: 'L', long: "local", help: "in local time", set: flag(&local)},
		option{short: 'O', long: "ordinal", help: "with the day of the year", set: as('O')},
		option{short: 'W', long: "week", help: "with the week", set: as('W')}))
	switch {
	case done:
		return code
	case len(rest) > 0 || what == "":
		return f.fail(exitUsage, "say what to show: --now, --date DATE, --period PERIOD or --duration DURATION")
	}
	if err := o.begin(f, args); err != nil {
		return f.failed(err)
	}
	show := func(t time.Time) string { return showDate(t, style, local) }
	switch what {
	case "now":
		o.printf("Current date/time: %s\n", show(time.Now()))
	case "date":
		t, err := iso8601.ParseDate(argument, time.Now(), time.Local)
		if err != nil {
			return o.end(coded(exitInvalid, "Invalid date/time specified: %s: %w", argument, err))
		}
		o.printf("Date: %s\n", show(t))
		if expected != "" && show(t) != expected {
			return o.end(&codeError{exitError, nil})
		}
	case "period":
		p, err := iso8601.ParsePeriod(argument, time.Now(), time.Local)
		if err != nil {
			return o.end(coded(exitInvalid, "Invalid interval specified: %s: %w", argument, err))
		}
		o.printf("Period: %s to %s\n", show(p.Start), show(p.End))
	case "duration":
		d, err := iso8601.ParseDuration(argument)
		if err != nil {
			return o.end(coded(exitInvalid, "Invalid duration specified: %s: %w", argument, err))
		}
		o.printf("Duration: %s\n", d)
	}
	return o.end(nil)
}

// yearZero is how many seconds before 1970 the year 0 began, with its first day counted as day 1.
const yearZero = 62135596800

func showDate(t time.Time, style byte, local bool) string {
	if !local {
		t = t.UTC()
	}
	clock := t.Format("15:04:05Z07:00")
	switch style {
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
