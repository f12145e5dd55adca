package server

import (
	"errors"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// errLastHolder refuses to take the role security from the last one who has it.
var errLastHolder = errors.New("nobody but root would have the role security any more: of those who have it in the configuration, none exists here. Give it to a user of this node first, or override this with \"crm --force\"")

// keepsHolder refuses a change after which nobody who exists may change who may do what, where there was one. Each node that applies the change
// looks at the names again, but not at the users: they may differ from node to node.
func (s *Server) keepsHolder(st *command.State, e *command.Entry) error {
	if e.Config == nil || e.Config.Force || !slices.ContainsFunc(e.Config.Changes, func(c cib.Change) bool {
		return c.Kind == cib.KindACLRole || c.Kind == cib.KindACLTarget || c.Kind == cib.KindACLGroup
	}) {
		return nil
	}
	after, err := cib.Apply(st.Document, e.Config.Changes)
	if err != nil {
		return nil // it is refused for that
	}
	if s.held(st, st.Document) && !s.held(st, after) {
		return errLastHolder
	}
	return nil
}

// held reports whether a user or group exists that may change who may do what by the document.
func (s *Server) held(st *command.State, doc *cib.Document) bool {
	return slices.ContainsFunc(acl.Holders(doc, acl.ACLWrite, nil), func(name string) bool {
		if group, is := strings.CutPrefix(name, "group "); is {
			_, _, err := s.cfg.Accounts.Group(group)
			return err == nil
		}
		_, err := s.cfg.Accounts.User(name)
		return err == nil || slices.ContainsFunc(st.Access, func(a command.Access) bool { return a.Name == name })
	})
}
