package migrate

import (
	"cmp"
	"fmt"
	"maps"
	"os"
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

// sbdOptions are the options of sbd(8) that stand for a variable. The name of the slot has none of its own.
var sbdOptions = map[byte]string{'d': "SBD_DEVICE", 'w': "SBD_WATCHDOG_DEV", '1': "SBD_WATCHDOG_TIMEOUT", 'n': "-n", 'r': "SBD_TIMEOUT_ACTION", 'S': "SBD_STARTMODE"}

// sbdToggles are the options that switch a variable on when they are given once, and off when twice.
var sbdToggles = map[byte]string{'W': "SBD_WATCHDOG", 'P': "SBD_PACEMAKER"}

// sbdValued are the options that take a value.
const sbdValued = "dwnrSIpFtsC12345"

// withSbdOptions lays the options of SBD_OPTS over the variables of sbd's file. One without a variable is kept under its own name, such as "-Z".
func withSbdOptions(file variables) variables {
	v := maps.Clone(file)
	delete(v, "SBD_OPTS")
	given := map[byte]int{}
	for words := strings.Fields(file["SBD_OPTS"]); len(words) > 0; words = words[1:] {
		letters, isOption := strings.CutPrefix(words[0], "-")
		for isOption && letters != "" {
			option, value := letters[0], "yes"
			letters = letters[1:]
			if strings.IndexByte(sbdValued, option) >= 0 {
				if value, letters = letters, ""; value == "" && len(words) > 1 {
					words = words[1:]
					value = words[0]
				}
			}
			given[option]++
			name := cmp.Or(sbdOptions[option], sbdToggles[option], "-"+string(rune(option)))
			switch {
			case option == 'd':
				value = v[name] + ";" + value
			case sbdToggles[option] != "" && given[option]%2 == 0:
				value = "no"
			}
			v[name] = value
		}
	}
	return v
}

func isOff(value string) bool { return value != "" && !cib.IsTrue(value) }

var sbdDifferences = []difference{
	{"SBD_TIMEOUT_ACTION", func(action string) bool {
		return strings.Contains(action, "off") || strings.Contains(action, "crashdump")
	}, "a node that fences itself reboots", ""},
	{"-Z", isOn, "a node that fences itself reboots", ""},
	{"-T", isOn, "Quorate sets the timeout of the watchdog, and refuses one that does not take it", ""},
	{"SBD_STARTMODE", otherThan("always", "0"), "a node that was fenced joins after its boot", "crm cluster disable, after the move"},
	{"SBD_DELAY_START", func(delay string) bool { return isOn(delay) || strings.ContainsAny(delay, "123456789") },
		"a node joins at once, and nobody manages during that delay on the way back", "set it to no before the way back, or raise --limit"},
	{"SBD_PACEMAKER", isOff, "the watchdog also depends on the node's daemon, and not on the disk alone", ""},
}

const sbdSync = "SBD_SYNC_RESOURCE_STARTUP"

// sbdKeys are the variables and the options of sbd(8).
var sbdKeys = []keyGroup{
	{keys: "SBD_DEVICE SBD_WATCHDOG SBD_WATCHDOG_DEV SBD_WATCHDOG_TIMEOUT -n", kind: Translated, text: "carried over to [watchdog] in quorated.toml"},
	{keys: "SBD_TIMEOUT_ACTION SBD_STARTMODE SBD_DELAY_START SBD_PACEMAKER " + sbdSync, kind: Unneeded, text: usualValue},
	{keys: "SBD_MOVE_TO_ROOT_CGROUP SBD_PIDFILE -v -R -I -p -F -t -s -c -C -2 -3 -4 -5", kind: Unneeded, text: "for sbd's own processes"},
}

// sbdSettings reports every variable of sbd's file, and finds the watchdog that they become.
func (s *surveyor) sbdSettings() bool {
	if !s.sbdRuns {
		s.Findings.account("sysconfig/sbd", s.sbdFile.names(), []keyGroup{{keys: "*", kind: Unneeded, text: "sbd does not run"}})
		return true
	}
	if s.sbdUnknown = s.sbdFile == nil; s.sbdUnknown {
		return false
	}
	where, v := "node "+s.node, withSbdOptions(s.sbdFile)
	s.Findings.account("sysconfig/sbd", s.Findings.differences(where, v, sbdDifferences), sbdKeys)
	s.Watchdog = s.Findings.translateSbd(where, v, s.hostname)
	if s.Watchdog.Device == os.DevNull && !s.Chosen {
		s.block(`give sbd a watchdog, or write [watchdog] with device = "software" and sbd = true`, "sbd runs without a watchdog")
	}
	return true
}

// sbdShutdown checks that sbd lets Pacemaker end while services run. Otherwise it takes that for a crash, and resets the node.
func (s *surveyor) sbdShutdown() bool {
	value := s.sbdFile[sbdSync]
	switch {
	case !s.sbdRuns:
	case value == "" && s.features == nil:
		return false // The default is that of Pacemaker's build.
	case isOff(value), value == "" && !slices.Contains(s.features, "default-sbd-sync"):
		s.block("set "+sbdSync+"=yes, and restart the cluster on one node after the other", "sbd would reset the node when Pacemaker ends while services run")
	}
	return true
}

// diskList splits a list of devices, as sbd or one of its fence agents takes it.
func diskList(text string) []string {
	disks := strings.FieldsFunc(text, func(r rune) bool { return r == ';' || r == ',' || r == ' ' })
	slices.Sort(disks)
	return slices.Compact(disks)
}

// translateSbd returns the watchdog that does what sbd does with these settings. If there is a disk, its header has the timeout.
func (f *Findings) translateSbd(where string, s variables, hostname string) *dog {
	d := &dog{Device: cmp.Or(s["SBD_WATCHDOG_DEV"], "/dev/watchdog"), Time: cmp.Or(s["SBD_WATCHDOG_TIMEOUT"], "5") + "s", Sbd: true}
	disks := diskList(s["SBD_DEVICE"])
	if len(disks) > 0 {
		d.Disk, d.Slot = disks[0], cmp.Or(s["-n"], hostname)
	} else if _, err := strconv.ParseUint(strings.TrimSuffix(d.Time, "s"), 10, 16); err != nil {
		f.add(Blocks, where, "set it to whole seconds", "SBD_WATCHDOG_TIMEOUT is %q", s["SBD_WATCHDOG_TIMEOUT"])
	}
	if len(disks) > 1 {
		f.add(Blocks, where, "let sbd use one disk first, or "+stayRemedy, "sbd has %d disks, and a move takes over only one", len(disks))
	}
	if isOff(s["SBD_WATCHDOG"]) {
		d.Device = os.DevNull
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
			f.add(Blocks, where, "let sbd use one disk first, or "+stayRemedy, "it has %d disks, and a move takes over only one", len(disks))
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
