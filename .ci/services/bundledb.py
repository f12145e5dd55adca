#!/usr/bin/env python3
"""Follows docs/guides/container-database.md on three machines with Debian's podman and redis, and then causes faults. Needs root."""
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
from typing import Any

import bundles
import clients
import examples
import kinds
import manual
import scenario
from machines import HERE, NODES, Machine
from scenario import Outcome, expect, says

PACKAGES = {**bundles.PACKAGES, "redis-server": "/usr/bin/redis-server"}
CONTAINERS = tuple(f"db-podman-{n}" for n in range(len(NODES)))
IMAGE = "localhost/redis:1"
# What the agents call.
PROGRAMS = """sh bash redis-server redis-cli redis-check-rdb su pidof getent awk sed grep cat chown mkdir basename dirname date sleep stat rm
tail head cut tr uname which true touch expr id env logger ls test"""

Record = tuple[float, str, str, str, str]


def make_image(root: str) -> None:
    """Copies programs with their libraries, the agents, and what su needs. The user redis has the id of the hosts' node process."""
    for folder in ("usr/bin", "usr/sbin", "usr/lib", "usr/lib64", "etc/pam.d", "run", "var", "tmp"):
        os.makedirs(f"{root}/{folder}")
    for link, target in {**{d: f"usr/{d}" for d in ("bin", "sbin", "lib", "lib64")}, "var/run": "/run"}.items():
        os.symlink(target, f"{root}/{link}")
    modules = os.path.dirname(subprocess.getoutput("ls /usr/lib/*/security/pam_permit.so"))
    programs = [*(str(shutil.which(name, path="/usr/bin:/usr/sbin")) for name in PROGRAMS.split()), f"{modules}/pam_permit.so"]
    libraries = re.findall(r"(/\S+) \(0x", subprocess.run(["ldd", *programs], capture_output=True, text=True, check=False).stdout)
    agents = [f"/usr/lib/ocf/resource.d/heartbeat/{name}" for name in ("redis", "Dummy")]
    for file in {*programs, *libraries, *agents}:
        os.makedirs(os.path.dirname(root + file), exist_ok=True)
        shutil.copy(file, root + file)
    shutil.copytree("/usr/lib/ocf/lib", f"{root}/usr/lib/ocf/lib")
    os.mkdir(f"{root}/usr/lib/ocf/resource.d/noted")
    shutil.copy(f"{HERE}/noted", f"{root}/usr/lib/ocf/resource.d/noted/redis")
    for file, text in {"passwd": "root:x:0:0::/root:/bin/sh\nredis:x:897:897::/data:/bin/false\n", "group": "root:x:0:\nredis:x:897:\n",
                       "pam.d/su": "".join(f"{kind} required pam_permit.so\n" for kind in ("auth", "account", "session"))}.items():
        with open(f"{root}/etc/{file}", "w") as f:
            f.write(text)


class Client(clients.Redis):
    every = 0.1

    def open(self, port: int) -> bool:
        opened = bool(super().open(port))
        if opened:
            self.call("AUTH", "PASSWORD")
        return opened

    def role(self) -> str:
        try:
            return str(self.call("ROLE")[0].decode())
        except (OSError, RuntimeError):
            self.hang_up()
            return ""


class Redis(kinds.Service):
    exclusive, promotable = (*CONTAINERS, "dbip"), {"redis": 1}
    order: Any = ((("promote", "redis"), ("start", "dbip")),)


