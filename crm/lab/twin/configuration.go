package twin

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

// FirstCIB is what Pacemaker finds at its first start. Without it the first election waits for 20 s.
const FirstCIB = `<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>` +
	`<cluster_property_set id="cib-bootstrap-options"><nvpair id="first" name="dc-deadtime" value="3s"/></cluster_property_set>` +
	`</crm_config><nodes/><resources/><constraints/></configuration><status/></cib>`

// common is in each configuration. Pacemaker is kept from slowing down on a busy computer, which would change the order of
// its actions, and from compressing its inputs. Of two nodes that fence each other, n1 wins.
const common = `property stonith-enabled=true load-threshold=10000%% node-action-limit=32 pe-input-series-max=0
primitive power stonith:` + fenceAgentName + ` params socket="%s/power.sock" pcmk_host_list="%s" %s
`

func (s *Scenario) configuration(base string) (*cib.Configuration, error) {
	delay := ""
	if s.Nodes == 2 {
		delay = `pcmk_delay_base="n1:8s"`
	}
	text := fmt.Sprintf(common, base, strings.Join(s.nodeNames(), " "), delay)
	for i, name := range s.nodeNames()[:s.Nodes] {
		text += fmt.Sprintf("node %d: %s\n", i+1, name)
	}
	list, errs := cibcrm.Parse(text + s.statements)
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	config := &cib.Configuration{}
	editor := cibcrm.NewEditor(config)
	for _, statement := range list {
		if err := editor.Apply(statement, cibcrm.Update); err != nil {
			return nil, err
		}
	}
	editor.Complete()
	return config, nil
}

// XML returns the configuration that both stacks load, for machines whose lab is in the folder base.
func (s *Scenario) XML(base string) ([]byte, error) {
	config, err := s.configuration(base)
	if err != nil {
		return nil, err
	}
	doc, _, err := cibxml.Export(&cib.Document{Config: *config}, cibxml.Release2)
	if err != nil {
		return nil, err
	}
	return cibxml.WriteConfiguration(&doc.Config, cibxml.Options{Plain: true}), nil
}

// orderedPairs finds the primitives that a group or an order constraint puts one after the other, with the operation of the first for
// which the second waits. If that is its start and its promotion, it is the start.
func orderedPairs(config *cib.Configuration) map[[2]string]string {
	pairs := map[[2]string]string{}
	join := func(first, then []string, operation string) {
		for _, a := range first {
			for _, b := range then {
				if pair := [2]string{a, b}; pairs[pair] != "start" {
					pairs[pair] = operation
				}
			}
		}
	}
	inside := map[string][]string{}
	var walk func(r *cib.Resource)
	walk = func(r *cib.Resource) {
		if len(r.Members) == 0 {
			inside[r.ID] = []string{r.ID}
		}
		for _, child := range r.Members {
			walk(child)
			join(inside[r.ID], inside[child.ID], "start")
			inside[r.ID] = append(inside[r.ID], inside[child.ID]...)
		}
	}
	for _, r := range config.Resources {
		walk(r)
	}
	for _, c := range config.Constraints {
		join(inside[c.First], inside[c.Then], cmp.Or(c.FirstAction, "start"))
	}
	return pairs
}

// migrating finds the primitives outside of groups and clones that have allow-migrate.
func migrating(config *cib.Configuration) map[string]bool {
	found := map[string]bool{}
	for _, r := range config.Resources {
		value, _ := cib.Value(r.Meta, "allow-migrate")
		found[r.ID] = cib.IsTrue(value)
	}
	return found
}
