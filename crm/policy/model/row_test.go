package model

import (
	"slices"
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

// Rows that get their probes abreast are the same as if each had got its own.
func TestAbreast_AsOneByOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		order := rapid.Permutation([]int{0, 1, 2, 3, 4, 5, 6}).Draw(t, "nodes")
		between := rapid.SliceOfN(rapid.IntRange(0, 1), len(order), len(order)).Draw(t, "actions between")
		probes := func(together bool) (list [][2]int32) {
			c := &Cluster{}
			var a Abreast
			for range 3 {
				w := c.NewRow(&Resource{}, "r_monitor_0", "monitor")
				if w.Add(&Node{Index: 7}); !a.Join(w) || a.Join(w) {
					t.Fatal("a row must join once")
				}
			}
			for i, node := range order {
				c.store.count += between[i]
				if together {
					a.Add(&Node{Index: node})
					continue
				}
				for _, w := range c.Rows() {
					w.Add(&Node{Index: node})
				}
			}
			if together {
				a.End()
			}
			for _, w := range c.Rows() {
				for i := range w.Len() {
					node, number := w.at(i)
					list = append(list, [2]int32{node, number})
				}
			}
			return list
		}
		if got, want := probes(true), probes(false); !slices.Equal(got, want) {
			t.Fatalf("nodes and numbers = %v, want %v", got, want)
		}
	})
}
