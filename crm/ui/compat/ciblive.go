package compat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// changeLive carries a changing command of cibadmin out on the running cluster, where the version and the status are no
// part of the configuration.
func (o *cibadminOptions) changeLive(f *frame, given *xmltree.Element, path *xmltree.XPath) error {
	if o.what == "upgrade" {
		return nil
	}
	c, end, err := open()
	if err != nil {
		return err
	}
	defer end()
	if o.what == "bump" {
		return c.bump()
	}
	if given != nil {
		// A saved document may be that of another day or cluster: its addresses and timings are not taken over.
		given.Each(func(e *xmltree.Element) bool {
			if e.Name == xmltree.CommentName && strings.HasPrefix(e.Text, "quorate-") {
				e.Remove()
			}
			return true
		})
	}
	if o.what == "patch" {
		if err := checkVersion(c.version(), given); err != nil {
			return err
		}
		patch := func(root *xmltree.Element) error { return applyPatch(root, given, statusPath) }
		return c.changeTree("cibadmin --patch", o.withoutNewTypos(patch))
	}
	if o.outdated(c, given, path) {
		return errOlder
	}
	var epoch int64
	if err := c.changeTree("cibadmin --"+o.what, o.withoutNewTypos(func(root *xmltree.Element) error {
		err := o.change(root, given, path)
		epoch, _ = strconv.ParseInt(attrOf(root, "admin_epoch"), 10, 64) // what is no number raises nothing
		return err
	})); err != nil {
		return err
	}
	// A saved document that replaces the present one has the status of its day, and does not mean it.
	if o.what != "erase" && o.what != "replace" && o.meansStatus(c, given, path) {
		return coded(exitUnimplemented,
			`the status was not changed: the cluster alone writes it. See attrd_updater, "crm resource cleanup" and "crm node clearstate"`)
	}
	if o.what != "modify" || epoch <= c.doc.Head.AdminEpoch {
		return nil
	}
	e := &command.Entry{Kind: command.KindAdminEpoch, AdminEpoch: epoch}
	if err := c.state.CheckLevel(e); err != nil {
		fmt.Fprintf(f.io.Err, "cibadmin: admin_epoch was not changed: %v\n", err)
		return nil
	}
	_, err = c.client.Propose(c.ctx, e)
	return err
}

// bump counts the epoch up, so that documents that were saved before are outdated. Each change does that, so it writes a node as it is.
func (c *cluster) bump() error {
	node := cib.Object{Node: &c.doc.Config.Nodes[0]}
	changes := []cib.Change{{Kind: cib.KindNode, ID: node.ID(), Object: &node}}
	return c.backend.Commit(c.ctx, &editor.Snapshot{Doc: c.doc, State: c.state}, changes, editor.Options{Message: "cibadmin --bump"})
}

// outdated reports whether the whole document is to be replaced by one that was saved before the last change of the configuration.
func (o *cibadminOptions) outdated(c *cluster, given *xmltree.Element, path *xmltree.XPath) bool {
	if o.what != "replace" || o.force || path != nil || given.Name != "cib" || section(given, o.scope) != given {
		return false
	}
	_, versioned := given.Attr("epoch")
	return versioned && slices.Compare(versionOf(given)[:2], versionOf(c.version())[:2]) < 0
}

// meansStatus tries the change on a copy of the status alone, and reports whether it does something there.
func (o *cibadminOptions) meansStatus(c *cluster, given *xmltree.Element, path *xmltree.XPath) bool {
	root, err := documentTree(&cib.Document{Status: c.doc.Status})
	if err != nil {
		return false
	}
	before := sectionText(root, "status")
	return o.change(root, given, path) == nil && sectionText(root, "status") != before
}

// version is an element with the version of the running cluster's document as it is shown.
func (c *cluster) version() *xmltree.Element {
	head := status.CIB(c.state, "").Head
	return xmltree.New("cib", "admin_epoch", fmt.Sprint(head.AdminEpoch), "epoch", fmt.Sprint(head.Epoch), "num_updates", fmt.Sprint(head.NumUpdates))
}

// statusPath reports whether a path leads to the status, which a running cluster shows and does not let others change.
func statusPath(path string) bool { return strings.HasPrefix(path, "/cib/status") }

// changeTree changes the configuration of the running cluster as XML. The edit gets what a query shows, so with the
// properties that the cluster sets by itself.
func (c *cluster) changeTree(message string, edit func(root *xmltree.Element) error) error {
	return c.change(message, func(doc *cib.Document) error {
		shown := *doc
		status.AddOwnProperties(&shown.Config, c.state)
		root, err := documentTree(&shown)
		if err != nil {
			return err
		}
		if err := edit(root); err != nil {
			return err
		}
		out, _, err := cibxml.Read([]byte(root.String()))
		if err != nil {
			return &codeError{exitConfig, fmt.Errorf("the result: %w", err)}
		}
		c.keepOwn(&doc.Config, &out.Config)
		doc.Config = out.Config
		return nil
	})
}

// keepOwn corrects a configuration that was read from the running cluster, changed by another program and given back.
// The properties that were only shown are not stored, and nodes keep the addresses and votes that they had: the XML
// carries those as comments, which such a program may drop, and a node without an address is cut off.
func (c *cluster) keepOwn(was, now *cib.Configuration) {
	if len(now.Cluster.Links) == 0 {
		now.Cluster = was.Cluster
	}
	for i := range now.Nodes {
		n := &now.Nodes[i]
		at := slices.IndexFunc(was.Nodes, func(x cib.Node) bool { return x.Name == n.Name })
		if at < 0 || len(n.Links) > 0 {
			continue
		}
		n.Links, n.Witness, n.Voter = was.Nodes[at].Links, was.Nodes[at].Witness, was.Nodes[at].Voter
	}
	if c.state != nil {
		status.RemoveOwnProperties(now, was, c.state)
	}
}

// liveCIB returns the document of the running cluster, or of the file that the tools work on, as XML.
func liveCIB() ([]byte, error) {
	data, _, err := currentCIB()
	return data, err
}

// currentCIB is liveCIB, and says whether the document is that of a running cluster.
func currentCIB() (data []byte, live bool, err error) {
	path, err := workFile()
	if err != nil {
		return nil, false, err
	}
	if path != "" {
		file, err := toolFile(path)
		if err == nil {
			data, err = file.Read()
		}
		return data, false, unopened(err, false)
	}
	c, end, err := openView()
	if err != nil {
		return nil, true, err
	}
	defer end()
	data, err = c.shownCIB()
	return data, true, err
}

// shownCIB returns the document of the running cluster as XML.
func (c *cluster) shownCIB() ([]byte, error) {
	if c.old { // have-quorum="0" says so, as in Pacemaker
		l, err := c.local()
		if err != nil {
			return nil, err
		}
		if !l.StatusOnly { // else the daemon refuses below: a part must not pass for the whole
			state, doc := *c.state, *c.doc
			status.WithoutLeader(&doc, l)
			state.Document = &doc
			return cibxml.Write(status.CIB(&state, ""), cibxml.Options{}), nil
		}
	}
	// The daemon's form has what the policy sees: the state of nodes with their facts.
	return c.client.CIB(c.ctx, false)
}
