// Package acl answers one question: may this identity do this to that object? Every request of every client
// asks it, the shell's included, and again each node that applies what a client proposed; the answer without a rule is no.
//
// Rules come from the roles of users and groups in the configuration. A role allows verbs, on all objects or on those whose
// names match a pattern; ShippedRoles need no definition. Roles with permissions of Pacemaker's kind, which choose elements of
// the XML, say who may read and write these elements, as they do there (permission.go). Rules count from feature level 2 on.
//
// The package is pure. The identity comes from the kernel (credentials of the socket's peer), never from the request.
package acl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// Identity is who asks: numbers that the kernel gave, and the names that the node which took the request knows for them.
type Identity struct {
	UID    uint32   `cbor:"1,keyasint"`
	GID    uint32   `cbor:"2,keyasint"`
	Groups []uint32 `cbor:"3,keyasint,omitempty"` // supplementary groups
	PID    int32    `cbor:"4,keyasint,omitempty"`

	User       string   `cbor:"5,keyasint,omitempty"` // "" = the node knows no such user, and no rule for users counts
	GroupNames []string `cbor:"6,keyasint,omitempty"` // of GID and Groups
	// Login is who logged in, where that is another user: who called sudo. No right hangs on it.
	Login string `cbor:"7,keyasint,omitempty"`
	// Owner says that the daemon runs without root and as this user, who is to it what root is elsewhere.
	Owner bool `cbor:"8,keyasint,omitempty"`
	// Certificate is the one that a client on another machine showed, by its serial number; User is the name in it, and UID is NoUID.
	Certificate string `cbor:"9,keyasint,omitempty"`
	// Unit is the systemd service that the process belongs to; "" = none, or it cannot be told.
	Unit string `cbor:"10,keyasint,omitempty"`
	// Address is where a client on another machine is, for the records of the node that he asks; it goes nowhere else.
	Address string `cbor:"-" json:"-"`
}

// ClientNamed is the name of a client as an object: a right on name:NAME is for every program of the user, one on name:NAME@UNIT for those of that
// systemd service alone.
func (id Identity) ClientNamed(name string) Object {
	out := Object{"name:" + name}
	if id.Unit != "" {
		out = append(out, "name:"+name+"@"+id.Unit)
	}
	return out
}

// NoUID is the UID of clients that no kernel vouches for. No user has it.
const NoUID = ^uint32(0)

// String names the identity for records: "uid:0", or "certificate:4F21..." of a client on another machine.
func (id Identity) String() string {
	if id.Certificate != "" {
		return "certificate:" + id.Certificate
	}
	if id.UID == NoUID && id.User != "" {
		return id.User // of a remote node
	}
	return fmt.Sprintf("uid:%d", id.UID)
}

// Name is the identity for people: "joe (uid:1000)", "root (uid:0, logged in as joe)".
func (id Identity) Name() string { return NameOf(id.User, id.String(), id.Login) }

// NameOf is Identity.Name for what a record has of an identity.
func NameOf(user, number, login string) string {
	if login != "" {
		number += ", logged in as " + login
	}
	if user == "" || user == number {
		return number
	}
	return user + " (" + number + ")"
}

// overflowID is what the kernel shows for a user of another user namespace. On most systems it has a name, too.
const (
	overflowID = 65534
	Nobody     = "nobody"
)

// NobodyHelp says why the user nobody has no rights.
const NobodyHelp = "the kernel gives its number to users of containers, too, whoever they are, so it has no rights, whatever its roles are"

// Nobody reports whether id is of those whom the kernel does not tell apart.
func (id Identity) Nobody() bool { return id.UID == overflowID }

// Object is what something is done to: the id of a resource, or KIND:NAME of what is none, such as node:alpha; behind it the
// ids of what a resource is part of. A right on any of them will do. Empty = the cluster as a whole, or all objects of a kind.
type Object []string

