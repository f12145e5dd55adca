package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
)

// What follows is version 2 of the protocol, for programs that are not the shell: docs/reference-api.md.

// ask2 exchanges JSON: version 2 refuses by name what it does not know.
func ask2[T any](ctx context.Context, c *Client, method, path string, body any) (reply T, err error) {
	req := request{method: method, path: path, accept: api.JSON, contentType: api.JSON}
	if body != nil {
		if req.body, err = json.Marshal(body); err != nil {
			return reply, fmt.Errorf("encode request: %w", err)
		}
	}
	res, err := c.exchange(ctx, &req)
	if err != nil {
		return reply, c.unreachable(err)
	}
	data, err := readBody(res)
	if err != nil {
		return reply, c.unreachable(ended(ctx, err))
	}
	if res.StatusCode/100 != 2 {
		return reply, refused(res, data)
	}
	if err := json.Unmarshal(data, &reply); err != nil {
		return reply, fmt.Errorf("read the daemon's answer: %w", err)
	}
	return reply, nil
}

// Cluster fetches what is to be said of the cluster as a whole.
func (c *Client) Cluster(ctx context.Context) (api.Cluster, error) {
	return ask2[api.Cluster](ctx, c, "GET", api.PathCluster, nil)
}

// Nodes lists the nodes with their states.
func (c *Client) Nodes(ctx context.Context) ([]api.Node, error) {
	return ask2[[]api.Node](ctx, c, "GET", api.PathNodes, nil)
}

// Links lists the links from node to node.
func (c *Client) Links(ctx context.Context) ([]api.LinkState, error) {
	return ask2[[]api.LinkState](ctx, c, "GET", api.PathLinks, nil)
}

// Resources lists the resources with where they are active.
func (c *Client) Resources(ctx context.Context) ([]api.Resource, error) {
	return ask2[[]api.Resource](ctx, c, "GET", api.PathResources, nil)
}

// Clients lists the programs that follow events or messages, on all nodes.
func (c *Client) Clients(ctx context.Context) ([]api.Client, error) {
	return ask2[[]api.Client](ctx, c, "GET", api.PathClients, nil)
}

// Send sends messages to the clients of a name, and says what came of them on each node.
func (c *Client) Send(ctx context.Context, o api.Send) (api.Delivery, error) {
	return ask2[api.Delivery](ctx, c, "POST", api.PathMessages, o)
}

// Certificates lists those with which clients on other machines are let in.
func (c *Client) Certificates(ctx context.Context) ([]api.Certificate, error) {
	return ask2[[]api.Certificate](ctx, c, "GET", api.PathCertificates, nil)
}

// Certify issues a certificate to a client on another machine.
func (c *Client) Certify(ctx context.Context, r api.CertificateRequest) (api.CertificateReply, error) {
	return ask2[api.CertificateReply](ctx, c, "POST", api.PathCertificates, r)
}

// Revoke revokes a certificate by its id, or all of a name.
func (c *Client) Revoke(ctx context.Context, of string) error {
	_, err := ask2[api.ProposeReply](ctx, c, "POST", api.PathRevoke, api.RevokeRequest{Of: of})
	return err
}

// Audit calls f for each record of the node's audit log as it was written, from the one with that number on. line is valid during the call.
func (c *Client) Audit(ctx context.Context, from uint64, f func(line []byte) error) error {
	lines, end, err := c.lines(ctx, api.PathAudit+"?from="+strconv.FormatUint(from, 10), api.Lines)
	if err != nil {
		return err
	}
	defer end()
	for lines.Scan() {
		if err := f(lines.Bytes()); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return c.unreachable(ended(ctx, err))
	}
	return nil
}

// Trace calls f for each message that comes to the node from the others, until ctx ends, f fails or the daemon ends it. The audit log has who
// looked.
func (c *Client) Trace(ctx context.Context, f func(api.Traced) error) error {
	return c.stream(ctx, api.PathTrace, func(_, _ string, data []byte) error {
		var m api.Traced
		if err := json.Unmarshal(data, &m); err != nil {
			return fmt.Errorf("read a trace: %w", err)
		}
		return f(m)
	})
}

