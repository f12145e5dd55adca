#!/usr/bin/env python3
"""Follows docs/guides/containers.md on three machines with Debian's podman and its agent, and then causes faults. Needs root."""
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Mapping

import clients
import examples
import kinds
import manual
import scenario
from machines import HERE, Machine
from scenario import Outcome, expect, says

PACKAGES = {"podman": "/usr/bin/podman", "runc": "/usr/sbin/runc", "iptables": "/usr/sbin/iptables", "curl": "/usr/bin/curl",
            "busybox-static": "/usr/share/doc/busybox-static", "resource-agents": "/usr/lib/ocf/resource.d/heartbeat/podman"}
ADDRESSES = ("10.77.0.101", "10.77.0.102")
CONTAINERS = ("web-podman-0", "web-podman-1")
REPLICAS = tuple((f"web-ip-{address}", container) for address, container in zip(ADDRESSES, CONTAINERS, strict=True))
ALL_ONCE = {part: 1 for replica in REPLICAS for part in replica}
FIRST_ONCE = dict.fromkeys(REPLICAS[0], 1)

# The machines have no systemd, no controllers in their control groups, and no right to raise limits.
CONTAINERS_CONF = """[containers]
pids_limit = 0
default_ulimits = []
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
"""


class Web(kinds.Service):
    exclusive = tuple(ALL_ONCE)
    # The second replica is also removed from the configuration, and what is removed has no order in which it stops.
    order = (*kinds.both(REPLICAS[0][0], "start", CONTAINERS[0]), (("start", REPLICAS[1][0]), ("start", CONTAINERS[1])))


class Podman(scenario.Scenario):
    """Machines that run containers."""
    prepare = """mount -t cgroup2 cgroup2 /sys/fs/cgroup
mkdir -p /etc/containers /var/srv; cp /lab/containers.conf /etc/containers/; mount --bind /var/srv /srv"""

    def form(self) -> None:
        lab = self.lab
        lab.containers = True
        with open(f"{lab.dir}/common/containers.conf", "w") as f:
            f.write(CONTAINERS_CONF)
        self.note_agents("podman", "IPaddr2")
        lab.form()

    def note_agents(self, *names: str) -> None:
        """A bundle chooses its agents itself, so what writes the ledger takes their place."""
        folder = "/usr/lib/ocf/resource.d/heartbeat"
        with open(f"{HERE}/noted") as f:
            noted = f.read().replace(folder, "/lab/agents")
        for name in names:
            shutil.copy(f"{folder}/{name}", f"{self.lab.dir}/common/agents")
            for node in self.lab.nodes:
                os.makedirs(f"{self.lab.dir}/disks/{node}{folder}", exist_ok=True)
                with open(f"{self.lab.dir}/disks/{node}{folder}/{name}", "w") as f:
                    f.write(noted)
                    os.fchmod(f.fileno(), 0o755)

    def crm(self, *words: str) -> str:
        return self.lab.any().run("crm", *words)

    def rest(self) -> None:
        self.at_rest(list(self.lab.nodes.values()))

    def running(self, container: str) -> list[str]:
        """The machines on which podman itself says that a container runs."""
        return [m.name for m in self.lab.nodes.values() if m.outer and container in m.run("podman", "ps", "--format={{.Names}}").split()]

    def verdict(self) -> dict[str, object]:
        return {"down": [], **json.loads(self.crm("status", "--output", "json"))}

    def remove(self, *resources: str) -> None:
        for name in resources:
            self.crm("resource", "stop", name)
        self.rest()
        self.crm("configure", "delete", *resources)


class Bundles(Podman):
    """The bundle of the guide. A case may add bundles of its own, and removes them again."""
    service = Web()

    def set_up(self) -> None:
        lab = self.lab
        self.form()
        self.follow("guides/containers", lambda text: manual.for_lab(lab, text), lambda block: manual.nodes_of(lab, block))
        self.clients = [clients.Web(address) for address in ADDRESSES]
        for client in self.clients:
            client.every = 0.2
            client.start()

    def settle(self) -> None:
        self.rest()
        since = time.time()
        self.until("answers", lambda: all(c.good and c.good[-1] > since for c in self.clients))
        for name in CONTAINERS:
            expect(self.running(name) == self.active(name), f"podman has {name} on {self.running(name)}")
        expect(self.verdict()["down"] == [], f"the verdict has services down: {self.verdict()}")

    def gap(self, begin: float) -> float:
        return max(c.gap(begin, time.time()) for c in self.clients)

    def busybox(self, container: str, *argv: str, check: bool = True) -> str:
        return self.host(container).run("podman", "exec", container, "/bin/busybox", *argv, check=check)


