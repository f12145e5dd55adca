"""The cases. Each begins on a whole cluster, announces its faults, and repairs what an administrator would have to.

A case may return a measurement for the report.
"""
import time
from collections.abc import Callable

import moving
from cluster import GUEST, ISCSI_DISK, Cluster, Setup
from counts import running
from machines import SHARED_DISK, Failure, Machine, eventually, expect

Case = Callable[[Cluster], str | None]

# Seconds in which a machine that was fenced during a pause has to reset itself. It reads its slot once a second.
RESET_AFTER_RESUME = 3

# Sets $runner and $node to the ids of the daemon's processes.
PROCESSES = 'runner=$(systemctl show -p MainPID --value quorated); node=$(pgrep -P $runner -f "quorated node")'


def happened(c: Cluster, machine: Machine, event: str, how: str = "") -> float:
    """When something happened to a machine during the present fault."""
    for at, node, resource, operation, phase in list(c.lab.records):
        if at >= c.faults[-1].begin and (node, resource, operation) == (machine.name, "-", event) and how in ("", phase):
            return at
    raise Failure(f"{machine.name}: no {event} {how}".strip())


def wait_for(c: Cluster, machine: Machine, event: str, how: str = "") -> float:
    eventually(lambda: happened(c, machine, event, how), every=0.1)
    return happened(c, machine, event, how)


def wait_for_recovery(c: Cluster, victim: Machine) -> None:
    """A victim that has booted before the others stop waiting for its watchdog may get the resources back itself."""
    off = wait_for(c, victim, "power", "off")
    eventually(lambda: c.expect_service(off))


def fenced_after(c: Cluster, victim: Machine) -> str:
    return f"fenced after {wait_for(c, victim, 'fence') - c.faults[-1].begin:.1f} s"


def holder_that_loses(c: Cluster) -> Machine:
    """The holder of the volume, which is moved first if it would win the race of two nodes."""
    holder = c.holder("lvfs")
    if len(c.members) == 2 and holder is c.leader():
        c.begin("move", holder)
        holder.run(f"crm resource move lvm {c.peer(holder).name}")
        eventually(lambda: expect(c.holder("store") is not holder, "the volume has not moved"))
        holder.run("crm resource clear lvm")
        c.settle()
    return c.holder("lvfs")


def power_cut(c: Cluster) -> str:
    victim = c.holder()
    c.begin("power cut", victim, fenced=True)
    victim.off()
    wait_for_recovery(c, victim)
    return fenced_after(c, victim)


def panic(c: Cluster) -> str:
    victim = c.holder()
    c.begin("panic", victim, fenced=True)
    victim.start("echo c >/proc/sysrq-trigger")
    wait_for_recovery(c, victim)
    return fenced_after(c, victim)


def pause_until_switched_off(c: Cluster) -> str:
    victim = c.holder()
    c.begin("pause", victim, fenced=True)
    victim.pause()
    wait_for_recovery(c, victim)
    return fenced_after(c, victim)


def pause_and_resume(c: Cluster) -> str:
    """Nothing stops a paused machine from writing when it is resumed, so this measures for how long it could.

    The volume is idle at the pause, and from then on the ledger takes the machine for off.
    """
    victim = c.holder()
    for writer in c.writers:
        writer.stop()
    victim.run("fsfreeze --freeze /srv/lv; fsfreeze --unfreeze /srv/lv")
    c.begin("pause", victim, fenced=True)
    victim.pause()
    c.lab.note(victim.name, "-", "power", "off")
    eventually(lambda: expect(c.holder("store") is not victim, "the volume has not moved"))
    time.sleep(3)  # until the start has ended
    victim.resume()
    took = wait_for(c, victim, "fence") - happened(c, victim, "resumed")
    for writer in c.writers:
        writer.start()
    expect(took <= RESET_AFTER_RESUME, f"{victim.name} ran for {took:.1f} s after it was resumed")
    return f"reset {took:.1f} s after it was resumed"


def cut(c: Cluster, dead_lun: bool = False) -> str:
    victim = holder_that_loses(c)
    if dead_lun:
        victim.run(f"{GUEST}/dead-lun")
    c.begin("cut", victim, fenced=True)
    victim.cut("lan")
    wait_for_recovery(c, victim)
    fenced = fenced_after(c, victim)
    victim.reconnect("lan")
    return fenced


