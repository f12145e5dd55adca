package forward

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/audit"
)

// Forms says how targets are written.
const Forms = `journald                                     the journal of this machine
auditd                                       the audit system of this machine's kernel
syslog://HOST[:514][?size=BYTES]             RFC 5424 over UDP; a longer record is shortened, by default to 8096 bytes
syslog+tcp://HOST[:601][?size=BYTES]         over TCP
syslog+tls://HOST[:6514][?size=BYTES&ca=FILE&cert=FILE&key=FILE]    over TLS
gelf://HOST[:12201]                          Graylog over UDP
gelf+tcp://HOST[:12201]                      over TCP
otlp://HOST[:4318][/PATH][?token=FILE]       OpenTelemetry over HTTP; PATH is /v1/logs if not said otherwise
otlp+tls://HOST[:4318][/PATH][?token=FILE&ca=FILE&cert=FILE&key=FILE]    over HTTPS
ecs:FILE, gelf:FILE, json:FILE, wazuh:FILE   lines of JSON, added to a file; "-" is standard output`

const (
	dialTime  = 10 * time.Second
	writeTime = 10 * time.Second
	// maxDatagram bounds a chunk of GELF.
	maxDatagram = 8 << 10
	// maxUDP is the largest datagram that IPv4 carries.
	maxUDP = 65507
	// journalSocket is where journald listens.
	journalSocket = "/run/systemd/journal/socket"
)

// Target is where records go.
type Target struct {
	name    string
	network string // "udp", "tcp", "tls", "unixgram", "file", "http"
	address string // of "http" the whole URL
	token   string // file whose content lets in
	format  func(*audit.Record) []byte
	frame   func([]byte) [][]byte // makes of a message what is written, one write each
	tls     *tls.Config
	socket  func() (*os.File, error) // opens one that speaks netlink, in place of network and address
}

// String is the target as it was written.
func (t *Target) String() string { return t.name }

// Parse reads a target.
func Parse(text string) (*Target, error) {
	t := &Target{name: text}
	bad := func(why string) (*Target, error) {
		return nil, fmt.Errorf("%q is no target: %s; they are\n%s", text, why, Forms)
	}
	if text == "journald" {
		t.network, t.address, t.format, t.frame = "unixgram", journalSocket, shortData(journal, largeSize), whole
		return t, nil
	}
	if text == "auditd" {
		t.socket, t.format, t.frame = kernelAudit, auditd, whole
		return t, nil
	}
	scheme, rest, ok := strings.Cut(text, ":")
	if !ok || rest == "" {
		return bad("its form is not known")
	}
	if !strings.HasPrefix(rest, "//") {
		t.network, t.address, t.frame = "file", rest, lines
		t.format = map[string]func(*audit.Record) []byte{"ecs": ecs, "gelf": gelf, "wazuh": shortLine(wazuh, largeSize),
			"json": func(r *audit.Record) []byte { return r.Line }}[scheme]
		if t.format == nil {
			return bad("files are of the form ecs, gelf, json or wazuh")
		}
		return t, nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Path != "" && !strings.HasPrefix(u.Scheme, "otlp") || u.User != nil || u.Fragment != "" {
		return bad("a host, and a port, follow")
	}
	port := ""
	switch u.Scheme {
	case "syslog":
		t.network, t.format, t.frame, port = "udp", syslog, whole, "514"
	case "syslog+tcp":
		t.network, t.format, t.frame, port = "tcp", syslog, counted, "601"
	case "syslog+tls":
		t.network, t.format, t.frame, port = "tls", syslog, counted, "6514"
	case "gelf":
		t.network, t.format, t.frame, port = "udp", gelf, chunks, "12201"
	case "gelf+tcp":
		t.network, t.format, t.frame, port = "tcp", gelf, terminated, "12201"
	case "otlp", "otlp+tls":
		t.network, t.format, port = "http", shortData(otlp, largeSize), "4318"
	default:
		return bad("its form is not known")
	}
	if u.Port() != "" {
		port = u.Port()
	}
	t.address = net.JoinHostPort(u.Hostname(), port)
	secured := strings.HasSuffix(u.Scheme, "+tls")
	q := u.Query()
	if strings.HasPrefix(u.Scheme, "syslog") {
		size, err := strconv.Atoi(cmp.Or(q.Get("size"), strconv.Itoa(syslogSize)))
		if err != nil || size < minSyslogSize || t.network == "udp" && size > maxUDP {
			return bad(fmt.Sprintf("size is a number of bytes, at least %d, and over UDP at most %d", minSyslogSize, maxUDP))
		}
		t.format = shortLine(syslog, size-syslogHeader)
		q.Del("size")
	}
	for name := range q {
		if (!secured || !slices.Contains([]string{"ca", "cert", "key"}, name)) && (t.network != "http" || name != "token") {
			return bad(name + " means nothing there")
		}
	}
	if t.network == "http" {
		t.address = "http" + map[bool]string{true: "s"}[secured] + "://" + t.address + cmp.Or(strings.TrimSuffix(u.EscapedPath(), "/"), "/v1/logs")
		t.token = q.Get("token")
	}
	if secured {
		t.tls = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: u.Hostname()}
		if file := q.Get("ca"); file != "" {
			pem, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			t.tls.RootCAs = x509.NewCertPool()
			if !t.tls.RootCAs.AppendCertsFromPEM(pem) {
				return nil, fmt.Errorf("%s has no certificate", file)
			}
		}
		if q.Get("cert") != "" || q.Get("key") != "" {
			pair, err := tls.LoadX509KeyPair(q.Get("cert"), q.Get("key"))
			if err != nil {
				return nil, err
			}
			t.tls.Certificates = []tls.Certificate{pair}
		}
	}
	return t, nil
}

