package fetch

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The answers have the form of those of real servers.
func TestStores(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, found := map[string]string{
			"/v1/sys/internal/ui/mounts/a/b/db": `{"data":{"path":"a/b/","type":"kv","options":{"version":"2"}}}`,
			"/v1/a/b/data/db":                   `{"data":{"data":{"pw":"two\"","port":5432},"metadata":{}}}`,
			"/v1/sys/internal/ui/mounts/old/db": `{"data":{"path":"old/","type":"kv","options":null}}`,
			"/v1/old/db":                        `{"data":{"pw":"one"}}`,
			"/v1/sys/internal/ui/mounts/pg/c":   `{"data":{"path":"pg/","type":"database"}}`,
			"/v1/kv/app/a%3Fb?raw":              `CANARY`,
			"/v1/kv/huge?raw":                   strings.Repeat("x", maxBody+1),
		}[r.RequestURI]
		switch {
		case r.Header.Get("X-Vault-Token")+r.Header.Get("X-Consul-Token") != "good":
			http.Error(w, "CANARY", http.StatusForbidden)
		case r.URL.Path == "/v1/kv/loop":
			http.Redirect(w, r, "/v1/kv/loop", http.StatusTemporaryRedirect)
		case r.URL.Path == "/v1/kv/plain":
			http.Redirect(w, r, "http://"+r.Host+"/v1/old/db", http.StatusTemporaryRedirect)
		case r.URL.Path == "/v1/kv/moved":
			http.Redirect(w, r, "/v1/old/db", http.StatusTemporaryRedirect)
		case !found:
			http.NotFound(w, r)
		default:
			fmt.Fprint(w, body)
		}
	}))
	defer server.Close()
	good := Source{Address: server.URL, Token: "good", CA: filepath.Join(t.TempDir(), "ca")}
	if err := os.WriteFile(good.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, Request{good, "vault", "a/b/db", "pw"}, `two"`, "")
	expect(t, Request{good, "vault", "a/b/db", "port"}, "5432", "")
	expect(t, Request{good, "vault", "old/db", "pw"}, "one", "")
	expect(t, Request{good, "vault", "old/db", "other"}, "", "no field")
	expect(t, Request{good, "vault", "pg/c", "pw"}, "", "no key-value engine")
	expect(t, Request{good, "vault", "old/none", "pw"}, "", "no such secret")
	expect(t, Request{good, "consul", "app/a?b", ""}, "CANARY", "")
	expect(t, Request{good, "consul", "app/a?b", "x"}, "", "no field")
	expect(t, Request{good, "consul", "../old/db", ""}, "", `no ".."`)
	expect(t, Request{good, "vault", "kv/moved", "pw"}, "one", "")
	expect(t, Request{good, "vault", "kv/loop", "pw"}, "", "307")
	expect(t, Request{good, "vault", "kv/plain", "pw"}, "", "307")
	expect(t, Request{good, "consul", "moved", ""}, "", "307")
	expect(t, Request{good, "consul", "huge", ""}, "", "more than")
	expect(t, Request{Source{Address: server.URL, CA: good.CA}, "consul", "x", ""}, "", "the token")
	expect(t, Request{Source{Address: server.URL}, "consul", "x", ""}, "", "certificate")
}

func expect(t *testing.T, r Request, want, failure string) {
	t.Helper()
	got, err := r.value(t.Context())
	if text := fmt.Sprint(err); got != want || (err != nil) != (failure != "") || !strings.Contains(text, failure) || strings.Contains(text, "CANARY") {
		t.Errorf("%s:%s#%s = %q, %v; want %q, %q", r.Kind, r.Name, r.Key, got, err, want, failure)
	}
}

func TestDNS(t *testing.T) {
	t.Parallel()
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	records := map[byte][]string{1: {"\xc0\x00\x02\x0a", "\xc0\x00\x02\x09"}, 16: {"\x02ab\x01c"}, 33: {"\x00\x02\x00\x00\x00\x01\x01b\x00", "\x00\x01\x00\x00\x00\x50\x01c\x04test\x00"}}
	go func() {
		for q := make([]byte, 1500); ; {
			_, from, err := server.ReadFrom(q)
			if err != nil {
				return
			}
			end := 12 + bytes.IndexByte(q[12:], 0) + 5 // of the question
			kind := q[end-3]
			a := append([]byte{q[0], q[1], 0x85, 0x80, 0, 1, 0, byte(len(records[kind])), 0, 0, 0, 0}, q[12:end]...)
			for _, data := range records[kind] {
				a = append(append(a, 0xc0, 12, 0, kind, 0, 1, 0, 0, 0, 1, 0, byte(len(data))), data...)
			}
			_, _ = server.WriteTo(a, from)
		}
	}()
	source := Source{Address: server.LocalAddr().String()}
	for key, want := range map[string]string{"": "192.0.2.9", "TXT": "abc", "srv": "c.test:80", "port": "80"} {
		expect(t, Request{source, "dns", "db.test", key}, want, "")
	}
	expect(t, Request{source, "dns", "db.test", "aaaa"}, "", source.Address)
	expect(t, Request{source, "dns", "db.test", "mx"}, "", "none of")
}

func TestSource_Validate(t *testing.T) {
	for s, want := range map[Source]string{
		{Address: "http://127.0.0.1:8200", Token: "ref:credential:t"}: "<nil>",
		{Address: "http://v.test"}:                                    "in the clear",
		{Address: "v.test:8200"}:                                      "of the form",
		{Address: "https://v.test", Token: "typed"}:                   "must be a reference",
		{Address: "https://v.test", Token: "ref:vault:a#b"}:           "must be a reference",
	} {
		if err := s.Validate("vault"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("Validate(%+v) = %v, want %q", s, err, want)
		}
	}
}
