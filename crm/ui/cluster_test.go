package ui

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/simulate"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
	"github.com/quorate/quorate/crm/ui/compat"
	"github.com/quorate/quorate/crm/ui/shell"
	"github.com/quorate/quorate/crm/ui/web"
)

// cluster is three nodes a, b and c behind the real API server. Entries are applied as they come, and what the policy
// then decides is carried out at once, without agents.
type cluster struct {
	t      *testing.T
	socket string

	mu    sync.Mutex // guards what follows
	state *command.State
	local api.Local
	// failing are the operations that fail, and done the starts and stops so far, such as "stop web a".
	failing []simulate.OpSpec
	done    []string
	// stuck keeps decisions from being carried out.
	stuck bool

	page *http.Client // nil until the page is asked
	site string
}

const testAgent = `<resource-agent name="Dummy"><version>1.1</version><parameters>
<parameter name="port"><content type="integer"/></parameter><parameter name="password"><content type="string"/></parameter>
<parameter name="pcmk_host_list"><content type="string"/></parameter></parameters>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/>
<action name="promote" timeout="20s"/><action name="demote" timeout="20s"/></actions></resource-agent>`

func newCluster(t *testing.T, statements string) *cluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "ui") // a socket's name must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	c := &cluster{t: t, socket: filepath.Join(dir, "api.sock"), state: command.New(), local: api.Local{
		Node: "a", Cluster: "test", ClusterID: "x", Leader: "a", Quorate: true, Idle: true, Voters: []string{"a", "b", "c"}, Health: &api.Health{}}}
	for i, name := range c.local.Voters {
		m := command.MemberAdd{Name: name, Key: []byte(name), Links: []cib.NodeLink{{Link: "lan", Address: fmt.Sprint("10.0.0.", i+1)}}, Feature: command.FeatureLevel}
		e := &command.Entry{Kind: command.KindMemberAdd, MemberAdd: &m}
		if i == 0 {
			e = &command.Entry{Kind: command.KindBootstrap, Bootstrap: &command.Bootstrap{ClusterID: "x", Name: "test", CA: []byte("ca"), First: m}}
		}
		if _, out, err := c.propose(t.Context(), e); err != nil || out.Err != nil {
			t.Fatal(err, out.Err)
		}
	}
	c.edit(func(st *command.State) {
		st.Members = append([]command.Member{}, st.Members...)
		for i := range st.Members {
			st.Members[i].Online, st.Members[i].Incarnation = true, 1
		}
	})
	c.inject(simulate.Injection{Up: c.local.Voters})
	c.serve()
	t.Setenv("QUORATE_SOCKET", c.socket)
	if out, ok := c.script("configure\n" + statements + "\ncommit\n"); !ok {
		t.Fatal(out)
	}
	c.done = nil
	return c
}

func (c *cluster) serve() {
	s, err := server.New(server.Config{Policy: &acl.Policy{Admins: []uint32{uint32(os.Getuid())}}, Backend: fakeBackend{cluster: c}})
	if err != nil {
		c.t.Fatal(err)
	}
	l, err := net.Listen("unix", c.socket)
	if err != nil {
		c.t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Run(c.t.Context(), l) }()
	c.t.Cleanup(func() {
		if err := <-done; err != nil {
			c.t.Log("the server ended with", err)
		}
	})
}

func (c *cluster) now() *command.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

// edit makes a new state of the present one, and lets the cluster react.
func (c *cluster) edit(change func(st *command.State)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := *c.state
	next.Index++
	change(&next)
	c.state = &next
	c.settle()
}

func (c *cluster) inject(in simulate.Injection) {
	c.edit(func(st *command.State) {
		m, err := policy.State(policy.Input{Document: st.Document, Now: time.Now(), Quorate: true})
		if err != nil {
			c.t.Fatal(err)
		}
		var problems []string
		if st.Document, _, problems = simulate.Inject(st.Document, m, in, time.Now()); len(problems) > 0 {
			c.t.Fatal(problems)
		}
	})
}

// fail has these operations fail from now on, and no others.
func (c *cluster) fail(specs ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failing = nil
	for _, text := range specs {
		spec, err := simulate.ParseOpSpec(text)
		if err != nil {
			c.t.Fatal(err)
		}
		c.failing = append(c.failing, spec)
	}
}