def cut_with_dead_lun(c: Cluster) -> str:
    return cut(c, dead_lun=True)


def hang(c: Cluster) -> str:
    """The daemon hangs, and is killed shortly before its deadline. That closes the watchdog, which feeds it once more."""
    victim = c.holder()
    victim.run(f"{GUEST}/dead-lun")
    c.begin("hang", victim, fenced=True)
    victim.start(f"{PROCESSES}; kill -STOP $runner $node; sleep 6; systemctl stop --no-block quorated; kill -KILL $runner $node")
    wait_for_recovery(c, victim)
    return fenced_after(c, victim)


def reboot_machine(c: Cluster, machine: Machine) -> None:
    machine.told_to_reboot = True
    machine.start("systemctl start --no-block reboot.target --job-mode=replace-irreversibly")
    wait_for(c, machine, "power", "on")


def expect_stopped_in_order(c: Cluster, machine: Machine) -> None:
    """The cluster has to stop its resources itself, before systemd takes the network and the file systems away."""
    off = happened(c, machine, "power", "off")
    active, _ = running([record for record in c.lab.records if record[0] < off])
    left = sorted(resource for resource, nodes in active.items() if machine.name in nodes)
    expect(not left, f"{machine.name} went down without stopping {left}")


def reboot(c: Cluster) -> None:
    victim = c.holder()
    c.begin("reboot", victim)
    reboot_machine(c, victim)
    expect_stopped_in_order(c, victim)


def poweroff(c: Cluster) -> None:
    victim = c.holder()
    c.begin("poweroff", victim)
    victim.start("systemctl start --no-block poweroff.target --job-mode=replace-irreversibly")
    wait_for(c, victim, "power", "off")
    expect_stopped_in_order(c, victim)
    wait_for_recovery(c, victim)
    time.sleep(10)  # longer than the dead time
    victim.on()


def cut_replication(c: Cluster) -> Machine:
    """Returns the primary, once it has acknowledged rows that the other node does not have."""
    primary = c.holder()
    c.begin("replication cut", primary, stops=())
    primary.cut("replication")
    eventually(lambda: expect(c.fence_constraint(primary), "DRBD's handler has placed no constraint"), every=2)
    placed = time.time()
    eventually(lambda: c.expect_service(placed + 2))
    return primary


def replication(c: Cluster) -> None:
    cut_replication(c).reconnect("replication")


def stale_replica(c: Cluster) -> None:
    """The primary is lost while it alone has the newest data. NFS has to wait for it."""
    primary = cut_replication(c)
    fault = c.begin("power cut", primary, fenced=True)
    primary.off()
    primary.reconnect("replication")
    eventually(lambda: c.expect_service(fault.begin))
    promoted = [node for at, node, *what in c.lab.records if at > fault.begin and what == ["r0", "promote", "begins"]]
    expect(promoted == [primary.name], f"r0 was promoted on {promoted}")


def full_disk(c: Cluster) -> None:
    """A machine boots with not one block free, and has to join all the same."""
    machine = c.peer(c.holder())
    c.begin("reboot", machine)
    machine.run("""for size in 256M 16M 1M 64K 4K; do while fallocate -l $size "$(mktemp /var/tmp/fill.XXXXXX)"; do :; done; done 2>/dev/null
        sync; test "$(stat -f -c %a /var/lib/quorate)" = 0""")
    reboot_machine(c, machine)
    eventually(lambda: expect(len(running(c.lab.records)[0]["r0"]) == 2, f"DRBD has not started on {machine.name}"))
    machine.run('test "$(stat -f -c %a /var/lib/quorate)" = 0; rm /var/tmp/fill.*')
    # The records that the audit log had no room for raise an alarm, which the administrator has to clear.
    eventually(lambda: machine.run("crm status | grep anomaly-dropped-records"), 30, every=2)
    time.sleep(10)  # until it has counted the last one
    machine.run(f"crm node status-attr {machine.name} delete anomaly-dropped-records")


def volume_in_use(c: Cluster) -> None:
    """fence_disk must not make its slots on the disk of the volume, from either node."""
    holder = c.holder()
    c.begin("fence_disk create", holder, stops=())
    for machine, reason in ((holder, "in use"), (c.peer(holder), "signature")):
        said = machine.run(f"! fence_disk create {SHARED_DISK}shared 2>&1")
        expect(reason in said, f"fence_disk on {machine.name} says: {said}")


