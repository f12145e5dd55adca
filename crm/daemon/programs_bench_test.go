package daemon

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// benchCluster is three real daemons. spent is the processor time of their node processes.
func benchCluster(b *testing.B) (machines []*machine, spent func() time.Duration) {
	machines = make([]*machine, 3)
	var runners []int
	spent = func() (sum time.Duration) {
		for _, pid := range runners {
			sum += nodeTime(b, pid)
		}
		return sum
	}
	for i, name := range []string{"alpha", "beta", "gamma"} {
		m := newMachine(b)
		machines[i] = m
		runners = append(runners, m.runs().cmd.Process.Pid)
		if i == 0 {
			must(b, m.client().Init(b.Context(), api.InitRequest{Cluster: "test", Node: name, Links: m.links()}))
			continue
		}
		token, err := machines[0].client().Token(b.Context(), api.TokenRequest{Node: name})
		must(b, err)
		must(b, m.client().Join(b.Context(), api.JoinRequest{Token: token.Token, Node: name, Links: m.links()}))
	}
	for after := uint64(0); ; {
		s, err := machines[0].client().Wait(b.Context(), after, patience)
		must(b, err)
		if len(s.Members) == 3 && !slices.ContainsFunc(s.Members, func(m command.Member) bool { return !m.Online }) {
			return machines, spent
		}
		after = s.Index
	}
}

// Messages from clients of a name to one client of it on each of three nodes, one or ten in a request; each sender waits for its answers.
func BenchmarkLive_Messages(b *testing.B) {
	machines, spent := benchCluster(b)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	got := make([]atomic.Int64, len(machines))
	for i, m := range machines {
		go func() {
			_ = m.client().Receive(ctx, "counter", func(api.Message) error { got[i].Add(1); return nil })
		}()
	}
	for signed := 0; signed < len(machines); {
		list, err := machines[0].client().Clients(ctx)
		must(b, err)
		signed = len(list)
	}
	for _, ordered := range []bool{false, true} {
		for _, way := range []struct{ senders, texts int }{{3, 1}, {24, 1}, {24, 10}} {
			if ordered && way.texts > 1 {
				continue // more than a user may send in a second
			}
			b.Run(fmt.Sprintf("ordered=%v/senders=%d/texts=%d", ordered, way.senders, way.texts), func(b *testing.B) {
				texts := slices.Repeat([]string{"1"}, way.texts)
				var sent atomic.Int64
				var group sync.WaitGroup
				before := spent()
				for i := range way.senders {
					group.Go(func() {
						c := client.New(machines[i%len(machines)].paths.Socket())
						for sent.Add(int64(way.texts)) <= int64(b.N) {
							d, err := c.Send(ctx, api.Send{Name: "counter", Texts: texts, Ordered: ordered})
							if err != nil || len(d.Nodes) != len(machines) {
								b.Errorf("%+v, %v", d, err)
								return
							}
						}
					})
				}
				group.Wait()
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "messages/s")
				b.ReportMetric(float64(b.N)/(spent()-before).Seconds(), "messages/cpu-s")
			})
		}
	}
}

// Events to 1,000 clients of one node, three quarters of which have a filter: as many as they take, and 200,000 deliveries a second with
// the time from the first client that sees an entry to each of the others.
func BenchmarkLive_Events(b *testing.B) {
	const subscribers, tickets = 1000, 10
	m := newMachine(b)
	d := m.runs()
	must(b, m.client().Init(b.Context(), api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links()}))
	f := &followers{first: map[uint64]time.Time{}}
	for i := range subscribers {
		query := ""
		if i%4 > 0 {
			query = "?kind=ticket"
		}
		f.follow(b, m.paths.Socket(), query, i%20 == 0)
	}
	rounds, want := 0, int64(0)
	for _, rate := range []int{0, 200000} {
		b.Run(fmt.Sprintf("rate=%d", rate), func(b *testing.B) {
			f.forget()
			before, began := nodeTime(b, d.cmd.Process.Pid), want
			for start := time.Now(); want-began < int64(b.N); rounds++ {
				list := make([]cib.TicketState, tickets)
				for i := range list {
					list[i] = cib.TicketState{ID: fmt.Sprint("t", i), Granted: strconv.FormatBool(rounds%2 == 0)}
				}
				if rate > 0 {
					time.Sleep(time.Until(start.Add(time.Duration(want-began) * time.Second / time.Duration(rate))))
				}
				_, err := m.client().Propose(b.Context(), &command.Entry{Kind: command.KindTickets, Tickets: list})
				must(b, err)
				want += tickets * subscribers
				for f.delivered.Load() < want-50*tickets*subscribers { // they keep up
					time.Sleep(time.Millisecond)
				}
			}
			for f.delivered.Load() < want {
				time.Sleep(time.Millisecond)
			}
			b.ReportMetric(float64(want-began)/b.Elapsed().Seconds(), "deliveries/s")
			b.ReportMetric(float64(want-began)/(nodeTime(b, d.cmd.Process.Pid)-before).Seconds(), "deliveries/cpu-s")
			b.ReportMetric(float64(f.late(99).Microseconds())/1000, "p99-ms")
		})
	}
	for _, c := range f.conns {
		c.Close()
	}
	f.group.Wait()
}

