package daemon

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/stream"
)

// A member that comes back with a version below the cluster's feature level would apply the log in another way.
func TestCheckHello_Downgraded(t *testing.T) {
	ended := make(chan struct{}) // no loop runs, and the checks behind this one must not wait for it
	close(ended)
	n := &network{d: &instance{loop: &loop{quit: ended, state: &command.State{ClusterID: "x", Feature: command.Level3}}}}
	for runs, admitted := range map[uint32]bool{0: false, command.Level2: false, command.Level3: true, command.Level4: true} {
		err := n.checkHello(stream.Hello{Node: 2, Feature: runs})
		if tooOld := err != nil && strings.Contains(err.Error(), "feature level"); tooOld == admitted {
			t.Errorf("checkHello(level %d) = %v, want admitted %v", runs, err, admitted)
		}
	}
}
