package shell

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/verify"
)

func raLevel() *level {
	return &level{name: "ra", help: "Resource and fence agents: what there is, and what they take.", commands: []*row{
		{name: "classes", help: "list the classes of agents", run: func(s *Shell, c *call) error {
			s.printf("lsb\nocf\nservice\nstonith\nsystemd\n")
			return nil
		}},
		{name: "list", args: "CLASS [PROVIDER]", example: "list ocf heartbeat", help: "list the agents of a class", run: (*Shell).cmdRaList},
		{name: "providers", args: "TYPE", example: "providers Dummy", help: "list the providers of an OCF agent", run: (*Shell).cmdRaProviders},
		{name: "info", aliases: []string{"meta"}, args: "[CLASS:[PROVIDER:]]TYPE", example: "info IPaddr2", help: "explain an agent and its parameters", run: (*Shell).cmdRaInfo},
		{name: "validate", args: "AGENT NAME=VALUE ...", example: "validate IPaddr2 ip=10.0.0.1", help: "check parameters against what an agent says it takes", run: (*Shell).cmdRaValidate},
		{name: "test", args: "AGENT [NAME=VALUE ...]", json: true, example: "test Dummy", help: "try on this machine, without the cluster, whether an agent keeps the OCF contract: it is started and stopped, unless it runs already", run: (*Shell).cmdRaTest},
		{name: "tested", json: true, help: "list the stored results of \"ra test\" on this node, and whether each agent is still the one that was tried", run: (*Shell).cmdRaTested},
	}}
}

func (s *Shell) cmdRaList(c *call) error {
	if err := c.want(1, 2); err != nil {
		return err
	}
	if !slices.Contains(agents.Classes, c.args[0]) {
		return c.usage("%q is none of %s", c.args[0], strings.Join(agents.Classes, ", "))
	}
	list, err := s.listAgents(c.ctx, strings.Join(c.args, ":"))
	if err != nil {
		return err
	}
	seen := make(map[string]bool)
	var names []string
	for _, a := range list {
		name := a[strings.LastIndexByte(a, ':')+1:]
		if class, _, _ := strings.Cut(a, ":"); class == "systemd" || class == "service" {
			_, name, _ = strings.Cut(a, ":")
		}
		if !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	sort.Strings(names)
	s.printf("%s\n", strings.Join(names, "\n"))
	return nil
}

func (s *Shell) cmdRaProviders(c *call) error {
	if err := c.want(1, 2); err != nil {
		return err
	}
	list, err := s.listAgents(c.ctx, "ocf")
	if err != nil {
		return err
	}
	var out []string
	for _, a := range list {
		if p := strings.Split(a, ":"); len(p) == 3 && p[2] == c.args[0] {
			out = append(out, p[1])
		}
	}
	if len(out) == 0 {
		return notFound("there is no OCF agent %s on this node", c.args[0])
	}
	s.printf("%s\n", strings.Join(out, "\n"))
	return nil
}

// fullAgent completes the short name of an agent.
func (s *Shell) fullAgent(ctx context.Context, name string) (string, error) {
	class, provider, typ, err := cibcrm.SplitAgent(name)
	if err != nil {
		return "", err
	}
	if cibcrm.Bare(name) {
		provider = s.catalog().Provider(ctx, typ)
	}
	if provider != "" {
		return class + ":" + provider + ":" + typ, nil
	}
	return class + ":" + typ, nil
}

func (s *Shell) cmdRaInfo(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	name, err := s.fullAgent(c.ctx, c.args[0])
	if err != nil {
		return err
	}
	m, err := s.metadata(c.ctx, name)
	if errors.Is(err, verify.ErrNoAgent) {
		return s.noAgent(c.ctx, name)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	s.printf("%s (%s)\n\n%s\n", m.ShortDesc, name, indent(m.LongDesc, ""))
	if len(m.Parameters) > 0 {
		s.printf("\nParameters (*: required):\n")
	}
	for _, p := range m.Parameters {
		star := ""
		if p.Required {
			star = "*"
		}
		typ := p.Type
		if p.HasDefault {
			typ += ", [" + p.Default + "]"
		}
		s.printf("\n%s%s (%s): %s\n%s\n", p.Name, star, strings.TrimPrefix(typ, ", "), p.ShortDesc, indent(p.LongDesc, "    "))
	}
	if len(m.Actions) > 0 {
		s.printf("\nOperations with the values that the agent advises:\n\n")
	}
	for _, a := range m.Actions {
		line := "    " + a.Name
		if a.Timeout > 0 {
			line += fmt.Sprintf(" timeout=%v", a.Timeout)
		}
		if a.Interval > 0 {
			line += fmt.Sprintf(" interval=%v", a.Interval)
		}
		if a.Role != "" {
			line += " role=" + a.Role
		}
		s.printf("%s\n", line)
	}
	return nil
}

func indent(text, by string) string {
	var out []string
	for _, l := range strings.Split(strings.TrimSpace(text), "\n") {
		out = append(out, strings.TrimRight(by+strings.TrimSpace(l), " "))
	}
	return strings.Join(out, "\n")
}

func (s *Shell) cmdRaValidate(c *call) error {
	if err := c.want(1, -1); err != nil {
		return err
	}
	name, err := s.fullAgent(c.ctx, c.args[0])
	if err != nil {
		return err
	}
	st, err := cibcrm.ParseWords(append([]string{"primitive", "validated", name, "params"}, c.args[1:]...))
	if err != nil {
		return err
	}
	doc := &cib.Document{Config: cib.Configuration{Resources: []*cib.Resource{st.Resource}}}
	return s.report(verify.Resource(doc, st.Resource, s.metadataOf(c.ctx)))
}
