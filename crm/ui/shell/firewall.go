package shell

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin/firewall"
)

// cmdFirewall prints rules that let nobody but the nodes to the ports of the cluster.
func (s *Shell) cmdFirewall(c *call) error {
	format := "nftables"
	var joining []netip.Prefix
	for i := 0; i < len(c.args); i++ {
		name, value, has := strings.Cut(c.args[i], "=")
		if name != "--format" && name != "--join" {
			return c.usage("%q is not known", c.args[i])
		}
		if !has {
			if i++; i >= len(c.args) {
				return c.usage("%s needs a value", name)
			}
			value = c.args[i]
		}
		if name == "--format" {
			format = value
			continue
		}
		p, err := netip.ParsePrefix(value)
		if a, aerr := netip.ParseAddr(value); err != nil && aerr == nil {
			p, err = a.Prefix(a.BitLen())
		}
		if err != nil {
			return c.usage("--join %q: an address or a network, such as 10.0.0.4 or 10.0.0.0/24", value)
		}
		joining = append(joining, p.Masked())
	}
	write := firewall.Formats[format]
	if write == nil {
		return c.usage("--format %q: %s", format, strings.Join(slices.Sorted(maps.Keys(firewall.Formats)), ", "))
	}
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	name := ""
	if snap.State != nil {
		name = snap.State.ClusterName()
	}
	rules, err := firewall.Of(snap.Doc, name)
	if err != nil {
		return err
	}
	rules.Joining = joining
	s.printf("%s", write(rules))
	return nil
}
