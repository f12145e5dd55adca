package health

import (
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/status"
)

// Report is the status of a cluster for programs: what "crm status --output json" prints, and what the page shows.
type Report struct {
	Health    string         `json:"health"`         // the verdict
	Down      []string       `json:"down,omitempty"` // services that should run and do not
	Cluster   string         `json:"cluster,omitempty"`
	Leader    string         `json:"leader,omitempty"`
	Quorate   bool           `json:"quorate"`
	Fencing   bool           `json:"fencing_enabled"`
	Troubles  []string       `json:"troubles,omitempty"` // of links and fencing, as the text says them
	Notices   []api.Notice   `json:"notices,omitempty"`  // what is to be known, the most urgent first
	Running   int            `json:"services_running"`
	Services  int            `json:"services"`
	Nodes     []api.Node     `json:"nodes"`
	Resources []api.Resource `json:"resources"`
	Failures  []api.Failure  `json:"failures,omitempty"`
	Pending   []Pending      `json:"pending,omitempty"`
	Tickets   []Ticket       `json:"tickets,omitempty"`

	TieBreaker *api.TieBreaker `json:"tie_breaker,omitempty"`
}

// Pending is an operation that is under way.
type Pending struct {
	Node, Task, Resource string
}

// Report describes the cluster with its verdict. The leader is empty if there is none.
func (o *Outlook) Report(leader string, v *api.Verdict) *Report {
	c := o.Cluster
	r := &Report{Leader: leader, Quorate: o.Quorate, Troubles: o.Troubles(), Health: v.Health, Down: v.Down, Notices: v.Notices, Fencing: c.Options.FencingEnabled,
		Nodes: []api.Node{}, Resources: []api.Resource{}, Failures: status.ViewFailures(c)}
	r.Running, r.Services = RunningServices(c)
	r.Tickets, r.TieBreaker = ticketsOf(c), o.TieBreaker()
	if o.State != nil {
		r.Cluster = o.State.ClusterName()
		for _, p := range o.State.Pending {
			r.Pending = append(r.Pending, Pending{p.Node, p.Task, p.Resource})
		}
	}
	for _, n := range c.Nodes {
		r.Nodes = append(r.Nodes, status.ViewNode(n))
	}
	for _, x := range c.Resources {
		r.Resources = append(r.Resources, status.ViewResource(x))
	}
	return r
}
