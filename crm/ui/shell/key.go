package shell

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

func keyLevel() *level {
	return &level{name: "key", help: "Keys of the cluster: what encrypts its connections, the certificates of its nodes, and the authority (CA) that signs them.", commands: []*row{
		{name: "rotate", args: "[--ca]", example: "crm key rotate --ca", help: "have all nodes make new keys for their connections and get new certificates, with --ca from a new authority; the cluster keeps running meanwhile", run: (*Shell).cmdKeyRotate},
		{name: "status", json: true, help: "show which authorities the cluster trusts, until when, and whether a rotation is under way", run: (*Shell).cmdKeyStatus},
	}}
}

func (s *Shell) cmdKeyRotate(c *call) error {
	rotate := &command.KeyRotate{}
	for _, a := range c.args {
		if a != "--ca" {
			return c.usage("%q is not known", a)
		}
		rotate.Authority = true
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	var clients []api.Certificate
	if rotate.Authority {
		st, err := s.liveState(c.ctx)
		if err != nil {
			return err
		}
		rotate.Force = s.opts.force && st.Feature >= command.Level5
		if clients, err = cl.Certificates(c.ctx); err != nil {
			s.warn("clients on other machines must renew their certificates, and cannot be listed: %v", explain(err))
		}
	}
	if _, err := cl.Propose(c.ctx, &command.Entry{Kind: command.KindKeyRotate, KeyRotate: rotate}); err != nil {
		return explain(err)
	}
	s.info("all nodes that are there have new keys within some minutes; \"crm key status\" shows it")
	if rotate.Authority {
		s.info("nodes that are off get theirs when they are back; until then the authority cannot be replaced once more")
	}
	for _, a := range clients {
		if a.Renew != "" {
			s.warn("%s is locked out with the certificate %s, which is two authorities old: crm access issue %[1]s", a.Name, a.ID)
			continue
		}
		s.warn("%s must renew the certificate %s: it works until %s, or until the authority is replaced once more; crm access issue %[1]s",
			a.Name, a.ID, a.Expires.Local().Format(time.DateOnly))
	}
	return nil
}

// authorityView is a CA that the cluster trusts.
type authorityView struct {
	Subject string    `json:"subject"`
	Since   time.Time `json:"since"`
	Until   time.Time `json:"until"`
	Newest  bool      `json:"newest"`
}

// keyView is what crm key status prints.
type keyView struct {
	Authorities []authorityView `json:"authorities"`
	Rotated     *time.Time      `json:"rotated,omitempty"` // when new keys were wished for last
	UnderWay    bool            `json:"under_way"`         // a new authority is still to come
	Waiting     []string        `json:"waiting,omitempty"` // members that have no new certificates yet
}

func (s *Shell) cmdKeyStatus(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	v := keyView{Authorities: []authorityView{}, Waiting: st.Unrenewed()}
	for i, der := range st.CAs {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return fmt.Errorf("a certificate of the cluster: %w", err)
		}
		if bytes.Equal(cert.RawIssuer, cert.RawSubject) { // the others vouch for one of these
			v.Authorities = append(v.Authorities, authorityView{Subject: cert.Subject.CommonName + " " + cert.Subject.SerialNumber, Since: cert.NotBefore, Until: cert.NotAfter, Newest: i == 0})
		}
	}
	if r := st.Rotation; r != nil {
		at := time.UnixMilli(r.Time).UTC()
		v.Rotated, v.UnderWay = &at, r.Authority
	}
	if c.json {
		return s.printJSON(v)
	}
	rows := [][]string{{"AUTHORITY", "FROM", "UNTIL", ""}}
	for _, a := range v.Authorities {
		use := "still trusted"
		if a.Newest {
			use = "signs"
		}
		rows = append(rows, []string{a.Subject, a.Since.Local().Format(time.DateOnly), a.Until.Local().Format(time.DateOnly), use})
	}
	s.table(rows)
	if v.Rotated != nil {
		s.printf("New keys were asked for on %s.\n", v.Rotated.Local().Format(time.DateTime))
	}
	if v.UnderWay {
		s.printf("A new authority is being made: a voter that has the key of the present one does, within a minute.\n")
	} else if len(v.Waiting) > 0 {
		s.printf("These nodes have no new certificates yet: %s.\n", admin.Some(v.Waiting))
	}
	if len(v.Authorities) > 0 && time.Now().Before(v.Authorities[0].Since) {
		s.warn("the authority that signs is not valid yet: correct the clock or, if that was wrong before, run crm key rotate --ca")
	}
	return nil
}
