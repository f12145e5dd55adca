package shell

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/installed"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/verify"
)

// ocfRoot is where OCF agents are installed; the environment may name another place, as agents expect it.
func (s *Shell) ocfRoot() string {
	if root := s.cfg.Getenv("OCF_ROOT"); root != "" {
		return root
	}
	return installed.OCFRoot
}

// catalog has the agents. A running daemon is asked; on a file the agents of this machine are.
func (s *Shell) catalog() *admin.Agents {
	if s.agents == nil {
		s.agents = &admin.Agents{Text: s.metadataText, List: s.listAgents}
	}
	return s.agents
}

// metadata returns what an agent (CLASS:[PROVIDER:]TYPE) says of itself.
func (s *Shell) metadata(ctx context.Context, name string) (*agents.Metadata, error) {
	return s.catalog().Metadata(ctx, name)
}

// metadataText returns the metadata of an agent as XML.
func (s *Shell) metadataText(ctx context.Context, name string) ([]byte, error) {
	ref, err := agents.ParseRef(name)
	if err != nil {
		return nil, fmt.Errorf("%w: %v", verify.ErrNoAgent, err)
	}
	if b, ok := s.source().(*editor.Live); ok {
		return admin.AgentsOf(b.Client).Text(ctx, name)
	}
	switch ref.Class {
	case "ocf":
		if !s.hasOCFAgents() {
			return nil, fmt.Errorf("%w: no OCF agents are installed here", verify.ErrNoMetadata)
		}
		text, err := installed.Here(s.ocfRoot()).Metadata(ctx, ref)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, verify.ErrNoAgent
		}
		return text, err
	case "stonith":
		if strings.HasPrefix(ref.Type, "fence_") && slices.ContainsFunc(installed.Programs(installed.FenceDir), func(n string) bool { return strings.HasPrefix(n, "fence_") }) {
			return nil, presence(installed.FenceDir, ref.Type)
		}
		return nil, verify.ErrNoMetadata
	case "lsb":
		return nil, presence("/etc/init.d", ref.Type)
	case "systemd":
		return nil, presence("/lib/systemd/system", ref.Type+".service", "/etc/systemd/system/"+ref.Type+".service", instanceOf(ref.Type))
	}
	return nil, verify.ErrNoMetadata
}

// hasOCFAgents reports whether this machine has OCF agents besides Quorate's own. If not, it is no node, and says nothing about the agents in a file.
func (s *Shell) hasOCFAgents() bool {
	return len(installed.Folders(filepath.Join(s.ocfRoot(), "resource.d"))) > 0
}

// noAgent is the error about an agent that does not exist, with the nearest that does.
func (s *Shell) noAgent(ctx context.Context, name string) error {
	class, _, _ := strings.Cut(name, ":")
	text := "there is no agent " + name + ";"
	if near := s.catalog().Nearest(ctx, name); near != "" {
		text += fmt.Sprintf(" did you mean %q?", near)
	}
	return notFound("%s \"crm ra list %s\" lists those of this node", text, class)
}

// presence looks for a file in a folder, or one of others: agents of these classes do not describe themselves.
func presence(dir, name string, others ...string) error {
	if _, err := os.Stat(dir); err != nil {
		return verify.ErrNoMetadata
	}
	for _, f := range append([]string{filepath.Join(dir, name)}, others...) {
		if _, err := os.Stat(f); f != "" && err == nil {
			return verify.ErrNoMetadata
		}
	}
	return verify.ErrNoAgent
}

// instanceOf returns the file of the template that a systemd unit such as getty@tty1 is made from; "" = none.
func instanceOf(unit string) string {
	name, _, ok := strings.Cut(unit, "@")
	if !ok {
		return ""
	}
	return "/lib/systemd/system/" + name + "@.service"
}

// listAgents lists the agents of a class ("ocf", "ocf:heartbeat", "stonith").
func (s *Shell) listAgents(ctx context.Context, class string) ([]string, error) {
	if b, ok := s.source().(*editor.Live); ok {
		kind, provider, _ := strings.Cut(class, ":")
		list, err := b.Client.Agents(ctx, kind)
		if provider != "" {
			list = slices.DeleteFunc(list, func(a string) bool { return !strings.HasPrefix(a, class+":") })
		}
		return list, explain(err)
	}
	if !s.hasOCFAgents() {
		return installed.Agents{Root: s.ocfRoot()}.List(class)
	}
	return installed.Here(s.ocfRoot()).List(class)
}
