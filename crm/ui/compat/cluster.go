package compat

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/client/remote"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
	"github.com/quorate/quorate/crm/store/command"
)

// askTimeout bounds how long a tool waits for the daemon: agents have timeouts of their own.
var askTimeout = 30 * time.Second

var (
	errNeedsCluster = errors.New("this needs a running cluster, and CIB_file is set")
	errNotSet       = errors.New("not found")
)

// cluster is what a tool works on: the running cluster, or the file that CIB_file names.
type cluster struct {
	ctx     context.Context
	backend editor.Backend
	client  *client.Client // nil = file
	state   *command.State // nil with a file
	doc     *cib.Document
	old     bool // there may be a newer state already
}

// connect returns a client of the daemon that the environment names.
func connect() *client.Client {
	return remote.OrLocal(os.Getenv(remote.HostVariable), client.Socket(os.Getenv), os.Getenv).Prompt()
}

// open loads the document. The returned function ends the work.
func open() (*cluster, func(), error) { return openWith(false) }

// openWith is open, or with stale what this node has without asking the leader.
func openWith(stale bool) (*cluster, func(), error) {
	return openBy(func(c *cluster) error { return c.load(stale) })
}

// openBy loads the file that the tools work on, or has fetch get what is needed of the running cluster.
func openBy(fetch func(*cluster) error) (*cluster, func(), error) {
	file, err := workFile()
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	c := &cluster{ctx: ctx}
	if file != "" {
		if c.backend, err = toolFile(file); err == nil {
			err = c.load(false)
		}
	} else {
		c.client = connect()
		c.backend = &editor.Live{Client: c.client}
		if err = fetch(c); err == nil && c.doc != nil {
			err = refuseImpersonation(c.doc)
		}
	}
	if err != nil {
		cancel()
		return nil, nil, unopened(err, c.client != nil)
	}
	return c, cancel, nil
}

// load gets the whole document.
func (c *cluster) load(stale bool) error {
	load := c.backend.Load
	if live, ok := c.backend.(*editor.Live); ok && stale {
		load = func(ctx context.Context) (*editor.Snapshot, error) { return live.Fetch(ctx, true) }
	}
	snap, err := load(c.ctx)
	if err == nil {
		c.state, c.doc, c.old = snap.State, snap.Doc, stale
	}
	return err
}

// workFile is the file that the tools work on: a shadow, or what CIB_file names; "" = the running cluster.
func workFile() (string, error) {
	name := os.Getenv("CIB_shadow")
	if name == "" {
		return os.Getenv("CIB_file"), nil
	}
	file, _, err := editor.ShadowFile(os.Getenv, name)
	return file, err
}

// unopened makes the reason plain why a tool cannot begin.
func unopened(err error, live bool) error {
	switch {
	case errors.Is(err, editor.ErrNoCluster):
		return fmt.Errorf("%w: %w", client.ErrNotRunning, err)
	case errors.Is(err, fs.ErrNotExist) && !live:
		return coded(exitNoSuch, "Could not connect to the CIB: %w", err)
	case errors.Is(err, fs.ErrPermission) && live:
		return coded(exitNoPermission, "you may not talk to the cluster: run it as root, or have the administrator put you into the group that may read (%w)", err)
	}
	return err
}

// openAttribute is openWith for work with one transient attribute: agents do it with each monitor, so no more than that is
// fetched of a running cluster.
func openAttribute(name string, stale bool) (*cluster, func(), error) {
	return openBy(func(c *cluster) error {
		err := c.reload(name, stale)
		if answered(err, api.CodeBad) {
			return c.load(false) // the daemon is of the first release
		}
		return err
	})
}

// answered reports whether the error is the daemon's answer with that code.
func answered(err error, code string) bool {
	var refused *client.Error
	return errors.As(err, &refused) && refused.Reply.Code == code
}

// repeatUnknown takes the outcome of a change that may be made twice, and makes it again if the leader was lost meanwhile: agents fail their
// operation when a tool fails. If that fails too, the first outcome is still not known.
func repeatUnknown(outcome error, change func() error) error {
	if answered(outcome, api.CodeUnknown) && change() == nil {
		return nil
	}
	return outcome
}

