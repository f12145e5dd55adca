package compat

// crmStandby is crm_standby: crm_attribute for the attribute standby.
func crmStandby(stdio IO, args []string) int {
	f := &frame{"crm_standby", "show and change whether a node is in standby", stdio}
	o := &attributeOptions{name: "standby", fallback: "off", dflt: true, kind: "nodes"}
	return attribute(f, o, args)
}
