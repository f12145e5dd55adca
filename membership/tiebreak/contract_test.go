package tiebreak_test

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fencing/disk"
	"github.com/quorate/quorate/membership/tiebreak"
	"github.com/quorate/quorate/membership/tiebreak/arbiter"
	"github.com/quorate/quorate/membership/tiebreak/bucket"
	"github.com/quorate/quorate/membership/tiebreak/disks"
)

const cluster = "c1"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func value[T any](v T, err error) func(t *testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		must(t, err)
		return v
	}
}

// serveArbiter runs an arbiter on loopback until stop is called or the test ends.
func serveArbiter(t *testing.T, folder arbiter.Folder) (address string, stop func()) {
	server := value(arbiter.Open(folder, log.New(io.Discard, "", 0)))(t)
	l := value(net.Listen("tcp", "127.0.0.1:0"))(t)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- server.Serve(ctx, l) }()
	stop = sync.OnceFunc(func() {
		cancel()
		must(t, <-done)
	})
	t.Cleanup(stop)
	return l.Addr().String(), stop
}

// mockS3 has the objects of a bucket. Some writes meet a conflict, and some are stored although their answer is an error.
type mockS3 struct {
	unconditional bool

	mu      sync.Mutex
	objects map[string][]byte
	writes  map[string]int
}

func (m *mockS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	m.mu.Lock()
	defer m.mu.Unlock()
	fail := func(status int, code string) {
		http.Error(w, "<Error><Code>"+code+"</Code></Error>", status)
	}
	old, exists := m.objects[r.URL.Path]
	// Only a first attempt fails, so that no request runs out of retries.
	attempt := r.URL.Path + string(body)
	m.writes[attempt]++
	first := m.writes[attempt] == 1
	switch {
	case !strings.Contains(r.Header.Get("Authorization"), "Credential=id/"):
		fail(http.StatusForbidden, "InvalidAccessKeyId")
	case !strings.HasPrefix(r.URL.Path, "/bucket/"):
		fail(http.StatusNotFound, "NoSuchBucket")
	case r.Method == http.MethodGet && !exists:
		fail(http.StatusNotFound, "NoSuchKey")
	case r.Method == http.MethodGet:
		_, _ = w.Write(old)
	case first && len(m.writes)%3 == 0:
		fail(http.StatusConflict, "ConditionalRequestConflict")
	case exists && r.Header.Get("If-None-Match") == "*" && !m.unconditional:
		fail(http.StatusPreconditionFailed, "PreconditionFailed")
	default:
		if m.objects[r.URL.Path] = body; first && len(m.writes)%5 == 0 {
			fail(http.StatusInternalServerError, "InternalError")
		}
	}
}

func serveBucket(t *testing.T, unconditional bool) *tiebreak.Settings {
	server := httptest.NewUnstartedServer(&mockS3{unconditional: unconditional, objects: map[string][]byte{}, writes: map[string]int{}})
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return &tiebreak.Settings{Kind: tiebreak.S3, Address: server.URL + "/bucket/", CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))}
}

func newDisks(t *testing.T, count int) (paths []string) {
	for range count {
		path := filepath.Join(t.TempDir(), "disk")
		must(t, os.WriteFile(path, make([]byte, 1<<20), 0o600))
		must(t, disk.Create(path, 5*time.Second, false))
		// A test makes each disk known to the cluster.
		value(disks.NewPool().Store([]string{path}, disks.Places-1).Claim(t.Context(), tiebreak.Key{Cluster: cluster, Round: 1, Trial: true}, "x"))(t)
		paths = append(paths, path)
	}
	return paths
}

// onDisks gives each node a pool of its own. With gaps, each of three nodes lacks another one of the disks.
func onDisks(count int, gaps bool) func(t *testing.T) func(int) tiebreak.Store {
	return func(t *testing.T) func(int) tiebreak.Store {
		all := newDisks(t, count)
		return func(node int) tiebreak.Store {
			paths := slices.Clone(all)
			if gaps {
				paths[node%count] += ".missing"
			}
			return disks.NewPool().Store(paths, node)
		}
	}
}