// unanswered takes the outcome of a change, and says what it means that the time has run out: a daemon that stands still finds the change when it goes on.
func unanswered(outcome error) error {
	if errors.Is(outcome, context.DeadlineExceeded) {
		return coded(exitTimeout, "the daemon has not answered within %v; the change may still take effect", askTimeout)
	}
	return outcome
}

// changeTransient sets a transient attribute of the node that is named as for cluster.node, with as few requests as there can be.
func changeTransient(a command.Attribute, node string) error {
	c, end, err := openBy(func(*cluster) error { return nil })
	if err != nil {
		return err
	}
	defer end()
	if !a.Write && !a.KeepValue {
		a.Node, err = c.attributeOwner(node)
	}
	if err == nil {
		err = c.setTransient(a)
	}
	if err != nil && c.client != nil && c.ctx.Err() == nil {
		if why := c.reload(a.Name, true); errors.Is(why, editor.ErrNoCluster) {
			err = why
		}
		return unopened(err, true)
	}
	return err
}

func (c *cluster) reload(attribute string, stale bool) error {
	s, err := c.client.Attribute(c.ctx, attribute, stale)
	if err == nil && s.ClusterID == "" {
		err = editor.ErrNoCluster
	}
	if err == nil {
		c.state, c.doc, c.old = s, s.Document, stale
	}
	return err
}

// local returns what this node sees; with a file there is no such node.
func (c *cluster) local() (*api.Local, error) {
	if c.client == nil {
		return nil, errNeedsCluster
	}
	return c.client.Local(c.ctx)
}

// namedNode is the node that the caller or its agent names; "" = neither does.
func namedNode(name string) string {
	if name != "" && name != "auto" && name != "localhost" {
		return name
	}
	return os.Getenv("OCF_RESKEY_CRM_meta_on_node")
}

// attributeOwner is node for the attributes of an agent. With container-attribute-target=host decisions read them on the host of its
// container or guest, so they are kept there.
func (c *cluster) attributeOwner(name string) (string, error) {
	host := os.Getenv("OCF_RESKEY_CRM_meta_physical_host")
	if host != "" && namedNode(name) != name && strings.EqualFold(os.Getenv("OCF_RESKEY_CRM_meta_container_attribute_target"), "host") {
		return host, nil
	}
	return c.node(name)
}

// node returns name, or when it is empty the node on which the tool runs: an agent's node, the daemon's, or with a file this host.
func (c *cluster) node(name string) (string, error) {
	if name = namedNode(name); name != "" {
		return name, nil
	}
	if c.client == nil {
		return os.Hostname()
	}
	l, err := c.local()
	if err != nil {
		return "", err
	}
	return l.Node, nil
}

// attributeValues are the newest values of a transient attribute, as command.State.AttributeValues has them.
func (c *cluster) attributeValues(name string) (values []command.AttributeValue, known bool) {
	s := c.state
	if s == nil {
		s = &command.State{Document: c.doc}
	}
	return s.AttributeValues(name)
}

// setTransient changes a transient attribute, in a file at once and without a dampening. What is so already is not
// written again: agents set the same value with each monitor, and an idle cluster writes nothing.
func (c *cluster) setTransient(a command.Attribute) error {
	switch {
	case c.client != nil:
		set := func() error { return unanswered(c.client.SetAttribute(c.ctx, a)) }
		if a.Adds() {
			return set()
		}
		return repeatUnknown(set(), set)
	case (&command.State{Document: c.doc}).HasAttribute(&a):
		return nil
	case a.Private:
		return errors.New("private attributes need a running cluster, and CIB_file is set")
	case a.Write || a.KeepValue:
		return nil // nothing waits in a file
	}
	return c.editFile(func(doc *cib.Document) error {
		ed := cib.NewEditor(doc)
		i, err := nodeState(doc, ed, a.Node)
		if err != nil {
			return err
		}
		if a.Delete {
			ed.DeleteTransient(i, a.Name)
		} else {
			ed.SetTransient(i, a.Name, a.Value)
		}
		*doc = *ed.Document()
		return nil
	})
}

// propose hands an entry to the cluster.
func (c *cluster) propose(e *command.Entry) error {
	if c.client == nil {
		return errNeedsCluster
	}
	// A time of its own: a tool may have waited for the cluster before.
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	_, err := c.client.Propose(ctx, e)
	return err
}

