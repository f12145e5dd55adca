package server

import (
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func TestReportsForItself(t *testing.T) {
	t.Parallel()
	st := command.New()
	st.Document.Config.Nodes = []cib.Node{{ID: "1", Name: "host"}}
	st.Remotes = []*command.RemoteNode{{Node: command.Member{Name: "box-0"}, Relay: "host"}, {Node: command.Member{Name: "r", Key: []byte{1}}, Relay: "host"}}
	st.Document.Config.Resources = []*cib.Resource{{Kind: cib.Bundle, ID: "box", Members: []*cib.Resource{{Kind: cib.Primitive, ID: "stonith"}}}}
	st.Members = []command.Member{{Name: "other"}}
	other := cib.Node{ID: "2", Name: "other"}
	st.Document.Config.Nodes = append(st.Document.Config.Nodes, other)
	st.Document.Config.Properties = []cib.AttributeSet{{ID: "options", Pairs: []cib.NVPair{{ID: "q", Name: "no-quorum-policy", Value: "stop"}}}}
	property := func(set, name string) *command.Entry {
		o := &cib.Object{Set: &cib.AttributeSet{ID: set, Pairs: []cib.NVPair{{ID: "p", Name: name, Value: "1"}}}}
		return &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: []cib.Change{{Kind: cib.KindProperties, ID: set, Object: o}}}}
	}
	transient := func(node, name string) *command.Entry {
		return &command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: node, Name: name, Value: "1"}}}
	}
	permanent := func(n cib.Node, pair cib.NVPair) *command.Entry {
		n.Attributes = []cib.AttributeSet{{ID: "s", Pairs: []cib.NVPair{pair}}}
		return &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: []cib.Change{{Kind: cib.KindNode, ID: n.Name, Object: &cib.Object{Node: &n}}}}}
	}
	r, host := cib.Node{ID: "r", Name: "r", Type: "remote"}, st.Document.Config.Nodes[0]
	score := cib.NVPair{ID: "p", Name: "master-db", Value: "1"}
	for _, c := range []struct {
		name, node string
		entry      *command.Entry
		want       bool
	}{
		{"its score", "r", transient("r", "master-db"), true},
		{"its permanent score", "r", permanent(r, score), true},
		{"its standby", "r", permanent(r, cib.NVPair{ID: "p", Name: "standby", Value: "on"}), true},
		{"a score of its host, by a container", "box-0", transient("host", "master-db"), true},
		{"a permanent one", "box-0", permanent(host, score), true},
		{"an attribute of its primitive on another node", "box-0", transient("other", "stonith-bootstrap"), true},
		{"a permanent one there", "box-0", permanent(other, cib.NVPair{ID: "p", Name: "master-stonith", Value: "1"}), true},
		{"another attribute there", "box-0", transient("other", "stonithx"), false},
		{"another permanent one there", "box-0", permanent(other, score), false},
		{"a node that does not exist", "box-0", permanent(cib.Node{ID: "x", Name: "x", Type: "remote"}, cib.NVPair{ID: "p", Name: "stonith-a"}), false},
		{"a property of its primitive", "box-0", property("own", "stonith_REPL_INFO"), true},
		{"that in place of other properties", "box-0", property("options", "stonith_REPL_INFO"), false},
		{"an option of the cluster with such a name", "box-0", property("own", "stonith-enabled"), false},
		{"a property of another resource", "box-0", property("own", "db_REPL_INFO"), false},
		{"a property, by a remote node", "r", property("own", "stonith_REPL_INFO"), false},
		{"a score of its relay", "r", transient("host", "master-db"), false},
		{"the standby of its host", "box-0", permanent(host, cib.NVPair{ID: "p", Name: "standby", Value: "on"}), false},
		{"a fail count of its host", "box-0", transient("host", "fail-count-db#start_0"), false},
		{"its fencing", "r", transient("r", "terminate"), false},
		{"its maintenance", "r", permanent(r, cib.NVPair{ID: "p", Name: "maintenance", Value: "true"}), false},
		{"an attribute of the cluster itself", "r", transient("r", cib.VacantAttribute), false},
		{"a reference to another value", "r", permanent(r, cib.NVPair{IDRef: "password"}), false},
		{"itself as a member", "r", permanent(cib.Node{ID: "r", Name: "r"}, score), false},
		{"a cleanup", "r", &command.Entry{Kind: command.KindForget, Forget: &command.Forget{Node: "r"}}, false},
		{"a client on a member", "", transient("", "master-db"), false},
		{"no attribute, by a client on a member", "", &command.Entry{Kind: command.KindAttributes}, false},
	} {
		if got := reportsForItself(st, c.node, c.entry); got != c.want {
			t.Errorf("%s: reportsForItself() = %v, want %v", c.name, got, c.want)
		}
	}
}
