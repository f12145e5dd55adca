// Package fetch gets the values of references from other machines: Vault, Consul and DNS. It runs in a short-lived process without root
// ("quorated fetch"), so that the runner itself reads nothing from the network. The request comes on standard input, where no process
// list shows its token. No error repeats what a server has sent, since that might be the secret.
//
// The clients of Vault and Consul would bring dozens of modules for three GET requests, so net/http makes them.
package fetch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Timeout bounds a fetch. Monitors and fencings wait for it.
const Timeout = 5 * time.Second

// Source says where values of one kind come from: [vault], [consul] or [dns] of quorated.toml.
type Source struct {
	Address   string `toml:"address"`   // a URL; of DNS an address with a port, or "" for the servers of this machine
	Token     string `toml:"token"`     // a reference in the settings, its value in a Request
	CA        string `toml:"ca"`        // file with the authorities of the server; "" = those of this machine
	Namespace string `toml:"namespace"` // of the enterprise editions
}

// Validate checks the settings of a kind.
func (s *Source) Validate(kind string) error {
	if *s == (Source{}) {
		return nil
	}
	if kind == "dns" {
		if _, err := netip.ParseAddrPort(s.Address); err != nil || *s != (Source{Address: s.Address}) {
			return errors.New(`it takes only the address of a server, such as address = "192.0.2.53:53"`)
		}
		return nil
	}
	u, err := url.Parse(s.Address)
	if err != nil || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" || u.Scheme != "https" && u.Scheme != "http" {
		return errors.New("address must be of the form https://HOST:PORT")
	}
	if a, _ := netip.ParseAddr(u.Hostname()); u.Scheme == "http" && !a.IsLoopback() && u.Hostname() != "localhost" {
		return errors.New("address: secrets would cross the network in the clear: use https, or an agent on 127.0.0.1")
	}
	local := func(kind string) bool { return strings.HasPrefix(s.Token, "ref:"+kind+":") }
	if s.Token != "" && !slices.ContainsFunc([]string{"file", "credential", "env", "exec"}, local) {
		return errors.New("token must be a reference of the kind file, credential, env or exec, such as ref:file:/etc/quorate/secrets/token: others can read this file")
	}
	if s.CA != "" && !filepath.IsAbs(s.CA) {
		return errors.New("ca must be an absolute path")
	}
	return nil
}

// Request asks for the value of ref:KIND:NAME#KEY.
type Request struct {
	Source
	Kind, Name, Key string
}

// Serve answers a Request in JSON with the bare value.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	var r Request
	if err := json.NewDecoder(in).Decode(&r); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	value, err := r.value(ctx)
	if err == nil {
		_, err = io.WriteString(out, value)
	}
	return err
}

func (r *Request) value(ctx context.Context) (string, error) {
	switch {
	case r.Kind == "dns":
		return r.dns(ctx)
	case !fs.ValidPath(r.Name) || r.Name == ".": // a role that may refer to app/* must not get at app/../other
		return "", errors.New(`the path must have no empty part, no "." and no ".."`)
	case r.Kind == "vault":
		return r.vault(ctx)
	case r.Kind == "consul":
		return r.consul(ctx)
	}
	return "", fmt.Errorf("kind %q is not known", r.Kind)
}
