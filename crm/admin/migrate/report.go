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
	"os"
	"path"
	"path/filepath"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
)

// InspectReport is Cluster.Inspect for the files of a crm_report, as a folder or a tar archive. The history is nil
// unless it is asked for.
func InspectReport(ctx context.Context, name string, withHistory bool) (Findings, *History, error) {
	r := &report{}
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
	f = append(f, r.inspectSbd()...)
	if len(r.doc.Status.Nodes) == 0 {
		f.add(Blocks, "cib.xml", "save it with cibadmin --query", "it has no status")
	}
	f.add(Differs, "the report", "run crm migrate inspect on a node", "agents, units, ports and other clients of corosync were not inspected")
	return f, r.history, nil
}

// report collects the files of a crm_report, which has most of them once for each node.
type report struct {
	conf     *corosync.Config
	doc      *cib.Document
	sbd      sbdSettings
	findings Findings
	history  *History
}

func (r *report) take(ctx context.Context, file string, size int64, content io.Reader) error {
	base := path.Base(file)
	isInput := r.history != nil && inputName.MatchString(base)
	if base != "corosync.conf" && base != "cib.xml" && base != "cib.xml.live" && base != "sbd" && !isInput {
		return ctx.Err()
	}
	limit := int64(maxCIB)
	if base == "corosync.conf" || base == "sbd" {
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
	case len(bytes.TrimSpace(data)) == 0: // of a node on which the cluster did not run
	case base == "sbd":
		r.sbd = parseSbd(string(data))
	case base == "corosync.conf":
		r.conf, err = corosync.Parse(data)
	default:
		err = r.takeCIB(data)
	}
	if err != nil {
		return &fs.PathError{Op: "read", Path: file, Err: err}
	}
	return nil
}

// inspectSbd judges the settings of sbd, if Pacemaker has found it running.
func (r *report) inspectSbd() (f Findings) {
	doc, _ := cib.Import(r.doc)
	if !options.Enabled(doc, time.Now(), "have-watchdog") {
		return nil
	}
	if r.sbd == nil {
		f.add(Differs, "the report", "put /etc/default/sbd or /etc/sysconfig/sbd into its folder", "the settings of sbd were not inspected")
		return f
	}
	d := f.translateSbd("sbd", r.sbd, "")
	if d.Disk != "" {
		d.Time = "the timeout of the disk's header"
	}
	dogs := map[string]*dog{}
	for _, m := range membersOf(r.conf, doc) {
		dogs[m.Name] = d
	}
	f.watchdogs(r.conf, doc, dogs)
	return f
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
