package migrate

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
)

// InspectReport is Cluster.Inspect for the files of a crm_report, as a folder or a tar archive. The history is nil
// unless it is asked for.
func InspectReport(ctx context.Context, name string, withHistory bool) (Findings, *History, error) {
	r := &report{settings: map[string]variables{}}
	if withHistory {
		if err := checkTools(); err != nil {
			return nil, nil, admin.Failf("not-installed", "--history compares with Pacemaker's crm_simulate: %w", err)
		}
		r.history = &History{}
	}
	if err := eachFile(name, func(file string, size int64, content io.Reader) error { return r.take(ctx, file, size, content) }); err != nil {
		return nil, nil, admin.Failf("bad-file", "%s: %w", name, err)
	}
	switch {
	case r.conf == nil:
		return nil, nil, admin.Failf("bad-file", "%s has no corosync.conf", name)
	case r.doc == nil:
		return nil, nil, admin.Failf("bad-file", "%s has no cib.xml", name)
	}
	now := time.Now()
	if seconds, err := strconv.ParseInt(r.doc.Head.ExecutionDate, 10, 64); err == nil {
		now = time.Unix(seconds, 0)
	}
	f := append(inspectFiles(r.conf, r.doc, now), r.findings...)
	f = append(f, r.survey(ctx)...)
	if len(r.doc.Status.Nodes) == 0 {
		f.add(Blocks, "cib.xml", "save it with cibadmin --query", "it has no status")
	}
	if r.otherConf {
		f.add(Differs, "corosync.conf", "make it the same on all nodes", "the nodes have different ones, and only one was inspected")
	}
	f.add(Unchecked, "Pacemaker", onNodeRemedy, "what its scheduler has still to do")
	return f, r.history, nil
}

// report collects the files of a crm_report, which has most of them once for each node.
type report struct {
	conf      *corosync.Config
	doc       *cib.Document
	otherConf bool // a node has a corosync.conf with other settings
	// settings are the files named sbd and pacemaker, by their paths.
	settings map[string]variables
	findings Findings
	history  *History
}

func (r *report) take(ctx context.Context, file string, size int64, content io.Reader) error {
	base := path.Base(file)
	isInput := r.history != nil && inputName.MatchString(base)
	folder := path.Base(path.Dir(file)) // Programs, init scripts and the files of logrotate have these names, too.
	isSettings := (base == "sbd" || base == "pacemaker") && folder != "sbin" && !strings.HasSuffix(folder, ".d")
	if base != "corosync.conf" && base != "cib.xml" && base != "cib.xml.live" && !isSettings && !isInput {
		return ctx.Err()
	}
	limit := int64(maxCIB)
	if base == "corosync.conf" || isSettings {
		limit = corosync.MaxSize
	}
	if size > limit { // before any of it is unpacked
		return fmt.Errorf("%s is %w: it has %d bytes, and at most %d are read", file, bounded.ErrTooLarge, size, limit)
	}
	data, err := bounded.ReadAll(content, limit)
	switch {
	case err != nil:
	case isInput:
		r.history.skip(file, r.history.compare(ctx, file, data, simulate))
	case isSettings:
		r.settings[file] = parseVariables(string(data))
	case len(bytes.TrimSpace(data)) == 0: // of a node on which the cluster did not run
	case base == "corosync.conf":
		earlier := r.conf
		r.conf, err = corosync.Parse(data)
		r.otherConf = r.otherConf || err == nil && earlier != nil && !sameSettings(earlier, r.conf)
	default:
		err = r.takeCIB(data)
	}
	if err != nil {
		return &fs.PathError{Op: "read", Path: file, Err: err}
	}
	return nil
}

