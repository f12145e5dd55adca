"""A cluster of Debian's Pacemaker with sbd and DRBD, which is moved to Quorate and back as the guide says."""
import os
import re
import subprocess
import time
from pathlib import Path

from cluster import EXAMPLES, SLOTS, WATCHDOG_SECONDS, Cluster, on_each
from counts import Rules, chain
from machines import Machine, expect
from writers import StoreWriter

CRM = EXAMPLES.parent / "bin/crm"

COROSYNC = """totem {
    version: 2
    cluster_name: lab
    token: 8000
}
logging {
    to_syslog: yes
}
quorum {
    provider: corosync_votequorum
    two_node: 1
}
nodelist {
    node {
        name: alpha
        nodeid: 2
        ring0_addr: 10.0.0.1
    }
    node {
        name: beta
        nodeid: 1
        ring0_addr: 10.0.0.2
    }
}
"""

STATEMENTS = f"""node 2: alpha
node 1: beta
primitive pill stonith:fence_sbd params devices={SLOTS} power_timeout=60 pcmk_monitor_timeout=90s
primitive r0 ocf:linbit:drbd params drbd_resource=r0 op monitor interval=59s role=Promoted op monitor interval=61s role=Unpromoted
clone r0-clone r0 meta promotable=true promoted-max=1 clone-max=2 notify=true
primitive fs ocf:heartbeat:Filesystem params device=/dev/drbd0 directory=/srv/lv fstype=ext4 op monitor interval=60s
primitive store systemd:store op monitor interval=60s
group service fs store
colocation service-with-r0 inf: service r0-clone:Promoted
order r0-then-service Mandatory: r0-clone:promote service:start
rsc_defaults resource-stickiness=100
op_defaults timeout=240s
property stonith-enabled=true stonith-timeout=120s dc-deadtime=10s
"""


class PacemakerCluster(Cluster):
    volume = "fs"
    manager = "Pacemaker"

    def build(self, folder: str) -> None:
        on_drbd = ((("promote", "r0"), ("start", "fs")), (("stop", "fs"), ("demote", "r0")))
        self.rules = Rules(("fs", "store"), {"r0": 1}, chain("fs", "store") + on_drbd)
        self.lab.open(folder, ["alpha", "beta"], "pacemaker.raw")
        file = Path(folder, "cib.xml")
        file.write_text('<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0"><configuration/><status/></cib>')
        env = {**os.environ, "CIB_file": str(file)}
        subprocess.run([CRM, "--force", "configure", "load", "update", "-"], input=STATEMENTS.encode(), env=env, capture_output=True, check=True)
        file.write_bytes(subprocess.run([CRM, "export", "xml", "--for", "2.1"], env=env, capture_output=True, check=True).stdout)
        on_each(self.pair, self.prepare)
        self.pair[0].run(f"""sbd -d {SLOTS} -1 {WATCHDOG_SECONDS} -4 {2 * WATCHDOG_SECONDS} create
            sbd -d {SLOTS} allocate alpha; sbd -d {SLOTS} allocate beta
            drbdadm wait-connect r0; drbdadm new-current-uuid --clear-bitmap r0; drbdadm primary r0; mkfs.ext4 -q /dev/drbd0; drbdadm secondary r0""")
        on_each(self.pair, lambda machine: machine.run("drbdadm down r0; sync; systemctl start pacemaker"))
        self.writers = [StoreWriter("DRBD", {machine.name: machine.address("management") for machine in self.pair})]
        self.writers[0].start()
        self.settle()

    def prepare(self, machine: Machine) -> None:
        machine.wait_for_boot()
        packages = sorted(self.packages.glob("quorate-core*_amd64.deb"))
        expect(packages, f"{self.packages} has no quorate-core")
        machine.write("/root/core.deb", packages[-1].read_bytes())
        machine.write("/etc/corosync/corosync.conf", COROSYNC)
        machine.write("/var/lib/pacemaker/cib/cib.xml", Path(self.lab.folder, "cib.xml").read_bytes())
        machine.write("/etc/drbd.d/r0.res", (EXAMPLES / "nfs-drbd/r0.res").read_text())
        machine.run(f"""chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml; echo SBD_DEVICE={SLOTS} >>/etc/default/sbd
            for unit in corosync pacemaker; do systemctl -q --no-reload add-wants multi-user.target $unit; done
            systemctl -q --no-reload add-requires corosync.service sbd; systemctl -q --no-reload add-requires pacemaker.service sbd
            DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ./core.deb
            ln -s /usr/libexec/quorate/crm /usr/local/bin/; mkdir -p /srv/lv; drbdadm create-md r0; drbdadm up r0""")

    def expect_whole(self) -> None:
        if self.manager == "Quorate":
            super().expect_whole()
            return
        self.expect_service(time.time() - 2)
        self.expect_drbd()
        status = self.pair[0].run("crm_resource --wait --timeout 60s; crm_mon -1")
        expect("Online: [ alpha beta ]" in status and "Failed" not in status and "unmanaged" not in status, status)

    def move(self, goal: str, manager: str, holder: str) -> str:
        """Nothing may be stopped, started or fenced, and afterwards the named program has the watchdog."""
        since = self.begin(f"migrate {goal}", self.pair[0], stops=()).begin
        log = f"migrate-{goal}.log"
        try:
            self.pair[1].run(f"crm migrate {goal} --limit 5m >{log} 2>&1", timeout=420)
        finally:
            output = self.pair[1].run(f"cat {log}")
            Path(self.lab.folder, log).write_text(output)
        self.manager = manager
        for machine in self.pair:
            state = machine.run("""cat /sys/class/watchdog/watchdog0/state /sys/class/watchdog/watchdog0/timeout
                for pid in $(fuser /dev/watchdog 2>/dev/null); do cat /proc/$pid/comm; done""").split()
            expect(state[:2] == ["active", str(WATCHDOG_SECONDS)] and set(state[2:]) == {holder}, f"the watchdog of {machine.name}: {state}")
        self.settle()
        changes = [record for record in self.lab.records if record[0] > since and record[2] != "-"]
        expect(not changes, f"the move has caused {changes}")
        gap = re.search(r"unprotected for [\d.]+ s", output)
        expect(gap, f"it does not say how long the cluster was unprotected:\n{output}")
        return gap[0] if gap else ""


def over(c: Cluster) -> str:
    assert isinstance(c, PacemakerCluster)
    measured = c.move("run", "Quorate", "quorated")
    expect("stonith:fence_disk" in c.pair[0].run("crm configure show pill"), "fence_sbd has not become fence_disk")
    return measured


def back(c: Cluster) -> str:
    assert isinstance(c, PacemakerCluster)
    measured = c.move("back", "Pacemaker", "sbd")
    device = c.pair[0].run("cibadmin --query --xpath \"//primitive[@id='pill']\"; test ! -L /usr/sbin/cibadmin")
    expect('type="fence_sbd"' in device and "power_timeout" in device, f"fence_sbd is not as it was: {device}")
    return measured
