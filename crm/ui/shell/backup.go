package shell

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/admin/backup"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
)

func backupLevel() *level {
	return &level{name: "backup", help: "Backups: one encrypted file from which the cluster can be made again on empty machines.", commands: []*row{
		{name: "key", args: "FILE", example: "crm backup key backup.key", help: "make a key that opens backups, and print the recipient that belongs to it; keep the file away from the cluster", run: (*Shell).cmdBackupKey},
		{name: "create", json: true, args: "[--recipient AGE1...]... [--recipients FILE] [--keep N] [--data-time TIME] [--data-size GIB] [FOLDER | --program PROGRAM [--fetch PROGRAM]]", example: "crm backup create --keep 30 /mnt/backup",
			help: "write a backup, read it back, restore it in memory, and have that cluster lose each node. The data of resources whose meta-attribute backup names a program in /etc/quorate/backup.d are put beside it, each within an hour and 100 GiB if nothing else is said", run: (*Shell).cmdBackupCreate},
		{name: "list", json: true, args: "[FOLDER | --fetch PROGRAM]", example: "crm backup list /mnt/backup", help: "list the backups in a folder, or those that a program can fetch: it prints their names, and with a name as argument that file", run: (*Shell).cmdBackupList},
		{name: "verify", json: true, args: "--identity KEYFILE [--signer KEY] [--fetch PROGRAM] FILE", example: "crm backup verify --identity backup.key web-20260301T120000Z.age",
			help: "restore a backup in memory, and have that cluster lose each node", run: (*Shell).cmdBackupVerify},
		{name: "data", args: "--identity KEYFILE [--signer KEY] [--fetch PROGRAM] FILE RESOURCE", example: "crm backup data --identity backup.key web-20260301T120000Z.age db > db.sql",
			help: "write the data of a resource, as its program gave them for the backup, to standard output", run: (*Shell).cmdBackupData},
		{name: "restore", args: "--identity KEYFILE [--signer KEY] [--fetch PROGRAM] [--node NAME] [--link LINK=ADDRESS]... [--yes] [--plan ID] FILE", example: "crm backup restore --identity backup.key web-20260301T120000Z.age",
			help: "make the cluster of a backup on this empty machine; in a cluster, make its configuration that of the backup, as a plan", run: (*Shell).cmdBackupRestore},
	}}
}

// backupOptions are what the commands of the level take.
type backupOptions struct {
	joining
	planOptions
	recipients []age.Recipient
	identities []age.Identity
	signer     string
	program    string
	fetch      string
	keep       int
	dataTime   time.Duration
	dataSize   int64
}

// folder returns a folder of the daemon: "etc" or "var".
func (s *Shell) folder(name string) string {
	if root := s.cfg.Getenv("QUORATE_ROOT"); root != "" {
		return filepath.Join(root, name)
	}
	return map[string]string{"etc": "/etc/quorate", "var": "/var/lib/quorate"}[name]
}

func (s *Shell) backupOptions(c *call, known ...string) (*backupOptions, error) {
	o := &backupOptions{planOptions: planOptions{yes: s.opts.yes, message: s.opts.message}, dataTime: dataTime, dataSize: dataSize}
	var words []string
	for i := 0; i < len(c.args); i++ {
		name, value, has := strings.Cut(c.args[i], "=")
		if !strings.HasPrefix(name, "-") || name == "-" {
			o.planOptions.rest = append(o.planOptions.rest, c.args[i])
			continue
		}
		if !slices.Contains(known, name) {
			return nil, c.usage("%q is not known", c.args[i])
		}
		if name == "--yes" {
			o.yes = true
			continue
		}
		if !has {
			if i++; i >= len(c.args) {
				return nil, c.usage("%s needs a value", name)
			}
			value = c.args[i]
		}
		var err error
		switch name {
		case "--recipient", "--recipients":
			text := []byte(value)
			if name == "--recipients" {
				if text, err = s.readInput(value); err != nil {
					return nil, err
				}
			}
			list, err := age.ParseRecipients(sealed.KeyLines(text))
			if err != nil {
				return nil, c.usage("%s %s: %v; \"crm backup key FILE\" makes a key and prints its recipient", name, value, err)
			}
			o.recipients = append(o.recipients, list...)
		case "--identity":
			text, err := s.readInput(value)
			if err != nil {
				return nil, err
			}
			list, err := age.ParseIdentities(sealed.KeyLines(text))
			if err != nil {
				return nil, failf("bad-backup", "%s is no file with a key that opens backups: %w", value, err)
			}
			o.identities = append(o.identities, list...)
		case "--signer":
			o.signer = value
		case "--program":
			o.program = value
		case "--fetch":
			o.fetch = value
		case "--plan":
			o.id = value
		case "--data-time":
			ms, err := cib.ParseInterval(value)
			if o.dataTime = time.Duration(ms) * time.Millisecond; err != nil || ms <= 0 || o.dataTime > agents.MaxTimeout {
				return nil, c.usage("--data-time %q: a time, such as 30min", value)
			}
		case "--data-size":
			gib, err := strconv.ParseInt(strings.TrimSuffix(value, "GiB"), 10, 32)
			if o.dataSize = gib << 30; err != nil || gib < 1 {
				return nil, c.usage("--data-size %q: a number of GiB from 1", value)
			}
		case "--keep":
			if o.keep, err = strconv.Atoi(value); err != nil || o.keep < 1 {
				return nil, c.usage("--keep %q: a number from 1", value)
			}
		default: // as crm cluster init has it
			words = append(words, name, value)
		}
	}
	j, err := (&call{ctx: c.ctx, cmd: c.cmd, args: words}).joining()
	if err == nil {
		o.joining = *j
	}
	return o, err
}