// survey goes through the checks of each node with what the report has of it.
func (r *report) survey(ctx context.Context) (f Findings) {
	doc, _ := cib.Import(r.doc)
	members := membersOf(r.conf, doc)
	version, _ := cib.Value(doc.Config.Properties, "dc-version")
	found, _ := cib.Value(doc.Config.Properties, "have-watchdog")
	_, relied := command.WatchdogTimeout(doc)
	sbdRuns := isOn(found) || len(sbdDevices(&doc.Config)) > 0 || relied && found == ""
	surveys := map[string]*survey{}
	for _, m := range members {
		s := &surveyor{node: m.Name, hostname: m.Name, sbdRuns: sbdRuns, pacemakerFile: r.settingsOf("pacemaker", m, members), sbdFile: r.settingsOf("sbd", m, members)}
		s.Version = versionText.FindString(version)
		surveys[m.Name] = s.check(ctx, false)
		if d := s.Watchdog; d != nil && d.Disk != "" {
			d.Time = "the timeout of the disk's header"
		}
	}
	f.surveys(r.conf, doc, surveys)
	return f
}

// settingsOf returns the file of a program from below the folder of a node, or else one from outside the folders of all nodes; nil = there is none.
func (r *report) settingsOf(program string, node member, all []member) (common variables) {
	for _, file := range slices.Sorted(maps.Keys(r.settings)) {
		folders := strings.Split(path.Dir(file), "/")
		owns := func(m member) bool {
			short, _, _ := strings.Cut(m.Name, ".")
			return slices.Contains(folders, m.Name) || slices.Contains(folders, short)
		}
		switch {
		case path.Base(file) != program:
		case owns(node):
			return r.settings[file]
		case !slices.ContainsFunc(all, owns):
			common = r.settings[file]
		}
	}
	return common
}

// takeCIB keeps the newest CIB with a status. A report has that as cib.xml.live, and the file from the disk as cib.xml.
func (r *report) takeCIB(data []byte) error {
	doc, problems, err := cibxml.Read(data)
	if err != nil {
		return err
	}
	if r.doc != nil && !supersedes(doc, r.doc) {
		return nil
	}
	r.doc, r.findings = doc, nil
	for _, p := range problems {
		r.findings.problem(Differs, p)
	}
	return nil
}

func supersedes(doc, other *cib.Document) bool {
	if has := len(doc.Status.Nodes) > 0; has != (len(other.Status.Nodes) > 0) {
		return has
	}
	return versionOf(other).before(versionOf(doc)) || versionOf(doc) == versionOf(other) && doc.Head.NumUpdates > other.Head.NumUpdates
}

// eachFile calls visit for the plain files below a folder, or in a tar archive. It unpacks nothing to the disk.
func eachFile(name string, visit func(file string, size int64, content io.Reader) error) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	if info, err := f.Stat(); err != nil || !info.IsDir() {
		return eachInArchive(bufio.NewReader(f), visit)
	}
	return fs.WalkDir(os.DirFS(name), ".", func(file string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		content, err := os.Open(filepath.Join(name, file))
		if err != nil {
			return err
		}
		return errors.Join(visit(file, info.Size(), content), content.Close())
	})
}

func eachInArchive(in *bufio.Reader, visit func(file string, size int64, content io.Reader) error) error {
	var plain io.Reader = in
	switch magic, _ := in.Peek(3); { // a shorter file is no archive, as the reader will say
	case bytes.HasPrefix(magic, []byte("BZh")):
		plain = bzip2.NewReader(in)
	case bytes.HasPrefix(magic, []byte{0x1f, 0x8b}):
		unzipped, err := gzip.NewReader(in)
		if err != nil {
			return err
		}
		plain = unzipped
	}
	for archive := tar.NewReader(plain); ; {
		head, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return errors.Join(errors.New("expected a folder, or a whole tar archive that is plain or compressed by gzip or bzip2; unpack any other first"), err)
		}
		if head.Typeflag != tar.TypeReg {
			continue
		}
		if err := visit(head.Name, head.Size, archive); err != nil {
			return err
		}
	}
}
