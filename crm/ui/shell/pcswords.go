package shell

import (
	"errors"
	"slices"
	"strings"
)

// pcsWords are commands of pcs, by level, with the command here that does it. Who comes from there types them. Of the
// entries that begin with the same word, the one counts that has most of what was typed.
var pcsWords = map[string][][2]string{
	"": {
		{"constraint", `"crm configure location|colocation|order|rsc_ticket ID ..."; "crm configure delete ID" removes one, "crm resource constraints RESOURCE" lists them`},
		{"property", `"crm configure property NAME=VALUE"; "crm configure show type:property" lists them`},
		{"stonith", `"crm configure primitive NAME stonith:AGENT params ..."; "crm node fence NODE" fences, "crm node clearstate NODE" confirms that a node is off, "crm history fencing" lists`},
		{"quorum", `"crm cluster status"`},
		{"tag", `"crm configure tag ID: OBJECT ..."`},
		{"ticket", `"crm site ticket grant|revoke TICKET"`},
		{"booth", `"booth grant|revoke|list"; guides/two-sites.md in the manual sets booth up`},
		{"host", `"crm cluster token create NODE", then "crm cluster join TOKEN" on the new node`},
		{"pcsd", `nothing: each node answers "crm" itself`},
		{"qdevice", `"crm cluster join TOKEN --witness", on a machine that votes and runs nothing`},
		{"stonith create", `"crm configure primitive NAME stonith:AGENT params NAME=VALUE ..."`},
		{"stonith level", `"crm configure fencing_topology NODE: DEVICE ..."`},
		{"stonith fence", `"crm node fence NODE"`},
		{"stonith confirm", `"crm node clearstate NODE", when you know that it is off`},
		{"stonith history", `"crm fence history"`},
		{"stonith status", `"crm fence test" asks every device; "crm resource status" shows where they run`},
		{"stonith list", `"crm ra list stonith"`},
		{"stonith describe", `"crm ra info stonith:AGENT"`},
		{"stonith delete", `"crm configure delete DEVICE", after "crm -w resource stop DEVICE"`},
		{"stonith remove", `"crm configure delete DEVICE", after "crm -w resource stop DEVICE"`},
		{"stonith update", `"crm resource param DEVICE set NAME VALUE"`},
		{"stonith enable", `"crm resource start DEVICE"`},
		{"stonith disable", `"crm resource stop DEVICE"`},
		{"stonith config", `"crm configure show DEVICE"`},
		{"stonith show", `"crm configure show DEVICE"`},
		{"constraint location", `"crm configure location ID RESOURCE SCORE: NODE"`},
		{"constraint colocation", `"crm configure colocation ID SCORE: RESOURCE WITH-RESOURCE"`},
		{"constraint order", `"crm configure order ID Mandatory: FIRST THEN"`},
		{"constraint ticket", `"crm configure rsc_ticket ID TICKET: RESOURCE loss-policy=POLICY"`},
		{"constraint delete", `"crm configure delete ID"`},
		{"constraint remove", `"crm configure delete ID"`},
		{"constraint config", `"crm resource constraints RESOURCE", or "crm configure show type:location type:colocation type:order"`},
		{"constraint show", `"crm resource constraints RESOURCE", or "crm configure show type:location type:colocation type:order"`},
		{"property unset", `"crm configure edit cib-bootstrap-options", or "crm_attribute --name NAME --delete"`},
		{"quorum unblock", `"crm cluster recover NODE", naming those that are off for good`},
		{"quorum device", `"crm cluster join TOKEN --witness", on a machine that votes and runs nothing`},
	},
	"node": {
		{"unstandby", `"crm node online NODE"`},
		{"unmaintenance", `"crm node ready NODE"`},
		{"add", `"crm cluster token create NODE" here, then "crm cluster join TOKEN" on the new node`},
		{"remove", `"crm cluster remove NODE"`},
		{"confirm", `"crm node clearstate NODE"`},
		{"add-remote", `"crm configure primitive NODE ocf:pacemaker:remote ..."`},
		{"unset", `"crm node attribute NODE delete NAME"`},
	},
	"resource": {
		{"create", `"crm configure primitive ID AGENT params NAME=VALUE ... op monitor interval=TIME"`},
		{"delete", `"crm configure delete RESOURCE", after "crm -w resource stop RESOURCE"`},
		{"remove", `"crm configure delete RESOURCE", after "crm -w resource stop RESOURCE"`},
		{"enable", `"crm resource start RESOURCE"`},
		{"disable", `"crm resource stop RESOURCE"`},
		{"safe-disable", `"crm simulate --if 'resource RESOURCE stop'" shows what would follow; then "crm resource stop RESOURCE"`},
		{"update", `"crm resource param RESOURCE set NAME VALUE"`},
		{"defaults", `"crm configure rsc_defaults NAME=VALUE"`},
		{"op", `"crm configure edit RESOURCE", or "crm configure monitor RESOURCE INTERVAL:TIMEOUT"`},
		{"group", `"crm configure group ID MEMBER ..."; "crm configure modgroup GROUP add|remove RESOURCE" changes it`},
		{"ungroup", `"crm configure delete GROUP": its members stay`},
		{"clone", `"crm configure clone ID RESOURCE"`},
		{"promotable", `"crm configure clone ID RESOURCE meta promotable=true"`},
		{"master", `"crm configure clone ID RESOURCE meta promotable=true"`},
		{"unclone", `"crm configure delete CLONE": what was cloned stays`},
		{"bundle", `"crm configure bundle ID podman image=NAME ..."`},
		{"describe", `"crm ra info AGENT"`},
		{"agents", `"crm ra list CLASS"`},
		{"providers", `"crm ra providers AGENT"`},
		{"standards", `"crm ra classes"`},
		{"config", `"crm configure show RESOURCE"`},
		{"relations", `"crm resource constraints RESOURCE"`},
		{"relocate", `"crm resource clear RESOURCE": it goes where its constraints want it`},
		{"move-with-constraint", `"crm resource move RESOURCE NODE"`},
		{"debug-start", `"crm maintenance action RESOURCE start"`},
		{"debug-stop", `"crm maintenance action RESOURCE stop"`},
		{"debug-monitor", `"crm maintenance action RESOURCE monitor"`},
		{"debug-promote", `"crm maintenance action RESOURCE promote"`},
		{"debug-demote", `"crm maintenance action RESOURCE demote"`},
		{"op defaults", `"crm configure op_defaults NAME=VALUE"`},
		{"op delete", `"crm configure edit RESOURCE"`},
		{"op remove", `"crm configure edit RESOURCE"`},
		{"op add", `"crm configure monitor RESOURCE INTERVAL:TIMEOUT", or "crm configure edit RESOURCE" for other operations`},
	},
	"cluster": {
		{"setup", `"crm cluster init --name CLUSTER" on the first node; "crm cluster token create NODE" there and "crm cluster join TOKEN" on each other one`},
		{"create", `"crm cluster init --name CLUSTER"`},
		{"add", `"crm cluster token create NODE" here, then "crm cluster join TOKEN" on the new node`},
		{"node", `"crm cluster token create NODE" and "crm cluster join TOKEN" add a node, "crm cluster remove NODE" removes one`},
		{"auth", `nothing: nodes know each other by the keys that they get when they join`},
		{"sync", `nothing: the configuration is the same on every node by itself`},
		{"destroy", `"crm cluster leave" on each node but the last, and there "crm cluster stop"; then empty its state folder, /var/lib/quorate`},
		{"kill", `"systemctl kill quorated"; "crm cluster stop" moves everything away first`},
		{"cib", `"crm configure show xml"`},
		{"cib-push", `"crm configure load xml replace FILE", or "crm apply FILE", which shows what follows`},
		{"cib-upgrade", `nothing: the document is always of the newest form`},
		{"edit", `"crm configure edit"`},
		{"verify", `"crm verify"`},
		{"report", `"crm report NAME"`},
		{"config", `"crm export toml": links and timing are in [cluster] and [nodes]`},
		{"corosync", `"crm cluster status": there is no corosync`},
		{"reload", `nothing: changes of links and timing take effect at the commit`},
		{"link", `"crm export toml" shows the links in [cluster] and [nodes]; change them there and "crm apply" the file`},
		{"standby", `"crm node standby NODE"`},
		{"unstandby", `"crm node online NODE"`},
		{"authkey", `nothing: the keys of the links are made and renewed by themselves`},
	},
	"alert": {
		{"create", `"crm configure alert ID PATH ..."`},
		{"config", `"crm alert list"`},
		{"update", `"crm configure edit ID"`},
		{"remove", `"crm configure delete ID"`},
		{"delete", `"crm configure delete ID"`},
		{"recipient", `"crm configure edit ID": recipients are written behind "to"`},
	},
	"acl": {
		{"enable", `"crm configure property enable-acl=true"`},
		{"disable", `"crm configure property enable-acl=false"`},
		{"role", `"crm configure role ID read|write|deny WHAT ..."`},
		{"permission", `"crm configure role ID read|write|deny WHAT ..."`},
		{"user", `"crm configure acl_target USER ROLE ..."`},
		{"group", `"crm configure acl_group GROUP ROLE ..."`},
		{"config", `"crm configure show type:role type:acl_target type:acl_group"`},
	},
	"configure": {
		{"backup", `"crm configure save FILE"`},
		{"restore", `"crm apply FILE"`},
		{"checkpoint", `"crm revisions" lists former configurations, "crm rollback REVISION" goes back to one`},
		{"create", `"crm configure primitive ID AGENT ..."`},
		{"remove", `"crm configure delete ID"`},
		{"unset", `"crm configure set ID.NAME VALUE" changes a value; "crm configure edit" removes one`},
		{"add", `"crm configure primitive|group|clone|location|... ID ..."`},
		{"constraint", `"crm configure location|colocation|order ID ..."`},
		{"stonith", `"crm configure primitive NAME stonith:AGENT params ..."`},
	},
}

