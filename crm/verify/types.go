package verify

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
)

// types names the values of a resource that are not of the type which the agent's metadata gives their parameter. A
// value that the resource had before is left alone.
func (k *agentChecker) types(r *cib.Resource, meta *agents.Metadata) {
	for i := range r.Params {
		for _, pair := range r.Params[i].Pairs {
			at := slices.IndexFunc(meta.Parameters, func(p agents.Parameter) bool { return p.Name == pair.Name })
			if at < 0 || k.stored(r, pair) {
				continue
			}
			p := &meta.Parameters[at]
			want := misfit(p, pair.Value)
			if want == "" {
				continue
			}
			value := strconv.Quote(pair.Value)
			if p.Private || cib.SecretName(p.Name) {
				value = "its value"
			}
			k.add(k.misfits, pair.Pos, r, "", "the parameter %s takes %s, and %s is none", p.Name, want, value)
		}
	}
}

// stored reports whether a resource had a value before the change.
func (k *agentChecker) stored(r *cib.Resource, pair cib.NVPair) bool {
	old := k.old[r.ID]
	return old != nil && slices.ContainsFunc(old.Params, func(set cib.AttributeSet) bool {
		return slices.ContainsFunc(set.Pairs, func(p cib.NVPair) bool { return p.Name == pair.Name && p.Value == pair.Value })
	})
}

// misfit says what a parameter takes, if a value is not that. Many agents take more than their type says, so the type does
// not count where the agent's own default does not fit it, nor against a word that the description of the parameter has.
func misfit(p *agents.Parameter, value string) string {
	if value == "" || value == cib.Hidden || value == "lrm://" || cib.IsReference(value) || p.Default != "" && typeWanted(p, p.Default) != "" {
		return ""
	}
	want := typeWanted(p, value)
	if want == "" {
		return ""
	}
	for _, quote := range []string{`"`, `'`, "`"} {
		if strings.Contains(p.LongDesc+p.ShortDesc, quote+value+quote) {
			return ""
		}
	}
	for line := range strings.Lines(p.LongDesc) { // a list of values, with one at the beginning of each line
		if rest, ok := strings.CutPrefix(strings.TrimLeft(line, " \t-*"), value); ok && strings.HasPrefix(strings.TrimLeft(rest, " \t"), ":") {
			return ""
		}
	}
	return want
}

// typeWanted names the type of a parameter if a value is not of it.
func typeWanted(p *agents.Parameter, value string) string {
	number, err := strconv.ParseInt(value, 10, 64)
	switch p.Type {
	case "integer":
		if _, other := strconv.ParseInt(value, 0, 64); err != nil && other != nil && !strings.EqualFold(strings.TrimLeft(value, "+-"), "INFINITY") {
			return "a whole number"
		}
	case "port":
		if err != nil || number < 0 || number > 65535 {
			return "a port from 0 to 65535"
		}
	case "second":
		if !unicode.IsDigit([]rune(strings.TrimPrefix(value, ".") + " ")[0]) {
			return "a number of seconds"
		}
	case "boolean":
		if _, err := cib.ParseBool(value); err != nil && value != "ja" { // ocf_is_true takes that, too
			return "true or false"
		}
	case "select":
		if len(p.Options) > 0 && !slices.ContainsFunc(p.Options, func(o string) bool { return strings.EqualFold(o, value) }) {
			return fmt.Sprintf("one of %s", strings.Join(p.Options, ", "))
		}
	}
	return ""
}
