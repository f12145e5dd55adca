package command

import (
	"bytes"
	"fmt"
	"slices"
)

// maxAccess bounds the certificates of clients on other machines: they are part of every snapshot.
const maxAccess = 1000

// Access is a certificate with which a client on another machine is let in.
type Access struct {
	ID      string `cbor:"1,keyasint"` // serial number
	Name    string `cbor:"2,keyasint"` // the user whose roles it has
	Key     []byte `cbor:"3,keyasint"` // SHA-256 of the public key
	Expires int64  `cbor:"4,keyasint"` // seconds since 1970, as the next
	Issued  int64  `cbor:"5,keyasint"`
	By      string `cbor:"6,keyasint,omitempty"` // who had it issued
	// Authority is the AuthorityID of the one that signed when the certificate was added. It is empty for older certificates.
	Authority string `cbor:"7,keyasint,omitempty" level:"5"`
}

// AccessDrop revokes certificates: the one with that id, or all of that name.
type AccessDrop struct {
	Of string `cbor:"1,keyasint"`
}

// Admits reports whether a certificate that a client showed is one that lets in.
func (s *State) Admits(id, name string, key []byte) bool {
	return slices.ContainsFunc(s.Access, func(a Access) bool { return a.ID == id && a.Name == name && bytes.Equal(a.Key, key) })
}

func (n *State) accessAdd(a Access, timeMS int64) error {
	if a.ID == "" || a.Name == "" || len(a.Key) == 0 {
		return fmt.Errorf("the certificate of a client needs an id, a name and a key")
	}
	list := slices.DeleteFunc(slices.Clone(n.Access), func(x Access) bool { return timeMS/1000 > x.Expires || x.ID == a.ID })
	if len(list) >= maxAccess {
		return fmt.Errorf("%d certificates of clients are valid already; revoke some", maxAccess)
	}
	if n.Feature >= Level5 && len(n.CAs) > 0 {
		a.Authority = AuthorityID(n.CAs[0])
	}
	n.Access = append(list, a)
	return nil
}

func (n *State) accessDrop(of string) error {
	list := slices.DeleteFunc(slices.Clone(n.Access), func(x Access) bool { return x.ID == of || x.Name == of })
	if len(list) == len(n.Access) {
		return fmt.Errorf("no valid certificate has the id or name %q", of)
	}
	n.Access = list
	return nil
}
