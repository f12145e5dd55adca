package compat

import (
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib/xmltree"
	"github.com/quorate/quorate/crm/rule"
	"github.com/quorate/quorate/crm/rule/iso8601"
)

func parseDate(s string) (time.Time, error) { return iso8601.ParseDate(s, time.Now(), time.Local) }

// ruleOptions are the options of crm_rule.
type ruleOptions struct {
	output
	check         bool
	date, xmlText string
	rules         []string
}

// crmRule is crm_rule: is a rule of the configuration in effect?
func crmRule(stdio IO, args []string) int {
	var o ruleOptions
	return o.serve(&frame{"crm_rule", "tell whether rules are in effect", stdio}, args, []option{
		{short: 'c', long: "check", help: "check whether the dates of the rules are in effect", set: flag(&o.check)},
		{short: 'd', long: "date", value: true, arg: "DATE", help: "at this time instead of now", set: text(&o.date)},
		{short: 'r', long: "rule", value: true, arg: "ID", help: "the rule; may be given again", set: list(&o.rules)},
		{short: 'X', long: "xml-text", value: true, arg: "XML", help: "in this configuration; - is standard input", set: text(&o.xmlText)},
	}, o.run)
}

func (o *ruleOptions) run(rest []string) error {
	switch {
	case len(rest) > 0:
		return o.noArguments(rest)
	case !o.check:
		return coded(exitUsage, "No mode operation given")
	case len(o.rules) == 0:
		return coded(exitUsage, "--check requires use of --rule=")
	}
	now := time.Now()
	if o.date != "" {
		var err error
		if now, err = parseDate(o.date); err != nil {
			return coded(exitDataErr, "Invalid date specified: '%s'", o.date)
		}
	}
	root, err := o.document()
	if err != nil {
		return err
	}
	last := exitOK // of several rules the last one counts that is not in effect
	for _, id := range o.rules {
		code, said, err := ruleState(root, id, now)
		if err != nil {
			o.warn("Could not determine whether rule %s is in effect: %v", id, err)
		} else {
			o.printf("Rule %s %s\n", id, said)
		}
		if o.xml != nil {
			o.xml.Empty("rule-check", "rule-id", id, "rc", strconv.Itoa(code))
		}
		if code != exitOK {
			last = code
		}
	}
	return &codeError{code: last}
}

func (o *ruleOptions) document() (*xmltree.Element, error) {
	data, source := []byte(o.xmlText), "string: "+o.xmlText
	var err error
	switch o.xmlText {
	case "":
		data, err = liveCIB()
		source = "from the CIB"
	case "-":
		data, err = bounded.ReadAll(o.f.io.In, xmltree.MaxSize)
		source = "from STDIN"
	}
	if err != nil {
		return nil, err
	}
	root, err := xmltree.Parse(data)
	if err != nil {
		return nil, coded(exitDataErr, "Couldn't parse input %.200s\n", source)
	}
	return root, nil
}

// ruleState says whether the one date expression of a rule is in effect, with the exit code of crm_rule. Other
// expressions of the rule depend on a node or a resource, and do not count.
func ruleState(root *xmltree.Element, id string, now time.Time) (code int, said string, err error) {
	found := same(root, xmltree.New("rule", "id", id))
	if found == nil {
		return exitNoSuch, "", bare(exitNoSuch, "Rule not found")
	}
	var dates []*xmltree.Element
	found.Each(func(e *xmltree.Element) bool {
		if e.Name == "date_expression" {
			dates = append(dates, e)
		}
		return true
	})
	switch len(dates) {
	case 0:
		return exitUnimplemented, "", bare(exitUnimplemented, "Rule does not have a date expression")
	case 1:
	default:
		return exitUnimplemented, "", bare(exitUnimplemented, "Rule has more than one date expression")
	}
	x := dateExpression(dates[0])
	if x.Operation == "date_spec" && (x.Spec == nil || x.Spec.Years == "" || x.Spec.Moon != "") {
		return exitUnimplemented, "", bare(exitUnimplemented, "Rule must either not use date_spec, or use date_spec with years= but not moon=")
	}
	result := rule.Evaluate(&rule.Rule{ID: id, Conditions: []rule.Condition{{Date: x}}}, rule.Input{Now: now, Zone: time.Local})
	switch {
	case len(result.Problems) > 0:
		return exitDataErr, "", result.Problems[0]
	case result.Pass && x.Operation == "date_spec":
		return exitOK, "satisfies conditions", nil
	case result.Pass:
		return exitOK, "is still in effect", nil
	case notYet(x, now):
		return exitNotYet, "has not yet taken effect", nil
	}
	return exitExpired, "is expired", nil
}

// dateExpression reads a date_expression element.
func dateExpression(e *xmltree.Element) *rule.DateExpression {
	x := &rule.DateExpression{ID: attrOf(e, "id"), Operation: attrOf(e, "operation"), Start: attrOf(e, "start"), End: attrOf(e, "end")}
	fill := func(from *xmltree.Element, field func(name string) *string) {
		for _, a := range from.Attrs {
			if p := field(a.Name); p != nil {
				*p = a.Value
			}
		}
	}
	if spec := e.Child("date_spec"); spec != nil {
		x.Spec = &rule.DateSpec{}
		fill(spec, x.Spec.Field)
	}
	if duration := e.Child("duration"); duration != nil {
		x.Duration = &rule.DateDuration{}
		fill(duration, x.Duration.Field)
	}
	return x
}

// notYet reports whether an expression that does not hold at a time lies after it. Of a date specification the largest
// unit that does not fit decides.
func notYet(x *rule.DateExpression, now time.Time) bool {
	if x.Operation != "date_spec" {
		start, err := parseDate(x.Start)
		return x.Operation != "lt" && err == nil && !now.After(start)
	}
	weekYear, week := now.ISOWeek()
	for _, field := range []struct {
		text  string
		value int
	}{
		{x.Spec.Years, now.Year()}, {x.Spec.Months, int(now.Month())}, {x.Spec.MonthDays, now.Day()},
		{x.Spec.Hours, now.Hour()}, {x.Spec.Minutes, now.Minute()}, {x.Spec.Seconds, now.Second()},
		{x.Spec.YearDays, now.YearDay()}, {x.Spec.WeekYears, weekYear}, {x.Spec.Weeks, week}, {x.Spec.WeekDays, iso8601.Weekday(now)},
	} {
		if r, err := iso8601.ParseRange(field.text); err == nil && field.text != "" && !r.Contains(int64(field.value)) {
			return int64(field.value) < r.Low
		}
	}
	return false
}
