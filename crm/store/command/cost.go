package command

import "time"

// Cost estimates the processor time that applying an entry of this kind takes, by the state after it (BenchmarkLarge): what is copied
// and looked through grows with the state. Entries that are proposed all the time are told apart, others are rare.
func (s *State) Cost(k Kind) time.Duration {
	const entry = 25 * time.Microsecond
	switch k {
	case KindConfig:
		return entry + time.Duration(len(s.Document.Config.Resources))*2*time.Microsecond
	case KindDispatch:
		// Each action is counted here with its result and the events of both, as the state does not show how many results an entry had.
		first := len(s.Pending)
		for first > 0 && s.Pending[first-1].Index == s.Index {
			first--
		}
		return entry + time.Duration(len(s.Pending)-first)*30*time.Microsecond
	case KindResults, KindForget:
		longest := 0
		for i := range s.Document.Status.Nodes {
			longest = max(longest, len(s.Document.Status.Nodes[i].History))
		}
		return entry + time.Duration(longest)*150*time.Nanosecond
	}
	return entry
}
