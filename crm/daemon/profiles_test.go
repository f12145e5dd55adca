package daemon

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents"
)

func TestProfileConfig(t *testing.T) {
	t.Parallel()
	web := ProfileConfig{Name: "web", Agents: []string{"ocf:heartbeat:ng*"}, Resources: []string{"web"}}
	nginx := agents.Ref{Class: "ocf", Provider: "heartbeat", Type: "nginx"}
	must(t, web.validate())
	if !agents.ProfileMatches(web.Agents, web.Resources, nginx, "web:1") || agents.ProfileMatches(web.Agents, web.Resources, nginx, "other") || agents.ProfileMatches(web.Agents, web.Resources, agents.Ref{Class: "lsb", Type: "nginx"}, "web") {
		t.Error("a profile is for the instances that have both its agent and its resource")
	}
	for want, c := range map[string]ProfileConfig{
		"what it is for":        {Name: "p"},
		"must begin with":       {Name: "p", Agents: []string{"nginx"}},
		"none of default":       {Name: "p", Agents: []string{"*"}, Sandbox: agents.Sandbox{DenyCalls: []string{"mounts"}}},
		"none of ipc":           {Name: "p", Agents: []string{"*"}, Sandbox: agents.Sandbox{Namespaces: []string{"pid"}}},
		"absolute":              {Name: "p", Agents: []string{"*"}, Sandbox: agents.Sandbox{Hidden: []string{"home"}}},
		"syntax error":          {Name: "p", Resources: []string{"["}},
		`did you mean "nofile"`: {Name: "p", Agents: []string{"*"}, Limits: map[string]int64{"nofiles": 1}},
	} {
		if err := c.validate(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("validate(%+v) = %v, want %q", c, err, want)
		}
	}
}
