// Package web serves one page for the whole cluster, and its metrics. It is a client of the daemon like crm, with the rights of who
// started it; it keeps nothing and decides nothing.
//
// Who opens the page has a link from the terminal in which "crm web" runs. It is good once and becomes a session cookie. Requests that change
// something need that cookie, a header that no form of another site can send, and the page's own origin; requests for another
// host name than the one listened on are refused, so that no name that somebody points here reaches the page.
//
// What it shows and does is the work of crm/admin, as for the shell and the API.
package web

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"embed"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
)

//go:embed page
var page embed.FS

// DefaultListen is the address without --listen: loopback, with the port that people know from Hawk.
const DefaultListen = "127.0.0.1:7630"

// Bounds of the server.
const (
	maxBody     = 8 << 20 // a definition of 5,000 resources fits several times
	maxSessions = 64
	sessionTime = 12 * time.Hour
	linkTime    = 10 * time.Minute
)

// Daemon is the one that is asked.
type Daemon struct {
	Client *client.Client
	Remote bool // on another machine, of which the files here say nothing
}

// Config says how to serve.
type Config struct {
	Daemon  Daemon
	Listen  string // "" = DefaultListen
	Cert    string // certificate and key in PEM; needed for addresses that are not loopback
	Key     string
	Metrics bool // serve /metrics to whoever can connect
	Out     io.Writer
	In      io.Reader // each line on it is a wish for one more link; nil = nobody is there to wish

	// MetricsOnly serves /metrics and no page. It also starts while the daemon is down, which the metrics then report.
	MetricsOnly bool
}

// Server is one page server.
type Server struct {
	cfg    Config
	client *client.Client
	secure bool
	views  *views

	mu       sync.Mutex
	links    map[string]time.Time // one-time tokens, until when
	sessions map[string]time.Time
}

// Run serves until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	if cfg.Listen == "" {
		cfg.Listen = DefaultListen
	}
	host, _, err := net.SplitHostPort(cfg.Listen)
	if err != nil {
		return fmt.Errorf("--listen %q: want ADDRESS:PORT: %w", cfg.Listen, err)
	}
	loopback := host == "localhost"
	if a, err := netip.ParseAddr(host); err == nil {
		loopback = a.IsLoopback()
	}
	s := &Server{cfg: cfg, client: cfg.Daemon.Client, secure: cfg.Cert != "", links: map[string]time.Time{}, sessions: map[string]time.Time{}}
	if !loopback && !s.secure {
		return fmt.Errorf("%s can be reached from other machines: give a certificate (--cert FILE --key FILE), or listen on %s and come by an ssh tunnel", cfg.Listen, DefaultListen)
	}
	if _, err := s.client.Local(ctx); err != nil && !cfg.MetricsOnly {
		return err
	}
	l, err := net.Listen("tcp", cfg.Listen)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("%s is in use, perhaps by another \"crm web\": end that, or choose another port with --listen", cfg.Listen)
	}
	if err != nil {
		return err
	}
	if s.secure {
		cert, err := tls.LoadX509KeyPair(cfg.Cert, cfg.Key)
		if err != nil {
			l.Close()
			return err
		}
		l = tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"}})
	}
	s.views = newViews(s.client)
	scheme := "http"
	if s.secure {
		scheme = "https"
	}
	if cfg.MetricsOnly {
		fmt.Fprintf(cfg.Out, "Serving %s://%s/metrics\n", scheme, l.Addr())
	} else {
		s.printLinks(scheme, l)
	}
	srv := &http.Server{Handler: s.Handler(), ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 32 << 10, BaseContext: func(net.Listener) context.Context { return ctx }}
	stop := context.AfterFunc(ctx, func() { srv.Close() })
	defer stop()
	if err := srv.Serve(l); err != nil && !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// printLinks prints the first link, and another for each line of input.
func (s *Server) printLinks(scheme string, l net.Listener) {
	cfg := s.cfg
	fmt.Fprintf(cfg.Out, "Open this link, which is good once and carries your rights:\n\n  %s://%s/login?link=%s\n\n", scheme, l.Addr(), s.newLink())
	if cfg.In != nil {
		fmt.Fprint(cfg.Out, "Enter gives a link for one more browser. ")
		go func() {
			for lines := bufio.NewScanner(cfg.In); lines.Scan(); {
				fmt.Fprintf(cfg.Out, "\n  %s://%s/login?link=%s\n\n", scheme, l.Addr(), s.newLink())
			}
		}()
	}
	fmt.Fprintln(cfg.Out, "Ctrl-C ends it.")
}

func random() string {
	b := make([]byte, 16)
	if _, err := rand.Read(b); err != nil {
		panic(err) // the kernel always has some
	}
	return hex.EncodeToString(b)
}

func (s *Server) newLink() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	link := random()
	s.links[link] = time.Now().Add(linkTime)
	return link
}

// take uses up a link and returns a session for it; "" = it is no good.
func (s *Server) take(link string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	until, ok := s.links[link]
	delete(s.links, link)
	if !ok || time.Now().After(until) {
		return ""
	}
	for id, until := range s.sessions {
		if time.Now().After(until) || len(s.sessions) >= maxSessions {
			delete(s.sessions, id)
		}
	}
	id := random()
	s.sessions[id] = time.Now().Add(sessionTime)
	return id
}

