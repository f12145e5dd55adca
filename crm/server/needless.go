package server

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// needless reports whether a proposal with "unless=same" sets an attribute to the value that it has at that index. Agents set the same value with each
// monitor, and an idle cluster is to write nothing. The answer tells the value, so it is only for who may read everything.
func (s *Server) needless(r *http.Request, id acl.Identity, e *command.Entry) (index uint64, same bool) {
	if e.Kind != command.KindAttributes || len(e.Attributes) != 1 || r.URL.Query().Get("unless") != "same" {
		return 0, false
	}
	ctx, cancel := context.WithTimeout(r.Context(), proposeTimeout)
	defer cancel()
	if _, err := s.policy(ctx).Authorize(id, acl.ConfigRead, nil, nil); err != nil && remoteCaller(ctx) == "" {
		return 0, false
	}
	// The answer would confirm a guess at a masked value.
	if a := &e.Attributes[0]; cib.Hides(a.Name, a.Value) && !s.policy(ctx).Sees(id) {
		return 0, false
	}
	confirmation := Confirmed
	if a := &e.Attributes[0]; a.Node == s.callerNode(ctx) && !a.Orders() {
		confirmation = IfPrompt // stateFor confirms it all the same unless the request is prompt
	}
	for _, c := range [...]Confirmation{Unconfirmed, confirmation} { // the leader is asked only where this node has that value
		st, err := s.stateFor(ctx, c)
		if err != nil || st.ClusterID == "" || !st.HasAttribute(&e.Attributes[0]) {
			return 0, false
		}
		index = st.Index
	}
	return index, true
}