// waitFencing waits until a fencing of the node was a success that ended after known (milliseconds since 1970), or has failed once for each member.
// When the request is withdrawn, it also waits for an attempt that has begun meanwhile.
func (c *cluster) waitFencing(node string, known int64, deadline time.Time, withdrawn bool) error {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	for after := c.state.Index; ; {
		s, err := c.client.Wait(ctx, after, time.Until(deadline))
		if ctx.Err() != nil {
			return coded(exitTimeout, "%s was not fenced in time", node)
		}
		if err != nil {
			return err
		}
		after = s.Index
		last := lastFencing(s, node)
		if last != nil && last.OK && last.Ended > known || s.GuestFencing(c.state, node) != nil {
			return nil
		}
		// The cluster tries a failed one again, from another member.
		failed := slices.DeleteFunc(slices.Clone(s.Fencing), func(f command.FencingRecord) bool {
			return f.Target != node || f.OK || f.Late || f.Index <= c.state.Index
		})
		online := slices.DeleteFunc(slices.Clone(s.Members), func(m command.Member) bool { return !m.Online })
		if len(failed) >= max(len(online), 1) && (!withdrawn || !s.BeingFenced(node)) {
			return coded(exitError, "%s was not fenced: %s", node, last.Detail)
		}
	}
}

// waitUnfencing waits for the end of the first unfencing of a node that is recorded after the state that is known.
func (c *cluster) waitUnfencing(node string, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	for after := c.state.Index; ; {
		s, err := c.client.Wait(ctx, after, time.Until(deadline))
		if ctx.Err() != nil {
			return coded(exitTimeout, "%s was not unfenced in time: does a device for it know the action \"on\"?", node)
		}
		if err != nil {
			return err
		}
		after = s.Index
		for i := range s.Fencing {
			f := &s.Fencing[i]
			switch {
			case f.Target != node || f.Op != "on" || f.Index <= c.state.Index:
			case f.OK:
				return nil
			default:
				return coded(exitError, "%s was not unfenced: %s", node, f.Detail)
			}
		}
	}
}

// editFile changes the whole document in the file that the tools work on.
func (c *cluster) editFile(edit func(doc *cib.Document) error) error {
	file, ok := c.backend.(*editor.File)
	if !ok {
		return errors.New("the status of a running cluster is changed by log entries only")
	}
	return file.Edit(edit)
}

// configurationTree returns the document as a tree: of a file as it is written there.
func (c *cluster) configurationTree() (*xmltree.Element, error) {
	file, ok := c.backend.(*editor.File)
	if !ok {
		return xmltree.Parse(cibxml.Write(c.doc, cibxml.Options{NoStatus: true}))
	}
	text, err := file.Read()
	if err != nil {
		return nil, err
	}
	return parseTree(text)
}

// nodeState is the index of a node's state in the status section.
func nodeState(doc *cib.Document, ed *cib.Editor, name string) (int, error) {
	for i := range doc.Status.Nodes {
		if strings.EqualFold(doc.Status.Nodes[i].Name, name) {
			return ed.Node(doc.Status.Nodes[i].Name, doc.Status.Nodes[i].ID), nil
		}
	}
	n, err := findNode(doc, name)
	if err != nil {
		return 0, err
	}
	return ed.Node(n.Name, n.ID), nil
}

// findNode returns the node of that name, ignoring case, or id. That of a remote node may be no part of the document.
func findNode(doc *cib.Document, name string) (*cib.Node, error) {
	for i := range doc.Config.Nodes {
		if n := &doc.Config.Nodes[i]; strings.EqualFold(n.Name, name) || n.ID == name {
			return n, nil
		}
	}
	if remote := doc.Config.RemoteNode(name); remote != nil {
		return remote.Entry(), nil
	}
	return nil, fmt.Errorf("node %s: %w", name, errNotSet)
}

// change edits the configuration, again on the newest when somebody else changed it at the same time.
func (c *cluster) change(message string, edit func(doc *cib.Document) error) error {
	return c.changeOne(message, client.Scope{}, edit)
}

// changeOne is change for an edit that reads and changes the object of the scope only.
func (c *cluster) changeOne(message string, scope client.Scope, edit func(doc *cib.Document) error) error {
	// A time of its own: a tool may have waited for the cluster before.
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	_, err := editor.Change(ctx, c.backend, editor.Options{Message: message, Scope: scope}, edit)
	return err
}
