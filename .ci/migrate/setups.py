"""The clusters of the lab, and the cases of each."""
from collections.abc import Callable
from functools import partial

import cases
import postgresql
from cluster import Cluster
from machines import Setup

Case = Callable[[Cluster], None]

# The steps at whose beginning a fault comes, by what crm prints.
RUN = ["forming Quorate", "copying configuration", "starting the guard", "phase freezing", "into maintenance",
       "freezing+copying configuration", "phase detaching", "masking and stopping", "phase managing", "stopping corosync"]
BACK = ["starting Pacemaker in maintenance", "phase holding", "copying configuration", "checking that Pacemaker", "phase thawing",
        "ending Pacemaker's maintenance", "removing Quorate"]
STEPS = [("run", step) for step in RUN] + [("back", step) for step in BACK]
# Those of the handovers, in which nobody manages.
HANDOVER = STEPS[4:9] + STEPS[12:16]
WATCHDOG_STEPS = [("run", "into maintenance"), ("run", "stopping corosync"), ("run", "phase arming"), ("run", "phase managing"),
                  ("back", "starting Pacemaker in maintenance"), ("back", "copying configuration"), ("back", "ending Pacemaker's maintenance")]


def each_fault(steps: list[tuple[str, str]], kinds: list[str]) -> dict[str, Case]:
    return {f"{goal}/{step}/{kind}": partial(cases.fault, goal=goal, step=step, kind=kind, turn=(i + j) % 2 == 1)
            for j, kind in enumerate(kinds) for i, (goal, step) in enumerate(steps)}


def one_fault(steps: list[tuple[str, str]], kinds: list[str], case: Callable[..., None] = cases.fault) -> dict[str, Case]:
    """The kinds of faults take turns."""
    return {f"{goal}/{step}/{kinds[i % len(kinds)]}": partial(case, goal=goal, step=step, kind=kinds[i % len(kinds)], turn=i % 2 == 1)
            for i, (goal, step) in enumerate(steps)}


SETUPS: dict[str, tuple[Setup, dict[str, Case]]] = {
    "three": (Setup(), {"round-trip": cases.round_trip, "history": cases.history, "refusals": cases.refusals, "handler": cases.handler,
                        "outside": cases.outside, "times": cases.times,
                        **each_fault(STEPS, ["kill", "power", "cut", "own-power", "interrupt"]),
                        **each_fault(HANDOVER[::2], ["own-cut"])}),
    "two": (Setup(nodes=2), {"round-trip": cases.round_trip, **one_fault(HANDOVER, ["power", "own-power", "cut"])}),
    "postgresql": (Setup(postgresql=True),
                   {**one_fault(STEPS, ["kill", "power", "cut"], postgresql.fault), "failover": postgresql.failover}),
    "sbd-disk": (Setup(fencing="disk"), {"round-trip": cases.round_trip, "unarmed": cases.unarmed, "times": cases.times,
                                         **one_fault(WATCHDOG_STEPS, ["cut", "kill", "own-power"])}),
    "sbd-watchdog": (Setup(fencing="watchdog"), {"round-trip": cases.round_trip, **one_fault(WATCHDOG_STEPS, ["power", "cut", "cut"])}),
}