class Database(bundles.Podman):
    service = Redis()
    counted = ("redis",)

    def set_up(self) -> None:
        lab = self.lab
        make_image(f"{lab.dir}/common/image")
        self.form()
        self.follow("guides/container-database", self.adapt, lambda block: manual.nodes_of(lab, block))
        self.client = Client(examples.ADDRESS)
        self.client.start()
        self.twice: list[str] = []
        threading.Thread(target=self.watch, daemon=True).start()

    def adapt(self, text: str) -> str:
        text = re.sub(r"podman build .*?^END\n", f"tar -C /lab/image -c . | podman import - {IMAGE}\n", text, flags=re.M | re.S)
        text = text.replace("target-dir=/data ", "target-dir=/data storage-mapping source-dir=/lab target-dir=/lab ")  # for the ledger
        return str(manual.for_lab(self.lab, text)).replace("noted:IPaddr2", "heartbeat:IPaddr2")  # which writes the ledger already

    def watch(self) -> None:
        """Asks the servers themselves. One that is the primary before and after another one says so was it at the same time."""
        servers = {name: Client(address) for name, address in NODES.items()}
        while not self.client.ended.wait(0.2):
            primaries = [name for name, server in servers.items() if server.role() == "master"]
            if len(primaries) > 1 and servers[primaries[0]].role() == "master":
                self.twice.append(f"{time.time():.3f} {primaries}")

    def records(self) -> list[Record]:
        """The stop of a container ends the service in it."""
        found = []
        for t, node, name, what, how in super().records():
            found.append((t, node, name, what, how))
            if name in CONTAINERS and (what, how) == ("stop", "0"):
                found.append((t, node, "redis", what, how))
        return found

    def settle(self) -> None:
        self.rest()
        since = time.time()
        self.until("a write that all replicas have", lambda: self.client.sure > since)
        self.rest()
        expect(not self.twice, f"two servers were the primary: {self.twice}")
        rows, reader = set(self.client.rows), Client(examples.ADDRESS)
        lost = rows - reader.all()
        reader.hang_up()
        expect(not lost, f"{len(lost)} of {len(rows)} confirmed rows are lost: {sorted(lost)[:10]}")
        expect(self.verdict()["down"] == [], f"the verdict has services down: {self.verdict()}")

    def judge(self, begin: float, want: Outcome) -> None:
        """The address may move once when the database is restarted: the agent's scores decide which instance is promoted then."""
        moved = want.starts and any(r[0] > begin and r[2:4] == ("dbip", "start") for r in self.records())
        super().judge(begin, Outcome({**want.starts, "dbip": int(bool(moved))}, want.fenced))

    def gap(self, begin: float) -> float:
        return float(self.client.gap(begin, time.time()))

    def finish(self) -> None:
        expect(not self.client.lost(), "confirmed rows are lost")
        print(f"{len(self.client.rows)} confirmed rows, none lost", flush=True)

    def primary(self) -> tuple[Machine, str]:
        """The machine and the name of the promoted container."""
        m = self.host("dbip")
        return m, next(name for name in CONTAINERS if self.active(name) == [m.name])

    def processes(self, m: Machine, container: str) -> dict[int, str]:
        """The commands of the processes in a container, by the ids that they have here."""
        first = m.run("podman", "inspect", "--format={{.State.Pid}}", container).strip()
        space, found = m.run("readlink", f"/proc/{first}/ns/pid").strip(), {}
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                if os.readlink(f"/proc/{pid}/ns/pid") == space:
                    found[int(pid)] = m.command(pid).replace("\0", " ")
            except OSError:
                continue
        return found

    def send(self, number: int, word: str = "") -> list[int]:
        """Sends a signal to the processes of the promoted container that have a word in their command."""
        pids = [pid for pid, command in self.processes(*self.primary()).items() if word in command]
        expect(pids, f"no process with {word!r} runs in the container")
        for pid in pids:
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                continue
        return pids

    def await_start(self, resource: str, since: float) -> None:
        self.until(f"the start of {resource}", lambda: any(t > since and r[1:] == [resource, "start", "0"] for t, *r in self.records()))

    def clean_up(self) -> None:
        self.settle()
        expect(self.verdict().get("failures"), "no failure is shown")
        self.crm("-w", "resource", "cleanup", "db")
        expect(not self.verdict().get("failures"), "the cleanup of the bundle has left a failure")


def once(container: str) -> dict[str, int]:
    return {container: 1, "redis": 1}


