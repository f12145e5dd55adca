package command

// StopAll is the entry that stops the whole cluster. It has every member that is online as leaving. So the first decision after it moves no
// service to a node that is about to stop as well, and the voters stay as they are for the next start.
// Unlike the facts that a leader reports, these name the process that is meant: it begins to leave when it applies them.
func StopAll(s *State) *Entry {
	var facts []NodeFact
	for _, m := range s.Members {
		if m.Online && !m.Removed {
			facts = append(facts, NodeFact{Name: m.Name, Change: NodeLeaving, Incarnation: m.Incarnation})
		}
	}
	return &Entry{Kind: KindNodes, Nodes: &Nodes{Facts: facts}}
}