// followers are clients that follow events.
type followers struct {
	conns     []net.Conn
	group     sync.WaitGroup
	delivered atomic.Int64 // events about tickets

	mu     sync.Mutex // guards what follows
	first  map[uint64]time.Time
	spread []time.Duration
}

// follow opens a stream. Of those that are timed it is known how long after the first one they see an entry.
func (f *followers) follow(b *testing.B, socket, query string, timed bool) {
	c, err := net.Dial("unix", socket)
	must(b, err)
	f.conns = append(f.conns, c)
	_, err = fmt.Fprintf(c, "GET /v2/events%s HTTP/1.1\r\nHost: q\r\n\r\n", query)
	must(b, err)
	head := make([]byte, 4096)
	_, err = c.Read(head)
	must(b, err)
	f.group.Go(func() {
		mark := []byte("event: ticket")
		newest := uint64(0)
		buf, kept := make([]byte, 64<<10), 0
		for {
			n, err := c.Read(buf[kept:])
			if err != nil {
				return
			}
			n += kept
			f.delivered.Add(int64(bytes.Count(buf[:n], mark)))
			if timed {
				newest = f.saw(buf[:n], newest, time.Now())
			}
			kept = copy(buf, buf[max(0, n-len(mark)+1):n]) // a mark may stand in two reads
		}
	})
}

// saw notes the entries that end in a text, and returns the newest. The text begins with the end of the one before, which may hold an id again.
func (f *followers) saw(text []byte, newest uint64, now time.Time) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		at := bytes.Index(text, []byte("\nid: "))
		if at < 0 {
			return newest
		}
		text = text[at+5:]
		line, _, whole := bytes.Cut(text, []byte("\n"))
		if id, err := strconv.ParseUint(string(line), 10, 64); err == nil && whole && id > newest { // the last event of an entry
			newest = id
			if t, seen := f.first[id]; seen {
				f.spread = append(f.spread, now.Sub(t))
			} else {
				f.first[id] = now
			}
		}
	}
}

func (f *followers) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.spread = nil
}

// late is the time within which so many percent came.
func (f *followers) late(percent int) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.spread) == 0 {
		return 0
	}
	slices.Sort(f.spread)
	return f.spread[len(f.spread)*percent/100]
}

// childrenOf lists the processes that a runner has started.
func childrenOf(b testing.TB, runner int) []string {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", runner)) // each has those that it started
	must(b, err)
	children := ""
	for _, name := range threads {
		list, err := os.ReadFile(name)
		must(b, err)
		children += string(list)
	}
	return strings.Fields(children)
}

// nodeTime is the processor time that the node process has taken, which the process with the number has started.
func nodeTime(b *testing.B, runner int) time.Duration {
	out := time.Duration(0)
	for _, pid := range childrenOf(b, runner) {
		data, err := os.ReadFile("/proc/" + pid + "/stat")
		must(b, err)
		_, rest, _ := strings.Cut(string(data), ") ")
		fields := strings.Fields(rest)
		for _, text := range fields[11:13] { // in ticks of 10 ms
			n, err := strconv.Atoi(text)
			must(b, err)
			out += time.Duration(n) * 10 * time.Millisecond
		}
	}
	return out
}
