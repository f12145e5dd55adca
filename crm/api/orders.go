package api

// OrderReply answers an order.
type OrderReply struct {
	Index    uint64   `json:"index"`              // of the entry that recorded it: events after it tell what comes of it
	Warnings []string `json:"warnings,omitempty"` // why the order, though recorded, may not do what was meant
	Effects  []string `json:"effects,omitempty"`  // which resources change their places by a move, a ban or a clear
}

// Ticket is a ticket that has a state, or that a constraint names.
type Ticket struct {
	Name        string            `json:"name"`
	Granted     bool              `json:"granted"`
	Standby     bool              `json:"standby"`
	LastGranted int64             `json:"last_granted,omitempty"` // seconds since 1970
	Attributes  map[string]string `json:"attributes,omitempty"`   // further ones, which users have set
	Constraints []string          `json:"constraints,omitempty"`  // ids of those that name it, for who may read the configuration
}
