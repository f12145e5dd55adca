package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// rebuild burns all machines down and brings the cluster back from a backup with the commands of the manual. Times count from when the
// empty machines have their power. One resource has a password, without which it does not start.
func rebuild(t *trial) error {
	first, key, safe := t.nodes[0], filepath.Join(t.dir, "backup.key"), filepath.Join(t.dir, "backups")
	recipient, err := t.crm(first, "backup", "key", key)
	if err := errors.Join(err, os.Mkdir(safe, 0o700)); err != nil {
		return err
	}
	var before string
	for _, args := range [][]string{{"-F", "resource", "secret", "r1", "set", "password", "burns"}, {"wait"}, {"backup", "create", "--recipient", strings.TrimSpace(recipient), safe}, {"export", "toml"}} {
		if before, err = t.crm(first, args...); err != nil {
			return err
		}
	}
	backups, err := filepath.Glob(filepath.Join(safe, "*.age"))
	if len(backups) != 1 {
		return errors.Join(err, fmt.Errorf("%d backups were made", len(backups)))
	}
	for _, m := range t.nodes {
		err = errors.Join(err, t.powerCut(m))
	}
	for _, m := range t.nodes {
		err = errors.Join(err, os.RemoveAll(m.state()), os.RemoveAll(filepath.Join(m.root, "run")))
	}
	began := time.Now()
	for _, m := range t.nodes {
		err = errors.Join(err, t.on(m))
	}
	for _, m := range t.nodes {
		err = errors.Join(err, t.waitSocket(t.ctx, m))
	}
	if err != nil {
		return err
	}
	if _, err := t.crm(first, "backup", "restore", "--yes", "--identity", key, "--node", first.name, backups[0]); err != nil {
		return err
	}
	if err := t.waitHeld(30*time.Second, nil); err != nil {
		return err
	}
	t.figure("services back after", time.Since(began).Seconds(), "s")
	for _, m := range t.nodes[1:] {
		if err := t.join(t.ctx, first, m); err != nil {
			return err
		}
	}
	if err := t.waitAll(30 * time.Second); err != nil {
		return err
	}
	if err := t.poll(t.ctx, 30*time.Second, "all nodes to have the password", func() error { _, err := t.crm(first, "secret", "check"); return err }); err != nil {
		return err
	}
	t.figure("whole cluster after", time.Since(began).Seconds(), "s")
	after, err := t.crm(first, "export", "toml")
	if err == nil && after != before {
		err = fmt.Errorf("the configuration was\n%s\nand is\n%s", before, after)
	}
	return errors.Join(err, t.noFencing(), t.sound())
}
