package shell

import (
	"bytes"
	"strings"

	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/admin/member"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/membership/tiebreak"
)

func tieBreakerRow() *row {
	return &row{name: "tie-breaker", aliases: []string{"tiebreaker"}, json: true, run: (*Shell).cmdTieBreaker,
		args:    "[show] | add arbiter HOST[:PORT] | add s3 URL [--region NAME] [--ca FILE] | add disk DEVICE ... | test | remove",
		example: "crm cluster tie-breaker add arbiter 192.0.2.9 < token",
		help: "give two nodes a third vote; add tests it from all nodes and replaces the present one. The arbiter's token, or the bucket's " +
			"ACCESS_KEY:SECRET_KEY, comes from standard input, or from --secret ref:store:NAME"}
}

func (s *Shell) cmdTieBreaker(c *call) error {
	verb := "show"
	if len(c.args) > 0 {
		verb = c.args[0]
	}
	var settings *tiebreak.Settings
	var err error
	switch {
	case verb == "add":
		if settings, err = s.parseTieBreaker(c); err != nil {
			return err
		}
	case verb != "show" && verb != "test" && verb != "remove":
		return c.usage("%q is none of show, add, test, remove", verb)
	case len(c.args) > 1:
		return c.usage("%q is too much", c.args[1])
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	switch verb {
	case "add":
		err = s.addTieBreaker(c, cl, settings)
	case "remove":
		err = member.RemoveTieBreaker(c.ctx, cl)
	case "test":
		result, err := cl.TestTieBreaker(c.ctx)
		if err != nil {
			return explain(err)
		}
		if c.json {
			return s.printJSON(result)
		}
		s.printf("The tie-breaker works from %s.\n", strings.Join(result.Nodes, ", "))
		return nil
	}
	if err != nil {
		return explain(err)
	}
	return s.showTieBreaker(c, cl)
}

// parseTieBreaker reads the arguments of add.
func (s *Shell) parseTieBreaker(c *call) (*tiebreak.Settings, error) {
	settings, caFile := &tiebreak.Settings{}, ""
	options := map[string]*string{"--secret": &settings.Secret, "--region": &settings.Region, "--ca": &caFile}
	var words []string
	for i := 1; i < len(c.args); i++ {
		name, value, has := strings.Cut(c.args[i], "=")
		if !strings.HasPrefix(name, "-") {
			words = append(words, c.args[i])
			continue
		}
		if options[name] == nil {
			return nil, c.usage("%q is not known", name)
		}
		if !has && i+1 < len(c.args) {
			i++
			value = c.args[i]
		}
		if *options[name] = value; value == "" {
			return nil, c.usage("%s needs a value", name)
		}
	}
	if len(words) < 2 {
		return nil, c.usage("add needs the kind and where the tie-breaker is")
	}
	switch settings.Kind = tiebreak.Kind(strings.ToLower(words[0])); {
	case settings.Kind == tiebreak.Disk:
		settings.Disks = words[1:]
	case len(words) > 2:
		return nil, c.usage("only one address is taken: the secret is read from standard input, where no other user can see it")
	case settings.Kind == tiebreak.Arbiter:
		settings.Address = tiebreak.WithArbiterPort(words[1])
	default:
		settings.Address = words[1]
	}
	if caFile != "" {
		text, err := s.readText(caFile)
		if err != nil {
			return nil, err
		}
		settings.CA = string(text)
	}
	complete := *settings
	if complete.Kind != tiebreak.Disk && complete.Secret == "" {
		complete.Secret = tiebreak.SecretPrefix + "input"
	}
	if err := complete.Validate(); err != nil {
		return nil, failf("bad-value", "%w", err)
	}
	return settings, nil
}

func (s *Shell) addTieBreaker(c *call, cl *client.Client, settings *tiebreak.Settings) (err error) {
	var secret []byte
	if settings.Kind != tiebreak.Disk && settings.Secret == "" {
		what := map[tiebreak.Kind]string{tiebreak.Arbiter: "the arbiter's token", tiebreak.S3: "ACCESS_KEY:SECRET_KEY"}[settings.Kind]
		if s.cfg.Terminal {
			s.info("paste %s, then press Enter and Ctrl-D", what)
		}
		if secret, err = s.readInput("-"); err != nil {
			return err
		}
		if secret, err = cib.DecodeText(secret); err != nil {
			return failf("bad-text", "standard input: %w", err)
		}
		if secret = bytes.TrimSpace(secret); len(secret) == 0 {
			return c.usage("standard input is empty: it must have %s", what)
		}
	}
	untested, err := member.AddTieBreaker(c.ctx, cl, *settings, secret)
	for _, node := range untested {
		s.warn("%s is offline: run \"crm cluster tie-breaker test\" when it is back", node)
	}
	return err
}

func (s *Shell) showTieBreaker(c *call, cl *client.Client) error {
	t, err := cl.TieBreaker(c.ctx)
	switch {
	case err != nil:
		return explain(err)
	case c.json:
		return s.printJSON(t)
	case t.Kind == string(tiebreak.None):
		s.printf("The cluster has no tie-breaker.\n")
		return nil
	}
	s.printf("%s\n", health.DescribeTieBreaker(&t))
	for _, n := range t.Nodes {
		if n.Problem != "" {
			s.printf("  %s: %s\n", n.Node, n.Problem)
		}
	}
	return nil
}