// Policy is who may do what.
type Policy struct {
	Admins     []uint32 // uids that may do everything: root, and the daemon's own without root
	ReadGroups []uint32 // gids whose members have the role reader
	ReadGroup  string   // one more such group, which the name service alone knows; "" = none
	// Document has the roles, users and groups of the cluster; nil = there are none.
	Document *cib.Document
	// Literal judges a change by the objects that it names alone, as all nodes must do below feature level 4 when they
	// apply it. Otherwise its effects count, too: see effects.go.
	Literal bool
	// LiteralBundles leaves out what bundles give their containers, as all nodes must do below feature level 5.
	LiteralBundles bool
	// FirstValues sees only the first value of an option that is in several sets, as all nodes must do below feature level 5.
	FirstValues bool
	// Private tells which parameters agents take for passwords; nil = their names alone tell. Nodes that apply a change
	// leave it nil, since their agents may differ.
	Private cib.Private
}

// DeniedError refuses a request.
type DeniedError struct {
	Identity Identity
	Verb     Verb
	Object   Object
	// Detail says more where a rule for elements of the configuration refused; "" = no rule allows it.
	Detail string
}

// Error implements error.
func (e *DeniedError) Error() string {
	help := "do that"
	if v := infoOf(e.Verb); v != nil {
		help = v.Help
	}
	on := ""
	if len(e.Object) > 0 && e.Object[0] != "" {
		on = " " + e.Object[0]
	}
	text := fmt.Sprintf("%s may not %s (%s%s)", e.Identity.Name(), help, e.Verb, on)
	if e.Detail != "" {
		text += ": " + e.Detail
	}
	return text + ": ask the cluster's administrator, or run it as root"
}

// Authorize returns which rule lets id do verb to object, or a *DeniedError. With difference, which goes with ConfigWrite, it
// answers for all that a change really makes of the configuration, whatever the change says of itself.
func (p *Policy) Authorize(id Identity, verb Verb, object Object, difference *Difference) (rule string, err error) {
	switch {
	case id.Nobody():
		return "", &DeniedError{Identity: id, Verb: verb, Object: object, Detail: NobodyHelp}
	case infoOf(verb) == nil:
		return "", &DeniedError{Identity: id, Verb: verb, Object: object}
	case p.Admin(id):
		return "root may do everything", nil
	case difference != nil:
		return p.judge(id, difference)
	}
	for _, g := range p.Grants(id) {
		if g.covers(verb, object) {
			return g.String(), nil
		}
	}
	return "", &DeniedError{Identity: id, Verb: verb, Object: object}
}

// Admin reports whether id may do everything.
func (p *Policy) Admin(id Identity) bool {
	return id.Certificate == "" && (id.Owner || slices.Contains(p.Admins, id.UID))
}

// Acts reports whether id may change anything at all.
func (p *Policy) Acts(id Identity) bool {
	if id.UID == overflowID {
		return false
	}
	return p.Admin(id) || slices.ContainsFunc(p.Grants(id), func(g Grant) bool { return !strings.HasSuffix(string(g.Verb), ":read") }) || len(p.permissions(id)) > 0
}

// Sees reports whether id may see all passwords and keys that stand in the configuration: who writes all of it does.
func (p *Policy) Sees(id Identity) bool {
	return p.Admin(id) || allowed(p.Grants(id), Need{Verb: ConfigWrite})
}

// Writes returns a test for the objects that id may write, by kind and id as cib.Objects names them; nil = he may
// write none. He sees the passwords in them.
func (p *Policy) Writes(id Identity) func(kind, id string) bool {
	grants := slices.DeleteFunc(p.Grants(id), func(g Grant) bool { return !match(string(g.Verb), string(ConfigWrite)) })
	if len(grants) == 0 {
		return nil
	}
	return func(kind, name string) bool {
		if kind != cib.KindResource {
			name = kind + ":" + name
		}
		return allowed(grants, Need{ConfigWrite, Object{name}})
	}
}

// Reads reports whether permissions let id read a part of the configuration, or nothing yet.
func (p *Policy) Reads(id Identity) bool { return len(p.permissions(id)) > 0 }

// Grant is one right that somebody has.
type Grant struct {
	Verb Verb   // one of Verbs, or a pattern of them
	On   string // pattern of names; "" = all
	Role string
	To   string // through what: "user joe", "group ops"
}

// String names the rule: "role operator of group ops".
func (g Grant) String() string {
	text := "role " + g.Role + " of " + g.To
	if g.On != "" {
		text += " on " + g.On
	}
	return text
}

