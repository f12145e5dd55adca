package shell

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/base/plain"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

func nodeLevel() *level {
	return withPcs(&level{name: "node", switches: true, help: "States and attributes of nodes.", commands: []*row{
		{name: "list", json: true, help: "list the nodes with their states", run: (*Shell).cmdNodeList},
		{name: "show", aliases: []string{"print"}, args: "[NODE]", example: "crm node show alpha", help: "show nodes with their attributes", run: (*Shell).cmdNodeShow, complete: completeNodes},
		{name: "status", old: true, args: "[NODE]", example: "crm node status alpha", help: "show nodes with their attributes", run: (*Shell).cmdNodeStatus, complete: completeNodes},
		{name: "standby", args: "[NODE ...] [forever|reboot]", example: "crm node standby alpha", help: "move resources away from a node", run: (*Shell).cmdStandby, complete: completeNodes},
		{name: "online", args: "[NODE ...]", example: "crm node online alpha", help: "let resources run on a node again", run: (*Shell).cmdNodeOrder, complete: completeNodes},
		{name: "maintenance", args: "[NODE ...]", example: "crm node maintenance alpha", help: "leave the resources of a node as they are, unwatched", run: (*Shell).cmdNodeOrder, complete: completeNodes},
		{name: "ready", args: "[NODE ...]", example: "crm node ready alpha", help: "end the maintenance of a node", run: (*Shell).cmdNodeOrder, complete: completeNodes},
		{name: "attribute", args: "NODE set NAME VALUE | show NAME | delete NAME", example: "crm node attribute alpha set rack a", help: "permanent attributes of a node", run: (*Shell).cmdNodeAttribute,
			complete: completeAttributeCommand(completeNodes, func(s *Shell, _ string) []string {
				return s.nodeNames(func(n *cib.Node) []cib.AttributeSet { return n.Attributes })
			})},
		{name: "utilization", args: "NODE set NAME VALUE | show NAME | delete NAME", example: "crm node utilization alpha set cpu 8", help: "what a node has to give", run: (*Shell).cmdNodeUtilization,
			complete: completeAttributeCommand(completeNodes, func(s *Shell, _ string) []string {
				return s.nodeNames(func(n *cib.Node) []cib.AttributeSet { return n.Utilization })
			})},
		{name: "status-attr", args: "NODE set NAME VALUE | show NAME | delete NAME", example: "crm node status-attr alpha delete pingd", help: "attributes that last until the node restarts", run: (*Shell).cmdStatusAttr, complete: completeNodes},
		{name: "clearstate", args: "NODE", example: "crm node clearstate alpha", help: "confirm that a node is down, in place of fencing", run: (*Shell).cmdClearstate, complete: completeNodes},
		{name: "fence", args: "NODE [--off|--reboot] [--nowait]", example: "crm node fence alpha --off", help: "have the cluster fence a node, and wait for it", run: (*Shell).cmdFence, complete: completeNodes},
		{name: "rename", args: "NODE NAME", example: "crm node rename gamma delta", help: "give a stopped node another name, also in constraints, rules and fence devices", run: (*Shell).cmdNodeRename, complete: completeNodes},
		{name: "delete", args: "NODE", example: "crm node delete gamma", help: "remove a node from the cluster for good", run: (*Shell).cmdNodeDelete, complete: completeNodes},
		elsewhere("offline", "a node is emptied, or stopped", `"crm node standby NODE" moves its services away, "crm cluster stop NODE" ends its daemon, too`),
		{name: "server", args: "[NODE ...]", example: "crm node server alpha", help: "print the names of nodes", run: (*Shell).cmdServer, complete: completeNodes},
	}})
}

// thisNode is the node that a command without a name means.
func (s *Shell) thisNode(ctx context.Context) (string, error) {
	_, l, err := s.local(ctx)
	if err != nil {
		return "", fmt.Errorf("name the node: %w", err)
	}
	return l.Node, nil
}

// nodeArgs are the nodes that a command names; without a name it means this one.
func (s *Shell) nodeArgs(ctx context.Context, args []string) ([]string, error) {
	if len(args) > 0 {
		return args, nil
	}
	name, err := s.thisNode(ctx)
	return []string{name}, err
}

func (s *Shell) cmdStandby(c *call) error {
	args, lifetime := c.args, "forever"
	if n := len(args); n > 0 && (args[n-1] == "forever" || args[n-1] == "reboot") {
		lifetime, args = args[n-1], args[:n-1]
	}
	names, err := s.nodeArgs(c.ctx, args)
	if err != nil {
		return err
	}
	_, err = s.order(c, ops.Request{Target: ops.Node, Names: names, UntilReboot: lifetime == "reboot"})
	return err
}

