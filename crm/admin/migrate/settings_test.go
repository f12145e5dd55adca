package migrate

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/cib"
)

// says reports whether a finding of that kind has the text.
func says(f Findings, kind, text string) bool { return strings.Contains(fmt.Sprint(f.Of(kind)), text) }

// moreNodes is a replacement that gives testConf five nodes.
var moreNodes = []string{"nodelist {\n", "nodelist {\nnode {\nring0_addr: c\n}\nnode {\nring0_addr: d\n}\nnode {\nring0_addr: e\n}\n"}

// Each key of the manuals of corosync 3.1.9 is named by a finding, as a known one.
func TestCorosyncSettings_EachKey(t *testing.T) {
	t.Parallel()
	for section, keys := range map[string]string{
		"totem": `version clear_node_high_bit crypto_model crypto_hash crypto_cipher secauth keyfile key link_mode netmtu transport cluster_name config_version token
			token_warning token_coefficient token_retransmit knet_compression_model knet_compression_threshold knet_compression_level hold
			token_retransmits_before_loss_const join send_join consensus merge downcheck fail_recv_const seqno_unchanged_const heartbeat_failures_allowed
			max_network_delay window_size max_messages miss_count_const knet_pmtud_interval knet_mtu block_unlisted_ips cancel_token_hold_on_retransmit`,
		"totem interface": `linknumber knet_link_priority knet_ping_interval knet_ping_timeout knet_ping_precision knet_pong_count knet_transport bindnetaddr broadcast
			mcastaddr mcastport ttl`,
		"logging":               "timestamp fileline function_name blackbox to_stderr to_logfile to_syslog logfile logfile_priority syslog_facility syslog_priority debug",
		"logging logger_subsys": "subsys debug",
		"quorum": `provider two_node wait_for_all expected_votes votes last_man_standing last_man_standing_window auto_tie_breaker auto_tie_breaker_node
			allow_downscale expected_votes_tracking`,
		"quorum device net": "host",
		"system":            "qb_ipc_type sched_rr priority move_to_root_cgroup allow_knet_handle_fallback state_dir",
		"resources":         "watchdog_device",
		"nozzle":            "name ipaddr ipprefix macaddr",
	} {
		for _, key := range strings.Fields(keys) {
			for i := range 4 {
				text := fmt.Sprintf("%s {\n%s: %d\n%s", strings.ReplaceAll(section, " ", " {\n"), key, i%2, strings.Repeat("}\n", len(strings.Fields(section))))
				conf, _ := parse(t, append([]string{"quorum {\n  two_node: 1\n}\n", text}, moreNodes[:i/2*2]...)...)
				var f Findings
				f.corosyncSettings(conf)
				if all := fmt.Sprint(f); !strings.Contains(all, key) || strings.Contains(all, "not known") {
					t.Errorf("%q with %d nodes: %v", text, len(conf.Nodes), f)
				}
			}
		}
	}
}

func TestCorosyncSettings(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		totem, quorum string
		five          bool
		kind, want    string
	}{
		{"token: 10000\ntoken_coefficient: 5000", "", true, Translated, "dead-after=25000ms"},
		{"token: 10000", "", true, Translated, "dead-after=11950ms"},
		{"token_coefficient: 1000", "", true, Translated, "dead-after=6000ms"},
		{"token: 10000\ntoken_coefficient: 5000", "", false, Translated, "dead-after=10000ms"},
		{"token: 300000", "", false, Differs, "is 5m0s, and becomes dead-after=120000ms"},
		{"", "", true, Differs, "silent for 1.5s"},
		{"tokn: 5000", "", false, Differs, "totem.tokn: not known"},
		{"", "wait_for_all: 0", false, Translated, "wait-for-all=false"},
		{"", "wait_for_all: 1", false, Translated, "waits for the other"},
		{"", "wait_for_all: 0\ntwo_node: 0", false, Differs, "it waits for the other"},
		{"", "wait_for_all: 1", true, Differs, "wait_for_all has no equal"},
		{"", "votes: 2", false, Blocks, "2 votes"},
	} {
		replacements := []string{"shop", "shop\n" + tc.totem, "two_node: 1", "two_node: 1\n" + tc.quorum}
		if tc.five {
			replacements = append(replacements, moreNodes...)
		}
		conf, doc := parse(t, replacements...)
		if f := inspectFiles(conf, doc, testTime); !says(f, tc.kind, tc.want) {
			t.Errorf("%+v: %v", tc, f)
		}
	}
}

func TestCorosyncSettings_AreCarriedOver(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{"0": "false", "1": ""} {
		conf, theirs := parse(t, "two_node: 1", "two_node: 1\nwait_for_all: "+value, "shop", "shop\ninterface {\nknet_link_priority: 9\nlinknumber: 1\n}",
			"nodeid: 7", "nodeid: 7\nring1_addr: a", "nodeid: 5", "nodeid: 5\nring1_addr: b")
		doc, err := imported(firstDocument(conf, membersOf(conf, theirs)), theirs, conf, "")
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := cib.Value(doc.Config.Properties, waitForAll); got != want {
			t.Errorf("wait_for_all: %s becomes %q, want %q", value, got, want)
		}
		if want := []cib.LinkSettings{{Name: "ring1", Priority: 9}}; !reflect.DeepEqual(doc.Config.Cluster.Links, want) {
			t.Errorf("links = %+v, want %+v", doc.Config.Cluster.Links, want)
		}
	}
}

