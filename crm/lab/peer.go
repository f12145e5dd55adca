package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// peer is corosync with Pacemaker, as installed on this computer, with the same agents, power switch and network.
type peer struct {
	*cluster
	token   time.Duration // of corosync; 0 = its default
	n       int
	monitor string
	grouped bool
}

// peerTools are the programs that the comparison needs (packages corosync, pacemaker and pacemaker-cli-utils).
var peerTools = []string{"corosync", "corosync-cfgtool", "pacemakerd", "cibadmin", "crm_resource", "crm_node", "crm_standby"}

// PeerNeeds says what is missing on this computer for a comparison with the peer; "" = nothing.
func PeerNeeds() string {
	for _, tool := range peerTools {
		if _, err := exec.LookPath(tool); err != nil {
			return tool + " is not installed (packages corosync, pacemaker and pacemaker-cli-utils)"
		}
	}
	return ""
}

func peerVersion() string {
	one := func(tool, flag string) string {
		out, err := exec.Command(tool, flag).CombinedOutput()
		line, _, _ := strings.Cut(string(out), "\n")
		if err != nil || line == "" {
			return tool
		}
		return line
	}
	corosync := strings.NewReplacer("Corosync Cluster Engine, version", "corosync", "'", "").Replace(one("corosync", "-v"))
	return corosync + ", " + one("pacemakerd", "--version")
}

func newPeer(c *cluster, profile string, n int, monitor string, grouped bool) *peer {
	p := &peer{cluster: c, n: n, monitor: monitor, grouped: grouped}
	if profile == "fast" {
		p.token = 300 * time.Millisecond
	}
	self := filepath.Join(c.bin, "quorate-lab")
	c.program = func(m *machine) []string {
		if m.remote {
			return []string{self, "peer-remote", c.dir, m.root}
		}
		return []string{self, "peer-node", c.dir, m.root}
	}
	return p
}

// boot configures corosync on all machines and gives them power.
func (p *peer) boot() error {
	var conf strings.Builder
	fmt.Fprintf(&conf, "totem {\n version: 2\n cluster_name: lab\n transport: knet\n crypto_cipher: aes256\n crypto_hash: sha256\n")
	if p.token > 0 {
		fmt.Fprintf(&conf, " token: %d\n", p.token.Milliseconds())
	}
	conf.WriteString("}\nsystem {\n sched_rr: no\n move_to_root_cgroup: no\n}\nquorum {\n provider: corosync_votequorum\n")
	if len(p.members()) == 2 {
		conf.WriteString(" two_node: 1\n")
	}
	conf.WriteString("}\nlogging {\n to_stderr: no\n to_logfile: yes\n logfile: /var/log/corosync.log\n to_syslog: no\n}\nnodelist {\n")
	for _, m := range p.members() {
		fmt.Fprintf(&conf, " node {\n  nodeid: %d\n  name: %s\n", m.index+1, m.name)
		for l := range links {
			fmt.Fprintf(&conf, "  ring%d_addr: %s\n", l, m.address(l))
		}
		conf.WriteString(" }\n")
	}
	conf.WriteString("}\n")
	for _, m := range p.nodes {
		etc := filepath.Join(m.root, "peer", "etc")
		if err := errors.Join(os.MkdirAll(etc, 0o755), os.WriteFile(filepath.Join(etc, "corosync.conf"), []byte(conf.String()), 0o600),
			os.WriteFile(filepath.Join(etc, "authkey"), []byte(strings.Repeat("k", 256)), 0o400)); err != nil {
			return err
		}
		if err := p.prepareRemote(m); err != nil {
			return err
		}
		if err := p.on(m); err != nil {
			return err
		}
	}
	return nil
}

// form implements system.
func (p *peer) form(ctx context.Context) error {
	if err := p.boot(); err != nil {
		return err
	}
	if err := p.poll(ctx, 90*time.Second, "the peer's first election", func() error {
		_, err := p.leader(ctx)
		return err
	}); err != nil {
		return err
	}
	if err := p.define(p.n, p.monitor); err != nil {
		return err
	}
	return p.settle(ctx)
}