func (c *cluster) propose(_ context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.Time = time.Now().UnixMilli()
	data, err := e.Encode()
	if err != nil {
		return 0, command.Outcome{}, err
	}
	next, out := command.Apply(c.state, c.state.Index+1, 1, data)
	c.state = next
	c.settle()
	return next.Index, out, nil
}

// settle carries out decisions until nothing is left to do.
func (c *cluster) settle() {
	for round := 0; round < 10 && !c.stuck && len(c.state.Document.Config.Resources) > 0; round++ {
		d, err := policy.Decide(policy.Input{Document: c.state.Document, Now: time.Now().UTC(), Quorate: true})
		if err != nil {
			c.t.Error(err)
		}
		if err != nil || len(d.Graph.Synapses) == 0 {
			return
		}
		run := simulate.Execute(c.state.Document, d, c.failing, time.Now())
		for _, e := range run.Events {
			if a := e.Action; a != nil && !e.Plain && a.Kind == transition.ResourceOp && (a.Task == "start" || a.Task == "stop") {
				c.done = append(c.done, a.Task+" "+a.Resource.ID+" "+a.Node)
			}
		}
		next := *c.state
		next.Document = run.Document
		c.state = &next
	}
}

// run runs a command line of crm or of one of the tools.
func (c *cluster) run(line string) (output string, ok bool) {
	words := strings.Fields(line)
	var out bytes.Buffer
	if tool, is := compat.Lookup(words[0]); is {
		code := tool(compat.IO{In: strings.NewReader(""), Out: &out, Err: &out}, words[1:])
		return out.String(), code == 0
	}
	code := shell.Run(c.t.Context(), shell.Config{In: strings.NewReader(""), Out: &out, Err: &out}, words[1:])
	return out.String(), code == 0
}

func (c *cluster) script(text string) (output string, ok bool) {
	var out bytes.Buffer
	code := shell.Run(c.t.Context(), shell.Config{In: strings.NewReader(text), Out: &out, Err: &out}, nil)
	return out.String(), code == 0
}

func (c *cluster) must(line string) string {
	c.t.Helper()
	out, ok := c.run(line)
	if !ok {
		c.t.Fatalf("%s: %s", line, out)
	}
	return out
}

// ask sends a request; it is a GET without a body.
func (c *cluster) ask(by *http.Client, url string, body any) (answer string, ok bool) {
	c.t.Helper()
	method, data := http.MethodGet, []byte(nil)
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			c.t.Fatal(err)
		}
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(c.t.Context(), method, url, bytes.NewReader(data))
	if err != nil {
		c.t.Fatal(err)
	}
	req.Header.Set("X-Quorate", "1")
	resp, err := by.Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if data, err = io.ReadAll(resp.Body); err != nil {
		c.t.Fatal(err)
	}
	return string(data), resp.StatusCode == http.StatusOK
}

// api asks the API as a program does.
func (c *cluster) api(path string, body any) (answer string, ok bool) {
	c.t.Helper()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", c.socket)
	}
	return c.ask(&http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}, "http://node"+path, body)
}

// web asks the server of the page as the page does.
func (c *cluster) web(path string, body any) (answer string, ok bool) {
	c.t.Helper()
	if c.page == nil {
		said, out := io.Pipe()
		go func() {
			cfg := web.Config{Daemon: web.Daemon{Client: client.New(c.socket), Remote: true}, Listen: "127.0.0.1:0", Metrics: true, Out: out}
			out.CloseWithError(web.Run(c.t.Context(), cfg))
		}()
		link := ""
		for lines := bufio.NewScanner(said); !strings.HasPrefix(link, "http") && lines.Scan(); {
			link = strings.TrimSpace(lines.Text())
		}
		go func() { _, _ = io.Copy(io.Discard, said) }()
		jar, _ := cookiejar.New(nil) // it has no error without options
		c.page = &http.Client{Jar: jar}
		c.site, _, _ = strings.Cut(link, "/login")
		c.ask(c.page, link, nil)
	}
	return c.ask(c.page, c.site+path, body)
}