// The settings of a node have the same findings in a report as on the node.
func TestInspectReport_Nodes(t *testing.T) {
	t.Parallel()
	const sbd = "SBD_DEVICE=/dev/a\nSBD_SYNC_RESOURCE_STARTUP=yes\n"
	type files = map[string]string
	for _, tc := range []struct {
		properties string
		files      files
		kind, want string
	}{
		{"dc-version=2.0.5-ba59be7122", nil, Blocks, "Pacemaker 2.0.5 is too old"},
		{"dc-version=1.1.23-1.el7_9.1-9acf116022", nil, Blocks, "Pacemaker 1.1.23 is too old"},
		{"", nil, Unchecked, "the version of Pacemaker"},
		{"", nil, Unchecked, "logins by ssh"},
		{"", files{"logrotate.d/pacemaker": "a=b"}, Unchecked, "the settings of Pacemaker"},
		{"have-watchdog=true", files{"alpha/sbd": sbd}, Unchecked, "node beta: the settings of sbd"},
		{"have-watchdog=true", files{"sbd": "SBD_DEVICE=/dev/a"}, Unchecked, "whether sbd lets Pacemaker end"},
		{"have-watchdog=true", files{"alpha/sbd": sbd + "SBD_SYNC_RESOURCE_STARTUP=no", "beta/sbd": sbd}, Blocks, "node alpha: sbd would reset the node"},
		{"have-watchdog=true", files{"alpha/sbd": sbd, "beta/etc/sysconfig/sbd": sbd + "SBD_DEVICE=/dev/b"}, Blocks, "use the same path"},
		{"have-watchdog=true", files{"sbd": sbd + "SBD_WATCHDOG_DEV=/dev/null"}, Blocks, "without a watchdog"},
		{"have-watchdog=false stonith-watchdog-timeout=10s", nil, Blocks, "sbd does not run there"},
		{"have-watchdog=true", files{"sbd": sbd + "SBD_PACEMAKER=no"}, Differs, "SBD_PACEMAKER=no has no equal"},
		{"have-watchdog=true", files{"sbd": sbd + `SBD_OPTS="-vS 1"`}, Differs, "SBD_STARTMODE=1 has no equal"},
		{"have-watchdog=true", files{"sbd": sbd + "SBD_OPTS=-X\nSBD_NEW=1"}, Differs, "-X, SBD_NEW: not known"},
		{"have-watchdog=true", files{"sbd": sbd + "SBD_STARTMODE=always\nSBD_DELAY_START=no"}, Unneeded, "SBD_DELAY_START, SBD_STARTMODE"},
		{"", files{"sbd": sbd}, Unneeded, "sbd does not run"},
		{"", files{"pacemaker": "PCMK_node_start_state=standby"}, Differs, "PCMK_node_start_state=standby has no equal"},
		{"", files{"pacemaker": "\ufeffPCMK_debug=yes\r\n# https_proxy=x\r\nPCMK_logfile=none\r\n"}, Unneeded, "PCMK_debug, PCMK_logfile"},
		{"", files{"pacemaker": "PCMK_new=1"}, Differs, "PCMK_new: not known"},
		{"", files{"beta/pacemaker": "https_proxy=http://user:word@proxy"}, Blocks, "node beta: Pacemaker's agents get https_proxy from"},
		{"", files{"beta/corosync.conf": strings.Replace(testConf, "shop", "shop\ntoken: 9000", 1)}, Differs, "different ones"},
	} {
		var pairs string
		for _, pair := range strings.Fields(tc.properties) {
			name, value, _ := strings.Cut(pair, "=")
			pairs += fmt.Sprintf(`<nvpair id="%s" name="%[1]s" value="%s"/>`, name, value)
		}
		dir := t.TempDir()
		for _, some := range []files{tc.files, {"corosync.conf": testConf, "cib.xml": strings.Replace(testCIB, `<nvpair id="p"`, pairs+`<nvpair id="p"`, 1)}} {
			for name, text := range some {
				path := filepath.Join(dir, name)
				if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
					t.Fatal(err)
				}
			}
		}
		f, _, err := InspectReport(t.Context(), dir, false)
		if err != nil || !says(f, tc.kind, tc.want) || (f.Err() != nil) != (tc.kind == Blocks) || strings.Contains(fmt.Sprint(f), "word@") {
			t.Errorf("%+v: %v, %v", tc, f, err)
		}
	}
}

func TestPacemakerSettings_Environment(t *testing.T) {
	t.Parallel()
	for own, blocks := range map[string]bool{"a": false, "b": true} {
		var f Findings
		if f.pacemakerSettings("node", variables{"https_proxy": "a"}, variables{"https_proxy": own}); (f.Err() != nil) != blocks {
			t.Errorf("with %q in [environment]: %v", own, f)
		}
	}
}

// The way back is refused by its first step, before it asks either manager.
func TestInspectBack_WithoutPacemaker(t *testing.T) {
	t.Parallel()
	m := &mover{world: &world{View: steps.View{Nodes: []steps.Node{{Name: "alpha"}, {Name: "beta", NoPacemaker: true}}}}}
	wantError(t, "the first step", m.do(t.Context(), steps.Step{Kind: steps.InspectBack}), "node beta: Pacemaker is not installed there")
}

func TestInspectFiles_StepsForDLM(t *testing.T) {
	t.Parallel()
	conf, doc := parse(t, "</resources>", `<primitive id="dlm" class="ocf" provider="pacemaker" type="controld"/></resources>`)
	wantError(t, "inspectFiles()", inspectFiles(conf, doc, testTime).Err(), "(3) stop and delete")
}
