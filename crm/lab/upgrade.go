package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/store/command"
)

// UpgradeConfig describes a test of an upgrade: from a released version to this one, back, and again.
type UpgradeConfig struct {
	Released string // folder with the binaries of the release
	DemoConfig
}

// upgradeServices is how many small services run meanwhile, spread over the nodes.
const upgradeServices = 6

// upgrade is one run.
type upgrade struct {
	demo
	released string

	mu        sync.Mutex
	down      string         // node that is being exchanged: what runs there may move
	at        map[int]string // who answers for each service
	needless  []string       // moves of what ran elsewhere
	gap       time.Duration  // longest time without an answer, of any service
	written   int            // newest acknowledged write
	writeLost time.Duration  // longest time without one
}

// Upgrade starts three nodes of a released version on loopback, with services, secrets, revisions, fail counts and a client
// that writes all the time, and exchanges the version node by node: to this one, back to the release, and to this one again,
// then raises the feature level. Nothing may be fenced, moved without need, or lost.
func Upgrade(ctx context.Context, cfg UpgradeConfig) error {
	base, err := os.MkdirTemp("", "quorate-upgrade-")
	if err != nil {
		return err
	}
	u := &upgrade{demo: newDemo(cfg.DemoConfig, base), released: cfg.Released, at: map[int]string{}}
	defer u.killAll()
	if err := u.run(ctx); err != nil {
		return fmt.Errorf("%w (logs: %s/*.log)", err, base)
	}
	u.killAll() // a daemon that runs would write into the folder while it is removed
	return os.RemoveAll(base)
}

func (u *upgrade) run(ctx context.Context) error {
	if err := u.checkAddresses(); err != nil {
		return err
	}
	if err := u.found(ctx); err != nil {
		return err
	}
	if err := u.wait(ctx, demoStart, "the keys for secrets", func() error { return u.sealKeys(ctx) }); err != nil {
		return err
	}
	if err := u.fill(); err != nil {
		return err
	}
	if out, err := u.crm("alpha", "wait", "--timeout", "60s"); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	before, err := u.kept(ctx)
	if err != nil {
		return err
	}

	watch, end := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for i := range upgradeServices {
		wg.Go(func() { u.watch(watch, i) })
	}
	wg.Go(func() { u.write(watch) })
	err = u.exchange(ctx)
	end()
	wg.Wait()
	if err != nil {
		return err
	}

	after, err := u.kept(ctx)
	if err != nil {
		return err
	}
	if before != after {
		return fmt.Errorf("what was stored is not what it was:\n%s\nbefore:\n%s", after, before)
	}
	st, err := u.state(ctx)
	if err != nil {
		return err
	}
	if len(st.Fencing) > 0 {
		return fmt.Errorf("%d fencings, the first one: %+v", len(st.Fencing), st.Fencing[0])
	}
	if st.Feature != command.FeatureLevel {
		return fmt.Errorf("feature level %d, want %d", st.Feature, command.FeatureLevel)
	}
	// One more may have taken effect whose answer was not waited for.
	if got := value(st, "alpha", "written"); got != fmt.Sprint(u.written) && got != fmt.Sprint(u.written+1) {
		return fmt.Errorf("the last acknowledged write was %d, the cluster has %q", u.written, got)
	}
	if len(u.needless) > 0 {
		return fmt.Errorf("moved without need: %s", strings.Join(u.needless, "; "))
	}
	u.say("\nNothing fenced, moved without need or lost. %d writes; longest time without an acknowledged one %d ms, without an answer of a service %d ms.\n",
		u.written, u.writeLost.Milliseconds(), u.gap.Milliseconds())
	return nil
}

// found makes a cluster of three nodes of the release.
func (u *upgrade) found(ctx context.Context) error {
	for _, n := range demoNodes {
		if err := u.enter(ctx, u.released, "upgrade", "alpha", n.name, n.address); err != nil {
			return err
		}
	}
	return nil
}

// sealKeys fails while a node has not reported the key to which secrets are sealed. It would get the secret later, which is a change.
func (u *upgrade) sealKeys(ctx context.Context) error {
	st, err := u.state(ctx)
	if err != nil {
		return err
	}
	for i := range st.Members {
		if m := &st.Members[i]; len(m.Seal) == 0 {
			return fmt.Errorf("%s has none yet", m.Name)
		}
	}
	return nil
}

// fill configures services, and leaves something of each kind that the cluster keeps.
func (u *upgrade) fill() error {
	lines := []string{"primitive power stonith:fence_demo params base=" + u.base + ` pcmk_host_list="alpha beta gamma"`, "rsc_defaults resource-stickiness=100"}
	for i := range upgradeServices {
		lines = append(lines, fmt.Sprintf("primitive web%d ocf:quorate:Http params listen=%s binary=%s state=%s op monitor interval=1s",
			i, upgradeAddress(i), filepath.Join(u.cfg.Bin, "quorate-lab"), u.base))
	}
	file := filepath.Join(u.base, "services.crm")
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		return err
	}
	secret := filepath.Join(u.base, "secret")
	if err := os.WriteFile(secret, []byte("very-private"), 0o600); err != nil {
		return err
	}
	for _, args := range [][]string{
		{"configure", "load", "update", file},
		{"configure", "primitive", "passing", "ocf:quorate:Http", "meta", "target-role=Stopped"},
		{"configure", "delete", "passing"},
		{"node", "attribute", "beta", "set", "site", "north"},
		{"resource", "failcount", "web1", "set", "gamma", "3"},
	} {
		if out, err := u.crm("alpha", args...); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
	}
	return u.pipe("alpha", secret, "secret", "set", "db")
}

