#!/usr/bin/env python3
"""Follows the tour and the guides as a reader would, and fails where a command does.

manual.py [--verbose] [PAGE ...]      needs root and "make build"; without a page: all but libvirt

A block fenced as "sh" is run, on the nodes that its first line names. Each line of a "text" block right behind it must be
part of what it printed. The machines have the packages and no systemd, so lines with apt
and systemctl are left out, and the lab's power switch stands in for IPMI. Of guides that need DRBD, LVM or libvirt, only
the crm commands are run, on a file. "libvirt" follows the virtual machine guide with a real guest, and fetches packages for that.
"metrics" starts the shipped unit on a machine that has systemd.
"""
import argparse
import concurrent.futures
import dataclasses
import functools
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable

import examples
import hypervisor
from machines import HERE, Lab, Machine

TOP = os.path.dirname(os.path.dirname(HERE))

# Seconds for one block. Blocks wait for the cluster in loops, so this only ends one that would never finish.
TIMEOUT = 240

NAMES = {"alpha": "n1", "beta": "n2", "gamma": "n3"}

# What the packages of the guides leave in /var and /run, which are empty on the lab's machines, and a sendmail.
PACKAGES = """#!/bin/sh -e
mkdir -p /var/log/nginx /var/lib/nginx /var/www/html
install -d -o postgres -g postgres /var/lib/postgresql /var/log/postgresql /run/postgresql
install -D -t /usr/share/quorate/alerts /lab/alerts/*
rm -f /usr/sbin/sendmail
printf '#!/bin/sh\\ncat >/dev/null\\n' >/usr/sbin/sendmail
chmod 755 /usr/sbin/sendmail
"""


@dataclasses.dataclass
class Block:
    place: str
    commands: str
    expected: list[str]

    def check(self, result: subprocess.CompletedProcess[str]) -> None:
        if "--verbose" in sys.argv:
            print(f"--- {self.place}\n{result.stdout}", flush=True)
        if result.returncode:
            raise RuntimeError(f"{self.place} ended with {result.returncode}:\n{result.stdout}")
        for line in self.expected:
            if line != "..." and " ".join(line.split()) not in " ".join(result.stdout.split()):
                raise RuntimeError(f"{self.place} did not print {line!r}:\n{result.stdout}")