def get(url: str) -> str:
    return subprocess.run(["curl", "-sS", "--noproxy", "*", "-m", "5", url], capture_output=True, text=True, check=False).stdout.strip()


def has_address(m: Machine, address: str) -> bool:
    return f" {address}/24 " in m.run("ip", "-o", "addr")


def settings(b: Bundles) -> Outcome:
    """Addresses, ports, names and folders are as configured."""
    for number, (address, container) in enumerate(zip(ADDRESSES, CONTAINERS, strict=True)):
        m = b.host(container)
        expect([n for n in b.lab.nodes.values() if has_address(n, address)] == [m], f"{address} is not on {m.name} alone")
        expect(get(f"http://{address}/") == m.name, f"{address} does not serve the folder of {m.name}")
        expect(not get(f"http://{address}:8080/") and not get(f"http://10.77.0.{m.name[1:]}/"), "a port is open that is not mapped")
        expect(b.busybox(container, "hostname").strip() == f"web-{number}", f"{container} has another host name")
        other = 1 - number
        says(b.busybox(container, "wget", "-qO-", f"http://web-{other}/"), b.host(CONTAINERS[other]).name)
        b.busybox(container, "touch", "/data/own")
        m.run("test", "-e", f"/srv/replicas/web-{number}/own")
        b.busybox(container, "touch", "/www/written", check=False)
        m.run("test", "!", "-e", "/srv/www/written")
    expect(b.verdict()["health"] == "healthy", f"the verdict is {b.verdict()}")
    says(b.crm("explain", "web"), *CONTAINERS)
    says(b.crm("drill", "node", b.host(CONTAINERS[0]).name), CONTAINERS[0], "at most")
    says(b.crm("metrics"), f'resource="{CONTAINERS[0]}"')
    return Outcome()


def stop_start(b: Bundles) -> Outcome:
    b.crm("-w", "resource", "stop", "web")
    for m in b.lab.nodes.values():
        expect(not m.run("podman", "ps", "-aq"), f"a container is left on {m.name}")
        expect(not any(has_address(m, a) for a in ADDRESSES), f"an address is left on {m.name}")
    b.crm("-w", "resource", "start", "web")
    return Outcome(ALL_ONCE)


def restart(b: Bundles) -> Outcome:
    b.crm("resource", "restart", "web")
    return Outcome(ALL_ONCE)


def ban(b: Bundles) -> Outcome:
    m = b.host(CONTAINERS[0])
    b.crm("-w", "resource", "ban", "web", m.name)
    expect(b.running(CONTAINERS[0]) not in ([], [m.name]), "the replica has not moved")
    b.crm("resource", "clear", "web")
    return Outcome(FIRST_ONCE)


def too_few_nodes(b: Bundles) -> Outcome:
    """The address of a replica without a place is down, and the verdict says so."""
    others = [name for name in b.lab.nodes if name != b.host(CONTAINERS[1]).name]
    b.crm("-w", "node", "standby", *others)
    expect(b.verdict()["health"] == "critical", f"{ADDRESSES[0]} is down, and the verdict is {b.verdict()}")
    b.crm("node", "online", *others)
    return Outcome(FIRST_ONCE)


def power_off(b: Bundles) -> Outcome:
    m = b.host(CONTAINERS[0])
    b.lab.recovered = lambda _: bool(b.active(CONTAINERS[0]))
    m.off()
    b.until("the node's return", lambda: m.outer)
    b.rest()
    b.crm("-w", "resource", "ban", "web", b.host(CONTAINERS[0]).name)  # back to where podman has the remains of the container
    expect(b.running(CONTAINERS[0]) == [m.name], "the replica has not come back")
    b.crm("resource", "clear", "web")
    return Outcome(dict.fromkeys(REPLICAS[0], 2), [m.name])


def cable(b: Bundles) -> Outcome:
    m = b.host(CONTAINERS[0])
    b.lab.recovered = lambda _: bool(b.active(CONTAINERS[0]))
    m.cable(False)
    b.until("the failover", lambda: b.active(CONTAINERS[0]) not in ([], [m.name]))
    return Outcome(FIRST_ONCE, [m.name])