// cmdNodeOrder gives the order of the command's name to the named nodes, or to this one.
func (s *Shell) cmdNodeOrder(c *call) error {
	names, err := s.nodeArgs(c.ctx, c.args)
	if err == nil {
		_, err = s.order(c, ops.Request{Target: ops.Node, Names: names})
	}
	return err
}

// transient sets transient attributes in the cluster.
func (s *Shell) transient(c *call, list ...command.Attribute) error {
	cl, err := s.live()
	if err != nil {
		return err
	}
	_, err = cl.Propose(c.ctx, &command.Entry{Kind: command.KindAttributes, Attributes: list})
	return explain(err)
}

func (s *Shell) cmdNodeAttribute(c *call) error { return s.nodeOption(c, options.NodeAttributes) }

func (s *Shell) cmdNodeUtilization(c *call) error { return s.nodeOption(c, options.NodeUtilization) }

// nodeOption sets, shows or deletes an attribute or a capacity of a node.
func (s *Shell) nodeOption(c *call, kind options.Kind) error {
	if err := c.want(2, 4); err != nil {
		return err
	}
	return s.attributeCommand(c, &attributeOwner{name: c.args[0], scope: client.Scope{Node: c.args[0]}, show: s.showNodeValue,
		find: func(doc *cib.Document, enter bool) (options.Place, error) {
			n, err := admin.FindNode(doc, c.args[0])
			if err != nil {
				return options.Place{}, err
			}
			if enter {
				doc.Config.Enter(n)
			}
			return options.Place{Kind: kind, ID: n.Name}, nil
		}}, c.args[1:])
}

// showNodeValue prints a value of a node as scripts expect it.
func (s *Shell) showNodeValue(name, value string) {
	s.printf("scope=nodes  name=%s value=%s\n", name, plain.Line(value))
}

func (s *Shell) cmdStatusAttr(c *call) error {
	if err := c.want(3, 4); err != nil {
		return err
	}
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	n, err := admin.FindNode(snap.Doc, c.args[0])
	if err != nil {
		return err
	}
	switch {
	case c.args[1] == "set" && len(c.args) == 4:
		return s.transient(c, command.Attribute{Node: n.Name, Name: c.args[2], Value: c.args[3]})
	case c.args[1] == "delete" && len(c.args) == 3:
		return s.transient(c, command.Attribute{Node: n.Name, Name: c.args[2], Delete: true})
	case c.args[1] == "show" && len(c.args) == 3:
		if st := snap.Doc.Status.Node(n.Name); st != nil {
			if v, ok := cib.Value(st.Attributes, c.args[2]); ok {
				s.printf("scope=status  name=%s value=%s\n", c.args[2], v)
				return nil
			}
		}
		return notFound("node %s has no transient attribute %s", n.Name, c.args[2])
	}
	return c.usage("set needs a name and a value, show and delete a name")
}

func (s *Shell) cmdClearstate(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	if _, err := s.live(); err != nil {
		return err
	}
	if !s.sure(fmt.Sprintf("Is %s really off or cut from all it shares? Its resources start elsewhere at once", c.args[0])) {
		return nil
	}
	_, err := s.give(c, ops.Request{Target: ops.Node, Names: c.args})
	return err
}

