package shell

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/peterh/liner"

	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/simulate"
)

// lesson is one step of the tour. It is over when done is true of the cluster; nil = after any command that worked.
type lesson struct {
	text string
	try  string                      // the command that it is about, without "crm"
	pick bool                        // NODE is where the service web runs now
	lost bool                        // NODE goes up in smoke before it
	back bool                        // NODE is repaired before it
	done func(c *tutorialState) bool // nil = the command itself, or one that begins like it
}

// tutorialState is what lessons ask of the simulated cluster.
type tutorialState struct {
	doc    *cib.Document
	places map[string]string // nodes by resource
}

const tutorialAgent = "ocf:heartbeat:Dummy"

var lessons = []lesson{
	{text: "Three machines are a cluster: alpha, beta and gamma. It keeps services running, each in one place at a time, whatever happens to the machines. See how they are:", try: "status"},
	{text: "A service is a resource: an agent that can start, stop and watch it. This one, a dummy, does nothing; a web server or an address is made in the same way. \"op monitor\" has the cluster look after it every ten seconds:",
		try: "configure primitive web " + tutorialAgent + " op monitor interval=10s", done: func(c *tutorialState) bool { return c.places["web"] != "" }},
	{text: "The cluster has started it by itself. Ask why it is where it is:", try: "explain web"},
	{text: "What belongs together is a group: its members start in their order, on the same node. Give the web server a neighbour:",
		try: "configure primitive ip " + tutorialAgent + " op monitor interval=10s", done: func(c *tutorialState) bool { return c.places["ip"] != "" }},
	{text: "It may have started elsewhere: nothing says yet that the two belong together. Now something does:", try: "configure group site ip web",
		done: func(c *tutorialState) bool { return c.places["ip"] != "" && c.places["ip"] == c.places["web"] }},
	{pick: true, text: "A machine needs new memory. Standby moves its services away, in order, before you switch it off. Empty the node that has the group:", try: "node standby NODE",
		done: func(c *tutorialState) bool {
			return slices.ContainsFunc(c.doc.Config.Nodes, func(n cib.Node) bool {
				return cib.IsTrue(options.At(c.doc, time.Now()).Permanent(n.Name).Text("standby"))
			})
		}},
	{text: "Look where the services are now:", try: "status"},
	{text: "The memory is in. Take the node back:", try: "node online NODE",
		done: func(c *tutorialState) bool {
			return !slices.ContainsFunc(c.doc.Config.Nodes, func(n cib.Node) bool {
				return cib.IsTrue(options.At(c.doc, time.Now()).Permanent(n.Name).Text("standby"))
			})
		}},
	{pick: true, text: "Before you trust a cluster, ask what would happen if a node were lost. Nothing is touched by that:", try: "simulate --if 'node NODE lost'"},
	{lost: true, text: "And now it happens: NODE does not answer any more. Nobody knows whether it still writes to the disks, so the others first had it switched off by its fence device, and only then started its services:", try: "status"},
	{back: true, text: "NODE was repaired and is back. The group stays where it is, since a move would interrupt it for nothing. Stop it, as for an upgrade of the software:", try: "resource stop site",
		done: func(c *tutorialState) bool { return c.places["web"] == "" }},
	{text: "And start it again:", try: "resource start site", done: func(c *tutorialState) bool { return c.places["web"] != "" }},
}

const tutorialEnd = `That was the tour. On real machines:

  crm cluster init                  make a cluster; "crm cluster token create" lets others join
  crm configure primitive NAME ...  "crm ra list ocf" lists agents, "crm ra info AGENT" their parameters
  crm plan FILE, crm apply FILE     the whole configuration as a file, with what it would do
  crm drill                         which services come back after which disaster
  crm help                          everything else
`

// tutorialCluster is a cluster of three with a fence device, just started.
const tutorialCluster = `<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o-f" name="stonith-enabled" value="true"/><nvpair id="o-n" name="cluster-name" value="tutorial"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="alpha"/><node id="2" uname="beta"/><node id="3" uname="gamma"/></nodes>
<resources><primitive id="power" class="stonith" type="fence_ipmilan"><operations><op id="power-m" name="monitor" interval="60s"/></operations></primitive></resources><constraints/>
<rsc_defaults><meta_attributes id="d"><nvpair id="d-s" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults></configuration><status/></cib>`

// tour is one run of the tutorial.
type tour struct {
	s    *Shell
	dir  string
	file string
	node string // that the lessons speak of
	doc  *cib.Document
}

func (s *Shell) cmdTutorial(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "crm-tutorial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	t := &tour{s: s, dir: dir, file: filepath.Join(dir, "tutorial")}
	doc, _, err := cibxml.Read([]byte(tutorialCluster))
	if err != nil {
		return err
	}
	in, err := drill.Online(policy.Input{Document: doc, Now: time.Now().UTC(), Quorate: true}, []string{"alpha", "beta", "gamma"})
	if err != nil {
		return err
	}
	if err := t.settle(in.Document); err != nil {
		return err
	}
	read, end := t.reader()
	defer end()
	s.printf("A tour of %d steps with a simulated cluster: nothing on this machine or in a real cluster is touched.\nEnter alone types the command for you; any other command of crm works, too. \"skip\" continues, \"quit\" ends.\n", len(lessons))
	for i := range lessons {
		l := &lessons[i]
		if err := t.pick(l); err != nil {
			return err
		}
		s.printf("\n%s\n", wrapped(fmt.Sprintf("%d. %s", i+1, t.filled(l.text)), 90))
		if err := t.happen(l); err != nil {
			return err
		}
		try := t.filled(l.try)
		s.printf("\n    crm %s\n\n", try)
		for {
			text, more := read(fmt.Sprintf("%d/%d crm ", i+1, len(lessons)), try)
			if !more || text == "quit" || text == "exit" {
				return nil
			}
			if text == "skip" {
				break
			}
			over, err := t.carryOut(c.ctx, l, text, try)
			if err != nil {
				return err
			}
			if over {
				break
			}
			if t.alone() {
				return failf("internal", "step %d does not end with its own command", i+1)
			}
			s.printf("\nThis step is about: crm %s\n", try)
		}
	}
	s.printf("\n%s", tutorialEnd)
	return nil
}

