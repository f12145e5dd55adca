package ui

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

const site = protected + `
primitive booth ocf:test:booth-site op monitor interval=10s
rsc_ticket web-needs-t t: web`

// lease grants the ticket t as booth does, and returns its end.
func (c *cluster) lease(length time.Duration) time.Time {
	end := time.Now().Add(length)
	c.must(fmt.Sprint("crm_ticket -t t -g --force -S owner -v 1 -S term -v 1 -S expires -v ", end.Unix()))
	return end
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}

func TestTickets_EachFrontEndShowsTheExpiry(t *testing.T) {
	c := newCluster(t, site)
	end := c.lease(time.Hour)
	clock := end.Format(time.TimeOnly)
	contains(t, c.must("crm status"), "Health: Healthy", "t: granted", "expires='")
	contains(t, c.must("crm explain web"), "It needs ticket t, which expires at "+end.UTC().Format(time.DateTime))
	contains(t, c.must("crm drill ticket t"), "expires at "+clock, "takes at most 20s")
	plan, _ := c.api(api.PathPlan, api.Definition{Form: "crm", Text: c.must("crm configure show") + "\nrsc_ticket db-needs-t t: db"})
	contains(t, plan, "db needs the ticket t, which expires at "+clock)
	metrics, _ := c.web("/metrics", nil)
	contains(t, metrics, `quorate_ticket_granted{ticket="t"} 1`,
		fmt.Sprint(`quorate_ticket_expires_timestamp_seconds{ticket="t"} `, float64(end.Unix())))
	page, _ := c.web("/api/view", nil)
	for _, report := range []health.Report{
		decode[struct{ Status health.Report }](t, page).Status, decode[health.Report](t, c.must("crm status --output json")),
	} {
		if len(report.Tickets) != 1 || !report.Tickets[0].Granted || report.Tickets[0].Expires != end.Unix() {
			t.Errorf("the tickets are %+v", report.Tickets)
		}
	}
	if text := c.must("crm_mon -1 --tickets"); strings.Contains(text, "expires") {
		t.Errorf("crm_mon has changed its output:\n%s", text)
	}
}

func TestTickets_Verdict(t *testing.T) {
	const revoke = "crm site ticket revoke t"
	for _, row := range []struct {
		name         string
		cause        func(c *cluster)
		health, says string
	}{
		{"it is elsewhere", typed(revoke), api.Healthy, "Tickets that this site does not have: t"},
		{"it is in standby", typed("crm site ticket standby t"), api.Healthy, "Tickets in standby: t"},
		{"half of the lease is left", typed(fmt.Sprint("crm_ticket -t t -S last-granted -v ", time.Now().Unix()-3600)), api.Healthy, ""},
		{"a fifth of it is left", typed(fmt.Sprint("crm_ticket -t t -S last-granted -v ", time.Now().Unix()-4*3600)),
			api.Warning, "The ticket t has not been renewed"},
		{"booth is stopped", typed("crm resource stop booth"), api.Warning, "No booth resource runs for the ticket t, which expires"},
		{"booth is stopped where it waits", typed(revoke, "crm resource stop booth"), api.Warning, "cannot take over the ticket t"},
		{"the service is unmanaged", typed("crm resource unmanage web"), api.Warning, "If the ticket t is lost, nothing stops web"},
		{"and then the ticket is lost", typed("crm resource unmanage web", revoke), api.Critical, "web is active without the ticket t"},
		{"the stop has not begun", func(c *cluster) {
			c.edit(func(*command.State) { c.stuck = true })
			c.must(revoke)
		}, api.Recovering, "The ticket t is revoked, and web is still active"},
	} {
		t.Run(row.name, func(t *testing.T) {
			c := newCluster(t, site)
			c.lease(time.Hour)
			row.cause(c)
			answer, _ := c.api(api.PathVerdict, nil)
			if decode[api.Verdict](t, answer).Health != row.health || !strings.Contains(answer, row.says) {
				t.Errorf("the verdict is %s, want %s with %q", answer, row.health, row.says)
			}
		})
	}
}

func TestTickets_CommandsWarn(t *testing.T) {
	for line, want := range map[string]string{
		"crm resource stop booth": "after this change: No booth resource runs for the ticket t",
		"crm maintenance on":      "after this change: If the ticket t is lost, nothing stops web",
	} {
		c := newCluster(t, site)
		c.lease(time.Hour)
		contains(t, c.must(line), want)
	}
}

func TestTickets_Drill(t *testing.T) {
	c := newCluster(t, site+"\nlocation booth-on-c booth rule -inf: #uname ne c")
	if text, ok := c.run("crm drill ticket t"); ok {
		t.Errorf("a ticket is lost that the site has not: %s", text)
	}
	c.lease(time.Hour)
	text, _ := c.run("crm drill node c")
	contains(t, text, "Without a renewal the ticket t expires", "not all services come back: booth web")
	configured("rsc_ticket db-needs-t t: db loss-policy=freeze")(c)
	text, _ = c.run("crm drill ticket t")
	contains(t, text, "two sites could run db")
}

func TestTickets_Check(t *testing.T) {
	const nowhere = "location nowhere %s rule -inf: defined #uname\n"
	const promotable = "primitive pg ocf:test:Dummy\nclone pgs pg meta promotable=true\n"
	for _, row := range []struct{ name, statements, fails string }{
		{"it could run", "", ""},
		{"it has no place", fmt.Sprintf(nowhere, "web"), "web would not run"},
		{"what it needs has no place", fmt.Sprintf(nowhere, "db"), "web would not run"},
		{"something else has no place", "primitive x ocf:test:Dummy\n" + fmt.Sprintf(nowhere, "x"), ""},
		{"it is stopped on purpose", "primitive x ocf:test:Dummy meta target-role=Stopped\nrsc_ticket x-t t: x", ""},
		{"the cluster is in maintenance", "property maintenance-mode=true", ""},
		{"no instance has a promotion score", promotable + "rsc_ticket pg-t t: pgs:Promoted", "pgs (promoted) would not run"},
		{"no instance has run yet", promotable + "rsc_ticket pg-t t: pgs", ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			c := newCluster(t, site+"\n"+row.statements)
			if text, ok := c.run("crm site ticket check t"); ok != (row.fails == "") || !strings.Contains(text, row.fails) {
				t.Errorf("success = %v: %s; want the failure %q", ok, text, row.fails)
			}
		})
	}
	if text, ok := newCluster(t, site).run("crm site ticket check misspelt"); ok {
		t.Errorf("an unknown ticket passes: %s", text)
	}
}

// A replica's address is down with it, while a replica without an address has its like on the other nodes.
func TestVerdict_ReplicaWithoutPlace(t *testing.T) {
	for network, want := range map[string][]string{"": {}, "network ip-range-start=10.0.0.101": {"x-ip-10.0.0.104", "x-podman-3"}} {
		c := newCluster(t, protected+"\nbundle x podman image=x replicas=4 "+network)
		answer, _ := c.api(api.PathVerdict, nil)
		if down := decode[api.Verdict](t, answer).Down; !slices.Equal(slices.Sorted(slices.Values(down)), want) {
			t.Errorf("with %q the services %v are down, want %v", network, down, want)
		}
	}
}
