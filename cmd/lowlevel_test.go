package cmd

import (
	"slices"
	"strings"
	"testing"
)

// kernelInterfaces are the packages that may import unsafe, with what they hand to the kernel by it.
var kernelInterfaces = map[string]string{
	"agents/sandbox": "the program of a seccomp filter",
	"crm/server":     "the buffer of SO_PEERGROUPS",
	"fencing/disk":   "buffers that are aligned for O_DIRECT",
}

// The project is plain Go: it has no assembly, and unsafe only where a system call needs it.
func TestImports_NoAssemblyAndLittleUnsafe(t *testing.T) {
	for _, p := range list(t) {
		path := strings.TrimPrefix(p.ImportPath, module)
		if len(p.SFiles) > 0 {
			t.Errorf("%s has assembly: %v", path, p.SFiles)
		}
		if slices.ContainsFunc(p.IgnoredOtherFiles, func(name string) bool { return strings.HasSuffix(name, ".s") }) {
			t.Errorf("%s has assembly for another processor: %v", path, p.IgnoredOtherFiles)
		}
		_, allowed := kernelInterfaces[path]
		if uses := slices.Contains(p.Imports, "unsafe"); uses != allowed {
			t.Errorf("%s: imports unsafe: %v; is listed as a kernel interface: %v", path, uses, allowed)
		}
	}
}
