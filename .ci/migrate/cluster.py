"""A Pacemaker cluster on the machines of the lab, and what an administrator does with it."""
import hashlib
import json
import os
import re
import subprocess
import time
from collections.abc import Callable

import judge
from machines import CRM, HERE, IDS, TOP, WATCHDOG_SECONDS, Failure, Lab, run, until

GOALS = {"run": "Quorate", "back": "Pacemaker"}


def expect(condition: object, text: str) -> None:
    if not condition:
        raise Failure(text)


class Cluster:
    def __init__(self, lab: Lab) -> None:
        """Boots Pacemaker with cluster.crm, or for PostgreSQL with its fencing and options alone."""
        self.lab, self.n = lab, lab.machines
        self.gaps: dict[str, list[float]] = {"run": [], "back": []}
        self.reached = "back"  # the last goal
        self.trace: list[judge.Event] = []
        self.read = 0  # bytes of the trace
        text = (HERE / "cluster.crm").read_text()
        if lab.setup.postgresql:
            text = "".join(re.findall(r"^(?:primitive power|rsc_defaults|op_defaults|property) .*\n", text, re.M))
        if "n3" not in lab.names:
            text = text.replace(" n3: power", "").replace(" n3", "").replace(" password=", ' pcmk_delay_base="n1:6s" password=')
        if lab.setup.fencing != "power":
            agent = "external/sbd" if lab.root.name == "bookworm" else "fence_sbd params devices=/dev/slots"
            text = re.sub(r"^(?:primitive power|fencing_topology) .*\n", "", text, flags=re.M)
            text += {"disk": f"primitive power stonith:{agent}\n",
                     "watchdog": f"property stonith-watchdog-timeout={2 * WATCHDOG_SECONDS}s\n"}[lab.setup.fencing]
        self.resources = [r for r in re.findall(r"^primitive (\S+)", text, re.M) if r != "power"]
        cib = self.as_xml("".join(f"node {IDS[n]}: {n}\n" for n in lab.names) + text)
        secret = "/var/lib/pacemaker/lrm/secrets/hidden/passwd"
        for m in self.n.values():
            m.write("/var/lib/pacemaker/cib/cib.xml", cib, 0o600)
            owner = (lab.root / "var/lib/pacemaker/cib").stat()
            os.chown(m.disk / "var/lib/pacemaker/cib/cib.xml", owner.st_uid, owner.st_gid)
            m.write(secret, "by-cibsecret\n", 0o600)
            m.write(secret + ".sign", hashlib.md5(b"by-cibsecret").hexdigest() + "\n", 0o600)
            m.power_on()
        until("Pacemaker", lambda: "dc-uuid" in self.n["n1"].sh("timeout 5 cibadmin --query"))
        self.n["n1"].sh("crm_ticket --ticket siteA --grant --force")
        self.fail_at_home()

    def as_xml(self, statements: str) -> str:
        file = self.lab.folder / "cib.xml"
        file.write_text('<cib validate-with="pacemaker-3.7" admin_epoch="2" epoch="500" num_updates="0"><configuration/><status/></cib>')
        env = {**os.environ, "CIB_file": str(file)}
        run(TOP / "bin/crm", "--force", "configure", "load", "update", "-", stdin=statements, env=env)
        return run(TOP / "bin/crm", "export", "xml", "--for", "2.1", env=env)

    def events(self) -> list[judge.Event]:
        with open(self.lab.shared / "trace", "rb") as trace:
            trace.seek(self.read)
            new = trace.read()
        new = new[:new.rfind(b"\n") + 1]
        self.read += len(new)
        self.trace += judge.parse(new.decode())
        return self.trace[:]

    def manager(self, node: str = "n1") -> str:
        return json.loads(self.n[node].sh(f"{CRM} migrate status --output json"))["manager"]

    def settle(self) -> None:
        """Waits until every service runs, and its manager has nothing left to do."""
        def complete() -> bool:
            p = judge.Places(self.events())
            return all(len(p.active[r]) == (len(self.n) if r in judge.CLONES else 1) and (r not in judge.PROMOTABLE or p.promoted[r])
                       for r in self.resources)

        def idle() -> bool:
            self.n["n1"].sh("crm_resource --wait --timeout 20s")  # it reaches the manager in charge
            return complete()

        until("all services", complete)
        until("the manager to be idle", idle)

    def recover(self, victim: str, since: int, fenceable: bool = True) -> None:
        """Waits until a lost node was fenced and has booted. With sbd nothing switches a machine on, and one that has lost
        its watchdog cannot be fenced, so the lab does that when its services run elsewhere, or would have long since."""
        def happened(operation: str) -> bool:
            return any(e.operation == operation and e.node == victim for e in self.events()[since:])

        def elsewhere() -> bool:
            p = judge.Places(self.events())
            return all(p.holders(r) - {victim} for r in self.resources if r != "ping")

        if self.lab.setup.fencing == "power":
            until("the fencing", lambda: happened("fence"))
        else:
            end = time.monotonic() + 5 * WATCHDOG_SECONDS
            until("the services of the lost node", lambda: happened("fence") or elsewhere() or not fenceable and time.monotonic() > end)
            if not happened("fence"):
                self.lab.reboot(victim)
        until("ssh on the fenced node", lambda: self.n["n1"].sh(f"ssh -o ConnectTimeout=2 {victim} echo up"), every=1)
        self.settle()

    def fail_at_home(self) -> None:
        """Lets flaky fail on the node that it prefers, so that only its fail count keeps it away."""
        self.settle()
        if judge.Places(self.events()).active["flaky"] == {"n1"}:
            self.n["n1"].sh("rm /run/Lazy-flaky")
            until("flaky to move", lambda: judge.Places(self.events()).active["flaky"] - {"n1"})
            self.settle()

    def migrate(self, node: str, command: str, on_step: Callable[[str], None] = lambda _: None) -> tuple[int, str]:
        """Runs crm migrate, and returns its exit code and output."""
        self.lab.note(f"lab {node} command {command.split()[0]}")
        limit = " --limit 3m" * (command in GOALS)  # on a busy host the usual one calls handovers off
        script = f"echo $$ >/run/migrate.pid; exec {CRM} migrate {command}{limit}"
        output = ""
        with subprocess.Popen(self.n[node].argv(script), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as p:
            assert p.stdout
            for line in p.stdout:
                output += line
                on_step(line)
        with open(self.lab.folder / "commands.log", "a") as log:
            log.write(f"{node}# crm migrate {command}\n{output}exit code {p.returncode}\n")
        return p.returncode, output

    def must(self, node: str, command: str, measure: bool = False) -> str:
        code, output = self.migrate(node, command)
        expect(code == 0, f"crm migrate {command} on {node}:\n{output}")
        if command in GOALS:
            self.reached = command
        if measure:
            gap = re.search(r"unprotected for ([\d.]+) s", output)
            expect(gap, f"it does not say how long the cluster was unprotected:\n{output}")
            self.gaps[command].append(float(gap[1] if gap else 0))
        return output

    def reach(self, goal: str) -> None:
        """Moves without a fault, unless the last case has ended there."""
        if goal != self.reached:
            since = len(self.events())
            self.must("n1", goal, measure=True)
            self.settle()
            self.judge(since)

    def refused(self, node: str, command: str, cause: str) -> None:
        code, output = self.migrate(node, command)
        expect(code == 1 and cause in output, f"crm migrate {command} should fail with '{cause}':\n{output}")

    def managed_by(self, manager: str) -> None:
        """Waits until the manager monitors on every node, and the other stack is gone."""
        since = len(self.events())
        until(f"monitors of {manager}", lambda: {e.node for e in self.events()[since:] if e.who == manager and e.operation == "monitor"} == set(self.n))
        expect(self.manager() == manager, f"crm migrate status does not name {manager}")
        for m in self.n.values():
            left = m.sh("ps -e -o comm=").split()
            expect(manager == "Quorate" or not m.sh("dpkg-divert --list quorate; find /usr/sbin -lname '*/quorate/tools/*'"),
                   f"Pacemaker's tools on {m.name} are not as they were")
            for program in ("pacemakerd", "corosync", "sbd") if manager == "Quorate" else ("quorated",):
                expect(program not in left, f"{program} still runs on {m.name}")

    def judge(self, since: int, victim: str | None = None) -> None:
        faults = judge.judge(self.events(), since, victim)
        expect(not faults, "\n".join(faults))
