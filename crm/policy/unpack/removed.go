package unpack

import "github.com/quorate/quorate/crm/cib"

// removedOperations are the operations that the history of a removed resource says it had (docs/policy/actions.md 9.5).
func removedOperations(h *cib.ResourceHistory) (list []cib.Operation) {
	for _, name := range cib.RemovedOperations {
		op := cib.Operation{ID: h.ID + "-" + name, Name: name, Interval: "0"}
		for _, option := range cib.RemovedOptions {
			for _, a := range h.Extra {
				if a.Name == cib.RemovedOption(name, option) {
					op.Extra = append(op.Extra, cib.Attr{Name: option, Value: a.Value})
				}
			}
		}
		if len(op.Extra) > 0 {
			list = append(list, op)
		}
	}
	return list
}
