package booth

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
)

// ConfigDir is where booth has its configurations.
const ConfigDir = "/etc/booth"

// maxConfig bounds the size of a configuration. booth's are a few lines for each ticket.
const maxConfig = 1 << 20

// WithMode adds the mode of the ticket to the changes of one of booth's calls of crm_ticket, and leaves others as they are.
//
// booth grants a manual ticket with an expiry that means nothing and has usually passed. Its call looks like that of a
// hung boothd with a lease that has run out, so only its configuration in dir tells the two apart.
func WithMode(dir, ticket string, changes []cib.Attr) []cib.Attr {
	call := cib.TicketState{}
	for _, a := range changes {
		call.Set(a.Name, a.Value)
	}
	if !call.OfBooth() {
		return changes
	}
	entries, _ := os.ReadDir(dir) // a ticket whose mode is not found counts as a lease, which is the safe side
	var modes []string
	for _, e := range entries {
		name, isConfig := strings.CutSuffix(e.Name(), ".conf")
		if wanted := call.Get("booth-cfg-name"); !isConfig || wanted != "" && wanted != name { // older releases name none
			continue
		}
		if mode, found := modeOf(readConfig(filepath.Join(dir, e.Name())), ticket); found {
			modes = append(modes, mode)
		}
	}
	if len(modes) == 0 {
		return changes
	}
	mode := cib.Attr{Name: cib.TicketMode}
	if !slices.ContainsFunc(modes, func(m string) bool { return !strings.EqualFold(m, cib.TicketManual) }) {
		mode.Value = cib.TicketManual
	}
	return append(slices.Clone(changes), mode)
}

// readConfig returns the text of a file, or nothing if it cannot be read whole.
func readConfig(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()
	text, err := bounded.ReadAll(f, maxConfig)
	if err != nil {
		return ""
	}
	return string(text)
}

// modeOf finds the mode of a ticket in a configuration of the form that boothd(8) describes. It is empty if none is set.
func modeOf(config, ticket string) (mode string, found bool) {
	stanza := ""
	for line := range strings.Lines(config) {
		key, value, _ := strings.Cut(line, "=")
		if quoted, is := strings.CutPrefix(strings.TrimSpace(value), `"`); is {
			value, _, _ = strings.Cut(quoted, `"`)
		} else {
			value, _, _ = strings.Cut(value, "#")
			value = strings.TrimSpace(value)
		}
		switch key = strings.TrimSpace(key); {
		case key == "ticket":
			stanza, found = value, found || value == ticket
		case key == "mode" && (stanza == ticket || stanza == "__defaults__" && !found):
			mode = value
		}
	}
	return mode, found
}
