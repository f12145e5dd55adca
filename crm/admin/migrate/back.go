package migrate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// export returns Quorate's present configuration as the installed Pacemaker takes it.
func (m *mover) export(ctx context.Context) (*cib.Document, Findings, error) {
	release, schema, err := exportTarget(ctx)
	if err != nil {
		return nil, nil, err
	}
	doc, problems, err := cibxml.Export(m.world.state.Document, release)
	if err != nil {
		return nil, nil, err
	}
	doc = doc.Clone()
	doc.Head.ValidateWith = schema
	fromFenceDisk(&doc.Config, earlierConfiguration())
	var f Findings
	if value, has := cib.Value(doc.Config.Properties, waitForAll); len(m.members) == 2 && (has && !cib.IsTrue(value)) != startsAlone(m.conf) {
		f.add(Differs, "cluster properties", "set wait_for_all in corosync.conf", "%s stays behind, and corosync.conf says otherwise", waitForAll)
	}
	cib.DeleteValue(doc.Config.Properties, waitForAll)
	for _, p := range problems {
		if strings.Contains(p.Text, "left out") && p.Where != "cluster" { // links and timings never were in the CIB
			f.problem(Differs, p)
		}
	}
	secrets, err := quorate().Secrets(ctx)
	if err != nil {
		return nil, nil, err
	}
	f.resolveStored(doc, func(name string) (string, error) { return m.openSecret(secrets, name) })
	return doc, f, nil
}

// earlierConfiguration is the last one with resources that Pacemaker had on this node. It is empty if there is none.
func earlierConfiguration() *cib.Configuration {
	for _, name := range []string{cibFile, savedCIB} {
		if doc, err := readCIB(name); err == nil && len(doc.Config.Resources) > 0 {
			return &doc.Config
		}
	}
	return &cib.Configuration{}
}

// openSecret opens a stored secret with the key of this node, as a backup does.
func (m *mover) openSecret(secrets []command.Secret, name string) (string, error) {
	at := slices.IndexFunc(secrets, func(s command.Secret) bool { return s.Name == name })
	if at < 0 || secrets[at].For(m.self) == nil {
		return "", fmt.Errorf("the secret %s is not stored for this node", name)
	}
	raw, err := os.ReadFile(filepath.Join(stateDir, "runner", "secrets.key"))
	if err != nil {
		return "", err
	}
	key, err := sealed.ParseKey(raw)
	if err != nil {
		return "", err
	}
	value, err := key.Open(name, secrets[at].For(m.self))
	return string(value), err
}

func plainXML(doc *cib.Document) []byte { return cibxml.Write(doc, cibxml.Options{Plain: true}) }

func (m *mover) inspectBack(ctx context.Context) error {
	if err := withoutPacemaker(m.world.Nodes).Err(); err != nil {
		return err
	}
	doc, f, err := m.export(ctx)
	if err != nil {
		return err
	}
	f = append(f, inspectBack(m.world.state, m.members, m.world.Nodes)...)
	if err := atRest(m.world.state, m.self, time.Now()); err != nil {
		f.add(Blocks, "the cluster", `wait until it is done (crm wait); "crm status" shows what has failed`, "%v", err)
	}
	if err := f.outsideBack(command.PolicyDocument(m.world.state, m.self), time.Now()); err != nil {
		return err
	}
	if _, err := simulate(ctx, plainXML(doc)); err != nil {
		f.add(Blocks, "the configuration", `"crm export xml --for" and Pacemaker's crm_verify say more`, "Pacemaker does not take it: %v", err)
	}
	if err := f.Err(); err != nil {
		return err
	}
	for _, x := range f.Of(Differs) {
		m.Note(x)
	}
	return nil
}

// atRest says what Quorate has still to do to a service or a node; nil = nothing.
func atRest(st *command.State, leader string, now time.Time) error {
	if at := slices.IndexFunc(st.Pending, func(p command.Pending) bool { return p.Task != "monitor" }); at >= 0 {
		return fmt.Errorf("%s is under way on %s", st.Pending[at].Key, st.Pending[at].Node)
	}
	wants, _, err := decide(policy.Input{Document: command.PolicyDocument(st, leader), Now: now, Quorate: true})
	if texts := harmful(wants); len(texts) > 0 {
		return fmt.Errorf("it is still to %s", some(texts))
	}
	return err
}

func (m *mover) prepare(ctx context.Context, nodes []string) error {
	doc, _, err := m.export(ctx)
	if err != nil {
		return err
	}
	_, errs := m.on(ctx, nodes, &request{Op: steps.Prepare, CIB: plainXML(skeleton(doc, m.world.newest))})
	return errors.Join(errs...)
}

// loadBack gives Pacemaker the state of Quorate and, when that has arrived in its CIB, the configuration.
func (m *mover) loadBack(ctx context.Context) error {
	own, theirs := m.world.state.Document, m.world.live.doc
	if changes := attributeChanges(theirs, own); len(changes) > 0 {
		if err := updateAttributes(ctx, changes); err != nil {
			return err
		}
		return fmt.Errorf("%w: the attribute %s of %s is not in Pacemaker's CIB", steps.ErrNotYet, changes[0].Name, changes[0].Node)
	}
	doc, f, err := m.export(ctx)
	if err := errors.Join(err, f.Err()); err != nil {
		return err
	}
	if len(doc.Status.Tickets) > 0 {
		tickets := cibxml.WriteStatus(&doc.Status)
		if _, err := run(ctx, changeTime, tickets, tool("cibadmin"), "--modify", "--allow-create", "--scope=status", "--xml-pipe"); err != nil {
			return err
		}
	}
	configuration := cibxml.WriteConfiguration(&withOwnProperties(withMaintenance(doc, true), theirs).Config, cibxml.Options{Plain: true})
	_, err = run(ctx, changeTime, configuration, tool("cibadmin"), "--replace", "--scope=configuration", "--xml-pipe")
	return err
}

// updateAttributes changes transient attributes in Pacemaker, those of all nodes at the same time.
func updateAttributes(ctx context.Context, changes []command.Attribute) error {
	var nodes []string
	for _, a := range changes {
		nodes = append(nodes, a.Node)
	}
	_, errs := each(slices.Compact(nodes), func(node string) (any, error) {
		for _, a := range changes {
			change := "--update=" + a.Value
			if a.Delete {
				change = "--delete"
			}
			if a.Node != node {
				continue
			}
			if _, err := run(ctx, queryTime, nil, tool("attrd_updater"), "--name="+a.Name, "--node="+node, change); err != nil {
				return nil, err
			}
		}
		return nil, nil
	})
	return errors.Join(errs...)
}

// gateBack lets Pacemaker's own scheduler say what it would do after its maintenance.
func (m *mover) gateBack(ctx context.Context) error {
	theirs := withMaintenance(m.world.live.doc, false)
	wants, err := simulate(ctx, plainXML(theirs))
	if err != nil {
		return err
	}
	own := command.PolicyDocument(m.world.state, m.self)
	return gate(side{"Quorate", own}, side{"Pacemaker", theirs}, wants, nil, time.Now())
}
