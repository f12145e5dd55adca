package ops

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

const (
	failCountPrefix   = "fail-count-"
	lastFailurePrefix = "last-failure-"
)

// failCounts returns the attributes that count the failures of resources on a node. A name without a number stands for all
// instances. An operation such as "monitor_10000" restricts them to that one.
func failCounts(doc *cib.Document, node string, names []string, operation string) (list []cib.Attr) {
	for i := range doc.Status.Nodes {
		st := &doc.Status.Nodes[i]
		if !strings.EqualFold(st.Name, node) {
			continue
		}
		for _, set := range st.Attributes {
			for _, p := range set.Pairs {
				rest, ok := strings.CutPrefix(p.Name, failCountPrefix)
				name, op, _ := strings.Cut(rest, "#")
				base, _, _ := strings.Cut(name, ":")
				if ok && (slices.Contains(names, name) || slices.Contains(names, base)) && (operation == "" || op == operation) {
					list = append(list, cib.Attr{Name: p.Name, Value: p.Value})
				}
			}
		}
	}
	return list
}

// FailCount sums up the failures of resources on a node, by their HistoryNames. The operation may be empty for all.
func FailCount(doc *cib.Document, node string, names []string, operation string) (total cib.Score) {
	for _, a := range failCounts(doc, node, names, operation) {
		if n, err := cib.ParseScore(a.Value); err == nil {
			total = total.Add(n)
		}
	}
	return total
}

// SetFailCount gives a resource a number of failures on a node, in place of those that it has. Zero is a cleanup there.
func SetFailCount(ctx context.Context, c admin.Cluster, id, node string, count cib.Score) error {
	if count == 0 {
		_, err := Do(ctx, c, Request{Target: Resource, Order: "cleanup", Names: []string{id}, Node: node})
		return err
	}
	v, err := c.Read(ctx)
	if err != nil {
		return err
	}
	if node, err = nodeName(v.Document, node); err != nil {
		return err
	}
	m, err := v.Model()
	if err != nil {
		return err
	}
	name, err := countedName(m, id)
	if err != nil {
		return err
	}
	// The policy counts failures by operation, and lets them expire by the time of the last one.
	key := name + "#monitor_0"
	var list []command.Attribute
	for i, a := range failCounts(v.Document, node, []string{name}, "") {
		if i == 0 && strings.Contains(a.Name, "#") {
			key = strings.TrimPrefix(a.Name, failCountPrefix)
		} else {
			list = append(list, command.Attribute{Node: node, Name: a.Name, Delete: true})
		}
	}
	return setTransient(ctx, c, append(list,
		command.Attribute{Node: node, Name: failCountPrefix + key, Value: fmt.Sprint(count)},
		command.Attribute{Node: node, Name: lastFailurePrefix + key, Value: strconv.FormatInt(time.Now().Unix(), 10)}))
}

// countedName returns the one name under which the failures of a resource are counted.
func countedName(m *model.Cluster, id string) (string, error) {
	var names []string
	for _, p := range admin.Primitives(m, id) {
		name := p.ID
		if !p.Unique {
			name, _, _ = strings.Cut(name, ":")
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	switch len(names) {
	case 0:
		return "", &admin.NotFoundError{Kind: string(Resource), Name: id}
	case 1:
		return names[0], nil
	}
	return "", admin.Failf("wrong-kind", "%s has no fail count of its own: name one of %s", id, admin.Some(names))
}
