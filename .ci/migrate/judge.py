"""Judges the trace that agents, the power switch and the lab write: one line "WHO NODE OPERATION RESOURCE" for each event."""
from collections import defaultdict
from typing import NamedTuple

CHANGES = ("start", "stop", "promote", "demote")
MANAGERS = ("Pacemaker", "Quorate")
CLONES = ("db", "lazy", "ping", "pg")
PROMOTABLE = ("db", "lazy", "pg")
# What moves when one of them does.
TOGETHER = ({"vip", "app"}, {"db", "dbuser"}, {"pg", "pgip"})


class Event(NamedTuple):
    who: str
    node: str
    operation: str
    resource: str


def parse(text: str) -> list[Event]:
    return [Event(*line.split()) for line in text.splitlines()]


class Places:
    """Where each resource is active, and where it is promoted, after some events."""

    def __init__(self, events: list[Event]) -> None:
        self.active: dict[str, set[str]] = defaultdict(set)
        self.promoted: dict[str, set[str]] = defaultdict(set)
        self.twice: list[str] = []
        for e in events:
            if e.operation == "off":
                for nodes in [*self.active.values(), *self.promoted.values()]:
                    nodes.discard(e.node)
            if e.operation == "start":
                self.active[e.resource].add(e.node)
            if e.operation == "promote":
                self.promoted[e.resource].add(e.node)
            if e.operation in ("stop", "demote"):
                self.promoted[e.resource].discard(e.node)
            if e.operation == "stop":
                self.active[e.resource].discard(e.node)
            if e.operation in CHANGES and len(self.holders(e.resource)) > 1:
                self.twice.append(f"{e.resource} is on {sorted(self.holders(e.resource))} at once")

    def holders(self, resource: str) -> set[str]:
        """The nodes that have what only one may have."""
        return self.promoted[resource] if resource in CLONES else self.active[resource]


def two_managers(events: list[Event]) -> list[str]:
    """Operations other than probes come from one manager at a time. One command changes it twice at most, when it first ends
    a handover that another has left. Managers that overlap, by as little as one monitor, take more turns."""
    faults, manager, turns = [], "Pacemaker", 0
    for e in events:
        if e.operation == "command":
            turns = 2
        elif e.who in MANAGERS and e.operation != "probe" and e.who != manager:
            manager, turns = e.who, turns - 1
            if turns < 0:
                faults.append(f"two managers: {' '.join(e)}")
    return faults


def uncaused(events: list[Event], since: int, victim: str | None) -> list[str]:
    """Lists the changes and fencings after an event that the loss of the victim, if there is one, does not explain."""
    before = Places(events[:since])
    moved = {r for r in list(before.active) if victim in before.holders(r)}
    for family in TOGETHER:
        if family & moved:
            moved |= family
    if victim == "n1":
        moved.add("flaky")  # its fail count there is gone

    def explained(e: Event) -> bool:
        return e.node == victim or e.resource in moved and (e.resource not in CLONES or e.operation == "promote")

    return [f"no fault caused: {' '.join(e)}" for e in events[since:] if e.operation in (*CHANGES, "fence") and not explained(e)]


def judge(events: list[Event], since: int, victim: str | None = None) -> list[str]:
    return Places(events).twice + two_managers(events) + uncaused(events, since, victim)
