package health

import "slices"

// Readiness says whether a node could be fenced right now, by the same check as the verdict.
type Readiness struct {
	Node  string `json:"node"`
	Ready bool   `json:"ready"`
	// By names the devices that could do it, "watchdog", and the stop of a launcher.
	By []string `json:"by,omitempty"`
}

// Readiness lists the nodes with what could fence each. It is empty while fencing is off, and for a file.
func (o *Outlook) Readiness() (list []Readiness) {
	for _, n := range o.fenceCheck().Nodes {
		r := Readiness{Node: n.Node, By: slices.Concat(n.By, n.Asked)}
		if n.Watchdog > 0 {
			r.By = append(r.By, "watchdog")
		}
		if n.Launcher != "" {
			r.By = append(r.By, "stop of "+n.Launcher)
		}
		r.Ready = len(r.By) > 0
		list = append(list, r)
	}
	return list
}
