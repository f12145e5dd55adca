package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/contract"
	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/status"
)

// Order says how a backup is made.
type Order struct {
	// Recipients can read the backup. Without any, those of the machine's file are taken.
	Recipients []age.Recipient
	// Folder takes the files, unless Program is set: that gets each on its standard input. Fetch, if set, prints them again.
	Folder, Program, Fetch string
	// Keep is how many backups are left in the folder. Zero keeps all.
	Keep int
	// DataTime and DataSize bound the data of each resource.
	DataTime time.Duration
	DataSize int64
	// Audit has the audit log written beside the backup.
	Audit bool
	// Tested are the reports of the agents that were tried on this machine.
	Tested []contract.Report
}

// Create writes a backup, reads it back and restores it in memory. It returns a summary together with an error when the
// backup was made, but data are missing or older backups could not be removed.
func (m *Machine) Create(ctx context.Context, cl *client.Client, o *Order) (*Summary, error) {
	if len(o.Recipients) == 0 {
		text, err := os.ReadFile(m.RecipientsFile())
		if err != nil {
			return nil, admin.Failf("no-recipient", "nobody is named who can read the backup").
				Next("crm backup key FILE, on a machine outside the cluster, makes a key; write the recipient that it prints into %s, or give --recipient", m.RecipientsFile())
		}
		if o.Recipients, err = sealed.ParseRecipients(text); err != nil {
			return nil, admin.Failf("no-recipient", "%s: %w", m.RecipientsFile(), err)
		}
	}
	sign, open, err := m.nodeKeys()
	if err != nil {
		return nil, err
	}
	content, sources, err := m.backupContent(ctx, cl, open)
	if err != nil {
		return nil, err
	}
	content.Tested = o.Tested
	// A key that nobody keeps lets this process read what it has written, as whoever restores it will.
	again, reader, err := onceOnly(o.Recipients)
	if err != nil {
		return nil, err
	}
	name := Name(content.Cluster, content.Time)
	if o.Program == "" {
		name = filepath.Join(o.Folder, name)
		dropUnfinished(filepath.Dir(name), time.Now())
	} else {
		// Names count seconds, and a program may write over what it has: the next backup must get another one.
		defer func() { time.Sleep(min(time.Until(content.Time.Truncate(time.Second).Add(time.Second)), time.Second)) }()
	}
	missing := m.takeData(ctx, cl, o, sources, content, name)
	if o.Audit {
		missing = admin.Join(missing, m.takeAudit(ctx, o, content, name))
	}
	var buf bytes.Buffer
	if err := Write(&buf, content, sign, append(o.Recipients, reader)...); err != nil {
		return nil, err
	}
	data := buf.Bytes()
	if o.Program != "" {
		if err = pipeBackup(ctx, o.Program, name, &buf); err == nil && o.Fetch != "" {
			data, err = SourceOf(ctx, o.Fetch).All(name)
		}
	} else if err = putFile(name, &buf); err == nil {
		data, err = os.ReadFile(name)
	} else {
		for _, d := range content.Data { // on a full disk nobody would ever remove them
			err = errors.Join(err, os.Remove(filepath.Join(filepath.Dir(name), d.File)))
		}
	}
	if err != nil {
		return nil, admin.Join(err, missing)
	}
	back, err := Read(bytes.NewReader(data), again)
	if err != nil {
		return nil, admin.Failf("bad-backup", "%s was written and cannot be read back: %w", name, err)
	}
	summary, err := summarize(back, name)
	if err != nil {
		return nil, admin.Join(err, missing)
	}
	if o.Program == "" || o.Fetch != "" {
		if err := checkData(SourceOf(ctx, o.Fetch), back, name, nil); err != nil {
			return summary, admin.Join(err, missing)
		}
	}
	if missing == nil {
		m.passed(back)
	}
	if o.Keep > 0 && o.Program == "" {
		var resources []string
		for _, from := range sources {
			resources = append(resources, from.resource)
		}
		if err := dropOld(filepath.Dir(name), filepath.Base(name), o.Keep, resources); err != nil {
			return summary, admin.Join(err, missing)
		}
	}
	return summary, missing
}

