package agents

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Confinable reports whether the agents of a class are programs that run as root, so that a profile can confine them.
func Confinable(class string) bool {
	return class == ClassOCF || class == ClassLSB || class == ClassFence
}

// ProfileMatches reports whether a profile with these patterns is for an instance of a resource. No patterns match all.
func ProfileMatches(agentPatterns, resourcePatterns []string, agent Ref, instance string) bool {
	among := func(patterns []string, name string) bool {
		return len(patterns) == 0 || slices.ContainsFunc(patterns, func(p string) bool {
			ok, _ := path.Match(strings.ReplaceAll(p, "/", " "), strings.ReplaceAll(name, "/", " ")) // so that * also matches external/ec2
			return ok
		})
	}
	resource, _, _ := strings.Cut(instance, ":")
	return Confinable(agent.Class) && among(agentPatterns, agent.String()) && among(resourcePatterns, resource)
}

// CheckProfile returns an error if the resource of a request demands a profile, and this is not it; nil = no profile.
func (r *Request) CheckProfile(p *Profile) error {
	want := r.Meta["agent_profile"]
	if want == "" || p != nil && p.Name == want {
		return nil
	}
	return fmt.Errorf("agent-profile: quorated.toml of this node does not confine it by the profile %s", CleanLine(want, 64))
}
