package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// public are the handlers of version 2 of the protocol that version 1 does not have.
func (s *Server) public() map[string]handler {
	return map[string]handler{
		api.PathCluster: s.cluster, api.PathLinks: s.links, api.PathOperations: s.operations, api.PathDefinition: s.definition,
		api.PathClients: s.clients, api.PathMessages: func(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
			if r.Method == http.MethodGet {
				return s.receive(w, r, id)
			}
			return s.sendMessages(w, r, id)
		},
		api.PathCertificates: func(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
			if r.Method == http.MethodGet {
				return s.certificates(w, r, id)
			}
			return s.certify(w, r, id)
		},
		api.PathIncidents: s.incidents, api.PathTickets: s.tickets, api.PathTieBreaker: s.tieBreaker, api.PathTieBreakerTest: s.testTieBreaker,

		api.PathResults: s.results, api.PathVerdict: s.health, api.PathExplain: s.explain, api.PathPlan: s.plan, api.PathApply: s.apply,
		api.PathAudit: s.records, api.PathTrace: s.traces, api.PathRevoke: s.revoke, api.PathResourceDo: s.order, api.PathNodeOrder: s.order, api.PathTicketOrder: s.order,
		api.PathNodes: s.viewed(func(c *model.Cluster, _ bool) any {
			list := []api.Node{}
			for _, n := range c.Nodes {
				list = append(list, status.ViewNode(n))
			}
			return list
		}),
		api.PathResources: s.viewed(func(c *model.Cluster, _ bool) any {
			list := []api.Resource{}
			for _, r := range c.Resources {
				list = append(list, status.ViewResource(r))
			}
			return list
		}),
		api.PathFailures: s.viewed(func(c *model.Cluster, all bool) any {
			list := status.ViewFailures(c)
			for i := range list {
				if !all {
					list[i].Output = ""
				}
			}
			return list
		}),
	}
}

// versionOne is the path that an endpoint of version 2 has in version 1, if it is there.
func versionOne(path string) string { return strings.Replace(path, "/v2/", "/v1/", 1) }

// strict refuses parameters that the route does not have: a misspelt one would be passed over, and the answer a wrong one.
func strict(rt *api.Route, h handler) handler {
	return func(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
		for name := range r.URL.Query() {
			if !slices.ContainsFunc(rt.Query, func(p api.Parameter) bool { return p.Name == name }) {
				known := "it takes none"
				if len(rt.Query) > 0 {
					var names []string
					for _, p := range rt.Query {
						names = append(names, p.Name)
					}
					known = "it takes " + strings.Join(names, ", ")
				}
				return &badRequest{fmt.Errorf("%s has no parameter %q: %s", rt.Path, name, known)}
			}
		}
		return h(w, r, id)
	}
}

// readStrictly reads a body of version 2, which is one JSON object without unknown fields.
func readStrictly(data []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	err := d.Decode(v)
	if err == nil && d.More() {
		err = errors.New("there is something behind the object")
	}
	if err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	return nil
}

// viewTime is how long a view of an unchanged state serves: some of it depends on the time, such as failures that expire.
const viewTime = time.Second

// view is the newest state as the policy reads it.
type view struct {
	mu      sync.Mutex // guards what follows, which is not changed once it is there
	state   *command.State
	leader  string
	made    time.Time
	cluster *model.Cluster
}

func (v *view) of(st *command.State, leader string) (*model.Cluster, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.state == st && v.leader == leader && time.Since(v.made) < viewTime {
		return v.cluster, nil
	}
	c, err := policy.State(policy.Input{Document: command.PolicyDocument(st, leader), Now: time.Now(), Quorate: leader != ""})
	if err != nil {
		return nil, err
	}
	v.state, v.leader, v.made, v.cluster = st, leader, time.Now(), c
	return c, nil
}

