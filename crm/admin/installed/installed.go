// Package installed finds the agents of this machine and asks them for what changes nothing: their metadata, and whether
// parameters are valid. It serves work on a file, where there is no daemon to ask; it never starts or stops a resource.
package installed

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
)

// Where agents are installed.
const (
	OCFRoot  = "/usr/lib/ocf"
	FenceDir = "/usr/sbin"
	InitDir  = "/etc/init.d"
)

// Bounds of an agent that is asked something.
const (
	askTime   = 20 * time.Second
	maxOutput = 16 << 20
)

// Agents are those of this machine.
type Agents struct {
	// Root is the folder that has resource.d, as OCF_ROOT names it; "" = OCFRoot.
	Root string
	// Fallback is the folder with Quorate's own agents (PROVIDER/TYPE), for those that Root lacks; "" = none.
	Fallback string
}

// Here returns the agents of this machine, with Quorate's own from beside this program. Who names a root other than the usual one means its agents alone.
func Here(root string) Agents {
	self, err := os.Executable()
	if err != nil || root != "" && filepath.Clean(root) != OCFRoot {
		return Agents{Root: root}
	}
	return Agents{Fallback: filepath.Join(filepath.Dir(self), "resource.d")}
}

// folders are searched for OCF agents, in this order.
func (a Agents) folders() []string {
	dirs := []string{filepath.Join(a.root(), "resource.d")}
	if a.Fallback != "" {
		dirs = append(dirs, a.Fallback)
	}
	return dirs
}

func (a Agents) root() string { return cmp.Or(a.Root, OCFRoot) }

