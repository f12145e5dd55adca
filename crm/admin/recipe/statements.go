package recipe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
)

// WithPulled returns the name of the recipe after those of the recipes that it pulls in.
func (r *Recipe) WithPulled() []string { return append(slices.Clone(r.pulls), r.Name) }

// Params returns the parameters of recipes, each name once.
func Params(recipes []string) []Param {
	var out []Param
	for _, name := range recipes {
		for _, p := range Find(name).Params {
			if !slices.ContainsFunc(out, func(x Param) bool { return x.Name == p.Name }) {
				out = append(out, p)
			}
		}
	}
	return out
}

// Filled is recipes with their values.
type Filled struct {
	// Recipes are names of recipes that exist, pulled ones included.
	Recipes []string
	// Values are by parameter. "id" names what is made.
	Values map[string]string
	// Lines say where a file has each parameter, for messages. It may be nil.
	Lines map[string]int
}

// Statements returns the statements, or all that is wrong with the values. doc is the configuration that they go into.
func (f *Filled) Statements(doc *cib.Document) (string, []error) {
	var wrong []error
	data := map[string]string{"id": f.Values["id"]}
	for _, p := range Params(f.Recipes) {
		v := cmp.Or(f.Values[p.Name], p.Default)
		if v == "" && p.Required {
			where := ""
			if n := f.Lines[p.Name]; n > 0 {
				where = fmt.Sprintf("%d: ", n)
			}
			wrong = append(wrong, admin.Failf("bad-template", "%srequired parameter %s not set (%s)", where, p.Name, p.Help))
		}
		if strings.ContainsAny(v, "\"\\\n") {
			wrong = append(wrong, admin.Failf("bad-value", "%s=%s: a value must not hold quotes or backslashes", p.Name, v))
		}
		data[p.Name] = v
	}
	if !cib.ValidName(data["id"]) {
		wrong = append(wrong, admin.Failf("bad-value", "id %q: a name has letters, digits, dot, dash and underscore", data["id"]))
	}
	if len(wrong) > 0 {
		return "", wrong
	}
	funcs := template.FuncMap{"q": quoteValue, "name": func(base string) string { return f.resourceName(doc, data["id"], base) }}
	var b strings.Builder
	for _, name := range f.Recipes {
		t, err := template.New(name).Funcs(funcs).Parse(Find(name).body)
		if err == nil {
			err = t.Execute(&b, data)
		}
		if err != nil {
			return "", []error{admin.Failf("bad-template", "template %s: %w", name, err)}
		}
	}
	return b.String(), nil
}

// quoteValue writes a value of a statement; quotes and backslashes are not in it.
func quoteValue(v string) string {
	if v != "" && !strings.ContainsFunc(v, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._/:-+@%,", r))
	}) {
		return v
	}
	return `"` + v + `"`
}

// resourceName is base, or ID-base where a resource that is not of this template has that name already.
func (f *Filled) resourceName(doc *cib.Document, id, base string) string {
	if len(f.Recipes) == 1 {
		return id // the template is this resource alone
	}
	_, parent, taken := cibcrm.Find(&doc.Config, base)
	if !taken || parent != nil && parent.ID == id {
		return base
	}
	return id + "-" + base
}
