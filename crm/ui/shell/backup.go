package shell

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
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
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/backup"
	"github.com/quorate/quorate/crm/admin/plan"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
)

func backupLevel() *level {
	return &level{name: "backup", help: "Backups: one encrypted file from which the cluster can be made again on empty machines.", commands: []*row{
		{name: "key", args: "[--fips] FILE", example: "crm backup key backup.key", help: "make a key that opens backups, and print the recipient that belongs to it; keep the file away from the cluster. With --fips, and in FIPS mode, the key is one of P-256", run: (*Shell).cmdBackupKey},
		{name: "create", json: true, args: "[--recipient AGE1...]... [--recipients FILE] [--keep N] [--audit] [--data-time TIME] [--data-size GIB] [FOLDER | --program PROGRAM [--fetch PROGRAM]]", example: "crm backup create --keep 30 /mnt/backup",
			help: "write a backup, read it back, restore it in memory, and have that cluster lose each node. The data of resources whose meta-attribute backup names a program in /etc/quorate/backup.d are put beside it, each within an hour and 100 GiB if nothing else is said; with --audit also the audit log of this node and its copies of others", run: (*Shell).cmdBackupCreate},
		{name: "list", json: true, args: "[FOLDER | --fetch PROGRAM]", example: "crm backup list /mnt/backup", help: "list the backups in a folder, or those that a program can fetch: it prints their names, and with a name as argument that file", run: (*Shell).cmdBackupList},
		{name: "verify", json: true, args: "--identity KEYFILE [--signer KEY] [--fetch PROGRAM] FILE", example: "crm backup verify --identity backup.key web-20260301T120000Z.age",
			help: "restore a backup in memory, and have that cluster lose each node", run: (*Shell).cmdBackupVerify},
		{name: "data", args: "--identity KEYFILE [--signer KEY] [--fetch PROGRAM] FILE RESOURCE", example: "crm backup data --identity backup.key web-20260301T120000Z.age db > db.sql",
			help: "write the data of a resource, as its program gave them for the backup, to standard output", run: (*Shell).cmdBackupData},
		{name: "restore", args: "--identity KEYFILE [--signer KEY] [--fetch PROGRAM] [--node NAME] [--settings] [--link LINK=ADDRESS]... [--yes] [--plan ID] FILE", example: "crm backup restore --identity backup.key web-20260301T120000Z.age",
			help: "make the cluster of a backup on this empty machine, or with --settings only bring back the files of a node that is to join; in a cluster, make its configuration that of the backup, as a plan", run: (*Shell).cmdBackupRestore},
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
	audit      bool
	settings   bool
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
	o := &backupOptions{planOptions: planOptions{yes: s.opts.yes, message: s.opts.message}, dataTime: backup.DataTime, dataSize: backup.DataSize}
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
		if flag := map[string]*bool{"--yes": &o.yes, "--audit": &o.audit, "--settings": &o.settings}[name]; flag != nil {
			*flag = true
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
			list, err := sealed.ParseRecipients(text)
			if err != nil {
				return nil, c.usage("%s %s: %v; \"crm backup key FILE\" makes a key and prints its recipient", name, value, err)
			}
			o.recipients = append(o.recipients, list...)
		case "--identity":
			text, err := s.readInput(value)
			if err != nil {
				return nil, err
			}
			list, err := sealed.ParseIdentities(text)
			if errors.Is(err, sealed.ErrAge) {
				return nil, failf("bad-backup", "%s: %w", value, err)
			}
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
	fips := slices.Contains(c.args, "--fips")
	c.args = slices.DeleteFunc(slices.Clone(c.args), func(arg string) bool { return arg == "--fips" })
	if err := c.want(1, 1); err != nil {
		return err
	}
	id, recipient, err := sealed.NewKeyPair(fips)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(c.args[0], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "# opens backups of Quorate for %s\n%s\n", recipient, id)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	s.printf("%s\n", recipient)
	if s.cfg.Terminal {
		s.info("that is the recipient: put it into %s on the nodes, and keep %s elsewhere, in two places: without it no backup can be read", s.machine().RecipientsFile(), c.args[0])
	}
	return nil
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
	var list []backup.File
	if dir := s.backupFolder(o.planOptions.rest); o.fetch != "" {
		list, err = backup.BehindProgram(c.ctx, o.fetch)
	} else if list, err = backup.InFolder(dir); errors.Is(err, fs.ErrNotExist) {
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

func (s *Shell) cmdBackupCreate(c *call) error {
	o, err := s.backupOptions(c, "--recipient", "--recipients", "--keep", "--program", "--fetch", "--data-time", "--data-size", "--audit")
	if err != nil {
		return err
	}
	if len(o.planOptions.rest) > 1 || len(o.planOptions.rest) == 1 && o.program != "" {
		return c.usage("one folder, or one program")
	}
	if o.fetch != "" && o.program == "" {
		return c.usage("--fetch reads back what --program has stored")
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	tested, err := s.storedReports()
	if err != nil {
		return err
	}
	made, err := s.machine().Create(c.ctx, cl, &backup.Order{Recipients: o.recipients, Folder: s.backupFolder(o.planOptions.rest),
		Program: o.program, Fetch: o.fetch, Keep: o.keep, DataTime: o.dataTime, DataSize: o.dataSize, Tested: tested, Audit: o.audit})
	if made != nil {
		err = cmp.Or(s.printBackup(c, made), err)
	}
	return explain(err)
}

// printBackup says what came of restoring a backup in memory.
func (s *Shell) printBackup(c *call, v *backup.Summary) error {
	if c.json {
		return s.printJSON(v)
	}
	for _, w := range v.Warnings {
		s.warn("%s", w)
	}
	s.printf("%s\n", v.File)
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
	if info, err := os.Stat(rest[0]); o.fetch == "" && err == nil && info.Size() > backup.MaxSize {
		return nil, "", failf("too-large", "%s has %d MiB, and a backup at most %d", rest[0], info.Size()>>20, backup.MaxSize>>20)
	}
	if o.fetch != "" {
		read = backup.SourceOf(c.ctx, o.fetch).All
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
	tried, err := s.machine().Verify(backup.SourceOf(c.ctx, o.fetch), b, name, o.identities)
	if tried != nil {
		err = cmp.Or(s.printBackup(c, tried), err)
	}
	return explain(err)
}

func (s *Shell) cmdBackupRestore(c *call) error {
	o, err := s.backupOptions(c, "--identity", "--signer", "--fetch", "--node", "--link", "--yes", "--plan", "--settings")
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
	r := s.restorer(cl, b, t)
	if o.settings {
		return explain(r.Settings(c.ctx, l, o.node))
	}
	if l.ClusterID == "" {
		return s.refound(c, r, o, name)
	}
	base, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	p, err := s.planReturn(c.ctx, base, plan.Wanted(base, t.For(base.Doc)), filepath.Base(name))
	if err != nil {
		return err
	}
	if o.message == "" {
		o.message = "crm backup restore " + p.Source
	}
	o.before = func() error { return explain(r.Secrets(c.ctx)) } // else what refers to them fails
	if err := s.carryOut(c, p, &o.planOptions, "crm backup restore "+strings.Join(c.args, " ")); err != nil {
		return err
	}
	if now, err := s.load(c.ctx); err != nil || len(p.Edits) > 0 && now.State.Revision == base.State.Revision {
		return err // a person said no
	}
	defer s.sayData(o, b, name)
	return explain(r.Secrets(c.ctx))
}

// restorer brings a backup back on this machine, and prints what is back.
func (s *Shell) restorer(cl *client.Client, b *backup.Content, t *backup.Trial) *backup.Restorer {
	return &backup.Restorer{Machine: s.machine(), Client: cl, Content: b, Trial: t, StoreReport: s.storeReport,
		RestartDaemon: func(ctx context.Context) error { return s.startAnew(ctx, cl) },
		Restored:      func(what string) { s.printf("%s is back.\n", what) }}
}

// refound asks whether the old cluster is off, and makes that of the backup in the file on this machine.
func (s *Shell) refound(c *call, r *backup.Restorer, o *backupOptions, file string) error {
	b, t := r.Content, r.Trial
	node, err := t.Node(o.node)
	if err != nil {
		return explain(err)
	}
	if !o.yes && !s.opts.force {
		if !s.cfg.Terminal {
			return hint(errors.New("services start on this machine at once, and what is left of the old cluster must be off: nobody is there to say so"), "--yes says it")
		}
		if !s.confirm(fmt.Sprintf("Services of %s start on this machine at once. Is the old cluster off?", b.Cluster)) {
			return nil
		}
	}
	confined, err := r.Found(c.ctx, node, o.links)
	if err != nil {
		return explain(err)
	}
	s.printf("Cluster %s is back, with %s as its first node.\n", b.Cluster, node.Name)
	if len(confined) > 0 {
		s.printf("These start only where their profile is, by the meta-attribute %s: %s\n", cib.ProfileMeta, strings.Join(confined, " "))
	}
	for _, other := range t.Nodes {
		if other != node.Name {
			s.printf("For %s, here:\n  crm cluster token create %[1]s\n", other)
			s.printf("and there, with the backup and its key:\n  crm backup restore --settings --identity KEYFILE --node %s %s\n  crm cluster join TOKEN %s\n",
				other, filepath.Base(o.planOptions.rest[0]), t.JoinOptions(other))
		}
	}
	s.printf("Not in the backup:\n%s\n", "  "+strings.Join(t.NotIn(b), "\n  "))
	defer s.sayData(o, b, file)
	return explain(r.Secrets(c.ctx))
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
	return admin.Poll(ctx, func() (bool, error) { _, err := cl.Local(ctx); return err == nil, nil })
}

// machine is this node, for backups.
func (s *Shell) machine() *backup.Machine {
	return &backup.Machine{Etc: s.folder("etc"), Var: s.folder("var"), Warn: func(text string) { s.warn("%s", text) }}
}
