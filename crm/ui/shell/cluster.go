package shell

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/admin/member"
	"github.com/quorate/quorate/crm/admin/upgrade"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/base/plain"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/keyring/tokentext"
)

func clusterLevel() *level {
	return withPcs(&level{name: "cluster", switches: true, help: "Make, join, start and stop the cluster on this node.", commands: append([]*row{
		{name: "init", args: "--name CLUSTER [--node NAME] [--link LINK=ADDRESS ... | -i INTERFACE ...] [--witness] [--config FILE]",
			example: "crm cluster init --name web --node alpha --link lan=10.0.0.1", help: "make a new cluster with this node", run: (*Shell).cmdInit},
		{name: "join", args: "TOKEN | -c MEMBER [--node NAME] [--link LINK=ADDRESS ... | -i INTERFACE ...] [--witness] [--remote [--listen ADDRESS[:PORT]]]", example: "crm cluster join TOKEN --node beta --link lan=10.0.0.2",
			help: "join a cluster with a token that \"cluster token create\" made there; -c fetches one from a member by ssh; --remote joins as a remote node or guest", run: (*Shell).cmdJoin},
		{name: "trace", json: true, example: "crm cluster trace", help: "show the messages that come to this node from the others, in words, until it is interrupted; the audit log has who looked", run: (*Shell).cmdClusterTrace},
		{name: "token", json: true, args: "create [NODE] [--remote] [--lifetime TIME] | list | revoke ID", example: "crm cluster token create beta", help: "make, list or revoke join tokens", run: (*Shell).cmdToken},
		{name: "start", args: "[--all | NODE ...]", example: "crm cluster start --all", help: "start the daemon on this node, or on others by ssh", run: (*Shell).cmdStart},
		{name: "stop", args: "[--all | NODE ...]", example: "crm cluster stop --all", help: "move all resources off this node and stop its daemon; --all stops the whole cluster, named nodes are reached by ssh", run: (*Shell).cmdStop},
		{name: "restart", args: "[--all | NODE ...]", example: "crm cluster restart --all", help: "stop and start the daemon on this node, or on others by ssh, one after the other", run: (*Shell).cmdRestart},
		{name: "status", json: true, help: "show this node's view: leader, quorum, members, links", run: (*Shell).cmdClusterStatus},
		{name: "health", json: true, help: "check members, links, quorum, clocks, certificates and disk; the exit code says whether these are in order. It also prints the verdict on the whole cluster", run: (*Shell).cmdHealth},
		{name: "remove", args: "NODE", example: "crm cluster remove gamma", help: "remove a node from the cluster for good", run: (*Shell).cmdRemove},
		{name: "recover", args: "NODE ...", example: "crm cluster recover beta", help: "without quorum: continue without NODEs; name all that crm status waits for. You confirm that they are off. Nodes that could continue on their own are removed from the cluster", run: (*Shell).cmdRecover},
		{name: "leave", help: "remove this node from the cluster and stop its daemon", run: (*Shell).cmdLeave},
		{name: "wait_for_startup", aliases: []string{"wait-for-startup"}, args: "[SECONDS]", example: "crm cluster wait_for_startup 120", help: "wait until the cluster answers and has quorum", run: (*Shell).cmdWaitStartup},
		{name: "name", help: "print the name of the cluster", run: (*Shell).cmdClusterName},
		{name: "rename", args: "NAME", example: "crm cluster rename web", help: "give the cluster another name", run: (*Shell).cmdClusterRename},
		{name: "upgrade", args: "[status | plan | node [NODE] | finish] [--timeout TIME] [--output text|json]", example: "crm cluster upgrade node beta",
			help: "exchange the version node by node: what would move, one node emptied and waited for, and the end of the way back", run: (*Shell).cmdClusterUpgrade},
		{name: "watchdog", json: true, args: "test", example: "crm cluster watchdog test", help: "say what the watchdogs of the nodes would do, without doing it", run: (*Shell).cmdWatchdog},
		tieBreakerRow(),
		{name: "firewall", args: "[--format nftables|iptables|firewalld] [--join ADDRESS|NETWORK]...", example: "crm cluster firewall | nft -f -",
			help: "print rules that let only the nodes to the ports of the cluster, and those that are to join", run: (*Shell).cmdFirewall},
		{name: "enable", args: "[--all | NODE ...]", example: "crm cluster enable --all", help: "start the daemon at boot; on other nodes by ssh", run: (*Shell).cmdEnable},
		{name: "disable", args: "[--all | NODE ...]", example: "crm cluster disable --all", help: "do not start the daemon at boot; on other nodes by ssh", run: (*Shell).cmdEnable},
		{name: "run", raw: true, args: "COMMAND [NODE ...]", example: "crm cluster run 'df -h /'", help: "run a shell command on all nodes, or on the named ones, by ssh", run: (*Shell).cmdClusterRun},
		{name: "copy", args: "FILE [NODE ...]", example: "crm cluster copy /etc/apache2/ports.conf", help: "copy a file with its owner and mode to the same place on the other nodes, by ssh", run: (*Shell).cmdClusterCopy},
		{name: "diff", args: "[--checksum] FILE [NODE ...]", example: "crm cluster diff /etc/hosts", help: "show how a file differs on the other nodes, by ssh", run: (*Shell).cmdClusterDiff},
	}, replacedCluster()...)})
}

