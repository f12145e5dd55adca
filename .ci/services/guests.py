#!/usr/bin/env python3
"""Follows docs/guides/guest.md with PostgreSQL in the guest, and then causes faults. Needs root.

The guest is a machine of namespaces like the others. The lab stands in for the hypervisor: it gives the guest power while its host has some.
"""
import signal
import sys
import time

import database
import scenario
from database import ONCE, OTHER, Database, crash, host_crash, kill
from machines import Machine
from scenario import Outcome, says

REBOOTED = {"vm1": 1, **ONCE}

# Seconds for which a live migration pauses the guest. That is longer than the cluster bears its silence otherwise.
MIGRATION = 12


class Guest(Database):
    guide, name = "guides/guest", "guest1"
    runs_on = ""
    pause = 0.2  # of the next migration

    def provide(self) -> None:
        lab = self.lab
        switch, note = lab.switch, lab.note

        def ask(what: str, node: str = "") -> str:
            return self.hypervisor(what.removeprefix("guest-"), node) if what.startswith("guest-") else switch(what, node)

        def record(node: str, what: str, how: str) -> None:
            if (what, how) == ("power", "off"):
                self.hypervisor("stop", node)
            note(node, what, how)
        vars(lab).update(switch=ask, note=record)
        lab.recovered = lambda victim: self.runs_on not in ("", victim)
        lab.configure("primitive vm1 ocf:noted:Guest op monitor interval=10s op migrate_to timeout=60s meta allow-migrate=true resource-stickiness=100\n")
        self.until("the machine", lambda: self.active("vm1") and self.runs_on)

    def hypervisor(self, order: str, host: str) -> str:
        if order == "start":
            self.other.on()
            self.runs_on = host
        elif order == "migrate":
            database.freeze(self.other)
            self.other.cable(False)
            time.sleep(self.pause)
            self.runs_on = host
            self.other.cable(True)
            database.freeze(self.other, signal.SIGCONT)
        elif self.runs_on != host:
            return "ok" if order == "stop" else "no"
        elif order == "stop":
            self.runs_on = ""
            self.other.off()
        return "ok"

    def lose(self, host: Machine) -> Outcome:
        self.until("another host", lambda: self.runs_on not in ("", host.name))
        return Outcome(REBOOTED, [host.name])

    def rebooted(self) -> Outcome:
        self.happens("the boot", OTHER, "power", "on")
        return Outcome(REBOOTED)


def shown(d: Guest) -> Outcome:
    says(d.crm("explain", "pg"), OTHER)
    says(d.crm("drill", "node", d.runs_on), "vm1", "pg")
    says(d.crm("metrics"), f'node="{OTHER}"')
    return Outcome()


def migrate(d: Guest) -> Outcome:
    host, d.pause = d.runs_on, MIGRATION
    d.crm("-w", "node", "standby", host)
    d.until("the migration", lambda: d.runs_on != host)
    d.crm("node", "online", host)
    d.pause = 0.2
    return Outcome()


def host_restart(d: Guest) -> Outcome:
    """The guest migrates away from a member that stops in order."""
    d.host("vm1").restart_daemon()
    return Outcome()


def host_power_off(d: Guest) -> Outcome:
    m = d.host("vm1")
    m.off()
    return d.lose(m)


def host_cable(d: Guest) -> Outcome:
    m = d.host("vm1")
    m.cable(False)
    d.other.cable(False)
    return d.lose(m)


def cable(d: Guest) -> Outcome:
    d.other.cable(False)
    return d.rebooted()


def freeze(d: Guest) -> Outcome:
    database.freeze(d.other)
    return d.rebooted()


def power_off(d: Guest) -> Outcome:
    d.hypervisor("stop", d.runs_on)
    return d.rebooted()


def fence(d: Guest) -> Outcome:
    d.crm("-F", "node", "fence", OTHER)
    d.until("the boot", lambda: d.active("vip") == [OTHER])
    return Outcome(REBOOTED)


def stop_start(d: Guest) -> Outcome:
    """The services stop in order before their machine does."""
    begin = time.time()
    d.crm("-w", "resource", "stop", "vm1")
    stops = [name for t, _, name, what, how in d.records() if t > begin and (what, how) == ("stop", "0")]
    scenario.expect(stops == ["vip", "pg", "fs", "vm1"], f"the stops were {stops}")
    d.crm("resource", "start", "vm1")
    return Outcome(REBOOTED)


CASES = {case.__name__.replace("_", "-"): case for case in (
    shown, crash, host_crash, migrate, host_restart, host_power_off, host_cable, cable, freeze, power_off, fence, stop_start, kill)}


if __name__ == "__main__":
    sys.exit(scenario.main(__doc__, Guest, CASES, list))
