"""Machines of namespaces that boot Debian with systemd and sshd. Each has a disk, a cable and a power switch."""
import contextlib
import os
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

HERE = Path(__file__).resolve().parent
TOP = HERE.parent.parent
CRM = "/usr/libexec/quorate/crm"
# The ids are in another order than the names, so that a mix-up shows.
IDS = {"n1": 7, "n2": 5, "n3": 9}
# These would only cost time, or try to change the real kernel.
MASKED = """systemd-sysctl.service systemd-binfmt.service systemd-modules-load.service systemd-pstore.service systemd-logind.service
systemd-random-seed.service systemd-journald-audit.socket systemd-firstboot.service proc-sys-fs-binfmt_misc.automount ldconfig.service
sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount sys-fs-fuse-connections.mount dev-hugepages.mount
modprobe@.service getty.target timers.target logd.service e2scrub_reap.service pcsd.service pcsd-ruby.service postgresql.service""".split()


# The machines have no watchdog of the kernel. sbd runs without one and ends when it would reset its machine, which its unit
# then does. Quorate gets the software watchdog.
WATCHDOG_SECONDS = 8
SBD_UNIT = """[Service]
ExecStopPost=/bin/sh -c '[ "$SERVICE_RESULT" = success ] || /usr/sbin/lab-reset'
"""
SBD_SETTINGS = f"""SBD_WATCHDOG_DEV=/dev/null
SBD_WATCHDOG_TIMEOUT={WATCHDOG_SECONDS}
SBD_TIMEOUT_ACTION=noflush,reboot
SBD_MOVE_TO_ROOT_CGROUP=no
SBD_OPTS=-R
"""
WATCHDOG = f"""[watchdog]
device = "software"
time = "{WATCHDOG_SECONDS}s"
reset = ["/usr/sbin/lab-reset"]
sbd = true
"""


@dataclass(frozen=True)
class Setup:
    nodes: int = 3
    fencing: Literal["power", "disk", "watchdog"] = "power"  # the last two are by sbd
    postgresql: bool = False  # in place of the services of cluster.crm

    def packages(self, suite: str) -> list[str]:
        agent = ["fence-agents-sbd"] * (suite != "bookworm")  # there the agent is external/sbd
        return ["postgresql", "resource-agents-paf"] * self.postgresql + ["sbd", *agent] * (self.fencing != "power")


class Failure(Exception):
    """The product has not done what it must."""


def run(*argv: str | Path, stdin: str = "", timeout: float = 240, env: dict[str, str] | None = None) -> str:
    r = subprocess.run(argv, input=stdin, capture_output=True, text=True, timeout=timeout, env=env, check=False)
    if r.returncode:
        raise Failure(f"{' '.join(map(str, argv))}: exit code {r.returncode}\n{r.stdout}{r.stderr}".strip())
    return r.stdout


def until(what: str, done: Callable[[], object], limit: float = 180, every: float = 0.5) -> None:
    end, last = time.monotonic() + limit, ""
    while time.monotonic() < end:
        try:
            if done():
                return
        except Failure as e:
            last = f": {e}"
        time.sleep(every)
    raise Failure(f"waited {limit} s for {what}{last}")


def reap_orphans() -> None:
    """A command in a machine becomes a child of the lab when its nsenter is killed, and the machine cannot end before it."""
    for status in Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError):  # the process may have gone
            fields = dict(line.split(":", 1) for line in status.read_text().splitlines())
            if int(fields["PPid"]) == os.getpid() and len(fields["NSpid"].split()) > 1:
                os.waitpid(int(fields["Pid"]), os.WNOHANG)


def corosync_conf(names: list[str]) -> str:
    nodes = "".join(f"  node {{\n    name: {n}\n    nodeid: {IDS[n]}\n    ring0_addr: {n}\n  }}\n" for n in names)
    return f"""# The token is long enough for a machine that is busy with other tests.
totem {{
  version: 2
  cluster_name: lab
  token: 3000
  crypto_cipher: aes256
  crypto_hash: sha256
}}
system {{
  sched_rr: no
  move_to_root_cgroup: no
}}
logging {{
  to_syslog: yes
}}
quorum {{
  provider: corosync_votequorum
  two_node: {int(len(names) == 2)}
}}
nodelist {{
{nodes}}}
"""


