package migrate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/crm/cib"
)

// Quorate's own folders. A move works with these alone, because agents must find their files where Pacemaker left them.
const (
	stateDir = "/var/lib/quorate"
	runDir   = "/run/quorate"
	// savedCIB is the configuration as Pacemaker last had it. The way back takes the agents of sbd from it.
	savedCIB = stateDir + "/pacemaker-cib.xml"
)

// Units of systemd.
const (
	pacemakerUnit = "pacemaker.service"
	corosyncUnit  = "corosync.service"
	sbdUnit       = "sbd.service"
	quorateUnit   = "quorated.service"
	// wantsDir has the links of the units that start at boot.
	wantsDir = "/etc/systemd/system/multi-user.target.wants"
)

// Operations on a node, beside those that are named as their steps.
const (
	opObserve  steps.Kind = "observe"
	opHistory  steps.Kind = "history"
	opJoin     steps.Kind = "join"
	opSettings steps.Kind = "settings"
)

// request is one operation on a node. Nothing else can be done there through a move.
type request struct {
	Op       steps.Kind
	Survey   *surveyRequest   `json:",omitempty"`
	Join     *api.JoinRequest `json:",omitempty"`
	CIB      []byte           `json:",omitempty"`
	Watchdog *dog             `json:",omitempty"`
}

// reply is the result of a request.
type reply struct {
	Error   string       `json:",omitempty"`
	Node    *observation `json:",omitempty"`
	Survey  *survey      `json:",omitempty"`
	History *History     `json:",omitempty"`
}

// observation is the state of both stacks on a node.
type observation struct {
	steps.Node
	// Disk is the version of the CIB on its disk.
	Disk version
}

// perform carries a request out on this machine.
func perform(ctx context.Context, r *request) *reply {
	var out reply
	var err error
	switch r.Op {
	case opObserve:
		out.Node, err = observeHost(ctx)
	case opHistory:
		out.History, err = ownHistory(ctx)
	case steps.Inspect:
		if r.Survey != nil {
			out.Survey = surveyHost(ctx, r.Survey)
		}
	case steps.StartQuorate:
		err = startQuorate(ctx)
	case opSettings:
		err = setWatchdog(ctx, r.Watchdog)
	case steps.Guard:
		if err = divertTools(ctx); err == nil {
			err = startGuard(ctx)
		}
	case steps.ReturnTools:
		err = switchTools(false)
	case opJoin:
		if r.Join != nil {
			err = quorate().Join(ctx, *r.Join)
		}
	case steps.Detach:
		err = detach(ctx)
	case steps.StopCorosync:
		err = stopCorosync(ctx)
	case steps.Prepare:
		err = prepare(ctx, r.CIB)
	case steps.StartPacemaker:
		if err = switchTools(false); err == nil {
			err = startPacemaker(ctx)
		}
	case steps.Remove:
		err = removeQuorate(ctx)
	default:
		err = fmt.Errorf("the operation %q is not known here", r.Op)
	}
	if err != nil {
		out.Error = err.Error()
	}
	return &out
}

func quorate() *client.Client { return client.New(filepath.Join(runDir, "api.sock")) }

func systemctl(ctx context.Context, args ...string) error {
	_, err := run(ctx, changeTime, nil, "systemctl", args...)
	return err
}

// unit has properties of a unit of systemd, by name.
type unit map[string]string

func (u unit) running() bool { return u["ActiveState"] != "inactive" && u["ActiveState"] != "failed" }

// showUnits returns properties of units, in their order.
func showUnits(ctx context.Context, properties string, names ...string) ([]unit, error) {
	out, err := run(ctx, queryTime, nil, "systemctl", slices.Concat([]string{"show", "--property=Id," + properties, "--"}, names)...)
	if err != nil {
		return nil, err
	}
	var units []unit
	for block := range strings.SplitSeq(strings.TrimSpace(string(out)), "\n\n") {
		u := unit{}
		for line := range strings.Lines(block) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			u[name] = value
		}
		units = append(units, u)
	}
	if len(units) != len(names) {
		return nil, fmt.Errorf("systemctl show has described %d of %d units", len(units), len(names))
	}
	return units, nil
}

func maskFile(name string) string { return filepath.Join("/etc/systemd/system", name) }

