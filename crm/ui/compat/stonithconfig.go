package compat

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// installed lists the fence agents.
func (o *stonithOptions) installed() error {
	list, err := agentNames("stonith")
	if err != nil {
		return err
	}
	for i := range list {
		list[i] = strings.TrimPrefix(list[i], "stonith:")
	}
	o.list("Installed fence devices", "device", list)
	return nil
}

// validate has a fence agent of this machine check parameters.
func (o *stonithOptions) validate() error {
	params := make(map[string]string)
	for _, p := range o.params {
		if !strings.HasPrefix(p.Name, "pcmk_") { // those are for the cluster
			params[p.Name] = p.Value
		}
	}
	if params["plug"] == "" && params["port"] == "" {
		params["port"] = "node1" // the cluster names the target when it fences
	}
	reply, err := validateHere("stonith:"+o.agent, o.agent, "", params)
	if err != nil {
		return err
	}
	valid := reply.Complete && reply.RC == 0
	if o.xml != nil {
		o.xml.Open("validate", "agent", o.agent, "valid", strconv.FormatBool(valid))
		o.xml.Open("command", "code", strconv.Itoa(reply.RC))
		if said := cmp.Or(reply.Output, reply.Reason); said != "" {
			o.element("output", said, "source", "stderr")
		}
		o.xml.Close("command")
		o.xml.Close("validate")
	}
	if !o.quiet {
		o.printf("Validation of %s %s\n", o.agent, map[bool]string{true: "succeeded", false: "failed"}[valid])
		if said := cmp.Or(reply.Output, reply.Reason); said != "" {
			o.printf("%s\n", said)
		}
	}
	if !valid {
		return &codeError{code: exitError}
	}
	return nil
}

// changeLevel changes the fencing levels of the configuration: there are no others.
func (o *stonithOptions) changeLevel(c *cluster) error {
	adding := o.what == "register-level"
	if o.index == "" || adding && len(o.levelDevices) == 0 {
		return coded(exitUsage, "a level needs --index, and a new one --device")
	}
	level := cib.FencingLevel{Index: o.index, Devices: o.levelDevices}
	if pattern, ok := strings.CutPrefix(o.argument, "@"); ok {
		level.TargetPattern = pattern
	} else if name, value, ok := strings.Cut(o.argument, "="); ok {
		level.TargetAttribute, level.TargetValue = name, value
	} else {
		level.Target = o.argument
	}
	level.ID = "fl-" + cib.PartOfID(o.argument+"-"+o.index)
	return c.change("stonith_admin --"+o.what+" "+o.argument, func(doc *cib.Document) error {
		levels := &doc.Config.FencingTopology
		at := slices.IndexFunc(*levels, func(l cib.FencingLevel) bool {
			return l.Index == level.Index && l.Target == level.Target && l.TargetPattern == level.TargetPattern &&
				l.TargetAttribute == level.TargetAttribute && l.TargetValue == level.TargetValue
		})
		switch {
		case adding && at >= 0:
			(*levels)[at].Devices = level.Devices
		case adding:
			*levels = append(*levels, level)
		case at >= 0:
			*levels = slices.Delete(*levels, at, at+1)
		default:
			return coded(exitNoSuch, "there is no level %s for %s", o.index, o.argument)
		}
		return nil
	})
}
