package migrate

import (
	"slices"
	"testing"
)

func TestOutside_RefusedWithSteps(t *testing.T) {
	t.Parallel()
	resource := func(xml string) []string { return []string{"</resources>", xml + "</resources>"} }
	const (
		dummy  = `class="ocf" provider="heartbeat" type="Dummy"`
		guest  = `<meta_attributes id="m"><nvpair id="n" name="remote-node" value="g"/></meta_attributes>`
		bundle = `<bundle id="b"><podman image="i"/><network control-port="3121"/>`
	)
	for _, c := range []struct {
		name         string
		replacements []string
		over, back   string
	}{
		{"remote node", resource(`<primitive id="r" class="ocf" provider="pacemaker" type="remote"/>`),
			"and delete the connection; after the move install Quorate", "a remote node cannot be handed back"},
		{"guest", resource(`<primitive id="vm" ` + dummy + `>` + guest + `</primitive>`),
			"put g in standby", "a guest node cannot be handed back"},
		{"bundle with a primitive", resource(bundle + `<primitive id="inner" ` + dummy + `/></bundle>`),
			"stop and delete it", "a bundle with a primitive cannot be handed back"},
		{"bundle without one", resource(bundle + `</bundle>`), "", ""},
		{"entry of a remote node", []string{"</nodes>", `<node id="r" uname="r" type="remote"/></nodes>`}, "crm_node --force --remove r", ""},
		{"booth that runs", []string{`provider="heartbeat" type="Dummy"`, `provider="pacemaker" type="booth-site"`}, "booth runs", "booth runs"},
		{"booth that is stopped", resource(`<primitive id="r" class="ocf" provider="pacemaker" type="booth-site"/>`), "", ""},
		{"ticket of booth", []string{`granted="true"`, `granted="false" owner="1"`}, "one site at a time", "one site at a time"},
	} {
		conf, doc := parse(t, c.replacements...)
		f := inspectFiles(conf, doc, testTime)
		wantError(t, c.name, f.Err(), c.over)
		if blocks := f.Of(Blocks); len(blocks) > 1 {
			t.Errorf("%s blocks more than once: %v", c.name, blocks)
		}
		kept := slices.ContainsFunc(f.Of(Kept), func(x Finding) bool { return x.Subject == "bundle b" })
		if kept != (c.name == "bundle without one") {
			t.Errorf("%s: a bundle is kept = %v", c.name, kept)
		}
		var back Findings
		if err := back.outsideBack(doc, testTime); err != nil {
			t.Fatal(err)
		}
		wantError(t, c.name+", back", back.Err(), c.back)
	}
}
