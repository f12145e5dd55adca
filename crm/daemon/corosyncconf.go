package daemon

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/crm/store/command"
)

// pcs reads the name of the cluster and its nodes from corosync.conf. The node process keeps a description in that form,
// which nothing of Quorate reads; the runner links it to where pcs looks, unless a file is there.

const systemCorosyncConf = "/etc/corosync/corosync.conf"

func (p Paths) corosyncConf() string { return filepath.Join(p.Run, "corosync", "corosync.conf") }

// linkCorosyncConf makes the link, on a node with the system's own folders. It never replaces anything.
func linkCorosyncConf(p Paths) {
	// Only pcs needs it, and the empty folder beside it, so a machine whose /etc cannot be written runs without them.
	if p.Root == "" && os.MkdirAll(filepath.Join(filepath.Dir(systemCorosyncConf), "uidgid.d"), 0o755) == nil {
		_ = os.Symlink(p.corosyncConf(), systemCorosyncConf)
	}
}

// corosyncConf keeps the file up to date. One goroutine at a time calls update.
type corosyncConf struct {
	path     string
	log      hclog.Logger
	revision uint64 // of the configuration that was described last; a change of the members is one of it
	written  []byte
}

func (c *corosyncConf) update(s *command.State) {
	if s.ClusterID == "" || c.written != nil && s.Revision == c.revision {
		return
	}
	text := describeAsCorosync(s, c.path+".no-key")
	if !bytes.Equal(text, c.written) {
		if err := atomicfile.Write(c.path, 0o444, text); err != nil {
			c.log.Debug("corosync.conf was not written", "error", err)
		}
	}
	c.revision, c.written = s.Revision, text
}

// describeAsCorosync returns the cluster as a corosync.conf. Its key file is not there, so that a corosync which is
// installed later does not start with it and take the cluster's port.
func describeAsCorosync(s *command.State, keyFile string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "# Quorate writes this file for pcs. Changes have no effect, and are lost.\n"+
		"totem {\n    version: 2\n    cluster_name: %s\n    transport: knet\n    crypto_cipher: aes256\n    crypto_hash: sha256\n    keyfile: %s\n}\n\nnodelist {\n",
		s.ClusterName(), keyFile)
	for i := range s.Document.Config.Nodes {
		n := &s.Document.Config.Nodes[i]
		m := s.Member(n.Name)
		if m == nil || m.Removed {
			continue
		}
		b.WriteString("    node {\n")
		for ring, link := range n.Links {
			fmt.Fprintf(&b, "        ring%d_addr: %s\n", ring, link.Address)
		}
		fmt.Fprintf(&b, "        name: %s\n        nodeid: %d\n    }\n", m.Name, m.NodeID)
	}
	b.WriteString("}\n\nquorum {\n    provider: corosync_votequorum\n")
	if s.MayVote() == 2 {
		b.WriteString("    two_node: 1\n")
	}
	b.WriteString("}\n")
	return b.Bytes()
}
