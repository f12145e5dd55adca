#!/usr/bin/env python3
"""Follows docs/guides/remote-node.md with two members and a slow fence device, and then causes faults. Needs root."""
import sys

import scenario
from database import OTHER
from machines import Machine
from remotes import Remote, cable, power_off
from scenario import Outcome

FENCE_SECONDS = 5


class Pair(Remote):
    member_names = ("n1", "n2")

    def provide(self) -> None:
        super().provide()
        self.lab.fence_seconds = FENCE_SECONDS

    def for_lab(self, text: str) -> str:
        return super().for_lab(text.replace("gamma", "beta"))

    def connect_by(self, leader: bool) -> Machine:
        """Has the leader or the other member hold the connection, and returns that member."""
        name = self.lab.any().run("crmadmin", "--dc_lookup", "--quiet").strip()
        m = next(m for m in self.members if (m.name == name) == leader)
        self.lab.configure(f"location connection {OTHER} 100: {m.name}\n")
        self.until(f"the connection on {m.name}", lambda: self.relay() == m)
        self.rest()
        return m


def cut_off(d: Pair, m: Machine) -> Outcome:
    """Both members still reach the fence device. The one that reaches the remote node survives."""
    m.cable(False)
    d.happens("the fencing", m.name, "power", "off")
    return Outcome(fenced=[m.name])


def leader_cable(d: Pair) -> Outcome:
    return cut_off(d, d.connect_by(leader=True))


def follower_cable(d: Pair) -> Outcome:
    return cut_off(d, d.connect_by(leader=False))


def leader_power_off(d: Pair) -> Outcome:
    m = d.connect_by(leader=True)
    m.off()
    return Outcome(fenced=[m.name])


CASES = {case.__name__.replace("_", "-"): case for case in (leader_cable, follower_cable, leader_power_off, cable, power_off)}


if __name__ == "__main__":
    sys.exit(scenario.main(__doc__, Pair, CASES, list))
