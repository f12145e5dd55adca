package remote

import (
	"testing"
	"time"
)

// A node that ends before it is released counts as lost, and is fenced. That holds also if it was never given an operation.
func TestNode_WaitsForItsRelease(t *testing.T) {
	n, err := NewNode(Hello{Incarnation: 1})
	if err != nil {
		t.Fatal(err)
	}
	n.Adopt(1, nil, false)
	n.Opened(1)
	n.Received(1, time.Time{}, 1, &ToNode{HeartbeatMS: 375})
	n.Leave()
	if n.Ready(2, time.Time{}).Left {
		t.Error("it has left while a member holds its connection")
	}
	n.Received(3, time.Time{}, 1, &ToNode{Released: true})
	if !n.Ready(3, time.Time{}).Left {
		t.Error("it stays after its release")
	}
}
