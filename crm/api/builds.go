package api

// Build says what the programs of a node are made of: the daemon that runs, and crm and quorate-web as they are installed.
type Build struct {
	Node    string   `json:"node"`
	Version string   `json:"version"`
	Go      string   `json:"go"`
	Modules []string `json:"modules"` // PATH@VERSION; the standard library is stdlib@go1.26.8
}
