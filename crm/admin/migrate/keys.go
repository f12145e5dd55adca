package migrate

import (
	"slices"
	"strings"
)

// keyGroup says what becomes of some keys of a file of settings.
type keyGroup struct {
	// keys are separated by spaces. One that ends with * stands for all that begin so.
	keys string
	// kind is that of the finding. With "" another check reports these keys.
	kind, text, remedy string
}

func (g *keyGroup) has(key string) bool {
	return slices.ContainsFunc(strings.Fields(g.keys), func(pattern string) bool {
		prefix, open := strings.CutSuffix(pattern, "*")
		return key == pattern || open && strings.HasPrefix(key, prefix)
	})
}

// account reports the keys of a file, with one finding for each group. A key belongs to the first group that has it. Keys of no group are
// reported, too, so that none is passed over. Values are not shown, since some are secret.
func (f *Findings) account(file string, keys []string, groups []keyGroup) {
	groups = append(slices.Clip(groups), keyGroup{keys: "*", kind: Differs, text: "not known, and left behind", remedy: "check whether anything relies on it"})
	found := make([][]string, len(groups))
	for _, key := range keys {
		at := slices.IndexFunc(groups, func(g keyGroup) bool { return g.has(key) })
		if !slices.Contains(found[at], key) {
			found[at] = append(found[at], key)
		}
	}
	for i, g := range groups {
		if g.kind != "" && found[i] != nil {
			f.add(g.kind, file, g.remedy, "%s: %s", strings.Join(found[i], ", "), g.text)
		}
	}
}

// within puts a section's name before each of the keys.
func within(section, keys string) string {
	return section + "." + strings.Join(strings.Fields(keys), " "+section+".") + " "
}