// newest returns the state that the leader confirms, or without one what this node knows, masked for the caller.
func (s *Server) newest(ctx context.Context) (st *command.State, leader string, err error) {
	if l := s.cfg.Backend.Local(); l.Quorate {
		leader = l.Leader
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	st, err = s.cfg.Backend.State(ctx, leader != "")
	return s.mask(ctx, st), leader, err
}

func (s *Server) viewed(show func(c *model.Cluster, all bool) any) handler {
	return func(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
		st, leader, err := s.newest(r.Context())
		if err != nil {
			return err
		}
		c, err := s.view.of(st, leader)
		if err != nil {
			return err
		}
		return write(w, r, show(c, s.readsAll(r.Context(), id)))
	}
}

func (s *Server) readsAll(ctx context.Context, id acl.Identity) bool {
	_, err := s.policy(ctx).Authorize(id, acl.ConfigRead, nil, nil)
	return err == nil
}

func (s *Server) cluster(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	st, leader, err := s.newest(r.Context())
	if err != nil {
		return err
	}
	l := s.cfg.Backend.Local()
	out := api.Cluster{Name: st.ClusterName(), ID: st.ClusterID, Answers: l.Node, Leader: leader, Quorate: l.Quorate, Waits: l.Waits, Level: st.Feature, Index: st.Index,
		Fencing:     options.Enabled(st.Document, time.Now(), "fencing-enabled"),
		Maintenance: options.Enabled(st.Document, time.Now(), "maintenance-mode")}
	if s.readsAll(r.Context(), id) {
		out.Parameters = map[string]string{}
		for _, o := range cib.Properties() {
			if !o.Internal {
				out.Parameters[o.Name] = options.Property(st.Document, time.Now(), o.Name)
			}
		}
	}
	return write(w, r, out)
}

// latencyTime is how long other nodes have to say how fast their links are.
const latencyTime = 300 * time.Millisecond

// links tells of each link that two nodes have addresses on whether the one hears the other.
func (s *Server) links(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	st, _, err := s.newest(r.Context())
	if err != nil {
		return err
	}
	hears := map[string][]string{}
	local := s.cfg.Backend.Local()
	for _, row := range local.Matrix {
		hears[row.Node] = row.Hears
	}
	ask, cancel := context.WithTimeout(r.Context(), latencyTime)
	defer cancel()
	measured := map[[3]string]api.LinkState{}
	for _, l := range s.cfg.Backend.Latencies(ask) {
		measured[[3]string{l.From, l.To, l.Link}] = l
	}
	state := func(from, to, link string) api.LinkState {
		l := measured[[3]string{from, to, link}]
		l.From, l.To, l.Link, l.Up = from, to, link, slices.Contains(hears[from], to+"/"+link)
		if !l.Up {
			l.State = "dead"
		} else if l.State != "degraded" {
			l.State = "up"
		}
		return l
	}
	list := []api.LinkState{}
	nodes := st.Document.Config.Nodes
	for i := range nodes {
		for j := range nodes {
			if i == j || st.Member(nodes[i].Name) == nil || st.Member(nodes[j].Name) == nil {
				continue
			}
			for _, l := range st.Document.Config.Cluster.Joining(&nodes[j]) { // other links carry no heartbeats
				if slices.ContainsFunc(nodes[i].Links, func(x cib.NodeLink) bool { return x.Link == l.Link }) {
					// Members without a vote send each other no heartbeats.
					if one := state(nodes[i].Name, nodes[j].Name, l.Link); one.Up || len(local.Voters) == 0 || slices.Contains(local.Voters, one.From) || slices.Contains(local.Voters, one.To) {
						list = append(list, one)
					}
				}
			}
		}
	}
	return write(w, r, list)
}

func (s *Server) operations(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	st, _, err := s.newest(r.Context())
	if err != nil {
		return err
	}
	list := []api.Operation{}
	for i := range st.Pending {
		p := &st.Pending[i]
		list = append(list, api.Operation{Node: p.Node, Task: p.Task, Resource: p.Resource, Target: p.Target, Decision: fmt.Sprintf("%d.%d", p.ID.Term, p.ID.Transition),
			Since: time.Unix(p.Since, 0).UTC(), Reason: p.Reason})
	}
	return write(w, r, list)
}

func (s *Server) definition(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	switch form := r.URL.Query().Get("form"); form {
	case "", "xml":
		return s.cib(w, r, id)
	case "toml":
		st, _, err := s.newest(r.Context())
		if err != nil {
			return err
		}
		data, err := cibtoml.WriteDefinition(cibtoml.Definition{Document: st.Document, TieBreaker: st.TieBreaker}, cibtoml.Options{})
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", "application/toml")
		_, err = w.Write(data)
		return err
	default:
		return &badRequest{fmt.Errorf("form=%s is neither xml nor toml", form)}
	}
}