func (s *Shell) cmdBackupKey(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(c.args[0], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "# opens backups of Quorate for %s\n%s\n", id.Recipient(), id)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	s.printf("%s\n", id.Recipient())
	if s.cfg.Terminal {
		s.info("that is the recipient: put it into %s on the nodes, and keep %s elsewhere, in two places: without it no backup can be read", s.recipientsFile(), c.args[0])
	}
	return nil
}

func (s *Shell) recipientsFile() string { return filepath.Join(s.folder("etc"), "backup-recipients") }

// backupName matches the names of backups: CLUSTER-TIME.age.
const backupTime = "20060102T150405Z"

func backupName(cluster string, at time.Time) string {
	name := strings.Map(func(r rune) rune {
		if r == '.' || r == '_' || r == '-' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
			return r
		}
		return '_'
	}, cluster)
	return strings.TrimLeft(name, ".-") + "-" + at.UTC().Format(backupTime) + ".age"
}

// backupFile is a backup in a folder.
type backupFile struct {
	File    string    `json:"file"`
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"`
	Bytes   int64     `json:"bytes"`
	Data    []string  `json:"data,omitempty"` // resources whose data stand beside it
}

// backupsIn lists the backups of a folder, oldest first.
func backupsIn(dir string) ([]backupFile, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	list, names := []backupFile{}, []string{}
	for _, e := range entries {
		names = append(names, e.Name())
		b, ok := namedBackup(filepath.Join(dir, e.Name()))
		if info, err := e.Info(); ok && err == nil && e.Type().IsRegular() {
			b.Bytes = info.Size()
			list = append(list, b)
		}
	}
	return oldestFirst(withData(list, names)), nil
}

// namedBackup reads what the name of a file says, if it is that of a backup.
func namedBackup(file string) (backupFile, bool) {
	name, ok := strings.CutSuffix(filepath.Base(file), ".age")
	at := strings.LastIndexByte(name, '-')
	if !ok || at < 0 {
		return backupFile{}, false
	}
	made, err := time.Parse(backupTime, name[at+1:])
	return backupFile{File: file, Cluster: name[:at], Time: made}, err == nil
}

func oldestFirst(list []backupFile) []backupFile {
	slices.SortStableFunc(list, func(a, b backupFile) int { return cmp.Or(a.Time.Compare(b.Time), strings.Compare(a.File, b.File)) })
	return list
}

// backupFolder is where backups are, unless another folder is named.
func (s *Shell) backupFolder(rest []string) string {
	if len(rest) > 0 {
		return rest[0]
	}
	if root := s.cfg.Getenv("QUORATE_ROOT"); root != "" {
		return filepath.Join(root, "backups")
	}
	return "/var/backups/quorate"
}