def inside(d: Database) -> Outcome:
    """What a container gets, and what it may do."""
    m, container = d.primary()
    node = container.replace("-podman", "")

    def run(command: str, *options: str) -> str:
        return m.run("podman", "exec", *options, container, "sh", "-c", f"PATH=/quorate/bin:$PATH; {command} 2>&1; echo rc=$?")

    expect(d.verdict()["health"] == "healthy", f"the verdict is {d.verdict()}")
    says(run("crm_node -n"), f"{node}\nrc=0")
    says(run("crm_mon -1"), "db [localhost/redis:1]", "rc=0")
    says(run("crm audit show"), "promote", "rc=0")
    m.run("sh", "-c", f"grep -rq promote /var/lib/quorate/containers/{node}")
    says(d.crm("configure", "show"), f"redis_REPL_INFO={m.name}")
    m.run("crm_attribute", "-N", m.name, "-l", "reboot", "-n", "master-redis")
    other = d.lab.any(but=m.name).name
    for change in (f"-N {other} -l reboot -n redis-seen", f"-N {other} -l forever -n redis-seen"):
        says(run(f"crm_attribute {change} -v 1 && crm_attribute {change} -D"), "rc=0")
    for change in ("-n stonith-enabled -v false", f"-N {m.name} -n standby -v on", f"-N {other} -l reboot -n pingd -v 1"):
        says(run(f"crm_attribute {change}"), "rc=4")
    says(run("ls /quorate/host/connection", "--user=redis"), "Permission denied")
    expect(":3124 " not in m.run("ss", "-ltn"), "something listens on the control port")
    return Outcome()


def standby(d: Database) -> Outcome:
    m, container = d.primary()
    d.crm("-w", "node", "standby", m.name)
    expect(not d.running(container), "the container still runs")
    d.crm("node", "online", m.name)
    return Outcome(once(container))


def crash(d: Database) -> Outcome:
    """The node process of the host is killed."""
    os.kill(d.primary()[0].processes("quorated node")[0], signal.SIGKILL)
    time.sleep(3)
    return Outcome()


def daemon_killed(d: Database) -> Outcome:
    """Both processes of the host's daemon are killed."""
    for pid in d.primary()[0].processes("quorated"):
        os.kill(pid, signal.SIGKILL)
    time.sleep(3)
    return Outcome()


def daemon_restart(d: Database) -> Outcome:
    m, container = d.primary()
    m.restart_daemon()
    return Outcome(once(container))


def upgrade(d: Database) -> Outcome:
    """In maintenance the programs are replaced and the daemons restarted, that of the primary with a pause."""
    d.crm("-w", "configure", "property", "maintenance-mode=true")
    for m in d.lab.nodes.values():
        m.run("sh", "-ec", "cd /usr/libexec/quorate; for f in crm quorated; do cp $f new; mv new $f; done")
        if m is d.primary()[0]:
            m.run("crm", "cluster", "stop")
            time.sleep(20)  # longer than a tool waits for a connection
            m.tell("start")
        else:
            m.restart_daemon()
        d.rest()
    d.crm("-w", "configure", "property", "maintenance-mode=false")
    time.sleep(4)  # for a monitor
    expect(not d.verdict().get("failures"), f"the verdict is {d.verdict()}")
    return Outcome()


def host_in_maintenance(d: Database) -> Outcome:
    """The host of the primary stops in maintenance, and all that is known is probed again. No other instance is promoted."""
    since, (m, _) = time.time(), d.primary()
    other = d.lab.any(but=m.name)
    d.crm("-w", "node", "maintenance", m.name)
    m.run("crm", "cluster", "stop")
    for _ in range(2):
        time.sleep(5)
        plan = other.run("crm_simulate", "--live-check", "--run")
        expect("Promote " not in plan, plan)
        other.run("crm", "resource", "refresh")
    m.tell("start")
    d.rest()
    d.crm("-w", "node", "ready", m.name)
    changes = [r for r in d.records() if r[0] > since and r[3] in ("promote", "demote")]
    expect(not changes, f"roles were changed: {changes}")
    return Outcome()


def node_process_killed(d: Database) -> Outcome:
    """The daemon in the container starts its node process again."""
    d.send(signal.SIGKILL, "pacemaker-remoted node")
    time.sleep(3)
    return Outcome()


def database_dies(d: Database) -> Outcome:
    since = time.time()
    d.send(signal.SIGKILL, "redis-server")
    d.await_start("redis", since)
    d.clean_up()
    return Outcome({"redis": 1})


def container_fault(d: Database, container: str, pids: list[int], since: float) -> Outcome:
    d.await_start(container, since)
    expect(not any(os.path.exists(f"/proc/{pid}") for pid in pids), "processes of the former container are left")
    d.clean_up()
    return Outcome(once(container))


def kill(d: Database) -> Outcome:
    """The first process of the container is killed, which is its daemon."""
    since, (_, container) = time.time(), d.primary()
    return container_fault(d, container, d.send(signal.SIGKILL, "pacemaker-remoted"), since)


