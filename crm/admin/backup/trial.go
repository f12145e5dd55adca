package backup

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// Trial is what came of restoring a backup in memory.
type Trial struct {
	Document *cib.Document // the configuration of the restored cluster
	Nodes    []string
	// Warnings say what is in the backup and would not work as it is: references to secrets that it does not have, and what crm verify warns of.
	Warnings []string
	Losses   []*drill.Result // of each node
}

// Try makes a cluster in memory from the backup, with all its nodes, lets it start its services, and has it lose each node in turn. An error says why it
// could not be restored.
func Try(c *Content, now time.Time) (*Trial, error) {
	doc, problems, err := cibxml.Read(c.Configuration)
	if err != nil {
		return nil, fmt.Errorf("configuration of the backup: %w", err)
	}
	t := &Trial{}
	for _, p := range problems {
		t.Warnings = append(t.Warnings, p.String())
	}
	for _, p := range verify.Unsupported(nil, doc) { // the backup is good; a cluster that lacks these refuses them
		t.Warnings = append(t.Warnings, p.String())
	}
	for i := range doc.Config.Nodes {
		if n := &doc.Config.Nodes[i]; command.FullNode(n) {
			t.Nodes = append(t.Nodes, n.Name)
		}
	}
	if len(t.Nodes) == 0 {
		return nil, fmt.Errorf("the configuration of the backup has no node")
	}
	state := command.New()
	for i, name := range t.Nodes {
		add := command.MemberAdd{Name: name, Key: []byte(name), Feature: command.FeatureLevel}
		e := &command.Entry{Kind: command.KindMemberAdd, Time: now.UnixMilli(), MemberAdd: &add}
		if i == 0 {
			e = &command.Entry{Kind: command.KindBootstrap, Time: now.UnixMilli(), Bootstrap: &command.Bootstrap{ClusterID: c.ID, Name: c.Cluster, CA: []byte("trial"), Config: doc, First: add}}
		}
		data, err := e.Encode()
		if err != nil {
			return nil, err
		}
		next, out := command.Apply(state, uint64(i+1), 1, data)
		if out.Err != nil {
			return nil, fmt.Errorf("node %s: %w", name, out.Err)
		}
		state = next
	}
	t.Document = state.Document
	for _, p := range verify.Problems(verify.Input{Now: time.Now(), After: t.Document}) {
		if p.Severity == cib.Error {
			return nil, fmt.Errorf("configuration of the backup: %s", p.String())
		}
		t.Warnings = append(t.Warnings, p.String())
	}
	t.Warnings = append(t.Warnings, c.lacks(t.Document)...)
	limited := command.PolicyDocument(state, t.Nodes[0]).Clone()
	limited.Config.Constraints = append(limited.Config.Constraints, c.bans(&limited.Config, t.Nodes)...)
	in, err := drill.Online(policy.Input{Document: limited, Now: now, Quorate: true}, t.Nodes)
	if err == nil {
		in, err = forecast.Settle(in)
	}
	if err != nil {
		return nil, fmt.Errorf("start of the restored cluster: %w", err)
	}
	for _, name := range t.Nodes {
		r, err := drill.Play(in, t.Document, drill.Scenario{Name: "Lost: " + name, Lost: []string{name}, NoQuorum: len(t.Nodes) == 1})
		if err != nil {
			return nil, fmt.Errorf("loss of %s in the restored cluster: %w", name, err)
		}
		t.Losses = append(t.Losses, r)
	}
	return t, nil
}

// bans keep resources from the nodes that cannot read their stored secrets, as those nodes do by themselves in a real cluster.
func (c *Content) bans(config *cib.Configuration, nodes []string) (list []cib.Constraint) {
	readers := map[string][]string{}
	maps.Copy(readers, c.MissingFor)
	for _, s := range c.Secrets {
		readers[s.Name] = s.Nodes
	}
	cib.EachResource(config, func(r, _ *cib.Resource) {
		own := *r
		own.Members = nil
		for _, ref := range cib.SecretReferences(&cib.Configuration{Resources: []*cib.Resource{&own}}) {
			kind, name, _ := cib.ParseReference(ref)
			for _, node := range nodes {
				if kind == "store" && len(readers[name]) > 0 && !slices.Contains(readers[name], node) {
					list = append(list, cib.Constraint{Kind: cib.Location, ID: fmt.Sprintf("without-secret-%d", len(list)), Resource: r.ID, Node: node, Score: "-INFINITY"})
				}
			}
		}
	})
	return list
}

// SecretFile is the name below the folder of settings of the file that a reference means; "" = it means another thing. That
// folder is /etc/quorate, or etc below the root of a node.
func SecretFile(ref string) string {
	path, _ := strings.CutPrefix(ref, cib.ReferencePrefix+"file:")
	name, found := strings.CutPrefix(path, "/etc/quorate/secrets/")
	if !found {
		_, name, found = strings.Cut(path, "/etc/secrets/")
	}
	if path == ref || !found || !fs.ValidPath(name) {
		return ""
	}
	return "secrets/" + name
}

// lacks names references whose secret is not in the backup. Addresses are none.
func (c *Content) lacks(doc *cib.Document) (list []string) {
	for _, ref := range cib.SecretReferences(&doc.Config) {
		kind, name, _ := cib.ParseReference(ref)
		_, file := c.Etc[SecretFile(ref)]
		if kind == "dns" || kind == "store" && slices.ContainsFunc(c.Secrets, func(s Secret) bool { return s.Name == name }) || kind == "file" && file {
			continue
		}
		list = append(list, fmt.Sprintf("the secret of %s is not in the backup: its source must be there when the cluster is restored", ref))
	}
	return list
}