// apiTime bounds one request to the daemon that is answered from its memory.
const apiTime = 30 * time.Second

func (s *Shell) cmdInit(c *call) error {
	j, err := c.joining()
	if err != nil {
		return err
	}
	if len(j.rest) > 0 {
		return c.usage("%q is too much", j.rest[0])
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	if err := s.ensureDaemon(c.ctx, cl); err != nil {
		return err
	}
	ask := s.asker()
	// Nobody is asked for what the daemon would refuse anyway.
	if l, err := cl.Local(c.ctx); err != nil {
		return explain(err)
	} else if l.Cluster != "" {
		return hint(fmt.Errorf("this node is in the cluster %s already", l.Cluster), "\"crm cluster leave\" takes it out")
	}
	if err := j.complete(true, ask); err != nil {
		if j.name == "" && ask == nil {
			return c.usage("%v", err)
		}
		return err
	}
	req := api.InitRequest{Cluster: j.name, Node: j.node, Links: j.links, Witness: j.witness}
	// A service stays where it is when a better node comes back, as clusters made by crmsh have it.
	doc := &cib.Document{Config: cib.Configuration{ResourceDefaults: []cib.AttributeSet{{ID: "rsc-options",
		Pairs: []cib.NVPair{{ID: "rsc-options-resource-stickiness", Name: "resource-stickiness", Value: "1"}}}}}}
	if j.config != "" {
		d, err := s.readConfig(c.ctx, j.config)
		if err != nil {
			return err
		}
		if doc = d.Document; d.TieBreaker != nil {
			s.warn("[tie-breaker] is left out, since it must be tested from both nodes: run \"crm apply %s\" when the other one has joined", j.config)
		}
	}
	req.Config = cibxml.Write(doc, cibxml.Options{NoStatus: true})
	if err := cl.Init(c.ctx, req); err != nil {
		return explain(err)
	}
	s.printf("Cluster %s is made; %s is its first node.\n%s", j.name, j.node, afterInit)
	return nil
}

func (s *Shell) cmdJoin(c *call) error {
	j, err := c.joining()
	if err != nil {
		return err
	}
	if j.member != "" {
		if err := s.fetchToken(c, j); err != nil {
			return err
		}
	}
	if len(j.rest) != 1 {
		return c.usage("the token is missing; \"crm cluster token create\" on a node of the cluster makes one")
	}
	token := j.rest[0]
	if token == "-" {
		data, err := s.readInput("-")
		if err != nil {
			return err
		}
		token = strings.TrimSpace(string(data))
	}
	// What is wrong with the token comes before the questions that only a good one leads to.
	if _, err := tokentext.Decode(token); err != nil {
		return hint(err, "make a new token with \"crm cluster token create\" on a member, and paste all of it")
	}
	if err := j.complete(false, s.asker()); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	if err := s.ensureDaemon(c.ctx, cl); err != nil {
		return err
	}
	if err := cl.Join(c.ctx, api.JoinRequest{Token: token, Node: j.node, Links: j.links, Witness: j.witness, Remote: j.remote, Listen: j.listen}); err != nil {
		return explain(err)
	}
	if j.remote {
		s.printf("%s has joined as a remote node. A member connects to it once its connection or its virtual machine is configured.\n", j.node)
		return nil
	}
	s.printf("%s has joined the cluster.\n", j.node)
	// Whoever looks next wants to see the cluster, and not a node that has heard nothing yet.
	if err := member.AwaitQuorum(c.ctx, cl, joinTime); err != nil {
		s.warn("it is not in touch with the others yet: %v", err)
	}
	return nil
}

func (s *Shell) cmdToken(c *call) error {
	j, err := c.joining()
	if err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	what := "create"
	if len(j.rest) > 0 {
		what, j.rest = j.rest[0], j.rest[1:]
	}
	switch what {
	case "create":
		req := api.TokenRequest{Lifetime: int64(j.lifetime / time.Second), Remote: j.remote}
		switch len(j.rest) {
		case 0:
		case 1:
			req.Node = j.rest[0]
		default:
			return c.usage("%q is too much", j.rest[1])
		}
		reply, err := cl.Token(c.ctx, req)
		if err != nil {
			return explain(err)
		}
		if c.json {
			return s.printJSON(tokenView{Token: reply.Token, Node: req.Node, Expires: reply.Expires.UTC(), Remote: req.Remote})
		}
		s.printf("%s\n", reply.Token)
		if s.interactive {
			s.info("it is shown once and lasts until %s", reply.Expires.Local().Format(time.DateTime))
		}
		return nil
	case "list":
		st, err := cl.State(c.ctx, false)
		if err != nil {
			return explain(err)
		}
		rows := [][]string{{"ID", "NODE", "EXPIRES", "BY"}}
		views := []tokenView{}
		for _, t := range st.Tokens {
			if t.Used != "" || time.Now().Unix() >= t.Expires {
				continue
			}
			node := t.Node
			if node == "" {
				node = "(any)"
			}
			if t.Remote {
				node += " (remote)"
			}
			rows = append(rows, []string{t.ID, node, time.Unix(t.Expires, 0).Format(time.DateTime), t.Actor})
			views = append(views, tokenView{ID: t.ID, Node: t.Node, Expires: time.Unix(t.Expires, 0).UTC(), Actor: t.Actor, Remote: t.Remote})
		}
		if c.json {
			return s.printJSON(views)
		}
		s.table(rows)
		return nil
	case "revoke":
		if len(j.rest) != 1 {
			return c.usage("the id of the token is missing; \"token list\" shows them")
		}
		_, err := cl.Propose(c.ctx, &command.Entry{Kind: command.KindTokenDrop, TokenDrop: &command.TokenDrop{ID: j.rest[0]}})
		return explain(err)
	}
	return c.usage("%q is none of create, list, revoke", what)
}

func (s *Shell) cmdStart(c *call) error {
	if done, err := s.severalNodes(c, "start", s.cmdStart); done {
		return err
	}
	if err := c.want(0, 0); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	if _, err := cl.Local(c.ctx); err == nil {
		s.info("the daemon runs already on this node")
		return nil
	}
	return systemctl(c.ctx, "start")
}

func (s *Shell) cmdStop(c *call) error {
	if slices.Equal(c.args, []string{"--all"}) {
		if done, err := s.stopAll(c); done {
			return err
		}
	}
	if done, err := s.severalNodes(c, "stop", s.cmdStop); done {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	if err := checkStop(c.ctx, cl); err != nil {
		return err
	}
	reply, err := cl.Leave(c.ctx, false)
	if err != nil {
		if errors.Is(err, client.ErrNotRunning) {
			s.info("the daemon does not run on this node")
			return nil
		}
		return explain(err)
	}
	s.info("this node has stopped in order")
	s.sayStartFirst(reply)
	return nil
}

// checkStop goes by the node's own state, since it must be possible to stop without a leader. A daemon that does not answer is left
// to the stop itself.
func checkStop(ctx context.Context, cl *client.Client) error {
	local, err := cl.Local(ctx)
	if err != nil {
		return nil
	}
	st, err := cl.State(ctx, true)
	if err != nil {
		return nil
	}
	return upgrade.CheckStop(st, local.Node)
}

// waitGone waits until the daemon no longer answers.
func (s *Shell) waitGone(ctx context.Context, cl *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, waitTime)
	defer cancel()
	return admin.Poll(ctx, func() (bool, error) {
		_, err := cl.Local(ctx)
		return errors.Is(err, client.ErrNotRunning), nil
	})
}

func (s *Shell) cmdRestart(c *call) error {
	if done, err := s.severalNodes(c, "restart", s.cmdRestart); done {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	if err := s.cmdStop(c); err != nil {
		return err
	}
	if err := s.waitGone(c.ctx, cl); err != nil {
		return fmt.Errorf("the daemon does not stop: %w", err)
	}
	return systemctl(c.ctx, "start")
}

func (s *Shell) local(ctx context.Context) (*client.Client, *api.Local, error) {
	cl, err := s.live()
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, apiTime)
	defer cancel()
	l, err := cl.Local(ctx)
	return cl, l, explain(err)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func (s *Shell) cmdClusterStatus(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	_, l, err := s.local(c.ctx)
	if err != nil {
		return err
	}
	if c.json {
		return s.printJSON(l)
	}
	if l.ClusterID == "" && l.Cluster == "" && l.Waits != "" {
		s.printf("The daemon runs (version %s). %s.\n", l.Version, l.Waits)
		return nil
	}
	if l.ClusterID == "" && l.Cluster == "" {
		s.printf("The daemon runs (version %s). This node is in no cluster yet: crm cluster init, or crm cluster join TOKEN.\n", l.Version)
		return nil
	}
	s.printf("Cluster:  %s\nNode:     %s (%s)\nLeader:   %s\nQuorum:   %s\nVoters:   %s\n", l.Cluster, l.Node, orNone(l.Role), orNone(l.Leader), yesNo(l.Quorate), orNone(strings.Join(l.Voters, " ")))
	if l.Waits != "" {
		s.printf("Waits:    %s\n", l.Waits)
	}
	if len(l.Learners) > 0 {
		s.printf("Learners: %s\n", strings.Join(l.Learners, " "))
	}
	if len(l.Peers) > 0 {
		rows := [][]string{{"PEER", "STATE", "LINK", "ADDRESS", "LINK STATE", "LATENCY", "LOSS", "MTU"}}
		for _, p := range l.Peers {
			if len(p.Links) == 0 {
				rows = append(rows, []string{p.Node, p.State})
			}
			for i, k := range p.Links {
				name, state := p.Node, p.State
				if i > 0 {
					name, state = "", ""
				}
				mtu := "-"
				if k.MTU > 0 {
					mtu = fmt.Sprint(k.MTU)
				}
				rows = append(rows, []string{name, state, k.Link, k.Address, k.State, k.Latency.Round(time.Microsecond).String(), fmt.Sprintf("%.1f %%", 100*k.Loss), mtu})
			}
		}
		s.printf("\n")
		s.table(rows)
	}
	s.showRemoteNodes(s.remoteNodes(c.ctx))
	for _, w := range health.StreamFaults(l) {
		s.warn("%s", w)
	}
	for _, w := range l.Warnings {
		s.warn("%s", w)
	}
	return nil
}

func orNone(s string) string {
	if s == "" {
		return "(none)"
	}
	return s
}

func (s *Shell) cmdHealth(c *call) error {
	_, l, err := s.local(c.ctx)
	if err != nil {
		return err
	}
	if l.ClusterID == "" && l.Cluster == "" {
		return failf("no-cluster", "this node is in no cluster")
	}
	return s.reportHealth(c, l, append(health.NodeFaults(l), health.RemoteFaults(s.remoteNodes(c.ctx))...))
}

// authorityText says where the key of the cluster's authority is.
func authorityText(l *api.Local) string {
	switch {
	case l.Health.Authority:
		return "here"
	case slices.Contains(l.Voters, l.Node):
		return "not here yet, although this node votes"
	}
	return "not here (voters have it)"
}

// showHealth prints what the node says of its keys, its disk, the links and the clocks of the others.
func (s *Shell) showHealth(l *api.Local) {
	if h := l.Health; h != nil {
		s.printf("Certificates: until %s, renewed on %s\n", h.CertificateEnds.Local().Format(time.DateOnly), h.CertificateRenew.Local().Format(time.DateOnly))
		s.printf("CA key:       %s\n", authorityText(l))
		s.printf("Disk:         %d of %d MiB free\n", h.DiskFree>>20, h.DiskSize>>20)
	}
	if len(l.Peers) == 0 {
		return
	}
	rows := [][]string{{"PEER", "STATE", "LINKS", "CLOCK"}}
	for _, p := range l.Peers {
		clock := "unknown"
		if p.ClockAhead != nil {
			clock = fmt.Sprintf("%+.3fs", p.ClockAhead.Seconds())
		}
		var links []string
		for _, k := range p.Links {
			links = append(links, k.Link+" "+k.State)
		}
		rows = append(rows, []string{p.Node, p.State, strings.Join(links, ", "), clock})
	}
	s.table(rows)
}

func (s *Shell) cmdRemove(c *call) error {
	c.args, _ = shadowWords(c.args, "-c", "--cluster-node", "-q", "--quiet") // crmsh has "remove -c NODE"
	if err := c.want(1, 1); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	if !s.sure(fmt.Sprintf("Remove node %s from the cluster for good?", c.args[0])) {
		return nil
	}
	return s.removeMember(c.ctx, cl, c.args[0])
}

// removeMember removes a node for good, and says which there are when there is none of that name.
func (s *Shell) removeMember(ctx context.Context, cl *client.Client, name string) error {
	err := member.Remove(ctx, cl, name)
	if err == nil {
		return nil
	}
	if snap, other := s.load(ctx); other == nil && (snap.State == nil || snap.State.Remote(name) == nil) {
		if _, unknown := admin.FindNode(snap.Doc, name); unknown != nil {
			return unknown
		}
	}
	return explain(err)
}

func (s *Shell) cmdRecover(c *call) error {
	if len(c.args) == 0 {
		return c.usage("name the nodes that are off")
	}
	cl, _, err := s.local(c.ctx)
	if err != nil {
		return err
	}
	names := strings.Join(c.args, ", ")
	if !s.sure(fmt.Sprintf("Is each of these really off: %s? What only they know is lost, their resources start here at once, and they may have to join again with a token", names)) {
		return nil
	}
	removed, err := member.Recover(c.ctx, cl, c.args)
	if err != nil || !removed {
		return explain(err)
	}
	s.printf("%s: removed from the cluster. Such a machine is notified when it is started again; then join it with a new token.\n", names)
	return nil
}

func (s *Shell) cmdLeave(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	cl, l, err := s.local(c.ctx)
	if err != nil {
		return err
	}
	if !s.sure("Remove this node from the cluster for good?") {
		return nil
	}
	if err := member.Leave(c.ctx, cl, l); err != nil {
		return explain(err)
	}
	s.info("this node has left the cluster; to join one again: crm cluster start, and crm cluster join TOKEN")
	return nil
}

func (s *Shell) cmdWaitStartup(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	limit := time.Minute
	if len(c.args) == 1 {
		d, err := parseWait(c.args[0])
		if err != nil {
			return c.usage("%v", err)
		}
		limit = d
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	return member.AwaitQuorum(c.ctx, cl, limit)
}

// joinTime is how long a node that has joined is waited for.
const joinTime = 10 * time.Second

func (s *Shell) cmdClusterName(c *call) error {
	_, l, err := s.local(c.ctx)
	if err != nil {
		return err
	}
	s.printf("%s\n", l.Cluster)
	return nil
}

func (s *Shell) cmdClusterRename(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	if wrong := wrongName(c.args[0]); wrong != "" {
		return c.usage("%s", wrong)
	}
	return s.setProperty(c, "cluster-name", c.args[0])
}

func (s *Shell) cmdEnable(c *call) error {
	if done, err := s.severalNodes(c, c.cmd.name, s.cmdEnable); done {
		return err
	}
	return systemctl(c.ctx, c.cmd.name)
}

// table prints rows in columns; the first row is the head.
func (s *Shell) table(rows [][]string) {
	var width []int
	for _, r := range rows {
		for i, cell := range r {
			cell = plain.Line(cell)
			if i == len(width) {
				width = append(width, 0)
			}
			width[i] = max(width[i], len([]rune(cell)))
		}
	}
	for _, r := range rows {
		var b strings.Builder
		for i, cell := range r {
			cell = plain.Line(cell)
			b.WriteString(cell)
			if i < len(r)-1 {
				b.WriteString(strings.Repeat(" ", width[i]-len([]rune(cell))+2))
			}
		}
		s.printf("%s\n", strings.TrimRight(b.String(), " "))
	}
}
