package compat

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// resultCodes are the return codes that Pacemaker's library has beside those of the system. They are numbered from -1001
// downwards; older is the number that a code had before, where it had one.
var resultCodes = []struct {
	older      int
	name, text string
}{
	{201, "error", "Error"},
	{217, "unknown_format", "Unknown output format"},
	{216, "bad_nvpair", "Bad name/value pair given"},
	{215, "already", "Already in requested state"},
	{214, "node_unknown", "Node not found"},
	{213, "multiple", "Resource active on multiple nodes"},
	{212, "cib_corrupt", "Could not parse on-disk configuration"},
	{210, "cib_save", "Could not save new configuration to disk"},
	{209, "cib_backup", "Could not archive previous configuration"},
	{208, "cib_modified", "On-disk configuration was manually modified"},
	{207, "diff_resync", "Application of update diff failed, requesting full refresh"},
	{206, "diff_failed", "Application of update diff failed"},
	{205, "old_data", "Update was older than existing configuration"},
	{204, "transform_failed", "Schema transform failed"},
	{0, "schema_unchanged", "Schema is already the latest available"},
	{203, "schema_validation", "Update does not conform to the configured schema"},
	{202, "no_quorum", "Operation requires quorum"},
	{0, "ipc_unauthorized", "IPC server is blocked by unauthorized process"},
	{0, "ipc_unresponsive", "IPC server is unresponsive"},
	{0, "ipc_pid_only", "IPC server process is active but not accepting connections"},
	{0, "op_unsatisfied", "Not applicable under current conditions"},
	{0, "undetermined", "Result undetermined"},
	{0, "before_range", "Result occurs before given range"},
	{0, "within_range", "Result occurs within given range"},
	{0, "after_range", "Result occurs after given range"},
	{0, "no_output", "Output message produced no output"},
	{0, "no_input", "Input file not available"},
	{0, "underflow", "Value too small to be stored in data type"},
	{0, "dot_error", "Error writing dot(1) file"},
	{0, "graph_error", "Error writing graph file"},
	{0, "invalid_transition", "Cluster simulation produced invalid transition"},
	{0, "unpack_error", "Unable to parse CIB XML"},
	{0, "duplicate_id", "Two or more XML elements have the same ID"},
}

// otherErrnoNames has the name that Pacemaker's tool gives an error of the system that has two.
var otherErrnoNames = map[syscall.Errno]string{syscall.EDEADLK: "EDEADLOCK", syscall.EOPNOTSUPP: "EOPNOTSUPP"}

// returnCodes lists the codes of the system and of the library, the latter with their present or their older numbers.
func returnCodes(present bool) []namedCode {
	list := []namedCode{{0, "pcmk_rc_ok", "OK"}}
	for n := 1; n < 134; n++ {
		if name := cmp.Or(otherErrnoNames[syscall.Errno(n)], unix.ErrnoName(syscall.Errno(n))); name != "" {
			text := syscall.Errno(n).Error()
			list = append(list, namedCode{n, name, strings.ToUpper(text[:1]) + text[1:]})
		}
	}
	for i, c := range resultCodes {
		switch {
		case present:
			list = append(list, namedCode{-1001 - i, "pcmk_rc_" + c.name, c.text})
		case c.older != 0:
			list = append(list, namedCode{c.older, "pcmk_err_" + strings.Replace(c.name, "error", "generic", 1), c.text})
		}
	}
	slices.SortFunc(list, func(a, b namedCode) int { return a.code - b.code })
	return list
}

// crmError is crm_error: what a code means. Negative codes come after "--".
func crmError(stdio IO, args []string) int {
	var o output
	var names, all, exits, results bool
	options := []option{
		{short: 'n', long: "name", help: "show the code's name too", set: flag(&names)},
		{short: 'l', long: "list", help: "show all codes", set: flag(&all)},
		{short: 'X', long: "exit", help: "an exit code of a tool or an agent", set: func(string) error { exits, results = true, false; return nil }},
		{short: 'r', long: "rc", help: "a return code of a function", set: func(string) error { exits, results = false, true; return nil }},
	}
	return o.serve(&frame{"crm_error", "explain a code of the tools", stdio}, args, options, func(rest []string) error {
		table := exitCodes
		if !exits {
			table = returnCodes(results)
		}
		if all || len(rest) == 0 {
			for _, c := range table {
				o.code(c, names, true)
			}
			return nil
		}
		for _, text := range rest {
			n, err := strconv.Atoi(text)
			if err != nil {
				return coded(exitUsage, "%q is not a number", text)
			}
			o.code(describeCode(table, n, exits, results), names, o.f.io.verbose)
		}
		return nil
	})
}

// describeCode returns a code of the table, or what is said of one that it does not have.
func describeCode(table []namedCode, n int, exits, results bool) namedCode {
	key := n
	if !exits && !results {
		key = max(n, -n) // older functions return errors as negative numbers
	}
	c, known := findCode(table, key)
	c.code = n
	switch {
	case known:
	case exits:
		c.name, c.text = "CRM_EX_UNKNOWN", exitText(n)
	case key < 0:
		c.name, c.text = "Unknown", "Error"
	default:
		c.name, c.text = "Unknown", "Unknown error "+strconv.Itoa(key)
	}
	return c
}

func (o *output) code(c namedCode, name, number bool) {
	switch {
	case o.xml != nil && name:
		o.xml.Empty("result-code", "code", strconv.Itoa(c.code), "name", c.name, "description", c.text)
	case o.xml != nil:
		o.xml.Empty("result-code", "code", strconv.Itoa(c.code), "description", c.text)
	case number && name:
		o.printf("%5d: %-26s  %s\n", c.code, c.name, c.text)
	case number:
		o.printf("%5d: %s\n", c.code, c.text)
	case name:
		o.printf("%s - %s\n", c.name, c.text)
	default:
		o.printf("%s\n", c.text)
	}
}