func (g *Grant) covers(verb Verb, object Object) bool {
	if !match(string(g.Verb), string(verb)) || verb == ClusterInit {
		return false
	}
	return g.On == "" || g.On == "*" || slices.ContainsFunc(object, func(name string) bool {
		// A pattern of resources says nothing of nodes that are called alike.
		return strings.Contains(g.On, ":") == strings.Contains(name, ":") && match(g.On, name)
	})
}

// match reports whether text matches a pattern in which * stands for any text.
func match(pattern, text string) bool {
	first, rest, star := strings.Cut(pattern, "*")
	if !star {
		return pattern == text
	}
	text, ok := strings.CutPrefix(text, first)
	if !ok {
		return false
	}
	parts := strings.Split(rest, "*")
	for _, part := range parts[:len(parts)-1] {
		_, after, found := strings.Cut(text, part)
		if !found {
			return false
		}
		text = after
	}
	return strings.HasSuffix(text, parts[len(parts)-1])
}

// Grants lists what id may do by its roles, in the order in which rules are looked at. Root needs none.
func (p *Policy) Grants(id Identity) (out []Grant) {
	if id.UID == overflowID {
		return nil
	}
	if slices.Contains(p.ReadGroups, id.GID) || slices.ContainsFunc(id.Groups, func(g uint32) bool { return slices.Contains(p.ReadGroups, g) }) ||
		p.ReadGroup != "" && slices.Contains(id.GroupNames, p.ReadGroup) {
		out = shipped("reader", "", "read-group", out)
	}
	p.eachRole(id, func(role, to string, own *cib.ACLRole) {
		if own == nil {
			out = shipped(role, "", to, out)
			return
		}
		for _, r := range own.Rights {
			if slices.Contains(cib.ShippedRoles, r.Verb) {
				before := len(out)
				out = shipped(r.Verb, r.On, to, out)
				for i := before; i < len(out); i++ {
					out[i].Role = role
				}
				continue
			}
			out = append(out, Grant{Verb: Verb(r.Verb), On: r.On, Role: role, To: to})
			for _, verb := range shownFor(Verb(r.Verb)) {
				out = append(out, Grant{Verb: verb, Role: role, To: to})
			}
		}
	})
	return out
}

// eachRole calls f for each role that id has, through what it has it, and the definition in the configuration; nil = shipped.
func (p *Policy) eachRole(id Identity, f func(role, to string, own *cib.ACLRole)) {
	if p.Document == nil {
		return
	}
	c := &p.Document.Config
	each := func(what string, list []cib.ACLTarget, has func(name string) bool) {
		for i := range list {
			t := &list[i]
			name := TargetName(t)
			if name == "" || !has(name) {
				continue
			}
			for _, role := range t.Roles {
				at := slices.IndexFunc(c.Roles, func(r cib.ACLRole) bool { return r.ID == role })
				if at >= 0 {
					f(role, what+" "+name, &c.Roles[at])
				} else {
					f(role, what+" "+name, nil)
				}
			}
		}
	}
	each("user", c.Targets, func(name string) bool { return name == id.User })
	each("group", c.Groups, func(name string) bool { return slices.Contains(id.GroupNames, name) })
}

// Holders lists the users and groups whose roles let them do verb to object: "joe", "group ops". Root may do everything, too.
func Holders(doc *cib.Document, verb Verb, object Object) (out []string) {
	p := Policy{Document: doc}
	held := func(id Identity) bool {
		return slices.ContainsFunc(p.Grants(id), func(g Grant) bool { return g.covers(verb, object) })
	}
	for i := range doc.Config.Targets {
		if name := TargetName(&doc.Config.Targets[i]); name != Nobody && held(Identity{User: name}) {
			out = append(out, name)
		}
	}
	for i := range doc.Config.Groups {
		if name := TargetName(&doc.Config.Groups[i]); held(Identity{GroupNames: []string{name}}) {
			out = append(out, "group "+name)
		}
	}
	return out
}

// TargetName is the name of the user or group that a target gives roles to.
func TargetName(t *cib.ACLTarget) string {
	if t.Name != "" {
		return t.Name
	}
	return t.ID
}

// Secured reports whether somebody beside root may change who may do what.
func Secured(doc *cib.Document) bool { return len(Holders(doc, ACLWrite, nil)) > 0 }
