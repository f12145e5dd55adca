package shell

import (
	"os"
	"path/filepath"
	"testing"
)

// Each weak setting in an otherwise sound configuration gives its finding and no other.
func TestLint(t *testing.T) {
	t.Parallel()
	const sound = `primitive power stonith:fence_x
rsc_template base ocf:x:Y op monitor interval=10s
primitive a @base
group g a meta migration-threshold=3
alert mail /bin/true
acl_target joe operator
`
	o := newOffline(t)
	file := filepath.Join(t.TempDir(), "site.crm")
	for rule, more := range map[string]string{
		"":                  "",
		"fencing":           "property stonith-enabled=false",
		"startup-fencing":   "property startup-fencing=false",
		"quorum":            "property no-quorum-policy=ignore",
		"no-tie-breaker":    "node a1\nnode b1",
		"maintenance":       "property maintenance-mode=true",
		"ignored-stop":      "op_defaults on-fail=ignore",
		"open-secret":       "alert sms /bin/true attributes password=x",
		"no-monitor":        "primitive b ocf:x:Y op monitor interval=5s enabled=false meta migration-threshold=1",
		"unlimited-retries": "primitive b @base meta migration-threshold=INFINITY",
	} {
		if err := os.WriteFile(file, []byte(sound+more+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		args := []string{"lint", file, "--strict"}
		if rule != "" {
			o.refusedOffline("weak settings: "+rule+"\n", args...)
			args = append(args, "--ignore", rule)
		}
		o.must(args...)
	}
}

func TestLint_OnlyWatchdogs(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	file := filepath.Join(t.TempDir(), "site.crm")
	for _, fencing := range []string{"property fencing-watchdog-timeout=-1", "primitive pill stonith:fence_disk params devices=/dev/x"} {
		if err := os.WriteFile(file, []byte(fencing+"\nalert mail /bin/true\nacl_target joe operator\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		o.refusedOffline("weak settings: no-power-fencing\n", "lint", file, "--strict")
	}
}
