package acl

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

func TestEffects_Bundles(t *testing.T) {
	const stored = `<bundle id="web-b"><podman image="web:1" options="--read-only"/><network control-port="3121"/>` +
		`<storage><storage-mapping id="web-s" source-dir="/data" target-dir="/data" options="ro"/></storage></bundle>`
	const secret = `<primitive id="web-in" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="web-in-p">` +
		`<nvpair id="web-in-pw" name="password" value="ref:store:db"/></instance_attributes></primitive>`
	inside := strings.Replace(stored, "</bundle>", secret+"</bundle>", 1)
	for _, c := range []struct{ before, old, changed, may string }{
		{stored, `web:1`, `registry.example:5000/web@sha256:0f`, "web wider"},
		{stored, `image=`, `run-command="/bin/serve --port 80" network="host" replicas="2" image=`, "web wider"},
		{stored, `source-dir="/data"`, `source-dir="/srv/web/data"`, "web wider"},
		{stored, `web:1`, `ref:store:db`, "wider"},
		{stored, `image=`, `run-command="ref:store:db" image=`, "wider"},
		{stored, `web:1`, `oci-archive:/root/a.tar`, "wider"},
		{stored, `--read-only`, `--env-file /etc/keys`, "wider"},
		{stored, `options="ro"`, `options="rw"`, "wider"},
		{stored, `source-dir="/data"`, `source-dir="/srv/web/../../etc"`, "wider"},
		{stored, `source-dir="/data"`, `source-dir-root="/srv/web/a,/etc/x"`, "wider"},
		{inside, `image=`, `replicas="2" image=`, "web wider"},
		{inside, `web:1`, `web:2`, "wider"},
		{stored + secret, "</bundle>" + secret, secret + "</bundle>", "wider"},
	} {
		before, after := filled(t, "resource", c.before), filled(t, "resource", strings.Replace(c.before, c.old, c.changed, 1))
		if got := whoMay(t, before, after, cib.Diff(before, after), false); got != c.may {
			t.Errorf("%s in place of %s: allowed for %q, want %q", c.changed, c.old, got, c.may)
		}
	}
}
