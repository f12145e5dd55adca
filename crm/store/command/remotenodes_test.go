package command

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/crm/base/memcap"
)

func joinRemote(name, token string) *Entry {
	return &Entry{Kind: KindMemberAdd, MemberAdd: &MemberAdd{Name: name, Key: []byte(name), Token: token, Feature: FeatureLevel, Remote: true}}
}

// connectRemote has n1 open the connection to r, whose process is 7.
func (c *cluster) connectRemote() {
	c.must(joinRemote("r", ""))
	open := start(900, "n1")
	open.Resource, open.Key, open.Class, open.Provider, open.Type = "r", "r_start_0", "ocf", "pacemaker", "remote"
	c.dispatch(open)
	c.must(&Entry{Kind: KindConnections, Origin: "n1", Connections: []ConnectionReport{{Node: "r", Connection: c.s.Index, Event: ConnectionUp, Incarnation: 7, CallID: 2}}})
}

func TestRemoteNodes_TokenSaysWhoJoins(t *testing.T) {
	t.Parallel()
	c := found(t, "n1")
	token := func(id string, remote bool) {
		c.must(&Entry{Kind: KindTokenAdd, TokenAdd: &Token{ID: id, Hash: []byte{1}, Expires: 1 << 40, Remote: remote}})
	}
	token("member", false)
	token("remote", true)
	asMember := joinRemote("r", "remote")
	asMember.MemberAdd.Remote = false
	c.refused(asMember, "for a remote node")
	c.refused(joinRemote("r", "member"), "for a member")
	c.refused(joinRemote("n1", "remote"), "is taken")
	c.must(joinRemote("r", "remote"))
	c.refused(joinRemote("other", "remote"), "used already")
	asMember.MemberAdd.Token = "member"
	c.refused(asMember, "taken by a remote node")
	if c.s.Member("r") != nil || c.s.Node("r") == nil {
		t.Errorf("r is a member, or no node: %+v", c.s.Members)
	}
}

func TestRemoteNodes_NameIsKeptWhileSomethingMayRun(t *testing.T) {
	t.Parallel()
	c := found(t, "n1")
	c.connectRemote()
	remove := &Entry{Kind: KindMemberRemove, MemberRemove: &MemberRemove{Name: "r"}}
	down := &Entry{Kind: KindConfirmDown, ConfirmDown: &ConfirmDown{Node: "r"}}
	c.refused(remove, "is connected")
	c.refused(down, "is online")
	c.must(&Entry{Kind: KindConnections, Origin: "n1", Connections: []ConnectionReport{{Node: "r", Connection: c.s.Remote("r").Connection, Event: ConnectionFailed, CallID: 4}}})
	c.refused(joinRemote("r", ""), "may still run")
	c.refused(remove, "may still run")
	c.must(down)
	c.must(remove)
	if c.s.Node("r") != nil || c.s.Document.Status.Node("r") != nil {
		t.Errorf("r is still known: %+v", c.s.Remotes)
	}
}

func TestRemoteNodes_ReportOfAnotherConnectionCountsForNothing(t *testing.T) {
	t.Parallel()
	c := found(t, "n1", "n2")
	c.connectRemote()
	held := c.s.Remote("r")
	for _, e := range []*Entry{
		{Origin: "n2", Connections: []ConnectionReport{{Node: "r", Connection: held.Connection, Event: ConnectionFailed}}},
		{Origin: "n1", Connections: []ConnectionReport{{Node: "r", Connection: held.Connection - 1, Event: ConnectionFailed}}},
		{Origin: "n2", Connections: []ConnectionReport{{Node: "r", Connection: held.Connection + 1, Event: ConnectionUp, Incarnation: 8}}},
	} {
		e.Kind = KindConnections
		if c.must(e); c.s.Remote("r") != held || !held.Node.Online {
			t.Errorf("%+v of %s has changed the node: %+v", e.Connections, e.Origin, c.s.Remote("r"))
		}
	}
}

func TestRemoteNodes_Limit(t *testing.T) {
	t.Parallel()
	if memcap.Rerun(t, 512) {
		return
	}
	c := found(t, "n1")
	full := *c.s
	for i := range MaxRemoteNodes {
		full.Remotes = append(full.Remotes, &RemoteNode{Node: Member{Name: fmt.Sprintf("r%05d", i), Key: []byte{1}}})
	}
	c.s = &full
	c.refused(joinRemote("more", ""), "more are not possible")
	c.must(joinRemote("r00001", ""))
}