func (s *Shell) cmdBackupList(c *call) error {
	o, err := s.backupOptions(c, "--fetch")
	if err != nil {
		return err
	}
	if n := len(o.planOptions.rest); n > 1 || n == 1 && o.fetch != "" {
		return c.usage("one folder, or one program")
	}
	var list []backupFile
	if dir := s.backupFolder(o.planOptions.rest); o.fetch != "" {
		list, err = backupsBehind(c.ctx, o.fetch)
	} else if list, err = backupsIn(dir); errors.Is(err, fs.ErrNotExist) {
		return hint(fmt.Errorf("there is no folder %s", dir), "crm backup create %s", dir)
	}
	if err != nil {
		return err
	}
	if c.json {
		return s.printJSON(list)
	}
	rows := [][]string{{"CLUSTER", "TIME", "KIB", "DATA", "FILE"}}
	for _, b := range list {
		size := "-" // a program need not tell it
		if b.Bytes > 0 {
			size = strconv.FormatInt((b.Bytes+1023)/1024, 10)
		}
		rows = append(rows, []string{b.Cluster, b.Time.Local().Format(time.DateTime), size, cmp.Or(strings.Join(b.Data, ","), "-"), b.File})
	}
	s.table(rows)
	return nil
}

// nodeKeys reads the keys of this node's runner, which root alone can read.
func (s *Shell) nodeKeys() (sign ed25519.PrivateKey, open *sealed.Key, err error) {
	read := func(name string) []byte {
		var data []byte
		if err == nil {
			data, err = os.ReadFile(filepath.Join(s.folder("var"), "runner", name))
		}
		return data
	}
	seed, raw := read("audit.key"), read("secrets.key")
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, nil, failf("denied", "a backup is for root: it is signed with a key of this node, and has the stored secrets")
	case err != nil:
		return nil, nil, err
	case len(seed) != ed25519.SeedSize:
		return nil, nil, failf("bad-file", "the key of the audit log is damaged")
	}
	open, err = sealed.ParseKey(raw)
	return ed25519.NewKeyFromSeed(seed), open, err
}

// backupContent collects what a backup has, and where its data come from.
func (s *Shell) backupContent(ctx context.Context, cl *client.Client, open *sealed.Key) (*backup.Content, []dataSource, error) {
	l, err := cl.Local(ctx)
	if err != nil {
		return nil, nil, explain(err)
	}
	st, err := s.liveState(ctx)
	if err != nil {
		return nil, nil, err
	}
	secrets, err := cl.Secrets(ctx)
	if err != nil {
		return nil, nil, explain(err)
	}
	c := &backup.Content{Manifest: backup.Manifest{Time: time.Now().UTC().Truncate(time.Second), Cluster: st.ClusterName(), ID: st.ClusterID, Node: l.Node, Version: version.Version,
		Revision: st.Revision, Audit: map[string]backup.Head{}, MissingFor: map[string][]string{}}, Etc: map[string][]byte{}}
	for node, head := range st.AuditHeads {
		c.Audit[node] = backup.Head{Seq: head.Seq, Hash: head.Hash}
	}
	doc := *st.Document
	doc.Status = cib.Status{}
	c.Configuration = cibxml.Write(&doc, cibxml.Options{NoStatus: true})
	for i := range secrets {
		sec := &secrets[i]
		one := backup.Secret{Name: sec.Name}
		for j := range sec.Sealed {
			if !sec.All {
				one.Nodes = append(one.Nodes, sec.Sealed[j].Node)
			}
		}
		if one.Value, err = open.Open(sec.Name, sec.For(l.Node)); err != nil {
			c.Missing, c.MissingFor[sec.Name] = append(c.Missing, sec.Name), one.Nodes
			s.warn("the secret %s is not in the backup: this node cannot open it; make a backup on one of its nodes, too", sec.Name)
			continue
		}
		c.Secrets = append(c.Secrets, one)
	}
	if c.Tested, err = s.storedReports(); err != nil {
		return nil, nil, err
	}
	files := []string{"quorated.toml", "backup-recipients"}
	sources, err := dataSources(st)
	if err != nil {
		return nil, nil, err
	}
	for _, from := range sources {
		if name := dataPrograms + from.program; agents.ValidateName("backup program", from.program) == nil && !slices.Contains(files, name) {
			files = append(files, name)
		}
	}
	for _, ref := range cib.SecretReferences(&doc.Config) {
		if name := backup.SecretFile(ref); name != "" {
			files = append(files, name)
		}
	}
	for _, name := range files {
		data, err := os.ReadFile(filepath.Join(s.folder("etc"), name))
		switch {
		case err == nil:
			c.Etc[name] = data
		case !errors.Is(err, fs.ErrNotExist):
			return nil, nil, err
		case strings.HasPrefix(name, "secrets/"):
			s.warn("the secret file %s is not on this node, and so not in the backup", name)
		}
	}
	return c, sources, nil
}

