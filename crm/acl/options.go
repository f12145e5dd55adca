package acl

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// ContainedMeta and ContainedOperation are the meta-attributes of resources and the attributes of operations that
// concern their resource alone. Who may write a resource may set them; any other one needs a right of its own below, or
// the right to write the whole configuration. So an option that is added later is refused until it is listed.
var (
	ContainedMeta = []string{
		"allow-migrate", "allow-unhealthy-nodes", "clone-max", "clone-min", "clone-node-max", "collocated",
		"container-attribute-target", "critical", "description", "failure-timeout", "globally-unique", "interleave",
		"migration-threshold", "multiple-active", "notify", "ordered", "promotable", "promoted-max", "promoted-node-max",
		"resource-stickiness",
	}
	ContainedOperation = []string{
		"description", "enabled", "interval", "interval-origin", "record-pending", "role", "start-delay", "timeout",
	}
)

// minStopTimeoutMS is the shortest time that a stop may be given without the right to fence: a stop that runs out of
// time has its node fenced. Ten seconds is the least that most agents advise.
const minStopTimeoutMS = 10_000

// metaNeeds asks for what a changed meta-attribute needs beside the right to write its resource.
func (x *effects) metaNeeds(owner, name string, values []string) {
	switch name = cib.CanonicalMeta(name); {
	case slices.Contains(ContainedMeta, name), name == targetRole, name == isManaged, name == inhand:
	case name == "requires" && !slices.ContainsFunc(values, func(v string) bool { return !oneOf(v, "", "nothing", "quorum", "fencing") }):
	case name == "priority" && !x.ranked() && !x.after.mayBeOther("priority-fencing-delay", "0", "0s"):
	case name == "backup":
		for _, program := range values {
			if program != "" {
				x.need(AgentConfigure, BackupProgram(program), "it would write the data of "+owner)
			}
		}
	default:
		x.need(ConfigWrite, nil, "the meta-attribute "+name+" of "+owner+" can concern other resources")
	}
}

// BackupProgram is a program in backup.d as the object of a right.
func BackupProgram(name string) Object { return Object{"backup:" + name} }

// ranked reports whether resources compete for the capacities of nodes.
func (x *effects) ranked() bool { return x.after.mayBeOther("placement-strategy", "default") }

// operationNeeds does the same for a changed attribute of an operation; task "" = of any operation.
func (x *effects) operationNeeds(owner, task, name string, values []string) {
	stop := task == cib.OpStop || task == ""
	for _, value := range values {
		switch {
		case name == "on-fail":
			x.onFailNeeds(owner, task, value)
		case name == "timeout" && stop:
			if ms, err := cib.ParseTimeout(value); err != nil || ms < minStopTimeoutMS {
				x.need(FenceRequest, nil, "a stop of "+owner+" that takes longer than its timeout has the node fenced; give it 10s or more")
			}
		case !slices.Contains(ContainedOperation, name):
			x.need(ConfigWrite, nil, "the attribute "+name+" of an operation of "+owner+" can concern other resources")
		}
	}
}

// harmlessOnStop are the values of on-fail by which a failed stop leaves its node alone. Any other one, also one that a
// stop cannot have, comes to fencing.
var harmlessOnStop = []string{"block", "ignore", "nothing", "restart", "migrate"}

func (x *effects) onFailNeeds(owner, task, value string) {
	why := "on-fail=" + value + " of " + owner + " acts on the whole node"
	switch {
	case value == "", oneOf(value, harmlessOnStop...):
	case task != cib.OpStop && oneOf(value, "stop", "demote"):
	case task != cib.OpStop && oneOf(value, "standby"):
		x.need(NodeStandby, nil, why)
	default:
		x.need(FenceRequest, nil, why)
	}
}

func optionsOf(op *cib.Operation) settings { return settings{}.attributes(op.Extra).sets(op.Meta) }

// stopIsHarmless reports whether a resource itself says that a failed stop leaves its node alone, whichever of its
// operations counts.
func stopIsHarmless(r *cib.Resource) (harmless bool) {
	for i := range r.Operations.List {
		op := &r.Operations.List[i]
		if op.Name != cib.OpStop {
			continue
		}
		options := optionsOf(op)
		interval, err := cib.ParseInterval(op.Interval)
		if err != nil || interval != 0 || slices.ContainsFunc(possible(options["enabled"]), func(v string) bool { return v != "" && !cib.IsTrue(v) }) ||
			slices.ContainsFunc(possible(options["on-fail"]), func(v string) bool { return !oneOf(v, harmlessOnStop...) }) {
			return false
		}
		harmless = true
	}
	return harmless
}

// parameterNeeds does the same for a changed parameter. Those of the agent are covered by the right to configure it; these
// are read by the library that all agents share, or stand for what the cluster tells an agent.
func (x *effects) parameterNeeds(owner, name string) {
	if name == "trace_dir" || name == "trace_file" || name == "crm_feature_set" || strings.HasPrefix(name, "CRM_meta_") || strings.Contains(name, "=") {
		x.need(ConfigWrite, nil, "the parameter "+name+" of "+owner+" is none of its agent's own")
	}
}

// FailureNeeds lists the rights that it takes to have a resource count as failed, beside that to write it: a failed
// monitor may be configured to act on the whole node.
func FailureNeeds(doc *cib.Document, resource string) []Need {
	e := newEffective(doc)
	x := effects{after: e}
	resource, _, _ = strings.Cut(resource, ":")
	values := possible(settings{}.sets(e.doc.Config.OpDefaults)["on-fail"])
	operations := e.own(resource).Operations.List
	for i := range operations {
		if operations[i].Name == "monitor" {
			values = append(values, possible(optionsOf(&operations[i])["on-fail"])...)
		}
	}
	for _, value := range values {
		x.onFailNeeds(resource, cib.OpMonitor, value)
	}
	var out []Need
	for _, n := range x.needs {
		out = append(out, n.Need)
	}
	return out
}

// NamesBackupProgram reports whether a program is the one that the configuration names for the data of a resource.
func NamesBackupProgram(doc *cib.Document, resource, program string) bool {
	resource, _, _ = strings.Cut(resource, ":")
	return slices.Contains(possible(newEffective(doc).inherited(resource)["backup"]), program)
}
