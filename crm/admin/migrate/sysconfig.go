package migrate

import (
	"errors"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
)

// variables are those of a file in /etc/sysconfig, or in Debian's /etc/default.
type variables map[string]string

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// parseVariables reads a file as systemd reads an EnvironmentFile: the last value counts, and other lines are passed over.
func parseVariables(text string) variables {
	v := variables{}
	text = strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\r\n", "\n")
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		name, value, found := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if len(value) >= 2 && value[0] == value[len(value)-1] && (value[0] == '"' || value[0] == '\'') {
			value = value[1 : len(value)-1]
		}
		if found && variableName.MatchString(name) {
			v[name] = value
		}
	}
	return v
}

// readVariables reads the file of a program on this machine. Without one the program has its defaults.
func readVariables(program string) (variables, error) {
	for _, dir := range []string{"/etc/default/", "/etc/sysconfig/"} {
		if text, err := bounded.ReadFile(dir+program, maxScript); !errors.Is(err, fs.ErrNotExist) {
			return parseVariables(string(text)), err
		}
	}
	return variables{}, nil
}

func (v variables) names() []string { return slices.Sorted(maps.Keys(v)) }

// isOn reports whether a value is a true boolean. An empty one is not.
func isOn(value string) bool { return value != "" && cib.IsTrue(value) }

// difference is a variable that matters unless it has its usual value.
type difference struct {
	name         string
	matters      func(value string) bool
	text, remedy string
}

func otherThan(usual ...string) func(string) bool {
	return func(value string) bool { return value != "" && !slices.Contains(usual, strings.ToLower(value)) }
}

// differences reports those of the variables that matter, and returns the names of all others.
func (f *Findings) differences(where string, v variables, list []difference) (rest []string) {
	for _, name := range v.names() {
		if at := slices.IndexFunc(list, func(d difference) bool { return d.name == name && d.matters(v[name]) }); at >= 0 {
			f.add(Differs, where, list[at].remedy, "%s=%s has no equal: %s", name, v[name], list[at].text)
		} else {
			rest = append(rest, name)
		}
	}
	return rest
}

// usualValue is what is said of the variables of differences that do not matter.
const usualValue = "Quorate does the same without it"

var pacemakerDifferences = []difference{
	{"PCMK_node_start_state", otherThan("default"), "a node joins as it was, in standby or not", "to keep a node out after a boot: crm cluster disable, after the move"},
	{"PCMK_node_action_limit", otherThan("0"), "the limit is the same on all nodes", "set the cluster property node-action-limit"},
	{"LRMD_MAX_CHILDREN", otherThan("0"), "the limit is the same on all nodes", "set the cluster property node-action-limit"},
	{"PCMK_fail_fast", isOn, "a daemon that has crashed is started again, and adopts the services", ""},
	{"PCMK_panic_action", otherThan("reboot", "sync-reboot"), "a node that fences itself reboots", ""},
}

// pacemakerKeys are the variables that the file of Pacemaker 2.1 and 3.0 describes.
var pacemakerKeys = []keyGroup{
	{keys: "PCMK_node_start_state PCMK_node_action_limit LRMD_MAX_CHILDREN PCMK_fail_fast PCMK_panic_action", kind: Unneeded, text: usualValue},
	{keys: "PCMK_log* PCMK_debug* PCMK_stderr PCMK_trace_* PCMK_blackbox HA_log* HA_debug*", kind: Unneeded, text: "quorated logs to the journal, as log-level of quorated.toml says"},
	{keys: "PCMK_remote_* PCMK_authkey_location PCMK_ca_file PCMK_cert_file PCMK_crl_file PCMK_key_file PCMK_tls_priorities PCMK_dh_*",
		kind: Unneeded, text: "remote nodes and clients get certificates from the cluster"},
	{keys: "PCMK_ipc_* PCMK_cluster_type PCMK_schema_directory PCMK_valgrind_enabled PCMK_callgrind_enabled VALGRIND_OPTS G_SLICE G_DEBUG MALLOC_* COROSYNC_*",
		kind: Unneeded, text: "for Pacemaker's own processes"},
}

// forCluster has the names that are not handed to agents as they are. [environment] refuses some of them.
var forCluster = keyGroup{keys: "PCMK_* HA_* OCF_* CRM_* QUORATE_*"}

// pacemakerSettings reports every variable of Pacemaker's file. Its agents inherit those that are not its own, such as a proxy.
// environment is what Quorate's agents get on that node.
func (f *Findings) pacemakerSettings(where string, v, environment variables) {
	rest := slices.DeleteFunc(f.differences(where, v, pacemakerDifferences), func(name string) bool {
		if forCluster.has(name) || slices.ContainsFunc(pacemakerKeys, func(g keyGroup) bool { return g.has(name) }) {
			return false
		}
		if environment[name] == v[name] {
			f.add(Translated, where, "", "%s: agents get the same value from [environment] of quorated.toml", name)
		} else {
			f.add(Blocks, where, "put it under [environment] in "+settingsFile+", or remove it", "Pacemaker's agents get %s from its file in /etc/sysconfig or /etc/default, and Quorate's would not", name)
		}
		return true
	})
	f.account("sysconfig/pacemaker", rest, pacemakerKeys)
}