func whole(m []byte) [][]byte      { return [][]byte{m} }
func lines(m []byte) [][]byte      { return [][]byte{append(m, '\n')} }
func terminated(m []byte) [][]byte { return [][]byte{append(m, 0)} }

// counted frames by octet counting, RFC 6587 3.4.1.
func counted(m []byte) [][]byte { return [][]byte{append(fmt.Appendf(nil, "%d ", len(m)), m...)} }

// chunks splits a message of GELF into datagrams. At most 128 belong together, which is more than a record has.
func chunks(m []byte) [][]byte {
	if len(m) <= maxDatagram {
		return [][]byte{m}
	}
	id := make([]byte, 8)
	_, _ = rand.Read(id) // never fails
	parts := slices.Collect(slices.Chunk(m, maxDatagram-12))
	parts = parts[:min(len(parts), 128)]
	for i := range parts {
		parts[i] = slices.Concat([]byte{0x1e, 0x0f}, id, []byte{byte(i), byte(len(parts))}, parts[i])
	}
	return parts
}

// open connects. out gets what is standard output.
func (t *Target) open(ctx context.Context, out io.Writer) (io.WriteCloser, error) {
	if t.socket != nil {
		socket, err := t.socket()
		return &netlink{socket: socket}, err
	}
	if t.network == "file" {
		if t.address == "-" {
			return nopCloser{out}, nil
		}
		return os.OpenFile(t.address, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	}
	if t.network == "http" {
		return t.poster(ctx), nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	var conn net.Conn
	var err error
	if t.network == "tls" {
		conn, err = (&tls.Dialer{Config: t.tls}).DialContext(ctx, "tcp", t.address)
	} else {
		conn, err = (&net.Dialer{}).DialContext(ctx, t.network, t.address)
	}
	if err != nil {
		return nil, err
	}
	return &connection{conn: conn, stream: t.network == "tcp" || t.network == "tls"}, nil
}

// keeps reports whether what was written to an open target can be found again: not so in /dev/null or on standard output.
func keeps(out io.Writer) bool {
	switch out := out.(type) {
	case nopCloser:
		return false
	case *os.File:
		info, err := out.Stat()
		return err == nil && info.Mode()&os.ModeDevice == 0
	default:
		return true
	}
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }

// connection bounds each write.
type connection struct {
	conn   net.Conn
	stream bool
}

func (c *connection) Write(p []byte) (int, error) {
	if err := c.conn.SetWriteDeadline(time.Now().Add(writeTime)); err != nil {
		return 0, err
	}
	return c.conn.Write(p)
}

func (c *connection) Close() error { return c.conn.Close() }

// gone reports whether the other side has closed a stream: receivers of syslog never answer, so only reading tells.
func (c *connection) gone() bool {
	if !c.stream {
		return false
	}
	if err := c.conn.SetReadDeadline(time.Now().Add(time.Millisecond)); err != nil {
		return true
	}
	_, err := c.conn.Read(make([]byte, 256))
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// send writes records in order and says how many were written. A *RefusedError says that some will never be taken.
func (t *Target) send(w io.Writer, list []audit.Record) (sent int, err error) {
	if p, ok := w.(*poster); ok {
		return len(list), t.post(p, list)
	}
	for i := range list {
		for _, part := range t.frame(bytes.Clone(t.format(&list[i]))) {
			if _, err := w.Write(part); err != nil {
				return i, err
			}
		}
	}
	return len(list), nil
}
