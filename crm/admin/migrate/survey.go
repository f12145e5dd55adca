package migrate

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin/installed"
	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/transport"
)

// surveyRequest says what a node is to look at.
type surveyRequest struct {
	Node      string
	Links     []corosync.Link
	IPVersion string
	Datagram  int
	Agents    []agents.Ref
	Secrets   []string
	// Nodes are all nodes of the cluster.
	Nodes []string
}

// survey is what a node has found on itself.
type survey struct {
	// Version is Pacemaker's.
	Version  string
	Links    []api.Link
	Findings Findings
	// Watchdog is what its sbd becomes, or nil. Chosen says that the administrator has written it.
	Watchdog *dog
	Chosen   bool
	// sbdUnknown says that sbd runs with settings that a report does not have.
	sbdUnknown bool
}

// surveyor checks one node, and changes nothing.
type surveyor struct {
	survey
	node    string
	request *surveyRequest // nil for a report

	// What follows is taken from a report, or found on the machine by the first checks.
	hostname string
	sbdRuns  bool
	// pacemakerFile and sbdFile are nil if a report lacks them.
	pacemakerFile, sbdFile variables
	// features are those of Pacemaker's build, and nil for a report.
	features []string
	// own and environment are from quorated.toml. marked says that a move has written own.
	own         dog
	marked      bool
	environment variables
}

func (s *surveyor) block(remedy, format string, args ...any) {
	s.Findings.add(Blocks, "node "+s.node, remedy, format, args...)
}

func surveyHost(ctx context.Context, r *surveyRequest) *survey {
	return (&surveyor{node: r.Node, request: r}).check(ctx, true)
}

// installation checks that both managers are installed, and reads of this machine what a report would have.
func (s *surveyor) installation(ctx context.Context) {
	var err error
	if s.Version, err = pacemakerVersion(ctx); err != nil {
		s.block("install quorate-core beside Pacemaker, not the package quorate", "%v", err)
	}
	if _, err := user.Lookup("quorate"); err != nil {
		s.block("install quorate-core", "there is no user quorate")
	}
	if s.pacemakerFile, err = readVariables("pacemaker"); err != nil {
		s.block("correct it", "%v", err)
	}
	if s.sbdFile, err = readVariables("sbd"); err != nil {
		s.block("correct it", "%v", err)
	}
	features, _ := run(ctx, queryTime, nil, tool("pacemakerd"), "--features") // without an answer none is relied on
	s.features = append([]string{}, strings.Fields(string(features))...)
	s.hostname, _ = os.Hostname() // without it no slot is found
}

func (s *surveyor) files(context.Context) {
	for _, ref := range s.request.Agents {
		s.agent(ref)
	}
	for _, name := range s.request.Secrets {
		if info, err := os.Lstat(name); err != nil {
			s.block("cibsecret sync", "a value of cibsecret is missing: %v", err)
		} else if !rootOnly(info, 0o077) {
			s.block("chown root, and chmod 600", "%s is not for root alone", name)
		}
	}
}

// rootOnly reports whether a file belongs to root, and has none of the forbidden bits in its mode.
func rootOnly(info fs.FileInfo, forbidden fs.FileMode) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && st.Uid == 0 && info.Mode().IsRegular() && info.Mode().Perm()&forbidden == 0
}

// units checks that nothing else stops with Pacemaker and corosync, and that they can be kept from starting.
// It also finds whether sbd runs.
func (s *surveyor) units(ctx context.Context) {
	const dependents = "RequiredBy,RequisiteOf,BoundBy,ConsistsOf"
	units, err := showUnits(ctx, "LoadState,ActiveState,UnitFileState,KillMode,"+dependents, pacemakerUnit, corosyncUnit, quorateUnit, sbdUnit)
	if err != nil {
		s.block("", "a move needs systemd: %v", err)
		return
	}
	if units[2]["LoadState"] != "loaded" {
		s.block("install quorate-core", "%s is %s", quorateUnit, units[2]["LoadState"])
	}
	if mode := units[0]["KillMode"]; mode != "process" {
		s.block("set KillMode=process", "%s has KillMode=%s, so the services would be killed with it", pacemakerUnit, mode)
	}
	if units[0]["UnitFileState"] == "disabled" {
		s.Findings.add(Differs, "node "+s.node, "crm cluster disable, after the move", "Quorate starts at boot, which Pacemaker does not")
	}
	for _, u := range units[:2] {
		if !u.running() {
			s.block("start the cluster with systemctl", "%s is not active", u["Id"])
		}
		if _, err := os.Lstat(maskFile(u["Id"])); err == nil {
			s.block("unmask it, or turn the file into a drop-in", "%s is in the way of masking the unit", maskFile(u["Id"]))
		}
		var names []string
		for property := range strings.SplitSeq(dependents, ",") {
			names = append(names, strings.Fields(u[property])...)
		}
		if names = slices.DeleteFunc(names, func(name string) bool { return name == pacemakerUnit || name == sbdUnit }); len(names) == 0 {
			continue
		}
		others, err := showUnits(ctx, "ActiveState", names...)
		if err != nil {
			s.block("", "%v", err)
		}
		for _, other := range others {
			if other.running() {
				s.block("stop it, or remove that dependency", "%s would stop with %s", other["Id"], u["Id"])
			}
		}
	}
	s.sbdRuns = units[3].running()
}

