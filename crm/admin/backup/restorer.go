package backup

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents/contract"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
)

// Restorer brings a backup back on a machine.
type Restorer struct {
	Machine *Machine
	Client  *client.Client
	Content *Content
	// Trial is what came of restoring Content in memory.
	Trial *Trial
	// StoreReport keeps the report of an agent's test on this machine.
	StoreReport func(r contract.Report) error
	// RestartDaemon returns when the daemon of this machine answers again.
	RestartDaemon func(ctx context.Context) error
	// Restored is called with each file and secret that is back.
	Restored func(what string)
}

// Node finds the node of a backup that this machine becomes: the one that is named, or else that of its host name.
func (t *Trial) Node(name string) (*cib.Node, error) {
	if name == "" {
		host, err := os.Hostname()
		if err != nil {
			return nil, err
		}
		name, _, _ = strings.Cut(host, ".")
	}
	if n := t.Document.Config.Node(name); n != nil {
		return n, nil
	}
	return nil, admin.Failf("which-node", "the backup has no node %s; its nodes are %s", name, strings.Join(t.Nodes, ", ")).
		Next("--node NAME says which of them this machine becomes")
}

// Settings brings back the files of a node on a machine that is to join. l is what its daemon says of itself.
func (r *Restorer) Settings(ctx context.Context, l *api.Local, name string) error {
	if l.ClusterID != "" {
		return admin.Failf("wrong-state", "--settings is for a machine that is to join, and this one is %s in a cluster", l.Node)
	}
	node, err := r.Trial.Node(name)
	if err != nil {
		return err
	}
	return r.files(ctx, node.Name)
}

// files brings back the files of a node, and has the daemon run with them.
func (r *Restorer) files(ctx context.Context, node string) error {
	for _, report := range r.Content.Tested { // else require-tested would keep the services from starting
		if err := r.StoreReport(report); err != nil {
			return err
		}
	}
	written, err := r.Machine.RestoreFiles(r.Content, node)
	for _, path := range written {
		r.Restored(path)
	}
	// The daemon's settings say where agents and secrets are, without which services fail.
	if err != nil || !slices.Contains(written, filepath.Join(r.Machine.Etc, "quorated.toml")) {
		return err
	}
	if err := r.RestartDaemon(ctx); err != nil {
		return admin.Failf("no-service-manager", "quorated runs without the settings that are back in quorated.toml: %w", err).
			Next("start quorated anew, then give the same command again")
	}
	return nil
}

// Found makes the cluster of the backup with this machine as its first node, which without links has those of the backup.
// Services start at once, so the old cluster must be off. It returns the resources that start only where their profile is.
func (r *Restorer) Found(ctx context.Context, node *cib.Node, links []api.Link) (confined []string, err error) {
	b := r.Content
	configuration, confined, err := r.Trial.Confined(b)
	if err != nil {
		return nil, err
	}
	if err := r.files(ctx, node.Name); err != nil {
		return nil, err
	}
	first := api.InitRequest{Cluster: b.Cluster, Node: node.Name, Links: links, Witness: node.Witness, Config: configuration}
	if len(links) == 0 {
		for _, link := range node.Links {
			first.Links = append(first.Links, api.Link{Name: link.Link, Address: link.Address})
		}
	}
	for _, secret := range b.Secrets {
		if len(secret.Nodes) == 0 {
			first.Secrets = append(first.Secrets, api.InitSecret{Name: secret.Name, Value: secret.Value})
		}
	}
	if err := r.Client.Init(ctx, first); err != nil {
		if len(b.Etc) > 0 {
			r.Machine.warn("the files of the backup stay in %s, secrets included; the same command can be given again", r.Machine.Etc)
		}
		return nil, err
	}
	for _, secret := range first.Secrets {
		r.Restored("Secret " + secret.Name)
	}
	return confined, nil
}

// Secrets stores the secrets of the backup that the cluster does not have.
func (r *Restorer) Secrets(ctx context.Context) error {
	stored, err := r.Machine.RestoreSecrets(ctx, r.Client, r.Content)
	for _, name := range stored {
		r.Restored("Secret " + name)
	}
	return err
}
