package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// MetaAttribute is the meta-attribute that names the program which writes the data of a resource: a file in backup.d on the nodes.
const MetaAttribute = "backup"

// DataPrograms begins the names of these programs below /etc/quorate.
const DataPrograms = "backup.d/"

// Bounds of the data of one resource, where the command does not say otherwise.
const (
	DataTime = time.Hour
	DataSize = 100 << 30
	// dataSuffix ends the names of files with data. They stand beside the backup that names them.
	dataSuffix = ".data.age"
)

// dataFile is the name of the file with the data of a resource that belongs to a backup.
func dataFile(backup, resource string) string {
	return strings.TrimSuffix(backup, ".age") + "." + resource + dataSuffix
}

// withData notes for each backup whose data are among the files.
func withData(list []File, files []string) []File {
	for i := range list {
		prefix := strings.TrimSuffix(filepath.Base(list[i].File), "age")
		for _, file := range files {
			rest, own := strings.CutPrefix(filepath.Base(file), prefix)
			if resource, data := strings.CutSuffix(rest, dataSuffix); own && data {
				list[i].Data = append(list[i].Data, resource)
			}
		}
	}
	return list
}

// dataSource is a resource whose data a program writes.
type dataSource struct{ resource, program, node string }

// dataSources lists them with the nodes where they run; no node = nowhere. Of a clone one instance is enough, the promoted one if there is one.
func dataSources(st *command.State) ([]dataSource, error) {
	view, err := policy.State(policy.Input{Document: command.PolicyDocument(st, ""), Now: time.Now(), Quorate: true})
	if err != nil {
		return nil, err
	}
	var list []dataSource
	promoted := map[string]bool{}
	for _, r := range view.All {
		program := r.Meta[MetaAttribute]
		if r.Kind != cib.Primitive || program == "" {
			continue
		}
		id, _, _ := strings.Cut(r.ID, ":")
		one := dataSource{resource: id, program: program}
		at := slices.IndexFunc(list, func(s dataSource) bool { return s.resource == one.resource })
		if at < 0 {
			at, list = len(list), append(list, one)
		}
		if isPromoted := r.Role == model.RolePromoted; len(r.Active) > 0 && (list[at].node == "" || isPromoted && !promoted[one.resource]) {
			list[at].node, promoted[one.resource] = r.Active[0].Name, isPromoted
		}
	}
	return list, nil
}

// dataReader reads what the program of a resource writes, as it comes.
type dataReader struct {
	ctx  context.Context
	cl   *client.Client
	ask  api.DumpRequest
	buf  []byte
	last *api.DumpReply
}

func (r *dataReader) Read(p []byte) (int, error) {
	for len(r.buf) == 0 {
		if r.last != nil && r.last.Ended {
			return 0, io.EOF
		}
		reply, err := r.cl.Dump(r.ctx, r.ask)
		if err != nil {
			return 0, err
		}
		r.last, r.buf, r.ask.ID = reply, reply.Data, reply.ID
	}
	n := copy(p, r.buf)
	r.buf = r.buf[n:]
	return n, nil
}

// takeData has the data of all resources that have a program for it written beside the backup, and enters them into its manifest. What cannot be had is an
// error that does not keep the backup from being made.
func (m *Machine) takeData(ctx context.Context, cl *client.Client, o *Order, list []dataSource, b *Content, name string) error {
	var failed []error
	for _, from := range list {
		fail := func(err error) {
			b.Lacks = append(b.Lacks, from.resource)
			failed = append(failed, admin.Failf("no-data", "the data of %s are not in the backup: %w", from.resource, err).Next(
				"%s on %s writes them, while %s is active there, for those whom backup-recipients names there", filepath.Join(m.Etc, DataPrograms, from.program), cmp.Or(from.node, "a node"), from.resource))
		}
		if from.node == "" {
			fail(admin.Failf("no-data", "it is not active"))
			continue
		}
		r := &dataReader{ctx: ctx, cl: cl, ask: api.DumpRequest{Node: from.node, Resource: from.resource, Program: from.program, Most: o.DataSize, Time: o.DataTime}}
		sum := sha256.New()
		d := Data{Resource: from.resource, Node: from.node, Program: from.program, File: dataFile(filepath.Base(name), from.resource)}
		err := o.put(ctx, filepath.Dir(name), d.File, io.TeeReader(r, sum))
		if err == nil && (r.last == nil || !r.last.Ended) {
			err = admin.Failf("program-failed", "%s ended before it had read them all", o.Program)
		}
		if err != nil {
			fail(err)
			continue
		}
		d.Bytes, d.SHA256 = r.last.Bytes, hex.EncodeToString(sum.Sum(nil))
		b.Data = append(b.Data, d)
	}
	return admin.Join(failed...)
}

// checkData compares the data beside a backup with what its manifest says. With identities they are also opened, to their end.
func checkData(from Source, b *Content, name string, identities []age.Identity) error {
	var bad []error
	for _, d := range b.Data {
		path := filepath.Join(filepath.Dir(name), d.File)
		if err := from(path, func(r io.Reader) error { return copyData(io.Discard, r, &d, identities) }); err != nil {
			bad = append(bad, fmt.Errorf("the data of %s: %w", d.Resource, err))
		}
	}
	if len(bad) == 0 {
		return nil
	}
	return &admin.Error{Code: "bad-backup", Err: admin.Join(bad...)}
}

// copyData reads a file of data to its end and compares it with the manifest. With identities it writes what is in it.
func copyData(to io.Writer, file io.Reader, d *Data, identities []age.Identity) error {
	sum := sha256.New()
	in := io.TeeReader(file, sum)
	if len(identities) > 0 {
		plain, err := sealed.Decrypt(in, identities...)
		if err != nil {
			return admin.Failf("bad-backup", "%s: %w", d.File, err)
		}
		_, err = io.Copy(to, plain)
		if _, file := errors.AsType[*fs.PathError](err); file {
			return err
		} else if err != nil {
			return admin.Failf("bad-backup", "%s is damaged or cut off: %w", d.File, err)
		}
	}
	if _, err := io.Copy(io.Discard, in); err != nil {
		return err
	}
	if hex.EncodeToString(sum.Sum(nil)) != d.SHA256 {
		return admin.Failf("bad-backup", "%s is not as it was written", d.File)
	}
	return nil
}

// GiveData writes nothing before all is known to be right. The data may be larger than the free disk, so they are read twice. The
// second time they must begin alike: the header holds the key that proves each later piece.
func GiveData(to io.Writer, from Source, path string, d *Data, identities []age.Identity) error {
	const header = 1 << 20
	var first []byte
	for _, keys := range [][]age.Identity{nil, identities} {
		err := from(path, func(r io.Reader) error {
			in := bufio.NewReaderSize(r, header)
			begin, _ := in.Peek(header) // the file may be shorter
			if keys == nil {
				first = bytes.Clone(begin)
			} else if !bytes.Equal(first, begin) {
				return admin.Failf("bad-backup", "%s has changed while it was read", path)
			}
			return copyData(to, in, d, keys)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