def crash(b: Bundles) -> Outcome:
    """A new process of the daemon adopts the container."""
    os.kill(b.host(CONTAINERS[0]).processes("quorated node")[0], 9)
    time.sleep(2)
    return Outcome()


def kill(b: Bundles) -> Outcome:
    m = b.host(CONTAINERS[0])
    m.run("sh", "-c", 'kill -9 "$0"', m.run("podman", "inspect", "--format={{.State.Pid}}", CONTAINERS[0]).strip())
    b.until("the failure", lambda: b.verdict().get("failures"))
    b.settle()
    b.crm("resource", "cleanup", "web")
    expect(not b.verdict().get("failures"), "the cleanup of the bundle has left the failure")
    return Outcome({CONTAINERS[0]: 1})


def missing_image(b: Bundles) -> Outcome:
    """Another service starts while the pull fails. The registry is the machine's own loopback, where nothing listens."""
    begin = time.time()
    b.lab.configure("bundle late podman image=localhost/late:1 run-command=\"/bin/busybox sleep 9999\" options=--stop-signal=KILL\n"
                    "primitive other ocf:noted:Dummy op monitor interval=10s\n")
    b.rest()
    starts = [(name, how) for t, _, name, what, how in b.records() if t > begin and what == "start" and how != "begins"]
    expect(starts == [("other", "0"), *[("late-podman-0", "1")] * len(b.lab.nodes)], f"the starts ended as {starts}")
    expect(b.verdict()["health"] == "critical", f"the verdict is {b.verdict()}")
    says(b.crm("status"), "failed to pull image localhost/late:1")
    says(b.crm("explain", "late"), "failed to pull image localhost/late:1")
    for m in b.lab.nodes.values():
        m.run("podman", "tag", "localhost/web:1", "localhost/late:1")
    b.crm("-w", "resource", "cleanup", "late")
    b.rest()
    expect(len(b.running("late-podman-0")) == 1, "the bundle does not start once its image is there")
    b.remove("late", "other")
    return Outcome()


def host_ports(b: Bundles) -> Outcome:
    """A bundle without addresses has ports of its node. Its container ignores SIGTERM, and is stopped in time all the same."""
    b.lab.configure("bundle plain podman image=localhost/web:1 replicas=2 run-command=\"/bin/busybox httpd -f -p 8091 -h /www\" "
                    "network port-mapping range=8090-8092 storage storage-mapping source-dir=/srv/www target-dir=/www\n")
    b.rest()
    for container in ("plain-podman-0", "plain-podman-1"):
        node = b.host(container).name
        expect(get(f"http://10.77.0.{node[1:]}:8091/") == node, f"{node} does not forward the port")
    b.crm("-F", "configure", "delete", "plain")  # while it runs
    b.rest()
    expect(not b.running("plain-podman-0") + b.running("plain-podman-1"), "a container of a deleted bundle runs")
    return Outcome()


def change(b: Bundles) -> Outcome:
    """Fewer replicas, and more again. The names in the hosts files change, so the containers that stay are restarted."""
    text = examples.read("containers/web.crm")
    b.lab.configure(text.replace("replicas=2", "replicas=1"))
    b.rest()
    expect(not b.running(CONTAINERS[1]) and not b.active(REPLICAS[1][0]), "the second replica is left")
    b.lab.configure(text)
    return Outcome({CONTAINERS[0]: 2, **dict.fromkeys(REPLICAS[1], 1)})


CASES = {case.__name__.replace("_", "-"): case for case in (
    settings, stop_start, restart, ban, too_few_nodes, change, crash, missing_image, host_ports, kill, power_off, cable)}


def install(packages: Mapping[str, str] = PACKAGES) -> list[str]:
    if missing := [package for package, file in packages.items() if not os.path.exists(file)]:
        env = dict(os.environ, DEBIAN_FRONTEND="noninteractive", RUNLEVEL="1")
        apt = ["apt-get", "-o", "DPkg::Lock::Timeout=600", "-qq"]
        subprocess.run([*apt, "update"], env=env, check=True)
        subprocess.run([*apt, "install", "-y", "--no-install-recommends", *missing], env=env, check=True, stdout=subprocess.DEVNULL)
    return []


if __name__ == "__main__":
    sys.exit(scenario.main(__doc__, Bundles, CASES, install))