// cookieName has the port in it: browsers give a cookie to all servers of a host.
func cookieName(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	return "quorate" + port
}

func (s *Server) known(r *http.Request) bool {
	c, err := r.Cookie(cookieName(r))
	if err != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, until := range s.sessions {
		if subtle.ConstantTimeCompare([]byte(id), []byte(c.Value)) == 1 && time.Now().Before(until) {
			return true
		}
	}
	return false
}

// hostAllowed refuses names that merely resolve to this address.
func (s *Server) hostAllowed(host string) bool {
	name, _, err := net.SplitHostPort(host)
	if err != nil {
		name = host
	}
	if _, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil || name == "localhost" {
		return true
	}
	return s.secure // the certificate says which names are right
}

// pagePaths are the URLs of the page's views. page.js has the same list.
var pagePaths = []string{"/status", "/service/{id}", "/node/{name}", "/history", "/history/{decision}", "/incidents", "/incidents/{id}",
	"/configuration", "/configuration/add"}

// Handler answers requests.
func (s *Server) Handler() http.Handler {
	files, err := fs.Sub(page, "page")
	if err != nil {
		panic(err)
	}
	mux := http.NewServeMux()
	static := staticFiles(files)
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		defer s.views.join()()
		static.ServeHTTP(w, r)
	})
	for _, path := range pagePaths {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			defer s.views.join()()
			http.ServeFileFS(w, r, files, "index.html")
		})
	}
	mux.HandleFunc("GET /api/incident/export", s.exportIncident)
	mux.HandleFunc("GET /api/events", s.views.stream)
	for path, f := range map[string]func(*http.Request) (any, error){
		"GET /api/view": s.views.now, "GET /api/why": s.why, "GET /api/history": s.history, "GET /api/then": s.then, "GET /api/definition": s.definition,
		"POST /api/plan": s.plan, "POST /api/do": s.do, "POST /api/definition/plan": s.planDefinition, "POST /api/definition/apply": s.applyDefinition,
		"GET /api/details": s.details, "GET /api/service": s.service, "GET /api/links": s.networkLinks, "GET /api/upkeep": s.upkeep,
		"GET /api/incidents": s.incidents, "GET /api/incident": s.incident,
		"GET /api/catalog": s.catalog, "GET /api/agent": s.agent, "POST /api/definition/add": s.addService,
	} {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { answer(w, r, f) })
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-store")
		switch {
		case !s.hostAllowed(r.Host):
			http.Error(w, "this host name is not this server's", http.StatusMisdirectedRequest)
		case r.URL.Path == "/metrics" && (s.cfg.Metrics || s.cfg.MetricsOnly):
			s.metrics(w, r)
		case s.cfg.MetricsOnly:
			http.Error(w, "only /metrics is served here", http.StatusNotFound)
		case r.URL.Path == "/login":
			id := s.take(r.URL.Query().Get("link"))
			if id == "" {
				http.Error(w, "This link was used already, or is older than ten minutes. Press Enter where \"crm web\" runs, or start it again, for a new one.", http.StatusForbidden)
				return
			}
			http.SetCookie(w, &http.Cookie{Name: cookieName(r), Value: id, Path: "/", HttpOnly: true, Secure: s.secure, SameSite: http.SameSiteStrictMode, MaxAge: int(sessionTime.Seconds())})
			// Not a redirect: a browser that came from elsewhere would not send a strict cookie along.
			h.Set("Content-Type", "text/html; charset=utf-8")
			_, _ = io.WriteString(w, "<!doctype html><meta http-equiv=refresh content=\"0;url=/\"><link rel=icon href=data:,><title>Quorate</title><a href=\"/\">Continue</a>")
		case !s.known(r):
			http.Error(w, "Open the link that \"crm web\" printed.", http.StatusUnauthorized)
		case r.Method != http.MethodGet && (r.Header.Get("X-Quorate") != "1" || !sameOrigin(r)):
			http.Error(w, "this request does not come from the page", http.StatusForbidden)
		default:
			r.Body = http.MaxBytesReader(w, r.Body, maxBody)
			mux.ServeHTTP(w, r)
		}
	})
}

func sameOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if origin == "" {
		return true // not a browser; the header and the cookie were right
	}
	u, err := url.Parse(origin)
	return err == nil && u.Host == r.Host
}

// describe is an error with what to do next.
func describe(err error) string {
	hint := ""
	if e, ok := errors.AsType[*admin.Error](err); ok {
		hint = e.Hint
	} else if e, ok := errors.AsType[*client.Error](err); ok && e.Reply.Code != api.CodeRefused {
		hint = e.Reply.Hint
	}
	text := err.Error()
	if list, ok := errors.AsType[*admin.List](err); ok {
		text = errors.Join(list.Errors...).Error() // a line for each
	}
	if hint == "" {
		return text
	}
	return text + "\nHint: " + hint
}

func answer(w http.ResponseWriter, r *http.Request, f func(*http.Request) (any, error)) {
	v, err := f(r)
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		v = map[string]string{"error": describe(err)}
	}
	if raw, ok := v.([]byte); ok {
		w.Write(raw)
		return
	}
	json.NewEncoder(w).Encode(v)
}
