package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func TestCorosyncConf_FollowsTheMembers(t *testing.T) {
	t.Parallel()
	conf := corosyncConf{path: filepath.Join(t.TempDir(), "corosync.conf"), log: hclog.NewNullLogger()}
	s := &command.State{ClusterID: "x", Name: "shop", Document: &cib.Document{}}
	for i, name := range []string{"ant", "bee", "cat"} {
		s.Members = append(s.Members, command.Member{Name: name, NodeID: uint16(i + 1)})
		s.Document.Config.Nodes = append(s.Document.Config.Nodes, cib.Node{Name: name, Links: []cib.NodeLink{{Link: "lan", Address: "192.0.2.1"}}})
		conf.update(s)
		data, err := os.ReadFile(conf.path)
		if text := string(data); err != nil || !strings.Contains(text, "cluster_name: shop\n") ||
			!strings.Contains(text, "ring0_addr: 192.0.2.1\n        name: "+name+"\n") || strings.Contains(text, "two_node: 1\n") != (name == "bee") {
			t.Fatalf("after %s has joined: %v\n%s", name, err, text)
		}
		s.Revision++
	}
}
