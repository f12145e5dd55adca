package authority

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/keyring"
)

// The CA of a cluster is replaced in these steps, each of which a round does when the one before shows in the replicated state:
// a voter that has the key makes a new CA, signs it with the old one, and hands it to the other voters; the cluster agrees on it, and all trust both; the voters
// take its key into use; each node gets new certificates. Connections go on all the time.

// Files of a CA that the cluster has not agreed on yet: its key, and its two certificates.
const (
	fileNextKey = "ca-next.key"
	fileNext    = "ca-next.crt"
)

// newest reports whether the CA whose key this node has is the cluster's newest.
func (a *Authority) newest() bool {
	return a.ca != nil && (len(a.known.CAs) == 0 || bytes.Equal(a.ca.Certificate(), a.known.CAs[0]))
}

// Signer returns the CA that has signed this node's certificates.
func (a *Authority) Signer() [][]byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	own, _, err := a.id.Signers()
	if err != nil {
		return nil
	}
	return [][]byte{own}
}

// signedByNewest reports whether the certificates of a node are from the cluster's newest CA.
func (a *Authority) signedByNewest(id *keyring.Node) bool {
	own, _, err := id.Signers()
	return err == nil && (len(a.known.CAs) == 0 || bytes.Equal(own, a.known.CAs[0]))
}

// outdated reports whether the cluster has wished for newer certificates than this node has. Where the cluster keeps no record
// of that, each process renews them once.
func (a *Authority) outdated() bool {
	r := a.known.Rotation
	if r == nil || r.Authority {
		return false // first comes the new CA
	}
	return !a.signedByNewest(&a.id) || max(a.renewed, a.known.Renewal.Rotation) < r.Index
}

// confirm reports the newest rotation that this node has followed, until the cluster has recorded it.
func (a *Authority) confirm() {
	if !a.known.Records || a.renewed <= a.known.Renewal.Rotation {
		return
	}
	if own, _, err := a.id.Signers(); err == nil {
		a.report(command.Renewal{Rotation: a.renewed, Authority: command.AuthorityID(own)})
	}
}

// issueTime is the time from which new certificates of members are valid. A CA that was made while the clock was ahead is not
// valid yet; a rotation has to finish all the same, so that the next one can replace that CA.
func (a *Authority) issueTime(now time.Time) time.Time {
	if cert, err := x509.ParseCertificate(a.ca.Certificate()); err == nil && a.known.Rotation != nil && now.Before(cert.NotBefore) {
		return cert.NotBefore
	}
	return now
}

// follow trusts the CAs that the cluster trusts, and takes the key of the newest into use if it is on this node's disk.
func (a *Authority) follow(p Peers) {
	if len(p.CAs) == 0 {
		return
	}
	if !slices.EqualFunc(p.CAs, a.id.CAs, bytes.Equal) {
		next := a.id
		next.CAs = slices.Clone(p.CAs)
		if err := next.Check(); err != nil { // it was off during two rotations: it keeps what it has, and asks for new ones
			a.log.Warn("the cluster has other CAs than this node", "error", err)
		} else if err := a.keys.SaveNode(&next); err != nil {
			a.log.Error("save the CAs of the cluster", "error", err)
		} else {
			a.id = next
			a.show(&next)
		}
	}
	if a.newest() || !slices.ContainsFunc(a.id.CAs, func(der []byte) bool { return bytes.Equal(der, p.CAs[0]) }) {
		return
	}
	key, err := a.keys.ReadKey(fileNextKey)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		a.log.Error("read the key of the new CA", "error", err)
		return
	}
	ca, err := keyring.ParseCA(p.CAs[0], key)
	if err != nil {
		return // of a CA that the cluster did not choose
	}
	if err := a.adopt(ca); err != nil {
		a.log.Error("save the key of the new CA", "error", err)
		return
	}
	a.log.Info("the cluster has a new CA")
	a.note("key-received", map[string]any{"key": "ca"})
}

// adopt takes the key of a CA into use. What was made or sent for another one is of no use any more.
func (a *Authority) adopt(ca *keyring.CA) error {
	if err := a.keys.SaveCA(ca); err != nil {
		return err
	}
	a.ca = ca
	clear(a.has)
	for _, name := range []string{fileNextKey, fileNext} {
		if err := a.keys.Remove(name); err != nil {
			return err
		}
	}
	return nil
}

// replace makes the new CA that was asked for, if it is on this node to do so.
func (a *Authority) replace(now time.Time, p Peers) {
	lost := a.ca == nil && a.wants(now)
	if p.Rotation == nil || !p.Rotation.Authority || !a.newest() && !lost {
		return
	}
	for _, id := range p.Voters {
		if id < a.self && (a.has[id] || lost) && slices.Contains(p.Connected, id) {
			return // the voter with the lowest number does
		}
	}
	if a.offered == p.Rotation.Index && now.Sub(a.proposed).Abs() < RoundTime/2 {
		return // the cluster was told just now
	}
	a.offered, a.proposed = p.Rotation.Index, now
	next, err := a.made(now)
	if err != nil {
		a.log.Error("make a new CA", "error", err)
		return
	}
	key, err := a.keys.ReadKey(fileNextKey)
	if err != nil {
		a.log.Error("make a new CA", "error", err)
		return
	}
	data, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		a.log.Error("make a new CA", "error", err)
		return
	}
	for _, id := range p.Voters {
		if id != a.self && slices.Contains(p.Connected, id) {
			a.tell(id, &notice{Kind: peer.KindNext, Certificate: next[0], Key: data})
		}
	}
	clear(data)
	a.propose(&command.Authority{Rotation: p.Rotation.Index, Certificate: next[0], Cross: next[1]})
}

// made returns the certificates of the next CA, which is made once and kept: an earlier round may have told the cluster of it.
func (a *Authority) made(now time.Time) ([][]byte, error) {
	if list, err := a.keys.ReadCertificates(fileNext); err == nil && len(list) == 2 {
		if key, err := a.keys.ReadKey(fileNextKey); err == nil {
			if _, err := keyring.ParseCA(list[0], key); err == nil {
				return list, nil
			}
		}
	}
	ca, err := keyring.NewCA(a.id.Cluster, now, rand.Reader)
	if err != nil {
		return nil, err
	}
	cross := ca.Certificate() // where the key of the old one is lost, only those hear of the new one that are there
	if a.ca != nil {
		if cross, err = a.ca.CrossSign(ca.Certificate(), now, rand.Reader); err != nil {
			return nil, err
		}
	}
	list := [][]byte{ca.Certificate(), cross}
	pin := ca.Pin()
	a.note("authority-made", map[string]any{"pin": hex.EncodeToString(pin[:])})
	if err := a.keys.WriteKey(fileNextKey, ca.Key()); err != nil {
		return nil, err
	}
	return list, a.keys.WriteCertificates(fileNext, list...)
}

// keep stores the key of a CA that the cluster may choose.
func (a *Authority) keep(n *notice) error {
	parsed, err := x509.ParsePKCS8PrivateKey(n.Key)
	clear(n.Key)
	key, ok := parsed.(*ecdsa.PrivateKey)
	if err != nil || !ok {
		return errors.New("the key of a new CA that a member sent is not readable")
	}
	if _, err := keyring.ParseCA(n.Certificate, key); err != nil {
		return err
	}
	if _, err := a.keys.ReadCertificates(fileNext); err == nil {
		return nil // this node has made one, too, and the cluster may choose that
	}
	return a.keys.WriteKey(fileNextKey, key)
}
