package model

import (
	"testing"

	"pgregory.net/rapid"
)

// A row gives back the nodes and numbers that were added, however regular they are.
func TestRow_KeepsItsProbes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &Cluster{}
		for i := range 12 {
			c.Nodes = append(c.Nodes, &Node{Index: i})
		}
		order := c.Nodes
		if rapid.Bool().Draw(t, "shuffled") {
			order = rapid.Permutation(c.Nodes).Draw(t, "order")
		}
		w, left := c.NewRow(&Resource{}, "r_monitor_0", "monitor"), order[0]
		var numbers []int
		for _, n := range order[1:] {
			c.store.count += rapid.IntRange(0, 1).Draw(t, "actions between")
			w.Add(n)
			numbers = append(numbers, c.store.count)
		}
		if w.Len() != len(numbers) || w.On(left) {
			t.Fatalf("%d probes, want %d; on the node left out: %v", w.Len(), len(numbers), w.On(left))
		}
		for i, n := range order[1:] {
			if w.Node(i) != n || w.Number(i) != numbers[i] || !w.On(n) {
				t.Fatalf("probe %d is number %d on node %d, want %d on %d", i, w.Number(i), w.Node(i).Index, numbers[i], n.Index)
			}
		}
	})
}
