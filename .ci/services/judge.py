"""Judges a service by the ledger: what its agents began and ended, and when machines lost power.

A ledger line is TIME NODE RESOURCE OPERATION PHASE; PHASE is "begins" or the exit code. Power lines have "-" as resource.
"""


def read(file):
    records = []
    with open(file) as f:
        for line in f:
            t, node, resource, what, how = line.split()
            records.append((float(t), node, resource.partition(":")[0], what, how))
    return sorted(records, key=lambda r: r[0])


class Fault:
    """One fault: what was done to which machine, and when all was well again."""

    def __init__(self, kind, victim, begin, end=None, stops=None):
        self.kind, self.victim, self.begin, self.end = kind, victim, begin, end
        self.stops = stops  # resources that the fault itself ends; None = all on the victim

    def fences(self):
        return self.kind in ("power-off", "peer-off", "cable")

    def strikes(self, node: str) -> bool:
        """Whether services have to stop and start on a machine."""
        return node == self.victim or self.kind == "quorum"


class State:
    """What runs where, as far as the agents said."""

    def __init__(self):
        self.active, self.promoted, self.leaving = {}, {}, set()

    def power(self, node):
        for held in (*self.active.values(), *self.promoted.values()):
            held.discard(node)
        self.leaving = {(r, n) for r, n in self.leaving if n != node}

    def take(self, node, resource, what, how):
        active, promoted = self.active.setdefault(resource, set()), self.promoted.setdefault(resource, set())
        begins, good = how == "begins", how == "0"
        if what in ("start", "migrate_from"):
            if begins or good:
                active.add(node)
        elif what == "promote":
            promoted.add(node)
        elif what == "demote" and good:
            promoted.discard(node)
        elif what == "stop" and good:
            active.discard(node)
            promoted.discard(node)
            self.leaving.discard((resource, node))
        elif what == "migrate_to" and good:
            self.leaving.add((resource, node))


UNDONE = {"stop": "start", "demote": "promote"}


def judge(records, service, faults):
    """The findings as (kind, text); kind is overlap, order, restart or fencing."""
    found = []
    now = State()
    done = set()  # (resource, "start" or "promote", node) that has ended well and still counts
    for t, node, resource, what, how in records:
        at = f"{t:.3f} {node}"
        if resource == "-":
            if what == "power" and how == "off":
                now.power(node)
                done = {d for d in done if d[2] != node}
            continue
        if how == "begins":
            for (first_op, first), (then_op, then) in service.order:
                if (what, resource) != (then_op, then):
                    continue
                if first_op in UNDONE:
                    if (first, UNDONE[first_op], node) in done:
                        found.append(("order", f"{at}: {what} of {then} begins before {first_op} of {first} has ended"))
                elif (first, first_op, node) not in done:
                    found.append(("order", f"{at}: {what} of {then} begins before {first_op} of {first} has ended"))
        elif how == "0":
            step = {"start": "start", "migrate_from": "start", "promote": "promote"}.get(what)
            if step:
                done.add((resource, step, node))
            if what in ("stop", "migrate_to"):
                done -= {(resource, "start", node), (resource, "promote", node)}
        if what == "demote" and how != "begins":
            done.discard((resource, "promote", node))  # what could not be demoted is stopped
        now.take(node, resource, what, how)
        if how != "begins":
            continue
        if resource in service.exclusive and what in ("start", "migrate_from"):
            others = {n for n in now.active[resource] - {node} if (resource, n) not in now.leaving}
            if others:
                found.append(("overlap", f"{at}: {what} of {resource} begins while it is up on {', '.join(sorted(others))}"))
        if resource in service.promotable and what == "promote" and len(now.promoted[resource]) > service.promotable[resource]:
            found.append(("overlap", f"{at}: {resource} is promoted on {', '.join(sorted(now.promoted[resource]))}"))
    for fault in faults:
        found += needless(records, service, fault)
    return found


def needless(records, service, fault):
    """Restarts and fencings that the fault did not ask for."""
    found, starts = [], {}
    fences = 0
    for t, node, resource, what, how in records:
        if not fault.begin <= t <= fault.end:
            continue
        at = f"{fault.kind} of {fault.victim}: {t:.3f} {node}"
        if what == "fence":
            fences += 1
            if node != fault.victim or not fault.fences() or fences > 1:
                found.append(("fencing", f"{at} is fenced"))
        if resource == "-":
            continue
        alone = resource in service.exclusive or what == "promote" and service.promotable.get(resource) == 1
        key = (resource, what) if alone else (resource, what, node)
        if how not in ("begins", "0") and key in starts:
            starts[key] -= 1  # it has to be tried again
        if how != "begins":
            continue
        if what in ("stop", "demote") and (not fault.strikes(node) or fault.stops is not None and resource not in fault.stops):
            found.append(("restart", f"{at}: {what} of {resource}"))
        if what in ("start", "promote", "migrate_from"):
            starts[key] = starts.get(key, 0) + 1
            if starts[key] > 1 or not alone and not fault.strikes(node):
                found.append(("restart", f"{at}: {what} of {resource}, needlessly or again"))
    return found
