#!/usr/bin/env python3
"""Process 1 of a machine: boot.py NAME LAB.

It makes the machine's file tree and waits for the word "go" (the network is there). Where the lab has a folder of units it
then becomes systemd, with the shipped unit of the daemon. Else it starts the daemon as that unit does, and
reaps what is orphaned. Further words: "start" starts a daemon that has ended in order.
"""
import os, socket, subprocess, sys, threading, time, uuid

name, lab = sys.argv[1:]
disk = f"{lab}/disks/{name}"
root = f"{disk}/root"


def sh(text):
    subprocess.run(["sh", "-euc", text], check=True)


for d in ("root", "usr", "usr.work", "etc", "etc.work", "var"):
    os.makedirs(f"{disk}/{d}", exist_ok=True)
# Programs and settings are those of the computer underneath; what the machine writes there stays on its own disk.
sh(f"""hostname {name}
mount -t tmpfs -o mode=755 tmpfs {root}
cd {root}
mkdir usr etc var run dev proc sys tmp root srv home lab
for d in bin sbin lib lib32 lib64 libx32; do if [ -L /$d ]; then ln -s usr/$d $d; fi; done
mount -t overlay overlay -o lowerdir=/usr,upperdir={disk}/usr,workdir={disk}/usr.work usr
mount -t overlay overlay -o lowerdir=/etc,upperdir={disk}/etc,workdir={disk}/etc.work etc
mount --bind {disk}/var var
mount --bind {lab}/common lab
mount -t proc proc proc
mount -t sysfs sysfs sys
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts dev/shm
mount -t devpts devpts dev/pts
mount -t tmpfs -o mode=1777 tmpfs dev/shm
for d in null zero full random urandom tty; do cp -a /dev/$d dev/; done
cp -a "$(readlink -f {lab}/shared-disk)" dev/shared
ln -s /proc/self/fd dev/fd; ln -s fd/0 dev/stdin; ln -s fd/1 dev/stdout; ln -s fd/2 dev/stderr
chmod 1777 tmp; mkdir -p run/lock var/lib var/log var/tmp var/cache; chmod 1777 var/tmp
ln -sfn /run var/run; ln -sfn /run/lock var/lock""")
# A chroot would not do: who enters the mounts of a container, as "podman exec" does, would leave it (setns(2)).
sh(f"cd {root}; mkdir old; pivot_root . old")
os.chdir("/")
sh("umount -l /old; rmdir /old")
with open("/run/boot-id", "w") as f:
    f.write(f"{uuid.uuid4()}\n")
sh("mount --bind /run/boot-id /proc/sys/kernel/random/boot_id")
sh("mkdir -p /run/resource-agents; chmod 1755 /run/resource-agents; if [ -x /lab/prepare ]; then /lab/prepare; fi")


def systemd():
    """Goes on as systemd, with the units that a machine without hardware needs."""
    sh("""mkdir -p /run/units /run/etc /run/empty /run/systemd /var/log
cd /usr/lib/systemd/system
cp basic.target sysinit.target sockets.target timers.target paths.target slices.target umount.target final.target exit.target shutdown.target reboot.target poweroff.target \
  local-fs.target remote-fs.target network-online.target time-sync.target dbus.socket dbus.service systemd-exit.service /lab/units/* /run/units/
printf '[Unit]\nDescription=What agents need\n' >/run/units/resource-agents-deps.target
printf '[Unit]\nRequires=basic.target\nAfter=basic.target\nWants=dbus.service quorated.service\n' >/run/units/default.target
mkdir /run/etc/quorated.service.d
printf '[Service]\nStandardOutput=append:/var/log/quorated.log\nStandardError=inherit\n' >/run/etc/quorated.service.d/log.conf
mount --bind /run/units /usr/lib/systemd/system
mkdir -p /usr/lib/systemd/system-generators /etc/systemd/system
mount --bind /run/empty /usr/lib/systemd/system-generators
mount --bind /run/empty /usr/lib/tmpfiles.d
mount --bind /run/etc /etc/systemd/system
mkdir -p /run/dbus; mount -t cgroup2 cgroup2 /sys/fs/cgroup""")
    os.execve("/usr/lib/systemd/systemd", ["systemd", "--system", "--unit=default.target", "--log-target=console", "--log-level=info", "--show-status=no"],
              {"container": "lab", "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})


if os.path.exists("/lab/units"):
    print("up", flush=True)
    sys.exit("no network") if sys.stdin.readline() != "go\n" else systemd()

log = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
log.bind("/dev/log")
os.chmod("/dev/log", 0o666)


def syslog():
    with open("/var/log/syslog", "a", buffering=1) as f:
        while True:
            f.write("%.3f %s\n" % (time.time(), log.recv(65536).decode(errors="replace").rstrip("\0\n")))


def daemon():
    with open("/var/log/quorated.log", "ab") as f:
        env = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8"}
        return subprocess.Popen(["/usr/sbin/quorated"], env=env, stdin=subprocess.DEVNULL, stdout=f, stderr=f, start_new_session=True).pid


threading.Thread(target=syslog, daemon=True).start()
print("up", flush=True)
if sys.stdin.readline() != "go\n":
    sys.exit("no network")
running = [daemon()]


def orders():
    for line in sys.stdin:
        if line == "start\n" and not running[0]:
            running[0] = daemon()


threading.Thread(target=orders, daemon=True).start()
while True:
    try:
        pid, status = os.wait()
    except ChildProcessError:
        time.sleep(0.05)
        continue
    if pid == running[0]:
        running[0] = 0
        code = os.waitstatus_to_exitcode(status)
        print("the daemon ended:", code, file=sys.stderr, flush=True)
        if code not in (0, 78):
            time.sleep(0.1)  # RestartSec of the unit
            running[0] = daemon()
