package lab

import "testing"

func TestCheckConstraints(t *testing.T) {
	t.Parallel()
	up := func(resource, node string) Record { return Record{Kind: KindUp, Resource: resource, Node: node} }
	down := func(resource string) Record { return Record{Kind: KindDown, Resource: resource, Node: "n1"} }
	for _, c := range []struct {
		name    string
		records []Record
		want    int
	}{
		{"in order", []Record{up("t1", "n1"), up("t2", "n1"), down("t2"), down("t1")}, 0},
		{"started early", []Record{up("t2", "n1"), up("t1", "n1")}, 1},
		{"apart", []Record{up("t1", "n1"), up("t2", "n2")}, 1},
		{"stopped early", []Record{up("t1", "n1"), up("t2", "n1"), down("t1")}, 1},
	} {
		if got := checkConstraints(&Evidence{Records: c.records}); len(got) != c.want {
			t.Errorf("%s: checkConstraints() = %v, want %d", c.name, got, c.want)
		}
	}
}

// A leader that is lost before the first answer makes a pause, too.
func TestLongestGap(t *testing.T) {
	t.Parallel()
	ops := []ClientOp{{Write: true, Call: 10, Return: 20, Outcome: OutcomeUnknown}, {Write: true, Call: 90, Return: 100}, {Write: true, Call: 100, Return: 105}}
	if got := longestGap(ops); got != 90 {
		t.Errorf("longestGap() = %d, want 90", got)
	}
}