// backupView is what is said of a backup that was tried.
type backupView struct {
	File     string    `json:"file"`
	Time     time.Time `json:"time"`
	Cluster  string    `json:"cluster"`
	Node     string    `json:"node"`
	Revision uint64    `json:"revision"`
	Signer   string    `json:"signer"`
	Nodes    []string  `json:"nodes"`
	Services int       `json:"services"`
	Secrets  int       `json:"secrets"`
	Warnings []string  `json:"warnings"`
	// Data are those of resources, in files beside the backup.
	Data []backup.Data `json:"data,omitempty"`
	// Gone has, by lost node, the services that do not come back elsewhere.
	Gone map[string][]string `json:"gone"`
}

func (s *Shell) cmdBackupCreate(c *call) error {
	o, err := s.backupOptions(c, "--recipient", "--recipients", "--keep", "--program", "--fetch", "--data-time", "--data-size")
	if err != nil {
		return err
	}
	if len(o.planOptions.rest) > 1 || len(o.planOptions.rest) == 1 && o.program != "" {
		return c.usage("one folder, or one program")
	}
	if o.fetch != "" && o.program == "" {
		return c.usage("--fetch reads back what --program has stored")
	}
	if len(o.recipients) == 0 {
		text, err := os.ReadFile(s.recipientsFile())
		if err != nil {
			return hint(errors.New("nobody is named who can read the backup"), "crm backup key FILE, on a machine outside the cluster, makes a key; write the recipient that it prints into %s, or give --recipient", s.recipientsFile())
		}
		if o.recipients, err = age.ParseRecipients(sealed.KeyLines(text)); err != nil {
			return failf("no-recipient", "%s: %w", s.recipientsFile(), err)
		}
	}
	sign, open, err := s.nodeKeys()
	if err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	content, sources, err := s.backupContent(c.ctx, cl, open)
	if err != nil {
		return err
	}
	// A key that nobody keeps lets this process read what it has written, as whoever restores it will.
	again, reader, err := onceOnly(o.recipients)
	if err != nil {
		return err
	}
	name := backupName(content.Cluster, content.Time)
	if o.program == "" {
		name = filepath.Join(s.backupFolder(o.planOptions.rest), name)
		dropUnfinished(filepath.Dir(name), time.Now())
	} else {
		// Names count seconds, and a program may write over what it has: the next backup must get another one.
		defer func() { time.Sleep(min(time.Until(content.Time.Truncate(time.Second).Add(time.Second)), time.Second)) }()
	}
	missing := s.takeData(c.ctx, cl, o, sources, content, name)
	var buf bytes.Buffer
	if err := backup.Write(&buf, content, sign, append(o.recipients, reader)...); err != nil {
		return err
	}
	data := buf.Bytes()
	if o.program != "" {
		if err = pipeBackup(c.ctx, o.program, name, &buf); err == nil && o.fetch != "" {
			data, err = o.source(c.ctx).all(name)
		}
	} else if err = putFile(name, &buf); err == nil {
		data, err = os.ReadFile(name)
	} else {
		for _, d := range content.Data { // on a full disk nobody would ever remove them
			err = errors.Join(err, os.Remove(filepath.Join(filepath.Dir(name), d.File)))
		}
	}
	if err != nil {
		return errors.Join(err, missing)
	}
	back, err := backup.Read(bytes.NewReader(data), again)
	if err != nil {
		return failf("bad-backup", "%s was written and cannot be read back: %w", name, err)
	}
	if err := s.tryBackup(c, back, name); err != nil {
		return errors.Join(err, missing)
	}
	if o.program == "" || o.fetch != "" {
		if err := checkData(o.source(c.ctx), back, name, nil); err != nil {
			return errors.Join(err, missing)
		}
	}
	if missing == nil {
		s.passed(back)
	}
	if o.keep > 0 && o.program == "" {
		var resources []string
		for _, from := range sources {
			resources = append(resources, from.resource)
		}
		if err := dropOld(filepath.Dir(name), filepath.Base(name), o.keep, resources); err != nil {
			return errors.Join(err, missing)
		}
	}
	return missing
}

