package command

import "strings"

// AnomalyPrefix, and the name of a rule of crm/audit/anomaly behind it, is the transient attribute by which a node tells that the rule has fired.
const AnomalyPrefix = "anomaly-"

// FenceTestAttribute is the transient attribute by which a leader tells what its last test of the fence devices has found wrong.
const FenceTestAttribute = "fence-test-failed"

// StartRefusedAttribute is the transient attribute by which a leader reports a decision that would have run a service twice.
const StartRefusedAttribute = "start-refused"

// Alarm reports whether a transient attribute is one by which a node calls for an administrator, who removes it after looking.
func Alarm(attribute string) bool {
	return attribute == FilesAttribute || attribute == FenceTestAttribute || attribute == StartRefusedAttribute ||
		strings.HasPrefix(attribute, AnomalyPrefix)
}
