package controller

import (
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

// loadAttribute is the transient attribute in which a busy node says how many operations it takes at a time.
const loadAttribute = "#load-limit"

// loadSteps gives that number by how many times the load is above load-threshold. It is never 0, so a busy node always gets on.
var loadSteps = [...]struct {
	times      float64
	operations int
}{{2, 1}, {1.5, 2}, {1, 4}}

// loadRelief is the part of a step's load below which the step is left. Each change is a log entry and a decision, so a load that
// hovers at a step must not make any.
const loadRelief = 0.9

// loadThreshold is the property load-threshold as a load per processor; 0 = the load is not looked at.
func loadThreshold(doc *cib.Document, now time.Time) float64 {
	percent, _ := strconv.ParseFloat(strings.TrimSuffix(options.Property(doc, now, "load-threshold"), "%"), 64) // the value was checked
	return percent / 100
}

// LoadReport returns the entry by which a node with that load per processor changes its limit; nil = the limit stays.
func LoadReport(doc *cib.Document, now time.Time, node string, load float64) *command.Entry {
	threshold, has, want := loadThreshold(doc, now), loadLimit(doc, node), 0
	for _, step := range loadSteps {
		from := step.times * threshold
		if has != 0 && has <= step.operations {
			from *= loadRelief
		}
		if threshold > 0 && load > from {
			want = step.operations
			break
		}
	}
	if want == has {
		return nil
	}
	a := command.Attribute{Node: node, Name: loadAttribute, Delete: want == 0}
	if want != 0 {
		a.Value = strconv.Itoa(want)
	}
	return &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Attributes: []command.Attribute{a}}
}

// loadLimit is the limit that a node has reported; 0 = none.
func loadLimit(doc *cib.Document, node string) int {
	st := doc.Status.Node(node)
	if st == nil {
		return 0
	}
	text, _ := cib.Value(st.Attributes, loadAttribute)
	n, _ := strconv.Atoi(text)
	return max(n, 0)
}

// relieves reports whether an operation takes work from its node, or leads up to that. The load holds none of them back.
func relieves(task string) bool {
	return task == cib.OpStop || task == cib.OpDemote || task == cib.OpCancel || task == cib.OpNotify
}
