package command

import (
	"encoding/json"

	"github.com/quorate/quorate/crm/cib"
)

// MissingAttribute is the transient attribute by which a node reports, as JSON, the Missing of its resources.
const MissingAttribute = "#missing"

// Missing has the agents and the references to secrets that a node cannot use, each with the reason.
type Missing map[string]string

// MissingOn returns what a node has reported.
func MissingOn(doc *cib.Document, node string) (m Missing) {
	if st := doc.Status.Node(node); st != nil {
		if text, set := cib.Value(st.Attributes, MissingAttribute); set && json.Unmarshal([]byte(text), &m) != nil {
			return nil
		}
	}
	return m
}
