package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/memcap"
	"github.com/quorate/quorate/crm/cib"
)

func TestLinkCount(t *testing.T) {
	if memcap.Rerun(t, 512) {
		return
	}
	f := newFixture(t)
	// withLinks gives the node its first link and those with these numbers, and returns the refusal.
	withLinks := func(numbers ...int) string {
		w := f.ask(acl.Identity{}, "POST", api.PathPropose, edited(f.state, func(c *cib.Configuration) {
			c.Nodes[0].Links = c.Nodes[0].Links[:1]
			for _, n := range numbers {
				c.Nodes[0].Links = append(c.Nodes[0].Links, cib.NodeLink{Link: fmt.Sprint("l", n), Address: fmt.Sprintf("10.%d.0.1", n)})
			}
		}))
		if w.Code == http.StatusOK {
			return ""
		}
		return w.Body.String()
	}
	if got := withLinks(1, 2, 3, 4, 5, 6, 7, 8); !strings.Contains(got, "link l8: a cluster has at most 8") {
		t.Errorf("nine links: %q", got)
	}
	if got := withLinks(1, 2, 3, 4, 5, 6, 7) + withLinks() + withLinks(7); got != "" {
		t.Errorf("eight links, one, and one that was there before: %q", got)
	}
	if got := withLinks(8); !strings.Contains(got, "removed ones included") {
		t.Errorf("a ninth name: %q", got)
	}
}
