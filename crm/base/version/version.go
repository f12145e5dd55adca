// Package version holds the version of this build.
package version

import "runtime/debug"

// Version is set by the linker (make build). A program that "go install" built has that of its module, or its commit.
var Version = "unknown"

func init() {
	if Version != "unknown" {
		return
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return
	}
	if v := info.Main.Version; v != "" && v != "(devel)" {
		Version = v
		return
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" && len(s.Value) >= 12 {
			Version = s.Value[:12]
		}
	}
}