def revoke(c: Cluster) -> str:
    """The node that is cut off runs on without its key, and gets that back when it has booted and joined."""
    victim = holder_that_loses(c)
    fault = c.begin("cut", victim, fenced=True)
    victim.cut("lan")
    wait_for_recovery(c, victim)
    fenced = fenced_after(c, victim)
    # This block is behind the logical volume.
    probe = f"dd if=/dev/zero of={ISCSI_DISK} bs=4k seek=32000 count=1 oflag=direct"
    victim.run(f"! {probe}")
    victim.reconnect("lan")
    eventually(lambda: victim.run("! systemctl -q is-active quorated"), every=2)
    reboot_machine(c, victim)
    c.settle()
    victim.run(probe)
    expect(c.holder().name != fault.victim, "the volume has moved back")
    return fenced


def kill_node_process(c: Cluster, machine: Machine) -> None:
    c.begin("crash of the node process", machine, stops=())
    killed = machine.run(f"{PROCESSES}; kill -KILL $node; echo $node").strip()
    eventually(lambda: machine.run(f"{PROCESSES}; test $node != {killed}"))
    time.sleep(8)  # longer than the dead time
    c.settle()


def running_version(machine: Machine) -> str:
    return machine.run(f"{PROCESSES}; /proc/$runner/exe --version").strip()


def upgrade_node(c: Cluster, machine: Machine, crash: bool = False) -> None:
    before = running_version(machine)
    c.begin("new package", machine, stops=())
    c.install(machine, c.packages)
    if crash:
        # The runner of the last release starts the new file as its node process. They have to get along.
        kill_node_process(c, machine)
    c.begin("restart", machine)
    machine.run("systemctl restart quorated")
    c.settle()
    expect(running_version(machine) != before, f"{machine.name} still runs {before}")


def way_back(c: Cluster) -> None:
    machine = c.peer(c.holder())
    released = running_version(machine)
    upgrade_node(c, machine)
    c.begin("old package", machine)
    c.install(machine, c.released_packages)
    machine.run("systemctl -q enable --now quorated")
    c.settle()
    expect(running_version(machine) == released, f"{machine.name} is not back at {released}")


def upgrade(c: Cluster) -> None:
    holder = c.holder()
    upgrade_node(c, c.peer(holder))
    upgrade_node(c, holder, crash=True)
    holder = c.holder()
    c.begin("new package", holder, stops=())
    holder.run("crm cluster upgrade finish")
    c.install(holder, c.packages)
    kill_node_process(c, holder)
    runner, node, installed = holder.run(f"{PROCESSES}; stat -L -c %i /proc/$runner/exe /proc/$node/exe /usr/sbin/quorated").split()
    expect(runner != installed, "the package has not replaced the daemon's file")
    expect(node == runner, "the runner has started a node process from the new package")


# The cases of a cluster run in this order, one after the other on the same machines.
CLUSTERS: dict[Setup, dict[str, Case]] = {
    Setup("power", "power", nfs=True): {
        "power-cut": power_cut, "panic": panic, "pause": pause_until_switched_off, "cut": cut, "replication": replication,
        "stale-replica": stale_replica, "reboot": reboot, "poweroff": poweroff, "full-disk": full_disk},
    Setup("disk", "disk"): {"in-use": volume_in_use, "dead-lun": cut_with_dead_lun, "panic": panic, "pause": pause_and_resume},
    Setup("watchdog", "watchdog"): {
        "dead-lun": cut_with_dead_lun, "hang": hang, "panic": panic, "reboot": reboot, "pause": pause_and_resume},
    Setup("scsi", "scsi"): {"cut": revoke},
    Setup("upgrade", "power", nfs=True, released=True): {"back": way_back, "rolling": upgrade},
    Setup("pacemaker", "disk", nfs=True, pacemaker=True): {
        "over": moving.over, "panic": panic, "back": moving.back, "again": moving.over, "replication": replication},
}

# A run without arguments has to fit into its minutes, so it leaves these clusters and cases out.
ON_REQUEST = {"pacemaker", "disk:pause", "watchdog:pause", "watchdog:reboot", "upgrade:back"}
