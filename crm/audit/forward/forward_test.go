package forward

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
)

// open makes a log with some records.
func open(t *testing.T, cfg audit.Config) *audit.Log {
	t.Helper()
	cfg.Node, cfg.Boot, cfg.Key = "n1", "b", ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	cfg.Dir = filepath.Join(t.TempDir(), "audit")
	l, err := audit.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func add(t *testing.T, l *audit.Log, event string, data map[string]any) {
	t.Helper()
	if _, err := l.Append(event, data, false); err != nil {
		t.Fatal(err)
	}
}

// config is for a run that tells the test what it says.
func config(t *testing.T, dir string) Config {
	return Config{Dir: dir, State: filepath.Join(t.TempDir(), "state"), Out: io.Discard, Poll: time.Millisecond, Say: func(format string, args ...any) { t.Logf(format, args...) }}
}

func target(t *testing.T, text string) *Target {
	t.Helper()
	out, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestFormats(t *testing.T) {
	t.Parallel()
	cfg := audit.Config{Now: func() time.Time { return time.Date(2026, 3, 1, 12, 0, 0, 5000, time.UTC) }}
	l := open(t, cfg)
	add(t, l, "denied", map[string]any{"uid": 1000, "user": "joe", "verb": "config:write"})
	add(t, l, "agent-run", map[string]any{"resource": "web", "rc": 0, "status": 0, "file": "/x", "sha256": "ab", "reason": "two\nlines"})
	list, err := audit.Follow(dirOf(l), 0).Read(10)
	if err != nil || len(list) != 2 {
		t.Fatal(list, err)
	}
	text := string(syslog(&list[0]))
	if want := `<108>1 2026-03-01T12:00:00.000005Z n1 quorate - denied [meta sequenceId="1"] {"boot":"b"`; !strings.HasPrefix(text, want) {
		t.Errorf("syslog: %s, want it to begin with %s", text, want)
	}
	var g struct {
		Version, Host, Short string
		Timestamp            float64
		Level                int
		EventID              int    `json:"_event_id"`
		User                 string `json:"_user"`
	}
	if err := json.Unmarshal(gelf(&list[0]), &g); err != nil || g.Version != "1.1" || g.Host != "n1" || g.Level != 4 || g.EventID != 31 || g.User != "joe" || g.Timestamp != 1772366400.000005 {
		t.Errorf("GELF: %s, %v", gelf(&list[0]), err)
	}
	var e struct {
		Event struct {
			Outcome string
			Type    []string
		}
		User    struct{ Name, ID string }
		Process struct{ Executable string }
	}
	if err := json.Unmarshal(ecs(&list[0]), &e); err != nil || e.Event.Outcome != "failure" || e.Event.Type[0] != "denied" || e.User.Name != "joe" || e.User.ID != "1000" {
		t.Errorf("ECS: %s, %v", ecs(&list[0]), err)
	}
	if err := json.Unmarshal(ecs(&list[1]), &e); err != nil || e.Event.Outcome != "success" || e.Process.Executable != "/x" {
		t.Errorf("ECS: %s, %v", ecs(&list[1]), err)
	}
	if j := string(journal(&list[1])); !strings.Contains(j, "QUORATE_RESOURCE=web\n") || !strings.Contains(j, "PRIORITY=6\n") || !strings.Contains(j, "MESSAGE_ID=") {
		t.Errorf("journal: %s", j)
	}
}

func dirOf(l *audit.Log) string { return l.Dir() }

// A receiver that goes away and comes back has all records.
func TestRun_ReceiverComesBack(t *testing.T) {
	t.Parallel()
	l := open(t, audit.Config{})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	done := make(chan error, 1)
	cfg, to := config(t, dirOf(l)), target(t, "syslog+tcp://"+listener.Addr().String())
	go func() { done <- Run(ctx, cfg, to) }()
	seen := map[int]bool{}
	for round := range 3 {
		for i := range 5 {
			add(t, l, "change", map[string]any{"n": round*5 + i})
		}
		conn, err := listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		in := bufio.NewReader(conn)
		for len(seen) < 5*(round+1) {
			seen[number(t, in)] = true
		}
		conn.Close()
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
	for i := range 15 {
		if !seen[i] {
			t.Errorf("record %d did not arrive", i)
		}
	}
}

// number reads one message with its length and returns the field n of the record in it.
func number(t *testing.T, in *bufio.Reader) int {
	t.Helper()
	text, err := in.ReadString(' ')
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil {
		t.Fatal(err)
	}
	m := make([]byte, n)
	if _, err := io.ReadFull(in, m); err != nil {
		t.Fatal(err)
	}
	var r struct{ Data struct{ N int } }
	if err := json.Unmarshal(m[bytes.IndexByte(m, '{'):], &r); err != nil {
		t.Fatalf("%s: %v", m, err)
	}
	return r.Data.N
}

func TestRun_Targets(t *testing.T) {
	t.Parallel()
	l := open(t, audit.Config{})
	add(t, l, "change", map[string]any{"n": 7, "long": strings.Repeat("x", 20000)})
	packets, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()
	once := config(t, dirOf(l))
	once.Once = true
	if err := Run(t.Context(), once, target(t, "gelf://"+packets.LocalAddr().String())); err != nil {
		t.Fatal(err)
	}
	var whole []byte
	buf := make([]byte, 64<<10)
	for i, count := 0, 1; i < count; i++ {
		n, _, err := packets.ReadFrom(buf)
		if err != nil || n < 12 || buf[0] != 0x1e || int(buf[10]) != i {
			t.Fatalf("datagram %d: %x, %v", i, buf[:min(n, 12)], err)
		}
		count = int(buf[11])
		whole = append(whole, buf[12:n]...)
	}
	if !json.Valid(whole) {
		t.Errorf("the datagrams together are no JSON: %d bytes", len(whole))
	}

	cert, ca := certificate(t)
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{cert}})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	got := make(chan int, 1)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			if conn.(*tls.Conn).Handshake() == nil {
				got <- number(t, bufio.NewReader(conn))
			}
		}
	}()
	if err := Run(t.Context(), once, target(t, "syslog+tls://"+listener.Addr().String())); err == nil {
		t.Error("a receiver with an unknown certificate got the records")
	}
	if err := Run(t.Context(), once, target(t, "syslog+tls://"+listener.Addr().String()+"?ca="+ca)); err != nil || <-got != 7 {
		t.Errorf("over TLS: %v", err)
	}

	file := filepath.Join(t.TempDir(), "out.json")
	for range 2 { // the second time there is nothing new
		if err := Run(t.Context(), once, target(t, "ecs:"+file)); err != nil {
			t.Fatal(err)
		}
	}
	if text, err := os.ReadFile(file); err != nil || bytes.Count(text, []byte("\n")) != 1 || !json.Valid(text) {
		t.Errorf("the file has %d lines, %v", bytes.Count(text, []byte("\n")), err)
	}
}

