package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// dns looks a name up. Servers shuffle their answers, so one is chosen by a rule that gives all nodes the same.
func (r *Request) dns(ctx context.Context) (value string, err error) {
	resolver, name := &net.Resolver{PreferGo: true}, r.Name
	if r.Address != "" {
		name = strings.TrimSuffix(name, ".") + "." // the search list of this machine is not that server's
		resolver.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, network, r.Address)
		}
		defer func() {
			if e := (*net.DNSError)(nil); errors.As(err, &e) {
				e.Server = r.Address // it names the one of resolv.conf, which was not asked
			}
		}()
	}
	resolver.StrictErrors = true // else a lost packet would turn an IPv4 address into an IPv6 one
	switch key := strings.ToLower(r.Key); key {
	case "", "a", "aaaa":
		list, err := resolver.LookupNetIP(ctx, map[string]string{"": "ip", "a": "ip4", "aaaa": "ip6"}[key], name)
		if len(list) == 0 {
			return "", err
		}
		return slices.MinFunc(list, func(a, b netip.Addr) int { return a.Unmap().Compare(b.Unmap()) }).Unmap().String(), nil
	case "txt":
		list, err := resolver.LookupTXT(ctx, name)
		if len(list) > 1 {
			return "", fmt.Errorf("it has %d TXT records: there must be one", len(list))
		}
		return strings.Join(list, ""), err
	case "srv", "host", "port":
		_, list, err := resolver.LookupSRV(ctx, "", "", name)
		if len(list) == 0 {
			return "", err
		}
		best := slices.MinFunc(list, func(a, b *net.SRV) int {
			return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(b.Weight, a.Weight), cmp.Compare(a.Target, b.Target), cmp.Compare(a.Port, b.Port))
		})
		host, port := strings.TrimSuffix(best.Target, "."), fmt.Sprint(best.Port)
		return map[string]string{"srv": net.JoinHostPort(host, port), "host": host, "port": port}[key], nil
	}
	return "", fmt.Errorf("#%s is none of a, aaaa, txt, srv, host and port", r.Key)
}
