package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

const (
	// ownSecret begins the names of the secrets that AddTieBreaker stores. They go with their tie-breaker.
	ownSecret = "tie-breaker."
	// reportTime is how long AddTieBreaker waits for the first reports of the members.
	reportTime = 3 * time.Second
)

// AddTieBreaker sets or replaces the tie-breaker, which the daemon tests first. A secret that is given is stored for it. It returns the
// members that are offline, and so were not tested.
func AddTieBreaker(ctx context.Context, cl *client.Client, settings tiebreak.Settings, secret []byte) (untested []string, err error) {
	before, err := cl.State(ctx, false)
	if err != nil {
		return nil, err
	}
	if err := before.CheckLevel(command.SetTieBreaker(&settings)); err != nil {
		return nil, admin.Failf("wrong-state", "%w", err)
	}
	if secret != nil {
		if before, err = editor.AwaitKeys(ctx, cl, before, memberNames(before, true)); err != nil {
			return nil, err
		}
		sealed, err := editor.SealSecret(before, fmt.Sprint(ownSecret, before.Index), nil, secret)
		if err != nil {
			return nil, admin.Failf("bad-value", "%w", err)
		}
		if _, err := cl.Propose(ctx, &command.Entry{Kind: command.KindSecretSet, SecretSet: sealed}); err != nil {
			return nil, err
		}
		settings.Secret = tiebreak.SecretPrefix + sealed.Name
	}
	if _, err := cl.Propose(ctx, command.SetTieBreaker(&settings)); err != nil {
		if secret != nil && admin.Code(err) != api.CodeUnknown {
			err = errors.Join(err, dropOwnSecret(ctx, cl, &settings))
		}
		return nil, err
	}
	if before.TieBreaker.SecretName() != settings.SecretName() {
		if err := dropOwnSecret(ctx, cl, before.TieBreaker); err != nil {
			return nil, err
		}
	}
	awaitReports(ctx, cl)
	return memberNames(before, false), nil
}

// RemoveTieBreaker removes the tie-breaker, with the secret that AddTieBreaker has stored for it.
func RemoveTieBreaker(ctx context.Context, cl *client.Client) error {
	before, err := cl.State(ctx, false)
	if err != nil || before.TieBreaker == nil {
		return err
	}
	if _, err := cl.Propose(ctx, command.SetTieBreaker(&tiebreak.Settings{Kind: tiebreak.None})); err != nil {
		return err
	}
	return dropOwnSecret(ctx, cl, before.TieBreaker)
}

func dropOwnSecret(ctx context.Context, cl *client.Client, of *tiebreak.Settings) error {
	name := of.SecretName()
	if !strings.HasPrefix(name, ownSecret) {
		return nil
	}
	if _, err := cl.Propose(ctx, &command.Entry{Kind: command.KindSecretDrop, SecretDrop: &command.SecretDrop{Name: name}}); err != nil {
		return fmt.Errorf("the secret %s is not needed any more, and could not be removed: %w", name, err)
	}
	return nil
}

// memberNames lists the members that are online, or those that are not.
func memberNames(st *command.State, online bool) (names []string) {
	for i := range st.Members {
		if m := &st.Members[i]; !m.Removed && m.Online == online {
			names = append(names, m.Name)
		}
	}
	return names
}

// awaitReports waits a moment for each member to report that it reaches the tie-breaker. The status shows one that does not.
func awaitReports(ctx context.Context, cl *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	st, err := cl.State(ctx, false)
	for err == nil && slices.ContainsFunc(memberNames(st, true), func(node string) bool { return st.Reported(node, command.TieBreakerAttribute) != command.ReachOK }) {
		st, err = cl.Wait(ctx, st.Index, reportTime)
	}
}
