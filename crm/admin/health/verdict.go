package health

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/security"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// severities are those of notices, the gravest first.
var severities = []string{api.Critical, api.Recovering, api.Warning, api.Info}

// severityOfLevel is the severity of a notice that names none.
var severityOfLevel = map[string]string{levelAct: api.Critical, levelWait: api.Recovering, levelLook: api.Warning}

// Word is a severity or a verdict as people read it.
func Word(severity string) string {
	if severity == "" {
		return ""
	}
	return strings.ToUpper(severity[:1]) + severity[1:]
}

// Judge returns the verdict on a view, which has the whole configuration.
func Judge(v *admin.View, now time.Time) (*api.Verdict, error) {
	o, err := Read(v, now)
	if err != nil {
		return nil, err
	}
	o.Placement = Place(v, now)
	return o.Verdict(), nil
}

// Ask returns the verdict on the cluster of which v was just read. The daemon gives it, so that it is the same for each
// front end and each role. That of a file, and of a daemon of an earlier release, is made here.
func Ask(ctx context.Context, c *admin.Connection, v *admin.View) (*api.Verdict, error) {
	b, live := c.Backend.(*editor.Live)
	if !live {
		return Judge(v, time.Now())
	}
	verdict, err := b.Client.Verdict(ctx, true)
	if admin.Code(err) == api.CodeDenied { // permissions for elements let the user see a part only
		return partial(v)
	}
	if _, answered := errors.AsType[*client.Error](err); !answered {
		return &verdict, err
	}
	if v.Local.StatusOnly {
		return partial(v)
	}
	if v, err = c.Read(ctx); err != nil { // v may be an overview
		return nil, err
	}
	return Judge(v, time.Now())
}

// partial judges a view that lacks the configuration. It never says that the cluster is healthy.
func partial(v *admin.View) (*api.Verdict, error) {
	o, err := Read(v, time.Now())
	if err != nil {
		return nil, err
	}
	return o.verdict(append(o.Notices(), notice{Level: levelLook, What: "Whether the cluster would survive the loss of a node is not known",
		Do: "Your role does not show enough for that: ask somebody who may read the configuration."})), nil
}

// Verdict judges the cluster.
func (o *Outlook) Verdict() *api.Verdict {
	return o.verdict(slices.Concat(o.Notices(), o.protection(), o.tickets(), o.remarks()))
}

func (o *Outlook) verdict(notices []notice) *api.Verdict {
	v := &api.Verdict{Health: api.Healthy, Notices: append([]notice{}, notices...), Down: []string{}}
	for i := range v.Notices {
		n := &v.Notices[i]
		n.Severity = cmp.Or(n.Severity, severityOfLevel[n.Level])
		if n.Severity == api.Critical && o.Local != nil && o.Local.Starting { // it has not had the time to hear the others
			n.Severity = api.Recovering
		}
	}
	for _, s := range o.downServices() {
		v.Down = append(v.Down, s.name)
	}
	quiet := func() bool {
		return !slices.ContainsFunc(v.Notices, func(n notice) bool { return n.Severity != api.Info })
	}
	// Whatever a service waits for, the cluster is not healthy meanwhile.
	if len(v.Down) > 0 && quiet() {
		v.Notices = append(v.Notices, notice{Level: levelWait, Severity: api.Recovering, What: admin.Some(v.Down) + " should run, and does not yet"})
	}
	if p := o.Placement; p != nil && o.State != nil && len(p.Unwatched) > 0 && quiet() {
		v.Notices = append(v.Notices, notice{Level: levelWait, Severity: api.Recovering, What: "The monitor of " + admin.Some(p.Unwatched) + " has not run yet"})
	}
	slices.SortStableFunc(v.Notices, func(a, b notice) int {
		return slices.Index(severities, a.Severity) - slices.Index(severities, b.Severity)
	})
	if len(v.Notices) > 0 && v.Notices[0].Severity != api.Info {
		v.Health = v.Notices[0].Severity
	}
	return v
}

// NeedsPerson returns the notices about what the cluster cannot put right by itself.
func NeedsPerson(v *api.Verdict) []api.Notice {
	return slices.DeleteFunc(slices.Clone(v.Notices), func(n notice) bool { return n.Level != levelAct })
}

// AlarmPrefix begins the notice about an alarm that a node has raised.
const AlarmPrefix = "Alarm "

// remarks tells of alarms, and of what somebody has set aside on purpose.
func (o *Outlook) remarks() (out []notice) {
	var standby, degraded []string
	for _, n := range o.Cluster.Nodes {
		switch {
		case !n.Online || !n.Standby || n.Config != nil && n.Config.Witness:
		case n.StandbyOnFail:
			out = append(out, notice{Level: levelLook, Node: n.Name, What: n.Name + " is in standby, because " + n.StandbyCause + " has failed there with on-fail=standby",
				Do: "Fix the cause, then let resources run there again: crm resource cleanup " + n.StandbyCause + " " + n.Name})
		default:
			standby = append(standby, n.Name)
		}
	}
	EachPrimitive(o.Cluster.Resources, func(r *model.Resource) {
		if r.Degraded {
			degraded = append(degraded, r.ID)
		}
	})
	if len(degraded) > 0 {
		out = append(out, notice{Level: levelLook, What: "Degraded, as the monitor says: " + admin.Some(degraded), Resource: degraded[0],
			Do: "Look at the service before it fails."})
	}
	if len(standby) > 0 {
		out = append(out, notice{Level: levelLook, Severity: api.Info, What: "In standby: " + admin.Some(standby),
			Do: "To let resources run there again: crm node online " + standby[0]})
	}
	if o.State == nil {
		return out
	}
	for _, a := range security.RaisedAlarms(o.State) {
		n := notice{Level: levelLook, What: AlarmPrefix + a.String(), Do: "When you have looked into it: crm node status-attr " + a.Node + " delete " + a.Name}
		stamp, _, _ := strings.Cut(a.Text, " ")
		if at, err := time.Parse(time.RFC3339, stamp); err == nil && strings.HasPrefix(a.Name, command.AnomalyPrefix) && o.Cluster.Now.Sub(at) > seriesOver {
			n.Severity = api.Info
		}
		out = append(out, n)
	}
	return out
}

// seriesOver is how long after its last alarm a series of events counts as over. One that continues raises its alarm again before that.
const seriesOver = time.Hour
