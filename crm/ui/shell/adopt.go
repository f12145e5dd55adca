package shell

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// cmdSecretAdopt seals all passwords and keys of the configuration into the secret store, in one change.
func (s *Shell) cmdSecretAdopt(c *call) error {
	o, err := s.planOptions(c, "--yes", "--plan", "-m")
	if err != nil {
		return err
	}
	if len(o.rest) > 0 {
		return c.usage("%q is too much", o.rest[0])
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	base, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	private := verify.Marked(s.metadataOf(c.ctx))
	doc, secrets, found, err := editor.Adopt(base.State, private)
	if err != nil {
		return err
	}
	left := cib.OpenSecrets(&doc.Config, private)
	for _, x := range left {
		s.warn("%s of %s is no parameter, so it cannot be sealed: remove it", x.Name, x.Owner)
	}
	if len(found) == 0 {
		if len(left) == 0 {
			s.info("no password or key stands in the configuration")
		}
		return nil
	}
	p, err := s.planReturn(c.ctx, base, doc, "secret adopt")
	if err != nil {
		return err
	}
	if !o.yes && !s.opts.force && o.id != p.ID {
		s.printf("%s", p)
		if !s.cfg.Terminal {
			return hint(errors.New("adopt asks before it changes anything, and nobody is there to answer"), "crm secret adopt --yes, or --plan %s", p.ID)
		}
		if !s.confirm("Apply it?") {
			return nil
		}
	}
	for i := range secrets {
		if _, err := cl.Propose(c.ctx, &command.Entry{Kind: command.KindSecretSet, SecretSet: &secrets[i]}); err != nil {
			return explain(err)
		}
	}
	o.yes, o.message = true, "crm secret adopt"
	if err := s.carryOut(c, p, o, "crm secret adopt"); err != nil {
		return err
	}
	s.printf("%d passwords and keys are sealed in the secret store now.\n", len(found))
	s.warn("%s", fmt.Sprintf("older revisions, backups and exports still have them: change them where they are used, then \"crm resource secret %s set %s\"", found[0].Resource, found[0].Parameter))
	return nil
}
