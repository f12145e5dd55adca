package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	remoteclient "github.com/quorate/quorate/crm/api/client/remote"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// connect returns the backend: what the shell was told to use, else what the environment chooses.
func (s *Shell) connect() editor.Backend {
	if s.backend == nil {
		s.backend = s.source()
	}
	return s.backend
}

// source is the backend behind shadows: the cluster, or the file that CIB_file names.
func (s *Shell) source() editor.Backend {
	if name := s.cfg.Getenv("CIB_file"); name != "" {
		return &editor.File{Path: name}
	}
	b := &editor.Live{Client: s.cfg.Client, Metadata: s.metadata, Sealed: s.saySealed}
	if b.Client == nil {
		b.Client = remoteclient.OrLocal(s.opts.host, s.socket(), s.cfg.Getenv)
	}
	return b
}

// saySealed tells where typed passwords are now. It goes where errors go: programs read the output.
func (s *Shell) saySealed(list []editor.Typed) {
	for _, t := range list {
		fmt.Fprintf(s.err, "INFO: %s of %s is stored sealed, as ref:store:%s\n", t.Parameter, t.Resource, t.Secret)
	}
}

// willSeal leaves out what is said of passwords that stand in the open, where they are sealed when the change is stored.
func (s *Shell) willSeal(problems []cib.Problem) []cib.Problem {
	if _, live := s.connect().(*editor.Live); !live {
		return problems
	}
	return slices.DeleteFunc(problems, func(p cib.Problem) bool { return strings.HasSuffix(p.Text, verify.StandsOpen) })
}

func (s *Shell) socket() string {
	if s.opts.socket != "" {
		return s.opts.socket
	}
	return client.Socket(s.cfg.Getenv)
}

// live returns the client of the node's API, or an error that says why a file will not do.
func (s *Shell) live() (*client.Client, error) {
	b, ok := s.connect().(*editor.Live)
	if !ok {
		if s.shadow != "" {
			return nil, hint(fmt.Errorf("this needs a running cluster, and the shadow %s is in use", s.shadow), "\"cib use\" goes back to the cluster")
		}
		return nil, failf("needs-cluster", "this needs a running cluster, and CIB_file is set: the commands work on a file now")
	}
	return b.Client, nil
}

// liveState fetches the newest state of the cluster.
func (s *Shell) liveState(ctx context.Context) (*command.State, error) {
	cl, err := s.live()
	if err != nil {
		return nil, err
	}
	st, err := cl.State(ctx, s.stale(ctx, &editor.Live{Client: cl}))
	return st, explain(err)
}

// load fetches the newest document. Without a leader it is what this node has, at once: it can be looked at, and a change of
// it is refused.
func (s *Shell) load(ctx context.Context) (*editor.Snapshot, error) {
	return s.loadBy(ctx, (*editor.Live).Fetch)
}

// loadBy is load with the method of editor.Live that fetches what is needed.
func (s *Shell) loadBy(ctx context.Context, fetch func(b *editor.Live, ctx context.Context, stale bool) (*editor.Snapshot, error)) (*editor.Snapshot, error) {
	b, live := s.connect().(*editor.Live)
	if !live {
		snap, err := s.connect().Load(ctx)
		return snap, explain(err)
	}
	snap, err := fetch(b, ctx, s.stale(ctx, b))
	return snap, explain(err)
}

// whole refuses what needs the configuration to who may see the state alone: what he gets of it would mislead.
func (s *Shell) whole() error {
	if !s.statusOnly {
		return nil
	}
	return coded(api.CodeDenied, errors.New("you may see the state of the cluster, and not its configuration (config:read)"), `"crm acl explain" lists what you may do`)
}

// stale reports whether no leader with quorum is there to say what is newest. It says so once.
func (s *Shell) stale(ctx context.Context, b *editor.Live) bool {
	l, err := b.Client.Local(ctx)
	s.statusOnly = err == nil && l.StatusOnly
	if err != nil || l.ClusterID == "" || l.Quorate && l.Leader != "" {
		return false // the question itself will tell what is wrong
	}
	if !s.saidStale {
		s.saidStale = true
		s.warn("%s", status.StaleLine(l))
	}
	return true
}

// store commits changes of base.
func (s *Shell) store(ctx context.Context, base *editor.Snapshot, changes []cib.Change, message string, force bool) error {
	return explain(s.connect().Commit(ctx, base, changes, editor.Options{Message: message, Force: force}))
}

// explain adds what to do next to errors of the cluster.
func explain(err error) error {
	var e *client.Error
	var refusal *admin.Error
	var invalid *editor.InvalidError
	switch {
	case err == nil:
		return nil
	case holds[*admin.List](err):
		return explainList(err)
	case errors.As(err, &refusal) && refusal.Hint != "":
		return coded(refusal.Code, err, refusal.Hint)
	case errors.Is(err, client.ErrNotRunning):
		return hint(err, "start it with \"crm cluster start\", or work on a file with CIB_file=FILE")
	case errors.Is(err, client.ErrSilent):
		return hint(err, "the process is stopped or stuck: look at its log, and ask another node (\"crm status\" there)")
	case errors.Is(err, client.ErrEnded):
		return hint(err, "it is started again by itself; before you repeat a change, look whether it was made (\"crm revisions\")")
	case errors.Is(err, editor.ErrNoCluster):
		return hint(err, "crm cluster init, or crm cluster join TOKEN")
	case errors.As(err, &e) && e.Reply.Code == api.CodeRefused:
		return err // the message itself says why, and what to do: the hint of the API adds nothing
	case errors.As(err, &e) && e.Reply.Hint != "":
		return coded(e.Reply.Code, err, e.Reply.Hint)
	case errors.As(err, &invalid):
		out := &errorList{}
		for i := range invalid.Problems {
			out.errs = append(out.errs, errors.New(invalid.Problems[i].String()))
		}
		if invalid.Merged {
			return fmt.Errorf("merged with what others have changed since: %w", out)
		}
		return out
	}
	return err
}

// explainList is explain for an error with an *admin.List in it. The list may have a code and a hint of its own.
func explainList(err error) error {
	list, _ := errors.AsType[*admin.List](err)
	out := &errorList{}
	for _, e := range list.Errors {
		out.errs = append(out.errs, explain(e))
	}
	if whole, ok := errors.AsType[*admin.Error](err); ok && errors.Is(whole.Err, list) {
		return coded(whole.Code, out, whole.Hint)
	}
	return out
}

// checkChange returns the errors that a change brings.
func checkChange(before, after *cib.Document) error { return explain(editor.Check(before, after)) }

// promptTime bounds what completion waits for.
const promptTime = 300 * time.Millisecond

// change lets edit change a copy of the document, says which protection that takes away, and commits the difference.
func (s *Shell) change(ctx context.Context, message string, edit func(doc *cib.Document) error) error {
	s.warnOfEdit(ctx, edit)
	return s.changeOne(ctx, client.Scope{}, message, edit)
}

// changeOne is change for an edit that reads and changes the object of the scope only.
func (s *Shell) changeOne(ctx context.Context, scope client.Scope, message string, edit func(doc *cib.Document) error) error {
	message = cmp.Or(s.opts.message, agents.Head(message, api.MaxReason)) // it may repeat a long command
	if _, err := editor.Change(ctx, s.connect(), editor.Options{Message: message, Force: s.opts.force, Scope: scope}, edit); err != nil {
		return explain(err)
	}
	if s.opts.wait {
		return s.waitIdle(ctx, 0)
	}
	return nil
}
