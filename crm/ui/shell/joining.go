package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
)

// joining is what init and join take.
type joining struct {
	name, node, config string
	member             string // that is asked for a token by ssh
	links              []api.Link
	witness, remote    bool
	listen             string
	lifetime           time.Duration
	rest               []string
}

// shortJoining are the short options of crmsh's init and join.
var shortJoining = map[string]string{"-n": "--name", "-i": "--interface", "-c": "--cluster-node", "-u": "--unicast", "-q": "--quiet", "-A": "--admin-ip",
	"-s": "--sbd-device", "-S": "--enable-sbd", "-w": "--watchdog", "-N": "--nodes"}

// laterJoining are options of crmsh for what is a step of its own here. To pass over them would leave a cluster without the fencing, the
// nodes or the address that were asked for.
var laterJoining = map[string]string{
	"--admin-ip":       `afterwards "crm configure primitive admin-ip IPaddr2 params ip=ADDRESS"`,
	"--nodes":          `afterwards "crm cluster join -c MEMBER" on each further node`,
	"--qnetd-hostname": `afterwards "crm cluster join TOKEN --witness" on that machine`,
	"--sbd-device":     watchdogInstead,
	"--enable-sbd":     watchdogInstead,
	"--watchdog":       watchdogInstead,
}

const watchdogInstead = "watchdog and shared disk are set in [watchdog] of quorated.toml: docs/operating/fencing.md"

func (c *call) joining() (*joining, error) {
	j := &joining{}
	for i := 0; i < len(c.args); i++ {
		a := c.args[i]
		name, value, has := strings.Cut(a, "=")
		name = cmp.Or(shortJoining[name], name)
		if instead := laterJoining[name]; instead != "" {
			return nil, coded(codeElsewhere, fmt.Errorf("%s of crmsh is a step of its own here: nothing was done", a), instead)
		}
		switch name {
		case "--unicast", "--quiet", "--no-overwrite-sshkey": // so it is anyway
			continue
		case "--name", "--node", "--link", "--config", "--lifetime", "--interface", "--cluster-node", "--listen":
			if !has {
				if i+1 >= len(c.args) {
					return nil, c.usage("%s needs a value", a)
				}
				i++
				value = c.args[i]
			}
		case "--remote":
			if c.cmd.name != "join" && c.cmd.name != "token" {
				return nil, c.usage("%s is for join and token create", a)
			}
			j.remote = true
			continue
		case "--witness":
			j.witness = true
			continue
		default:
			if strings.HasPrefix(a, "-") {
				return nil, c.usage("%q is not known", a)
			}
			j.rest = append(j.rest, a)
			continue
		}
		switch name {
		case "--name":
			j.name = value
		case "--node":
			j.node = value
		case "--cluster-node":
			if c.cmd.name != "join" {
				return nil, c.usage("%s is for join", a)
			}
			j.member = value
		case "--interface":
			address, err := addressOf(value)
			if err != nil {
				return nil, err
			}
			link := "lan" // named by their order, which is the same on all nodes
			if len(j.links) > 0 {
				link += strconv.Itoa(len(j.links) + 1)
			}
			j.links = append(j.links, api.Link{Name: link, Address: address})
		case "--listen":
			j.listen = value
		case "--config":
			j.config = value
		case "--lifetime":
			d, err := time.ParseDuration(value)
			if err != nil || d <= 0 {
				return nil, c.usage("%q is no time, such as 15m", value)
			}
			j.lifetime = d
		case "--link":
			link, address, ok := strings.Cut(value, "=")
			if !ok || link == "" || address == "" {
				return nil, c.usage("--link %q: the form is LINK=ADDRESS, such as lan=10.0.0.1", value)
			}
			j.links = append(j.links, api.Link{Name: link, Address: address})
		}
	}
	if j.listen != "" && (!j.remote || c.cmd.name != "join") {
		return nil, c.usage("--listen is for join --remote")
	}
	return j, nil
}

// addressOf is the address of a network interface; an address stands for itself.
func addressOf(name string) (string, error) {
	if net.ParseIP(name) != nil {
		return name, nil
	}
	card, err := net.InterfaceByName(name)
	if err != nil {
		return "", failf("which-address", "this machine has no network interface %q", name)
	}
	addresses, err := card.Addrs()
	if err != nil {
		return "", fmt.Errorf("addresses of %s: %w", name, err)
	}
	found := usable(addresses)
	if len(found) != 1 { // one of several may be that of a service, and move away
		return "", failf("which-address", "%s has %d addresses that others can reach: name one with --link lan=ADDRESS", name, len(found))
	}
	return found[0], nil
}

// fetchToken has a member make the token for this node.
func (s *Shell) fetchToken(c *call, j *joining) error {
	if len(j.rest) > 0 {
		return c.usage("either a token or -c")
	}
	if err := j.complete(false, s.asker()); err != nil {
		return err
	}
	if wrong := wrongName(j.node); wrong != "" {
		return failf("bad-value", "%s", wrong)
	}
	create := "crm cluster token create " + j.node
	if j.remote {
		create += " --remote"
	}
	out, err := remoteOutput(c.ctx, j.member, create, nil)
	if words := strings.Fields(string(out)); len(words) > 0 {
		j.rest = words[len(words)-1:] // a login script may have greeted first
	}
	return err
}

