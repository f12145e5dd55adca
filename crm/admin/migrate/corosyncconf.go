package migrate

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/membership"
)

// corosyncKeys are the keys of corosync.conf(5) and votequorum(5), and those that corosync 2 had besides.
var corosyncKeys = []keyGroup{
	{keys: within("quorum", "two_node wait_for_all expected_votes votes last_man_standing auto_tie_breaker allow_downscale") +
		within("totem", "token token_coefficient") + "resources.watchdog_device"},
	{keys: "quorum.device.*", kind: Blocks, text: "a quorum device cannot be taken over", remedy: "remove the quorum device first, and add a witness after the move"},
	{keys: "nozzle.*", kind: Blocks, text: "the network device of libnozzle ends with corosync", remedy: "move its users to another network, and remove the section"},
	{keys: within("totem", "cluster_name ip_version interface.knet_link_priority") + within("nodelist.node", "name nodeid quorum_votes ring*"),
		kind: Translated, text: "carried over to the cluster, its nodes and its links"},
	{keys: within("totem", "crypto_model crypto_hash crypto_cipher crypto_compat crypto_type secauth keyfile key block_unlisted_ips"),
		kind: Unneeded, text: "Quorate always encrypts and authenticates, with keys of its own"},
	{keys: within("totem", "transport netmtu link_mode knet_* rrp_* ip_dscp") +
		within("totem.interface", "linknumber ringnumber knet_* bindnetaddr broadcast mcastaddr mcastport ttl member.memberaddr"),
		kind: Unneeded, text: "Quorate sends heartbeats by unicast on all links, and uses ports of its own"},
	{keys: within("totem", `token_warning token_retransmit token_retransmits_before_loss_const hold join send_join consensus merge downcheck fail_recv_const
		seqno_unchanged_const heartbeat_failures_allowed max_network_delay window_size max_messages miss_count_const cancel_token_hold_on_retransmit threads vsftype`),
		kind: Unneeded, text: "Quorate has no token ring to tune"},
	{keys: within("totem", "version config_version nodeid clear_node_high_bit"), kind: Unneeded, text: "the cluster replicates its settings, and takes the ids of nodes from the CIB"},
	{keys: within("quorum", "provider last_man_standing_window auto_tie_breaker_node expected_votes_tracking"), kind: Unneeded, text: "Quorate counts the votes itself"},
	{keys: "logging.*", kind: Unneeded, text: "quorated logs to the journal, as log-level of quorated.toml says"},
	{keys: "system.* qb.* uidgid.* service.* aisexec.* amf.* compatibility", kind: Unneeded, text: "for corosync's own process"},
	{keys: "resources.*", kind: Differs, text: "nothing watches memory, load or processes in corosync's place", remedy: "use ocf:pacemaker:SysInfo or the health agents"},
}

// longestDeadAfter bounds the time that is taken from the token.
const longestDeadAfter = 2 * time.Minute

// timingOf keeps a token timeout that somebody has chosen: it tells for how long these machines can stall.
func timingOf(conf *corosync.Config) cib.TimingSettings {
	dead := min(conf.Token, longestDeadAfter)
	if dead <= membership.DefaultTiming.Dead {
		return cib.TimingSettings{}
	}
	return cib.TimingSettings{DeadAfter: fmt.Sprintf("%dms", dead.Milliseconds()), QuorumTimeout: fmt.Sprintf("%dms", 3*dead.Milliseconds())}
}

func linkName(ring int) string { return "ring" + strconv.Itoa(ring) }

// linksOf keeps the priorities of the rings that the nodes have.
func linksOf(conf *corosync.Config) (links []cib.LinkSettings) {
	if len(conf.Nodes) == 0 {
		return nil
	}
	for _, l := range conf.Nodes[0].Links {
		if priority := conf.Priorities[l.Number]; priority != 0 {
			links = append(links, cib.LinkSettings{Name: linkName(l.Number), Priority: priority})
		}
	}
	return links
}

// waitForAll is the cluster property that stands for corosync's wait_for_all.
const waitForAll = "wait-for-all"

// enabled reports whether a switch of votequorum is on.
func enabled(s corosync.Setting) bool { return s.Value != "" && s.Value != "0" }

// startsAlone reports whether one of two nodes has quorum after a boot without the other.
func startsAlone(conf *corosync.Config) bool {
	return len(conf.Nodes) == 2 && enabled(conf.Get("quorum.two_node")) && conf.Get("quorum.wait_for_all").Value == "0"
}