// What the log has removed is counted exactly.
func TestFollow_Missed(t *testing.T) {
	t.Parallel()
	l := open(t, audit.Config{MaxSize: 20000, CheckpointRecords: 1000})
	for i := range 10 {
		add(t, l, "change", map[string]any{"n": i})
	}
	f := audit.Follow(dirOf(l), 0)
	if list, err := f.Read(100); err != nil || len(list) != 10 {
		t.Fatal(len(list), err)
	}
	for i := range 500 {
		add(t, l, "change", map[string]any{"n": i})
	}
	last, read := uint64(10), uint64(0)
	for {
		list, err := f.Read(7)
		if err != nil {
			t.Fatal(err)
		}
		if len(list) == 0 {
			break
		}
		read += uint64(len(list))
		last = list[len(list)-1].Seq
	}
	if f.Missed == 0 || f.Missed+read != last-10 || last < 510 {
		t.Errorf("%d read and %d missed of %d", read, f.Missed, last-10)
	}
}

func TestParse(t *testing.T) {
	t.Parallel()
	for text, address := range map[string]string{"syslog://a": "a:514", "syslog+tcp://[::1]:5": "[::1]:5", "syslog+tls://a": "a:6514", "gelf+tcp://a": "a:12201", "journald": journalSocket,
		"otlp://a": "http://a:4318/v1/logs", "otlp+tls://a:1/otlp/v1/logs?token=/x": "https://a:1/otlp/v1/logs", "json:-": "-"} {
		if got := target(t, text); got.address != address {
			t.Errorf("%s: address %s, want %s", text, got.address, address)
		}
	}
	for _, text := range []string{"", "syslog", "syslog:", "http://a", "syslog://a/b", "syslog://a?ca=x", "syslog+tls://a?x=y", "x:-", "syslog://", "otlp://a?ca=x", "syslog+tls://a?token=x", "otlp://"} {
		if got, err := Parse(text); err == nil {
			t.Errorf("%q was taken: %+v", text, got)
		}
	}
}

// certificate makes one for 127.0.0.1, and a file with it.
func certificate(t *testing.T) (tls.Certificate, string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "logs"}, NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, file
}

func TestRun_Journal(t *testing.T) {
	t.Parallel()
	l := open(t, audit.Config{})
	add(t, l, "change", map[string]any{"actor": "uid:0", "message": "two\nlines"})
	socket := filepath.Join(t.TempDir(), "socket")
	listener, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	cfg, to := config(t, dirOf(l)), target(t, "journald")
	cfg.Once, to.address = true, socket
	if err := Run(t.Context(), cfg, to); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 64<<10)
	n, err := listener.Read(buf)
	if err != nil || !strings.Contains(string(buf[:n]), "\nQUORATE_ACTOR=uid:0\n") {
		t.Errorf("journald got %q, %v", buf[:n], err)
	}
}

// The score takes the log for sent by a file that is touched, and a target that keeps nothing must not do that.
func TestRun_Sent(t *testing.T) {
	t.Parallel()
	l := open(t, audit.Config{})
	add(t, l, "change", map[string]any{"message": "why", "source": "node"})
	file := filepath.Join(t.TempDir(), "out")
	for text, want := range map[string]bool{"json:/dev/null": false, "json:-": false, "wazuh:" + file: true, "gelf:" + file: true} {
		once := Config{Dir: dirOf(l), State: filepath.Join(t.TempDir(), "forward"), Out: io.Discard, Once: true}
		if err := Run(t.Context(), once, target(t, text)); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(filepath.Join(once.State, "..", api.ForwardedFile)); (err == nil) != want {
			t.Errorf("%s counts as sent: %v, want %v", text, err == nil, want)
		}
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{`"data":`: false, `"quorate":{"message":"why"`: true, `"_message"`: false, `"_source"`: false, `"_record_message":"why"`: true} {
		if strings.Contains(string(data), text) != want {
			t.Errorf("%s is there: %v, in\n%s", text, !want, data)
		}
	}
}