def freeze(d: Database) -> Outcome:
    since, (_, container) = time.time(), d.primary()
    return container_fault(d, container, d.send(signal.SIGSTOP), since)


def pause(d: Database) -> Outcome:
    """The agent of podman takes a paused container for stopped, and leaves it there."""
    since, (m, container) = time.time(), d.primary()
    pids = list(d.processes(m, container))
    m.run("podman", "pause", container)
    return container_fault(d, container, pids, since)


def stopped_by_hand(d: Database) -> Outcome:
    since, (m, container) = time.time(), d.primary()
    pids = list(d.processes(m, container))
    m.run("podman", "stop", container)
    return container_fault(d, container, pids, since)


def lose(d: Database, m: Machine) -> None:
    d.lab.recovered = lambda _: d.active("dbip") not in ([], [m.name])
    d.until("the failover", lambda: d.lab.recovered(m.name))


def power_off(d: Database) -> Outcome:
    m, container = d.primary()
    d.lab.recovered = lambda _: False
    m.off()
    lose(d, m)
    return Outcome(once(container), [m.name])


def cable(d: Database) -> Outcome:
    m, container = d.primary()
    d.lab.recovered = lambda _: False
    m.cable(False)
    lose(d, m)
    return Outcome(once(container), [m.name])


def no_quorum(d: Database) -> Outcome:
    """The power switch is slow, so the host that is cut off stops its container first. The agent demotes the database, and tells it to stop.
    That waits 10 s for the replicas, which is as long as podman waits for the container."""
    since, (m, container) = time.time(), d.primary()
    name = m.name
    d.lab.fence_seconds = 25
    outcome = cable(d)
    d.lab.fence_seconds = 0
    steps = [r[1:] for t, *r in scenario.Scenario.records(d) if t > since and r[0] == name]
    want = [["redis", "demote", "0"], ["redis", "stop", "begins"], [container, "stop", "0"], ["-", "power", "off"]]
    expect([step for step in steps if step in want] == want, f"on {name} there were {steps}")
    return outcome


def extra(d: Database, podman: str, rest: str = "network control-port=3125", primitive: str = "ocf:heartbeat:Dummy") -> None:
    d.lab.configure(f"primitive app {primitive} op monitor interval=5s\nbundle box podman {podman} {rest} primitive app\n")
    d.rest()


def mappings(folders: dict[str, str]) -> str:
    return " ".join(f"storage-mapping source-dir={source} target-dir={target}" for source, target in folders.items())


def app_runs(d: Database) -> bool:
    return "resource app is running on: box-0" in d.lab.any().run("crm_resource", "--locate", "-r", "app", check=False)


def remove_extra(d: Database) -> None:
    d.crm("-w", "resource", "stop", "box")
    d.crm("configure", "delete", "box", "app")
    d.rest()
    expect("box" not in d.crm("status", "full"), "the status still has the bundle")


def fails_clearly(d: Database, since: float, reason: str, most: int) -> None:
    """The cluster has come to rest after few attempts, and says why the service is down."""
    starts = [r for r in d.records() if r[0] > since and r[2:] == ("box-podman-0", "start", "begins")]
    expect(0 < len(starts) <= most, f"the container was started {len(starts)} times")
    expect(d.verdict()["health"] == "critical", f"the verdict is {d.verdict()}")
    says(d.crm("status"), reason)


def missing_image(d: Database) -> Outcome:
    """The registry is the machine's own loopback, where nothing listens."""
    since = time.time()
    extra(d, "image=localhost/late:1 network=host")
    fails_clearly(d, since, "failed to pull image localhost/late:1", len(NODES))
    for m in d.lab.nodes.values():
        m.run("podman", "tag", IMAGE, "localhost/late:1")
    d.crm("-w", "resource", "cleanup", "box")
    d.until("the service", lambda: app_runs(d))
    remove_extra(d)
    return Outcome()


def missing_agent(d: Database) -> Outcome:
    """An image lacks the agent or its library, and then gets the agents of its host."""
    for hidden, reason in (("resource.d", "agent ocf:heartbeat:Dummy: not installed"), ("lib", "ocf-shellfuncs, which agent")):
        since = time.time()
        extra(d, f"image={IMAGE} network=host options=--tmpfs=/usr/lib/ocf/{hidden}:notmpcopyup,mode=755")
        fails_clearly(d, since, reason, 1)
    extra(d, f"image={IMAGE} network=host options=--tmpfs=/usr/lib/ocf/lib:notmpcopyup,mode=755",
          "network control-port=3125 storage storage-mapping source-dir=/usr/lib/ocf/lib/heartbeat target-dir=/usr/lib/ocf/lib/heartbeat options=ro")
    d.until("the service", lambda: app_runs(d))
    remove_extra(d)
    return Outcome()


