package daemon

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/quorate/quorate/crm/admin/advisory"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/daemon/peer"
)

// buildHere says what the programs of this node are made of.
func (p *peerRequests) buildHere() api.Build {
	b := api.Build{Node: p.d.name, Version: version.Version, Go: runtime.Version()}
	add := func(info *debug.BuildInfo) {
		b.Modules = append(b.Modules, advisory.Stdlib+"@"+info.GoVersion)
		for _, m := range info.Deps {
			m = cmp.Or(m.Replace, m)
			b.Modules = append(b.Modules, m.Path+"@"+m.Version)
		}
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		add(info)
	}
	for _, name := range []string{"crm", "quorate-web"} {
		if info, err := buildinfo.ReadFile(filepath.Join(p.d.config.ToolDir, name)); err == nil { // else it is not installed
			add(info)
		}
	}
	slices.Sort(b.Modules)
	b.Modules = slices.Compact(b.Modules)
	return b
}

// builds is buildHere for all members that answer.
func (p *peerRequests) builds(ctx context.Context) ([]api.Build, error) {
	out := []api.Build{p.buildHere()}
	for _, data := range p.askAll(ctx, peerRequest{Build: true}) {
		var b api.Build
		if peer.Unpack(data, &b) == nil {
			out = append(out, b)
		}
	}
	return out, nil
}
