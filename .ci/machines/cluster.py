"""Clusters as an administrator sets them up from the packages and from examples/, and whether one is whole again."""
import json
import re
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

import counts
from counts import Fault, Finding, Rules, chain
from machines import SHARED_DISK, Failure, Lab, Machine, eventually, expect
from writers import NFSWriter, StoreWriter, Writer

EXAMPLES = Path(__file__).resolve().parents[2] / "examples"
GUEST = "/usr/local/lib/lab"
SLOTS = SHARED_DISK + "slots"
ISCSI_DISK = "/dev/disk/by-id/wwn-0x60014050123456789abcdef000000000"

# An emulated machine is some twenty times slower than its host, and takes seconds to start a node process.
TIMING = '[timing]\nheartbeat = "500ms"\ndead-after = "6s"\nquorum-timeout = "12s"\n'
WATCHDOG_SECONDS = 10

# One case after the other is a series of departures and fencings. The alarms for that are right, and are cleared.
SERIES_ALARM = re.compile(r"Alarm on (\w+): .*\((anomaly-flapping-node|anomaly-fencing-burst)\)")

NFS = ("fs", "nfsd", "share", "vip")
LVM = ("vg", "lvfs", "store")
STORE = """primitive store systemd:store op monitor interval=30s timeout=60s op start timeout=60s op stop timeout=60s
colocation store-with-lvm inf: store lvm
order lvm-then-store Mandatory: lvm store
"""

FENCING = {
    "power": 'primitive power stonith:fence_lab params pcmk_host_list="alpha beta" op monitor interval=10min',
    "disk": f"primitive pill stonith:fence_disk params devices={SLOTS}",
    "watchdog": "property fencing-watchdog-timeout=-1",
    "scsi": f'primitive scsi stonith:fence_scsi params devices={ISCSI_DISK} pcmk_host_list="alpha beta" meta provides=unfencing',
}


@dataclass(frozen=True)
class Setup:
    """Every cluster has examples/lvm on alpha and beta. With watchdogs gamma is a witness, and with fence_scsi the storage."""
    name: str
    fencing: Literal["power", "disk", "watchdog", "scsi"]
    nfs: bool = False       # whether it has examples/nfs-drbd, too
    released: bool = False  # whether it begins with the packages of the last release
    pacemaker: bool = False  # whether it begins under Pacemaker, with DRBD and without LVM: see moving.py


def on_each(machines: Iterable[Machine], work: Callable[[Machine], object]) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(work, machines))


