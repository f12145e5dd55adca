package server

import (
	"crypto/x509"
	"net/http"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/keyring"
)

func viewCertificate(a *command.Access) api.Certificate {
	return api.Certificate{ID: a.ID, Name: a.Name, By: a.By, Issued: time.Unix(a.Issued, 0).UTC(), Expires: time.Unix(a.Expires, 0).UTC()}
}

// renewal says whether a certificate must be renewed. After a rotation the cluster has the newest authority first and the one
// before it last. Of a certificate from before feature level 5 only the time is known.
func renewal(ders [][]byte, a *command.Access) string {
	cas, err := keyring.ParseCAs(ders)
	if err != nil || len(cas) < 2 {
		return ""
	}
	signed := func(ca *x509.Certificate) bool {
		if a.Authority != "" {
			return a.Authority == command.AuthorityID(ca.Raw)
		}
		// A certificate from the very second of a rotation counts as one from before it.
		issued, made := time.Unix(a.Issued, 0), keyring.IssuedAt(ca)
		return issued.After(made) || ca != cas[0] && issued.Equal(made)
	}
	switch {
	case signed(cas[0]):
		return ""
	case signed(cas[len(cas)-1]):
		return "soon"
	}
	return "now"
}

func (s *Server) certificates(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	st, _, err := s.newest(r.Context())
	if err != nil {
		return err
	}
	list := []api.Certificate{}
	for i := range st.Access {
		if c := viewCertificate(&st.Access[i]); c.Expires.After(time.Now()) {
			c.Renew = renewal(st.CAs, &st.Access[i])
			list = append(list, c)
		}
	}
	return write(w, r, list)
}

func (s *Server) certify(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var o api.CertificateRequest
	if err := read(r, &o); err != nil {
		return err
	}
	text, a, err := s.cfg.Backend.Certify(o)
	if err != nil {
		return err
	}
	a.By = id.Name()
	if _, err := s.submit(r.Context(), id, &command.Entry{Kind: command.KindAccessAdd, AccessAdd: &a}); err != nil {
		return err
	}
	return write(w, r, api.CertificateReply{Certificate: viewCertificate(&a), PEM: text})
}

func (s *Server) revoke(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var o api.RevokeRequest
	if err := read(r, &o); err != nil {
		return err
	}
	index, err := s.submit(r.Context(), id, &command.Entry{Kind: command.KindAccessDrop, AccessDrop: &command.AccessDrop{Of: o.Of}})
	if err != nil {
		return err
	}
	return write(w, r, api.ProposeReply{Index: index})
}