// stores make a tie-breaker each, and then its store for each node.
var stores = map[string]func(t *testing.T) func(node int) tiebreak.Store{
	"arbiter": func(t *testing.T) func(int) tiebreak.Store {
		folder := arbiter.Folder(t.TempDir())
		address, _ := serveArbiter(t, folder)
		token := value(folder.Admit("shop"))(t)
		return func(int) tiebreak.Store { return value(arbiter.NewClient(address, token))(t) }
	},
	"bucket": func(t *testing.T) func(int) tiebreak.Store {
		settings := serveBucket(t, false)
		return func(int) tiebreak.Store { return value(bucket.New(settings, "id:key\n", "a"))(t) }
	},
	"one disk":              onDisks(1, false),
	"two disks":             onDisks(2, false),
	"three disks with gaps": onDisks(3, true),
}

func TestStores_KeepTheContract(t *testing.T) {
	for name, open := range stores {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			of := open(t)
			nodes := []tiebreak.Store{of(0), of(1), of(2)}
			claim := func(node int, key tiebreak.Key, holder string) string {
				t.Helper()
				return value(nodes[node].Claim(t.Context(), key, holder))(t)
			}
			key := tiebreak.Key{Cluster: cluster, Lineage: "one"}
			for key.Round = 1; key.Round <= 12; key.Round++ {
				if got := claim(0, key, ""); got != "" {
					t.Fatalf("round %d has the holder %q before any claim", key.Round, got)
				}
				// Some claims are given up after a moment, as if their answers were lost. Those that were answered agree with the repeats.
				answers := make([]string, len(nodes))
				var group sync.WaitGroup
				for i, store := range nodes {
					group.Go(func() {
						limit := time.Minute
						if key.Round%2 == 0 {
							limit = time.Duration(key.Round) * time.Duration(i+1) * 200 * time.Microsecond
						}
						ctx, cancel := context.WithTimeout(t.Context(), limit)
						defer cancel()
						var err error
						if answers[i], err = store.Claim(ctx, key, fmt.Sprint("node ", i)); err != nil && limit == time.Minute {
							t.Error(err)
						}
					})
				}
				group.Wait()
				for i := range nodes {
					answers = append(answers, claim(i, key, fmt.Sprint("node ", i)), claim(i, key, ""))
				}
				answers = slices.Compact(slices.DeleteFunc(answers, func(holder string) bool { return holder == "" }))
				if len(answers) != 1 || !strings.HasPrefix(answers[0], "node ") {
					t.Fatalf("round %d has the holders %q", key.Round, answers)
				}
			}

			longest := strings.Repeat("x", tiebreak.MaxHolder)
			if got := claim(0, key, longest); got != longest {
				t.Errorf("the first claim of a round is answered with %q", got)
			}
			trial := tiebreak.Key{Cluster: cluster, Lineage: "one", Round: 1000, Trial: true}
			if err := nodes[1].Probe(t.Context(), cluster); errors.As(err, new(tiebreak.DegradedError)) != strings.HasSuffix(name, "gaps") || err != nil && !strings.HasSuffix(name, "gaps") {
				t.Errorf("Probe() = %v", err)
			}
			if claim(1, trial, "test") != "test" || claim(1, key, "other") != longest {
				t.Error("a probe or a test has changed a claim")
			}
			if got := claim(2, tiebreak.Key{Cluster: cluster, Lineage: "one", Round: 3}, "late"); got == "late" || got == "" {
				t.Errorf("a late claim of an earlier round is answered with %q", got)
			}
			if got := claim(2, tiebreak.Key{Cluster: cluster, Lineage: "two", Round: key.Round}, "other"); got == longest || claim(2, key, "") != longest {
				t.Errorf("a claim of another lineage is answered with %q, or has replaced the first", got)
			}
			for _, bad := range []string{longest + "x", "a\nb", "ä", tiebreak.Superseded(1)} {
				if _, err := nodes[0].Claim(t.Context(), key, bad); err == nil {
					t.Errorf("the holder %q is taken", bad)
				}
			}
		})
	}
}