// onceOnly makes an identity for one use, of a kind that goes together with the recipients.
func onceOnly(with []age.Recipient) (age.Identity, age.Recipient, error) {
	if _, hybrid := with[0].(*age.HybridRecipient); hybrid {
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

// unfinished is what a file is called while it is written, and stays where crm was killed meanwhile.
const unfinished = ".backup-*"

// dropUnfinished removes what nobody has written to for a day: data of services are large, and each night there would be more.
func dropUnfinished(dir string, now time.Time) {
	list, _ := filepath.Glob(filepath.Join(dir, unfinished)) // the pattern is right
	for _, name := range list {
		if info, err := os.Lstat(name); err == nil && now.Sub(info.ModTime()) > 24*time.Hour {
			_ = os.Remove(name) // else with the next backup
		}
	}
}

// putFile writes a file whole or not at all.
func putFile(name string, data io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), unfinished) // mode 0600
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if _, err = io.Copy(f, data); err == nil {
		err = f.Sync()
	}
	if closed := f.Close(); err != nil || closed != nil {
		return cmp.Or(err, closed)
	}
	if err := os.Link(f.Name(), name); err != nil { // an earlier backup is never replaced
		if errors.Is(err, fs.ErrExist) {
			return failf("name-taken", "%s is there already: another backup was made in this second", name)
		}
		return os.Rename(f.Name(), name) // a file system without links
	}
	return nil
}

// verifiedFile has the time of the last backup that was tried, in seconds since 1970: crm metrics shows it.
const verifiedFile = "backup-verified"

// passed notes that a backup was tried, and has all its data.
func (s *Shell) passed(b *backup.Content) {
	stamp := filepath.Join(s.folder("var"), verifiedFile)
	if err := os.WriteFile(stamp, fmt.Appendf(nil, "%d\n", b.Time.Unix()), 0o644); err != nil && !errors.Is(err, fs.ErrNotExist) { // not a node: nobody looks for it
		s.warn("the time of the backup is not in the metrics: %v", err)
	}
}

// tryBackup restores a backup in memory and says what came of it.
func (s *Shell) tryBackup(c *call, b *backup.Content, name string) error {
	t, err := backup.Try(b, time.Now().UTC())
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	v := backupView{File: name, Time: b.Time, Cluster: b.Cluster, Node: b.Node, Revision: b.Revision, Signer: b.Signer, Nodes: t.Nodes, Secrets: len(b.Secrets), Data: b.Data,
		Warnings: append([]string{}, t.Warnings...), Gone: map[string][]string{}}
	for _, loss := range t.Losses {
		v.Services = max(v.Services, len(loss.Services))
		if len(loss.Gone) > 0 {
			v.Gone[loss.Lost[0]] = loss.Gone
		}
	}
	if c.json {
		return s.printJSON(v)
	}
	for _, w := range v.Warnings {
		s.warn("%s", w)
	}
	s.printf("%s\n", name)
	s.printf("Cluster %s, revision %d of %s, made on %s, signed by %s.\n", v.Cluster, v.Revision, v.Time.Local().Format(time.DateTime), v.Node, v.Signer)
	s.printf("Restored in memory: %s, %s, %s. Each node was lost in turn:\n", number(len(v.Nodes), "node"), number(v.Services, "service"), number(v.Secrets, "secret"))
	for _, node := range v.Nodes {
		if gone := v.Gone[node]; len(gone) > 0 {
			s.printf("  without %s these do not run: %s\n", node, strings.Join(gone, " "))
		} else {
			s.printf("  without %s all run\n", node)
		}
	}
	for _, d := range v.Data {
		s.printf("Data of %s, %s from %s: %s\n", d.Resource, mebibytes(d.Bytes), d.Node, d.File)
	}
	return nil
}

// openBackup reads the backup that a command names.
func (s *Shell) openBackup(c *call, o *backupOptions) (*backup.Content, string, error) {
	rest := o.planOptions.rest
	if len(rest) != 1 {
		return nil, "", c.usage("one backup is needed; \"crm backup list\" lists them")
	}
	if len(o.identities) == 0 {
		return nil, "", c.usage("--identity is missing: the file with the key that \"crm backup key\" made")
	}
	read := s.readInput
	if o.fetch != "" {
		read = o.source(c.ctx).all
	}
	data, err := read(rest[0])
	if err != nil {
		return nil, "", err
	}
	b, err := backup.Read(bytes.NewReader(data), o.identities...)
	if err != nil {
		return nil, "", coded("bad-backup", fmt.Errorf("%s: %w", rest[0], err), "")
	}
	if o.signer != "" && o.signer != b.Signer {
		return nil, "", coded("bad-backup", fmt.Errorf("%s is signed by %s, not by %s: somebody else may have made it", rest[0], b.Signer, o.signer), "")
	}
	return b, rest[0], nil
}