// define implements system.
func (p *peer) define(n int, interval string) error {
	p.n, p.monitor = n, interval
	file := filepath.Join(p.dir, "peer.xml")
	if err := os.WriteFile(file, []byte(p.configuration()), 0o644); err != nil {
		return err
	}
	_, err := p.tool(p.nodes[0], "cibadmin", "--replace", "--scope", "configuration", "--xml-file", file)
	return err
}

// configuration is the same definition that Quorate gets, as Pacemaker 2.1 writes it.
func (p *peer) configuration() string {
	var b strings.Builder
	b.WriteString(`<configuration><crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="true"/></cluster_property_set></crm_config><nodes>`)
	for _, m := range p.nodes {
		fmt.Fprintf(&b, `<node id="%d" uname="%s"/>`, m.index+1, m.name)
	}
	b.WriteString("</nodes><resources>")
	if p.grouped {
		b.WriteString(`<group id="g">`)
	}
	for i := range p.n {
		fmt.Fprintf(&b, `<primitive id="s%[1]d" class="ocf" provider="quorate" type="Stamp"><instance_attributes id="s%[1]d-i"><nvpair id="s%[1]d-b" name="base" value="%[2]s"/></instance_attributes>`+
			`<meta_attributes id="s%[1]d-m"><nvpair id="s%[1]d-s" name="resource-stickiness" value="100"/></meta_attributes><operations><op id="s%[1]d-o" name="monitor" interval="%[3]s" timeout="10s"/></operations></primitive>`, i, p.dir, p.monitor)
	}
	if p.grouped {
		b.WriteString("</group>")
	}
	fmt.Fprintf(&b, `<primitive id="power" class="stonith" type="fence_lab"><instance_attributes id="power-i"><nvpair id="power-s" name="socket" value="%s"/><nvpair id="power-h" name="pcmk_host_list" value="%s"/></instance_attributes></primitive>`,
		filepath.Join(p.dir, "power.sock"), strings.Join(p.names(), " "))
	b.WriteString("</resources><constraints/></configuration>")
	return b.String()
}

func (p *peer) tool(m *machine, argv ...string) (string, error) {
	h, err := m.powered()
	if err != nil {
		return "", err
	}
	return h.exec(2*time.Minute, argv...)
}

var dcUUID = regexp.MustCompile(`dc-uuid="(\d+)"`)

// leader implements system: the designated controller, by the document of any node. (crmadmin -D would say it as well,
// but when it comes too early it never ends.)
func (p *peer) leader(context.Context) (*machine, error) {
	for _, m := range p.nodes {
		if !m.on() {
			continue
		}
		out, err := p.tool(m, "cibadmin", "--query", "--local", "--no-children")
		if err != nil {
			continue
		}
		if id := dcUUID.FindStringSubmatch(out); id != nil {
			if n, err := strconv.Atoi(id[1]); err == nil && n >= 1 && n <= len(p.nodes) && p.nodes[n-1].on() {
				return p.nodes[n-1], nil
			}
		}
	}
	return nil, errors.New("no designated controller")
}

// settle implements system.
func (p *peer) settle(ctx context.Context) error {
	if err := p.poll(ctx, 90*time.Second, "all nodes of the peer", func() error {
		for _, m := range p.nodes {
			out, err := p.tool(m, "crm_node", "-p")
			if err != nil {
				return err
			}
			if got := len(strings.Fields(out)); got != len(p.nodes) {
				return fmt.Errorf("%s knows %d members", m.name, got)
			}
		}
		_, err := p.leader(ctx)
		return err
	}); err != nil {
		return err
	}
	_, err := p.tool(p.nodes[0], "crm_resource", "--wait", "--timeout", "60s")
	return err
}

func (p *peer) prefer(to *machine) error {
	_, err := p.tool(to, "crm_resource", "-r", "s0", "--move", "-N", to.name)
	return err
}

func (p *peer) forget() error {
	_, err := p.tool(p.nodes[0], "crm_resource", "-r", "s0", "--clear")
	return err
}

func (p *peer) standby(m *machine, on bool) error {
	value := "off"
	if on {
		value = "on"
	}
	for _, o := range p.nodes {
		if o != m {
			_, err := p.tool(o, "crm_standby", "-N", m.name, "-v", value)
			return err
		}
	}
	return nil
}
