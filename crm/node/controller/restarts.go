package controller

import (
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/meta"
	"github.com/quorate/quorate/crm/store/command"
)

// restarts completes the restarts whose client has gone between the stop and the start: it was killed, or lost with its
// node. Without that the resource would stay stopped for good.
type restarts struct {
	// revision is that of the configuration in which marked was found.
	revision uint64
	marked   []markedResource
	// busyAt is the last time at which the leader had something to do. Like all times here it is monotonic.
	busyAt time.Duration
}

// markedResource is a top-level resource that has the mark of a restart, or contains one that has.
type markedResource struct {
	id string
	// revision is that of the object, and since is when this leader first saw it.
	revision uint64
	since    time.Duration
	// limit is the longest time that one of its stops may take. It is negative if all restarts were overruled.
	limit time.Duration
	// again is the earliest time for another proposal, since one may be refused.
	again time.Duration
}

// restartGrace is how long a client has to start the resource itself once the stop is over. It looks five times a second.
const restartGrace = 15 * time.Second

// tick returns the entry to propose, if one is due. idle is asked only while a resource is marked.
func (r *restarts) tick(now time.Duration, s *command.State, idle func() bool) *command.Entry {
	if s.Feature < command.Level2 {
		return nil
	}
	if r.revision != s.Revision {
		r.find(now, s)
	}
	if len(r.marked) > 0 && !idle() {
		r.busyAt = now
	}
	for i := range r.marked {
		m := &r.marked[i]
		stopOver := min(max(m.since, r.busyAt), m.since+m.limit)
		if now >= m.again && (m.limit < 0 || now >= stopOver+restartGrace) {
			m.again = now + lifetimeRetry
			return completeRestart(s, m)
		}
	}
	return nil
}

// find renews the list of marked resources. The time of one begins anew when it has changed.
func (r *restarts) find(now time.Duration, s *command.State) {
	known := map[string]markedResource{}
	for _, m := range r.marked {
		known[m.id] = m
	}
	r.revision, r.marked = s.Revision, nil
	for _, top := range s.Document.Config.Resources {
		limit, found := restartLimit(top)
		if !found {
			continue
		}
		revision := s.Objects.Of((&cib.Change{Kind: cib.KindResource, ID: top.ID}).Key())
		m, ok := known[top.ID]
		if !ok || m.revision != revision {
			m = markedResource{id: top.ID, revision: revision, since: now, limit: limit}
		}
		r.marked = append(r.marked, m)
	}
}

// restartLimit returns markedResource.limit, and whether there is a mark at all.
func restartLimit(r *cib.Resource) (limit time.Duration, found bool) {
	limit = -1
	mark, found := meta.RestartOf(r)
	if found && !mark.Overruled {
		limit = mark.Limit
	}
	for _, member := range r.Members {
		if inner, ok := restartLimit(member); ok {
			limit, found = max(limit, inner), true
		}
	}
	return limit, found
}

// completeRestart makes the entry that puts the roles back. It is refused if somebody changes the resource first.
func completeRestart(s *command.State, m *markedResource) *command.Entry {
	config := &s.Document.Config
	found, _ := cib.FindObject(config, cib.KindResource, m.id)
	object := found.Clone()
	cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{object.Resource}}, func(x, _ *cib.Resource) {
		if mark, ok := meta.RestartOf(x); ok {
			meta.Resume(config, x, mark.Role)
			meta.Unmark(x)
		}
	})
	message := "complete a restart whose command has ended"
	if m.limit < 0 {
		message = "remove the mark of a restart that was overruled"
	}
	change := cib.Change{Kind: cib.KindResource, ID: m.id, Object: &object}
	c := &command.Config{Changes: []cib.Change{change}, Based: map[string]uint64{change.Key(): m.revision}, Message: message}
	return &command.Entry{Kind: command.KindConfig, Config: c}
}