func masked(name string) bool {
	target, _ := os.Readlink(maskFile(name)) // what is no link is no mask
	return target == os.DevNull
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

func isMember() bool {
	_, err := os.Stat(filepath.Join(stateDir, "node", "raft", "log.db"))
	return !errors.Is(err, fs.ErrNotExist)
}

func observeHost(ctx context.Context) (*observation, error) {
	units, err := showUnits(ctx, "ActiveState", pacemakerUnit, corosyncUnit, sbdUnit, quorateUnit)
	if err != nil {
		return nil, err
	}
	o := &observation{Node: steps.Node{Reached: true, Pacemaker: units[0].running(), Corosync: units[1].running() || units[2].running(),
		Masked: masked(pacemakerUnit) && masked(corosyncUnit), Tools: toolsAreOwn(), Member: isMember(),
		SbdActive: units[2].running(), Armed: holdsWatchdog()}}
	// The package quorate has replaced Pacemaker, and has given its names to the unit and the tools of Quorate.
	if units[0]["Id"] == quorateUnit {
		o.Pacemaker, o.Corosync, o.Masked, o.Tools = false, o.SbdActive, true, true
	}
	o.NoPacemaker = units[0]["Id"] == quorateUnit || checkTools() != nil
	own, marked, _ := readWatchdog(settingsFile) // a file that cannot be read blocks the move
	o.Sbd = own.Sbd
	o.Prepared = marked || units[3].running() || exists(filepath.Join(wantsDir, quorateUnit)) || exists(inCharge)
	if doc, err := readCIB(cibFile); err == nil {
		o.Disk = versionOf(doc)
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if !o.Member {
		return o, nil
	}
	if st, err := quorate().Overview(ctx, true); err == nil {
		o.Daemon, o.Phase = true, st.Phase()
		o.Foreign = st.Takeover == nil && len(st.Document.Config.Resources) > 0
	} else if l, err := quorate().Local(ctx); err == nil && l.Applied == 0 {
		o.Daemon = true // It has joined, and has not got the state yet.
	}
	return o, nil
}

// syncDir makes the changes of a folder survive a loss of power.
func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func startQuorate(ctx context.Context) error {
	if err := systemctl(ctx, "enable", "--now", quorateUnit); err != nil {
		return err
	}
	return syncDir(wantsDir)
}

// setWatchdog gives a daemon that is in no cluster yet the watchdog of sbd, or none.
func setWatchdog(ctx context.Context, d *dog) error {
	changed, err := writeWatchdog(settingsFile, d)
	if err != nil || !changed {
		return err
	}
	return systemctl(ctx, "stop", quorateUnit)
}

// stopCorosync returns when sbd has ended, too, which cannot be stopped by itself.
func stopCorosync(ctx context.Context) error {
	if err := systemctl(ctx, "stop", corosyncUnit); err != nil {
		return err
	}
	for ; ; time.Sleep(pollTime) {
		units, err := showUnits(ctx, "ActiveState", sbdUnit)
		if err != nil {
			return err
		}
		if !units[0].running() {
			return systemctl(ctx, "daemon-reload")
		}
	}
}

// detach ends Pacemaker on this node for good, and leaves the services running. corosync stays until all nodes have done
// so, because a Pacemaker that loses its quorum may have the node fenced.
func detach(ctx context.Context) error {
	units, err := showUnits(ctx, "ActiveState", pacemakerUnit)
	if err != nil {
		return err
	}
	if units[0].running() {
		doc, err := readCIB(cibFile)
		if live, silent := queryCIB(ctx); silent == nil {
			doc, err = live.doc, nil
		}
		if err != nil {
			return err
		}
		if !inMaintenance(doc) {
			return errors.New("the Pacemaker there is not in maintenance, and would stop its services with itself: set maintenance-mode=true in it")
		}
	}
	if err := switchTools(true); err != nil {
		return err
	}
	if err := systemctl(ctx, "mask", "--no-reload", pacemakerUnit, corosyncUnit); err != nil {
		return err
	}
	if err := syncDir(filepath.Dir(maskFile(pacemakerUnit))); err != nil {
		return err
	}
	return systemctl(ctx, "stop", pacemakerUnit)
}

// prepare starts Pacemaker with a new CIB.
func prepare(ctx context.Context, xml []byte) error {
	if units, err := showUnits(ctx, "ActiveState", pacemakerUnit); err != nil || units[0].running() {
		return errors.Join(errors.New("the CIB is not replaced unless Pacemaker is stopped"), err)
	}
	folder, err := os.Stat(filepath.Dir(cibFile))
	if err != nil {
		return err
	}
	if doc, err := readCIB(cibFile); err == nil && len(doc.Config.Resources) > 0 {
		if err := copyFile(cibFile, savedCIB); err != nil {
			return err
		}
	}
	// Pacemaker takes a CIB without a digest. With a wrong one it would fall back on an older CIB, which is not in maintenance.
	if err := os.Remove(cibFile + ".sig"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := atomicfile.WriteDurably(cibFile, 0o600, xml); err != nil {
		return err
	}
	if owner, ok := folder.Sys().(*syscall.Stat_t); ok {
		if err := os.Lchown(cibFile, int(owner.Uid), int(owner.Gid)); err != nil {
			return err
		}
	}
	if err := syncDir(cibFile); err != nil {
		return err
	}
	return startPacemaker(ctx)
}

func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return atomicfile.WriteDurably(to, 0o600, data)
}

func startPacemaker(ctx context.Context) error {
	if err := systemctl(ctx, "unmask", pacemakerUnit, corosyncUnit); err != nil {
		return err
	}
	if err := syncDir(filepath.Dir(maskFile(pacemakerUnit))); err != nil {
		return err
	}
	return systemctl(ctx, "start", corosyncUnit, pacemakerUnit)
}

// removeQuorate stops a held daemon, which leaves the services running, and puts its state aside. That keeps the audit log.
func removeQuorate(ctx context.Context) error {
	if st, err := quorate().Overview(ctx, true); err == nil && !st.Held() && len(st.Document.Config.Resources) > 0 {
		return errors.New("the daemon there is not held, and would stop its services with itself")
	}
	if err := systemctl(ctx, "stop", quorateUnit); err != nil {
		return err
	}
	if err := errors.Join(returnUnits(), systemctl(ctx, "disable", "--now", quorateUnit, guardUnit), restoreTools(ctx)); err != nil {
		return err
	}
	if _, err := writeWatchdog(settingsFile, nil); err != nil {
		return err
	}
	// The records of what it has started would be wrong by the next move.
	if err := os.RemoveAll(runDir); err != nil {
		return err
	}
	aside, err := os.MkdirTemp(stateDir, "removed-"+time.Now().UTC().Format("20060102-150405")+"-")
	if err != nil {
		return err
	}
	for _, name := range []string{"node", "runner"} {
		if err := os.Rename(filepath.Join(stateDir, name), filepath.Join(aside, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return syncDir(stateDir)
}

// returnUnits turns Quorate's drop-ins of systemd units into those that Pacemaker writes when it starts a unit, and
// removes when it stops one. It writes none for a unit that it finds running.
func returnUnits() error {
	files, _ := filepath.Glob("/run/systemd/system/*.d/zz-quorate.conf") // the pattern is well formed
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		theirs := filepath.Join(filepath.Dir(name), "50-pacemaker.conf")
		if _, err := os.Stat(theirs); err != nil && strings.Contains(string(text), "Restart=no") {
			if err := os.WriteFile(theirs, []byte("[Unit]\nBefore="+pacemakerUnit+"\n[Service]\nRestart=no\n"), 0o644); err != nil {
				return err
			}
		}
		if err := os.Remove(name); err != nil {
			return err
		}
	}
	return nil
}

// hiddenFiles lists the files of cibsecret that a configuration refers to.
func hiddenFiles(doc *cib.Document) (files []string) {
	for _, ref := range cib.SecretReferences(&doc.Config) {
		if kind, name, _ := cib.ParseReference(ref); kind == "file" && strings.HasPrefix(name, cib.HiddenFolder+"/") {
			files = append(files, name)
		}
	}
	return files
}

// looks reports whether a request changes nothing.
func (r *request) looks() bool {
	return r.Op == opObserve || r.Op == opHistory || r.Op == steps.Inspect
}
