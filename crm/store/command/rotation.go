package command

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// KeyRotate asks all nodes for new keys of their connections and new certificates.
type KeyRotate struct {
	Authority bool `cbor:"1,keyasint,omitempty"` // by a new certificate authority
	// Force accepts that offline members, which have not followed the last new authority, are locked out.
	Force bool `cbor:"2,keyasint,omitempty" level:"5"`
}

// Authority makes another certificate authority the cluster's. The one before stays trusted until the next comes, for nodes that are off.
type Authority struct {
	Rotation    uint64 `cbor:"1,keyasint"` // index of the entry that asked for it
	Certificate []byte `cbor:"2,keyasint"` // DER
	Cross       []byte `cbor:"3,keyasint"` // the same, signed by the one before
}

// Rotation is a wish for new keys. Rotations are ordered by their indexes, and never by a time, since clocks may have been wrong.
type Rotation struct {
	Index uint64 `cbor:"1,keyasint"` // of its entry
	Time  int64  `cbor:"2,keyasint"` // milliseconds since 1970
	// Authority says that a new certificate authority is still to be made.
	Authority bool `cbor:"3,keyasint,omitempty"`
}

// Renewal says which rotation a member has followed.
type Renewal struct {
	Rotation  uint64 `cbor:"1,keyasint"` // its index
	Authority string `cbor:"2,keyasint"` // the AuthorityID of the one that signed the member's certificates
}

// AuthorityID names a certificate authority by its certificate.
func AuthorityID(der []byte) string {
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:16])
}

// Unrenewed names the members that have not reported new certificates since the newest rotation. Below feature level 5 none report.
func (s *State) Unrenewed() (names []string) {
	for i := range s.Members {
		if m := &s.Members[i]; s.Feature >= Level5 && s.Rotation != nil && !m.Removed && m.Renewal.Rotation < s.Rotation.Index {
			names = append(names, m.Name)
		}
	}
	return names
}

// checkRollover refuses a new authority while members depend on the one before the present one, which would be trusted no longer.
func (n *State) checkRollover(force bool) error {
	if n.Feature < Level5 || n.Rotation == nil || len(n.CAs) < 2 {
		return nil
	}
	var online, offline []string
	newest := AuthorityID(n.CAs[0])
	for i := range n.Members {
		switch m := &n.Members[i]; {
		case m.Removed || m.Renewal.Authority == newest:
		case m.Online:
			online = append(online, m.Name)
		default:
			offline = append(offline, m.Name)
		}
	}
	const unfinished = "the last change of the certificate authority has not reached %s, which another one would lock out: "
	switch {
	case len(online) > 0:
		return fmt.Errorf(unfinished+"wait until crm key status shows that it has", strings.Join(online, ", "))
	case len(offline) > 0 && !force:
		return fmt.Errorf(unfinished+"start it or remove it first, or accept with crm -F that it has to join anew", strings.Join(offline, ", "))
	}
	return nil
}

func (n *State) keyRotate(r *KeyRotate, timeMS int64, out *Outcome) error {
	if n.Rotation != nil && n.Rotation.Authority {
		return errors.New("a new certificate authority is being made already")
	}
	if r.Authority {
		if err := n.checkRollover(r.Force); err != nil {
			return err
		}
	}
	for i := range n.Tokens {
		if t := &n.Tokens[i]; r.Authority && t.Used == "" && timeMS/1000 <= t.Expires {
			return fmt.Errorf("the join token %s is open, and holds the present certificate authority: revoke it, or wait until it has expired", t.ID)
		}
	}
	n.Rotation = &Rotation{Index: n.Index, Time: timeMS, Authority: r.Authority}
	out.MembersChanged = true // the nodes look at their keys
	return nil
}

func (n *State) authority(a *Authority, out *Outcome) error {
	if r := n.Rotation; r == nil || !r.Authority || r.Index != a.Rotation {
		return errors.New("no new certificate authority is wanted")
	}
	if len(a.Certificate) == 0 || len(a.Cross) == 0 {
		return errors.New("the new certificate authority has no certificate")
	}
	r := *n.Rotation
	r.Authority = false
	n.Rotation = &r
	n.CAs = [][]byte{a.Certificate, a.Cross, n.CAs[0]}
	out.MembersChanged = true
	return nil
}
