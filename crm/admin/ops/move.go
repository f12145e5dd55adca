package ops

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/rule/iso8601"
)

// EndText writes the time at which a move or a ban ends, as rules have it. It is empty for the zero time.
func EndText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}

// ErrAlreadyThere refuses a move with Request.MustMove.
var ErrAlreadyThere error = admin.Failf("wrong-state", "the resource runs on that node already")

func move(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	if r.Node == "" {
		return nil, admin.Failf("bad-usage", "move needs a node")
	}
	id := r.Names[0]
	v, _ := c.Read(ctx) // the change that follows reports errors
	nodes := runsOn(v, id)
	there := !r.Promoted && slices.ContainsFunc(nodes, func(name string) bool { return strings.EqualFold(name, r.Node) })
	if there && len(nodes) == 1 && r.MustMove {
		return nil, ErrAlreadyThere
	}
	out, err := place(ctx, c, r, false)
	switch {
	case err != nil:
	case there:
		out.Warnings = append(out.Warnings, fmt.Sprintf("%s runs on %s already: nothing moves, and the constraint keeps it there", id, out.Node))
	case !r.Promoted && wholeView(v):
		if why := moveObstacle(v, id, out.Node); why != "" {
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s does not move to %s yet: %s", id, out.Node, why))
		}
	}
	return out, err
}

// runsOn returns the nodes that are known to run a resource. The view may be nil.
func runsOn(v *admin.View, id string) []string {
	if v == nil {
		return nil
	}
	if _, err := configured(v.Document, id); err != nil {
		return nil
	}
	m, err := v.Model()
	if err != nil {
		return nil
	}
	return admin.ActiveNodes(m, id)
}

// ban keeps a resource off a node; without one, off the node that it runs on.
func ban(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	if r.Node != "" {
		return place(ctx, c, r, true)
	}
	v, err := c.Read(ctx)
	if err != nil {
		return nil, err
	}
	if r.Node, err = OnlyNode(v, r.Names[0], "to keep it off"); err != nil {
		return nil, err
	}
	return place(ctx, c, r, true)
}

// OnlyNode returns the node that runs a resource. If none does or several do, the error asks for the node with a purpose.
func OnlyNode(v *admin.View, id, purpose string) (string, error) {
	if _, err := configured(v.Document, id); err != nil {
		return "", err
	}
	m, err := v.Model()
	if err != nil {
		return "", err
	}
	switch nodes := admin.ActiveNodes(m, id); len(nodes) {
	case 0:
		return "", admin.Failf("which-node", "%s runs nowhere: name the node %s", id, purpose)
	case 1:
		return nodes[0], nil
	default:
		return "", admin.Failf("which-node", "%s runs on %s: name the node %s", id, strings.Join(nodes, ", "), purpose)
	}
}

func place(ctx context.Context, c admin.Cluster, r *Request, ban bool) (*Result, error) {
	id, err := r.only()
	if err != nil {
		return nil, err
	}
	out := &Result{Resources: r.Names}
	return out, c.Change(ctx, r.Message, client.Scope{}, func(doc *cib.Document) error {
		if _, err := configured(doc, id); err != nil {
			return err
		}
		if out.Node, err = nodeName(doc, r.Node); err != nil {
			return err
		}
		p := cib.Placement{Resource: id, Node: out.Node, Ban: ban, Promoted: r.Promoted, End: EndText(r.Until)}
		out.Constraints = []string{cib.PlaceResource(&doc.Config, p)}
		return nil
	})
}

// nodeName returns the name of a node as it is configured.
func nodeName(doc *cib.Document, name string) (string, error) {
	n, err := admin.FindNode(doc, name)
	if err != nil {
		return "", err
	}
	return n.Name, nil
}

// clearMoves takes back moves and bans. Its node need not be in the cluster any more.
func clearMoves(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	id, err := r.only()
	if err != nil {
		return nil, err
	}
	out := &Result{Resources: r.Names, Node: r.Node}
	return out, c.Change(ctx, r.Message, client.Scope{}, func(doc *cib.Document) error {
		if _, err := configured(doc, id); err != nil {
			return err
		}
		out.Constraints = nil
		doc.Config.Constraints = slices.DeleteFunc(doc.Config.Constraints, func(k cib.Constraint) bool {
			p, ok := k.Placement()
			if !ok || p.Resource != id || !r.clears(p) {
				return false
			}
			out.Constraints = append(out.Constraints, k.ID)
			return true
		})
		out.Warnings = stillPlaced(&doc.Config, r, id)
		if r.Node != "" && len(out.Constraints) == 0 { // a constraint may name a node that was removed since
			_, err := nodeName(doc, r.Node)
			return err
		}
		return nil
	})
}

// clears reports whether a request to clear means a move or ban of its resource.
func (r *Request) clears(p cib.Placement) bool {
	switch {
	case r.Promoted && !p.Promoted:
		return false
	case r.Node != "" && !strings.EqualFold(p.Node, r.Node) && (p.Ban || !r.AnyMove):
		return false
	}
	return !r.Expired || ended(p)
}

// ended reports whether the time of a move or a ban is over.
func ended(p cib.Placement) bool {
	end, err := iso8601.ParseDate(p.End, time.Now(), time.Local)
	return err == nil && end.Before(time.Now())
}
