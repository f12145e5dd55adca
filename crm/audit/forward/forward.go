// Package forward sends the records of an audit log elsewhere: to journald, syslog, Graylog, or files that others collect.
//
// It reads the log itself, in a process of its own, so the daemon never waits for it, and what a receiver misses while it is down waits in the log. How far each
// target is, is kept on disk. After an interruption some records may come twice; they have numbers. What the log has removed before it could be sent is counted and said.
package forward

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/base/atomicfile"
)

const (
	batch    = 500
	maxPause = 30 * time.Second
)

// Config says what Run works with.
type Config struct {
	Dir   string // of the audit log
	State string // folder for how far each target is
	Out   io.Writer
	// Say is told when a target is not reached, is reached again, and what was missed.
	Say func(format string, args ...any)
	// Poll is the pause between two looks at the log; 0 = a second.
	Poll time.Duration
	// Once ends Run when there is nothing more to send.
	Once bool
}

// All sends records to several targets, each at its own pace, until ctx ends.
func All(ctx context.Context, cfg Config, texts []string) error {
	if len(texts) == 0 {
		return fmt.Errorf("a target is missing; they are\n%s", Forms)
	}
	targets := make([]*Target, len(texts))
	for i, text := range texts {
		var err error
		if targets[i], err = Parse(text); err != nil {
			return err
		}
	}
	if say := cfg.Say; say != nil {
		var mu sync.Mutex
		cfg.Say = func(format string, args ...any) { mu.Lock(); defer mu.Unlock(); say(format, args...) }
	}
	errs := make([]error, len(targets))
	var group sync.WaitGroup
	for i, t := range targets {
		group.Go(func() { errs[i] = Run(ctx, cfg, t) })
	}
	group.Wait()
	return errors.Join(errs...)
}

// Run sends records to a target until ctx ends. Only what waiting does not mend is an error.
func Run(ctx context.Context, cfg Config, t *Target) error {
	if cfg.Poll == 0 {
		cfg.Poll = time.Second
	}
	sum := sha256.Sum256([]byte(t.name))
	place := filepath.Join(cfg.State, hex.EncodeToString(sum[:6]))
	done, err := position(place)
	if err != nil {
		return err
	}
	log := audit.Follow(cfg.Dir, done)
	var missed uint64
	var alive time.Time
	var out io.WriteCloser
	defer func() {
		if out != nil {
			_ = out.Close()
		}
	}()
	pause, silent := cfg.Poll, false
	fail := func(err error) error {
		if out != nil {
			_ = out.Close()
			out = nil
		}
		// What was written last may be lost with the connection.
		if done, err := position(place); err == nil {
			log = audit.Follow(cfg.Dir, done)
			missed = 0
		}
		if cfg.Once {
			return fmt.Errorf("%s: %w", t, err)
		}
		if !silent {
			cfg.Say("%s: %v; records wait in the log", t, err)
		}
		silent = true
		pause = min(2*pause, max(maxPause, cfg.Poll))
		return nil
	}
	for ctx.Err() == nil {
		list, err := log.Read(batch)
		if err != nil {
			return err
		}
		if log.Missed > missed {
			cfg.Say("%s: %d records were removed from the log before they could be sent", t, log.Missed-missed)
			missed = log.Missed
		}
		if c, ok := out.(*connection); ok && len(list) == 0 && c.gone() { // nothing was under way
			_ = out.Close()
			out = nil
		}
		if out == nil {
			if out, err = t.open(ctx, cfg.Out); err != nil {
				out = nil
			}
		}
		if err == nil {
			if c, ok := out.(*connection); ok && c.gone() {
				err = errors.New("the other side has closed the connection")
			} else {
				_, err = t.send(out, list)
				if refused := (*RefusedError)(nil); errors.As(err, &refused) {
					cfg.Say("%s: %v", t, refused)
					err = nil
				}
				if err == nil && len(list) > 0 {
					if silent {
						cfg.Say("%s: reached again", t)
					}
					silent, pause = false, cfg.Poll
				}
			}
		}
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			if err := fail(err); err != nil {
				return err
			}
		} else if len(list) > 0 {
			if c, ok := out.(*connection); ok && c.gone() {
				continue // said, and sent again, with the next look
			}
			if err := save(place, list[len(list)-1].Seq, t.name); err != nil {
				return err
			}
			if len(list) == batch {
				continue
			}
		}
		if now := time.Now(); err == nil && !silent && now.Sub(alive) > time.Minute && keeps(out) {
			alive = now
			// For "crm security score", which says that the log goes nowhere if this fails.
			_ = os.WriteFile(filepath.Join(filepath.Dir(cfg.State), api.ForwardedFile), []byte("\n"), 0o644)
		}
		if cfg.Once && err == nil {
			return nil
		}
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
		}
	}
	return nil
}

func position(path string) (uint64, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	number, _, _ := strings.Cut(string(text), "\n")
	n, err := strconv.ParseUint(number, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s does not say how far a target is: remove it to begin anew", path)
	}
	return n, nil
}

func save(path string, seq uint64, name string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(path, 0o600, fmt.Appendf(nil, "%d\n%s\n", seq, name))
}