class Cluster:
    volume = "vg"  # the resource that lets the store write

    def __init__(self, lab: Lab, setup: Setup, packages: Path, released_packages: Path) -> None:
        self.lab, self.setup, self.packages, self.released_packages = lab, setup, packages, released_packages
        self.faults: list[Fault] = []
        self.writers: list[Writer] = []
        self.reported: set[Finding] = set()
        self.rules = Rules(LVM, {}, chain(*LVM))
        if setup.nfs:
            on_drbd = ((("promote", "r0"), ("start", "fs")), (("stop", "fs"), ("demote", "r0")))
            self.rules = Rules(LVM + NFS, {"r0": 1}, chain(*LVM) + chain(*NFS) + on_drbd)

    @property
    def pair(self) -> list[Machine]:
        return [self.lab.machines["alpha"], self.lab.machines["beta"]]

    @property
    def members(self) -> list[Machine]:
        return list(self.lab.machines.values()) if self.setup.fencing == "watchdog" else self.pair

    def peer(self, machine: Machine) -> Machine:
        return next(other for other in self.pair if other is not machine)

    def build(self, folder: str) -> None:
        self.lab.open(folder, ["alpha", "beta", "gamma"] if self.setup.fencing in ("watchdog", "scsi") else ["alpha", "beta"])
        on_each(self.lab.machines.values(), self.prepare)
        alpha = self.pair[0]
        if self.setup.fencing == "scsi":
            on_each(self.pair, self.attach_iscsi)
        self.make_storage(alpha)
        on_each(self.members, lambda machine: machine.run("systemctl -q enable --now quorated; sync"))
        alpha.write("/root/timing.toml", TIMING)
        alpha.run(f"crm cluster init --name lab --link lan={alpha.address('lan')} --config timing.toml")
        for machine in self.members[1:]:
            token = alpha.run(f"crm cluster token create {machine.name}").strip()
            witness = " --witness" if machine.name == "gamma" else ""
            machine.run(f"crm cluster join {token} --link lan={machine.address('lan')}{witness}")
        alpha.run(f"crm configure {FENCING[self.setup.fencing]}".replace('"', "'"))
        parts = [(EXAMPLES / "lvm/lvm.crm").read_text(), STORE]
        self.writers = [StoreWriter("LVM", {machine.name: machine.address("management") for machine in self.pair})]
        if self.setup.nfs:
            parts.append((EXAMPLES / "nfs-drbd/nfs.crm").read_text())
            self.writers.append(NFSWriter("10.0.0.100", "/srv/nfs/share"))
        alpha.write("/root/site.crm", "\n".join(parts))
        alpha.run("crm configure load update site.crm")
        for writer in self.writers:
            writer.start()
        self.settle()

    def prepare(self, machine: Machine) -> None:
        machine.wait_for_boot()
        if machine not in self.members:
            machine.run(f"{GUEST}/iscsi-target {machine.address('replication')}")
            return
        self.install(machine, self.released_packages if self.setup.released else self.packages)
        settings = f'agent-dirs = ["{GUEST}/agents"]\nfence-dirs = ["{GUEST}/fence"]\n'
        if self.setup.fencing in ("disk", "watchdog"):
            settings += f'[watchdog]\ndevice = "/dev/watchdog"\ntime = "{WATCHDOG_SECONDS}s"\n'
        if self.setup.fencing == "disk":
            settings += f'disk = "{SLOTS}"\n'
        machine.write("/etc/quorate/quorated.toml", settings)
        machine.run("""sed -i 's/# system_id_source = "none"/system_id_source = "uname"/' /etc/lvm/lvm.conf; mkdir -p /srv/lv /srv/nfs""")
        if self.setup.nfs:
            machine.write("/etc/drbd.d/r0.res", (EXAMPLES / "nfs-drbd/r0.res").read_text())
            machine.write("/etc/systemd/system/nfsdcld.service.d/cluster.conf", (EXAMPLES / "nfs-drbd/nfsdcld.conf").read_text())
            machine.run("drbdadm create-md r0; drbdadm up r0")

    def install(self, machine: Machine, folder: Path) -> None:
        packages = sorted(folder.glob("quorate*_amd64.deb"))
        expect(packages, f"{folder} has no packages")
        for package in packages:
            machine.write(f"/root/{package.name}", package.read_bytes())
        files = " ".join(f"./{package.name}" for package in packages)
        machine.run(f"DEBIAN_FRONTEND=noninteractive apt-get install -y --reinstall --allow-downgrades --no-install-recommends {files}; sync")

    def attach_iscsi(self, machine: Machine) -> None:
        machine.write("/etc/iscsi/initiatorname.iscsi", f"InitiatorName=iqn.2000-01.test.lab:{machine.name}\n")
        machine.write("/etc/systemd/system/resource-agents-deps.target.d/iscsi.conf",
                      "[Unit]\nWants=iscsid.service open-iscsi.service\nAfter=iscsid.service open-iscsi.service\n")
        machine.run(f"""sed -i 's/^node.startup = manual/node.startup = automatic/' /etc/iscsi/iscsid.conf
            systemctl daemon-reload; systemctl start iscsid
            iscsiadm -m discovery -t sendtargets -p {self.lab.machines['gamma'].address('replication')} --login""")
        eventually(lambda: machine.run(f"test -b {ISCSI_DISK}"))

    def make_storage(self, machine: Machine) -> None:
        disk = ISCSI_DISK if self.setup.fencing == "scsi" else SHARED_DISK + "shared"
        machine.run(f"vgcreate --setautoactivation n vg0 {disk}; lvcreate -n lv0 -L 64M vg0; mkfs.ext4 -q /dev/vg0/lv0; vgchange -an vg0")
        if self.setup.fencing == "disk":
            machine.run(f"fence_disk create {SLOTS} {WATCHDOG_SECONDS}s")
        if self.setup.nfs:
            machine.run("""drbdadm wait-connect r0; drbdadm new-current-uuid --clear-bitmap r0; drbdadm primary r0; mkfs.ext4 -q /dev/drbd0
                mount /dev/drbd0 /srv/nfs; mkdir /srv/nfs/share /srv/nfs/info; umount /srv/nfs; drbdadm secondary r0""")
            on_each(self.pair, lambda each: each.run("drbdadm down r0"))

    def status(self, machine: Machine) -> dict[str, Any]:
        status: dict[str, Any] = json.loads(machine.run("crm --output json status", timeout=30))
        return status

    def leader(self) -> Machine:
        return self.lab.machines[self.status(self.pair[0])["leader"]]

    def holder(self, resource: str = "") -> Machine:
        """Where a resource runs by the ledger; without a name, the file system of NFS, or else that on the logical volume."""
        resource = resource or ("fs" if self.setup.nfs else "lvfs")
        nodes = counts.running(self.lab.records)[0].get(resource, set())
        expect(len(nodes) == 1, f"{resource} runs on {sorted(nodes)}")
        return self.lab.machines[min(nodes)]

    def expect_service(self, since: float) -> None:
        for resource in self.rules.exclusive:
            self.holder(resource)
        for writer in self.writers:
            writer.expect_ack(since)

    def fence_constraint(self, machine: Machine) -> bool:
        """Whether DRBD's handler keeps a node with old data from being promoted."""
        return "drbd-fence-by-handler" in machine.run("cibadmin -Q -o constraints", timeout=30)

    def expect_drbd(self) -> None:
        for machine in self.pair:
            drbd = machine.run("cat /proc/drbd", timeout=30)
            expect("cs:Connected" in drbd and "ds:UpToDate/UpToDate" in drbd, f"DRBD on {machine.name}: {drbd}")
        expect(not self.fence_constraint(self.pair[0]), "the constraint of DRBD's handler is still there")

    def expect_whole(self) -> None:
        """What costs the machines nothing is looked at first."""
        self.expect_service(time.time() - 2)
        if self.setup.nfs:
            self.expect_drbd()
        for machine in self.members:
            machine.run("test -S /run/quorate/api.sock", timeout=30)
        self.pair[0].run("crm wait --timeout 60s")
        status = self.status(self.pair[0])
        expect(all(node["online"] for node in status["nodes"]), f"not all nodes are online: {status['nodes']}")
        for notice in status.get("notices", []):
            if alarm := SERIES_ALARM.fullmatch(notice["what"]):
                self.pair[0].run(f"crm node status-attr {alarm[1]} delete {alarm[2]}")
        # The last release has no verdict.
        expect(status.get("health", "healthy") == "healthy", f"the cluster is not healthy: {status.get('notices')}")
        self.expect_service(time.time() - 2)

    def settle(self) -> None:
        eventually(self.expect_whole, every=2)

    def begin(self, kind: str, victim: Machine, fenced: bool = False, stops: tuple[str, ...] | None = None) -> Fault:
        """Announces a fault. Whatever happens until the next one is judged by it."""
        now = time.time()
        if self.faults:
            self.faults[-1].end = now
        self.faults.append(Fault(kind, victim.name, now, fenced=fenced, stops=stops))
        self.lab.note(victim.name, "-", "fault", kind)
        return self.faults[-1]

    def new_findings(self) -> list[Finding]:
        records = list(self.lab.records)
        found = counts.findings(records, self.rules, self.faults)
        for writer in self.writers:
            if isinstance(writer, StoreWriter):
                found += counts.late_writes(records, self.volume, list(writer.acks))
        new = [finding for finding in found if finding not in self.reported]
        self.reported.update(new)
        return new

    def lost_writes(self) -> list[Finding]:
        found: list[Finding] = []
        for writer in self.writers:
            def read(writer: Writer = writer) -> None:
                found.extend(("lost", f"row {number} of {writer.name} was acknowledged and is gone") for number in sorted(writer.lost()))
            eventually(read, 30)
        return found

    def save_logs(self) -> None:
        for machine in self.members:
            try:
                log = machine.run("journalctl --no-pager -o short-unix; timeout 20 crm status detail 2>&1 || true", timeout=60)
            except Failure as e:
                log = f"{e}\n"
            Path(machine.file("journal")).write_text(log)

    def close(self) -> None:
        for writer in self.writers:
            writer.stop()
        self.lab.close()
