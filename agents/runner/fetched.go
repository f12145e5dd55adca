package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/fetch"
	"github.com/quorate/quorate/agents/subprocess"
)

// Fetcher is the program that asks other machines for secrets: it calls fetch.Serve.
type Fetcher struct {
	Path      string
	Args, Env []string
	User      *subprocess.Credential  // nil = as this process
	Sources   map[string]fetch.Source // by kind
}

// fetched resolves NAME#KEY of a kind that is kept on another machine. A helper with the name of the kind comes first.
func (s *Secrets) fetched(ctx context.Context, kind, ref string) (string, error) {
	what := kind + " " + agents.CleanLine(ref, agents.MaxReason)
	if strings.HasPrefix(ref, "-") {
		return "", fmt.Errorf("%s: a name must not begin with a dash", what)
	}
	f := s.cfg.Fetcher
	if f == nil || s.cfg.Exec[kind] != nil {
		return s.helper(ctx, kind, strings.SplitN(ref, "#", 2)...)
	}
	req := fetch.Request{Source: f.Sources[kind], Kind: kind}
	req.Name, req.Key, _ = strings.Cut(ref, "#")
	if req.Address == "" && kind != "dns" {
		return "", fmt.Errorf("%s: quorated.toml has no address under [%s]", what, kind)
	}
	if token, has := strings.CutPrefix(req.Token, SecretPrefix); has {
		var err error
		if req.Token, err = s.one(ctx, token, nil); err != nil {
			return "", fmt.Errorf("token of %s: %w", kind, err)
		}
	}
	in, err := json.Marshal(req)
	if err != nil {
		return "", err
	}
	o, err := s.cfg.Launcher.Exec(ctx, subprocess.Spec{Path: f.Path, Args: f.Args, Env: f.Env, User: f.User, Stdin: in, Timeout: execTimeout, Head: agents.MaxValue, Tail: maxError, Label: what})
	switch {
	case err != nil:
		return "", fmt.Errorf("%s: %w", what, err)
	case o.Exit != 0:
		return "", fmt.Errorf("%s: %s", what, cmp.Or(agents.CleanLine(strings.TrimSpace(string(o.Stderr.Tail)), agents.MaxReason), "no answer"))
	case o.Stdout.Total > agents.MaxValue:
		return "", fmt.Errorf("%s: more than %d bytes", what, agents.MaxValue)
	}
	return strings.TrimSuffix(string(o.Stdout.Head), "\n"), nil
}

// Resolvable reports why a reference cannot be resolved on this machine; nil = it can. The value stays with the runner.
func (c *Client) Resolvable(ctx context.Context, ref string, stored map[string][]byte) error {
	if c.level.Load() < levelResolve {
		return errOldRunner
	}
	_, err := c.ask(ctx, Message{Kind: KindResolve, ID: ref, Run: &agents.Request{Sealed: stored}})
	return err
}