// withPcs adds the words of pcs that a level has no command for.
func withPcs(l *level) *level {
	const why = "that is a command of pcs"
	words := pcsWords[l.name]
	for _, w := range words {
		first, second, _ := strings.Cut(w[0], " ")
		// It may be a short form of a command here, too.
		taken := slices.IndexFunc(l.commands, func(c *row) bool { return strings.HasPrefix(c.name, first) || slices.Contains(c.aliases, first) })
		if taken >= 0 {
			if own := l.commands[taken]; second != "" && !own.old {
				// What the command here can do with the words goes before.
				run := own.run
				own.run = func(s *Shell, c *call) error {
					err := run(s, c)
					if err != nil && len(c.args) > 0 && c.args[0] == second {
						return coded(codeElsewhere, errors.New(why), w[1])
					}
					return err
				}
			}
			continue
		}
		r := elsewhere(first, why, pcsHint(words, []string{first}))
		r.run = func(_ *Shell, c *call) error {
			return coded(codeElsewhere, errors.New(why), pcsHint(words, append([]string{first}, c.args...)))
		}
		l.commands = append(l.commands, r)
	}
	return l
}

// pcsHint returns what to do here for typed words of pcs.
func pcsHint(words [][2]string, typed []string) string {
	var text string
	line, most := strings.Join(typed, " ")+" ", 0
	for _, w := range words {
		if strings.HasPrefix(line, w[0]+" ") && len(w[0]) > most {
			text, most = w[1], len(w[0])
		}
	}
	return text
}
