package shell

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
)

// reportHealth prints what the node knows of itself, and the verdict. The exit code goes by the faults of nodes and links
// alone, since upgrades rely on it.
func (s *Shell) reportHealth(c *call, l *api.Local, faults []error) error {
	ctx, cancel := context.WithTimeout(c.ctx, apiTime)
	defer cancel()
	verdict, unknown := s.verdict(ctx)
	if unknown != nil {
		verdict = &api.Verdict{Health: api.Warning, Notices: []api.Notice{
			{Level: "look", Severity: api.Warning, What: "The state of the services is not known: " + unknown.Error()}}}
	}
	var failure error
	if len(faults) > 0 {
		failure = coded("unhealthy", &errorList{faults}, "")
	}
	if c.json {
		v := healthView{Problems: []string{}, Node: l, Verdict: verdict}
		for _, err := range faults {
			v.Problems = append(v.Problems, err.Error())
		}
		for _, n := range health.NeedsPerson(verdict) {
			v.Problems = append(v.Problems, n.What)
		}
		v.Healthy = len(v.Problems) == 0
		return cmp.Or(s.printJSON(v), failure)
	}
	s.showHealth(l)
	for _, n := range verdict.Notices {
		if alarm, is := strings.CutPrefix(n.What, health.AlarmPrefix); is {
			s.warn("alarm %s", alarm) // where cron and scripts look for it
		} else {
			s.printNotices([]api.Notice{n}, "", 0)
		}
	}
	if failure == nil {
		s.printf("%s: %s is quorate, peers reachable on all links: %d.\n", health.Word(verdict.Health), l.Cluster, len(l.Peers))
	}
	return failure
}

func (s *Shell) verdict(ctx context.Context) (*api.Verdict, error) {
	v, err := s.cluster().ReadBy(ctx, (*editor.Live).Overview)
	if err != nil {
		return nil, err
	}
	return health.Ask(ctx, s.cluster(), v)
}

// warnOfWeakening says which protection a change of a running cluster takes away, before it is made. try makes the
// change on a draft. What cannot be found out is left unsaid: the change itself reports what is wrong.
func (s *Shell) warnOfWeakening(ctx context.Context, try func(draft admin.Cluster) error) {
	if _, live := s.connect().(*editor.Live); !live {
		return
	}
	before, err := s.cluster().ReadBy(ctx, func(b *editor.Live, ctx context.Context, _ bool) (*editor.Snapshot, error) {
		return b.Fetch(ctx, true) // what the node has is enough, and needs no word of the leader
	})
	if err != nil || !before.Quorate || before.Local.StatusOnly {
		return
	}
	draft := &admin.Draft{View: before}
	if try(draft) != nil {
		return
	}
	for _, text := range health.Weakening(before, draft.View, time.Now()) {
		s.warn("%s", text)
	}
}

// warnOfEdit is warnOfWeakening for an edit of the configuration.
func (s *Shell) warnOfEdit(ctx context.Context, edit func(doc *cib.Document) error) {
	s.warnOfWeakening(ctx, func(draft admin.Cluster) error { return draft.Change(ctx, "", client.Scope{}, edit) })
}
