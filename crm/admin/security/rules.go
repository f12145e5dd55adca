package security

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/audit"
)

// Places are where an installation has its files.
type Places struct {
	Programs []string // files that are never changed but by an upgrade
	Etc      string   // configuration and secrets
	Var      string   // state
	Daemon   string   // the program that alone writes there
	Agents   []string // folders and files of agents, which run as root
}

// Rules are the programs for which there are rules.
var Rules = map[string]func(*Places) string{"auditd": auditd, "tripwire": tripwire, "wazuh": wazuh, "wazuh-agent": wazuhAgent}

// auditd has the kernel record who changes what is here, apart from the daemon itself.
func auditd(p *Places) string {
	var b strings.Builder
	b.WriteString("## Quorate: who changes its programs, configuration, keys, log and agents. ausearch -k quorate-agents\n")
	watch := func(key string, paths ...string) {
		for _, path := range paths {
			fmt.Fprintf(&b, "-w %s -p wa -k %s\n", path, key)
		}
	}
	watch("quorate-program", p.Programs...)
	watch("quorate-config", p.Etc)
	fmt.Fprintf(&b, "-a always,exit -F dir=%s -F perm=wa -F exe!=%s -k quorate-state\n", p.Var, p.Daemon)
	watch("quorate-agents", p.Agents...)
	return b.String()
}

// tripwire is a part of a policy: twpol.txt.
func tripwire(p *Places) string {
	var b strings.Builder
	b.WriteString("# Quorate: put this at the end of /etc/tripwire/twpol.txt\n")
	rule := func(name string, severity int, property string, paths ...string) {
		fmt.Fprintf(&b, "(\n  rulename = \"Quorate %s\",\n  severity = %d\n)\n{\n", name, severity)
		for _, path := range paths {
			fmt.Fprintf(&b, "  %s -> %s ;\n", path, property)
		}
		b.WriteString("}\n")
	}
	rule("programs", 100, "$(ReadOnly)", p.Programs...)
	rule("agents", 100, "$(ReadOnly)", p.Agents...)
	rule("configuration", 66, "$(ReadOnly)", p.Etc)
	// Its files grow, and come and go: "crm audit verify" proves what is in them.
	rule("audit log", 100, "$(Dynamic) (recurse = 0)", p.Var+"/runner/audit")
	rule("keys", 100, "$(ReadOnly)", p.Var+"/runner/audit.key", p.Var+"/runner/secrets.key", p.Var+"/node/keys/node.key")
	return b.String()
}

// wazuhAgent is what a machine with Quorate adds to ossec.conf.
func wazuhAgent(p *Places) string {
	var b strings.Builder
	b.WriteString("<!-- Quorate: for /var/ossec/etc/ossec.conf of each node. \"crm audit forward wazuh:/var/log/quorate-audit/audit.json\" writes the file. -->\n<ossec_config>\n")
	b.WriteString("  <localfile>\n    <log_format>json</log_format>\n    <location>/var/log/quorate-audit/audit.json</location>\n  </localfile>\n  <syscheck>\n")
	for _, path := range slices.Concat(p.Programs, []string{p.Etc}, p.Agents) {
		fmt.Fprintf(&b, "    <directories check_all=\"yes\" realtime=\"yes\">%s</directories>\n", escape(path))
	}
	b.WriteString("  </syscheck>\n</ossec_config>\n")
	return b.String()
}

// firstRule is the number of the first rule, of those that Wazuh leaves to its users.
const firstRule = 117000

// wazuh has a rule for each kind of records, and for what tells of an attack when it comes often.
func wazuh(*Places) string {
	var b strings.Builder
	fmt.Fprintf(&b, `<!-- Quorate: for /var/ossec/etc/rules/quorate_rules.xml of the manager. Records come as JSON, which it decodes by itself. -->
<group name="quorate,">
  <rule id="%d" level="0">
    <decoded_as>json</decoded_as>
    <field name="event">\.+</field>
    <field name="prev">^\w+$</field>
    <field name="boot">\.+</field>
    <description>Quorate</description>
  </rule>
`, firstRule)
	level := map[audit.Severity]int{audit.Critical: 12, audit.Error: 9, audit.Warning: 6, audit.Notice: 3, audit.Info: 2}
	groups := map[audit.Category]string{audit.Access: "account_changed,", audit.Login: "authentication_failed,", audit.Configuration: "policy_changed,"}
	for _, e := range audit.Events {
		fmt.Fprintf(&b, "  <rule id=\"%d\" level=\"%d\">\n    <if_sid>%d</if_sid>\n    <field name=\"event\">^%s$</field>\n    <description>Quorate: %s</description>\n",
			firstRule+e.ID, level[e.Severity], firstRule, e.Name, escape(e.Help))
		g := groups[e.Category]
		if e.Name == "login" {
			g = "authentication_success,"
		}
		if g != "" {
			fmt.Fprintf(&b, "    <group>%s</group>\n", g)
		}
		b.WriteString("  </rule>\n")
	}
	for i, often := range []struct {
		event          string
		times, seconds int
		text           string
	}{{"denied", 5, 300, "somebody asks again and again for what he may not do"}, {"join-refused", 5, 300, "somebody tries to join with wrong tokens"},
		{"fence-start", 3, 600, "nodes are fenced one after the other"}} {
		fmt.Fprintf(&b, "  <rule id=\"%d\" level=\"10\" frequency=\"%d\" timeframe=\"%d\">\n    <if_matched_sid>%d</if_matched_sid>\n    <description>Quorate: %s</description>\n  </rule>\n",
			firstRule+900+i, often.times, often.seconds, firstRule+audit.EventOf(often.event).ID, often.text)
	}
	b.WriteString("</group>\n")
	return b.String()
}

func escape(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder takes all
	return b.String()
}