func upgradeAddress(i int) string { return fmt.Sprintf("127.0.0.100:%d", 8080+i) }

func (u *upgrade) client(node string) *client.Client {
	return client.New(filepath.Join(u.root(node), "run", "api.sock"))
}

func (u *upgrade) state(ctx context.Context) (*command.State, error) {
	ctx, cancel := context.WithTimeout(ctx, demoStart)
	defer cancel()
	return u.client("beta").State(ctx, false)
}

// kept is what must be there after all upgrades as it was before, as text.
func (u *upgrade) kept(ctx context.Context) (string, error) {
	st, err := u.state(ctx)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, c := range st.Changes {
		fmt.Fprintf(&b, "revision %d: %s by %s\n", c.Index, strings.Join(c.Objects, " "), c.Actor)
	}
	for _, s := range st.Secrets {
		fmt.Fprintf(&b, "secret %s for %d nodes\n", s.Name, len(s.Sealed))
	}
	text, err := u.crm("beta", "configure", "show")
	return b.String() + text, err
}

func value(st *command.State, node, name string) string {
	for i := range st.Document.Status.Nodes {
		n := &st.Document.Status.Nodes[i]
		for _, set := range n.Attributes {
			for _, p := range set.Pairs {
				if n.Name == node && p.Name == name {
					return p.Value
				}
			}
		}
	}
	return ""
}

// exchange goes to this version, back, and to this version for good.
func (u *upgrade) exchange(ctx context.Context) error {
	for _, step := range []struct{ what, bin string }{{"to this version", u.cfg.Bin}, {"back to the release", u.released}, {"to this version again", u.cfg.Bin}} {
		u.say("\nNode by node %s\n", step.what)
		for _, n := range demoNodes {
			if err := u.one(ctx, n.name, step.bin); err != nil {
				return fmt.Errorf("%s %s: %w", n.name, step.what, err)
			}
		}
	}
	return u.show("alpha", "cluster", "upgrade", "finish")
}

// one exchanges the version of a node, as its administrator would.
func (u *upgrade) one(ctx context.Context, node, bin string) error {
	u.mu.Lock()
	u.down = node
	u.mu.Unlock()
	daemon := u.nodes[node]
	if err := daemon.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	if err := u.wait(ctx, time.Minute, "the daemon to stop", func() error {
		if n := len(u.processes(node)); n > 0 {
			return fmt.Errorf("%d processes are left", n)
		}
		return nil
	}); err != nil {
		return err
	}
	if err := u.startWith(node, bin); err != nil {
		return err
	}
	if err := u.wait(ctx, time.Minute, "it to be back", func() error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		st, err := u.client(node).State(ctx, false)
		if err == nil && !st.Member(node).Online {
			err = errors.New("it is not online")
		}
		return err
	}); err != nil {
		return err
	}
	if out, err := u.crm(node, "wait", "--timeout", "60s"); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.down = ""
	u.say("  %s: back, and the cluster has settled\n", node)
	return nil
}

// watch asks a service who serves it.
func (u *upgrade) watch(ctx context.Context, i int) {
	c := &http.Client{Timeout: 500 * time.Millisecond, Transport: &http.Transport{DisableKeepAlives: true}}
	last := time.Now()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		res, err := c.Get("http://" + upgradeAddress(i) + "/")
		if err != nil {
			continue
		}
		body, err := io.ReadAll(io.LimitReader(res.Body, 1024))
		res.Body.Close()
		if err != nil {
			continue
		}
		node := strings.TrimPrefix(strings.TrimSpace(string(body)), "hello from ")
		u.mu.Lock()
		u.gap = max(u.gap, time.Since(last))
		last = time.Now()
		if was := u.at[i]; was != "" && was != node && was != u.down {
			u.needless = append(u.needless, fmt.Sprintf("web%d from %s to %s while %q was exchanged", i, was, node, u.down))
		}
		u.at[i] = node
		u.mu.Unlock()
	}
}

// write sets an attribute to the next number, by any node that answers.
func (u *upgrade) write(ctx context.Context) {
	last := time.Now()
	for n, at := 1, 0; ctx.Err() == nil; at++ {
		node := demoNodes[at%len(demoNodes)].name
		once, cancel := context.WithTimeout(ctx, 5*time.Second)
		_, err := u.client(node).Propose(once, &command.Entry{Kind: command.KindAttributes,
			Attributes: []command.Attribute{{Node: "alpha", Name: "written", Value: fmt.Sprint(n)}}})
		cancel()
		if err == nil {
			u.mu.Lock()
			u.written, u.writeLost = n, max(u.writeLost, time.Since(last))
			last = time.Now()
			u.mu.Unlock()
			n++
		}
		pause := time.NewTimer(10 * time.Millisecond)
		select {
		case <-ctx.Done():
		case <-pause.C:
		}
	}
}

// Releases lists the folders below dir that have the binaries of a release.
func Releases(dir string) ([]string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	list, err := filepath.Glob(filepath.Join(dir, "*", "quorated"))
	for i := range list {
		list[i] = filepath.Dir(list[i])
	}
	slices.Sort(list)
	return list, err
}
