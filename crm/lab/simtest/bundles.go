package simtest

import "strings"

// bundleDefinition gives the bundle of Config.Remotes, and its constraints.
func (w *world) bundleDefinition() (bundle, constraints string) {
	if !w.cfg.PromotedBundle {
		return `<bundle id="box"><podman image="box"/><network control-port="3122"/>` + primitive("boxed") + `</bundle>`, ""
	}
	const monitor = `<op id="boxed-mon-p" name="monitor" role="Promoted" interval="3s" timeout="10s"/></operations>`
	bundle = `<bundle id="box"><meta_attributes id="box-m"><nvpair id="box-m-1" name="notify" value="true"/></meta_attributes>
  <podman image="box" promoted-max="1"/><network control-port="3122"/>` + strings.Replace(primitive("boxed"), "</operations>", monitor, 1) + `</bundle>`
	return bundle, `<rsc_location id="box-score" rsc="box"><rule id="box-score-r" score="100" role="Promoted">
  <expression id="box-score-e" attribute="#uname" operation="defined"/></rule></rsc_location>
  <rsc_order id="box-far" first="box" first-action="promote" then="far" then-action="start" symmetrical="false"/>`
}

// promotedRowOf names the promoted role of a service in the ledger.
func promotedRowOf(s *service) string { return s.name + "/promoted" }

// afterPromotedBundle checks the order of Config.PromotedBundle when an agent accepts the first start of "far".
func (w *world) afterPromotedBundle(resource string) {
	if !w.cfg.PromotedBundle || resource != "far" {
		return
	}
	if w.ledger.row(resource).began == 0 && !w.ledger.row("boxed/promoted").ready {
		w.violate("I11", "far starts, but the promotion of boxed, which comes first, has not ended")
	}
}