class Machine:
    def __init__(self, lab: "Lab", name: str) -> None:
        self.lab, self.name, self.disk = lab, name, lab.folder / name / "disk"
        self.group = lab.groups / name
        self.process: subprocess.Popen[bytes] | None = None
        self.pid = self.boots = 0
        for part in ("disk", "work", "root"):
            (lab.folder / name / part).mkdir(parents=True)

    def write(self, path: str, text: str, mode: int = 0o644) -> None:
        """Puts a file on the disk of a machine that is off. Its folders get owner and mode of those that they cover."""
        file = self.disk / path.lstrip("/")
        for folder in reversed(file.relative_to(self.disk).parents):
            covered = self.lab.root / folder
            if not (self.disk / folder).exists():
                (self.disk / folder).mkdir()
                if covered.exists():
                    shutil.copymode(covered, self.disk / folder)
                    os.chown(self.disk / folder, covered.stat().st_uid, covered.stat().st_gid)
        file.write_text(text)
        file.chmod(mode)

    def install(self, key: Path) -> None:
        self.write("/etc/hostname", self.name + "\n")
        self.write("/etc/machine-id", os.urandom(16).hex() + "\n")
        self.write("/etc/hosts", "127.0.0.1 localhost\n" + "".join(f"10.77.0.{n[1]} {n}\n" for n in IDS))
        self.write("/etc/resolv.conf", "")
        self.write("/etc/corosync/corosync.conf", corosync_conf(self.lab.names))
        self.write("/etc/corosync/authkey", "k" * 256, 0o400)
        self.write("/root/.ssh/id_ed25519", key.read_text(), 0o600)
        self.write("/root/.ssh/authorized_keys", key.with_suffix(".pub").read_text(), 0o600)
        self.write("/root/.ssh/config", "StrictHostKeyChecking accept-new\nLogLevel error\nKexAlgorithms curve25519-sha256\n")
        self.write("/etc/ssh/sshd_config", "UsePAM no\n")
        self.write("/etc/systemd/system/lab.service", "[Service]\nExecStart=/bin/sleep infinity\nRestart=always\n"
                   'ExecStartPre=/bin/sh -c "echo systemd %H start unit >>/lab/trace"\n'
                   'ExecStopPost=/bin/sh -c "echo systemd %H stop unit >>/lab/trace"\n')
        for unit in MASKED:
            (self.disk / "etc/systemd/system" / unit).symlink_to("/dev/null")
        # These stand in for the agent that a bundle runs.
        self.write("/usr/lib/ocf/resource.d/heartbeat/podman", (HERE / "agents/traced").read_text(), 0o755)
        self.write("/usr/lib/ocf/resource.d/lab/podman", (HERE / "agents/Lazy").read_text(), 0o755)
        generators = self.disk / "etc/systemd/system-generators"  # each reload of systemd would run them all
        generators.mkdir()
        for generator in (self.lab.root / "usr/lib/systemd/system-generators").iterdir():
            (generators / generator.name).symlink_to("/dev/null")
        self.write("/usr/sbin/note-alert", '#!/bin/sh\necho "$(id -un) $CRM_alert_kind" >>"$CRM_alert_recipient"\n', 0o755)
        self.write("/usr/sbin/fence_lab", (HERE / "agents/fence_lab").read_text(), 0o755)
        self.write("/usr/lib/ocf/resource.d/lab/Lazy", (HERE / "agents/Lazy").read_text(), 0o755)
        for agent in ("IPaddr2", "Lazy", "Dummy", "Stateful", "ping", "attribute", "pgsqlms"):
            self.write(f"/usr/lib/ocf/resource.d/traced/{agent}", (HERE / "agents/traced").read_text(), 0o755)
        self.write("/etc/passwd", (self.lab.root / "etc/passwd").read_text() + "quorate:x:900:900::/var/lib/quorate:/usr/sbin/nologin\n")
        self.write("/etc/group", (self.lab.root / "etc/group").read_text() + "quorate:x:900:\n")
        if self.lab.setup.fencing == "power":
            return
        disk = self.lab.setup.fencing == "disk"
        self.write("/usr/sbin/lab-reset", (HERE / "agents/lab-reset").read_text(), 0o755)
        self.write("/etc/systemd/system/sbd.service.d/lab.conf", SBD_UNIT)
        self.write("/etc/default/sbd", (self.lab.root / "etc/default/sbd").read_text() + SBD_SETTINGS + "SBD_DEVICE=/dev/slots\n" * disk)
        self.write("/etc/quorate/quorated.toml", WATCHDOG + 'disk = "/dev/slots"\n' * disk)
        for unit in ("corosync", "pacemaker"):
            self.write(f"/etc/systemd/system/{unit}.service.d/sbd.conf", "[Unit]\nRequires=sbd.service\n")

    def power_on(self) -> None:
        self.group.mkdir()
        self.boots += 1
        with open(self.lab.folder / f"{self.name}.log", "ab") as log:
            self.process = subprocess.Popen(
                ["sh", "-c", 'echo $$ >"$0/cgroup.procs"; exec unshare --mount --pid --uts --ipc --net --cgroup --kill-child "$@"',
                 self.group, HERE / "boot", self.name, self.lab.root, self.lab.folder], stdin=subprocess.PIPE, stdout=log, stderr=log)
        parent = str(self.process.pid)
        until("process 1", lambda: len((self.group / "cgroup.procs").read_text().split()) == 2)
        self.pid = next(int(p) for p in (self.group / "cgroup.procs").read_text().split() if p != parent)
        run("ip", "-batch", "-", stdin=f"link add {self.cable} type veth peer name eth0 address 02:77:00:00:00:0{self.name[1]} netns {parent}\n"
                                       f"link set {self.cable} master lan up\n")
        run("nsenter", "-t", parent, "-n", "ip", "-batch", "-",
            stdin=f"link set lo up\naddr add 10.77.0.{self.name[1]}/24 dev eth0\nlink set eth0 up\n")
        assert self.process.stdin
        self.process.stdin.write(b"go\n")
        self.process.stdin.close()

    @property
    def cable(self) -> str:
        return f"{self.name}-{self.boots}"

    def cut(self) -> None:
        run("ip", "link", "set", self.cable, "nomaster")

    def power_off(self) -> None:
        if not self.process:
            return
        os.kill(self.pid, signal.SIGKILL)
        while self.process.poll() is None:
            reap_orphans()
            time.sleep(0.01)
        self.process = None
        self.lab.note(f"lab {self.name} off -")
        for folder, _, _ in os.walk(self.group, topdown=False):
            os.rmdir(folder)

    def argv(self, script: str) -> list[str]:
        if not self.process:
            raise Failure(f"{self.name} is off")
        # Like a login it has a session of its own. Linux divides the processor by sessions.
        return ["nsenter", "-t", str(self.pid), "-m", "-u", "-i", "-n", "-p", "env", "-i", "HOME=/root", "PATH=/usr/sbin:/usr/bin",
                "setsid", "sh", "-ec", script]

    def sh(self, script: str, stdin: str = "", timeout: float = 240) -> str:
        return run(*self.argv(script), stdin=stdin, timeout=timeout)


