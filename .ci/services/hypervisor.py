"""Makes libvirt hosts of the lab's machines, with the guest that the reader of the virtual machine guide has already.

Debian's packages are unpacked onto the machines' disks, so this computer gets neither libvirtd nor sshd. QEMU emulates
the processor, and the guest is one boot sector on the shared disk.
"""
import glob
import os
import uuid

import judge
from machines import Lab, run

PACKAGES = ("libvirt-daemon-system", "libvirt-clients", "qemu-system-x86", "openssh-server")

# The guest idles, and switches itself off when its ACPI power button is pressed.
BOOT_SECTOR = bytes.fromhex(
    "ba0206 b80001 ef"   # enable the power button
    "baf803 b021 ee"     # write "!" to the serial port
    "ba0006 fb"
    "f4 ed f6c401 74f9"  # halt, until the status register shows the button
    "ba0406 b80020 ef"   # power off
    "f4").ljust(510, b"\0") + b"\x55\xaa"

DOMAIN = """<domain type='qemu'>
  <name>vm1</name>
  <memory unit='MiB'>16</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <features><acpi/></features>
  <devices>
    <disk type='block'><driver name='qemu' type='raw' cache='none'/><source dev='/dev/shared'/><target dev='hda'/></disk>
    <serial type='file'><source path='/var/log/libvirt/vm1.serial'/></serial>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
</domain>
"""

# What the packages' scripts and systemd would do, at each boot.
BOOT = """
id libvirt-qemu >/dev/null 2>&1 || useradd --system --user-group libvirt-qemu
id sshd >/dev/null 2>&1 || useradd --system sshd
getent group libvirt >/dev/null || groupadd --system libvirt
ln -sf pts/ptmx /dev/ptmx
mkdir -p /run/sshd /var/log/libvirt /var/lib/libvirt
install -D -m 600 /lab/key /root/.ssh/id_ed25519
install -m 600 /lab/key.pub /root/.ssh/authorized_keys
echo "* $(cat /lab/key.pub)" >/root/.ssh/known_hosts
/usr/sbin/sshd -f /dev/null -h /lab/key -o PasswordAuthentication=no -o UsePAM=yes
virtlogd --daemon
libvirtd --daemon
"""

# The machines have no control groups and no security module of their own.
QEMU_CONF = 'security_driver = "none"\nnamespaces = []\ncgroup_controllers = []\nremember_owner = 0\n'


def fetch(folder: str, *more: str) -> None:
    """Unpacks the packages that this computer lacks. It needs the network, which a trial has not."""
    archives, root = f"{folder}/archives", f"{folder}/packages"
    os.makedirs(f"{archives}/partial")
    os.makedirs(f"{root}/usr/lib")
    os.symlink("usr/lib", f"{root}/lib")
    for name in ("bin", "sbin"):
        os.mkdir(f"{root}/usr/{name}")
        os.symlink(f"usr/{name}", f"{root}/{name}")
    run("apt-get", "-qq", "install", "--download-only", "--no-install-recommends", "-o", "Debug::NoLocking=true",
        "-o", f"Dir::Cache::archives={archives}", *PACKAGES, *more, timeout=900)
    for package in glob.glob(f"{archives}/*.deb"):
        run("bash", "-o", "pipefail", "-c", 'dpkg-deb --fsys-tarfile "$1" | tar -x --keep-directory-symlink -C "$2"', "-", package, root)


def equip(lab: Lab) -> None:
    """Fills the disks before the first boot."""
    common = f"{lab.dir}/common"
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{common}/key")
    with open(f"{lab.dir}/shared-disk", "r+b") as disk:
        disk.write(BOOT_SECTOR)
        disk.flush()
        os.fsync(disk.fileno())
    with open(f"{common}/vm1.xml", "w") as f:
        f.write(DOMAIN)
    with open(f"{common}/prepare", "a") as f:
        f.write(BOOT)
    for name in lab.nodes:
        root = f"{lab.dir}/disks/{name}"
        run("cp", "-al", f"{lab.dir}/packages/usr", root)
        os.makedirs(f"{lab.dir}/packages/etc", exist_ok=True)
        run("cp", "-a", f"{lab.dir}/packages/etc", root)
        os.makedirs(f"{root}/etc/libvirt", exist_ok=True)
        with open(f"{root}/etc/libvirt/qemu.conf", "w") as f:
            f.write(QEMU_CONF)
        with open(f"{root}/etc/libvirt/libvirtd.conf", "w") as f:
            f.write(f'host_uuid = "{uuid.uuid4()}"\nauth_unix_ro = "none"\nauth_unix_rw = "none"\n')


def start_guest(lab: Lab) -> None:
    """Has the guest run on the first machine, as it does before the cluster gets it."""
    m = lab.any()
    lab.patient(lambda: m.run("virsh", "define", "/lab/vm1.xml"), 120, 1)
    m.run("virsh", "start", "vm1")
    lab.patient(lambda: m.run("grep", "-q", "!", "/var/log/libvirt/vm1.serial"), 120)


def check(lab: Lab) -> None:
    """Holds what the agent did against the guide, and looks for the guest on each machine."""
    done = [f"{what} {how}" for _, _, resource, what, how in judge.read(f"{lab.dir}/common/ledger") if resource == "vm1" and how != "begins"]
    hand_over, migration, restart, failover = ["start 0"], ["migrate_to 0", "migrate_from 0", "stop 0"], ["stop 0", "start 0"], ["start 0"]
    if done != hand_over + migration + restart + failover:
        raise RuntimeError(f"the agent did this: {done}")
    if len(hosts := [m.name for m in lab.nodes.values() if m.outer and m.processes("guest=vm1")]) != 1:
        raise RuntimeError(f"the guest runs on {hosts}")
