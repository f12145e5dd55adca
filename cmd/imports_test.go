package cmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/quorate/quorate/"

// listed is a package as the go command lists it.
type listed struct {
	ImportPath string
	Name       string
	Doc        string
	Imports    []string
	Deps       []string

	SFiles, IgnoredOtherFiles []string
}

func list(t *testing.T) []listed {
	t.Helper()
	if _, err := exec.LookPath("go"); err != nil {
		t.Skip("the go command is not there")
	}
	cmd := exec.Command("go", "list", "-json=ImportPath,Name,Doc,Imports,Deps,SFiles,IgnoredOtherFiles", "../...")
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v: %s", err, errs.String())
	}
	var all []listed
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listed
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
}

// in reports whether a package is one of those, or below one that ends with a slash.
func in(path string, set ...string) bool {
	return slices.ContainsFunc(set, func(s string) bool { return path == s || strings.HasSuffix(s, "/") && strings.HasPrefix(path, s) })
}

// pure packages decide: the same input gives the same output, so they have no way to the world.
var pure = []string{"membership", "membership/", "crm/rule", "crm/rule/", "crm/cib", "crm/cib/", "crm/policy", "crm/policy/", "crm/transition", "crm/simulate", "crm/status",
	"crm/admin/migrate/steps", "crm/admin/migrate/corosync", "crm/verify", "crm/store/rename", "crm/acl", "crm/store/command", "crm/store/replica", "crm/node/controller", "crm/node/attribute", "crm/node/alert", "crm/audit/anomaly", "crm/node", "fencing", "agents", "agents/executor", "transport"}

// stores are the packages that keep the claims of a tie-breaker. They lie below a pure one, and do I/O.
const stores = "membership/tiebreak/"

// rules say what a package must not import itself, and why.
var rules = []struct {
	from, but []string
	to        []string
	why       string
}{
	{pure, []string{"crm/cib", "crm/store/command", stores}, []string{"sync"}, "a pure package has no lock; those named here make tables when they are first needed (sync.OnceValue)"},
	{pure, []string{stores}, []string{"net", "net/http", "os", "os/exec", "os/signal", "sync/atomic", "crypto/rand", "math/rand", "github.com/hashicorp/go-hclog", "log", "log/slog"},
		"a pure package has no clock, I/O, lock, logger or chance of its own"},
	{pure, []string{"crm/policy/generate", stores}, []string{"math/rand/v2"}, "a pure package has no chance of its own; the generator of documents takes a seed"},
	{[]string{"crm/", "membership", "membership/", "fencing", "fencing/", "agents", "agents/", "transport", "transport/", "cmd/"}, []string{"agents/subprocess", "crm/lab", "crm/ui/shell", "crm/admin/backup", "crm/admin/installed", "crm/base/memcap", "crm/admin/migrate"}, []string{"os/exec"},
		"programs are started by agents/subprocess, the lab, backups (what stores and fetches them), crm/admin/installed, tests under a memory cap, crm/admin/migrate (systemctl, ssh and the tools of Pacemaker), and the shell (editor, pager, dot, and agents that are tried without the cluster)"},
	{[]string{"crm/rule", "crm/rule/"}, nil, []string{module + "crm/cib", module + "crm/policy"}, "rules are below the document"},
	{[]string{"crm/cib", "crm/cib/"}, nil, []string{module + "crm/policy", module + "crm/store/command", module + "membership"}, "the document knows nothing of those who use it"},
	{[]string{"membership", "membership/"}, nil, []string{module + "crm/cib", module + "crm/store/command"}, "membership and the document do not know each other"},
	{[]string{"crm/", "membership", "membership/", "fencing", "agents", "agents/", "transport", "transport/", "cmd/"}, []string{"crm/store/replica", "crm/store/raftlog", "crm/store/raftlog/simdisk", "crm/node", "crm/daemon", "crm/lab/simtest", "crm/lab"},
		[]string{"go.etcd.io/raft/v3", "go.etcd.io/raft/v3/raftpb"}, "raft is driven by crm/store/replica alone; the others named here carry its messages"},
	{[]string{"transport/", "agents/", "fencing/device", "crm/store/raftlog", "crm/audit"}, []string{"agents/runner"}, []string{module + "crm/daemon", module + "crm/node", module + "crm/node/controller", module + "crm/ui/shell"},
		"what does I/O is wired by crm/daemon, and knows nothing of it"},
	{[]string{"crm/"}, []string{"crm/daemon", "crm/lab", "crm/lab/simtest"}, []string{module + "crm/daemon"}, "crm/daemon alone knows all"},
	{[]string{"crm/base/"}, nil, []string{module}, "the small leaves import nothing of ours"},
	{[]string{"crm/", "membership", "membership/", "fencing", "fencing/", "agents", "agents/", "transport", "transport/"}, []string{"crm/ui/"}, []string{module + "crm/ui/"},
		"front ends parse and print; nothing below them uses them"},
	{[]string{"crm/"}, []string{"crm/ui/", "crm/lab", "crm/lab/", "crm/daemon", "crm/daemon/", "crm/admin/", "crm/server"}, []string{module + "crm/admin", module + "crm/admin/"},
		"what operators ask is called by the front ends, the API's server and the daemon, and stands on the API's client and editor"},
	{[]string{"crm/admin", "crm/admin/", "crm/api", "crm/api/client", "crm/api/client/", "crm/api/editor"}, nil, []string{module + "crm/server"},
		"the order is server, admin, api/editor, api/client, api: each calls those after it"},
	{[]string{"crm/api", "crm/api/client", "crm/api/client/"}, nil, []string{module + "crm/api/editor"}, "the editor stands on the client"},
	{[]string{"crm/api"}, nil, []string{module + "crm/api/"}, "the protocol knows neither of its ends"},
	{[]string{"crm/"}, []string{"crm/ui/", "crm/lab", "crm/lab/", "crm/daemon", "crm/daemon/", "crm/admin/", "crm/node", "crm/node/"}, []string{module + "crm/node", module + "crm/node/"},
		"the API, the store, the policy and the document know nothing of the node that uses them"},
}