// corosyncSettings reports every key of corosync.conf.
func (f *Findings) corosyncSettings(conf *corosync.Config) {
	var keys []string
	for _, s := range conf.Settings {
		keys = append(keys, s.Key)
	}
	f.account("corosync.conf", keys, corosyncKeys)
	f.votes(conf)
	f.waiting(conf)
	f.token(conf)
	switch s := conf.Get("resources.watchdog_device"); {
	case s.Line == 0:
	case s.Value == "" || s.Value == "off":
		f.add(Unneeded, confLine(s.Line), "", "watchdog_device is off")
	default:
		f.add(Differs, confLine(s.Line), "write [watchdog] into quorated.toml after the move", "watchdog_device: corosync's watchdog is not taken over")
	}
}

func (f *Findings) votes(conf *corosync.Config) {
	const majority = "%s has no equal: a majority of the voters is needed"
	for _, name := range []string{"expected_votes", "votes", "last_man_standing", "auto_tie_breaker", "allow_downscale"} {
		s := conf.Get("quorum." + name)
		usual := "0"
		switch name {
		case "expected_votes":
			usual = strconv.Itoa(len(conf.Nodes))
		case "votes":
			usual = "1"
		}
		switch {
		case s.Line == 0:
		case s.Value == usual:
			f.add(Unneeded, confLine(s.Line), "", "%s: %s is what Quorate does anyway", name, usual)
		case name == "votes":
			f.add(Blocks, confLine(s.Line), "give each node one vote", "votes: with %s votes for a node, another part of a split cluster would continue in Quorate", s.Value)
		default:
			f.add(Differs, confLine(s.Line), "read docs/operating/quorum.md", majority, name)
		}
	}
}

// waiting reports two_node and wait_for_all.
func (f *Findings) waiting(conf *corosync.Config) {
	two, wait := conf.Get("quorum.two_node"), conf.Get("quorum.wait_for_all")
	switch {
	case startsAlone(conf):
		f.add(Translated, "quorum", "", "two_node and wait_for_all: 0 become %s=false: one of two nodes continues when it has fenced the other, also after a boot", waitForAll)
	case len(conf.Nodes) == 2 && enabled(two):
		f.add(Translated, "quorum", "", "two_node, with wait_for_all: one of two nodes continues when it has fenced the other, and waits for the other after a boot")
	case len(conf.Nodes) == 2:
		f.add(Differs, "quorum", "", "although two_node is not set, one of two nodes continues when it has fenced the other; after a boot it waits for the other, whatever wait_for_all says")
	default:
		if two.Line != 0 {
			f.add(Unneeded, confLine(two.Line), "", "two_node counts only with two nodes")
		}
		if enabled(wait) {
			f.add(Differs, confLine(wait.Line), "", "wait_for_all has no equal with %d nodes: a majority starts without the others, and fences them", len(conf.Nodes))
		} else if wait.Line != 0 {
			f.add(Unneeded, confLine(wait.Line), "", "wait_for_all: 0 is what Quorate does anyway")
		}
	}
}

func (f *Findings) token(conf *corosync.Config) {
	source := "token"
	if coefficient := conf.Get("totem.token_coefficient"); len(conf.Nodes) > 2 {
		source = "token with token_coefficient"
	} else if coefficient.Line != 0 {
		f.add(Unneeded, confLine(coefficient.Line), "", "token_coefficient counts only with three nodes or more")
	}
	t := timingOf(conf)
	switch {
	case conf.Token > longestDeadAfter:
		f.add(Differs, "corosync.conf", "", "%s is %v, and becomes dead-after=%s, which is the most", source, conf.Token, t.DeadAfter)
	case t.DeadAfter != "":
		f.add(Translated, "corosync.conf", "", "%s becomes dead-after=%s and quorum-timeout=%s", source, t.DeadAfter, t.QuorumTimeout)
	default:
		f.add(Differs, "timing", "set dead-after in [timing] if the machines or the network can stall for longer",
			"a node that is silent for %v is lost, since corosync.conf sets no longer %s", membership.DefaultTiming.Dead, source)
	}
}

// sameSettings reports whether two files say the same, whatever their comments and the order of their lines are.
func sameSettings(a, b *corosync.Config) bool {
	lines := func(c *corosync.Config) (list []string) {
		for _, s := range c.Settings {
			list = append(list, s.Key+": "+s.Value)
		}
		slices.Sort(list)
		return list
	}
	return slices.Equal(lines(a), lines(b))
}
