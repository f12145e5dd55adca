package command

import (
	"github.com/quorate/quorate/crm/cib"
)

// ForgottenByLeave names the resources that would start a second time if the node stopped now. Below Level4 there are no claims, so
// the cluster forgets what a node in maintenance leaves running.
func (s *State) ForgottenByLeave(node string) (resources []string) {
	st := s.Document.Status.Node(node)
	if s.Feature >= Level4 || st == nil || !s.inMaintenance(st) || cib.IsTrue(s.Property("maintenance-mode")) {
		return nil
	}
	for i := range st.History {
		if h := &st.History[i]; h.Class != "stonith" && readHistory(h).active {
			resources = append(resources, h.ID)
		}
	}
	return resources
}
