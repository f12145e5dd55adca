package sandbox

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/agents"
)

func TestMain(m *testing.M) {
	switch os.Args[min(1, len(os.Args)-1)] {
	case Verb:
		Enter(os.Args[2:])
	case "calls": // one of three groups each, all without an effect
		_, clock := unix.Adjtimex(&unix.Timex{})
		fmt.Print(clock == unix.EPERM, unix.Unmount("", -1) == unix.EPERM, unix.Unshare(0) == unix.EPERM)
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func TestSeccomp(t *testing.T) {
	t.Parallel()
	if out, _ := exec.Command("/proc/self/exe", "calls").Output(); string(out) != "false false false" {
		t.Skipf("this machine denies some of the calls itself: %s", out)
	}
	for group, want := range map[string]string{"default": "true false false", "mount": "false true false", "namespaces": "false false true", "reboot": "false false false"} {
		words := append(Command(&agents.Sandbox{DenyCalls: []string{group}}, true), "/proc/self/exe", "calls")
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil || string(out) != want {
			t.Errorf("%s: denied are %s (%v), want %s", group, out, err, want)
		}
	}
}

// The script plays the machine, in a mount namespace of its own.
func TestNamespaces(t *testing.T) {
	t.Parallel()
	self, err := os.Open("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	defer self.Close()
	box := &agents.Sandbox{Dir: "/mnt/box", Namespaces: []string{"ipc", "network", "uts"}, ReadOnly: []string{"/mnt/ro"}, Hidden: []string{"/mnt/keys", "/mnt/key"}, PrivateTmp: true}
	cmd := exec.Command("/bin/sh", "-c", `
mount -t tmpfs none /mnt || exit 77
cd /mnt; mkdir -p ro/disk keys; echo secret | tee keys/a >key; mkfifo up go
start() { /proc/self/fd/3 sandbox "$START" /bin/sh -c "cd /mnt; $1" 2>&1; }
stop() { /proc/self/fd/3 sandbox "$STOP" /bin/sh -c "cd /mnt; $1" 2>&1; }
start : | grep -o make-rshared
mount --make-rshared /
start 'exec 2>/dev/null; touch ro/a || echo read-only; cat keys/a || cat key || echo hidden; umount keys || echo stays; echo same tmp >/tmp/a'
stop 'cat /tmp/*'
touch ro/a && cat key
for n in ipc net uts; do
	look="readlink /proc/self/ns/$n"
	[ "$(start "$look")" = "$(stop "$look")" ] && [ "$(stop "$look")" != "$($look)" ] && echo own $n
done
mount -t tmpfs moved ro/disk
start 'grep -q moved /proc/mounts && echo mounted; echo; read x <go; grep -q moved /proc/mounts || echo unmounted' >up &
{ read a; echo $a; read a && umount ro/disk && echo >go; cat; } <up
rm key
start : >/dev/null || echo no start
stop 'echo but a stop'`)
	cmd.Env = append(os.Environ(), "START="+Command(box, true)[2], "STOP="+Command(box, false)[2])
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{self}, &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil || cmd.ProcessState.ExitCode() == 77 {
		t.Skipf("needs root and namespaces: %v", err)
	}
	if want := "make-rshared\nread-only\nhidden\nstays\nsame tmp\nsecret\nown ipc\nown net\nown uts\nmounted\nunmounted\nno start\nbut a stop\n"; string(out) != want {
		t.Errorf("%v:\n%s\nwant:\n%s", err, out, want)
	}
}

func TestHoldsNothing(t *testing.T) {
	t.Parallel()
	const mounts = `1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
2 1 8:2 / /srv rw shared:2 - xfs /dev/sda2 rw
3 2 147:0 / /srv/my\040db rw shared:3 - xfs /dev/drbd0 rw
4 1 0:9 / /run rw shared:4 - tmpfs tmpfs rw
`
	const fstab = "/dev/sda2 /srv/ xfs defaults\n/dev/drbd0 /srv/my\\040db xfs rw,noauto 0 0\n"
	for _, c := range []struct{ private, path, want string }{
		{"", "/usr", "<nil>"}, {"", "/srv", "<nil>"}, {"", "/run/x", "<nil>"}, {"", "/srv/my dbs", "<nil>"}, {" shared:4", "/usr", "<nil>"},
		{"", "/srv/my db", "not in /etc/fstab"}, {"", "/srv/my db/keys", "not in /etc/fstab"},
		{" shared:1", "/usr", `rshared /"`}, {" shared:2", "/usr", `rshared /srv"`},
	} {
		if err := holdsNothing(strings.Replace(mounts, c.private, "", 1), fstab, []string{c.path}); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
