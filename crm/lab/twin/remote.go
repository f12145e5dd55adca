package twin

import (
	"slices"
	"strings"
)

// This file matches the intended differences on remote nodes.

func (s *Scenario) isRemote(node string) bool { return slices.Contains(s.nodeNames()[s.Nodes:], node) }

// variablesOnRemote matches what Pacemaker sets on members only.
func variablesOnRemote(p *stepPair, d Difference) bool {
	return variables("HA_cluster_type", "HA_debug", "PCMK_cluster_type", "PCMK_debug", "OCF_OUTPUT_FORMAT")(p, d) &&
		p.scenario.isRemote(d.Call.Node) && d.Theirs == absent
}

// toolsOnRemote matches the id of a remote node, and a property of the cluster that an agent there could not set.
func toolsOnRemote(p *stepPair, d Difference) bool {
	if d.Kind != KindTools || !p.scenario.isRemote(d.Call.Node) {
		return false
	}
	return d.Ours == strings.Replace(d.Theirs, "crm_node -i\n-1\n", "crm_node -i\n"+d.Call.Node+"\n", 1) ||
		strings.HasPrefix(d.Ours, "crm_attribute --type crm_config ") && strings.Contains(d.Call.Tools, "may not change the configuration")
}

// connectionOfOfflineNode matches the state and the failures of a connection whose node is offline on both stacks.
func connectionOfOfflineNode(p *stepPair, d Difference) bool {
	words := strings.Fields(d.Theirs + " " + d.Ours)
	if d.Kind != KindStatus || !slices.Contains([]string{"resource", "failure", "fail-count"}, words[0]) {
		return false
	}
	node, _, _ := strings.Cut(words[1], "_")
	return p.scenario.isRemote(node) && p.offline(node)
}