// put stores a file of a backup in the folder, or by the program.
func (o *Order) put(ctx context.Context, folder, name string, data io.Reader) error {
	if o.Program != "" {
		return pipeBackup(ctx, o.Program, name, data)
	}
	return putFile(filepath.Join(folder, name), data)
}

// backupContent collects what a backup has, and where its data come from.
func (m *Machine) backupContent(ctx context.Context, cl *client.Client, open *sealed.Key) (*Content, []dataSource, error) {
	l, err := cl.Local(ctx)
	if err != nil {
		return nil, nil, err
	}
	st, err := cl.State(ctx, !l.Quorate || l.Leader == "")
	if err != nil {
		return nil, nil, err
	}
	if !l.Quorate || l.Leader == "" {
		m.warn("%s", status.StaleLine(l))
	}
	secrets, err := cl.Secrets(ctx)
	if err != nil {
		return nil, nil, err
	}
	c := &Content{Manifest: Manifest{Time: time.Now().UTC().Truncate(time.Second), Cluster: st.ClusterName(), ID: st.ClusterID, Node: l.Node, Version: version.Version,
		Revision: st.Revision, Audit: map[string]Head{}, MissingFor: map[string][]string{}}, Etc: map[string][]byte{}}
	for node, head := range st.AuditHeads {
		c.Audit[node] = Head{Seq: head.Seq, Hash: head.Hash}
	}
	doc := *st.Document
	doc.Status = cib.Status{}
	c.Configuration = cibxml.Write(&doc, cibxml.Options{NoStatus: true})
	for i := range secrets {
		sec := &secrets[i]
		one := Secret{Name: sec.Name}
		for j := range sec.Sealed {
			if !sec.All {
				one.Nodes = append(one.Nodes, sec.Sealed[j].Node)
			}
		}
		if one.Value, err = open.Open(sec.Name, sec.For(l.Node)); err != nil {
			c.Missing, c.MissingFor[sec.Name] = append(c.Missing, sec.Name), one.Nodes
			m.warn("the secret %s is not in the backup: this node cannot open it; make a backup on one of its nodes, too", sec.Name)
			continue
		}
		c.Secrets = append(c.Secrets, one)
	}
	m.takeSettings(ctx, cl, st, c)
	files := append([]string{"backup-recipients"}, nodeSettings...)
	sources, err := dataSources(st)
	if err != nil {
		return nil, nil, err
	}
	for _, from := range sources {
		if name := DataPrograms + from.program; agents.ValidateName("backup program", from.program) == nil && !slices.Contains(files, name) {
			files = append(files, name)
		}
	}
	for _, ref := range cib.SecretReferences(&doc.Config) {
		if name := SecretFile(ref); name != "" {
			files = append(files, name)
		}
	}
	for _, name := range files {
		data, err := os.ReadFile(filepath.Join(m.Etc, name))
		switch {
		case err == nil:
			c.Etc[name] = data
		case !errors.Is(err, fs.ErrNotExist):
			return nil, nil, err
		case strings.HasPrefix(name, "secrets/"):
			m.warn("the secret file %s is not on this node, and so not in the backup", name)
		}
	}
	return c, sources, nil
}

// onceOnly makes an identity for one use, of a kind that goes together with the recipients.
func onceOnly(with []age.Recipient) (age.Identity, age.Recipient, error) {
	switch with[0].(type) {
	case *sealed.Recipient:
		id, err := sealed.NewIdentity()
		if err != nil {
			return nil, nil, err
		}
		return id, id.Recipient(), nil
	case *age.HybridRecipient:
		id, err := age.GenerateHybridIdentity()
		if err != nil {
			return nil, nil, err
		}
		return id, id.Recipient(), nil
	}
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, nil, err
	}
	return id, id.Recipient(), nil
}
