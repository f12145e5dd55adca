package ops

import (
	"context"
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
	return place(ctx, c, r, false)
}

// ban keeps a resource off a node; without one, off the node that it runs on, or on which it is promoted.
func ban(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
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
	return onlyOne(admin.ActiveNodes(m, id), id, "runs", purpose)
}

// onlyOne returns the one node on which a resource does something, such as "runs".
func onlyOne(nodes []string, id, does, purpose string) (string, error) {
	switch len(nodes) {
	case 0:
		return "", admin.Failf("which-node", "%s %s nowhere: name the node %s", id, does, purpose)
	case 1:
		return nodes[0], nil
	default:
		return "", admin.Failf("which-node", "%s %s on %s: name the node %s", id, does, strings.Join(nodes, ", "), purpose)
	}
}

// place makes the constraint of a move or a ban, and says what comes of it.
func place(ctx context.Context, c admin.Cluster, r *Request, ban bool) (*Result, error) {
	id, err := r.only()
	if err != nil {
		return nil, err
	}
	p := cib.Placement{Resource: id, Node: r.Node, Ban: ban, Promoted: r.Promoted, End: EndText(r.Until)}
	v, err := c.Read(ctx)
	if err == nil {
		p.Node, err = r.checkPlacement(v, p)
	} else if p.Node != "" { // a role may change what it cannot read, and the change reports all other errors
		err = nil
	}
	if err != nil {
		return nil, err
	}
	out := &Result{Resources: r.Names}
	err = c.Change(ctx, r.Message, client.Scope{}, func(doc *cib.Document) error {
		if _, err := configured(doc, id); err != nil {
			return err
		}
		if out.Node, err = nodeName(doc, p.Node); err != nil {
			return err
		}
		p.Node = out.Node
		out.Constraints = []string{cib.PlaceResource(&doc.Config, p)}
		return nil
	})
	if err != nil {
		return out, err
	}
	o := play(v, func(c *cib.Configuration) { cib.PlaceResource(c, p) })
	out.Effects = o.effects(id)
	if text := o.shortfall(p); text != "" {
		out.Warnings = append(out.Warnings, text)
	}
	return out, nil
}

// checkPlacement refuses a move or a ban that makes no sense where the resource is now. It returns the node, which a ban may leave out.
func (r *Request) checkPlacement(v *admin.View, p cib.Placement) (string, error) {
	if _, err := configured(v.Document, p.Resource); err != nil {
		if p.Node != "" {
			err = nil // the change reports it, if the caller may know
		}
		return p.Node, err
	}
	m, err := v.Model()
	if err != nil {
		return "", err
	}
	parts := admin.Primitives(m, p.Resource)
	if p.Promoted && !r.Futile && len(parts) > 0 && !slices.ContainsFunc(parts, Promotable) {
		return "", admin.Failf("wrong-kind", "%s is not promotable, so it has no promoted role", p.Resource)
	}
	switch now := placesOf(parts); {
	case p.Node == "" && (p.Promoted || len(now.promoted) == 1):
		return onlyOne(now.promoted, p.Resource, "is promoted", "to keep it off")
	case p.Node == "":
		return onlyOne(now.runs, p.Resource, "runs", "to keep it off")
	case r.MustMove && !p.Promoted && len(now.runs) == 1 && strings.EqualFold(now.runs[0], p.Node):
		return "", ErrAlreadyThere
	}
	return p.Node, nil
}

// checkEnd refuses a move or a ban that would be over before it begins, or whose end no rule can hold.
func checkEnd(end time.Time) error {
	const lastYear = 9999
	switch {
	case end.IsZero():
	case !end.After(time.Now()):
		return admin.Failf("bad-time", "the lifetime is over already: it has ended at %s", EndText(end))
	case end.UTC().Year() > lastYear:
		return admin.Failf("bad-time", "the lifetime ends after the year %d: leave it out", lastYear)
	}
	return nil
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
	v, _ := c.Read(ctx) // the change that follows reports errors
	out := &Result{Resources: r.Names, Node: r.Node}
	err = c.Change(ctx, r.Message, client.Scope{}, func(doc *cib.Document) error {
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
	if err == nil && len(out.Constraints) > 0 && !r.Expired {
		out.Effects = play(v, func(c *cib.Configuration) {
			c.Constraints = slices.DeleteFunc(c.Constraints, func(k cib.Constraint) bool { return slices.Contains(out.Constraints, k.ID) })
		}).effects(id)
	}
	return out, err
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
