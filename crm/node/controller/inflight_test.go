package controller

import "testing"

// An operation of a live migration ends while a decision is made that has the resource elsewhere, and so stops it on both nodes. The
// migration is brought to its end, and then it is decided anew, so that the resource moves while it runs.
func TestLeader_MigrationEndsMeanwhile(t *testing.T) {
	t.Parallel()
	migration := graph(migrate(1, "vm", "n1", "n2"), op(2, "vm_from_0 n2", 0), op(3, "vm_stop_0 n1", 1))
	migration.Synapses[1].Action.Task, migration.Synapses[1].Action.Key = "migrate_from", "vm_migrate_from_0"
	for _, tt := range []struct {
		ends  string
		after []string // what is left of the migration
	}{
		{"vm_migrate_from_0", []string{"vm_stop_0 n1"}},
		{"vm_stop_0", nil},
	} {
		t.Run(tt.ends, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "n1", "n2", "n3")
			b.graph = migration
			b.expect("migration", b.settle(), "vm_migrate_to_0 n1")
			b.finish("vm_migrate_to_0", 0)
			b.expect("migration", b.settle(), "vm_migrate_from_0 n2")
			if tt.ends == "vm_stop_0" {
				b.finish("vm_migrate_from_0", 0)
				b.expect("migration", b.settle(), "vm_stop_0 n1")
			}
			b.graph = graph(op(1, "vm_stop_0 n1"), op(2, "vm_stop_0 n2"), op(3, "vm_start_0 n3", 0, 1))
			b.change()
			b.ask()
			b.finish(tt.ends, 0)
			b.answer()
			b.graph = graph(migrate(1, "vm", "n2", "n3"))
			got := b.settle()
			if tt.after != nil {
				b.expect("left of the migration", got, tt.after...)
				b.finish("vm_stop_0", 0)
				b.expect("at its end", b.settle())
				got = b.settle()
			}
			b.expect("decided anew", got, "vm_migrate_to_0 n2")
		})
	}
}
