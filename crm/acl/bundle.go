package acl

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// The texts of a bundle become the command line of a container engine that runs as root, and its agent splits them at blanks.
// This file finds what they can give a container: secrets, files of the host, and options of the engine.

// bundleText is one text of a bundle that reaches an agent.
type bundleText struct{ name, value string }

// bundleTexts lists them. Ids and descriptions reach none.
func bundleTexts(b *cib.BundleSpec) (list []bundleText) {
	if b == nil {
		return nil
	}
	for _, a := range slices.Concat(b.Attributes, b.Network) {
		if a.Name != "id" && a.Name != "description" {
			list = append(list, bundleText{a.Name, a.Value})
		}
	}
	for _, p := range b.Ports {
		list = append(list, bundleText{"port", p.Port}, bundleText{"internal-port", p.InternalPort}, bundleText{"range", p.Range})
	}
	for _, s := range b.Storage {
		list = append(list, bundleText{"source-dir", s.SourceDir}, bundleText{"source-dir-root", s.SourceDirRoot},
			bundleText{"target-dir", s.TargetDir}, bundleText{"mount options", s.Options})
	}
	return list
}

// localTransports begin the names of images that are read from a path or a socket of the host (containers-transports(5)).
var localTransports = []string{"containers-storage", "dir", "docker-archive", "docker-daemon", "oci", "oci-archive", "ostree", "sif", "tarball"}

// confined reports whether a text can mean no more to the engine than its name says.
func (t bundleText) confined() bool {
	switch {
	case t.name == "run-command": // it follows the image, so it is for the container
		return true
	case t.value == "":
		return t.name != "image"
	case t.name == "options", cib.IsReference(t.value), strings.HasPrefix(t.value, "-"), strings.ContainsAny(t.value, "*?[\\"),
		strings.ContainsFunc(t.value, func(r rune) bool { return r <= ' ' }):
		return false
	case t.name == "image":
		transport, _, found := strings.Cut(t.value, ":")
		return !strings.HasPrefix(t.value, "/") && !strings.HasPrefix(t.value, ".") && (!found || !slices.Contains(localTransports, transport))
	case t.name == "source-dir", t.name == "source-dir-root":
		return path.IsAbs(t.value) && !strings.ContainsAny(t.value, ":,") && !slices.Contains(strings.Split(t.value, "/"), "..")
	case t.name == "target-dir":
		return !strings.Contains(t.value, ":")
	case t.name == "mount options": // others name further paths of the host, such as upperdir=
		return !strings.Contains(t.value, "/")
	}
	return true
}

// mountsOf lists the storage of a bundle without what only names it.
func mountsOf(b *cib.BundleSpec) []cib.StorageMapping {
	list := slices.Clone(b.Storage)
	for i := range list {
		list[i].ID, list[i].Layout = "", ""
	}
	return list
}

// bundle asks for the rights to what a bundle gives its containers and did not give them before.
func (x *effects) bundle(was, is *cib.Resource) {
	if is.Bundle == nil || !x.bundles {
		return
	}
	before := cmp.Or(was.Bundle, &cib.BundleSpec{})
	had, mounted := bundleTexts(before), mountsOf(before)
	for _, t := range bundleTexts(is.Bundle) {
		if !t.confined() && !slices.Contains(had, t) {
			x.need(AgentConfigure, Object{"container-options:" + is.Bundle.Engine}, "the "+t.name+" of "+is.ID+" can give its containers anything on the host")
		}
	}
	for _, m := range mountsOf(is.Bundle) {
		if !slices.Contains(mounted, m) {
			x.need(AgentConfigure, Object{"mount:" + path.Clean(cmp.Or(m.SourceDir, m.SourceDirRoot, "/"))}, "the containers of "+is.ID+" would get these files")
		}
	}
}

// containerOf describes what decides which programs run in the containers of a bundle. Those programs get the parameters of its primitive.
func containerOf(b *cib.BundleSpec) string {
	if b == nil {
		return ""
	}
	texts := slices.DeleteFunc(bundleTexts(b), func(t bundleText) bool {
		return !slices.Contains([]string{"image", "run-command", "options", "source-dir", "source-dir-root", "target-dir"}, t.name)
	})
	list := make([]string, len(texts))
	for i, t := range texts {
		list[i] = fmt.Sprintf(" %s=%q", t.name, t.value)
	}
	slices.Sort(list)
	return strings.Join(list, "")
}
