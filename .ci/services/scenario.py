"""What the trials of bundles and of two sites share: a guide sets the machines up, and cases follow, judged by the ledger."""
import argparse
import collections
import dataclasses
import os
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Iterable, Mapping
from typing import TypeVar

import judge
import kinds
import manual
from machines import Lab, Machine

# Seconds until something is taken for stuck.
PATIENCE = 120


@dataclasses.dataclass
class Outcome:
    """All that a case may cause: the machines that are fenced, and how often each watched resource is started."""
    starts: Mapping[str, int] = dataclasses.field(default_factory=dict)
    fenced: Iterable[str] = ()


def expect(condition: object, text: str) -> None:
    if not condition:
        raise RuntimeError(text)


def says(output: str, *parts: str) -> None:
    for part in parts:
        expect(part in output, f"{part!r} is missing in:\n{output}")


class Scenario:
    size = 3
    # The judge's view of the resources. Those that are exclusive are also watched for needless starts.
    service: kinds.Service
    # Further resources whose starts are counted.
    counted: tuple[str, ...] = ()
    # Shell text for each boot of a machine.
    prepare = ""

    def __init__(self, folder: str) -> None:
        self.lab = Lab(folder, f"{manual.TOP}/bin", "", self.size, 0)
        for name in self.lab.nodes:
            shutil.copy(f"{manual.TOP}/bin/quorate-web", f"{folder}/disks/{name}/usr/libexec/quorate")
        with open(f"{folder}/common/prepare", "w") as f:
            f.write(f"#!/bin/sh -e\n{self.prepare}\n")
        os.chmod(f"{folder}/common/prepare", 0o755)

    def set_up(self) -> None:
        raise NotImplementedError

    def settle(self) -> None:
        """Waits until all machines are up, and the service answers."""
        raise NotImplementedError

    def gap(self, begin: float) -> float:
        """The longest time without an answer since a moment."""
        raise NotImplementedError

    def finish(self) -> None:
        """Checks what can be checked only at the end."""

    def follow(self, page: str, adapt: Callable[[str], str], where: Callable[[manual.Block], list[Machine]]) -> None:
        env = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/root", "LC_ALL": "C.UTF-8"}
        token = ""
        for block in manual.blocks(page, adapt):
            for m in where(block):
                enter = ("nsenter", "-t", str(m.pid), "-n", "-m", "-p", "-u", "-i", "-r", "-w", "--")
                result = manual.shell("cd\n" + block.commands.replace("TOKEN", token), *enter, env=env)
                block.check(result)
                if "token create" in block.commands:
                    token = max(result.stdout.split(), key=len)

    def records(self) -> list[tuple[float, str, str, str, str]]:
        return judge.read(f"{self.lab.dir}/common/ledger")

    def active(self, resource: str) -> list[str]:
        """The machines on which a resource is up, as far as its agent has said."""
        state = judge.State()
        for _, node, name, what, how in self.records():
            if name == resource:
                state.take(node, name, what, how)
            elif (what, how) == ("power", "off"):
                state.power(node)
        return sorted(state.active.get(resource, ()))

    def host(self, resource: str) -> Machine:
        nodes = self.active(resource)
        expect(len(nodes) == 1, f"{resource} is up on {nodes}")
        return self.lab.nodes[nodes[0]]

    def until(self, what: str, done: Callable[[], object]) -> None:
        try:
            self.lab.patient(lambda: bool(done()), PATIENCE, 0.5)
        except RuntimeError as e:
            raise RuntimeError(f"{what}: {e}") from None

    def at_rest(self, members: list[Machine]) -> None:
        """Waits until the machines of one cluster are all members, and it has nothing left to do."""
        self.until("all nodes", lambda: all(len(m.run("crm_node", "-p", timeout=10).split()) == len(members) for m in members))
        self.until("rest", lambda: members[0].run("crm", "wait", "--timeout", "60s") is not None)

    def judge(self, begin: float, want: Outcome) -> None:
        records = self.records()
        found = judge.judge(records, self.service, [])
        expect(not found, "\n".join(f"{kind}: {text}" for kind, text in found))
        recent = [r for r in records if r[0] >= begin]
        fenced = sorted(node for _, node, _, what, _ in recent if what == "fence")
        expect(fenced == sorted(want.fenced), f"fenced were {fenced}, and should be {sorted(want.fenced)}")
        starts = collections.Counter(name for _, _, name, what, how in recent
                                     if (what, how) == ("start", "begins") and name in (*self.service.exclusive, *self.counted))
        expect(starts == collections.Counter(want.starts), f"the starts were {dict(starts)}, and should be {want.starts}")


S = TypeVar("S", bound=Scenario)


def play(make: Callable[[str], S], cases: Mapping[str, Callable[[S], Outcome]], keep: bool) -> bool:
    """Runs cases one after the other on the same machines, up to the first that fails."""
    folder = tempfile.mkdtemp(prefix="quorate-scenario-", dir="/var/tmp")
    os.chmod(folder, 0o755)
    s, name, begin = make(folder), "guide", time.time()
    try:
        s.set_up()
        s.settle()
        print(f"ok   {name:<18}{time.time() - begin:4.0f} s", flush=True)
        for name, case in cases.items():
            begin = time.time()
            want = case(s)
            s.settle()
            s.judge(begin, want)
            print(f"ok   {name:<18}{time.time() - begin:4.0f} s, longest gap {s.gap(begin):.1f} s", flush=True)
        name = "end"
        s.finish()
    except (RuntimeError, OSError, LookupError, subprocess.SubprocessError):
        print(f"FAIL {name}: {traceback.format_exc()}kept in {folder}", flush=True)
        for m in s.lab.nodes.values():
            if m.outer:
                with open(f"{folder}/{m.name}.status", "w") as f:
                    f.write(m.run("crm", "status", "full", check=False))
        return False
    finally:
        s.lab.close()
    if keep:
        print(f"kept in {folder}")
    else:
        shutil.rmtree(folder)
    return True


def main(doc: str, make: Callable[[str], S], cases: Mapping[str, Callable[[S], Outcome]],
         launcher: Callable[[], list[str]]) -> int:
    """launcher installs what the machines need, and returns the command, if any, under which the lab has to run."""
    p = argparse.ArgumentParser(description=doc)
    p.add_argument("--keep", action="store_true", help="keep disks and logs")
    p.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    p.add_argument("cases", nargs="*", metavar="CASE", help=", ".join(cases))
    a = p.parse_args()
    if unknown := set(a.cases) - set(cases):
        p.error(f"no case {', '.join(sorted(unknown))}")
    if os.getuid():
        p.error("it needs root")
    if a.inside:
        return 0 if play(make, {name: cases[name] for name in a.cases or cases}, a.keep) else 1
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    script = os.path.relpath(sys.argv[0], manual.TOP)
    os.chdir(manual.TOP)
    argv = [*launcher(), "setpriv", "--pdeathsig", "KILL", "unshare", "-n", "-m", "-p", "--fork", "--kill-child", "--mount-proc",
            "python3", "-B", script, "--inside", *sys.argv[1:]]
    os.execvp(argv[0], argv)