class Lab:
    """The machines, in the network, mount and PID namespaces of this process, which must be its own."""

    def __init__(self, root: Path, folder: Path, setup: Setup) -> None:
        self.root, self.folder, self.setup, self.shared = root, folder, setup, folder / "shared"
        self.names = list(IDS)[:setup.nodes]
        self.shared.mkdir(parents=True)
        for name in ("trace", "alerts"):
            (self.shared / name).touch()
            (self.shared / name).chmod(0o666)
        (folder / "cgroup").mkdir()
        run("mount", "-t", "cgroup2", "cgroup2", folder / "cgroup")
        own = next(line[4:] for line in Path("/proc/self/cgroup").read_text().splitlines() if line.startswith("0::"))
        self.groups = folder / "cgroup" / own / f"quorate-migrate-{os.urandom(4).hex()}"
        self.groups.mkdir()
        # Without an address of its own a bridge takes that of a port, and ping fails for a minute when that machine is lost.
        run("ip", "-batch", "-", stdin="link add lan address 02:77:00:00:00:fe type bridge\naddr add 10.77.0.254/24 dev lan\nlink set lan up\n")
        key = root / "etc/ssh/ssh_host_ed25519_key"  # a pair of keys that is at hand
        run("sh", TOP / "cmd/packaging/install.sh", "install",
            env={**os.environ, "DESTDIR": str(folder / "installed"), "COMPAT_DIR": "/usr/lib/quorate/bin"})
        if setup.fencing == "disk":
            self.make_disk()
        self.machines = {name: Machine(self, name) for name in self.names}
        for m in self.machines.values():
            m.install(key)
        self.power = threading.Lock()
        self.ended = threading.Event()
        self.switch = threading.Thread(target=self.serve_switch)
        self.switch.start()

    def make_disk(self) -> None:
        """The loop device ends when this process closes it."""
        run("truncate", "--size=2M", self.folder / "slots.raw")
        device = run("losetup", "--find", "--show", self.folder / "slots.raw").strip()
        self.slots = os.open(device, os.O_RDONLY)
        run("losetup", "--detach", device)
        (self.folder / "slots").symlink_to(device)
        run(TOP / "bin/fence_disk", "create", device, f"{WATCHDOG_SECONDS}s")

    def processor_time(self) -> float:
        """The seconds that all machines have used so far, without the commands that the lab has given them."""
        return int((self.groups / "cpu.stat").read_text().split()[1]) / 1e6

    def reboot(self, name: str) -> None:
        (self.shared / f"fence-{name}").touch()
        until("the reboot", lambda: not (self.shared / f"fence-{name}").exists())

    def note(self, line: str) -> None:
        with open(self.shared / "trace", "a") as trace:
            trace.write(line + "\n")

    def serve_switch(self) -> None:
        while not self.ended.wait(0.05):
            for name, m in self.machines.items():
                order = self.shared / f"fence-{name}"
                if order.exists():
                    with self.power:
                        m.power_off()
                        order.unlink()
                        time.sleep(1)
                        m.power_on()

    def close(self) -> None:
        self.ended.set()
        self.switch.join()
        for m in self.machines.values():
            m.power_off()
        self.groups.rmdir()
        run("umount", self.folder / "cgroup")
        run("ip", "link", "delete", "lan")
