package runner

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/agents/subprocess"
)

// Bounds of dumps.
const (
	// dumpPiece is about how many bytes an answer has.
	dumpPiece = 1 << 20
	// dumpWait is how long a question for the next piece waits for one: a database may think before it writes.
	dumpWait = 10 * time.Second
	// dumpIdle ends a dump that nobody asks for any more.
	dumpIdle = time.Minute
	// maxDumps bounds dumps at a time.
	maxDumps = 8
)

// Dump asks for the data of a resource, or answers. A program of the administrator writes them; they leave the runner encrypted, for those alone
// whom this machine names as readers of backups: neither the node process nor another node can read them.
type Dump struct {
	ID       string        `cbor:"1,keyasint,omitempty"` // of a dump that goes on; "" begins one
	Resource string        `cbor:"2,keyasint,omitempty"` // a primitive, or the instance of it that runs here
	Program  string        `cbor:"3,keyasint,omitempty"` // its name
	Most     int64         `cbor:"4,keyasint,omitempty"` // bytes that it may write
	Time     time.Duration `cbor:"5,keyasint,omitempty"` // that it may take
	Ended    bool          `cbor:"6,keyasint,omitempty"` // all is there
	Bytes    int64         `cbor:"7,keyasint,omitempty"` // that it wrote
	Actor    string        `cbor:"8,keyasint,omitempty"` // who asks, for the record
}

// DumpsConfig says where the programs are and who can read what they write.
type DumpsConfig struct {
	Directory  *subprocess.Directory
	Recipients string // file with recipients
	Launcher   *subprocess.Launcher
}

// dumps has those that go on.
type dumps struct {
	mu   sync.Mutex
	list map[string]*dump
}

// dump is one that goes on. pieces is closed at its end, after err and bytes were set.
type dump struct {
	cancel context.CancelFunc
	idle   *time.Timer
	pieces chan []byte
	bytes  int64
	err    error
}

// dump begins a dump, or returns the next piece of one.
func (r *Runner) dump(ask Dump) (piece []byte, reply Dump, err error) {
	if ask.ID == "" {
		if ask.ID, err = r.beginDump(&ask); err != nil {
			return nil, Dump{}, err
		}
	}
	r.dumps.mu.Lock()
	d := r.dumps.list[ask.ID]
	r.dumps.mu.Unlock()
	if d == nil {
		return nil, Dump{}, errors.New("no such dump is running: nobody asked for its next piece in time")
	}
	d.idle.Reset(dumpIdle)
	late := time.NewTimer(dumpWait)
	defer late.Stop()
	reply = Dump{ID: ask.ID}
	select {
	case piece, more := <-d.pieces:
		if more {
			return piece, reply, nil
		}
		reply.Ended, reply.Bytes = true, d.bytes
		d.idle.Stop()
		r.dropDump(ask.ID)
		return nil, reply, d.err
	case <-late.C:
		return nil, reply, nil
	case <-r.ctx.Done():
		return nil, reply, r.ctx.Err()
	}
}

func (r *Runner) dropDump(id string) {
	r.dumps.mu.Lock()
	defer r.dumps.mu.Unlock()
	if d := r.dumps.list[id]; d != nil {
		d.cancel()
		delete(r.dumps.list, id)
	}
}

// readers reads who can read backups.
func (c *DumpsConfig) readers() ([]age.Recipient, error) {
	text, err := os.ReadFile(c.Recipients)
	if err != nil {
		return nil, fmt.Errorf("%s is missing: the data are encrypted for those that it names", c.Recipients)
	}
	list, err := sealed.ParseRecipients(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.Recipients, err)
	}
	return list, nil
}

