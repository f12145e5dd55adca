package shell

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/crm/admin/backup"
)

func (s *Shell) cmdBackupData(c *call) error {
	o, err := s.backupOptions(c, "--identity", "--signer", "--fetch")
	if err != nil {
		return err
	}
	if len(o.planOptions.rest) != 2 {
		return c.usage("a backup and a resource are needed")
	}
	resource := o.planOptions.rest[1]
	o.planOptions.rest = o.planOptions.rest[:1]
	b, name, err := s.openBackup(c, o)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(b.Data, func(d backup.Data) bool { return d.Resource == resource })
	if at < 0 {
		return hint(fmt.Errorf("%s has no data of %s", name, resource), "a resource has data in the backups that are made while its meta-attribute %s names a program", backup.MetaAttribute)
	}
	return backup.GiveData(s.cfg.Out, backup.SourceOf(c.ctx, o.fetch), filepath.Join(filepath.Dir(name), b.Data[at].File), &b.Data[at], o.identities)
}

// sayData says how the data of services come back.
func (s *Shell) sayData(o *backupOptions, b *backup.Content, name string) {
	for _, resource := range b.Lacks {
		s.warn("the backup was made without the data of %s; \"crm backup list\" shows which backups have them", resource)
	}
	if o.fetch != "" {
		name = "--fetch " + o.fetch + " " + name
	}
	for _, d := range b.Data {
		if d.Resource == backup.AuditData {
			s.printf("The audit log of %s is in %s:\n  crm backup data --identity KEYFILE %s %s | tar -x\n", d.Node, d.File, name, d.Resource)
			continue
		}
		s.printf("Data of %s (%s, taken on %s) are in %s. Where %s runs:\n  crm backup data --identity KEYFILE %s %s | %s restore\n", d.Resource, mebibytes(d.Bytes), d.Node, d.File, d.Resource,
			name, d.Resource, filepath.Join(s.folder("etc"), backup.DataPrograms, d.Program))
	}
}

func mebibytes(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }
