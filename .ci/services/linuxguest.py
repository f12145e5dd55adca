#!/usr/bin/env python3
"""A guest node in a real virtual machine: libvirt, QEMU and Debian's kernel on two hosts, with Redis in the guest. Needs root and an idle computer.

QEMU emulates the processor. The guest's system is an initramfs, and its /var is the shared disk.
"""
import functools
import glob
import os
import shutil
import socket
import sys
import time

import bundledb
import bundles
import clients
import hypervisor
import kinds
import manual
import scenario
from machines import Machine, run
from scenario import Outcome, expect, says

CACHE = "/var/cache/quorate-lab/linux-guest"
PACKAGES = {"busybox-static": "/usr/share/doc/busybox-static", "cpio": "/usr/bin/cpio", "redis-server": "/usr/bin/redis-server",
            "resource-agents": "/usr/lib/ocf/resource.d/heartbeat/VirtualDomain"}
ADDRESS, SHELL_PORT = "10.77.0.4", 2323
MODULES = "virtio_ring virtio virtio_pci_modern_dev virtio_pci_legacy_dev virtio_pci failover net_failover virtio_net virtio_blk"

# The daemon is started again as its unit does it. The shell on a port stands in for ssh.
INIT = f"""#!/bin/busybox sh
export PATH=/usr/sbin:/usr/bin
/usr/bin/busybox --install -s /usr/bin 2>/dev/null
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t devtmpfs dev /dev; mount -t tmpfs -o mode=755 run /run; chmod 1777 /tmp
ln -s /proc/self/fd /dev/fd
for module in {MODULES}; do insmod /modules/$module.ko; done
hostname guest1; ip link set lo up; ip addr add {ADDRESS}/24 dev eth0; ip link set eth0 up
mount -o sync /dev/vda /var; mkdir -p /var/lib/quorate /var/lib/redis /var/log/redis /run/resource-agents; ln -sfn /run /var/run
chown redis /var/lib/redis /var/log/redis
nc -ll -p {SHELL_PORT} -e sh &
until quorated >>/var/log/quorated.log 2>&1; do sleep 1; done
reboot -f
"""

DOMAIN = """<domain type='qemu'>
  <name>vm1</name>
  <memory unit='MiB'>512</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type><kernel>/lab/kernel</kernel><initrd>/lab/initrd</initrd><cmdline>console=ttyS0 quiet</cmdline></os>
  <features><acpi/></features>
  <devices>
    <disk type='block'><driver name='qemu' type='raw' cache='none'/><source dev='/dev/shared'/><target dev='vda' bus='virtio'/></disk>
    <interface type='bridge'><source bridge='br0'/><mac address='52:54:00:00:00:04'/><model type='virtio'/><driver name='qemu'/><rom enabled='no'/></interface>
    <serial type='file'><source path='/var/log/libvirt/vm1.serial'/></serial>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
</domain>
"""

# The guest ignores its power button, so each stop takes until 5 s before its timeout.
DEFINITION = """primitive vm1 ocf:noted:VirtualDomain params config=/lab/vm1.xml hypervisor="qemu:///system" migration_transport=ssh \\
    op monitor interval=10s timeout=30s op start timeout=90s op stop timeout=20s op migrate_to timeout=120s op migrate_from timeout=60s \\
    meta allow-migrate=true resource-stickiness=100
"""
SERVICE = """primitive redis ocf:heartbeat:redis params config=/etc/redis.conf op monitor interval=10s timeout=60s op start timeout=120s op stop timeout=60s
location redis-in-guest redis resource-discovery=exclusive 0: guest1
"""


def make_initramfs(root: str, packages: str, target: str) -> None:
    bundledb.make_image(root)
    for folder in ("proc", "sys", "dev", "modules", "etc/quorate", "usr/libexec/quorate"):
        os.makedirs(f"{root}/{folder}")
    shutil.copy("/bin/busybox", f"{root}/usr/bin")
    for module in MODULES.split():
        shutil.copy(glob.glob(f"{packages}/usr/lib/modules/*/kernel/**/{module}.ko", recursive=True)[0], f"{root}/modules")
    for name in os.listdir(f"{manual.TOP}/bin"):
        if name in ("crm", "quorated") or os.path.islink(f"{manual.TOP}/bin/{name}"):
            shutil.copy(f"{manual.TOP}/bin/{name}", f"{root}/usr/libexec/quorate", follow_symlinks=False)
            os.symlink(f"/usr/libexec/quorate/{name}", f"{root}/usr/sbin/{name}")
    for file, text in {"init": INIT, "etc/passwd": "quorate:x:898:898::/var/lib/quorate:/bin/false\n", "etc/group": "quorate:x:898:\n",
                       "etc/redis.conf": "dir /var/lib/redis\nprotected-mode no\nappendonly yes\nappendfsync always\n"}.items():
        with open(f"{root}/{file}", "a") as f:
            f.write(text)
    os.chmod(f"{root}/init", 0o755)
    run("sh", "-c", 'cd "$1" && find . | cpio --quiet -o -H newc >"$2"', "-", root, target)


class Client(clients.Redis):
    every, replicas = 0.2, 0


class Machines(kinds.Service):
    exclusive = ("vm1",)


class Guest(scenario.Scenario):
    size = 2
    service = Machines()
    # The host's address moves to a bridge as soon as the lab has given it one.
    prepare = """mkdir /dev/net; mknod -m 666 /dev/net/tun c 10 200
(until address=$(ip -o -4 addr show eth0 2>/dev/null | grep -o '10[0-9.]*/24'); do sleep 0.05; done
ip link add br0 type bridge; ip link set br0 up; ip addr add "$address" dev br0; ip addr flush dev eth0; ip link set eth0 master br0) >/dev/null 2>&1 &"""

    def set_up(self) -> None:
        lab = self.lab
        common = f"{lab.dir}/common"
        os.symlink(f"{CACHE}/packages", f"{lab.dir}/packages")
        hypervisor.equip(lab)
        shutil.copy(glob.glob(f"{CACHE}/packages/boot/vmlinuz-*")[0], f"{common}/kernel")
        make_initramfs(f"{lab.dir}/guest", f"{CACHE}/packages", f"{common}/initrd")
        with open(f"{common}/vm1.xml", "w") as f:
            f.write(DOMAIN)
        lab.form()
        for m in lab.nodes.values():
            self.until("libvirt", functools.partial(m.run, "virsh", "list"))
        lab.configure(DEFINITION)
        token = self.crm("cluster", "token", "create", "--remote", "guest1").strip()
        self.until("the join", lambda: "rc=0" in self.inside(f"crm cluster join {token} --remote --node guest1; echo rc=$?"))
        self.crm("resource", "meta", "vm1", "set", "remote-addr", ADDRESS)
        self.crm("resource", "meta", "vm1", "set", "remote-node", "guest1")
        self.until("the guest", lambda: "GuestOnline" in self.crm("status"))
        lab.configure(SERVICE)
        self.client = Client(ADDRESS)
        self.client.start()
        self.server = ""

    def crm(self, *words: str) -> str:
        return str(self.lab.any().run("crm", *words))

    def inside(self, command: str) -> str:
        with socket.create_connection((ADDRESS, SHELL_PORT), 30) as c:
            c.sendall(f"exec 2>&1; {command}; exit\n".encode())
            return c.makefile().read()

    def settle(self) -> None:
        self.until("both hosts", lambda: all(m.outer for m in self.lab.nodes.values()))
        self.at_rest(list(self.lab.nodes.values()))
        since = time.time()
        self.until("a write", lambda: self.client.sure > since)
        hosts = [m.name for m in self.lab.nodes.values() if m.processes("guest=vm1")]
        expect(hosts == self.active("vm1"), f"QEMU runs on {hosts}")
        says(self.crm("status"), "GuestOnline: [ guest1 ]")
        self.former, self.server = self.server, self.inside("redis-cli info server | grep run_id")
        says(self.server, "run_id:")

    def judge(self, begin: float, want: Outcome) -> None:
        super().judge(begin, want)
        expect((self.former != self.server) == bool(want.starts), f"Redis was {self.former}, and is {self.server}")
        self.crm("-w", "resource", "cleanup")

    def gap(self, begin: float) -> float:
        return float(self.client.gap(begin, time.time()))

    def finish(self) -> None:
        expect(not self.client.lost(), "confirmed rows are lost")
        print(f"{len(self.client.rows)} confirmed rows, none lost", flush=True)

    def booted(self, since: float, *fenced: Machine) -> Outcome:
        self.until("the boot", lambda: any(t > since and what == ["vm1", "start", "0"] for t, _, *what in self.records()))
        return Outcome({"vm1": 1}, [m.name for m in fenced])


def migrate(g: Guest) -> Outcome:
    host = g.host("vm1").name
    g.crm("-w", "node", "standby", host)
    g.until("the migration", lambda: g.active("vm1") == [name for name in g.lab.nodes if name != host])
    g.crm("node", "online", host)
    return Outcome()


def suspend(g: Guest) -> Outcome:
    since = time.time()
    g.host("vm1").run("virsh", "suspend", "vm1")
    return g.booted(since)


def destroy(g: Guest) -> Outcome:
    since = time.time()
    g.host("vm1").run("virsh", "destroy", "vm1")
    return g.booted(since)


def host_power_off(g: Guest) -> Outcome:
    since, m = time.time(), g.host("vm1")
    g.lab.recovered = lambda _: g.active("vm1") not in ([], [m.name])
    m.off()
    return g.booted(since, m)


def install() -> list[str]:
    if not os.path.exists(CACHE):
        shutil.rmtree(CACHE + ".new", ignore_errors=True)
        hypervisor.fetch(CACHE + ".new", "linux-image-cloud-amd64")
        os.rename(CACHE + ".new", CACHE)
    return bundles.install(PACKAGES)


CASES = {case.__name__.replace("_", "-"): case for case in (migrate, suspend, destroy, host_power_off)}

if __name__ == "__main__":
    sys.exit(scenario.main(__doc__, Guest, CASES, install))
