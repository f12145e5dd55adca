package arbiter

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/base/lockfile"
	"github.com/quorate/quorate/membership/tiebreak"
)

// connectionTime bounds a handshake, a request and a reply each.
const connectionTime = 5 * time.Second

// Server is an arbiter.
type Server struct {
	folder Folder
	log    *log.Logger
	lock   *lockfile.Lock
	own    tls.Certificate

	mu    sync.Mutex
	turns map[string]*sync.Mutex // by the name of an admitted cluster, so that clusters do not wait for each other
}

// Open takes a folder for one arbiter, and makes its key at the first start. Claims and failures go to the logger.
func Open(folder Folder, logger *log.Logger) (*Server, error) {
	if err := os.MkdirAll(string(folder), 0o700); err != nil {
		return nil, err
	}
	lock, err := lockfile.Take(folder.path("lock"))
	if err != nil {
		return nil, err
	}
	s := &Server{folder: folder, log: logger, lock: lock, turns: map[string]*sync.Mutex{}}
	key, err := folder.key(true)
	if err == nil {
		s.own, err = certificate(key, "arbiter")
	}
	if err != nil {
		return nil, errors.Join(err, lock.Release())
	}
	return s, nil
}

// Serve answers clients until ctx ends. Then it closes the listener and gives up the folder.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+claimPath, s.answer)
	server := &http.Server{Handler: mux, ReadTimeout: connectionTime, WriteTimeout: connectionTime, MaxHeaderBytes: maxMessage,
		ErrorLog: log.New(io.Discard, "", 0)} // each port scan would leave a line
	server.SetKeepAlivesEnabled(false)
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	err := server.Serve(tls.NewListener(l, &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{s.own},
		ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true}))
	if ctx.Err() != nil {
		err = nil
	}
	// The next arbiter must not begin while a request of this one may still write.
	return errors.Join(err, server.Shutdown(context.WithoutCancel(ctx)), s.lock.Release())
}

func (s *Server) answer(w http.ResponseWriter, r *http.Request) {
	holder, err := s.claim(r.TLS.PeerCertificates[0], http.MaxBytesReader(w, r.Body, maxMessage))
	out := reply{Holder: holder}
	if err != nil {
		out.Error = err.Error()
		w.WriteHeader(http.StatusForbidden)
	}
	_ = json.NewEncoder(w).Encode(out) // a client without an answer asks again
}

var errNotAdmitted = errors.New("the token is not admitted, or was revoked")

// claim carries out the request of the client that has proved the key of a certificate.
func (s *Server) claim(client *x509.Certificate, body io.Reader) (string, error) {
	name := client.Subject.CommonName
	if !validName.MatchString(name) {
		return "", errNotAdmitted
	}
	key, err := s.folder.admitted(name)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !key.Equal(client.PublicKey) {
		return "", errNotAdmitted
	}
	if err != nil {
		return "", s.failed(name, err)
	}
	var req request
	if err := json.NewDecoder(body).Decode(&req); err != nil {
		return "", fmt.Errorf("read the request: %w", err)
	}
	if err := tiebreak.Check(req.Key, req.Holder); err != nil {
		return "", err
	}
	return s.decide(name, key, &req)
}

func (s *Server) decide(name string, key ed25519.PublicKey, req *request) (string, error) {
	turn := s.turn(name)
	turn.Lock()
	defer turn.Unlock()
	record, err := s.folder.record(key)
	if err != nil {
		return "", s.failed(name, err)
	}
	// Revoke may have removed the record since the key was looked up. Its absence must not count as a free claim.
	if now, err := s.folder.admitted(name); err != nil || !now.Equal(key) {
		return "", errNotAdmitted
	}
	if record.Cluster != "" && record.Cluster != req.Key.Cluster {
		return "", fmt.Errorf("another cluster uses the token of %s: admit this one under a name of its own", name)
	}
	record.Cluster, record.Seen = req.Key.Cluster, time.Now().UTC().Truncate(time.Second)
	claim := &record.Claim
	if req.Key.Trial {
		claim = &record.Trial
	}
	holder := claim.take(req.Key, req.Holder)
	// It is written for a read too: what was read may come from a write that has failed before it was durable.
	if err := s.folder.store(key, &record); err != nil {
		return "", s.failed(name, err)
	}
	if req.Holder != "" && !req.Key.Trial {
		s.log.Printf("cluster %s, round %d: %q claims, and %q stands", name, req.Key.Round, req.Holder, holder)
	}
	return holder, nil
}

func (s *Server) turn(name string) *sync.Mutex {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.turns[name] == nil {
		s.turns[name] = new(sync.Mutex)
	}
	return s.turns[name]
}

// failed logs an error of the folder, and returns what the client is told.
func (s *Server) failed(name string, err error) error {
	s.log.Printf("cluster %s: %v", name, err)
	return errors.New("it cannot read or write its files; its log has the reason")
}
