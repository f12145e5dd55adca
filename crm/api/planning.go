package api

// Definition is a whole configuration as text.
type Definition struct {
	Text string `json:"text"`
	Form string `json:"form,omitempty"` // toml (the default), xml or crm
}

// Plan is what applying a definition would do.
type Plan struct {
	ID          string         `json:"id"`      // equal plans have equal ids; "" = there is nothing to change
	Changes     []string       `json:"changes"` // the difference in words
	Actions     []string       `json:"actions"` // what the cluster would do, in its order
	Interrupted []Interruption `json:"interrupted"`
	Risks       []string       `json:"risks"`            // that the change brings, with its errors
	Standing    []string       `json:"standing"`         // risks that are there already
	Errors      []string       `json:"errors,omitempty"` // for which it is refused, unless it is forced
}

// Interruption is a service that is down for a while.
type Interruption struct {
	Resource string `json:"resource"`
	Node     string `json:"node"`
	How      string `json:"how"` // such as "moves to beta"
	// Milliseconds is about how long, with all that it waits for; -1 = it does not come back, or migrates live.
	Milliseconds int64 `json:"milliseconds"`
	// Recorded says that this is what the operations took before; otherwise it is the worst.
	Recorded bool `json:"recorded"`
	// Worst is how long it is down if each operation succeeds just before its timeout.
	Worst int64 `json:"worst_milliseconds,omitempty"`
	// Usual is what the steps took before whose times are on record.
	Usual int64 `json:"usual_milliseconds,omitempty"`
	// Unrecorded names the other steps, such as "demote, stop".
	Unrecorded string `json:"unrecorded,omitempty"`
}

// ApplyRequest makes a definition the configuration.
type ApplyRequest struct {
	Text   string `json:"text"`
	Form   string `json:"form,omitempty"`   // toml (the default), xml or crm
	Plan   string `json:"plan,omitempty"`   // id of the plan that was seen: it is refused if the plan is another one by now
	Force  bool   `json:"force,omitempty"`  // as crm -F: despite the errors of its plan, and over what others have changed meanwhile
	Reason string `json:"reason,omitempty"` // for the record
}

// ApplyReply says what was applied.
type ApplyReply struct {
	Index uint64 `json:"index"` // of the change; events after it tell what comes of it
	Plan  Plan   `json:"plan"`
}

// Explanation says why a resource is where it is.
type Explanation struct {
	Instances []Explained `json:"instances"`
	Failures  []string    `json:"failures,omitempty"` // of its operations, in words
	Waiting   []string    `json:"waiting,omitempty"`  // what the cluster wants and has not begun yet
}

// Explained is one primitive: a resource, a member of a group, or an instance of a clone.
type Explained struct {
	Resource string   `json:"resource"`
	Active   []string `json:"active"`            // nodes where it is active now
	Wanted   string   `json:"wanted"`            // node that was chosen; "" = none
	Role     string   `json:"role,omitempty"`    // role that was chosen
	Why      []string `json:"why"`               // sentences
	Actions  []string `json:"actions,omitempty"` // what will be done, in order
	Blocked  []string `json:"blocked,omitempty"` // what should be done and cannot, with the reason
}