// A server that accepts connections and never answers does not hold a claim beyond its context.
func TestStores_EndWithTheirContext(t *testing.T) {
	silent := value(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer func() { must(t, silent.Close()) }()
	folder := arbiter.Folder(t.TempDir())
	serveArbiter(t, folder)
	for _, store := range []tiebreak.Store{
		value(arbiter.NewClient(silent.Addr().String(), value(folder.Admit("shop"))(t)))(t),
		value(bucket.New(&tiebreak.Settings{Address: "http://" + silent.Addr().String() + "/bucket"}, "id:key", "a"))(t),
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		if _, err := store.Claim(ctx, tiebreak.Key{Cluster: cluster, Round: 1}, "a"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%T: Claim() = %v", store, err)
		}
		cancel()
	}
}

func refused(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want one with %q", err, want)
	}
}

func TestArbiter_KeepsClustersApart(t *testing.T) {
	folder := arbiter.Folder(t.TempDir())
	_, err := folder.Admit("shop")
	refused(t, err, "start it first")
	address, stop := serveArbiter(t, folder)
	shop, mail := value(folder.Admit("shop"))(t), value(folder.Admit("mail"))(t)
	key := tiebreak.Key{Cluster: cluster, Round: 7}
	claim := func(token string, key tiebreak.Key, holder string) (string, error) {
		return value(arbiter.NewClient(address, token))(t).Claim(t.Context(), key, holder)
	}
	if value(claim(shop, key, "a"))(t) != "a" || value(claim(mail, tiebreak.Key{Cluster: cluster, Round: 9}, "m"))(t) != "m" {
		t.Fatal("one cluster sees the claims of the other")
	}
	_, err = arbiter.Open(folder, nil)
	refused(t, err, "locked")
	stop()
	address, _ = serveArbiter(t, folder)
	if got := value(claim(shop, key, "b"))(t); got != "a" {
		t.Errorf("after a restart the holder is %q", got)
	}
	_, err = claim(shop, tiebreak.Key{Cluster: "c2", Round: 8}, "b")
	refused(t, err, "another cluster uses the token")
	for name, want := range map[string]string{"shop": "admitted already", "../x": "cannot be the name", "": "cannot be the name"} {
		_, err = folder.Admit(name)
		refused(t, err, want)
	}
	_, err = arbiter.NewClient(address, shop[:len(shop)-2])
	refused(t, err, "not a whole token")

	must(t, folder.Revoke("shop"))
	if list := value(folder.List())(t); len(list) != 1 || list["mail"].Claim.Holder != "m" {
		t.Errorf("List() = %+v", list)
	}
	value(folder.Admit("shop"))(t)
	_, err = claim(shop, key, "b")
	refused(t, err, "not admitted")
	address, _ = serveArbiter(t, arbiter.Folder(t.TempDir()))
	_, err = claim(mail, key, "b")
	refused(t, err, "another key")
}

func TestBucket_Refusals(t *testing.T) {
	probe := func(s *tiebreak.Settings, secret string) error {
		store, err := bucket.New(s, secret, "a")
		if err != nil {
			return err
		}
		return store.Probe(t.Context(), cluster)
	}
	if err := probe(serveBucket(t, true), "id:key"); !errors.Is(err, bucket.ErrUnconditional) {
		t.Errorf("Probe() of a server that overwrites = %v", err)
	}
	good := serveBucket(t, false)
	refused(t, probe(good, "key"), "ACCESS_KEY:SECRET_KEY")
	refused(t, probe(good, "other:key"), "check the keys")
	refused(t, probe(&tiebreak.Settings{Address: good.Address}, "id:key"), "certificate")
	missing := value(bucket.New(&tiebreak.Settings{Address: strings.Replace(good.Address, "bucket", "gone", 1), CA: good.CA}, "id:key", "a"))(t)
	_, err := missing.Claim(t.Context(), tiebreak.Key{Cluster: cluster}, "")
	refused(t, err, "NoSuchBucket")
}

// The loser of a race gets its answer although the server keeps its write waiting.
func TestBucket_WriteWaitsForALock(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.ReadAll(r.Body); err == nil && r.Method == http.MethodPut {
			<-r.Context().Done()
		}
		_, _ = io.WriteString(w, "b")
	}))
	defer server.Close()
	store := value(bucket.New(&tiebreak.Settings{Address: server.URL + "/bucket"}, "id:key", "a"))(t)
	if got := value(store.Claim(t.Context(), tiebreak.Key{Cluster: cluster}, "a"))(t); got != "b" {
		t.Errorf("Claim() = %q", got)
	}
}

