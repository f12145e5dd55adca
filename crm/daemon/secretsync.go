package daemon

import (
	"context"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// secretSyncTurn is how long a member leaves it to those before it to give a secret to one that has none.
const secretSyncTurn = 3 * time.Second

// syncSecrets gives stored secrets to members that do not have them, until ctx ends: the runner here can open them, and seals them to the
// key of the other.
func (d *instance) syncSecrets(ctx context.Context) {
	var after uint64
	var since time.Time // when the first member was seen without a secret; zero = none is
	for {
		wait, cancel := ctx, context.CancelFunc(func() {})
		if !since.IsZero() {
			wait, cancel = context.WithTimeout(ctx, secretSyncTurn)
		}
		s, err := d.loop.Wait(wait, after)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && wait.Err() == nil:
			return // the loop has ended
		case err != nil:
			if s, err = d.loop.State(ctx, false); err != nil {
				return
			}
		}
		after = s.Index
		lacking, turn := d.lacking(s)
		if lacking == nil {
			since = time.Time{}
			continue
		}
		if since.IsZero() {
			since = time.Now()
		}
		if time.Since(since) < time.Duration(turn)*secretSyncTurn {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, auditTimeout)
		if err := d.give(limited, s, lacking); err != nil {
			d.log.Warn("a stored secret is not given to new members", "secret", lacking.Name, "error", err)
			since = time.Now()
		}
		cancel()
	}
}

// lacking returns a secret that is for all members, that this node has, and that one lacks whose key is known. turn is how many
// members before this one can give it.
func (d *instance) lacking(s *command.State) (secret *command.Secret, turn int) {
	if s.Feature < command.Level2 {
		return nil, 0
	}
	for i := range s.Secrets {
		sec := &s.Secrets[i]
		if !sec.All || sec.For(d.name) == nil {
			continue
		}
		lacks, before := false, 0
		for j := range s.Members {
			m := &s.Members[j]
			has := sec.For(m.Name) != nil
			lacks = lacks || !m.Removed && !has && len(m.Seal) > 0
			if has && m.Online && !m.Removed && m.NodeID < s.Member(d.name).NodeID {
				before++
			}
		}
		if lacks {
			return sec, before
		}
	}
	return nil, 0
}

func (d *instance) give(ctx context.Context, s *command.State, sec *command.Secret) error {
	share := &command.SecretShare{Name: sec.Name, Time: sec.Time}
	for i := range s.Members {
		m := &s.Members[i]
		if m.Removed || len(m.Seal) == 0 || sec.For(m.Name) != nil {
			continue
		}
		data, err := d.client.Reseal(ctx, sec.Name, sec.For(d.name), m.Seal)
		if err != nil {
			return err
		}
		share.Sealed = append(share.Sealed, command.Sealed{Node: m.Name, Data: data})
	}
	_, out, err := d.loop.Propose(ctx, &command.Entry{Kind: command.KindSecretShare, Actor: "cluster", SecretShare: share})
	if err != nil {
		return err
	}
	return out.Err
}
