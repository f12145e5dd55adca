#!/usr/bin/env python3
"""The built packages on emulated Debian machines with kernels of their own, through faults; judged from outside.

Needs root, an x86-64 host that does nothing else, and the packages of "make dist". Without a case it runs all but
the cluster pacemaker and four further cases, which docs/guarantees.md names. The cases of the cluster pacemaker build on each other.
"""
import argparse
import fcntl
import os
import shutil
import signal
import subprocess
import sys
import time
import traceback
from dataclasses import dataclass, field
from pathlib import Path

from cases import CLUSTERS, ON_REQUEST, Case
from cluster import Cluster, Setup
from counts import COUNTS, Finding
from machines import Failure, Lab
from moving import PacemakerCluster

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
RELEASE = "f22d065"

# Debian's packages for the host, by a program of each.
TOOLS = {"qemu-system-x86_64": "qemu-system-x86", "qemu-img": "qemu-utils", "debootstrap": "debootstrap", "ip": "iproute2",
         "ssh": "openssh-client", "xz": "xz-utils", "mke2fs": "e2fsprogs"}

NAMES = [f"{setup.name}:{name}" for setup, cases in CLUSTERS.items() for name in cases]


class OutOfTime(Exception):
    """The run has used up its minutes."""


@dataclass
class Result:
    name: str
    found: list[Finding] = field(default_factory=lambda: [("failed", "it did not run to its end")])
    seconds: float = 0
    writes: int = 0
    gap: float = 0
    measured: str = ""

    def line(self) -> str:
        numbers = "".join(f"{sum(kind == counted for kind, _ in self.found):>9}" for counted in COUNTS)
        verdict = "FAILED" if self.found else "passed"
        return f"{self.name:<22}{verdict:<7}{self.seconds:>5.0f}{self.writes:>8}{self.gap:>7.1f}{numbers}  {self.measured}".rstrip()


HEADING = f"{'case':<29}{'s':>5}{'writes':>8}{'gap, s':>7}{'lost':>9}{'holders':>9}{'restarts':>9}{'fencings':>9}"


def named(chosen: set[str]) -> list[str]:
    """Returns the cases that are chosen by their own name or by that of their cluster."""
    return [name for name in NAMES if {name, name.partition(":")[0]} & chosen]


def install_tools() -> None:
    missing = [package for program, package in TOOLS.items() if not shutil.which(program)]
    if missing:
        print("installs:", *missing, flush=True)
        apt = ["env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-o", "DPkg::Lock::Timeout=600", "-qq"]
        subprocess.run([*apt, "update"], check=True)
        subprocess.run([*apt, "install", "-y", "--no-install-recommends", *missing], check=True, stdout=subprocess.DEVNULL)


def try_case(cluster: Cluster, case: Case, result: Result) -> None:
    began, first_fault = time.time(), len(cluster.faults)
    try:
        result.measured = case(cluster) or ""
        cluster.settle()
        found = cluster.lost_writes()
    except Failure as e:
        found = [("failed", str(e))]
    ended = time.time()
    result.found = found + cluster.new_findings()
    result.seconds = ended - began
    result.writes = sum(ack.answered > began for writer in cluster.writers for ack in writer.acks)
    for fault in cluster.faults[first_fault:]:
        result.gap = max(result.gap, *(writer.longest_gap(fault.begin, min(fault.end, ended)) for writer in cluster.writers))


def hold(cluster: Cluster) -> None:
    """Keeps the machines up after a failure, until a file is removed or the minutes of the run are over."""
    file = Path(cluster.lab.image, "hold")
    file.touch()
    print(f"    look with: {' '.join(cluster.lab.ssh)} alpha; continue with: rm {file}", flush=True)
    while file.exists():
        time.sleep(0.5)


def try_cluster(cluster: Cluster, todo: list[Result], logs: str, keep: bool) -> list[Result]:
    """Builds a cluster and runs cases on it, up to the first that fails. Returns those that need new machines then."""
    try:
        began = time.time()
        try:
            cluster.build(logs)
        except Failure as e:
            print(f"{cluster.setup.name}: the cluster did not come up: {e}", flush=True)
            cluster.save_logs()
            if not keep:
                return []
            hold(cluster)
        print(f"{cluster.setup.name:<22}{'up':<7}{time.time() - began:>5.0f}", flush=True)
        while todo:
            result, *todo = todo
            try_case(cluster, CLUSTERS[cluster.setup][result.name.partition(":")[2]], result)
            print(result.line(), *(f"    {kind.upper()}: {text}" for kind, text in result.found[:20]), sep="\n", flush=True)
            if result.found:
                cluster.save_logs()
                print(f"    the logs are in {logs}", flush=True)
                if not keep:
                    break
                hold(cluster)
        return [] if cluster.setup.pacemaker else todo
    finally:
        cluster.close()