def blocks(page: str, adapt: Callable[[str], str] = str) -> list[Block]:
    with open(f"{TOP}/docs/{page}.md") as f:
        text = f.read()
    found = []
    for m in re.finditer(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", text, re.M | re.S):
        line = text.count("\n", 0, m.start()) + 1
        found.append(Block(f"docs/{page}.md:{line}", adapt(m[1]), adapt(m[2] or "").splitlines()))
    if not found:
        raise RuntimeError(f"docs/{page}.md has no commands")
    return found


def shell(script: str, *before: str, cwd: str = "/", env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """Runs a script until its first failure. The output goes through a file, since daemons would keep a pipe open."""
    with tempfile.TemporaryFile("w+") as out:
        argv = ["timeout", "-s", "KILL", str(TIMEOUT), *before, "bash", "-ec", script]
        code = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=out, stderr=out, cwd=cwd, env=env, check=False).returncode
        out.seek(0)
        return subprocess.CompletedProcess(argv, code, out.read())


def unprivileged(folder: str, block: Block) -> None:
    """Runs a block as a user with umask 002, whose group is shared with others, and with a /tmp of its own."""
    os.mkdir(f"{folder}/tmp")
    subprocess.run(["sh", "-ec", f"""cd {folder}; chown -R daemon:users .; chmod -R g+w .
chown root:root tmp; chmod 1777 tmp; mount --bind tmp /tmp; ip link set lo up"""], check=True)
    user = ("setpriv", "--reuid=daemon", "--regid=users", "--clear-groups")
    block.check(shell("umask 002\n" + block.commands, *user, cwd=folder, env={"PATH": "/usr/bin:/bin", "HOME": folder}))


def tour(folder: str) -> None:
    shutil.copytree(f"{TOP}/examples", f"{folder}/examples")
    copy_programs(folder)
    parts = blocks("tour", lambda text: text.replace("make build\n", ""))
    unprivileged(folder, Block("docs/tour.md", "".join(b.commands for b in parts), [e for b in parts for e in b.expected]))


def demo(folder: str) -> None:
    """The demo as after "go install": the programs, and no checkout."""
    copy_programs(folder)
    unprivileged(folder, Block("quorate-lab demo", "bin/quorate-lab demo", ["from kill to answer"]))


def copy_programs(folder: str) -> None:
    os.mkdir(f"{folder}/bin")
    for program in ("crm", "quorated", "quorate-lab"):
        shutil.copy(f"{TOP}/bin/{program}", f"{folder}/bin")


def for_lab(lab: Lab, text: str) -> str:
    text = re.sub(r"^(apt|systemctl) .*\n| --link backup=\S+", "", text, flags=re.M)
    text = re.sub(r"fence_ipmilan[\s\\]+params .*?password=\S+", "fence_lab params socket=/lab/power", text)
    text = lab.fill(examples.for_lab(text))
    return re.sub(rf"\b({'|'.join(NAMES)})\b", lambda m: NAMES[m[1]], text)


def nodes_of(lab: Lab, block: Block) -> list[Machine]:
    where = block.commands.partition("\n")[0]
    if where == "# On all nodes":
        return list(lab.nodes.values())
    if where == "# On any node":
        return [lab.any()]
    if not where.startswith("# On "):
        raise RuntimeError(f"{block.place} does not say where it is run")
    return [lab.nodes[n] for n in where.removeprefix("# On ").split(" and ")]


def await_node(lab: Lab, m: Machine, member: bool) -> None:
    """Waits as a reader would until a machine has booted, and a member has rejoined."""
    lab.patient(lambda: m.run("crm", "cluster", "status"), TIMEOUT)
    if member:
        lab.patient(lambda: bool(re.search(rf"Online: \[.* {m.name} ", m.run("crm", "status"))), TIMEOUT)


def on_machines(size: int, pages: list[str], folder: str, guest: bool = False) -> None:
    lab = Lab(folder, f"{TOP}/bin", "", size, 0)
    try:
        shutil.copytree(f"{TOP}/examples/alerts", f"{folder}/common/alerts")
        for name in lab.nodes:
            shutil.copy(f"{TOP}/bin/quorate-web", f"{folder}/disks/{name}/usr/libexec/quorate")
        with open(f"{folder}/common/prepare", "w") as f:
            f.write(PACKAGES)
        os.chmod(f"{folder}/common/prepare", 0o755)
        if guest:
            hypervisor.equip(lab)
        for m in lab.nodes.values():
            m.on()
        if guest:
            hypervisor.start_guest(lab)
        members, token = set(), ""
        for block in (b for page in pages for b in blocks(page, functools.partial(for_lab, lab))):
            for m in nodes_of(lab, block):
                await_node(lab, m, m.name in members)
                enter = ("nsenter", "-t", str(m.pid), "-n", "-m", "-p", "-u", "-i", "-r", "-w", "--")
                env = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/root", "LC_ALL": "C.UTF-8"}
                result = shell("cd\n" + block.commands.replace("TOKEN", token), *enter, env=env)
                block.check(result)
                if "token create" in block.commands:
                    token = max(result.stdout.split(), key=len)
                if re.search(r"cluster (init|join)", block.commands):
                    members.add(m.name)
        if guest:
            hypervisor.check(lab)
    finally:
        lab.close()


def metrics_unit(folder: str) -> None:
    """The unit serves the verdict and nothing of the console, without root."""
    lab = Lab(folder, f"{TOP}/bin", "", 1, 0)
    lab.systemd = True
    try:
        os.mkdir(f"{folder}/common/units")
        for unit in ("quorated", "quorate-metrics"):
            shutil.copy(f"{TOP}/cmd/packaging/{unit}.service", f"{folder}/common/units")
        shutil.copy(f"{TOP}/bin/quorate-web", f"{folder}/disks/n1/usr/libexec/quorate")
        with open(f"{folder}/common/prepare", "w") as f:
            f.write("#!/bin/sh -e\ngroupadd --system --force quorate-read\nln -sf pts/ptmx /dev/ptmx\n")  # PrivateDevices copies it
        os.chmod(f"{folder}/common/prepare", 0o755)
        lab.form()
        m = lab.any()
        log = "[Service]\\nStandardOutput=append:/var/log/metrics.log\\nStandardError=inherit\\n"  # there is no journal
        m.run("sh", "-ec", f"cd /etc/systemd/system; mkdir quorate-metrics.service.d; printf '{log}' >quorate-metrics.service.d/log.conf")
        m.run("systemctl", "enable", "--now", "quorate-metrics")

        def get(path: str) -> str:
            return m.run("python3", "-c", f"from http.client import *; c = HTTPConnection('127.0.0.1:7631'); c.request('GET', '{path}'); "
                         "r = c.getresponse(); print(r.status, r.read().decode())")
        try:
            lab.patient(lambda: 'quorate_health{state="healthy"} 1' in get("/metrics"), TIMEOUT, 0.5)
        finally:
            print(m.run("sh", "-c", "systemctl status quorate-metrics; cat /var/log/metrics.log", check=False))
        if not (page := get("/")).startswith("404 "):
            raise RuntimeError(f"the unit serves more than metrics: {page}")
        pid = m.run("systemctl", "show", "--value", "--property=MainPID", "quorate-metrics").strip()
        if int(m.run("ps", "-o", "uid=", pid)) == 0:
            raise RuntimeError("the unit runs as root")
    finally:
        lab.close()


def on_file(page: str, folder: str) -> None:
    """Runs the commands that change the configuration. Agents that this computer lacks cannot be checked."""
    env = {"PATH": f"{TOP}/bin:/usr/sbin:/usr/bin", "HOME": folder, "CIB_file": f"{folder}/cib.xml"}
    start = "cibadmin --empty >cib.xml; crm configure node alpha; crm configure node beta; crm configure property fencing-enabled=false"
    Block(page, start, []).check(shell(start, cwd=folder, env=env))
    wanted = r"^(?:cat > \w+\.crm|crm configure) <<'END'\n.*?^END\n|^crm (?:-w )?(?:configure|resource (?!restart)|node (?!fence)|status)[^\n]*\n"
    for block in blocks(page):
        script = "".join(re.findall(wanted, block.commands, re.M | re.S)).replace("crm -w ", "crm ")
        if re.sub(r"(?m)^#.*\n", "", re.sub(wanted, "", block.commands, flags=re.M | re.S)).strip():
            block.expected = []  # The output depends on commands that need machines.
        agents = re.findall(r"ocf:(\w+):([\w-]+)", script)
        if "systemd:" in script or not all(os.path.exists(f"/usr/lib/ocf/resource.d/{p}/{kind}") for p, kind in agents):
            script = script.replace("crm configure", "crm -F configure")
        block.check(shell(script, cwd=folder, env=env))
    Block(page, "", ["primitive"]).check(shell("crm configure show", env=env))


FIRST = "operating/README"

TRIALS: dict[str, Callable[[str], None]] = {
    "postgresql": functools.partial(on_machines, 3, [FIRST, "guides/postgresql"]),
    # The short guides share one cluster.
    "web-server": functools.partial(on_machines, 3, [FIRST, "guides/constraints", "guides/monitoring", "guides/web-server"]),
    "two-nodes": functools.partial(on_machines, 2, ["guides/two-nodes"]),
    "libvirt": functools.partial(on_machines, 3, [FIRST, "guides/virtual-machine"], guest=True),
    "metrics": metrics_unit,
    "tour": tour,
    "demo": demo,
    **{name: functools.partial(on_file, f"guides/{name}") for name in ("nfs-drbd", "lvm", "virtual-machine")},
}


def isolated(name: str, verbose: bool) -> bool:
    """Runs a trial in namespaces of its own, so that all it starts ends with it."""
    folder = tempfile.mkdtemp(prefix=f"quorate-manual-{name}-", dir="/var/tmp")
    os.chmod(folder, 0o755)
    if name == "libvirt":
        hypervisor.fetch(folder)
    spaces = ["setpriv", "--pdeathsig", "KILL", "unshare", "-n", "-m", "-p", "--fork", "--kill-child", "--mount-proc"]
    argv = [*spaces, sys.executable, os.path.abspath(__file__), "--inside", folder, *(["--verbose"] if verbose else []), name]
    result = subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(f"{result.stdout}{name}: {f'FAILED, kept in {folder}' if result.returncode else 'ok'}", flush=True)
    if not result.returncode:
        shutil.rmtree(folder)
    return not result.returncode


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--verbose", action="store_true", help="show what each block prints")
    p.add_argument("--inside", help=argparse.SUPPRESS)
    p.add_argument("pages", nargs="*", metavar="PAGE", help=", ".join(TRIALS))
    a = p.parse_args()
    if unknown := set(a.pages) - set(TRIALS):
        p.error(f"no page {', '.join(sorted(unknown))}")
    if os.getuid():
        p.error("it needs root")
    if a.inside:
        TRIALS[a.pages[0]](a.inside)
        return 0
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        passed = list(pool.map(functools.partial(isolated, verbose=a.verbose), a.pages or [t for t in TRIALS if t != "libvirt"]))
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
