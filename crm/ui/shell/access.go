package shell

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/bounded"
)

func accessLevel() *level {
	return &level{name: "access", help: "Certificates for clients on other machines. A node serves them where api-listen in quorated.toml says; they have the roles of the user named in the certificate.", commands: []*row{
		{name: "issue", json: true, args: "USER [FILE] [--days N] [--request FILE]", example: "crm access issue joe joe.pem",
			help: "issue a certificate to a user and write it to FILE (USER.pem) with its key, for \"crm --host\"; with --request for a key that stays where it is", run: (*Shell).cmdAccessIssue},
		{name: "list", json: true, example: "crm access list", help: "list the valid certificates", run: (*Shell).cmdAccessList},
		{name: "revoke", args: "USER|ID", example: "crm access revoke joe", help: "revoke one certificate, or all of a user; connections with them end at once", run: (*Shell).cmdAccessRevoke},
	}}
}

func (s *Shell) cmdAccessIssue(c *call) error {
	req := api.CertificateRequest{}
	var rest []string
	for i := 0; i < len(c.args); i++ {
		name, value, has := strings.Cut(c.args[i], "=")
		if name != "--days" && name != "--request" {
			if strings.HasPrefix(name, "-") {
				return c.usage("%q is not known", c.args[i])
			}
			rest = append(rest, c.args[i])
			continue
		}
		if !has {
			if i++; i >= len(c.args) {
				return c.usage("%s needs a value", name)
			}
			value = c.args[i]
		}
		if name == "--days" {
			n, err := strconv.Atoi(value)
			if err != nil || n < 1 {
				return c.usage("--days %q: a number from 1", value)
			}
			req.Days = n
			continue
		}
		data, err := bounded.ReadFile(value, bounded.Small)
		if err != nil {
			return err
		}
		req.Request = string(data)
	}
	if len(rest) < 1 || len(rest) > 2 {
		return c.usage("it takes a user, and a file if you like")
	}
	req.Name = rest[0]
	file := req.Name + ".pem"
	if len(rest) == 2 {
		file = rest[1]
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	// The file first: a certificate that cannot be kept need not be made.
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return hint(fmt.Errorf("%s is there already", file), "name another file, or remove it")
	}
	if err != nil {
		return err
	}
	reply, err := cl.Certify(c.ctx, req)
	if err == nil {
		_, err = f.WriteString(reply.PEM)
	}
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err != nil {
		os.Remove(file)
		return explain(err)
	}
	if c.json {
		return s.printJSON(reply.Certificate)
	}
	if req.Request != "" {
		s.info("put the key that was made there in front of what %s has", file)
	}
	s.printf("%s has the certificate of %s, until %s. On the other machine:\n  install -D -m 600 %s ~/.config/quorate/access.pem\n  crm --host ADDRESS status\n",
		file, req.Name, reply.Certificate.Expires.Local().Format("2006-01-02"), file)
	return nil
}

func (s *Shell) cmdAccessList(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	list, err := cl.Certificates(c.ctx)
	if err != nil {
		return explain(err)
	}
	if c.json {
		return s.printJSON(list)
	}
	if len(list) == 0 {
		s.printf("There are no certificates for clients on other machines.\n")
		return nil
	}
	rows := [][]string{{"USER", "ID", "ISSUED", "EXPIRES", "BY", "RENEW"}}
	for _, a := range list {
		rows = append(rows, []string{a.Name, a.ID, a.Issued.Local().Format("2006-01-02"), a.Expires.Local().Format("2006-01-02"), a.By, a.Renew})
	}
	s.table(rows)
	return nil
}

func (s *Shell) cmdAccessRevoke(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	return explain(cl.Revoke(c.ctx, c.args[0]))
}

func (s *Shell) cmdClusterTrace(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	err = cl.Trace(c.ctx, func(m api.Traced) error {
		if c.json {
			data, err := json.Marshal(m)
			s.printf("%s\n", data)
			return err
		}
		if m.Dropped > 0 {
			s.printf("(%d more)\n", m.Dropped)
		}
		s.printf("%s  %-9s  from %s, %d bytes: %s\n", m.Time.Local().Format("15:04:05.000000"), m.Kind, m.From, m.Size, m.Text)
		return nil
	})
	if c.ctx.Err() != nil {
		return nil // to interrupt it is how it ends
	}
	return explain(err)
}
