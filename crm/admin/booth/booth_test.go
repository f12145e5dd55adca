package booth

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

const document = `<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="p"><nvpair id="p1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="a"/></nodes>
<resources><primitive id="db" class="ocf" provider="p" type="t"/><primitive id="web" class="ocf" provider="p" type="t"/></resources>
<constraints><rsc_ticket id="k1" rsc="db" ticket="t"/><rsc_ticket id="k2" rsc="web" ticket="t"/>
<rsc_location id="ban" rsc="web" node="a" score="-INFINITY"/></constraints>
</configuration><status><tickets><ticket_state id="t" granted="true"/></tickets></status></cib>`

const never = 24 * time.Hour

// site has the ticket t, and runs db. Its other resource has no place at first. The times count from its making.
type site struct {
	admin.Cluster
	doc   *cib.Document
	began time.Time
	// It gives no answer until silent and has no quorum until split. From repaired on, web has a place.
	silent, split, repaired time.Duration
	// stop is how long a stop takes, and revoked when the ticket was revoked.
	stop, revoked time.Duration
}

func (s *site) settle() error {
	in, err := forecast.Settle(policy.Input{Document: s.doc, Now: time.Now(), Quorate: true})
	s.doc = in.Document
	return err
}

func (s *site) Read(context.Context) (*admin.View, error) {
	age := time.Since(s.began)
	if age < s.silent {
		return nil, errors.New("no answer")
	}
	if age >= s.repaired {
		s.doc.Config.Constraints = s.doc.Config.Constraints[:2]
	}
	var err error
	if age >= s.revoked+s.stop {
		err = s.settle()
	}
	return &admin.View{Document: s.doc, Quorate: age >= s.split}, err
}

func (s *site) Propose(_ context.Context, e *command.Entry) error {
	s.doc.Status.Tickets, s.revoked = e.Tickets, time.Since(s.began)
	return nil
}

// The handler fails only when the site has stopped all, or its lease is over: booth hands the ticket over at once.
func TestBeforeAcquire(t *testing.T) {
	const s, lease = time.Second, 300 * time.Second
	for _, row := range []struct {
		name          string
		site          site
		lease         time.Duration
		passes        bool
		took, revoked time.Duration
	}{
		{"all can run", site{}, lease, true, 0, never},
		{"a place is found in time", site{repaired: 20 * s}, lease, true, 20 * s, never},
		{"the daemon restarts", site{silent: 100 * s}, lease, true, 100 * s, never},
		{"an election", site{split: 3 * s}, lease, true, 3 * s, never},
		{"no place", site{repaired: never, stop: 50 * s}, lease, false, 80 * s, 30 * s},
		{"no place, and a short lease", site{repaired: never, stop: 2 * s}, 20 * s, false, 12 * s, 10 * s},
		{"no place, and the stop hangs", site{repaired: never, stop: never}, lease, false, lease + overrun, 30 * s},
		{"no answer", site{silent: never}, lease, false, lease + overrun, never},
		{"no quorum", site{split: never}, lease, false, lease + overrun, never},
		{"no answer, and no lease", site{silent: never}, -never, false, 0, never},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				doc, _, err := cibxml.Read([]byte(document))
				if err != nil {
					t.Fatal(err)
				}
				in, err := drill.Online(policy.Input{Document: doc, Now: time.Now()}, []string{"a"})
				c := row.site
				c.doc, c.began, c.revoked = in.Document, time.Now(), never
				if err = errors.Join(err, c.settle()); err != nil {
					t.Fatal(err)
				}
				err = BeforeAcquire(t.Context(), &c, "t", time.Now().Add(row.lease))
				if took := time.Since(c.began); (err == nil) != row.passes || took != row.took || c.revoked != row.revoked {
					t.Errorf("BeforeAcquire() = %v after %v, revoked after %v; want success = %v after %v, revoked after %v",
						err, took, c.revoked, row.passes, row.took, row.revoked)
				}
			})
		})
	}
}
