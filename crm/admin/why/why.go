// Package why answers why a resource is where it is, or why it is not on a node: the reasons of the policy, with the
// failures of the resource and what the cluster has not begun yet.
package why

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/explain"
	"github.com/quorate/quorate/crm/policy/model"
)

// Question is what is asked.
type Question struct {
	// Resource is empty if only the decision is wanted. Node is empty for the question why it is where it is.
	Resource, Node string
	// If are changes in the forms of explain.WhatIf, which are made first.
	If []string
	// Past says that the input is that of an earlier decision.
	Past bool
}

// Answer is the decision with its reasons.
type Answer struct {
	Decision  *policy.Decision
	Instances []explain.Instance
	// Failures and Waiting are sentences about the present: they are empty for a past decision and after changes.
	Failures, Waiting []string
}

// Ask decides on an input and answers. local is what the node knows, and nil for a file.
func Ask(in policy.Input, local *api.Local, q Question) (*Answer, error) {
	in.Trace = model.Trace{Reasons: true}
	original := in.Document
	var err error
	for _, change := range q.If {
		if in, err = explain.WhatIf(in, change); err != nil {
			return nil, &admin.Error{Code: "bad-value", Err: err}
		}
	}
	a := &Answer{}
	if a.Decision, err = policy.Decide(in); err != nil || q.Resource == "" {
		return a, err
	}
	if a.Instances, err = explain.Explain(a.Decision.Cluster, q.Resource, q.Node); err != nil {
		if _, missing := admin.FindResource(original, q.Resource); missing != nil {
			return nil, missing
		}
		return nil, &admin.Error{Code: api.CodeNotFound, Err: err}
	}
	if !q.Past && len(q.If) == 0 {
		a.Failures, a.Waiting = failures(a.Decision.Cluster, a.Instances), waiting(local, q.Resource)
	}
	return a, nil
}

// shownOutput is how many lines of what a failed agent wrote an answer has. The last ones say why.
const shownOutput = 5

// failures says since when operations of the instances have failed, and why: what the agent wrote, if it gave no reason.
func failures(c *model.Cluster, instances []explain.Instance) (list []string) {
	for i := range c.FailedOps {
		f := &c.FailedOps[i]
		if f.Resource == nil || !slices.ContainsFunc(instances, func(a explain.Instance) bool { return a.Resource == f.Resource.ID }) {
			continue
		}
		reason := agents.Result{Status: agents.Status(f.Op.Status), RC: agents.ExitCode(f.Op.RC), Reason: f.Op.ExitReason}.Describe()
		when := ""
		if f.Op.LastRCChange > 0 {
			when = " at " + admin.Clock(time.Unix(f.Op.LastRCChange, 0))
		}
		text := fmt.Sprintf("The %s of %s on %s failed%s: %s", admin.Task(f.Op.Operation), f.Resource.ID, f.Node.Name, when, reason)
		if f.Op.ExitReason == "" && f.Op.Output != "" {
			lines := strings.Split(strings.TrimSpace(f.Op.Output), "\n")
			text += "\n  | " + strings.Join(lines[max(0, len(lines)-shownOutput):], "\n  | ")
		}
		list = append(list, text)
	}
	return list
}

// waiting says what the cluster wants of a resource and does not begin yet.
func waiting(l *api.Local, resource string) (list []string) {
	if l == nil {
		return nil
	}
	for i := range l.Deferred {
		d := &l.Deferred[i]
		if id := cib.WithoutInstance(d.Resource); id == resource || d.Resource == resource || d.Operation == "" {
			list = append(list, fmt.Sprintf("Not begun yet: %s.", editor.DescribeDeferral(d)))
		}
	}
	return list
}
