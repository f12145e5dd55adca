"""Three machines that QEMU emulates, with their networks, shared disks and power switch.

The caller is in network and process namespaces of its own, so nothing here is reached from outside or outlives it.
"""
import json
import os
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

# Machine N has the address 10.NETWORK.0.N, and the host 10.NETWORK.0.254. ssh and the power switch use "management".
NODES = {"alpha": 1, "beta": 2, "gamma": 3}
NETWORKS = {"lan": 0, "replication": 1, "management": 9}
SWITCH = ("10.9.0.254", 7000)

# Disks that all machines see, with their sizes in MiB. A machine finds each under SHARED_DISK + name.
SHARED_DISKS = {"slots": 8, "shared": 128}
SHARED_DISK = "/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_"
# /dev/vdb, which each machine has for itself. DRBD copies all of it after a crash.
OWN_DISK_MIB = 32

# Seconds after which something is taken for stuck. On an idle host nothing takes a third of that.
TIMEOUT = 180

KERNEL_OPTIONS = ("root=/dev/vda rw console=ttyS0 loglevel=5 net.ifnames=0 mitigations=off apparmor=0 selinux=0 audit=0 "
                  "lsm=capability cryptomgr.notests no_timer_check tsc=reliable norandmaps init_on_alloc=0 nowatchdog "
                  "systemd.show_status=0")

SSH_CONFIG = """User root
IdentityFile {image}/key
IdentitiesOnly yes
BatchMode yes
StrictHostKeyChecking no
UserKnownHostsFile /dev/null
LogLevel ERROR
KexAlgorithms curve25519-sha256
ConnectTimeout 30
ControlMaster auto
ControlPersist yes
ControlPath {image}/%n.ssh
"""

# A line of the ledger: time, machine, resource, operation and phase. services/judge.py reads it.
Record = tuple[float, str, str, str, str]


class Failure(Exception):
    """Something is not as it should be, or not yet."""


def expect(condition: object, complaint: str) -> None:
    if not condition:
        raise Failure(complaint)


def eventually(check: Callable[[], object], timeout: float = TIMEOUT, every: float = 0.5) -> None:
    """Calls check until it raises no Failure."""
    end = time.monotonic() + timeout
    while True:
        try:
            check()
            return
        except Failure as e:
            if time.monotonic() > end:
                raise Failure(f"after {timeout:.0f} s: {e}") from None
        time.sleep(every)


def run(*argv: str, stdin: bytes = b"", timeout: float = TIMEOUT) -> str:
    try:
        done = subprocess.run(argv, input=stdin, capture_output=True, timeout=timeout, check=False)
    except subprocess.TimeoutExpired:
        raise Failure(f"{argv[-1]}: no answer within {timeout:.0f} s") from None
    output = done.stdout.decode(errors="replace")
    expect(done.returncode == 0, f"{argv[-1]}: exit code {done.returncode}: {output}{done.stderr.decode(errors='replace')}".strip())
    return output


def host_khz() -> int:
    """An emulated machine has the time stamp counter of the host, and fails to measure its rate while the host is busy."""
    if given := os.environ.get("TSC_KHZ"):
        return int(given)
    lines = Path("/proc/cpuinfo").read_text().splitlines()
    return next(int(float(line.split(":")[1]) * 1000) for line in lines if line.startswith("cpu MHz"))


