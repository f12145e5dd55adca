package ops

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/options"
)

// setMeta makes an order that sets a meta-attribute.
func setMeta(name, value string) func(context.Context, admin.Cluster, *Request) (*Result, error) {
	return func(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
		return editResources(ctx, c, r, name, func(*cib.Document, *cib.Resource) (string, error) { return value, nil })
	}
}

// setPromotion makes an order that gives a promotable clone a role, which has an older name, too.
func setPromotion(role, older string) func(context.Context, admin.Cluster, *Request) (*Result, error) {
	return func(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
		return editResources(ctx, c, r, "target-role", func(doc *cib.Document, x *cib.Resource) (string, error) {
			switch {
			case x.Kind != cib.Bundle && (x.Kind != cib.Clone || !options.At(doc, time.Now()).Promotable(x.ID)):
				return "", admin.Failf("wrong-kind", "%s is not promotable: only clones with promotable=true are promoted and demoted", x.ID)
			case hasOlderNames(doc):
				return older, nil
			}
			return role, nil
		})
	}
}

// editResources sets a meta-attribute of the resources that a request names, of all or none.
func editResources(ctx context.Context, c admin.Cluster, r *Request, name string, valueFor func(*cib.Document, *cib.Resource) (string, error)) (*Result, error) {
	var scope client.Scope
	if len(r.Names) == 1 {
		scope.Resource = r.Names[0]
	}
	out := &Result{}
	return out, c.Change(ctx, r.Message, scope, func(doc *cib.Document) error {
		out.Resources, out.Warnings = nil, nil
		list, err := carriers(doc, r.Names)
		if err != nil {
			return err
		}
		for _, x := range list {
			out.Resources = append(out.Resources, x.ID)
			value, err := valueFor(doc, x)
			if err == nil {
				err = setForAll(doc, x, name, value)
			}
			if err != nil {
				return err
			}
			eachWithin(x, func(x *cib.Resource) { out.caveat(doc, metaOf(x), name, value) })
		}
		return nil
	})
}

// carriers returns the carrier of each resource that the names stand for.
func carriers(doc *cib.Document, names []string) (list []*cib.Resource, err error) {
	for _, name := range names {
		resources, err := named(doc, name)
		if err != nil {
			return nil, err
		}
		for _, x := range resources {
			list = append(list, Carrier(doc, x))
		}
	}
	return list, nil
}

// configured is admin.FindResource for orders that act on all instances of a clone. It refuses the name of one instance,
// since whoever gives it does not mean the others.
func configured(doc *cib.Document, id string) (*cib.Resource, error) {
	r, missing := admin.FindResource(doc, id)
	if base, _, numbered := strings.Cut(id, ":"); missing != nil && numbered {
		if _, err := admin.FindResource(doc, base); err == nil {
			return nil, admin.Failf(api.CodeNotFound, "%s names one instance, and the order is for a whole resource", id).
				Next("name %s for all instances; ban or restart it on a node for the instance there", base)
		}
	}
	return r, missing
}

// named returns the resources that an id stands for: one, or for a tag those that have it.
func named(doc *cib.Document, id string) ([]*cib.Resource, error) {
	r, missing := configured(doc, id)
	if missing == nil {
		return []*cib.Resource{r}, nil
	}
	for i := range doc.Config.Tags {
		t := &doc.Config.Tags[i]
		if t.ID != id {
			continue
		}
		var all []*cib.Resource
		for _, ref := range t.Refs {
			if r, err := admin.FindResource(doc, ref); err == nil {
				all = append(all, r)
			}
		}
		if len(all) == 0 {
			return nil, admin.Failf(api.CodeNotFound, "no resource has the tag %s", id)
		}
		return all, nil
	}
	return nil, missing
}

// Carrier returns the resource that carries the meta-attributes of r. For the child of a clone that is the clone, since
// an instance has none of its own.
func Carrier(doc *cib.Document, r *cib.Resource) *cib.Resource {
	if _, parent, ok := cibcrm.Find(&doc.Config, r.ID); ok && parent != nil && parent.Kind == cib.Clone {
		return parent
	}
	return r
}

// eachWithin calls f for r and for all resources in it.
func eachWithin(r *cib.Resource, f func(x *cib.Resource)) {
	f(r)
	for _, m := range r.Members {
		eachWithin(m, f)
	}
}

func metaOf(r *cib.Resource) options.Place { return options.Place{Kind: options.Meta, ID: r.ID} }

// caveat warns if a rule will override a value at other times.
func (r *Result) caveat(doc *cib.Document, p options.Place, name, value string) {
	if text := options.Caveat(doc, p, name, value); text != "" {
		r.Warnings = append(r.Warnings, text)
	}
}

// setForAll sets a meta-attribute of a resource and of all resources in it. Members inherit it, unless their template
// or a shared set overrides it.
func setForAll(doc *cib.Document, r *cib.Resource, name, value string) error {
	err := admin.SetOption(doc, metaOf(r), name, value)
	for _, m := range r.Members {
		eachWithin(m, func(x *cib.Resource) {
			if err == nil {
				err = admin.Overridden(options.Follow(doc, time.Now(), metaOf(x), name, value))
			}
		})
	}
	return err
}

// hasOlderNames reports whether a document is for tools that look for the role names of before Pacemaker 3.
func hasOlderNames(doc *cib.Document) bool {
	var major, minor int
	if _, err := fmt.Sscanf(doc.Head.FeatureSet, "%d.%d", &major, &minor); err != nil {
		return false
	}
	const firstNew = 17 // crm_feature_set 3.17 came with 2.1.6, whose tools write the newer names
	return major < 3 || major == 3 && minor < firstNew
}
