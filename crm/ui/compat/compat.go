// Package compat answers under the names of Pacemaker's tools (crm_simulate, crm_mon, crm_attribute, ...),
// with their options, output and exit codes, so that agents, scripts and administrators find what they know.
package compat

import (
	"io"
	"os"
	"path/filepath"

	"golang.org/x/term"

	"github.com/quorate/quorate/crm/base/plain"
)

// IO is where a tool reads and writes.
type IO struct {
	In       io.Reader
	Out, Err io.Writer

	verbose bool // --verbose was given
}

// tool is one compatibility tool: it gets the arguments without its name and returns the exit code.
type tool func(io IO, args []string) int

var tools = map[string]tool{
	"attrd_updater":        attrdUpdater,
	"corosync-cfgtool":     cfgTool,
	"corosync-cmapctl":     cmapctl,
	"corosync-quorumtool":  quorumTool,
	"ha_logger":            haLogger,
	"cibadmin":             cibAdmin,
	"crm_attribute":        crmAttribute,
	"crm_diff":             crmDiff,
	"crm_error":            crmError,
	"crm_failcount":        crmFailcount,
	"crm_master":           crmMaster,
	"crm_mon":              crmMon,
	"crm_node":             crmNode,
	"crm_report":           crmReport,
	"crm_resource":         crmResource,
	"crm_rule":             crmRule,
	"crm_shadow":           crmShadow,
	"crm_simulate":         Simulate,
	"crm_standby":          crmStandby,
	"crm_ticket":           crmTicket,
	"crm_verify":           crmVerify,
	"crmadmin":             crmadmin,
	"fence_disk":           fenceDisk,
	"iso8601":              isoDates,
	"pacemaker-based":      daemonMetadata("pacemaker-based", ""),
	"pacemaker-controld":   daemonMetadata("pacemaker-controld", ""),
	"pacemaker-fenced":     daemonMetadata("pacemaker-fenced", "fencing"),
	"pacemaker-schedulerd": daemonMetadata("pacemaker-schedulerd", "cluster"),
	"pacemakerd":           pacemakerd,
	"stonith_admin":        stonithAdmin,
}

// Lookup returns the tool that goes by the base name of argv0.
func Lookup(argv0 string) (func(io IO, args []string) int, bool) {
	name := filepath.Base(argv0)
	t, ok := tools[name]
	if !ok || name == "crm_mon" { // it draws on the terminal, and escapes its lines itself
		return t, ok
	}
	return func(stdio IO, args []string) int {
		stdio.Out, stdio.Err = guarded(stdio.Out), guarded(stdio.Err)
		return t(stdio, args)
	}, true
}

// guarded keeps what users have written from acting on a terminal. Agents and scripts get it as it is.
func guarded(w io.Writer) io.Writer {
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return plain.Writer{To: w}
	}
	return w
}

// Names lists the names of all tools.
func Names() []string {
	var names []string
	for name := range tools {
		names = append(names, name)
	}
	return names
}