// alone reports whether the commands type themselves: without a person, and with -y.
func (t *tour) alone() bool { return !t.s.cfg.Terminal || t.s.opts.yes }

// reader returns what asks for the next command.
func (t *tour) reader() (read func(prompt, try string) (string, bool), end func()) {
	if t.alone() {
		return func(prompt, try string) (string, bool) { t.s.printf("%s%s\n", prompt, try); return try, true }, func() {}
	}
	own := t.s.editor == nil
	if own {
		t.s.editor = &lineEditor{state: liner.NewLiner()}
		t.s.editor.state.SetCtrlCAborts(true)
	}
	return func(prompt, try string) (string, bool) {
			text, err := t.s.editor.state.Prompt(prompt)
			text = strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(text), "crm "))
			if err == nil && text == "" {
				text = try
				t.s.printf("crm %s\n", try)
			}
			return text, err == nil
		}, func() {
			if own {
				t.s.editor.state.Close()
				t.s.editor = nil
			}
		}
}

// filled has the node of the story in a text.
func (t *tour) filled(text string) string { return strings.ReplaceAll(text, "NODE", t.node) }

// pick chooses the node that a lesson speaks of.
func (t *tour) pick(l *lesson) error {
	if !l.pick {
		return nil
	}
	st, err := t.look()
	if err != nil {
		return err
	}
	t.node = cmp.Or(st.places["web"], "alpha") // somebody may have skipped steps
	return nil
}

// happen has happen what a lesson begins with.
func (t *tour) happen(l *lesson) error {
	in := policy.Input{Document: t.doc, Now: time.Now().UTC(), Quorate: true}
	c, err := policy.State(in)
	if err != nil {
		return err
	}
	var what simulate.Injection
	switch {
	case l.lost:
		what.Fail = []string{t.node}
	case l.back:
		what.Up = []string{t.node}
	default:
		return nil
	}
	doc, _, problems := simulate.Inject(t.doc, c, what, in.Now)
	if len(problems) > 0 {
		return failf("internal", "%s", strings.Join(problems, "; "))
	}
	return t.settle(doc)
}

// carryOut runs a command on the simulated cluster, which then does what follows, and reports whether the lesson is over.
func (t *tour) carryOut(ctx context.Context, l *lesson, text, try string) (bool, error) {
	words, err := splitWords(text)
	if err != nil {
		t.s.fail(err)
		return false, nil
	}
	env := func(name string) string {
		switch name {
		case "CIB_file":
			return t.file
		case "CIB_shadow", "QUORATE_SOCKET":
			return ""
		case "OCF_ROOT":
			return t.dir // the agents of the tour need not be installed
		}
		return t.s.cfg.Getenv(name)
	}
	code := exitOK
	if len(words) > 0 {
		code = Run(ctx, Config{In: strings.NewReader(""), Out: t.s.out, Err: t.s.err, Getenv: env}, words)
	}
	snap, err := (&editor.File{Path: t.file}).Load(ctx)
	if err != nil {
		return false, err
	}
	if err := t.settle(snap.Doc); err != nil {
		return false, err
	}
	if l.done == nil {
		return code == exitOK && len(words) > 0 && words[0] == strings.Fields(try)[0], nil
	}
	st, err := t.look()
	return err == nil && l.done(st), err
}

// settle lets the cluster do what it would, says what that was, and keeps the result.
func (t *tour) settle(doc *cib.Document) error {
	in := policy.Input{Document: doc, Now: time.Now().UTC(), Quorate: true}
	if d, err := policy.Decide(in); err == nil && t.doc != nil {
		if list := policy.SummaryText(d.Summary()); len(list) > 0 {
			t.s.printf("\nThe cluster:\n")
			for _, line := range list {
				t.s.printf("  * %s\n", line)
			}
		}
	}
	out, err := forecast.Settle(in)
	if err != nil {
		return err
	}
	t.doc = out.Document
	data := cibxml.Write(t.doc, cibxml.Options{})
	if old, err := os.ReadFile(t.file); err == nil && bytes.Equal(old, data) {
		return nil
	}
	return os.WriteFile(t.file, data, 0o600)
}

// look says what runs where.
func (t *tour) look() (*tutorialState, error) {
	c, err := policy.State(policy.Input{Document: t.doc, Now: time.Now().UTC(), Quorate: true})
	if err != nil {
		return nil, err
	}
	st := &tutorialState{doc: t.doc, places: map[string]string{}}
	for _, r := range c.All {
		if n := r.Current(); r.Kind == cib.Primitive && n != nil {
			st.places[r.ID] = n.Name
		}
	}
	return st, nil
}

// wrapped breaks a text into lines.
func wrapped(text string, width int) string {
	var b strings.Builder
	length := 0
	for i, word := range strings.Fields(text) {
		if i > 0 && length+1+len(word) > width {
			b.WriteByte('\n')
			length = 0
		} else if i > 0 {
			b.WriteByte(' ')
			length++
		}
		b.WriteString(word)
		length += len(word)
	}
	return b.String()
}
