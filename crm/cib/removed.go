package cib

// For a decision, the history of a resource that is not configured any more has attributes in Extra that say how it was to be stopped.
// Other cluster managers write none of them.

// RemovedAfter lists the resources that stop before this one, and RemovedBefore those that stay configured and stop after it. Their
// ids are separated by spaces.
const (
	RemovedAfter  = "removed-stop-after"
	RemovedBefore = "removed-stop-before"
)

// RemovedOperations and RemovedOptions are the operations, and the attributes of them, that RemovedOption names.
var (
	RemovedOperations = []string{"stop", "demote"}
	RemovedOptions    = []string{"timeout", "on-fail"}
)

// RemovedOption is the attribute that has an option of an operation, such as "removed-stop-timeout".
func RemovedOption(operation, option string) string { return "removed-" + operation + "-" + option }

// NeverWorked begins the exit reason of a failure that would have a second node fenced for a definition which has not started on any node.
// Decisions block the resource instead.
const NeverWorked = "blocked without a fencing, since it has never started and has failed like this before: "

// FencingRequested is the reason of a fencing for the node attribute terminate.
const FencingRequested = "fencing was requested"
