package simtest

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
)

// TestRemovedWhileNobodyListens: a resource is removed from the configuration, and the node process that would be told to stop it dies
// before that. The next one tells what it finds, and the resource is stopped.
func TestRemovedWhileNobodyListens(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		const name = "solo"
		m := w.machineByName(w.ledger.holders(name)[0])
		var was cib.Object
		removed := false
		w.operator.do("removal of "+name, func(s *command.State) *command.Entry {
			obj, ok := cib.FindObject(&s.Document.Config, cib.KindResource, name)
			if !ok {
				return nil
			}
			was = obj.Clone()
			return config(s, cib.Change{Kind: cib.KindResource, ID: name})
		}, func(*process, node.Reply) {
			removed = m.services[name].active
			m.kill(true)
			m.restart(20 * time.Millisecond)
		})
		w.run(w.now + 15*time.Second)
		w.want(removed, "%s is not removed, or was stopped before the process of %s died", name, m.name)
		w.want(!m.services[name].active, "%s runs on on %s, known to nobody", name, m.name)
		w.operator.do("return of "+name, func(s *command.State) *command.Entry {
			return config(s, cib.Change{Kind: cib.KindResource, ID: name, Object: &was})
		}, nil)
		w.run(w.now + 5*time.Second)
	})
}
