package command

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
)

// Authorize returns an error, mostly an *acl.DeniedError, unless id may have the entry applied. The node that takes a request asks first, and each node that applies it
// asks again: what the first one says of the client's rights counts for nothing.
func (s *State) Authorize(p *acl.Policy, id acl.Identity, e *Entry) error {
	k := kindOf(e.Kind)
	switch {
	case k == nil || k.Verb == "":
		return fmt.Errorf("entries of kind %s are made by the cluster itself", e.Kind)
	case k.body != nil && !k.body(e):
		return fmt.Errorf("entry of kind %d without its body", e.Kind)
	case e.Kind == KindConfig:
		if p.Admin(id) {
			return nil
		}
		after, err := cib.Apply(s.Document, e.Config.Changes)
		if err != nil {
			return err
		}
		if err := s.secrets().authorizeSecrets(p, id, e.Config, after); err != nil {
			return err
		}
		_, err = p.Authorize(id, acl.ConfigWrite, nil, &acl.Difference{Before: s.Document, After: after, Changes: e.Config.Changes, Sealed: s.secrets().ownSecrets(e.Config, after)})
		return err
	case k.needs == nil:
		_, err := p.Authorize(id, k.Verb, nil, nil)
		return err
	}
	needs := k.needs(s, e)
	if len(needs) == 0 {
		needs = []acl.Need{{Verb: k.Verb}}
	}
	if !p.Literal && !p.Admin(id) {
		needs = append(needs, s.effectNeeds(e)...)
	}
	for _, n := range needs {
		if _, err := p.Authorize(id, n.Verb, n.Object, nil); err != nil {
			return err
		}
	}
	return nil
}

// rules are those of the configuration, as they count when an entry is applied.
// The node that takes a request goes by the newest rules at every level.
func (s *State) rules() *acl.Policy {
	return &acl.Policy{Admins: []uint32{0}, Document: s.Document, Literal: s.Feature < Level4,
		LiteralBundles: s.Feature < Level5, FirstValues: s.Feature < Level5}
}

// effectNeeds lists what an entry needs for its effects, beside the needs of its kind.
func (s *State) effectNeeds(e *Entry) (out []acl.Need) {
	switch e.Kind {
	case KindFail:
		return acl.FailureNeeds(s.Document, e.Fail.Resource)
	case KindAttributes:
		for _, a := range e.Attributes {
			if verb, order := acl.NodeOrders[a.Name]; order && a.Node != "" {
				out = append(out, on(verb, "node:"+a.Node)...)
			}
		}
	default:
	}
	return out
}

func on(verb acl.Verb, name string) []acl.Need {
	return []acl.Need{{Verb: verb, Object: acl.Object{name}}}
}

// attributeNeeds: some transient attributes of nodes are orders to the cluster, and need the right to give them.
func attributeNeeds(_ *State, e *Entry) (out []acl.Need) {
	for _, a := range e.Attributes {
		verb := acl.NodeAttribute
		switch a.Name {
		case "terminate":
			verb = acl.FenceRequest
		case "standby", cib.BootedAttribute:
			verb = acl.NodeStandby
		case "shutdown":
			verb = acl.MemberStop
		}
		n := acl.Need{Verb: verb}
		if a.Node != "" {
			n.Object = acl.Object{"node:" + a.Node}
		}
		out = append(out, n)
	}
	return out
}

// isAccess reports whether objects of the kind say who may do what.
func isAccess(kind string) bool {
	switch kind {
	case cib.KindACLRole, cib.KindACLUser, cib.KindACLTarget, cib.KindACLGroup:
		return true
	}
	return false
}

// shippedRoles are the roles that need no definition: older builds refuse to refer to them.
func (s *State) shippedRoles() []string {
	return slices.DeleteFunc(slices.Clone(cib.ShippedRoles), func(role string) bool { return RoleLevel(role) > s.Feature })
}

// RoleLevel is the feature level from which a cluster has a shipped role.
func RoleLevel(role string) uint32 {
	if role == "auditor" {
		return Level4
	}
	return Level2
}