// pacemakerGroups are the process groups of corosync in which Pacemaker's daemons and sbd meet.
var pacemakerGroups = []string{"pacemakerd", "crmd", "cib", "attrd", "stonith-ng", "sbd:cluster"}

// clients finds other programs that need corosync or Pacemaker.
func (s *surveyor) clients(ctx context.Context) {
	remedies := map[string]string{"dlm_controld": dlmRemedy, "boothd": boothRemedy}
	if !s.sbdRuns {
		remedies["sbd"] = "let it run as " + sbdUnit
	}
	processes, _ := filepath.Glob("/proc/[0-9]*/comm") // the pattern is well formed
	for _, file := range processes {
		text, _ := os.ReadFile(file) // the process may have ended
		if name := strings.TrimSpace(string(text)); remedies[name] != "" {
			s.block(remedies[name], "%s runs, and cannot be handed over", name)
		}
	}
	out, err := run(ctx, queryTime, nil, tool("corosync-cpgtool"), "-n")
	if err != nil {
		s.block("", "the clients of corosync are not known: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		group := strings.TrimSuffix(strings.TrimSpace(line), `\x00`)
		if group != "" && !slices.Contains(pacemakerGroups, group) && !strings.HasPrefix(group, "pacemaker-") {
			s.block("stop that program first, or "+stayRemedy, "a program other than Pacemaker uses corosync, in the group %s", group)
		}
	}
}

var fixedTool = regexp.MustCompile(`(?m)^[^#\n]*?(/usr/sbin/corosync-[a-z]+)\b`)

// maxScript bounds a file that is searched for a text. Larger agents are no scripts.
const maxScript = 4 << 20

// logins checks that the guard of this node would reach the others. It has no agent of ssh.
func (s *surveyor) logins(ctx context.Context) {
	others := slices.DeleteFunc(slices.Clone(s.request.Nodes), func(name string) bool { return name == s.node })
	_, errs := each(others, func(name string) ([]byte, error) {
		return run(ctx, connectTime, nil, "ssh", sshArguments(name, "true")...)
	})
	for i, err := range errs {
		if err != nil {
			s.block("give root a key without a passphrase, and ssh-copy-id "+others[i],
				"root cannot log in from there to %s, so it could not end a handover that was cut short: %v", others[i], err)
		}
	}
}

func (s *surveyor) agent(ref agents.Ref) {
	var name string
	switch ref.Class {
	case agents.ClassOCF, agents.ClassFence:
		name = installed.Here("").File(ref)
	case agents.ClassLSB:
		name = filepath.Join(installed.InitDir, ref.Type)
	default:
		return
	}
	info, err := os.Stat(name)
	if err != nil {
		s.Findings.add(Differs, "node "+s.node, "install it, if the node is to use it", "the agent %s is missing", ref)
		return
	}
	if !rootOnly(info, 0o022) {
		s.block("chown root, and chmod go-w", "others than root can change %s, so Quorate would not run it", name)
	}
	text, _ := bounded.ReadFile(name, maxScript) // the probes show an agent that cannot be read
	if found := fixedTool.FindSubmatch(text); found != nil {
		s.block("have it take the tool from $HA_SBIN_DIR", "%s calls %s, which stays corosync's", name, found[1])
	}
}

// links finds this node's address on each ring, and tries Quorate's ports there.
func (s *surveyor) links(ctx context.Context) {
	r := s.request
	for _, l := range r.Links {
		address, found := ownAddress(ctx, l.Address, r.IPVersion)
		if !found {
			s.block("correct corosync.conf, or the name's address", "%s of ring %d is no address of this machine", l.Address, l.Number)
			continue
		}
		s.Links = append(s.Links, api.Link{Name: linkName(l.Number), Address: address.String()})
		if isMember() {
			continue // The ports are Quorate's already.
		}
		if err := tryPorts(address, r.Datagram); err != nil {
			s.block(`"ss -lntup" shows which program has the port`, "%v", err)
		}
	}
}

// ownAddress returns the address that a host name stands for, if this machine has it and others can reach it.
func ownAddress(ctx context.Context, host, ipVersion string) (address netip.Addr, found bool) {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	candidates, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // a name without addresses is not this machine's
	own, _ := net.InterfaceAddrs()
	for _, a := range candidates {
		a = a.Unmap()
		here := slices.ContainsFunc(own, func(x net.Addr) bool { return strings.HasPrefix(x.String(), a.String()+"/") })
		preferred := a.Is4() == strings.HasPrefix(ipVersion, "ipv4")
		if here && !a.IsLoopback() && (!found || preferred && address.Is4() != a.Is4()) {
			address, found = a, true
		}
	}
	return address, found
}

func tryPorts(address netip.Addr, datagram int) error {
	stream, err := net.Listen("tcp", netip.AddrPortFrom(address, transport.StreamPort).String())
	if err != nil {
		return err
	}
	_ = stream.Close()
	packets, err := net.ListenPacket("udp", net.JoinHostPort(address.String(), fmt.Sprint(datagram)))
	if err != nil {
		return err
	}
	return packets.Close()
}
