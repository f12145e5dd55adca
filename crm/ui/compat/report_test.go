package compat

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

// TestReportWords goes through the ways in which people, and sosreport, call crm_report.
func TestReportWords(t *testing.T) {
	for line, want := range map[string]string{
		"-f|2011-12-14 13:05:00|unexplained-failure":           "report|-f|2011-12-14 13:05:00|unexplained-failure",
		"-f|2011-12-14|-t|2011-12-15|-n|a b|-n|c|several-days": "report|-f|2011-12-14|-t|2011-12-15|several-days",
		"--sos-mode|-S|-d|--dest|/tmp/s|--from=2026-1-2 3:4:5": "report|-f|2026-1-2 3:4:5|-d|/tmp/s",
		"--sos-mode|-S|-d|--dest=/tmp/s":                       "report|-f|72h|-d|/tmp/s",
		"-f|2h|-p|passw.*|-p|tok.*":                            "report|-f|2h|-p|passw.*|-p|tok.*",
		"-f|2h|-l|/var/log/messages":                           "report|-f|2h",
	} {
		var errs bytes.Buffer
		f := &frame{name: "crm_report", io: IO{Out: &errs, Err: &errs}}
		words, code, done := reportWords(f, strings.Split(line, "|"))
		if done || !slices.Equal(words, strings.Split(want, "|")) {
			t.Errorf("%s: %q, ended %v with %d: %s", line, words, done, code, &errs)
		}
	}
	for line, want := range map[string]string{
		"": "say since when", "-f|2h|a|b": `unexpected argument "b"`, "-f|2h|--dest|-x": "no name", "-f": "needs a value",
	} {
		var errs bytes.Buffer
		f := &frame{name: "crm_report", io: IO{Out: &errs, Err: &errs}}
		if words, code, done := reportWords(f, strings.FieldsFunc(line, func(c rune) bool { return c == '|' })); !done || code == 0 || !strings.Contains(errs.String(), want) {
			t.Errorf("%s: %q, ended %v with %d: %s", line, words, done, code, &errs)
		}
	}
}