func (s *Shell) cmdFence(c *call) error {
	names, has := shadowWords(c.args, "--off", "--reboot", "--nowait")
	if at := slices.IndexFunc(names, func(n string) bool { return strings.HasPrefix(n, "-") }); at >= 0 {
		return c.usage("%q is not known", names[at])
	}
	switch {
	case len(names) != 1:
		return c.usage("name one node")
	case has["--off"] && has["--reboot"]:
		return c.usage("--off and --reboot exclude each other")
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	st, err := cl.State(c.ctx, false)
	if err != nil {
		return explain(err)
	}
	n, err := admin.FindNode(st.Document, names[0])
	if err != nil {
		return err
	}
	if err := ops.Fenceable(st, n.Name); err != nil {
		return explain(err)
	}
	if !s.sure(fmt.Sprintf("Fence %s? Everything on it ends hard", n.Name)) {
		return nil
	}
	r := ops.Request{Target: ops.Node, Names: []string{n.Name}}
	for _, op := range []string{"off", "reboot"} {
		if has["--"+op] {
			r.FenceAction = op
		}
	}
	if _, err := s.give(c, r); err != nil || has["--nowait"] {
		return err
	}
	giveUp := fmt.Sprintf("the cluster keeps trying; \"crm status\" shows it, \"crm node status-attr %s delete terminate\" ends it", n.Name)
	f, err := ops.AwaitFencing(c.ctx, cl, st, n.Name)
	switch {
	case admin.Code(err) == codeNotFenced:
		return coded(codeNotFenced, err, giveUp)
	case err != nil:
		return explain(err)
	case !f.OK:
		return coded(codeNotFenced, errors.New(fencingText(f)), giveUp)
	}
	s.printf("%s\n", fencingText(f))
	return nil
}

func (s *Shell) cmdNodeDelete(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	if _, file := s.connect().(*editor.File); !file {
		return s.cmdRemove(c)
	}
	return s.change(c.ctx, "crm node delete "+c.args[0], func(doc *cib.Document) error {
		n, err := admin.FindNode(doc, c.args[0])
		if err != nil {
			return err
		}
		return cibcrm.NewEditor(&doc.Config).Delete(n.Name)
	})
}

func (s *Shell) cmdServer(c *call) error {
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	for _, name := range c.args {
		if _, err := admin.FindNode(snap.Doc, name); err != nil {
			return err
		}
	}
	for _, node := range admin.NodeNames(snap.Doc) {
		named := slices.ContainsFunc(c.args, func(name string) bool { return strings.EqualFold(name, node) })
		if named || len(c.args) == 0 && snap.Doc.Config.Node(node) != nil {
			s.printf("%s\n", node)
		}
	}
	return nil
}

func (s *Shell) cmdNodeList(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	cluster, _, err := s.clusterView(c.ctx)
	if err != nil {
		return err
	}
	if c.json {
		views := []listedNode{}
		for _, n := range cluster.Nodes {
			views = append(views, listedNode{Name: n.Name, ID: n.ID, Online: n.Online, State: status.NodeState(n), Kind: status.NodeKind(n)})
		}
		return s.printJSON(views)
	}
	for _, n := range cluster.Nodes {
		s.showNode(n)
	}
	return nil
}

// showNode prints a node with its permanent attributes, in the words that scripts look for.
func (s *Shell) showNode(n *model.Node) {
	kind := "member"
	if n.IsRemoteKind() {
		kind = "remote"
	}
	if !n.Online {
		kind += "(offline)"
	}
	s.printf("%s(%s): %s\n", n.Name, n.ID, kind)
	if n.Config == nil {
		return
	}
	var pairs []string
	for _, set := range n.Config.Attributes {
		for _, p := range set.Pairs {
			value, counts := n.Permanent[p.Name]
			if pair := plain.Line(p.Name + "=" + value); counts && !slices.Contains(pairs, pair) {
				pairs = append(pairs, pair)
			}
		}
	}
	if len(pairs) > 0 {
		s.printf("\t%s\n", strings.Join(pairs, " "))
	}
}

// cmdNodeStatus is "show", as in crmsh. With more words it is what the word is short for.
func (s *Shell) cmdNodeStatus(c *call) error {
	if len(c.args) > 1 {
		return s.cmdStatusAttr(c)
	}
	return s.cmdNodeShow(c)
}

func (s *Shell) cmdNodeShow(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	cluster, _, err := s.clusterView(c.ctx)
	if err != nil {
		return err
	}
	shown := 0
	var names []string
	for _, n := range cluster.Nodes {
		names = append(names, n.Name)
		if len(c.args) == 1 && !strings.EqualFold(n.Name, c.args[0]) {
			continue
		}
		shown++
		s.showNode(n)
		if n.Config != nil {
			for _, l := range n.Config.Links {
				s.printf("\tlink %s=%s\n", l.Link, l.Address)
			}
			for _, capacity := range n.Capacity {
				s.printf("\tutilization %s=%d\n", capacity.Name, capacity.Value)
			}
		}
		if n.IsRemoteKind() {
			s.printf("\t%s\n", connectionText(status.ViewNode(n)))
		}
		if state := status.NodeState(n); state != "online" && state != "OFFLINE" {
			s.printf("\tstate: %s\n", state)
		}
		if n.State == nil {
			continue
		}
		for i := range n.State.Attributes {
			for _, p := range n.State.Attributes[i].Pairs {
				if !slices.Contains([]string{cib.VacantAttribute, cib.AbsentAttribute, cib.ResumableAttribute, cib.DeletedGuestAttribute}, p.Name) {
					s.printf("\t%s=%s (until the node restarts)\n", p.Name, p.Value)
				}
			}
		}
	}
	if shown == 0 && len(c.args) == 1 {
		return &admin.NotFoundError{Kind: "node", Name: c.args[0], Known: names}
	}
	return nil
}
