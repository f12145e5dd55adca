package compat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/xmltree"
	"github.com/quorate/quorate/crm/status"
)

// numbers reads a version such as 3.16.1; nil = it is none.
func numbers(version string) []int {
	var list []int
	for part := range strings.SplitSeq(version, ".") {
		n, err := strconv.Atoi(part)
		if err != nil || n < 0 {
			return nil
		}
		list = append(list, n)
	}
	return list
}

// schemaVersion is the version in the name of a schema; nil = it has none.
func schemaVersion(name string) []int {
	version, ok := strings.CutPrefix(name, "pacemaker-")
	if !ok {
		return nil
	}
	return numbers(version)
}

// knownSchema reports whether a name is that of a schema that Pacemaker ever had.
func knownSchema(name string) bool {
	if name == "pacemaker-next" || name == "transitional-0.6" {
		return true
	}
	v := schemaVersion(name)
	return len(v) == 2 && v[0] <= 4 && v[1] <= 20
}

// olderSchema reports whether the schema has a version, and one below the other's.
func olderSchema(name, than string) bool {
	v := schemaVersion(name)
	return v != nil && slices.Compare(v, schemaVersion(than)) < 0
}

// newerFeatureSet reports whether a feature set is of another generation than those of Pacemaker 1.1 to 3.
func newerFeatureSet(set string) bool {
	v := numbers(set)
	return v != nil && v[0] > numbers(status.PacemakerFeatureSet)[0]
}

// firstSchema has the elements that came after pacemaker-1.2, with the schema that brought them.
var firstSchema = map[string]string{
	"tags": "pacemaker-1.3", "acl_permission": "pacemaker-1.3", "acl_target": "pacemaker-1.3", "alerts": "pacemaker-2.5",
	"bundle": "pacemaker-2.8", "rsc_expression": "pacemaker-3.4", "op_expression": "pacemaker-3.4",
}

// schemaViolation says why the schema that a document names would refuse it, as far as cib.Check does not: the schema is
// unknown, or older than an element.
func schemaViolation(root *xmltree.Element) (err error) {
	schema := attrOf(root, "validate-with")
	if err := unknownSchema(schema); err != nil {
		return err
	}
	root.Each(func(e *xmltree.Element) bool {
		if first, ok := firstSchema[e.Name]; ok && olderSchema(schema, first) {
			err = fmt.Errorf("<%s> needs the schema %s, and the document has %s: see cibadmin --upgrade", e.Name, first, schema)
		}
		return err == nil
	})
	return err
}

func unknownSchema(name string) error {
	if name != "" && name != "none" && !knownSchema(name) {
		return fmt.Errorf("validate-with=%q is no schema that is known here: pacemaker-1.0 to pacemaker-4.0", name)
	}
	return nil
}

// schemaError says why Pacemaker's schema would refuse the document outright: a schema that there is not, or an
// object without the id that everything else goes by.
func schemaError(doc *cib.Document) error {
	err := unknownSchema(doc.Head.ValidateWith)
	if err != nil {
		return err
	}
	for _, n := range doc.Config.Nodes {
		if n.ID == "" || n.Name == "" {
			return fmt.Errorf("a node in the configuration lacks its id or its name (id=%q uname=%q)", n.ID, n.Name)
		}
	}
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		switch {
		case err != nil:
		case r.ID == "":
			err = fmt.Errorf("a %s has no id", r.Kind)
		case (r.Kind == cib.Primitive && r.Template == "" || r.Kind == cib.Template) && (r.Class == "" || r.Type == ""):
			err = fmt.Errorf("the %s %s has no class or no type", r.Kind, r.ID)
		}
	})
	return err
}

// emptyCIB returns a document without anything in it; schema "" is the one that a cluster shows.
func emptyCIB(schema string, epoch int) *xmltree.Element {
	if schema == "" {
		schema = status.PacemakerSchema
	}
	root := xmltree.New("cib", "crm_feature_set", status.PacemakerFeatureSet, "validate-with", schema,
		"epoch", strconv.Itoa(epoch), "num_updates", "0", "admin_epoch", "0")
	configuration := xmltree.New("configuration")
	for _, name := range []string{"crm_config", "nodes", "resources", "constraints"} {
		configuration.Add(xmltree.New(name))
	}
	root.Add(configuration)
	root.Add(xmltree.New("status"))
	return root
}
