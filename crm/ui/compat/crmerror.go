package compat

import (
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// crmError is crm_error: what a code means.
func crmError(stdio IO, args []string) int {
	f := &frame{"crm_error", "explain a code of the tools", stdio}
	var o output
	var names, all, exits, results bool
	// Negative codes come after "--".
	rest, code, done := f.parse(args, append(o.table(),
		option{short: 'n', long: "name", help: "show the code's name too", set: flag(&names)},
		option{short: 'l', long: "list", help: "show all codes", set: flag(&all)},
		option{short: 'X', long: "exit", help: "an exit code of a tool or an agent", set: flag(&exits)},
		option{short: 'r', long: "rc", help: "a return code of a function", set: flag(&results)}))
	if done {
		return code
	}
	if err := o.begin(f, args); err != nil {
		return f.failed(err)
	}
	table := exitCodes
	if !exits {
		table = slices.Clone(resultCodes)
		for n := 1; n < 134; n++ {
			if text := syscall.Errno(n).Error(); !strings.HasPrefix(text, "errno ") {
				table = append(table, namedCode{n, "errno " + strconv.Itoa(n), strings.ToUpper(text[:1]) + text[1:]})
			}
		}
	}
	if all || len(rest) == 0 {
		for _, c := range table {
			o.code(c, names, true)
		}
		return o.end(nil)
	}
	for _, text := range rest {
		n, err := strconv.Atoi(text)
		if err != nil {
			return o.end(coded(exitUsage, "%q is not a number", text))
		}
		if !exits && !results && n < 0 && n > -1000 {
			n = -n // older functions return errors as negative numbers
		}
		c, ok := findCode(table, n)
		switch {
		case ok || n == 0 && !exits:
			if n == 0 {
				c = namedCode{0, "pcmk_rc_ok", "OK"}
			}
		case exits:
			c.name, c.text = "CRM_EX_UNKNOWN", exitText(n)
		default:
			c.name, c.text = "Unknown", "Unknown error "+strconv.Itoa(n)
		}
		o.code(c, names, false)
	}
	return o.end(nil)
}

func (o *output) code(c namedCode, name, number bool) {
	switch {
	case o.xml != nil && name:
		o.xml.Empty("result-code", "code", strconv.Itoa(c.code), "name", c.name, "description", c.text)
	case o.xml != nil:
		o.xml.Empty("result-code", "code", strconv.Itoa(c.code), "description", c.text)
	case number && name:
		o.printf("%5d: %-26s  %s\n", c.code, c.name, c.text)
	case number:
		o.printf("%5d: %s\n", c.code, c.text)
	case name:
		o.printf("%s - %s\n", c.name, c.text)
	default:
		o.printf("%s\n", c.text)
	}
}
