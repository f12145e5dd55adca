"""A Pacemaker cluster on the machines of the lab, and what an administrator does with it."""
import hashlib
import json
import os
import re
import subprocess
from collections.abc import Callable

import judge
from machines import CRM, HERE, IDS, TOP, Failure, Lab, run, until


def expect(condition: object, text: str) -> None:
    if not condition:
        raise Failure(text)


class Cluster:
    def __init__(self, lab: Lab, services: bool) -> None:
        """Boots Pacemaker with cluster.crm, or without services with its fencing and options alone."""
        self.lab, self.n = lab, lab.machines
        self.gaps: dict[str, list[float]] = {"run": [], "back": []}
        text = (HERE / "cluster.crm").read_text()
        if not services:
            text = "".join(re.findall(r"^(?:primitive power|rsc_defaults|op_defaults|property) .*\n", text, re.M))
        if "n3" not in lab.names:
            text = text.replace(" n3: power", "").replace(" n3", "")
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

    def as_xml(self, statements: str) -> str:
        file = self.lab.folder / "cib.xml"
        file.write_text('<cib validate-with="pacemaker-3.7" admin_epoch="2" epoch="500" num_updates="0"><configuration/><status/></cib>')
        env = {**os.environ, "CIB_file": str(file)}
        run(TOP / "bin/crm", "--force", "configure", "load", "update", "-", stdin=statements, env=env)
        return run(TOP / "bin/crm", "export", "xml", "--for", "2.1", env=env)

    def events(self) -> list[judge.Event]:
        return judge.parse((self.lab.shared / "trace").read_text())

    def manager(self, node: str = "n1") -> str:
        return json.loads(self.n[node].sh(f"{CRM} migrate status --output json"))["manager"]

    def settle(self) -> None:
        """Waits until every service runs, and its manager has nothing left to do."""
        def complete() -> bool:
            p = judge.Places(self.events())
            return all(len(p.active[r]) == (len(self.n) if r in judge.CLONES else 1) and (r not in judge.PROMOTABLE or p.promoted[r])
                       for r in self.resources)

        def idle() -> bool:
            quorate = self.manager() == "Quorate"
            self.n["n1"].sh(f"{CRM} wait --timeout 20s" if quorate else "crm_resource --wait --timeout 20s")
            return complete()

        until("all services", complete)
        until("the manager to be idle", idle)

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
        script = f"echo $$ >/run/migrate.pid; exec {CRM} migrate {command}"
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
        if measure:
            gap = re.search(r"unprotected for ([\d.]+) s", output)
            expect(gap, f"it does not say how long the cluster was unprotected:\n{output}")
            self.gaps[command].append(float(gap[1] if gap else 0))
        return output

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
            for program in ("pacemakerd", "corosync") if manager == "Quorate" else ("quorated",):
                expect(program not in left, f"{program} still runs on {m.name}")

    def judge(self, since: int, victim: str | None = None) -> None:
        faults = judge.judge(self.events(), since, victim)
        expect(not faults, "\n".join(faults))
