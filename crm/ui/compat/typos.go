package compat

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// This file finds the mistakes in XML that a document can hold, and that would have no effect or another one than was meant.
// An attribute or element that is unknown and unlike all known ones is no such mistake: it may be one of a newer schema.

// knownChildren has the elements that a section can hold.
var knownChildren = map[string][]string{
	"resources":   {"primitive", "template", "group", "clone", "master", "bundle"},
	"constraints": {"rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"},
	"operations":  {"op"},
}

// usualChildren has the elements of those that may hold further ones in a newer schema.
var usualChildren = map[string]string{
	"configuration":        "crm_config nodes resources constraints rsc_defaults op_defaults fencing-topology acls tags alerts",
	"primitive":            "operations " + setNames,
	"template":             "operations " + setNames,
	"group":                "primitive " + setNames,
	"clone":                "primitive group " + setNames,
	"master":               "primitive group " + setNames,
	"bundle":               "primitive docker podman rkt network storage " + setNames,
	"op":                   setNames,
	"node":                 setNames,
	"crm_config":           "cluster_property_set",
	"rsc_defaults":         "meta_attributes",
	"op_defaults":          "meta_attributes",
	"cluster_property_set": "nvpair rule",
	"instance_attributes":  "nvpair rule",
	"meta_attributes":      "nvpair rule",
	"utilization":          "nvpair rule",
	"resource_set":         "resource_ref",
}

const setNames = "instance_attributes meta_attributes utilization"

// knownAttributes has the attributes of elements, beside id and description.
var knownAttributes = map[string]string{
	"primitive":    "class provider type template",
	"template":     "class provider type",
	"op":           "name interval timeout start-delay interval-origin enabled record-pending role on-fail requires",
	"nvpair":       "name value id-ref",
	"rsc_location": "rsc rsc-pattern node score score-attribute score-attribute-mangle role resource-discovery",
	"rsc_colocation": "rsc rsc-role rsc-instance with-rsc with-rsc-role with-rsc-instance score score-attribute " +
		"score-attribute-mangle node-attribute influence",
	"rsc_order":    "first first-action first-instance then then-action then-instance kind score symmetrical require-all",
	"rsc_ticket":   "rsc rsc-role ticket loss-policy",
	"resource_set": "id-ref sequential require-all ordering action role score kind",
}

// knownValues has the values of attributes that take one of a few.
var knownValues = map[string][]string{
	"on-fail":            {"ignore", "block", "stop", "restart", "standby", "fence", "restart-container", "demote"},
	"loss-policy":        {"stop", "demote", "fence", "freeze"},
	"resource-discovery": {"always", "never", "exclusive"},
	"kind":               {"mandatory", "optional", "serialize"},
}

// typos lists the mistakes in the configuration of a document.
func typos(root *xmltree.Element) (list []string) {
	configuration := root.Child("configuration")
	if configuration == nil {
		return nil
	}
	configuration.Each(func(e *xmltree.Element) bool {
		for _, text := range typosOf(e) {
			list = append(list, strings.TrimSpace(e.Name+" "+attrOf(e, "id"))+": "+text)
		}
		return true
	})
	return list
}

func typosOf(e *xmltree.Element) (list []string) {
	if e.Parent != nil && e.Name != xmltree.CommentName {
		if known, checked := knownChildren[e.Parent.Name]; checked && !slices.Contains(known, e.Name) {
			return []string{fmt.Sprintf("<%s> holds only %s", e.Parent.Name, strings.Join(known, ", "))}
		}
		if usual := strings.Fields(usualChildren[e.Parent.Name]); len(usual) > 0 && !slices.Contains(usual, e.Name) {
			if meant := cib.Nearest(e.Name, usual); meant != "" {
				return []string{fmt.Sprintf("unknown element; did you mean <%s>?", meant)}
			}
		}
	}
	names, checked := knownAttributes[e.Name]
	if !checked {
		return nil
	}
	known := append(strings.Fields(names), "id", "description")
	for _, a := range e.Attrs {
		values := knownValues[a.Name]
		if !slices.Contains(known, a.Name) {
			if meant := cib.Nearest(a.Name, known); meant != "" {
				list = append(list, fmt.Sprintf("unknown attribute %.60q; did you mean %s?", a.Name, meant))
			}
		} else if values != nil && !slices.Contains(values, strings.ToLower(a.Value)) {
			list = append(list, fmt.Sprintf("%s=%.60q is none of %s", a.Name, a.Value, strings.Join(values, ", ")))
		}
	}
	if e.Name == "rsc_location" && attrOf(e, "node") != "" && attrOf(e, "score") == "" {
		list = append(list, "it has a node and no score")
	}
	return list
}

// withoutNewTypos returns an edit that fails if it adds a mistake to the document, unless --force is given.
func (o *cibadminOptions) withoutNewTypos(edit func(root *xmltree.Element) error) func(*xmltree.Element) error {
	if o.force {
		return edit
	}
	return func(root *xmltree.Element) error {
		old := map[string]bool{}
		for _, text := range typos(root) {
			old[text] = true
		}
		if err := edit(root); err != nil {
			return err
		}
		for _, text := range typos(root) {
			if !old[text] {
				return coded(exitConfig, "%s", text)
			}
		}
		return nil
	}
}
