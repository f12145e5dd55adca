package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/audit/integrity"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
)

// Times of the watch over files. A look costs some hundred stats.
const (
	lookEvery   = 5 * time.Minute
	lookSettle  = time.Minute
	rpmTime     = 30 * time.Second
	tellEvery   = 20 * time.Second
	maxReported = 50 // records of one look, and changes that are kept until somebody has seen them
)

// changedFile has what was changed and was not confirmed yet. The runner, which alone may read all files, writes it for the node process.
func (p Paths) changedFile() string { return filepath.Join(p.nodeDir(), "files-changed") }

// newWatch watches what only upgrades and administrators change. Keys that the cluster renews by itself are not in it: the audit log has those.
func newWatch(p Paths, cfg *Config, launcher *subprocess.Launcher) *integrity.Watch {
	w := &integrity.Watch{Store: filepath.Join(p.runnerDir(), "files.json"), Settle: lookSettle, Packages: "/var/lib/dpkg/info",
		Paths: []string{p.Etc, filepath.Join(p.runnerDir(), "secrets.key")}}
	w.Paths = append(append(w.Paths, cfg.AgentDirs...), cfg.FenceDirs...)
	for _, source := range cfg.sources() {
		if token, isFile := strings.CutPrefix(source.Token, "ref:file:"); isFile {
			w.Except = append(w.Except, token)
		}
	}
	if p.Root != "" { // one of several nodes on this machine
		w.Settle = 0
		return w
	}
	w.Paths = append(w.Paths, "/usr/lib/ocf/resource.d", "/usr/lib/ocf/lib", "/usr/sbin/fence_*", "/usr/lib*/stonith/plugins/external/*", "/usr/lib/systemd/system/quorated.service", "/etc/systemd/system/quorated.service*")
	if _, err := os.Stat(w.Packages); err != nil {
		w.Ask = askRPM(launcher)
	}
	if self, err := os.Executable(); err == nil {
		prefix := filepath.Dir(filepath.Dir(self))
		list := filepath.Join(prefix, "share", "quorate", "SHA256SUMS")
		w.Manifests = []string{list}
		w.Paths = append(w.Paths, self, list, filepath.Join(prefix, "libexec", "quorate"))
	}
	return w
}

// askRPM lists the digests in the packages that have these files (rpm(8), "query options"). Without rpm, or an answer, it lists none.
func askRPM(launcher *subprocess.Launcher, options ...string) func(paths []string) []byte {
	return func(paths []string) (list []byte) {
		ctx, cancel := context.WithTimeout(context.Background(), rpmTime)
		defer cancel()
		for _, path := range paths {
			if !bytes.Contains(list, []byte("  "+path+"\n")) { // each answer has a whole package
				o, _ := launcher.Exec(ctx, subprocess.Spec{Path: "/usr/bin/rpm", Timeout: rpmTime, Head: subprocess.MaxHead, Label: "package of a changed file",
					Args: slices.Concat(options, []string{"--query", "--queryformat", `[%{FILEDIGESTS}  %{FILENAMES}\n]`, "--file", path})})
				list = append(list, o.Stdout.Head...)
			}
		}
		return list
	}
}

