package command

import (
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// AnomalyPrefix, and the name of a rule of crm/audit/anomaly behind it, is the transient attribute by which a node tells that the rule has fired.
const AnomalyPrefix = "anomaly-"

// FenceTestAttribute is the transient attribute by which a leader tells what its last test of the fence devices has found wrong.
const FenceTestAttribute = "fence-test-failed"

// TwinAttribute is the transient attribute by which a node reports that it has refused a copy of a member.
const TwinAttribute = "twin-refused"

// TwinAlarm returns what a node has reported by TwinAttribute; "" means nothing.
func TwinAlarm(s *State, node string) string {
	st := s.Document.Status.Node(node)
	if st == nil {
		return ""
	}
	text, _ := cib.Value(st.Attributes, TwinAttribute)
	return text
}

// StartRefusedAttribute is the transient attribute by which a leader reports a decision that would have run a service twice.
const StartRefusedAttribute = "start-refused"

// Alarm reports whether a transient attribute is one by which a node calls for an administrator, who removes it after looking.
func Alarm(attribute string) bool {
	return attribute == FilesAttribute || attribute == FenceTestAttribute || attribute == StartRefusedAttribute ||
		attribute == TwinAttribute || strings.HasPrefix(attribute, AnomalyPrefix)
}