// List returns the full names of the agents of a class ("ocf", "ocf:heartbeat", "stonith"), sorted.
func (a Agents) List(class string) (names []string, err error) {
	kind, provider, _ := strings.Cut(class, ":")
	switch kind {
	case agents.ClassOCF:
		for _, dir := range a.folders() {
			for _, p := range Folders(dir) {
				if provider != "" && p != provider {
					continue
				}
				for _, name := range Programs(filepath.Join(dir, p)) {
					names = append(names, "ocf:"+p+":"+name)
				}
			}
		}
	case agents.ClassFence:
		for _, name := range Programs(FenceDir) {
			if strings.HasPrefix(name, "fence_") {
				names = append(names, "stonith:"+name)
			}
		}
	case agents.ClassLSB:
		for _, name := range Programs(InitDir) {
			names = append(names, "lsb:"+name)
		}
	case agents.ClassSystemd, "service":
		for _, dir := range []string{"/lib/systemd/system", "/etc/systemd/system"} {
			entries, _ := os.ReadDir(dir) // a folder that is not there has no units
			for _, e := range entries {
				if unit, ok := strings.CutSuffix(e.Name(), ".service"); ok {
					names = append(names, kind+":"+unit)
				}
			}
		}
	default:
		return nil, admin.Failf("bad-value", "%q is no class of agents: ocf, stonith, systemd, service, lsb", class)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// Folders returns the names of the folders in one, without hidden ones.
func Folders(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // a folder that cannot be read has none
	for _, e := range entries {
		if e.IsDir() && !strings.HasPrefix(e.Name(), ".") {
			names = append(names, e.Name())
		}
	}
	return names
}

// Programs returns the names of the executable files in a folder, without hidden ones.
func Programs(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // a folder that cannot be read has none
	for _, e := range entries {
		st, err := os.Stat(filepath.Join(dir, e.Name()))
		if err == nil && st.Mode().IsRegular() && st.Mode()&0o111 != 0 && !strings.HasPrefix(e.Name(), ".") {
			names = append(names, e.Name())
		}
	}
	return names
}

// Metadata returns what an agent says of itself, as XML. For an agent that is not installed the error is fs.ErrNotExist.
func (a Agents) Metadata(ctx context.Context, ref agents.Ref) ([]byte, error) {
	switch ref.Class {
	case agents.ClassOCF:
		text, err := a.FileMetadata(ctx, a.File(ref))
		if ref == agents.Connection && errors.Is(err, os.ErrNotExist) {
			return []byte(agents.ConnectionMetadata), nil
		}
		return text, err
	case agents.ClassFence:
		return metadata(ctx, a.File(ref), nil, "action=metadata\n")
	}
	name := ref.Type
	if template, _, isInstance := strings.Cut(name, "@"); isInstance {
		name = template + "@"
	}
	name = strings.TrimSuffix(name, ".service")
	for _, class := range []string{agents.ClassSystemd, agents.ClassLSB} {
		if all, _ := a.List(class); (ref.Class == class || ref.Class == "service") && slices.Contains(all, class+":"+name) {
			return agents.DescribeService(ref.Type, class+" service "+ref.Type, "", ""), nil
		}
	}
	return nil, fmt.Errorf("%s:%s: %w", ref.Class, ref.Type, os.ErrNotExist)
}

// FileMetadata returns the metadata of the OCF agent in a file.
func (a Agents) FileMetadata(ctx context.Context, file string) ([]byte, error) {
	return metadata(ctx, file, a.environment(file, filepath.Base(file)), "", "meta-data")
}

func metadata(ctx context.Context, file string, env []string, input string, args ...string) ([]byte, error) {
	answer, err := run(ctx, file, env, input, args...)
	if err == nil && answer.Code != 0 {
		err = admin.Failf("agent-failed", "metadata of %s: exit status %d", file, answer.Code)
	}
	return answer.Output, err
}

// Answer is what an agent has said.
type Answer struct {
	Code           int
	Output, Errors []byte
}

// Validate has an OCF or fence agent check parameters for a resource of that name. level is OCF_CHECK_LEVEL; "" = none.
func (a Agents) Validate(ctx context.Context, ref agents.Ref, resource, level string, params map[string]string) (Answer, error) {
	file := a.File(ref)
	env, input := a.environment(file, resource), "action=validate-all\n"
	if level != "" {
		env = append(env, "OCF_CHECK_LEVEL="+level)
	}
	for _, name := range slices.Sorted(maps.Keys(params)) {
		if ref.Class == agents.ClassFence && (name == "action" || name == "option" || strings.ContainsAny(name+params[name], "\r\n")) {
			return Answer{}, admin.Failf("bad-value", "the parameter %q could make the fence agent do something else than validate", name)
		}
		env = append(env, "OCF_RESKEY_"+name+"="+params[name])
		input += name + "=" + params[name] + "\n"
	}
	switch ref.Class {
	case agents.ClassOCF:
		return run(ctx, file, env, "", "validate-all")
	case agents.ClassFence:
		return run(ctx, file, nil, input+"action=validate-all\n") // the last one counts, however another is spelled
	}
	_, err := a.Metadata(ctx, ref) // these have no parameters: they only have to be there
	return Answer{}, err
}

// File is the program of an OCF or fence agent. For one that is not installed it is where the distribution would put it.
func (a Agents) File(ref agents.Ref) string {
	if _, isPlugin := ref.Plugin(); isPlugin {
		for _, root := range agents.PluginRoots() {
			if _, err := os.Lstat(filepath.Join(root, ref.Type)); err == nil {
				return filepath.Join(root, ref.Type)
			}
		}
	}
	if ref.Class == agents.ClassFence {
		return filepath.Join(FenceDir, ref.Type)
	}
	for _, dir := range a.folders() {
		file := filepath.Join(dir, ref.Provider, ref.Type)
		if _, err := os.Lstat(file); err == nil {
			return file
		}
	}
	return filepath.Join(a.folders()[0], ref.Provider, ref.Type)
}

func (a Agents) environment(file, resource string) []string {
	return []string{"OCF_ROOT=" + a.root(), "OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=1", "OCF_RESOURCE_TYPE=" + filepath.Base(file),
		"OCF_RESOURCE_INSTANCE=" + resource, "OCF_RESOURCE_PROVIDER=" + filepath.Base(filepath.Dir(file))}
}

// run runs an agent in a process group of its own. Its file must belong to root or to the caller and must not be
// writable by others.
func run(ctx context.Context, file string, env []string, input string, args ...string) (Answer, error) {
	if filepath.Base(filepath.Dir(file)) == agents.PluginFolder && input != "" {
		return Answer{}, admin.Failf("agent-failed", "%s is a plugin of cluster-glue, which only a running node can ask", file)
	}
	if filepath.Dir(file) == FenceDir && !strings.HasPrefix(filepath.Base(file), "fence_") {
		return Answer{}, fmt.Errorf("%s is no fence agent: %w", file, os.ErrNotExist) // the folder has reboot, too
	}
	st, err := os.Stat(file)
	if err != nil {
		return Answer{}, err
	}
	if sys, ok := st.Sys().(*syscall.Stat_t); ok && sys.Uid != 0 && int(sys.Uid) != os.Getuid() {
		return Answer{}, admin.Failf("unsafe-file", "%s belongs to uid %d, neither root nor you: not run", file, sys.Uid)
	}
	if st.Mode().Perm()&0o022 != 0 {
		return Answer{}, admin.Failf("unsafe-file", "%s can be written by others: not run (chmod go-w)", file)
	}
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	var out, errs limited
	cmd := exec.CommandContext(ctx, file, args...)
	cmd.Env = append([]string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C"}, env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, &errs
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	err = cmd.Run()
	var exit *exec.ExitError
	if out.over || errs.over {
		err = errTooMuch
	}
	if err != nil && (!errors.As(err, &exit) || !exit.Exited()) {
		return Answer{}, admin.Failf("agent-failed", "%s: %w", file, err)
	}
	return Answer{cmd.ProcessState.ExitCode(), out.text.Bytes(), errs.text.Bytes()}, nil
}

var errTooMuch = fmt.Errorf("it printed more than %d bytes", maxOutput)

// limited is a buffer that takes a bounded number of bytes.
type limited struct {
	text bytes.Buffer
	over bool
}

func (l *limited) Write(p []byte) (int, error) {
	if l.text.Len()+len(p) > maxOutput {
		l.over = true
		return 0, errTooMuch
	}
	return l.text.Write(p)
}