// watchFiles looks at the files until ctx ends, and records and passes on what was changed.
func watchFiles(ctx context.Context, p Paths, w *integrity.Watch, log *audit.Log, logger hclog.Logger) {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	patrol := audit.Patrol{Dir: log.Dir()}
	for first := true; ; first = false {
		list, err := w.Look(time.Now())
		if err != nil {
			logger.Warn("files are not compared", "error", err)
		}
		if server.CheckFolder(p.Socket()) != nil {
			list = append(list, integrity.Change{Path: filepath.Dir(p.Socket()), What: "may be written by everybody"})
		}
		bad, err := log.Check()
		if err != nil {
			logger.Error("audit log", "error", err)
		}
		if bad != nil {
			list = append(list, integrity.Change{Path: log.Path(bad.File), What: fmt.Sprintf("was cut, replaced or removed at record %d", bad.Seq)})
		}
		if !first { // to read the whole log would slow the start of services
			breaks, err := patrol.Look()
			if err != nil {
				logger.Warn("audit log", "error", err)
			}
			for _, b := range breaks {
				list = append(list, integrity.Change{Path: log.Path(b.File), What: fmt.Sprintf("was changed at record %d", b.Seq)})
			}
		}
		if err := reportFiles(p, list, log); err != nil {
			logger.Error("changed files", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// reportFiles writes the records of changes, and those that no upgrade made for the node process.
func reportFiles(p Paths, list []integrity.Change, log *audit.Log) error {
	var upgraded, bad []string
	var errs error
	for i := range list {
		c := &list[i]
		if c.Upgraded {
			upgraded = append(upgraded, c.Path)
			continue
		}
		if bad = append(bad, c.Path+" "+c.What); len(bad) <= maxReported {
			data := map[string]any{"file": c.Path, "what": c.What}
			// Settings, secrets and keys have none: records go to others, and a password can be guessed by its digest.
			if !strings.HasPrefix(c.Path, filepath.Clean(p.Etc)+"/") && filepath.Dir(c.Path) != p.runnerDir() {
				data["was"], data["sha256"] = c.Was, c.Now
			}
			_, err := log.Append("file-changed", data, true)
			errs = errors.Join(errs, err)
		}
	}
	if len(upgraded) > 0 {
		_, err := log.Append("files-upgraded", map[string]any{"files": upgraded[:min(len(upgraded), maxReported)], "count": len(upgraded)}, true)
		errs = errors.Join(errs, err)
	}
	if len(bad) == 0 {
		return errs
	}
	return errors.Join(errs, p.keepChanged(bad))
}

// keepChanged adds to what the cluster is told until somebody has seen it.
func (p Paths) keepChanged(bad []string) error {
	if old, err := changedFiles(p); err == nil {
		bad = append(old, slices.DeleteFunc(bad, func(text string) bool { return slices.Contains(old, text) })...)
	}
	data, err := json.Marshal(bad[max(0, len(bad)-maxReported):])
	if err != nil {
		return err
	}
	// Whatever stands there in the folder of the node process is not followed.
	if err := os.Remove(p.changedFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(p.changedFile(), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

func changedFiles(p Paths) (list []string, err error) {
	data, err := os.ReadFile(p.changedFile())
	if err != nil {
		return nil, err
	}
	return list, json.Unmarshal(data, &list)
}

// tellFiles has the cluster know of changed files, by an attribute of this node: alert agents are called for it, and each node shows it. Who has looked
// at them removes the attribute.
func (d *instance) tellFiles(ctx context.Context) {
	told, wait := "", time.Second/2
	for {
		wait = min(2*wait, tellEvery)
		if _, err := os.Stat(d.paths.changedFile()); err == nil && told == "" {
			wait = time.Second // the node has not joined yet
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		told = d.tellFilesOnce(ctx, told)
	}
}

// tellFilesOnce returns what the cluster was told; told is what it was told before by this process.
func (d *instance) tellFilesOnce(ctx context.Context, told string) string {
	list, err := changedFiles(d.paths)
	if err != nil || len(list) == 0 {
		return ""
	}
	s, err := d.loop.State(ctx, true)
	if err != nil || s.Member(d.name) == nil || !s.Member(d.name).Online {
		return told
	}
	text := strings.Join(list, "; ")
	if len(text) > 500 {
		text = fmt.Sprintf("%d files: %s ...", len(list), strings.ToValidUTF8(text[:480], ""))
	}
	now := filesAttribute(s, d.name)
	if now == text {
		return text
	}
	if now == "" && told == text {
		if err := os.Remove(d.paths.changedFile()); err != nil { // somebody has seen them
			d.log.Warn("changed files", "error", err)
		}
		return ""
	}
	if _, out, err := d.loop.Propose(ctx, &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: time.Now().UnixMilli(),
		Attributes: []command.Attribute{{Node: d.name, Name: command.FilesAttribute, Value: text}}}); err != nil || out.Err != nil {
		return told
	}
	return text
}

func filesAttribute(s *command.State, node string) string {
	st := s.Document.Status.Node(node)
	if st == nil {
		return ""
	}
	text, _ := cib.Value(st.Attributes, command.FilesAttribute)
	return text
}