// binaries say what a program must not be linked with, and why.
var binaries = []struct {
	binary string
	to     []string
	why    string
}{
	{"cmd/crm", []string{"go.etcd.io/raft/v3", "go.etcd.io/bbolt", module + "crm/node/controller", module + "crm/node", module + "crm/store/replica", module + "crm/store/raftlog", module + "crm/daemon",
		module + "transport/datagram", module + "transport/stream", module + "agents/subprocess", module + stores, "github.com/aws/"}, "the client side has nothing of the daemon in it"},
	{"cmd/quorate-web", []string{module + "crm/ui/shell", module + "crm/ui/compat", module + "crm/daemon"}, "the page calls crm/admin, and runs no command of the shell"},
	{"cmd/quorated", []string{module + "crm/ui/shell", module + "crm/ui/compat", module + "crm/lab"}, "the daemon has nothing of the shell or the lab in it"},
}

func TestImports(t *testing.T) {
	for _, p := range list(t) {
		path := strings.TrimPrefix(p.ImportPath, module)
		for _, r := range rules {
			if !in(path, r.from...) || in(path, r.but...) {
				continue
			}
			for _, to := range p.Imports {
				if in(to, r.to...) {
					t.Errorf("%s imports %s: %s", path, to, r.why)
				}
			}
		}
		for _, b := range binaries {
			if path != b.binary {
				continue
			}
			for _, to := range p.Deps {
				if in(to, b.to...) {
					t.Errorf("%s is linked with %s: %s", path, to, b.why)
				}
			}
		}
	}
}

// Every package says what it is for, in a comment that begins as godoc wants it.
func TestPackageDocs(t *testing.T) {
	for _, p := range list(t) {
		begin := "Package " + p.Name + " "
		if p.Name == "main" {
			begin = "Command " + p.ImportPath[strings.LastIndexByte(p.ImportPath, '/')+1:] + " "
		}
		if !strings.HasPrefix(p.Doc, begin) {
			t.Errorf("%s: the package's comment begins with %q, want %q", p.ImportPath, p.Doc, begin)
		}
	}
}
