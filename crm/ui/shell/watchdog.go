package shell

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing/watchdog"
)

func (s *Shell) cmdWatchdog(c *call) error {
	if !slices.Equal(c.args, []string{"test"}) {
		return c.usage("want test")
	}
	own := kernelWatchdogs("/sys")
	if !c.json {
		s.printf("%s\n", strings.Join(own, "\n"))
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	if c.json {
		v := watchdogView{Machine: own, Nodes: []nodeWatchdog{}}
		for i := range st.Members {
			if m := &st.Members[i]; !m.Removed {
				g := command.GuardOf(st, m.Name)
				v.Nodes = append(v.Nodes, nodeWatchdog{Node: m.Name, Armed: g.Within > 0, Milliseconds: g.Within.Milliseconds(), Relied: command.WatchdogWait(st, m.Name) > 0})
			}
		}
		return s.printJSON(v)
	}
	s.printf("%s", watchdogText(st))
	return nil
}

// kernelWatchdogs says what the kernel tells of the watchdogs of this machine. To open one would arm it.
func kernelWatchdogs(sysfs string) (lines []string) {
	const unstoppable = ", which cannot be stopped once it is armed (nowayout): after \"crm cluster stop\" the machine is reset, too"
	if action := watchdog.IPMI(sysfs, "action"); action != "" {
		line := "This machine has the driver ipmi_watchdog with action=" + action + ", as /dev/watchdog if it was loaded first"
		if watchdog.IPMI(sysfs, "nowayout") == "Y" {
			line += unstoppable
		}
		lines = append(lines, line)
	}
	list, _ := filepath.Glob(filepath.Join(sysfs, "class/watchdog/watchdog*"))
	for _, path := range list {
		read := func(name string) string {
			text, _ := os.ReadFile(filepath.Join(path, name))
			return strings.TrimSpace(string(text))
		}
		line := fmt.Sprintf("This machine has /dev/%s: %s", filepath.Base(path), read("identity"))
		if read("state") == "active" {
			line += ", armed"
		}
		if read("nowayout") == "1" {
			line += unstoppable
		}
		lines = append(lines, line)
	}
	if len(lines) == 0 {
		lines = []string{"This machine lists no watchdog of the kernel: load its driver, or softdog; without one, device = \"software\" has the daemon reset it, unless the kernel hangs"}
	}
	return lines
}

// watchdogText says what would happen if a node were lost now.
func watchdogText(st *command.State) string {
	var b strings.Builder
	limit, relied := command.WatchdogTimeout(st.Document)
	armed := 0
	for i := range st.Members {
		m := &st.Members[i]
		if m.Removed {
			continue
		}
		own, ok := command.Watchdog(st, m.Name)
		switch {
		case command.GuardOf(st, m.Name).Disk:
			without := "the disk and the cluster"
			if command.FewMembers(st) && st.Feature < command.Level5 {
				without = "the disk"
			}
			fmt.Fprintf(&b, "Node %s watches the shared disk: it would end at a message there, and reset itself on losing %s\n", m.Name, without)
			continue
		case ok && command.FewMembers(st) && !st.Agreement.Watchdogs:
			fmt.Fprintf(&b, "Node %s would reset itself within %v if it hung; with fewer than three nodes waiting proves nothing: that takes a witness, a shared disk, a fence device, or a tie-breaker with fencing-watchdog-timeout=-1\n", m.Name, own)
			continue
		case !ok:
			fmt.Fprintf(&b, "Node %s has reported no armed watchdog: if it were lost, nothing would reset it, and waiting would prove nothing\n", m.Name)
			continue
		case !relied:
			fmt.Fprintf(&b, "Node %s would reset itself within %v of losing the cluster\n", m.Name, own)
		case limit > 0 && own > limit:
			fmt.Fprintf(&b, "Node %s would reset itself within %v of losing the cluster; fencing-watchdog-timeout is %v, which is SHORTER, so that its services would not start elsewhere: set it to at least %v\n", m.Name, own, limit, own)
		default:
			fmt.Fprintf(&b, "Node %s would reset itself within %v of losing the cluster, and its services would start elsewhere after %v\n", m.Name, own, max(limit, own))
		}
		armed++
	}
	if !relied && armed > 0 {
		b.WriteString("The others do not rely on that: crm configure property fencing-watchdog-timeout=-1 lets them wait as long as each node says\n")
	}
	return b.String()
}
