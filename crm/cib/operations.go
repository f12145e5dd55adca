package cib

import "strings"

// These are the names of operations in the configuration, in the history, in transitions and in the API (docs/policy/actions.md 1).
// They have no type of their own, because the released fields that hold them are strings, and agents may have further operations.
const (
	OpStart       = "start"
	OpStop        = "stop"
	OpMonitor     = "monitor"
	OpPromote     = "promote"
	OpDemote      = "demote"
	OpNotify      = "notify"
	OpMigrateTo   = "migrate_to"
	OpMigrateFrom = "migrate_from"
	OpReload      = "reload"
	OpReloadAgent = "reload-agent"

	// No resource agent carries these out.
	OpCancel        = "cancel"
	OpDelete        = "delete"
	OpClearFailures = "clear_failcount"
	OpDeleteHistory = "lrm_delete"
	OpFence         = "stonith"
	OpShutdown      = "do_shutdown"

	// These are pseudo actions, which only order the others of a transition.
	OpNotified    = "notified"
	OpRunning     = "running"
	OpStopped     = "stopped"
	OpPromoted    = "promoted"
	OpDemoted     = "demoted"
	OpMinimum     = "one-or-more"
	OpLoadStopped = "load_stopped"
	OpMaintenance = "maintenance_nodes"
)

// WithoutInstance returns the id of a resource without the number of a clone's instance.
func WithoutInstance(id string) string {
	name, _, _ := strings.Cut(id, ":")
	return name
}