// againAfter is how long Follow and Receive wait before they connect anew.
const againAfter = 500 * time.Millisecond

// again calls connect until ctx ends, stop says that it is over, or the daemon refuses.
func again(ctx context.Context, stopped *error, connect func() error) error {
	for {
		err := connect()
		var no *Error
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case *stopped != nil:
			return *stopped
		case errors.As(err, &no) && no.Reply.Code != api.CodeNoQuorum && no.Reply.Code != api.CodeState && no.Reply.Code != api.CodeUnknown:
			return err
		}
		pause := time.NewTimer(againAfter)
		select {
		case <-ctx.Done():
		case <-pause.C:
		}
		pause.Stop()
	}
}

// Follow calls f for each event, until ctx ends, f fails, or the daemon refuses. It connects anew after a break, and none is missed
// then and none comes twice; where that cannot be, there is an event api.EventReset.
func (c *Client) Follow(ctx context.Context, filter EventFilter, f func(api.Event) error) error {
	last := ""
	if filter.After > 0 {
		last = strconv.FormatUint(filter.After, 10)
	}
	var stopped error
	return again(ctx, &stopped, func() error {
		q := url.Values{}
		for name, value := range map[string]string{"after": last, "kind": strings.Join(filter.Kinds, ","), "node": filter.Node, "resource": filter.Resource} {
			if value != "" {
				q.Set(name, value)
			}
		}
		return c.stream(ctx, api.PathEvents2+"?"+q.Encode(), func(_, id string, data []byte) error {
			var e api.Event
			if err := json.Unmarshal(data, &e); err != nil {
				return fmt.Errorf("read an event: %w", err)
			}
			if stopped = f(e); stopped == nil && id != "" {
				last = id
			}
			return stopped
		})
	})
}

// Receive signs on under a name and calls f for each message to it, until ctx ends, f fails, or the daemon refuses. It signs on anew after
// a break; who sends meanwhile is told that nobody was there.
func (c *Client) Receive(ctx context.Context, name string, f func(api.Message) error) error {
	var stopped error
	return again(ctx, &stopped, func() error {
		return c.stream(ctx, api.PathMessages+"?"+url.Values{"name": {name}}.Encode(), func(kind, _ string, data []byte) error {
			if kind != "message" {
				return nil // says that we are signed on
			}
			var m api.Message
			if err := json.Unmarshal(data, &m); err != nil {
				return fmt.Errorf("read a message: %w", err)
			}
			stopped = f(m)
			return stopped
		})
	})
}

// Verdict says whether everything runs that should, and whether the cluster would survive the loss of each node. With
// stale the node answers by what it has, without asking the leader.
func (c *Client) Verdict(ctx context.Context, stale bool) (api.Verdict, error) {
	path := api.PathVerdict
	if stale {
		path += "?stale=1"
	}
	return ask2[api.Verdict](ctx, c, "GET", path, nil)
}

// Explain says why a resource is where it is, or with a node why it is there or not.
func (c *Client) Explain(ctx context.Context, resource, node string) (api.Explanation, error) {
	query := url.Values{"resource": {resource}, "node": {node}}
	return ask2[api.Explanation](ctx, c, "GET", api.PathExplain+"?"+query.Encode(), nil)
}

// Plan says what applying a definition would do.
func (c *Client) Plan(ctx context.Context, d api.Definition) (api.Plan, error) {
	return ask2[api.Plan](ctx, c, "POST", api.PathPlan, d)
}

// Apply makes a definition the whole configuration.
func (c *Client) Apply(ctx context.Context, r api.ApplyRequest) (api.ApplyReply, error) {
	return ask2[api.ApplyReply](ctx, c, "POST", api.PathApply, r)
}

// Results returns those of the newest operations.
func (c *Client) Results(ctx context.Context) (api.Results, error) {
	return ask2[api.Results](ctx, c, "GET", api.PathResults, nil)
}
