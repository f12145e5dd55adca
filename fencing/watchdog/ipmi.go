package watchdog

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// The driver ipmi_watchdog (Documentation/driver-api/ipmi.rst) does not use the kernel's watchdog core. It reports no options although it
// takes a timeout and has the magic close, and it has no entry in /sys/class/watchdog. Its settings are parameters of its module.
const (
	ipmiIdentity = "IPMI"
	ipmiOptions  = unix.WDIOF_SETTIMEOUT | unix.WDIOF_MAGICCLOSE
)

// IPMI reads a parameter of the driver ipmi_watchdog below sysfs, such as action or nowayout. It returns "" if the driver is not loaded.
func IPMI(sysfs, parameter string) string {
	text, _ := os.ReadFile(filepath.Join(sysfs, "module/ipmi_watchdog/parameters", parameter)) // without the file nothing is known
	return strings.TrimSpace(string(text))
}

// prepareIPMI checks that the BMC is going to reset the machine, and switches the pre-timeout off. The driver would pass one that is
// longer than the new timeout on to the BMC, and does not report when that refuses the pair.
func (d *kernel) prepareIPMI(fd int) error {
	if action := d.driver.ipmiAction(); action == "none" {
		return fmt.Errorf("its action is %q, so it resets nothing: load ipmi_watchdog with action=reset", action)
	}
	if err := d.driver.set(fd, unix.WDIOC_SETPRETIMEOUT, 0); err != nil {
		return fmt.Errorf("its BMC does not answer: %w", err)
	}
	return nil
}
