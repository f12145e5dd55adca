"""The four counts, from the ledger and from what clients were told. Nothing here asks the cluster."""
import sys
from dataclasses import dataclass
from pathlib import Path

from machines import Record
from writers import Ack

sys.path.append(str(Path(__file__).resolve().parents[1] / "services"))
import judge  # type: ignore[import-not-found]  # noqa: E402

# The kinds of findings, as the judge of the services names them, with the heading of each count.
COUNTS = {"lost": "lost writes", "overlap": "second holders", "restart": "needless restarts", "fencing": "needless fencings"}

Finding = tuple[str, str]
Step = tuple[str, str]  # an operation and a resource


@dataclass(frozen=True)
class Rules:
    """What is true of the resources at any time."""
    exclusive: tuple[str, ...]
    promotable: dict[str, int]
    order: tuple[tuple[Step, Step], ...]  # the second step begins after the first has ended


def chain(*resources: str) -> tuple[tuple[Step, Step], ...]:
    """Resources that start one after the other, and stop in the opposite order."""
    pairs = list(zip(resources, resources[1:], strict=False))
    return (*((("start", a), ("start", b)) for a, b in pairs), *((("stop", b), ("stop", a)) for a, b in pairs))


@dataclass
class Fault:
    """What may follow from something that was done to one machine, until the next fault begins."""
    kind: str
    victim: str
    begin: float
    end: float = float("inf")
    fenced: bool = False  # whether the victim has to be fenced, once
    stops: tuple[str, ...] | None = None  # the resources that may stop on the victim; None means all

    def fences(self) -> bool:
        return self.fenced

    def strikes(self, node: str) -> bool:
        return node == self.victim and self.stops != ()


def running(records: list[Record]) -> tuple[dict[str, set[str]], dict[str, set[str]]]:
    """The nodes on which each resource is active, and those on which it is promoted."""
    state = judge.State()
    for _, node, resource, operation, phase in records:
        if resource != "-":
            state.take(node, resource, operation, phase)
        elif (operation, phase) == ("power", "off"):
            state.power(node)
    return state.active, state.promoted


def late_writes(records: list[Record], resource: str, acks: list[Ack]) -> list[Finding]:
    """Rows that a node took although another one had begun to start the resource before they were sent."""
    starts = [(at, node) for at, node, *what in records if what == [resource, "start", "begins"]]
    found = []
    for ack in acks:
        holder = max((start for start in starts if start[0] < ack.sent), default=(0, ack.server))[1]
        returned = any(node == ack.server and ack.sent <= at <= ack.answered for at, node in starts)
        if holder != ack.server and not returned:
            found.append(("overlap", f"{ack.sent:.3f} {ack.server} stores row {ack.number} after {holder} has taken {resource}"))
    return found


def findings(records: list[Record], rules: Rules, faults: list[Fault]) -> list[Finding]:
    found: list[Finding] = judge.judge(records, rules, faults)
    for at, node, resource, operation, phase in records:
        if resource != "-" and phase not in ("begins", "0"):
            found.append(("failed", f"{at:.3f} {node}: {operation} of {resource} ends with {phase}"))
    for fault in faults:
        during = [record[1:4] for record in records if fault.begin <= record[0] <= fault.end]
        if fault.fenced and (fault.victim, "-", "fence") not in during:
            found.append(("failed", f"{fault.kind}: {fault.victim} was not fenced"))
    return found
