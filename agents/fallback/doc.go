// Package fallback holds Quorate's own agents of the provider "pacemaker". Red Hat and SUSE ship those agents in a package that
// Quorate replaces, so a node uses these where its distribution has none of that name.
//
// They are shell scripts. Each has the parameters, defaults, node attributes and state file of its namesake, so that it finds
// a resource running that the other one started. assemble.sh joins each with common.sh into one file, because the runner stops
// a resource with a copy of that one file when the agent is gone. The package has no Go code besides its tests.
package fallback
