package compat

import (
	"strings"
	"testing"
	"time"
)

// TestQuorumTool: the form that scripts cut up: names before a colon, then a value; the table of members by columns.
func TestQuorumTool(t *testing.T) {
	q := votes{self: 2, term: 7, expected: 3, quorate: true, members: []voteMember{{id: 1, votes: 1, name: "n1", address: "10.0.0.1"}, {id: 2, votes: 1, name: "n2", local: true}, {id: 4, name: "n4"}}}
	want := `Quorum information
------------------
Date:             Sun Sep 13 12:26:40 2020
Quorum provider:  corosync_votequorum
Nodes:            3
Node ID:          2
Ring ID:          1.7
Quorate:          Yes

Votequorum information
----------------------
Expected votes:   3
Highest expected: 3
Total votes:      2
Quorum:           2  
Flags:            Quorate 

`
	if got := q.text(time.Unix(1600000000, 0).UTC(), false); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	want = `Membership information
----------------------
    Nodeid      Votes Name
         1          1 10.0.0.1
         2          1 n2 (local)
         4          0 n4
`
	parsable := q
	parsable.device = true
	if got := parsable.table(false, false); !strings.Contains(got, "Votes    Qdevice Name\n") || !strings.Contains(got, "1         NR ") {
		t.Errorf("-p:\n%s", got)
	}
	if got := q.table(true, false); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
