package api

// SecretCheck says whether a node can resolve a reference of the configuration.
type SecretCheck struct {
	Reference string `json:"reference"`
	Node      string `json:"node"`
	Error     string `json:"error,omitempty"` // why not; "" = it can
}
