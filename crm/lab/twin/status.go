package twin

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
)

// Status is what the lab takes from the XML output of crm_mon.
type Status struct {
	Leader  string
	Quorate bool
	// Nodes has for each node "online", "offline", "pending" or "unclean".
	Nodes map[string]string
	// Facts are the states of nodes and resources, attributes, fail counts and failures, sorted.
	Facts []string
}

type element struct {
	XMLName  xml.Name
	Attrs    []xml.Attr `xml:",any,attr"`
	Children []element  `xml:",any"`
}

func (e *element) get(name string) string {
	for _, a := range e.Attrs {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// flags names those of the attributes that are true.
func (e *element) flags(names ...string) string {
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return e.get(name) != "true" }), ",")
}

// ReadStatus reads the output of "crm_mon --output-as=xml".
func ReadStatus(text string) (*Status, error) {
	var root element
	if err := xml.Unmarshal([]byte(text), &root); err != nil {
		return nil, fmt.Errorf("the output of crm_mon: %w", err)
	}
	s := &Status{Nodes: map[string]string{}}
	s.take(&root, &root)
	slices.Sort(s.Facts)
	return s, nil
}

func (s *Status) take(e, parent *element) {
	fact := func(words ...string) {
		s.Facts = append(s.Facts, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
	}
	switch e.XMLName.Local {
	case "current_dc":
		s.Leader, s.Quorate = e.get("name"), e.get("with_quorum") == "true"
	case "node":
		if parent.XMLName.Local == "nodes" {
			state, _, _ := strings.Cut(e.flags("unclean", "pending", "online")+",offline", ",")
			if state == "" {
				state = "offline"
			}
			s.Nodes[e.get("name")] = state
			fact("node", e.get("name"), state, e.flags("standby", "standby_onfail", "maintenance"))
		}
	case "resource":
		words := []string{"resource", e.get("id"), e.get("role"), e.flags("managed", "failed", "blocked", "orphaned", "failure_ignored")}
		for i := range e.Children {
			words = append(words, e.Children[i].get("name"))
		}
		fact(words...)
	case "attribute":
		fact("attribute", e.get("name"), parent.get("name"), e.get("value"))
	case "resource_history":
		if count := e.get("fail-count"); count != "" {
			fact("fail-count", e.get("id"), parent.get("name"), count)
		}
	case "failure":
		fact("failure", e.get("op_key"), e.get("node"), e.get("exitcode"), e.get("status"), e.get("exitreason"))
	}
	for i := range e.Children {
		s.take(&e.Children[i], e)
	}
}