// ensureDaemon starts the daemon of a machine that is to be in a cluster, now and at each boot, as crmsh's init and join do. It leaves
// alone what runs already, and what is not this machine's systemd unit.
func (s *Shell) ensureDaemon(ctx context.Context, cl *client.Client) error {
	usual := client.Socket(func(string) string { return "" })
	if s.opts.host != "" || cmp.Or(s.opts.socket, client.Socket(s.cfg.Getenv)) != usual {
		return nil
	}
	if _, err := os.Stat("/run/systemd/system"); err != nil { // sd_booted(3)
		return nil
	}
	if _, err := cl.Local(ctx); !errors.Is(err, client.ErrNotRunning) {
		return nil
	}
	for _, verb := range []string{"start", "enable"} {
		if err := systemctl(ctx, verb); err != nil {
			return err
		}
	}
	s.info("quorated is started, and starts at boot from now on")
	return nil
}

// afterInit is what to do with a cluster that was just made.
const afterInit = `Next:
  crm cluster token create NODE      here, for each further node; there: crm cluster join TOKEN
  crm configure primitive power stonith:fence_ipmilan params ...      a fence device; crm fence test tries it
  crm configure primitive ip ocf:heartbeat:IPaddr2 params ip=ADDRESS      the first resource
  crm status
`

// asker puts a question to a person; nil = there is none. Enter alone answers with the preset.
type asker func(question, preset string) (string, error)

// complete finds the name and the address of this machine where they are not given, and asks for what cannot be found. Without a
// person it names all that is missing.
func (j *joining) complete(cluster bool, ask asker) error {
	if j.node == "" {
		host, err := os.Hostname()
		if err != nil {
			return err
		}
		j.node, _, _ = strings.Cut(host, ".")
	}
	if j.remote {
		return nil
	}
	var found []string
	if len(j.links) == 0 {
		addresses, err := net.InterfaceAddrs()
		if err != nil {
			return err
		}
		found = usable(addresses)
	}
	return j.fill(cluster, found, ask)
}

// usable returns the addresses by which other machines can reach this one. Most machines have one of IPv4 and some of IPv6: then
// it is the former.
func usable(addresses []net.Addr) []string {
	var found, four []string
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			found = append(found, n.IP.String())
			if n.IP.To4() != nil {
				four = append(four, n.IP.String())
			}
		}
	}
	if len(four) == 1 {
		return four
	}
	return found
}

func (j *joining) fill(cluster bool, found []string, ask asker) error {
	var missing []error
	switch {
	case !cluster:
	case j.name != "":
		if wrong := wrongName(j.name); wrong != "" {
			return failf("bad-value", "%s", wrong)
		}
	case ask == nil:
		missing = append(missing, failf("bad-usage", "the cluster needs a name: --name NAME"))
	default:
		if err := askUntilValid(ask, "Name of the cluster", "", &j.name, wrongName); err != nil {
			return err
		}
	}
	switch {
	case len(j.links) > 0:
	case len(found) == 1:
		j.links = []api.Link{{Name: "lan", Address: found[0]}}
	case ask != nil:
		question, preset, address := "Address of this node", "", ""
		if len(found) > 0 {
			question, preset = "Address of this node, of "+strings.Join(found, ", "), found[0]
		}
		if err := askUntilValid(ask, question, preset, &address, wrongAddress); err != nil {
			return err
		}
		j.links = []api.Link{{Name: "lan", Address: address}}
	case len(found) == 0:
		missing = append(missing, failf("which-address", "this machine has no address that others can reach: name one with --link lan=ADDRESS"))
	default:
		missing = append(missing, failf("which-address", "this machine has the addresses %s: say which is to be used, with --link lan=ADDRESS", strings.Join(found, ", ")))
	}
	if len(missing) > 0 {
		return coded("failed", &errorList{errs: missing}, "")
	}
	return nil
}

// wrongName says why a cluster cannot have a name; "" = it can.
func wrongName(name string) string {
	if cib.ValidName(name) {
		return ""
	}
	return fmt.Sprintf("%q cannot be a name: letters, digits, dot, dash and underscore", name)
}

func wrongAddress(text string) string {
	if net.ParseIP(text) != nil {
		return ""
	}
	return fmt.Sprintf("%q is no IP address, such as 10.0.0.1", text)
}

// askUntilValid asks until nothing is wrong with the answer, and says what was.
func askUntilValid(ask asker, question, preset string, answer *string, wrong func(string) string) error {
	for again := question; ; {
		text, err := ask(again, preset)
		if err != nil {
			return failf("not-stored", "not answered, so nothing was done: %w", err)
		}
		reason := wrong(text)
		if reason == "" {
			*answer = text
			return nil
		}
		if again = question; text != "" {
			again = reason + ". " + question
		}
	}
}