func (s *Shell) cmdBackupVerify(c *call) error {
	o, err := s.backupOptions(c, "--identity", "--signer", "--fetch")
	if err != nil {
		return err
	}
	b, name, err := s.openBackup(c, o)
	if err != nil {
		return err
	}
	if err := s.tryBackup(c, b, name); err != nil {
		return err
	}
	if err := checkData(o.source(c.ctx), b, name, o.identities); err != nil {
		return err
	}
	if len(b.Lacks) > 0 {
		return failf("no-data", "%s was made without the data of %s; \"crm backup list\" shows which backups have them", name, strings.Join(b.Lacks, ", "))
	}
	s.passed(b)
	return nil
}

func (s *Shell) cmdBackupRestore(c *call) error {
	o, err := s.backupOptions(c, "--identity", "--signer", "--fetch", "--node", "--link", "--yes", "--plan")
	if err != nil {
		return err
	}
	b, name, err := s.openBackup(c, o)
	if err != nil {
		return err
	}
	t, err := backup.Try(b, time.Now().UTC())
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	l, err := cl.Local(c.ctx)
	if err != nil {
		return explain(err)
	}
	if l.ClusterID == "" {
		if err := s.refound(c, cl, o, b, t); err != nil {
			return err
		}
		defer s.sayData(o, b, name)
		return s.putSecrets(c, cl, b)
	}
	base, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	file := t.Document
	file.Config.Nodes = slices.DeleteFunc(slices.Clone(file.Config.Nodes), func(n cib.Node) bool {
		// A node that has left since does not come back by this.
		return command.FullNode(&n) && !slices.ContainsFunc(base.Doc.Config.Nodes, func(now cib.Node) bool { return now.Name == n.Name })
	})
	for i := range file.Config.Nodes {
		file.Config.Nodes[i].Links = nil // machines have the addresses that they have
	}
	p, err := s.planFor(c.ctx, base, wanted(base, file), filepath.Base(name), "")
	if err != nil {
		return err
	}
	if o.message == "" {
		o.message = "crm backup restore " + p.Source
	}
	o.before = func() error { return s.putSecrets(c, cl, b) } // else what refers to them fails
	if err := s.carryOut(c, p, &o.planOptions, "crm backup restore "+strings.Join(c.args, " ")); err != nil {
		return err
	}
	if now, err := s.load(c.ctx); err != nil || len(p.changes) > 0 && now.State.Revision == base.State.Revision {
		return err // a person said no
	}
	defer s.sayData(o, b, name)
	return s.putSecrets(c, cl, b)
}

// fromBackup ends the name of a file of a backup where the machine has another one already.
const fromBackup = ".from-backup"

