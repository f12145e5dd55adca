package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
)

// Where the other stack has its files.
const (
	corosyncFile = "/etc/corosync/corosync.conf"
	cibFile      = "/var/lib/pacemaker/cib/cib.xml"
	inputsDir    = "/var/lib/pacemaker/pengine"
	// toolsDir has Pacemaker's tools, unless a move has put them aside. PATH may lead to Quorate's, which have the same names.
	toolsDir = "/usr/sbin"
)

// maxCIB bounds a CIB that is read, also after decompression.
const maxCIB = 256 << 20

// Bounds of the time of a program. Pacemaker's tools can wait without end for a daemon that is starting.
const (
	queryTime  = 10 * time.Second
	changeTime = time.Minute
)

// run runs a program and returns its standard output. The program gets no signal from the terminal, and none of the
// variables by which Pacemaker's tools are led to a file or a shadow. It ends with this process, so that it cannot undo
// what the next coordinator does.
func run(ctx context.Context, limit time.Duration, input []byte, program string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &complaint
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.WaitDelay = time.Second
	runtime.LockOSThread() // The kernel sends that signal when the thread ends that has started the program.
	defer runtime.UnlockOSThread()
	out, err := cmd.Output()
	if err == nil {
		return out, nil
	}
	if ctx.Err() != nil {
		err = fmt.Errorf("no result after %v", limit)
	}
	return out, fmt.Errorf("%s %s: %w: %.500s", filepath.Base(program), args[0], err, strings.Join(strings.Fields(complaint.String()), " "))
}

// checkTools refuses a machine on which Pacemaker's tools are missing, or are Quorate's under their names.
func checkTools() error {
	target, err := filepath.EvalSymlinks(tool("crm_simulate"))
	if err != nil || filepath.Base(target) == "crm" {
		return errors.New("the tools of Pacemaker are not installed in " + toolsDir)
	}
	return nil
}

var versionText = regexp.MustCompile(`\d+\.\d+\.\d+`)

// pacemakerVersion is that of the installed programs, such as "2.1.5".
func pacemakerVersion(ctx context.Context) (string, error) {
	if err := checkTools(); err != nil {
		return "", err
	}
	out, err := run(ctx, queryTime, nil, tool("pacemakerd"), "--version")
	return string(versionText.Find(out)), err
}

func readCorosync(name string) (*corosync.Config, error) {
	data, err := bounded.ReadFile(name, corosync.MaxSize)
	if err != nil {
		return nil, err
	}
	conf, err := corosync.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return conf, nil
}

func readCIB(name string) (*cib.Document, error) {
	data, err := bounded.ReadFile(name, maxCIB)
	if err != nil {
		return nil, err
	}
	doc, _, err := cibxml.Read(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return doc, nil
}

// liveCIB is the CIB of the Pacemaker that runs on this node.
type liveCIB struct {
	xml []byte
	doc *cib.Document
	// problems are what the reader has not understood.
	problems []cib.Problem
}

func queryCIB(ctx context.Context) (*liveCIB, error) {
	out, err := run(ctx, queryTime, nil, tool("cibadmin"), "--query")
	if err != nil {
		return nil, err
	}
	doc, problems, err := cibxml.Read(out)
	if err != nil {
		return nil, fmt.Errorf("the CIB of Pacemaker: %w", err)
	}
	return &liveCIB{out, doc, problems}, nil
}

func inMaintenance(doc *cib.Document) bool {
	return options.Enabled(doc, time.Now(), maintenanceMode)
}

// version is that of a configuration of Pacemaker. Among its nodes the highest one wins.
type version struct{ AdminEpoch, Epoch int64 }

func versionOf(doc *cib.Document) version { return version{doc.Head.AdminEpoch, doc.Head.Epoch} }

func (v version) before(w version) bool {
	return v.AdminEpoch < w.AdminEpoch || v.AdminEpoch == w.AdminEpoch && v.Epoch < w.Epoch
}

// dcOf names the DC; "" = there is none.
func dcOf(doc *cib.Document) string {
	for i := range doc.Config.Nodes {
		if n := &doc.Config.Nodes[i]; n.ID == doc.Head.DCUUID {
			return n.Name
		}
	}
	return ""
}

// isIdle reports whether the DC has no transition under way, and none to work out.
func isIdle(ctx context.Context, dc string) bool {
	// Some versions write the state to standard error, but none does so in XML.
	out, err := run(ctx, 3*time.Second, nil, tool("crmadmin"), "--status", dc, "--output-as=xml")
	return err == nil && bytes.Contains(out, []byte(`"S_IDLE"`))
}

// simulate returns what Pacemaker's own scheduler would do with a CIB.
func simulate(ctx context.Context, xml []byte) ([]action, error) {
	dir, err := os.MkdirTemp("", "crm-migrate-") // for root alone: CIB and graph hold passwords
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	input, graph := filepath.Join(dir, "input.xml"), filepath.Join(dir, "graph.xml")
	if err := os.WriteFile(input, xml, 0o600); err != nil {
		return nil, err
	}
	if _, err := run(ctx, changeTime, nil, tool("crm_simulate"), "--run", "--xml-file", input, "--save-graph", graph); err != nil {
		return nil, err
	}
	data, err := bounded.ReadFile(graph, maxCIB)
	if err != nil {
		return nil, err
	}
	return readActions(data)
}

// setMaintenance begins Pacemaker's maintenance, or ends it.
func setMaintenance(ctx context.Context, on bool) error {
	change := "--delete"
	if on {
		change = "--update=true"
	}
	_, err := run(ctx, changeTime, nil, tool("crm_attribute"), change, "--type=crm_config", "--name="+maintenanceMode)
	return err
}

// outrank gives Pacemaker's CIB a version that no change of the present one reaches.
func outrank(ctx context.Context, present version) error {
	head := fmt.Appendf(nil, `<cib admin_epoch="%d"/>`, present.AdminEpoch+1)
	_, err := run(ctx, changeTime, head, tool("cibadmin"), "--modify", "--xml-pipe")
	return err
}

// exportTarget returns the release to export for, and the schema that the CIB gets. Pacemaker 2.1 has the present
// names of roles in its newest schemas alone. The newest schema of Pacemaker 3 refuses what older ones allow.
func exportTarget(ctx context.Context) (cibxml.Release, string, error) {
	number, err := pacemakerVersion(ctx)
	if err != nil {
		return "", "", err
	}
	if !strings.HasPrefix(number, "2.") {
		return cibxml.Release3, cib.Newest.String(), nil
	}
	out, err := run(ctx, queryTime, nil, tool("cibadmin"), "--empty")
	if err != nil {
		return "", "", err
	}
	empty, _, err := cibxml.Read(out)
	if err != nil {
		return "", "", fmt.Errorf("the empty CIB of Pacemaker: %w", err)
	}
	return cibxml.Release2, empty.Head.ValidateWith, nil
}
