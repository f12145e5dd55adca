package subprocess

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/sandbox"
)

// The programs of util-linux that apply a profile: prlimit(1) and setpriv(1). Each becomes the next one, and the last the agent. Go runs no
// code between fork and exec, and a limit that is set from outside afterwards misses the first instructions.
const (
	prlimit = "/usr/bin/prlimit"
	setpriv = "/usr/bin/setpriv"
)

// Confine changes the spec so that its program runs under a profile. lasting says that it may leave a service behind.
func (s *Spec) Confine(p *agents.Profile, lasting bool) {
	var words []string
	if p.Sandbox != nil {
		words = sandbox.Command(p.Sandbox, lasting)
	}
	if len(p.Limits) > 0 { // before the user changes, while they may still be raised
		words = append(words, prlimit)
		for _, name := range slices.Sorted(maps.Keys(p.Limits)) {
			words = append(words, fmt.Sprintf("--%s=%d", name, p.Limits[name]))
		}
		words = append(words, "--")
	}
	words = append(words, setpriv)
	if p.NoNewPrivileges {
		words = append(words, "--no-new-privs")
	}
	if u := p.User; u != nil {
		groups := append([]string{fmt.Sprint(u.GID)}, u.Groups...)
		words = append(words, fmt.Sprint("--reuid=", u.UID), fmt.Sprint("--regid=", u.GID), "--groups="+strings.Join(groups, ","))
		env := map[string]string{}
		for _, v := range s.Env {
			name, value, _ := strings.Cut(v, "=")
			env[name] = value
		}
		env["HOME"], env["HA_RSCTMP"], env["HA_VARRUN"] = u.Home, u.StateDir, u.StateDir
		s.Env = agents.FlattenEnvironment(env)
	}
	s.Path, s.Args = words[0], slices.Concat(words[1:], []string{"--", s.Path}, s.Args)
}

// confine applies the profile of a request, and returns what is to be called after the run.
func confine(s *Spec, req *agents.Request) (done func(), err error) {
	done = func() {}
	if req.Profile == nil {
		return done, nil
	}
	if (req.Profile.User != nil || req.Profile.Sandbox.Mounts()) && req.Kept != nil && s.Path == req.Kept.Copy {
		// The copy lies in a folder that is closed to the user or hidden, so the run gets at it by a descriptor.
		if s.script, err = os.Open(s.Path); err != nil {
			return done, err
		}
		s.Path, done, err = "/proc/self/fd/3", func() { s.script.Close() }, s.script.Chmod(0o755)
	}
	s.Confine(req.Profile, !agents.AsStarted(req.Operation) || req.Operation == agents.OpPromote)
	return done, err
}