class Machine:
    """One process of QEMU is one boot. It ends with any reset, and the machine is switched on again by a new one."""

    def __init__(self, lab: "Lab", name: str, disk: str) -> None:
        self.lab, self.name, self.number = lab, name, NODES[name]
        self.lock = threading.RLock()
        self.qemu: subprocess.Popen[bytes] | None = None
        self.monitor: socket.socket | None = None
        self.ledger_reader: threading.Thread | None = None
        self.told_to_reboot = False  # any other reset counts as a fencing
        run("qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", f"{lab.image}/{disk}", self.file("qcow2"))
        run("truncate", "-s", f"{OWN_DISK_MIB}M", self.file("raw"))

    def file(self, ending: str) -> str:
        return f"{self.lab.folder}/{self.name}.{ending}"

    def command_line(self, monitor: int, ledger: int) -> list[str]:
        identity = f"systemd.hostname={self.name} systemd.machine_id={self.number:032d} lab_node={self.number}"
        argv = ["qemu-system-x86_64", "-name", self.name, "-accel", "tcg", "-nodefaults", "-display", "none", "-no-reboot",
                "-machine", "q35,sata=off,smbus=off,i8042=off", "-cpu", "qemu64,+rdrand", "-smp", "1", "-m", "512",
                "-kernel", f"{self.lab.image}/kernel", "-initrd", f"{self.lab.image}/initrd",
                "-append", f"{KERNEL_OPTIONS} tsc_early_khz={host_khz()} {identity}",
                "-chardev", f"file,id=console,append=on,path={self.file('console')}", "-serial", "chardev:console",
                "-chardev", f"socket,id=ledger,fd={ledger}", "-serial", "chardev:ledger",
                "-chardev", f"socket,id=monitor,fd={monitor}", "-mon", "chardev=monitor,mode=control",
                "-global", "ICH9-LPC.noreboot=on", "-device", "i6300esb", "-action", "watchdog=reset"]
        # cache=unsafe loses nothing that a machine has flushed when it loses power: that is in the memory of the host.
        for kind in ("qcow2", "raw"):
            argv += ["-drive", f"if=none,id={kind},cache=unsafe,format={kind},file={self.file(kind)}",
                     "-device", f"virtio-blk-pci,drive={kind}"]
        argv += ["-device", "virtio-scsi-pci"]
        for disk in SHARED_DISKS:
            argv += ["-drive", f"if=none,id={disk},cache=unsafe,format=raw,file.locking=off,file={self.lab.folder}/{disk}.raw",
                     "-device", f"scsi-hd,drive={disk},share-rw=on,serial={disk}"]
        for network, number in NETWORKS.items():
            argv += ["-netdev", f"tap,id={network},ifname={self.name}{number},script=no,downscript=no",
                     "-device", f"virtio-net-pci,romfile=,netdev={network},mac=52:54:00:00:0{number}:0{self.number}"]
        return argv

    def on(self) -> None:
        with self.lock:
            if self.qemu or self.lab.closed:
                return
            self.monitor, their_monitor = socket.socketpair()
            ledger, their_ledger = socket.socketpair()
            with their_monitor, their_ledger, open(self.file("console"), "ab") as log:
                theirs = (their_monitor.fileno(), their_ledger.fileno())
                self.qemu = subprocess.Popen(self.command_line(*theirs), pass_fds=theirs, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            self.lab.note(self.name, "-", "power", "on")
            self.tell_qemu("qmp_capabilities")
            self.ledger_reader = threading.Thread(target=self.read_ledger, args=[ledger], daemon=True)
            self.ledger_reader.start()
            threading.Thread(target=self.follow, args=[self.qemu, self.monitor], daemon=True).start()

    def off(self) -> None:
        """Takes the power away."""
        with self.lock:
            if not self.qemu or not self.ledger_reader:
                return
            self.qemu.kill()
            self.qemu.wait()
            self.ledger_reader.join()
            self.qemu = None
            self.lab.note(self.name, "-", "power", "off")
            subprocess.run([*self.lab.ssh, "-O", "exit", self.name], capture_output=True, check=False)

    def follow(self, qemu: subprocess.Popen[bytes], monitor: socket.socket) -> None:
        """Waits for the end of one boot, and switches the machine on again if it has reset itself."""
        reason = ""
        with monitor, monitor.makefile("rb") as messages:
            try:
                for line in messages:
                    message = json.loads(line)
                    if message.get("event") == "SHUTDOWN":
                        reason = message["data"]["reason"]
            except (OSError, ValueError):
                pass  # the power was taken away
            with self.lock:
                if self.qemu is not qemu:
                    return
                if reason == "guest-reset" and not self.told_to_reboot:
                    self.lab.note(self.name, "-", "fence", "reset")
                self.told_to_reboot = False
                self.off()
                if reason == "guest-reset":
                    self.on()

    def read_ledger(self, port: socket.socket) -> None:
        with port, port.makefile("r", errors="replace") as lines:
            for line in lines:
                match line.split():
                    case ["-", "revoked", target]:
                        # Without its key a machine can write as little as without power.
                        self.lab.note(target, "-", "fence", "revoked")
                        self.lab.note(target, "-", "power", "off")
                    case [resource, operation, phase] if line.endswith("\n"):
                        self.lab.note(self.name, resource.partition(":")[0], operation, phase)

    def tell_qemu(self, command: str) -> None:
        assert self.monitor
        self.monitor.sendall(json.dumps({"execute": command}).encode() + b"\n")

    def pause(self) -> None:
        """Stops the machine with its clocks and its watchdog, as a hypervisor does."""
        self.tell_qemu("stop")
        self.lab.note(self.name, "-", "paused", "-")

    def resume(self) -> None:
        self.lab.note(self.name, "-", "resumed", "-")
        self.tell_qemu("cont")

    def cut(self, network: str) -> None:
        """Drops its frames. Its carrier stays up."""
        run("ip", "link", "set", f"{self.name}{NETWORKS[network]}", "nomaster")
        self.lab.note(self.name, "-", "cut", network)

    def reconnect(self, network: str) -> None:
        run("ip", "link", "set", f"{self.name}{NETWORKS[network]}", "master", network)
        self.lab.note(self.name, "-", "reconnected", network)

    def address(self, network: str) -> str:
        return f"10.{NETWORKS[network]}.0.{self.number}"

    def run(self, script: str, stdin: bytes = b"", timeout: float = TIMEOUT) -> str:
        """Runs shell commands in the machine, up to the first one that fails."""
        expect(self.qemu, f"{self.name} is off")
        try:
            return run(*self.lab.ssh, self.name, f"set -e; {script}", stdin=stdin, timeout=timeout)
        except Failure as e:
            raise Failure(f"{self.name}: {e}") from None

    def start(self, script: str) -> None:
        """Begins shell commands after which the machine may not answer any more."""
        self.run(f"(sleep 0.3; {script}) >/dev/null 2>&1 </dev/null &")

    def write(self, path: str, content: str | bytes) -> None:
        self.run(f"mkdir -p {os.path.dirname(path)}; cat >{path}", content.encode() if isinstance(content, str) else content)

    def wait_for_boot(self) -> None:
        eventually(lambda: self.run("true"), every=1)


class Lab:
    """The networks and the power switch, and the machines of one cluster at a time."""

    def __init__(self, image: str) -> None:
        self.image, self.folder = image, ""
        self.machines: dict[str, Machine] = {}
        self.records: list[Record] = []
        self.closed = True
        self.lock = threading.Lock()
        commands = ["link set lo up"]
        for network, number in NETWORKS.items():
            commands += [f"link add {network} up type bridge", f"address add 10.{number}.0.254/24 dev {network}"]
            for node in NODES:
                commands += [f"tuntap add {node}{number} mode tap", f"link set {node}{number} up"]
        run("ip", "-batch", "-", stdin="\n".join(commands).encode())
        hosts = "".join(f"Host {node}\nHostName 10.9.0.{number}\n" for node, number in NODES.items())
        Path(f"{image}/ssh_config").write_text(SSH_CONFIG.format(image=image) + hosts)
        self.ssh = ("ssh", "-F", f"{image}/ssh_config")
        threading.Thread(target=self.serve_switch, args=[socket.create_server(SWITCH)], daemon=True).start()

    def open(self, folder: str, names: list[str], system: str = "base.raw") -> None:
        """Switches machines on that have never run. Each starts from that disk of the image."""
        os.makedirs(folder)
        self.folder, self.records, self.closed = folder, [], False
        for disk, size in SHARED_DISKS.items():
            run("truncate", "-s", f"{size}M", f"{folder}/{disk}.raw")
        self.machines = {name: Machine(self, name, system) for name in names}
        for machine in self.machines.values():
            for network in NETWORKS:
                machine.reconnect(network)
            machine.on()

    def close(self) -> None:
        """Switches all machines off and removes their disks. Their logs stay."""
        self.closed = True
        for machine in self.machines.values():
            machine.off()
        for disk in (*Path(self.folder).glob("*.raw"), *Path(self.folder).glob("*.qcow2")):
            disk.unlink()

    def note(self, node: str, resource: str, operation: str, phase: str) -> None:
        with self.lock, open(f"{self.folder}/ledger", "a") as ledger:
            record = (time.time(), node, resource, operation, phase)
            self.records.append(record)
            print(f"{record[0]:.3f}", *record[1:], file=ledger)

    def serve_switch(self, server: socket.socket) -> None:
        while True:
            client, _ = server.accept()
            threading.Thread(target=self.answer_switch, args=[client], daemon=True).start()

    def answer_switch(self, client: socket.socket) -> None:
        with client, client.makefile() as lines:
            match lines.readline().split():
                case ["list", *_]:
                    answer = "\n".join(self.machines)
                case [("on" | "off" | "status") as action, name] if name in self.machines:
                    machine = self.machines[name]
                    if action == "off":
                        self.note(name, "-", "fence", "off")
                        machine.off()
                    elif action == "on":
                        machine.on()
                    answer = "on" if machine.qemu else "off"
                case _:
                    answer = "error"
            client.sendall(answer.encode() + b"\n")