// refound makes the cluster of a backup on this machine.
func (s *Shell) refound(c *call, cl *client.Client, o *backupOptions, b *backup.Content, t *backup.Trial) error {
	j := &o.joining
	if j.node == "" {
		host, err := os.Hostname()
		if err != nil {
			return err
		}
		j.node, _, _ = strings.Cut(host, ".")
	}
	at := slices.IndexFunc(t.Document.Config.Nodes, func(n cib.Node) bool { return n.Name == j.node })
	if at < 0 {
		return hint(fmt.Errorf("the backup has no node %s; its nodes are %s", j.node, strings.Join(t.Nodes, ", ")), "--node NAME says which of them this machine becomes")
	}
	if len(j.links) == 0 {
		for _, link := range t.Document.Config.Nodes[at].Links {
			j.links = append(j.links, api.Link{Name: link.Link, Address: link.Address})
		}
	}
	if !o.yes && !s.opts.force {
		question := fmt.Sprintf("Services of %s start on this machine at once. Is the old cluster off?", b.Cluster)
		if !s.cfg.Terminal {
			return hint(errors.New("services start on this machine at once, and what is left of the old cluster must be off: nobody is there to say so"), "--yes says it")
		}
		if !s.confirm(question) {
			return nil
		}
	}
	for _, r := range b.Tested { // else require-tested would keep the services from starting
		if err := s.storeReport(r); err != nil {
			return err
		}
	}
	anew := false
	for name, data := range b.Etc {
		path := filepath.Join(s.folder("etc"), name)
		mode := fs.FileMode(0o644)
		switch {
		case strings.HasPrefix(name, "secrets/"):
			mode = 0o600
		case strings.HasPrefix(name, dataPrograms):
			mode = 0o755
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
		if errors.Is(err, fs.ErrExist) {
			if now, err := os.ReadFile(path); err == nil && !bytes.Equal(now, data) {
				if err := os.WriteFile(path+fromBackup, data, 0o600); err != nil {
					return err
				}
				s.warn("%s stays as it is, and services start with it: that of the backup is now in %s", path, path+fromBackup)
			}
			continue
		}
		if err != nil {
			return err
		}
		_, err = f.Write(data)
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
		s.printf("%s is back.\n", path)
		anew = anew || name == "quorated.toml"
	}
	if anew { // it says where agents and secrets are, without which services fail
		if err := s.startAnew(c.ctx, cl); err != nil {
			return hint(fmt.Errorf("quorated runs without the settings that are back in quorated.toml: %w", err), "start quorated anew, then give the same command again")
		}
	}
	first := api.InitRequest{Cluster: b.Cluster, Node: j.node, Links: j.links, Witness: t.Document.Config.Nodes[at].Witness, Config: b.Configuration}
	for _, sec := range b.Secrets {
		if len(sec.Nodes) == 0 {
			first.Secrets = append(first.Secrets, api.InitSecret{Name: sec.Name, Value: sec.Value})
		}
	}
	if err := cl.Init(c.ctx, first); err != nil {
		if len(b.Etc) > 0 {
			s.warn("the files of the backup stay in %s, secrets included; the same command can be given again", s.folder("etc"))
		}
		return explain(err)
	}
	for _, sec := range first.Secrets {
		s.printf("Secret %s is back.\n", sec.Name)
	}
	s.printf("Cluster %s is back, with %s as its first node.\n", b.Cluster, j.node)
	for _, node := range t.Nodes {
		if node != j.node {
			s.printf("  %s: \"crm cluster token create %s\" here, \"crm cluster join TOKEN --node %s\" there\n", node, node, node)
		}
	}
	return nil
}

// startAnew has the service manager start the daemon of this machine again, and waits until it answers.
func (s *Shell) startAnew(ctx context.Context, cl *client.Client) error {
	if root := s.cfg.Getenv("QUORATE_ROOT"); root != "" {
		return failf("no-service-manager", "it was started by hand, for %s", root)
	}
	if err := systemctl(ctx, "restart"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, apiTime)
	defer cancel()
	return poll(ctx, func() (bool, error) { _, err := cl.Local(ctx); return err == nil, nil })
}

// putSecrets stores the secrets of a backup that the cluster does not have.
func (s *Shell) putSecrets(c *call, cl *client.Client, b *backup.Content) error {
	if len(b.Secrets) == 0 {
		return nil
	}
	limited, cancel := context.WithTimeout(c.ctx, editor.KeyPatience)
	defer cancel()
	st, err := cl.State(limited, false)
	for err != nil && limited.Err() == nil { // a cluster that was just made elects its leader
		select {
		case <-limited.Done():
		case <-time.After(100 * time.Millisecond):
		}
		st, err = cl.State(limited, false)
	}
	if err != nil {
		return explain(err)
	}
	for _, sec := range b.Secrets {
		if slices.ContainsFunc(st.Secrets, func(x command.Secret) bool { return x.Name == sec.Name }) {
			continue
		}
		nodes := slices.DeleteFunc(slices.Clone(sec.Nodes), func(n string) bool { return st.Member(n) == nil })
		if len(sec.Nodes) > 0 && len(nodes) < len(sec.Nodes) {
			s.warn("the secret %s is for %s, which are not all there: restore again when they have joined", sec.Name, strings.Join(sec.Nodes, ", "))
			continue
		}
		if st, err = editor.AwaitKeys(c.ctx, cl, st, nodes); err != nil {
			return explain(err)
		}
		set, err := editor.SealSecret(st, sec.Name, nodes, sec.Value)
		if err != nil {
			return err
		}
		if _, err := cl.Propose(c.ctx, &command.Entry{Kind: command.KindSecretSet, SecretSet: set}); err != nil {
			return explain(err)
		}
		s.printf("Secret %s is back.\n", sec.Name)
	}
	return nil
}
