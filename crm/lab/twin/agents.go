package twin

import (
	_ "embed"
	"strings"
)

var (
	//go:embed agents/resource.sh
	resourceAgent string
	//go:embed agents/fence.sh
	fenceAgent string
)

// fenceAgentName is the name of the recording fence agent, and stands for the resource in its calls.
const fenceAgentName = "fence_twin"

// Agents returns the scripts of the agents by their paths below base/agents. They keep services in base/services/NODE,
// take faults from base/faults and write their calls to base/calls.
func Agents(base string) map[string]string {
	fill := func(script string) string {
		return strings.Replace(script, "@BASE@", "'"+strings.ReplaceAll(base, "'", `'\''`)+"'", 1)
	}
	return map[string]string{
		"ocf/twin/Service":        fill(resourceAgent),
		"ocf/twin/Legacy":         fill(resourceAgent),
		"ocf/twin/Replica":        fill(resourceAgent),
		"fence/" + fenceAgentName: fill(fenceAgent),
	}
}
