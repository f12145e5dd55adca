package server

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// fitsUpgrade refuses what must wait until an upgrade has gone further. These are no rules of the log: a node with the older version applies the
// same entries, and has to come to the same state, down to the words of a refusal.
func fitsUpgrade(st *command.State, e *command.Entry) error {
	switch {
	case e.Kind == command.KindFeature && e.Feature > st.Feature:
		return allOnline(st, e.Feature)
	case e.Config != nil && st.Feature < command.Level4:
		changes := e.Config.Changes
		return cmp.Or(rolesDefined(st, changes), st.CheckSize(changes), st.CheckWritable(changes))
	}
	return nil
}

// allOnline refuses to raise the feature level while a member is away: what it reported last may not be what it comes back with.
func allOnline(st *command.State, level uint32) error {
	if slices.ContainsFunc(st.Members, func(m command.Member) bool { return !m.Removed && m.Feature < level }) {
		return nil // it is refused for that
	}
	for i := range st.Members {
		if m := &st.Members[i]; !m.Removed && !m.Online {
			return fmt.Errorf("the cluster stays at feature level %d: %s is offline and may come back with the older version; start it, or remove it", st.Feature, m.Name)
		}
	}
	return nil
}

// rolesDefined refuses a shipped role in a cluster that does not have them yet. The log would only say that there is no such role.
func rolesDefined(st *command.State, changes []cib.Change) error {
	if !slices.ContainsFunc(changes, func(c cib.Change) bool {
		return c.Object != nil && (c.Object.Target != nil || c.Object.User != nil)
	}) {
		return nil
	}
	after, err := cib.Apply(st.Document, changes)
	if err != nil {
		return nil // it is refused for that
	}
	cib.EachReference(&after.Config, func(r cib.Reference) {
		if err != nil || r.Target != cib.ToACLRole || !slices.Contains(cib.ShippedRoles, r.To) || command.RoleLevel(r.To) <= st.Feature {
			return
		}
		if _, defined := cib.FindObject(&after.Config, cib.KindACLRole, r.To); !defined {
			err = fmt.Errorf("%s: the shipped role %q needs feature level %d, and the cluster is at level %d: upgrade all nodes and run \"crm cluster upgrade finish\", or define the role",
				r.Where, r.To, command.RoleLevel(r.To), st.Feature)
		}
	})
	return err
}
