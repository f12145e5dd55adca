package api

// Notice is something that whoever looks at the cluster should know: what is wrong, what the cluster does about it, and
// what is left to do.
type Notice struct {
	Level    string `json:"level"`              // act: it does not get on by itself; wait: the cluster is at it; look: it has coped
	Severity string `json:"severity,omitempty"` // critical, recovering, warning or info
	What     string `json:"what"`
	Does     string `json:"does,omitempty"` // what the cluster does
	Do       string `json:"do,omitempty"`   // what a person should do

	Resource string `json:"resource,omitempty"` // that it is about
	Node     string `json:"node,omitempty"`
	Offer    string `json:"offer,omitempty"` // a way out to be offered with it: clearstate of the node
}

// Verdict says whether everything runs that should, and whether the cluster would survive the loss of each node right now.
type Verdict struct {
	Health  string   `json:"health"`  // healthy, or the gravest severity of a notice: warning, recovering, critical
	Notices []Notice `json:"notices"` // the most urgent first
	Down    []string `json:"down"`    // services that should run and do not
}

// Values of Verdict.Health and of Notice.Severity.
const (
	Healthy    = "healthy"
	Info       = "info"
	Warning    = "warning"
	Recovering = "recovering"
	Critical   = "critical"
)
