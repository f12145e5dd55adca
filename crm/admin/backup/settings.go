package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

const settingsFile = "quorated.toml"

// nodeSettings are the files that belong to one node. Other files of the node that made a backup serve all nodes.
var nodeSettings = []string{settingsFile, "agents.sha256"}

// takeSettings asks the other members for their settings.
func (m *Machine) takeSettings(ctx context.Context, cl *client.Client, st *command.State, c *Content) {
	list, err := cl.Machines(ctx, true)
	if err != nil {
		m.warn("the other nodes were not asked for their settings: %v", err)
	}
	c.Settings = map[string]map[string][]byte{}
	for _, x := range list {
		if x.Node != c.Node && len(x.Unread) == 0 {
			c.Settings[x.Node] = x.Files
		}
	}
	for i := range st.Members {
		member := &st.Members[i]
		if _, there := c.Settings[member.Name]; !there && !member.Removed && member.Name != c.Node {
			m.warn("the settings of %s are not in the backup: it is offline, runs an older version, or its daemon cannot read them", member.Name)
		}
	}
}

// FilesOf returns the files below /etc/quorate for a node. One whose settings the backup lacks gets those of the node that
// made it, which confine more than none would.
func (c *Content) FilesOf(node string) map[string][]byte {
	files := maps.Clone(c.Etc)
	if own, there := c.Settings[node]; there {
		for _, name := range nodeSettings {
			delete(files, name)
		}
		maps.Copy(files, own)
	}
	return files
}

// profileOn returns the name of the profile that confines a resource under these settings; "" = none does.
func profileOn(settings []byte) (func(agent agents.Ref, resource string) string, error) {
	var file struct {
		Profile []struct {
			Name              string
			Agents, Resources []string
		}
	}
	if _, err := toml.Decode(string(settings), &file); err != nil {
		return nil, err
	}
	return func(agent agents.Ref, resource string) string {
		for _, p := range file.Profile {
			if agents.ProfileMatches(p.Agents, p.Resources, agent, resource) {
				return p.Name
			}
		}
		return ""
	}, nil
}

// Confined returns the configuration of the backup in which each resource that all nodes confined by one profile demands
// it, and names these resources. A node that joins without its settings would otherwise run them as root.
func (t *Trial) Confined(c *Content) (configuration []byte, resources []string, err error) {
	var nodes []func(agents.Ref, string) string
	for _, n := range t.Document.Config.Nodes {
		if !command.FullNode(&n) || n.Witness {
			continue
		}
		profile, err := profileOn(c.FilesOf(n.Name)[settingsFile])
		if err != nil {
			return nil, nil, fmt.Errorf("%s of %s in the backup: %w", settingsFile, n.Name, err)
		}
		nodes = append(nodes, profile)
	}
	doc, _, err := cibxml.Read(c.Configuration)
	if err != nil || len(nodes) == 0 {
		return c.Configuration, nil, err
	}
	view, err := policy.State(policy.Input{Document: doc, Now: time.Now(), Quorate: true})
	if err != nil {
		return nil, nil, err
	}
	demanded := map[string]string{}
	for _, r := range view.All {
		agent := agents.Ref{Class: r.Class, Provider: r.Provider, Type: r.Type}
		name := nodes[0](agent, r.ConfigID)
		others := slices.ContainsFunc(nodes, func(profile func(agents.Ref, string) string) bool { return profile(agent, r.ConfigID) != name })
		if r.Kind == cib.Primitive && !r.FenceDevice && name != "" && !others && r.Meta[cib.ProfileMeta] == "" {
			demanded[r.ConfigID] = name
		}
	}
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		if name := demanded[r.ID]; name != "" && err == nil {
			err = options.Set(doc, time.Now(), options.Place{Kind: options.Meta, ID: r.ID}, cib.ProfileMeta, name)
			resources = append(resources, r.ID)
		}
	})
	if err != nil {
		return nil, nil, err
	}
	if len(resources) == 0 {
		return c.Configuration, nil, nil
	}
	return cibxml.Write(doc, cibxml.Options{NoStatus: true}), resources, nil
}

// NotIn lists what a cluster that is made from a backup lacks of the old one.
func (t *Trial) NotIn(c *Content) (list []string) {
	for _, node := range t.Nodes {
		if _, there := c.Settings[node]; !there && node != c.Node {
			list = append(list, fmt.Sprintf("the settings of %s: it gets those of %s, so look at its watchdog and addresses there", node, c.Node))
		}
	}
	for _, name := range c.Missing {
		list = append(list, "the stored secret "+name)
	}
	for _, ref := range cib.SecretReferences(&t.Document.Config) {
		if name := SecretFile(ref); name != "" && c.Etc[name] == nil || name == "" && !strings.HasPrefix(ref, cib.ReferencePrefix+"store:") {
			list = append(list, "what stands behind "+ref)
		}
	}
	if !slices.ContainsFunc(c.Data, func(d Data) bool { return d.Resource == AuditData }) {
		list = append(list, "the audit log (crm backup create --audit)")
	}
	return append(list, "agents, programs of alerts, and the users that roles and profiles name",
		"certificates of clients on other machines (crm access issue)", "which tickets were granted (crm ticket grant)")
}

// JoinOptions are the options of "crm cluster join" that make a machine the node that it was.
func (t *Trial) JoinOptions(node string) string {
	words := []string{"--node", node}
	n := t.Document.Config.Node(node)
	for _, l := range n.Links {
		words = append(words, "--link", l.Link+"="+l.Address)
	}
	if n.Witness {
		words = append(words, "--witness")
	}
	return strings.Join(words, " ")
}