func TestDisks_Refusals(t *testing.T) {
	paths := newDisks(t, 2)
	claim := func(cluster string, paths ...string) error {
		_, err := disks.NewPool().Store(paths, 0).Claim(t.Context(), tiebreak.Key{Cluster: cluster, Round: 1}, "a")
		return err
	}
	refused(t, claim("c2", paths[0]), "another cluster")
	refused(t, claim(cluster, paths[0], paths[1]+".gone", paths[1]+".lost"), "no such file")
	must(t, os.Symlink(paths[0], paths[0]+".link"))
	refused(t, claim(cluster, paths[0], paths[0]+".link"), "the same disk")
	refused(t, claim(cluster, os.DevNull), "neither a block device nor a file")
	must(t, disk.Create(paths[0], 5*time.Second, true))
	refused(t, claim(cluster, paths[0]), "new to this cluster")
	must(t, os.Truncate(paths[1], 260<<10))
	refused(t, claim(cluster, paths[1]), "too small")
}

func TestSettings_Validate(t *testing.T) {
	const secret = "ref:store:x"
	for _, row := range []struct {
		settings tiebreak.Settings
		want     string
	}{
		{tiebreak.Settings{Kind: "arbiter", Address: tiebreak.WithArbiterPort("2001:db8::9"), Secret: secret}, ""},
		{tiebreak.Settings{Kind: "arbiter", Address: tiebreak.WithArbiterPort("third.example"), Secret: secret}, ""},
		{tiebreak.Settings{Kind: "arbiter", Address: tiebreak.WithArbiterPort(""), Secret: secret}, "HOST:PORT"},
		{tiebreak.Settings{Kind: "arbiter", Address: "https://third.example:1", Secret: secret}, "HOST:PORT"},
		{tiebreak.Settings{Kind: "arbiter", Address: "third.example:70000", Secret: secret}, "HOST:PORT"},
		{tiebreak.Settings{Kind: "arbiter", Address: "third.example:1", Secret: "hunter2"}, "ref:store:NAME"},
		{tiebreak.Settings{Kind: "arbiter", Address: "third.example:1", Secret: secret, Region: "x"}, "takes only"},
		{tiebreak.Settings{Kind: "s3", Address: "https://s3.example/bucket/a/", Secret: secret}, ""},
		{tiebreak.Settings{Kind: "s3", Address: "http://127.0.0.1:8333/bucket", Secret: secret}, ""},
		{tiebreak.Settings{Kind: "s3", Address: "http://s3.example/bucket", Secret: secret}, "must begin with https"},
		{tiebreak.Settings{Kind: "s3", Address: "s3://bucket", Secret: secret}, "of the form"},
		{tiebreak.Settings{Kind: "s3", Address: "https://id:hunter2@s3.example/bucket", Secret: secret}, "of the form"},
		{tiebreak.Settings{Kind: "s3", Address: "https://s3.example/bucket/../x", Secret: secret}, "of the form"},
		{tiebreak.Settings{Kind: "s3", Address: "https://s3.example/bucket", Secret: secret, CA: "/etc/ca.pem"}, "as PEM"},
		{tiebreak.Settings{Kind: "disk", Disks: []string{"/a", "/b", "/c"}}, ""},
		{tiebreak.Settings{Kind: "disk"}, "1 to 3"},
		{tiebreak.Settings{Kind: "disk", Disks: []string{"/a", "/a"}}, "twice"},
		{tiebreak.Settings{Kind: "disk", Disks: []string{"sdb"}}, "absolute"},
		{tiebreak.Settings{Kind: "disk", Disks: []string{"/a\r"}}, "control character"},
		{tiebreak.Settings{Kind: "none"}, "no kind"},
	} {
		err := row.settings.Validate()
		if text := fmt.Sprint(err); (err == nil) != (row.want == "") || !strings.Contains(text, row.want) || strings.Contains(text, "hunter2") {
			t.Errorf("%+v: Validate() = %v, want %q", row.settings, err, row.want)
		}
	}
}
