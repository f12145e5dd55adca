package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/fencing/watchdog"
)

// dog is [watchdog] of quorated.toml, as far as a move is concerned.
type dog struct {
	Device string `toml:"device"`
	Time   string `toml:"time"`
	Disk   string `toml:"disk,omitempty"`
	Slot   string `toml:"slot,omitempty"`
	Sbd    bool   `toml:"sbd"`
}

// timeout is Time, or the default of both sbd and the daemon.
func (d *dog) timeout() time.Duration {
	if ms, err := cib.ParseInterval(d.Time); err == nil && ms > 0 {
		return time.Duration(ms) * time.Millisecond
	}
	return 5 * time.Second
}

// sbdSettings are the variables of sbd's file, with the options of SBD_OPTS laid over them.
type sbdSettings map[string]string

// sbdOptions are the options of sbd(8) that stand for a variable. The name of the slot has none of its own.
var sbdOptions = map[string]string{"-d": "SBD_DEVICE", "-w": "SBD_WATCHDOG_DEV", "-1": "SBD_WATCHDOG_TIMEOUT", "-n": "slot"}

// parseSbd reads sbd's file as systemd reads an EnvironmentFile: the last value counts, and other lines are passed over.
func parseSbd(text string) sbdSettings {
	s := sbdSettings{}
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		name, value, found := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if len(value) >= 2 && value[0] == value[len(value)-1] && (value[0] == '"' || value[0] == '\'') {
			value = value[1 : len(value)-1]
		}
		if found && strings.HasPrefix(name, "SBD_") {
			s[name] = value
		}
	}
	for words := strings.Fields(s["SBD_OPTS"]); len(words) > 0; words = words[1:] {
		option := words[0][:min(2, len(words[0]))]
		name, value := sbdOptions[option], words[0][len(option):]
		if name == "" {
			continue
		}
		if value == "" && len(words) > 1 {
			words = words[1:]
			value = words[0]
		}
		if option == "-d" {
			value = s[name] + ";" + value
		}
		s[name] = value
	}
	return s
}

// diskList splits a list of devices, as sbd or one of its fence agents takes it.
func diskList(text string) []string {
	disks := strings.FieldsFunc(text, func(r rune) bool { return r == ';' || r == ',' || r == ' ' })
	slices.Sort(disks)
	return slices.Compact(disks)
}

// translateSbd returns the watchdog that does what sbd does with these settings. If there is a disk, its header has the timeout.
func (f *Findings) translateSbd(where string, s sbdSettings, hostname string) *dog {
	d := &dog{Device: cmp.Or(s["SBD_WATCHDOG_DEV"], "/dev/watchdog"), Time: cmp.Or(s["SBD_WATCHDOG_TIMEOUT"], "5") + "s", Sbd: true}
	disks := diskList(s["SBD_DEVICE"])
	if len(disks) > 0 {
		d.Disk, d.Slot = disks[0], cmp.Or(s["slot"], hostname)
	} else if _, err := strconv.ParseUint(strings.TrimSuffix(d.Time, "s"), 10, 16); err != nil {
		f.add(Blocks, where, "set it to whole seconds", "SBD_WATCHDOG_TIMEOUT is %q", s["SBD_WATCHDOG_TIMEOUT"])
	}
	if len(disks) > 1 {
		f.add(Blocks, where, "let sbd use one disk first, or "+stayRemedy, "sbd has %d disks, and Quorate watches one", len(disks))
	}
	if action := s["SBD_TIMEOUT_ACTION"]; strings.Contains(action, "off") || strings.Contains(action, "crashdump") {
		f.add(Differs, where, "", "SBD_TIMEOUT_ACTION has no equal: a node that fences itself reboots")
	}
	if s["SBD_STARTMODE"] == "clean" {
		f.add(Differs, where, "crm cluster disable, after the move", "SBD_STARTMODE=clean has no equal: a node that was fenced joins after its boot")
	}
	if delay := s["SBD_DELAY_START"]; cib.IsTrue(delay) || strings.Trim(delay, "0") != "" && delay[0] >= '0' && delay[0] <= '9' {
		f.add(Differs, where, "set it to no before the way back, or raise --limit",
			"SBD_DELAY_START has no equal, and nobody manages during that delay on the way back")
	}
	return d
}

// watchdogs checks the watchdogs of all nodes, by name, against what the cluster expects of them. A node without sbd has nil.
func (f *Findings) watchdogs(conf *corosync.Config, doc *cib.Document, dogs map[string]*dog) {
	wait, relied := command.WatchdogTimeout(doc)
	disk, devices := sharedDisk(dogs), sbdDevices(&doc.Config)
	some := slices.ContainsFunc(slices.Collect(maps.Values(dogs)), func(d *dog) bool { return d != nil })
	for _, name := range slices.Sorted(maps.Keys(dogs)) {
		d, where := dogs[name], "node "+name
		switch {
		case d == nil && (some || relied || len(devices) > 0):
			f.add(Blocks, where, "enable sbd on all nodes, or on none", "sbd does not run there, and the cluster uses it")
		case d == nil:
		case d.Disk != disk:
			f.add(Blocks, where, "use the same path on all nodes", "sbd has the disk %q there, and %q on another node", d.Disk, disk)
		case d.timeout() < watchdog.MinTime || d.timeout() > watchdog.MaxTime:
			f.add(Blocks, where, "change it first", "the watchdog's timeout is %v, and must be from %v to %v", d.timeout(), watchdog.MinTime, watchdog.MaxTime)
		case disk == "" && wait > 0 && wait < 2*d.timeout():
			f.add(Blocks, where, fmt.Sprintf("set stonith-watchdog-timeout to %v or more", 2*d.timeout()),
				"the others wait %v for its watchdog, and Quorate needs twice its timeout of %v", wait, d.timeout())
		case disk == "" && conf.Token > d.timeout():
			f.add(Blocks, where, "raise SBD_WATCHDOG_TIMEOUT first", "its watchdog would reset it while a lost leader is replaced: its timeout is below corosync's token")
		default:
			f.add(Translated, where, "", "sbd becomes [watchdog] in quorated.toml: %s", d)
		}
	}
	switch {
	case !some:
	case disk == "" && len(devices) > 0:
		f.add(Blocks, "primitive "+devices[0].ID, "set SBD_DEVICE, or remove the device", "sbd watches no disk")
	case disk == "" && relied && len(conf.Nodes) < 3:
		f.add(Blocks, "sbd", "add a shared disk or a third node first", "watchdogs alone cannot fence one of two nodes")
	case disk != "" && relied:
		f.add(Differs, "sbd", "", "a node with a shared disk is fenced by a message there, never by waiting for stonith-watchdog-timeout")
	}
}