def no_daemon(d: Database) -> Outcome:
    """The command of a container never starts the daemon."""
    since = time.time()
    extra(d, f'image={IMAGE} network=host run-command="/bin/sleep 9999" options=--stop-signal=KILL')
    fails_clearly(d, since, "pacemaker-remoted does not run in it", len(NODES))
    remove_extra(d)
    return Outcome()


def addresses(d: Database) -> Outcome:
    """Two replicas that may share a node, with addresses, a read-only image and a stored secret."""
    d.lab.any().run("crm", "secret", "set", "place", input="/run/hidden-name")
    extra(d, f"image={IMAGE} replicas=2 replicas-per-host=2 options=--read-only", "network ip-range-start=10.77.0.111 host-netmask=24",
          "ocf:heartbeat:Dummy params state=ref:store:place")
    for number in range(2):
        container = f"box-podman-{number}"
        d.host(container).run("podman", "exec", container, "test", "-e", "/run/hidden-name")
    remove_extra(d)
    return Outcome()


def deleted(d: Database) -> Outcome:
    """A bundle is deleted while it runs. Its container waits for the service in it, which is slow to stop."""
    with open(f"{d.lab.dir}/common/agents/Slow", "w") as f:
        f.write('#!/bin/sh\n[ "$1" != stop ] || { sleep 5; echo >/lab/stopped; }\nexec /usr/lib/ocf/resource.d/heartbeat/Dummy "$@"\n')
        os.fchmod(f.fileno(), 0o755)
    maps = {"/lab": "/lab", "/lab/agents": "/usr/lib/ocf/resource.d/own"}
    extra(d, f"image={IMAGE} network=host", f"network control-port=3125 storage {mappings(maps)}", "ocf:own:Slow")
    d.until("the service", lambda: app_runs(d))
    since = time.time()
    d.lab.any().run("cibadmin", "--delete", "--xml-text", '<bundle id="box"/>')
    d.rest()
    stops = [t for t, *r in d.records() if t > since and r[1:] == ["box-podman-0", "stop", "begins"]]
    expect(stops and stops[0] > os.path.getmtime(f"{d.lab.dir}/common/stopped"), "the container was stopped before its service")
    expect("box" not in d.crm("status", "full"), "the status still has the bundle")
    return Outcome()


def start_script(d: Database) -> Outcome:
    """As OpenStack's bundles: a script starts the daemon by its former name, and the container has /run of its host."""
    with open(f"{d.lab.dir}/common/start", "w") as f:
        f.write("exec env -i FOLDER=/tmp /usr/sbin/pacemaker_remoted\n")
    with open(f"{d.lab.dir}/common/agents/Variables", "w") as f:
        f.write('#!/bin/sh\nOCF_RESKEY_state=${FOLDER:?}/state exec /usr/lib/ocf/resource.d/heartbeat/Dummy "$@"\n')
        os.fchmod(f.fileno(), 0o755)
    maps = {"/run": "/run", "/lab/start": "/start", "/lab/agents": "/usr/lib/ocf/resource.d/own"}
    extra(d, f'image={IMAGE} network=host run-command="/bin/bash /start" options=--user=root',
          f"network control-port=3125 storage {mappings(maps)}", "ocf:own:Variables")
    m = d.host("box-podman-0")
    m.run("podman", "exec", "box-podman-0", "test", "-e", "/tmp/state")
    says(m.run("crm_node", "-n"), m.name)
    remove_extra(d)
    return Outcome()


CASES = {case.__name__.replace("_", "-"): case for case in (
    inside, standby, crash, daemon_killed, daemon_restart, upgrade, host_in_maintenance, node_process_killed, database_dies, kill, freeze, pause,
    stopped_by_hand, power_off, cable, no_quorum, missing_image, missing_agent, no_daemon, addresses, deleted, start_script)}

if __name__ == "__main__":
    sys.exit(scenario.main(__doc__, Database, CASES, lambda: bundles.install(PACKAGES)))