def report(results: list[Result], seconds: float) -> str:
    found = [kind for result in results for kind, _ in result.found]
    failed = sum(bool(result.found) for result in results)
    totals = ", ".join(f"{heading} {found.count(kind)}" for kind, heading in COUNTS.items())
    return "\n".join([HEADING, *(result.line() for result in results),
                      f"{sum(result.writes for result in results)} acknowledged writes: {totals}",
                      f"{len(results) - failed} passed, {failed} failed, in {seconds / 60:.0f} minutes", ""])


def out_of_time(*_: object) -> None:
    raise OutOfTime


def run_cases(names: list[str], folder: str, packages: Path, minutes: float, keep: bool) -> int:
    began = time.time()
    results = [Result(name) for name in names]
    logs = f"{folder}/logs"
    shutil.rmtree(logs, ignore_errors=True)
    os.makedirs(logs)
    lab = Lab(folder)
    for number in (signal.SIGALRM, signal.SIGTERM, signal.SIGINT):
        signal.signal(number, out_of_time)
    signal.alarm(int(minutes * 60))
    print(HEADING, flush=True)
    setup: Setup
    try:
        for setup in CLUSTERS:
            todo = [result for result in results if result.name.startswith(f"{setup.name}:")]
            while todo:
                kind = PacemakerCluster if setup.pacemaker else Cluster
                cluster = kind(lab, setup, packages, ROOT / f"bin/releases/{RELEASE}.packages")
                todo = try_cluster(cluster, todo, f"{logs}/{todo[0].name.replace(':', '-')}", keep)
    except OutOfTime:
        print(f"the run was ended after {(time.time() - began) / 60:.0f} minutes")
    except Exception:  # a fault of the lab must not cost the report
        traceback.print_exc()
    text = report(results, time.time() - began)
    Path(f"{logs}/report").write_text(text)
    print(f"\n{text}", end="")
    return 1 if any(result.found for result in results) else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--folder", default="/var/tmp/quorate-machines", help="for the image, disks and logs; needs 6 GiB and a short path")
    parser.add_argument("--packages", type=Path, default=ROOT / "dist")
    parser.add_argument("--minutes", type=float, default=37, help="after which cases that are left count as failed")
    parser.add_argument("--prepare", action="store_true", help="only make the image and the package of the last release")
    parser.add_argument("--keep", action="store_true", help="after a failure, keep the machines up, and then continue on them")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("cases", nargs="*", metavar="CLUSTER[:CASE]", help=" ".join(NAMES))
    args = parser.parse_args()
    for wanted in args.cases:
        if not any(wanted in (name, name.partition(":")[0]) for name in NAMES):
            parser.error(f"no case {wanted!r}: there are {', '.join(NAMES)}")
    names = named(set(args.cases)) or [name for name in NAMES if name not in named(ON_REQUEST)]
    folder = os.path.abspath(args.folder)
    if args.inside:
        return run_cases(names, folder, args.packages, args.minutes, args.keep)
    if os.getuid() or os.uname().machine != "x86_64":
        sys.exit("FAILED, nothing was tried: it needs root on an x86-64 host")
    os.makedirs(folder, mode=0o700, exist_ok=True)
    if os.lstat(folder).st_uid:
        sys.exit(f"FAILED, nothing was tried: {folder} does not belong to root")
    with open(f"{folder}/lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            install_tools()
            subprocess.run([HERE / "build-image", folder], check=True)
            if any(name.startswith("pacemaker:") for name in names):
                subprocess.run([HERE / "add-pacemaker", folder], check=True)
            if any(name.startswith("upgrade:") for name in names):
                subprocess.run([HERE / "release-package", RELEASE], check=True)
        except BlockingIOError:
            sys.exit(f"FAILED, nothing was tried: another run uses {folder}")
        except subprocess.CalledProcessError as e:
            sys.exit(f"FAILED, nothing was tried: {e}")
        if args.prepare:
            return 0
        # All that is made in these namespaces ends with this process.
        namespaces = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
        return subprocess.run([*namespaces, sys.executable, __file__, "--inside", *sys.argv[1:]], check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
