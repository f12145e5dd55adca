package runner

import (
	"cmp"
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// DefaultSecretRefresh is how often helpers, Vault and Consul are asked whether a secret is another one. Files and variables are looked at each time.
const DefaultSecretRefresh = 30 * time.Second

// Stale is a resource that runs with secrets which are others now.
type Stale struct {
	Resource   string   `cbor:"1,keyasint"`
	Parameters []string `cbor:"2,keyasint"`
	// Value is the same for the same new values, and says nothing of them to anybody else.
	Value []byte `cbor:"3,keyasint"`
}

// stales finds out which secrets have changed behind their references. Those of the store are not looked at: the cluster itself knows. A value counts when it was
// found twice in a row, so that a file which is just being written is not believed, and a helper that gives another value each time restarts nothing.
type stales struct {
	salt [16]byte

	mu     sync.Mutex // held while it looks
	seen   map[string]glimpse
	helped time.Time // when helpers were asked last
}

// glimpse is what a reference led to.
type glimpse struct {
	value string
	twice bool
	soon  bool // it is the first value, or follows a steady one, and is asked for again at the next look
}

// costly reports whether it takes a program to resolve KIND:NAME.
func costly(ref string) bool {
	kind, _, _ := strings.Cut(ref, ":")
	return kind == "exec" || kind == "vault" || kind == "consul"
}

// stale lists what runs with secrets that are others now.
func (r *Runner) stale(ctx context.Context, now time.Time) (list []Stale) {
	s := &r.stales
	s.mu.Lock()
	defer s.mu.Unlock()
	helpers := s.helped.IsZero() || now.Sub(s.helped) >= cmp.Or(r.cfg.SecretRefresh, DefaultSecretRefresh)
	asked := map[string]bool{}
	look := func(ref string) (string, bool) {
		if !asked[ref] && (!costly(ref) || helpers || s.seen[ref].soon) {
			asked[ref] = true
			value, err := r.cfg.Secrets.one(ctx, ref, nil)
			if old, known := s.seen[ref]; err != nil {
				delete(s.seen, ref) // what cannot be had is no other value
			} else {
				s.seen[ref] = glimpse{value, known && old.value == value, old.value != value && (!known || old.twice)}
			}
		}
		g := s.seen[ref]
		return g.value, g.twice
	}
	if s.seen == nil {
		s.seen = map[string]glimpse{}
	}
	for _, a := range r.cfg.Started.recorded() {
		d := r.cfg.Started.get(a.Resource)
		if !d.known() || r.cfg.Secrets == nil {
			continue
		}
		sum := sha256.New()
		sum.Write(s.salt[:])
		one := Stale{Resource: a.Resource}
		for _, name := range slices.Sorted(maps.Keys(d.Secrets)) {
			ref, is := strings.CutPrefix(d.Start.Request.Params[name], SecretPrefix)
			if !is || strings.HasPrefix(ref, "store:") || strings.HasPrefix(ref, "dns:") { // addresses come in any order
				continue
			}
			if value, sure := look(ref); sure && value != d.Secrets[name] {
				one.Parameters = append(one.Parameters, name)
				sum.Write([]byte(name + "\x00" + value + "\x00"))
			}
		}
		if len(one.Parameters) > 0 {
			one.Value = sum.Sum(nil)
			list = append(list, one)
		}
	}
	if helpers {
		s.helped = now
	}
	maps.DeleteFunc(s.seen, func(ref string, _ glimpse) bool { // nothing uses it any more
		return !asked[ref] && (helpers || !costly(ref))
	})
	return list
}

// Stale lists the resources on this machine that run with secrets which are others now.
func (c *Client) Stale(ctx context.Context) ([]Stale, error) {
	if c.level.Load() < levelDumps {
		return nil, errOldRunner
	}
	m, err := c.ask(ctx, Message{Kind: KindStale})
	return m.Stale, err
}
