package web

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api/client"
)

// The page carries the rights of who started it: nobody else may use it, and no other site may have it do something.
func TestHandler_Door(t *testing.T) {
	s := &Server{client: client.New("/nowhere"), links: map[string]time.Time{}, sessions: map[string]time.Time{}}
	s.views = newViews(s.client)
	h := s.Handler()
	ask := func(method, path string, change func(*http.Request)) *httptest.ResponseRecorder {
		r := httptest.NewRequest(method, "http://127.0.0.1:7630"+path, strings.NewReader(`{"do":"stop","on":"web"}`))
		if change != nil {
			change(r)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w
	}
	link := s.newLink()
	first := ask("GET", "/login?link="+link, nil)
	if first.Code != http.StatusOK || len(first.Result().Cookies()) != 1 {
		t.Fatalf("login = %d, %v", first.Code, first.Result().Cookies())
	}
	cookie := first.Result().Cookies()[0]
	with := func(more func(*http.Request)) func(*http.Request) {
		return func(r *http.Request) {
			r.AddCookie(cookie)
			if more != nil {
				more(r)
			}
		}
	}
	fromPage := func(r *http.Request) { r.Header.Set("X-Quorate", "1"); r.Header.Set("Origin", "http://127.0.0.1:7630") }
	for _, tc := range []struct {
		name, method, path string
		change             func(*http.Request)
		want               int
	}{
		{"the link again", "GET", "/login?link=" + link, nil, http.StatusForbidden},
		{"no link", "GET", "/login?link=", nil, http.StatusForbidden},
		{"no session", "GET", "/", nil, http.StatusUnauthorized},
		{"no session, data", "GET", "/api/view", nil, http.StatusUnauthorized},
		{"another cookie", "GET", "/", func(r *http.Request) { r.AddCookie(&http.Cookie{Name: "quorate", Value: "guess"}) }, http.StatusUnauthorized},
		{"the page", "GET", "/", with(nil), http.StatusOK},
		{"the URL of a view", "GET", "/service/web", with(nil), http.StatusOK},
		{"the URL of no view", "GET", "/services", with(nil), http.StatusNotFound},
		{"an export without a session", "GET", "/api/incident/export", nil, http.StatusUnauthorized},
		{"its script", "GET", "/page.js", with(nil), http.StatusOK},
		{"a name that somebody points here", "GET", "/", with(func(r *http.Request) { r.Host = "evil.example:7630" }), http.StatusMisdirectedRequest},
		{"a form of another site", "POST", "/api/do", with(func(r *http.Request) { r.Header.Set("Origin", "http://evil.example") }), http.StatusForbidden},
		{"the header from another site", "POST", "/api/do", with(func(r *http.Request) { fromPage(r); r.Header.Set("Origin", "http://evil.example") }), http.StatusForbidden},
		{"from the page, without a daemon", "POST", "/api/do", with(fromPage), http.StatusBadRequest},
		{"metrics were not asked for", "GET", "/metrics", nil, http.StatusUnauthorized},
	} {
		if got := ask(tc.method, tc.path, tc.change); got.Code != tc.want {
			t.Errorf("%s: %d %s, want %d", tc.name, got.Code, got.Body, tc.want)
		}
	}
}

// Names from a request become words of a command.
func TestReadAction(t *testing.T) {
	for body, want := range map[string]string{
		`{"do":"stop","on":"web"}`:                 "",
		`{"do":"move","on":"web","node":"beta"}`:   "",
		`{"do":"move","on":"web"}`:                 "a name is missing",
		`{"do":"stop"}`:                            "a name is missing",
		`{"do":"erase","on":"web"}`:                "there is no action",
		`{"do":"stop","on":"--force"}`:             "is no name",
		`{"do":"stop","on":"web db"}`:              "is no name",
		`{"do":"stop","on":"web","and":"another"}`: "unknown field",
	} {
		_, _, err := readAction(httptest.NewRequest("POST", "/", strings.NewReader(body)))
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", body, err, want)
		}
	}
}

// The server of the metrics has no page and no login, and starts while the daemon is down.
func TestRun_MetricsOnly(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	served := make(chan error, 1)
	go func() {
		served <- Run(ctx, Config{Daemon: Daemon{Client: client.New(filepath.Join(t.TempDir(), "none"))}, Listen: "127.0.0.1:0", MetricsOnly: true, Out: w})
		_ = w.Close()
	}()
	defer func() {
		cancel()
		if err := <-served; err != nil {
			t.Error(err)
		}
	}()
	origin := strings.TrimSuffix(printed(t, r), "/metrics")
	for path, want := range map[string]int{"/metrics": http.StatusOK, "/": http.StatusNotFound, "/login": http.StatusNotFound, "/api/view": http.StatusNotFound} {
		reply, err := http.Get(origin + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = reply.Body.Close()
		if reply.StatusCode != want {
			t.Errorf("GET %s = %d, want %d", path, reply.StatusCode, want)
		}
	}
}
