package command

// The rules by which entries change the State are divided into parts, one for each concern. A part has no data of its own, because the fields
// of State and their encoding are promised. It states what holds of its fields after every entry, and TestParts_Invariants checks that.
type (
	// memberPart keeps Members and Tokens. Members are in the order of their ids, no id is used twice, and no two live ones share a name.
	memberPart struct{ *State }
	// orderPart keeps Pending, Orphans and Notifications. Pending is in the order of dispatch, and has at most MaxPending actions.
	orderPart struct{ *State }
	// historyPart keeps the operations and fail counts in the status. A node has one history of a resource, and that has one entry of an id.
	historyPart struct{ *State }
	// definitionPart keeps Untried and Removed, which are sorted and name a resource once.
	definitionPart struct{ *State }
	// fencingPart keeps Fencing, which is in the order of the log and bounded. Only its newest records have evidence.
	fencingPart struct{ *State }
	// claimPart keeps Claims, which are sorted and name a resource on a node once.
	claimPart struct{ *State }
	// remotePart keeps Remotes, which are sorted and name a node once.
	remotePart struct{ *State }
	// secretPart keeps Secrets, which are sorted and have a name once.
	secretPart struct{ *State }
)

func (s *State) members() memberPart         { return memberPart{s} }
func (s *State) orders() orderPart           { return orderPart{s} }
func (s *State) history() historyPart        { return historyPart{s} }
func (s *State) definitions() definitionPart { return definitionPart{s} }
func (s *State) fencings() fencingPart       { return fencingPart{s} }
func (s *State) claims() claimPart           { return claimPart{s} }
func (s *State) remotes() remotePart         { return remotePart{s} }
func (s *State) secrets() secretPart         { return secretPart{s} }
