package daemon

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/daemon/authority"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/transport/keyring"
)

// lowDisk is the free space from which on the node warns.
const lowDisk = 4 * minFree

// caNotice is how long before its end a CA is to be replaced.
const caNotice = 180 * 24 * time.Hour

// health fills in what the node says of its keys, its disk and the clocks, and warns of what is wrong with them.
func (d *instance) health(out *api.Local, alerts []cib.Alert, now time.Time) {
	h := &api.Health{Goroutines: runtime.NumGoroutine()}
	h.CertificateEnds, h.CertificateRenew, _, h.Authority = d.authority.Validity()
	warn := func(format string, args ...any) { out.Warnings = append(out.Warnings, fmt.Sprintf(format, args...)) }
	out.Warnings = append(out.Warnings, d.weaknesses(now)...)
	for _, p := range out.Peers {
		if p.ClockAhead != nil && p.ClockAhead.Abs() >= authority.ClockAlarm {
			warn("the clock of %s is %v ahead of the one of %s: set them by the network (chronyd or systemd-timesyncd)", p.Node, p.ClockAhead.Round(time.Millisecond), d.name)
		}
	}
	var st unix.Statfs_t
	if err := unix.Statfs(d.paths.nodeDir(), &st); err != nil {
		warn("disk of %s: %v", d.paths.nodeDir(), err)
	} else {
		h.DiskFree, h.DiskSize = st.Bavail*uint64(st.Bsize), st.Blocks*uint64(st.Bsize)
		if h.DiskFree < lowDisk {
			warn("the disk of %s is nearly full: %d MiB are free; the node ends when the reserve of its log is used up", d.paths.nodeDir(), h.DiskFree>>20)
		}
	}
	out.Warnings = append(out.Warnings, d.alerts.warnings(now, alerts)...)
	d.mu.Lock()
	if d.auditLost != "" {
		out.Warnings = append(out.Warnings, d.auditLost)
	}
	d.mu.Unlock()
	out.Health = h
}

// weaknesses lists what is wrong with the certificates of this node, and with the modes of its keys and settings.
func (d *instance) weaknesses(now time.Time) (list []string) {
	ends, renew, problem, _ := d.authority.Validity()
	warn := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	day := func(t time.Time) string { return t.UTC().Format(time.DateOnly) }
	switch {
	case now.After(ends):
		warn("the certificates of %s expired on %s: %s; members still accept them", d.name, day(ends), orElse(problem, "is the clock right?"))
	case now.After(renew.Add(2 * epochTime)):
		warn("the certificates of %s end on %s and could not be renewed since %s: %s", d.name, day(ends), day(renew), orElse(problem, "is the clock right?"))
	}
	if own := d.authority.Signer(); len(own) == 1 {
		if ca, err := x509.ParseCertificate(own[0]); err == nil && now.After(ca.NotAfter.Add(-caNotice)) {
			warn("the certificate authority of the cluster ends on %s: crm key rotate --ca makes a new one", day(ca.NotAfter))
		}
	}
	if d.authority.Keyless(now) {
		warn("%s votes, and no voter has given it the CA key: without one that has it, no node can join and no certificate is renewed; \"crm key rotate --ca\" makes another authority then, to which nodes that are off now have to join anew", d.name)
	}
	for _, err := range []error{d.checkKeys(), checkRunnerKeys(d.paths), checkConfigFile(d.paths.ConfigFile()), server.CheckFolder(d.paths.Socket())} {
		if err != nil {
			warn("%v", err)
		}
	}
	return list
}

func orElse(text, other string) string {
	if text == "" {
		return other
	}
	return text
}

// checkKeys looks whether the key files are still closed to others. The start refuses what is open.
func (d *instance) checkKeys() error {
	for _, name := range []string{keyring.FileKey, keyring.FileCAKey, keyring.FileCAs, keyring.FileServer, keyring.FileClient} {
		if err := d.keys.CheckFile(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// checkRunnerKeys reports a key of the runner, or their folder, that is open to others. While the folder is closed, a
// node process without root cannot look into it, and neither can anybody else.
func checkRunnerKeys(p Paths) error {
	for _, name := range []string{"", "secrets.key", "audit.key"} {
		path := filepath.Join(p.runnerDir(), name)
		if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o077 != 0 {
			return fmt.Errorf("%s: its mode is %04o, must be for its owner alone (chmod go= %s)", path, info.Mode().Perm(), path)
		}
	}
	return nil
}

func checkConfigFile(name string) error {
	info, err := os.Stat(name)
	if err != nil {
		return nil // a missing one means the defaults
	}
	return checkOwned(name, info)
}
