package device

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/fencing"
)

const plugin = `#!/bin/sh
case $1 in
getinfo-xml) echo '<parameters><parameter name="HOSTLIST"/><parameter name="port"/><parameter name="password"/></parameters>'; exit ;;
gethosts) echo "$HOSTLIST"; echo "gamma is slow" >&2 ;;
esac
echo "$* port=$port password=$password $pcmk_host_list" >"${0%/*}/called"
[ "$2" != broken ]
`

func setupPlugin(t *testing.T) (a *Agent, called string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "external")
	if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(dir+"/test", []byte(plugin), 0o755), os.WriteFile(dir+"/sbd", []byte(plugin), 0o755)); err != nil {
		t.Fatal(err)
	}
	return setup(t, filepath.Dir(dir)), dir + "/called"
}

// The calls are those that cluster-glue was seen to make.
func TestPlugin_Run(t *testing.T) {
	a, called := setupPlugin(t)
	for _, tc := range []struct {
		agent  string
		op     agents.Operation
		params string
		ok     bool
		want   string // the call, or the reason why there is none
	}{
		{"test", "reboot", "nodename=Alpha port=22 pcmk_host_list=x", true, "reset alpha port=22 password=pass word=1 \n"},
		{"test", "reboot", "nodename=alpha pcmk_reboot_action=poweroff", true, "off alpha port="},
		{"test", "on", "nodename=alpha HOSTLIST=a", true, "on alpha port="},
		{"test", "start", "", true, "status port="},
		{"test", "off", "nodename=broken", false, "off broken"},
		{"test", "off", "", false, "no node is named"},
		{"test", "status", "nodename=alpha", false, `no operation "status"`},
		{"test", "off", "nodename=alpha LD_PRELOAD=x", false, "no parameter LD_PRELOAD"},
		{"test", "off", "nodename=alpha PATH=x", false, "no parameter PATH"},
		{"sbd", "off", "nodename=alpha", false, "use fence_disk"},
		{"../external/test", "off", "nodename=alpha", false, "name"},
	} {
		params := map[string]string{}
		for _, pair := range strings.Fields(tc.params) {
			name, value, _ := strings.Cut(pair, "=")
			params[name] = value
		}
		if err := os.WriteFile(called, nil, 0o644); err != nil {
			t.Fatal(err)
		}
		res, _ := a.Run(t.Context(), request("external/"+tc.agent, tc.op, params), password)
		if got := read(t, called) + res.Reason; (res.Status == agents.StatusDone && res.RC == agents.RCOK) != tc.ok || !strings.Contains(got, tc.want) {
			t.Errorf("%+v: called with %q, result %+v", tc, got, res)
		}
	}
	res, _ := a.Run(t.Context(), request("external/test", "list", map[string]string{"HOSTLIST": "alpha beta"}), nil)
	if got := fencing.ParseList(res.Output); !slices.Equal(got, []string{"alpha", "beta"}) {
		t.Errorf("the plugin lists %q, want alpha and beta", got)
	}
}

func TestPlugin_Describes(t *testing.T) {
	a, _ := setupPlugin(t)
	ref := agents.Ref{Class: agents.ClassFence, Type: "external/test"}
	if list, err := a.List(t.Context()); err != nil || !slices.Equal(list, []agents.Ref{ref}) {
		t.Errorf("List() = %v, %v", list, err)
	}
	text, err := a.Metadata(t.Context(), ref)
	if err != nil {
		t.Fatal(err)
	}
	meta, err := agents.ParseMetadata(text)
	if err != nil {
		t.Fatal(err)
	}
	// Its parameter "port" is its own, and gets no node's name.
	if got := fencing.CapabilitiesOf(meta); got != (fencing.Capabilities{List: true}) || len(meta.Parameters) != 3 {
		t.Errorf("capabilities %+v with the parameters %+v", got, meta.Parameters)
	}
	if !agents.ProfileMatches([]string{"stonith:*"}, nil, ref, "power") {
		t.Error("a profile for all fence agents does not confine the plugin")
	}
}
