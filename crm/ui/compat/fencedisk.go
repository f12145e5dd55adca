package compat

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing/disk"
)

const fenceDiskMetadata = `<?xml version="1.0"?>
<resource-agent name="fence_disk" shortdesc="Fencing by a message on a shared disk">
<longdesc>fence_disk leaves a node the message that it has to end, in its slot on a shared block device, and waits until it has: by the message, or by its watchdog when it cannot read the device any more. Each node must watch the device ([watchdog] disk in quorated.toml). Devices of sbd are used as they are.</longdesc>
<vendor-url></vendor-url>
<parameters>
<parameter name="action" unique="0" required="1"><getopt mixed="-o, --action=[action]"/><content type="string" default="reboot"/><shortdesc lang="en">Fencing action</shortdesc></parameter>
<parameter name="devices" unique="0" required="1"><getopt mixed="--devices=[device]"/><content type="string"/><shortdesc lang="en">One to three shared devices, separated by commas, by paths that are the same on all nodes</shortdesc></parameter>
<parameter name="plug" unique="0" required="1" obsoletes="port"><getopt mixed="-n, --plug=[name]"/><content type="string"/><shortdesc lang="en">Name of the node, which is that of its slot</shortdesc></parameter>
</parameters>
<actions>
<action name="on" automatic="0"/>
<action name="off"/>
<action name="reboot"/>
<action name="list"/>
<action name="monitor"/>
<action name="metadata"/>
</actions>
</resource-agent>
`

const fenceDiskUsage = `usage: fence_disk create [--force] DEVICE [WATCHDOG-TIME]   make a device; what is on it is lost
       fence_disk list DEVICE                               show slots and messages
A device that is in use or has a signature is refused without --force.
Without arguments it is a fence agent, which reads NAME=VALUE lines.
`

// fenceDisk is a fence agent for shared disks, and what makes and shows them.
func fenceDisk(io IO, args []string) int {
	var err error
	force := false
	if len(args) > 0 && args[0] == "create" {
		rest := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "--force" || arg == "-f" })
		args, force = rest, len(rest) < len(args)
	}
	switch {
	case len(args) == 0:
		err = fenceDiskAgent(io)
	case args[0] == "create" && (len(args) == 2 || len(args) == 3):
		err = createDisk(args[1:], force)
	case args[0] == "list" && len(args) == 2:
		err = listDisk(io, args[1])
	case args[0] == "--help" || args[0] == "-h":
		fmt.Fprint(io.Out, fenceDiskUsage)
	default:
		fmt.Fprint(io.Err, fenceDiskUsage)
		return 2
	}
	if err != nil {
		fmt.Fprintln(io.Err, "fence_disk:", err)
		return 1
	}
	return 0
}

func createDisk(args []string, force bool) error {
	watchdog := 5 * time.Second
	if len(args) > 1 {
		ms, err := cib.ParseInterval(args[1])
		if err != nil {
			return err
		}
		watchdog = time.Duration(ms) * time.Millisecond
	}
	if watchdog < 3*time.Second || watchdog > 5*time.Minute || watchdog%time.Second != 0 {
		return fmt.Errorf("the time of the watchdog is %v: want whole seconds from 3s to 5m", watchdog)
	}
	err := disk.Create(args[0], watchdog, force)
	if errors.Is(err, disk.ErrOccupied) {
		return fmt.Errorf("%w; nothing was written, and --force overwrites it", err)
	}
	return err
}

var diskMessages = map[disk.Message]string{disk.Clear: "clear", disk.Test: "test", disk.Reset: "reset", disk.Off: "off", disk.Exit: "exit", disk.Crash: "crashdump"}

// listDisk shows the slots with their messages.
func listDisk(io IO, path string) error {
	d, err := disk.Open(path)
	if err != nil {
		return err
	}
	defer d.Close()
	names, err := d.Names()
	if err != nil {
		return err
	}
	for i, name := range names {
		if name == "" {
			continue
		}
		m, from, err := d.Message(i)
		if err != nil {
			return err
		}
		fmt.Fprintf(io.Out, "%d\t%s\t%s\t%s\n", i, name, diskMessages[m], from)
	}
	return nil
}

func fenceDiskAgent(io IO) error {
	set := map[string]string{"action": "reboot"}
	in := bufio.NewScanner(io.In)
	for in.Scan() {
		if name, value, ok := strings.Cut(strings.TrimSpace(in.Text()), "="); ok {
			set[name] = value
		}
	}
	if err := in.Err(); err != nil {
		return err
	}
	node, message := cmp.Or(set["plug"], set["port"]), disk.Reset
	switch set["action"] {
	case "metadata":
		fmt.Fprint(io.Out, fenceDiskMetadata)
		return nil
	case "on":
		return nil // a node clears its slot when it boots
	case "off":
		message = disk.Off
	case "list", "monitor", "reboot":
	default:
		return fmt.Errorf("action %q is not known", set["action"])
	}
	if set["devices"] == "" {
		return errors.New("the parameter devices is missing")
	}
	paths, err := disk.Paths(set["devices"])
	if err != nil {
		return err
	}
	if set["action"] == "list" || set["action"] == "monitor" {
		nodes, err := disk.Reachable(paths)
		if err == nil && len(nodes) > 0 && set["action"] == "list" {
			_, err = fmt.Fprintln(io.Out, strings.Join(nodes, ",\n")+",")
		}
		return err
	}
	watched, err := strconv.Atoi(set[command.DiskCountParameter])
	if err != nil || watched < 1 {
		watched = len(paths) // it is run by hand
	}
	self, _ := os.Hostname()
	wait, err := disk.Send(paths, watched, node, message, self)
	if err != nil {
		return err
	}
	// From now on it either reads the message, or cannot read and is reset by its watchdog. That may take longer than a device says which was made anew.
	own, _ := time.ParseDuration(set[command.DiskWaitParameter])
	wait = max(wait, own)
	time.Sleep(wait + wait/200)
	return nil
}
