package shell

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
)

func aclLevel() *level {
	return withPcs(&level{name: "acl", help: "Who may do what. Roles are given with \"crm configure acl_target USER ROLE\" and acl_group; root may do everything.", commands: []*row{
		{name: "show", args: "[ROLE]", example: "crm acl show operator", help: "list the roles with who has them, or what one of them allows", run: (*Shell).cmdACLShow},
		{name: "test", args: "USER VERB [OBJECT]", example: "crm acl test joe resource:stop web", help: "say whether a user may do something, and by which rule; the exit code is 0 if he may. VERB is one of those that show lists, or read or write with an XPath as OBJECT", run: (*Shell).cmdACLTest},
		{name: "explain", args: "[USER [VERB [OBJECT]]]", example: "crm acl explain joe", help: "list what a user may do with the rule that allows it; without USER, what you may do", run: (*Shell).cmdACLExplain},
	}})
}

func (s *Shell) cmdACLShow(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	conf := &snap.Doc.Config
	if len(c.args) == 1 {
		return s.showRole(conf, c.args[0])
	}
	rows := [][]string{{"ROLE", "USERS AND GROUPS", "WHAT IT IS"}}
	add := func(role, what string) {
		var who []string
		for i, list := range [][]cib.ACLTarget{conf.Targets, conf.Groups} {
			for _, t := range list {
				if slices.Contains(t.Roles, role) {
					who = append(who, [...]string{"", "group "}[i]+cmp.Or(t.Name, t.ID))
				}
			}
		}
		rows = append(rows, []string{role, orNone(strings.Join(who, ", ")), what})
	}
	own := map[string]bool{}
	for i := range conf.Roles {
		r := &conf.Roles[i]
		own[r.ID] = true
		add(r.ID, cmp.Or(r.Description, fmt.Sprintf("of this cluster: %d rights, %d permissions", len(r.Rights), len(r.Permissions))))
	}
	for _, role := range cib.ShippedRoles {
		if !own[role] {
			add(role, acl.RoleHelp[role])
		}
	}
	s.table(rows)
	return nil
}

// showRole lists what a role allows.
func (s *Shell) showRole(conf *cib.Configuration, name string) error {
	rows := [][]string{{"VERB", "ON", "TO"}}
	if i := slices.IndexFunc(conf.Roles, func(r cib.ACLRole) bool { return r.ID == name }); i >= 0 {
		for _, r := range conf.Roles[i].Rights {
			help := "as the role " + r.Verb
			if !slices.Contains(cib.ShippedRoles, r.Verb) {
				help = acl.Help(acl.Verb(r.Verb))
			}
			rows = append(rows, []string{r.Verb, cmp.Or(r.On, "*"), help})
		}
		for _, p := range conf.Roles[i].Permissions {
			on := cmp.Or(p.XPath, p.Reference, p.ObjectType)
			if p.Attribute != "" {
				on += " with " + p.Attribute
			}
			rows = append(rows, []string{p.Kind, on, "elements of the configuration"})
		}
		s.table(rows)
		return nil
	}
	if !slices.Contains(cib.ShippedRoles, name) {
		return hint(fmt.Errorf("there is no role %q", name), "crm acl show")
	}
	for _, v := range acl.Verbs {
		if slices.Contains(strings.Fields(v.Roles), name) {
			rows = append(rows, []string{string(v.Verb), cmp.Or(v.On, "the cluster"), v.Help})
		}
	}
	s.table(rows)
	return nil
}

// access asks the daemon, which knows the users of this node and its settings.
func (s *Shell) access(c *call) (*api.AccessReply, error) {
	cl, err := s.live()
	if err != nil {
		return nil, err
	}
	args := append(slices.Clone(c.args), "", "", "")
	reply, err := cl.Access(c.ctx, args[0], args[1], args[2])
	return reply, explain(err)
}

func (s *Shell) cmdACLTest(c *call) error {
	if err := c.want(2, 3); err != nil {
		return err
	}
	reply, err := s.access(c)
	if err != nil {
		return err
	}
	a := reply.Answer
	what := strings.TrimSpace(a.Verb + " " + a.Object)
	if !a.Allowed {
		return failf("denied", "no, %s: %s", what, a.Rule)
	}
	s.printf("yes, %s: %s\n", what, a.Rule)
	return nil
}

func (s *Shell) cmdACLExplain(c *call) error {
	if err := c.want(0, 3); err != nil {
		return err
	}
	reply, err := s.access(c)
	if err != nil {
		return err
	}
	if a := reply.Answer; a != nil {
		answer := "no"
		if a.Allowed {
			answer = "yes"
		}
		s.printf("%s, %s: %s\n", answer, strings.TrimSpace(a.Verb+" "+a.Object), a.Rule)
		return nil
	}
	groups := ""
	if len(reply.Groups) > 0 {
		groups = ", in the groups " + strings.Join(reply.Groups, " ")
	}
	s.printf("%s%s\n", reply.Who, groups)
	switch {
	case reply.All:
		s.printf("may do everything\n")
		return nil
	case len(reply.Rights) == 0:
		s.printf("has no role that allows to do anything\n")
		if reply.Note != "" {
			s.printf("(%s)\n", reply.Note)
		}
		return nil
	}
	rows := [][]string{{"VERB", "ON", "BY"}}
	for _, r := range reply.Rights {
		rows = append(rows, []string{r.Verb, cmp.Or(r.On, "*"), r.Rule})
	}
	s.table(rows)
	return nil
}
