package verify

import (
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// FenceDevice is a fence device of the document that is not disabled.
type FenceDevice struct {
	ID       string
	Agent    agents.Ref
	Params   map[string]string
	Provides bool     // its meta-attribute provides says that it unfences
	Banned   []string // nodes that a location constraint forbids it
}

// UsableFenceDevices lists the devices that the cluster may use, in the order of the configuration.
func UsableFenceDevices(doc *cib.Document, now time.Time) (list []FenceDevice) {
	reader := options.At(doc, now)
	for _, r := range reader.FenceDevices() {
		if reader.Stopped(r.ID) {
			continue
		}
		d := FenceDevice{ID: r.ID, Agent: agents.Ref{Class: agents.ClassFence, Type: r.Type}, Params: reader.Parameters(r.ID, nil).Values,
			Provides: strings.EqualFold(reader.Meta(r.ID).Text("provides"), "unfencing")}
		for i := range doc.Config.Constraints {
			if c := &doc.Config.Constraints[i]; c.Kind == cib.Location && c.Resource == r.ID && c.Node != "" && c.Score == "-INFINITY" {
				d.Banned = append(d.Banned, c.Node)
			}
		}
		list = append(list, d)
	}
	return list
}
