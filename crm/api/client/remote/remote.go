// Package remote connects to nodes from other machines, over TLS with a certificate that "crm access issue" made.
package remote

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/transport/keyring"
)

// connectTime bounds how long a node is waited for.
const connectTime = 10 * time.Second

// File returns where the certificate of the user is: QUORATE_ACCESS, or .config/quorate/access.pem in his home folder.
func File(getenv func(string) string) string {
	if name := getenv("QUORATE_ACCESS"); name != "" {
		return name
	}
	return filepath.Join(getenv("HOME"), ".config", "quorate", "access.pem")
}

// New returns a client of the node at HOST or HOST:PORT. file is what "crm access issue" wrote.
func New(host, file string) (*client.Client, error) {
	dial, err := Dialer(host, file)
	if err != nil {
		return nil, err
	}
	return client.NewThrough(host, dial), nil
}

// HostVariable is the environment variable that names a node on another machine for crm and the tools.
const HostVariable = "QUORATE_HOST"

// OrLocal returns a client of the node at host, or for "" of the daemon behind the socket. The user's certificate is
// read for each connection, so what is wrong with it is an error of the first request.
func OrLocal(host, socket string, getenv func(string) string) *client.Client {
	if host == "" {
		return client.New(socket)
	}
	return client.NewThrough(host, func(ctx context.Context) (net.Conn, error) {
		dial, err := Dialer(host, File(getenv))
		if err != nil {
			return nil, err
		}
		return dial(ctx)
	})
}

// Dialer returns a function that connects to the node at HOST or HOST:PORT.
func Dialer(host, file string) (func(ctx context.Context) (net.Conn, error), error) {
	address := withPort(host)
	info, err := os.Stat(file)
	if err != nil {
		return nil, fmt.Errorf("certificate for %s: %w", host, err)
	}
	if info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("%s has the mode %04o: others can read your key; use chmod 600", file, info.Mode().Perm())
	}
	data, err := bounded.ReadFile(file, bounded.Small)
	if err != nil {
		return nil, err
	}
	b, err := keyring.ParseBundle(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	cas, err := keyring.ParseCAs(b.CAs)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	cfg := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{"http/1.1"},
		Certificates:       []tls.Certificate{{Certificate: [][]byte{b.Certificate}, PrivateKey: b.Key}},
		InsecureSkipVerify: true, // a node is known by the cluster's CA and its name there, which is checked below; its address may change
		VerifyConnection: func(st tls.ConnectionState) error {
			var chain [][]byte
			for _, cert := range st.PeerCertificates {
				chain = append(chain, cert.Raw)
			}
			_, err := keyring.VerifyServer(cas, chain, time.Now())
			return err
		},
	}
	return func(ctx context.Context) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, connectTime)
		defer cancel()
		c, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		t := tls.Client(c, cfg)
		if err := t.HandshakeContext(ctx); err != nil {
			c.Close()
			return nil, err
		}
		return t, nil
	}, nil
}

func withPort(host string) string {
	if _, _, err := net.SplitHostPort(host); err == nil {
		return host
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(api.RemotePort))
}