// beginDump starts the program for a resource that is active here, and returns the id of the dump.
func (r *Runner) beginDump(ask *Dump) (string, error) {
	cfg := r.cfg.Dumps
	if cfg == nil {
		return "", errors.New("this runner makes no dumps")
	}
	if err := errors.Join(agents.ValidateInstance(ask.Resource), agents.ValidateName("backup program", ask.Program)); err != nil {
		return "", err
	}
	if ask.Most <= 0 || ask.Time <= 0 || ask.Time > agents.MaxTimeout {
		return "", fmt.Errorf("a dump of at most %d bytes within %v: both must be more than 0", ask.Most, ask.Time)
	}
	d := r.cfg.Started.of(ask.Resource)
	if d == nil {
		return "", fmt.Errorf("%s is not active here", ask.Resource)
	}
	program, err := cfg.Directory.Find(ask.Program)
	if err != nil {
		return "", err
	}
	recipients, err := cfg.readers()
	if err != nil {
		return "", err
	}
	req := d.Start.Request
	req.Operation, req.Interval, req.Timeout = "backup", 0, ask.Time
	secrets := map[string]agents.Secret{}
	for name, value := range d.Secrets {
		secrets[name] = agents.NewSecret(value)
	}
	ctx, cancel := context.WithCancel(r.ctx)
	one := &dump{cancel: cancel, pieces: make(chan []byte)}
	out := &pieces{ctx: ctx, to: one.pieces}
	encrypted, err := sealed.Encrypt(out, recipients...)
	if err != nil {
		cancel()
		return "", err
	}
	limited := &limited{to: encrypted, left: ask.Most, full: cancel}
	spec := subprocess.Spec{Path: program.Path, Args: []string{"backup"}, Env: agents.Environment(d.Host, req, secrets), Timeout: ask.Time,
		Tail: agents.MaxOutput, Output: limited, Label: ask.Resource + " backup"}
	id := rand.Text()
	r.dumps.mu.Lock()
	defer r.dumps.mu.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.dumps.list) >= maxDumps || r.closed {
		cancel()
		return "", fmt.Errorf("%d dumps are running: at most %d", len(r.dumps.list), maxDumps)
	}
	if r.dumps.list == nil {
		r.dumps.list = map[string]*dump{}
	}
	one.idle = time.AfterFunc(dumpIdle, func() { r.dropDump(id) })
	r.dumps.list[id] = one
	r.wg.Go(func() {
		defer cancel()
		o, err := cfg.Launcher.Exec(ctx, spec)
		one.bytes = limited.wrote
		one.err = limited.judge(err, &o, ask, subprocess.NewRedactor(secrets))
		if err := errors.Join(encrypted.Close(), out.flush()); one.err == nil {
			one.err = err
		}
		r.recordDump(ask, &program, &o, one)
		close(one.pieces)
	})
	return id, nil
}

func (r *Runner) recordDump(ask *Dump, program *subprocess.Program, o *subprocess.Outcome, d *dump) {
	data := map[string]any{"resource": ask.Resource, "actor": agents.CleanLine(ask.Actor, agents.MaxReason), "file": program.Path, "sha256": program.SHA256, "rc": o.Exit, "pid": o.PID,
		"bytes": d.bytes, "duration_us": o.Duration.Microseconds()}
	if d.err != nil {
		data["reason"] = agents.CleanLine(d.err.Error(), agents.MaxReason)
	}
	r.append("agent-backup", data)
}

// pieces hands what is written to it on in pieces of some size.
type pieces struct {
	ctx context.Context
	to  chan<- []byte
	buf []byte
}

func (p *pieces) Write(data []byte) (int, error) {
	p.buf = append(p.buf, data...)
	if len(p.buf) < dumpPiece {
		return len(data), nil
	}
	return len(data), p.flush()
}

func (p *pieces) flush() error {
	if len(p.buf) == 0 {
		return nil
	}
	select {
	case p.to <- slices.Clone(p.buf):
		p.buf = p.buf[:0]
		return nil
	case <-p.ctx.Done():
		return errors.New("it was ended before all was fetched")
	}
}

// limited ends a dump that grows too large.
type limited struct {
	to          interface{ Write([]byte) (int, error) }
	left, wrote int64
	full        func()
	over        bool
	err         error // of who fetches it
}

func (l *limited) Write(data []byte) (int, error) {
	l.wrote += int64(len(data))
	switch {
	case l.over || l.err != nil: // the program is being ended
	case l.wrote > l.left:
		l.over = true
		l.full()
	default:
		_, l.err = l.to.Write(data)
	}
	return len(data), nil
}

// judge says why a dump is not whole; nil = it is.
func (l *limited) judge(started error, o *subprocess.Outcome, ask *Dump, mask *subprocess.Redactor) error {
	said := strings.TrimSpace(agents.CleanLine(string(mask.Mask(o.Stderr.Tail, o.Stderr.Total > int64(len(o.Stderr.Tail)))), agents.MaxReason))
	if said != "" {
		said = ": " + said
	}
	switch {
	case started != nil:
		return started
	case l.over:
		return fmt.Errorf("%s wrote more than %d MiB", ask.Program, ask.Most>>20)
	case o.TimedOut:
		return fmt.Errorf("%s took longer than %v%s", ask.Program, ask.Time, said)
	case l.err != nil:
		return l.err
	case o.Cancelled:
		return errors.New("it was ended before all was fetched")
	case o.Exit != 0:
		return fmt.Errorf("%s ended with code %d%s", ask.Program, o.Exit, said)
	}
	return nil
}

// Dump begins a dump, or asks for the next piece of one. Where Ended is not set, the caller goes on with the ID of the reply.
func (c *Client) Dump(ctx context.Context, ask Dump) ([]byte, Dump, error) {
	if c.level.Load() < levelDumps {
		return nil, Dump{}, errOldRunner
	}
	m, err := c.ask(ctx, Message{Kind: KindDump, Dump: &ask})
	if err != nil || m.Dump == nil {
		return nil, Dump{}, errors.Join(err, ctx.Err())
	}
	return m.Data, *m.Dump, nil
}