// String implements fmt.Stringer.
func (d *dog) String() string {
	if d.Disk == "" {
		return fmt.Sprintf("%s with %s", d.Device, d.Time)
	}
	return fmt.Sprintf("%s with %s, and the disk %s", d.Device, cmp.Or(d.Time, "5s"), d.Disk)
}

// sharedDisk is the disk of the first node that has one; "" = none has.
func sharedDisk(dogs map[string]*dog) string {
	for _, name := range slices.Sorted(maps.Keys(dogs)) {
		if d := dogs[name]; d != nil && d.Disk != "" {
			return d.Disk
		}
	}
	return ""
}

// sbdDiskParameter has the agents that leave messages for sbd, each with its name for the disks.
var sbdDiskParameter = map[string]string{fencing.SbdAgent: "devices", "external/sbd": "sbd_device"}

// sbdDevices lists the fence devices with such an agent.
func sbdDevices(c *cib.Configuration) (list []*cib.Resource) {
	cib.EachResource(c, func(r, _ *cib.Resource) {
		if r.Class == agents.ClassFence && sbdDiskParameter[r.Type] != "" {
			list = append(list, r)
		}
	})
	return list
}

// agentsOwn reports whether a parameter of a fence device is for its agent, not for the cluster.
func agentsOwn(p cib.NVPair) bool { return !strings.HasPrefix(p.Name, "pcmk_") && p.Name != "provides" }

// toFenceDisk turns the fence devices of sbd into those of fence_disk. It changes the configuration.
func toFenceDisk(c *cib.Configuration, disk string) (f Findings) {
	for _, r := range sbdDevices(c) {
		where, parameter := "primitive "+r.ID, sbdDiskParameter[r.Type]
		named, _ := cib.Value(r.Params, parameter)
		disks := diskList(cmp.Or(named, disk))
		if len(disks) > 1 {
			f.add(Blocks, where, "let sbd use one disk first, or "+stayRemedy, "it has %d disks, and Quorate watches one", len(disks))
		}
		f.add(Translated, where, "", "%s becomes %s", r.Type, command.DiskAgent)
		delay, _ := cib.Value(r.Params, "delay")
		_, delayed := cib.Value(r.Params, "pcmk_delay_base")
		for i := range r.Params {
			r.Params[i].Pairs = slices.DeleteFunc(r.Params[i].Pairs, func(p cib.NVPair) bool {
				if agentsOwn(p) && p.Name != parameter && (p.Name != "delay" || delayed) {
					f.add(Differs, where, "", "%s has no parameter %s", command.DiskAgent, p.Name)
				}
				return agentsOwn(p)
			})
		}
		r.Type = command.DiskAgent
		if len(disks) > 0 {
			cib.SetValue(c, &r.Params, r.ID+"-instance_attributes", "devices", disks[0])
		}
		if delay != "" && !delayed {
			cib.SetValue(c, &r.Params, r.ID+"-instance_attributes", "pcmk_delay_base", delay)
		}
	}
	return f
}

// fromFenceDisk gives each device of fence_disk the agent that it had in Pacemaker's earlier configuration, with the
// parameters that were left out. Any other gets fence_sbd. It changes the configuration.
func fromFenceDisk(c, earlier *cib.Configuration) {
	had := sbdDevices(earlier)
	cib.EachResource(c, func(r, _ *cib.Resource) {
		if r.Class != agents.ClassFence || r.Type != command.DiskAgent {
			return
		}
		was := &cib.Resource{Type: fencing.SbdAgent}
		if at := slices.IndexFunc(had, func(x *cib.Resource) bool { return x.ID == r.ID }); at >= 0 {
			was = had[at]
		}
		disk, _ := cib.Value(r.Params, "devices")
		cib.DeleteValue(r.Params, "devices")
		r.Type = was.Type
		for _, set := range was.Params {
			for _, p := range set.Pairs {
				if agentsOwn(p) && p.Name != "delay" {
					cib.SetValue(c, &r.Params, r.ID+"-instance_attributes", p.Name, p.Value)
				}
			}
		}
		cib.SetValue(c, &r.Params, r.ID+"-instance_attributes", sbdDiskParameter[r.Type], disk)
	})
}

// asArmed returns a state in which the nodes have reported these watchdogs.
func asArmed(st *command.State, dogs map[string]*dog) *command.State {
	ed := cib.NewEditor(st.Document)
	for name, d := range dogs {
		if n := st.Document.Status.Node(name); n != nil && d != nil {
			ed.SetTransient(ed.Node(n.Name, n.ID), command.WatchdogAttribute, command.Guard{Within: 2 * d.timeout(), Disk: d.Disk != ""}.String())
		}
	}
	armed := *st
	armed.Document = ed.Document()
	return &armed
}
