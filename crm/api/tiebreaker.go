package api

import "github.com/quorate/quorate/membership/tiebreak"

// TieBreaker is the state of the third vote of two nodes.
type TieBreaker struct {
	Kind  string           `json:"kind"`            // arbiter, s3 or disk; none if the cluster has no tie-breaker
	Where string           `json:"where,omitempty"` // its address, or its disks
	Used  bool             `json:"used"`            // it counts only while the cluster has exactly two voters
	Nodes []TieBreakerNode `json:"nodes,omitempty"`
}

// TieBreakerNode says whether a member reaches the tie-breaker.
type TieBreakerNode struct {
	Node    string `json:"node"`
	Reach   string `json:"reach"` // ok, degraded (a minority of the disks fails), unreachable, unknown (not reported yet) or offline
	Problem string `json:"problem,omitempty"`
}

// TieBreakerSettings say where a tie-breaker is.
type TieBreakerSettings struct {
	Kind    tiebreak.Kind `json:"kind"`              // arbiter, s3 or disk; none removes the tie-breaker
	Address string        `json:"address,omitempty"` // HOST:PORT of an arbiter, or https://HOST/BUCKET[/PREFIX]
	Secret  string        `json:"secret,omitempty"`  // ref:store:NAME of the arbiter's token, or of the bucket's ACCESS_KEY:SECRET_KEY
	Region  string        `json:"region,omitempty"`  // of a bucket; us-east-1 by default
	CA      string        `json:"ca,omitempty"`      // the authorities of a bucket's server as PEM; those of the machine by default
	Disks   []string      `json:"disks,omitempty"`   // one to three paths
}

// TieBreakerTest says from where the tie-breaker has passed its test.
type TieBreakerTest struct {
	Nodes []string `json:"nodes"`
}
