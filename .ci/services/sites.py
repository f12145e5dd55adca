#!/usr/bin/env python3
"""Follows docs/guides/two-sites.md with Debian 13's booth, on two clusters and an arbitrator, and then causes faults. Needs root."""
import json
import os
import re
import signal
import subprocess
import sys
import time

import clients
import database
import examples
import kinds
import machines
import manual
import scenario
from machines import Machine
from scenario import Outcome, expect, says

# Debian 12's booth hangs at its start on Linux 6.9 and later.
SUITE, PACKAGES = "trixie", ("booth", "booth-pacemaker", "postgresql", "python3", "e2fsprogs", "mount", "iputils-arping")

machines.NODES.update({f"n{i}": f"10.77.0.{i}" for i in range(4, 7)})
ARBITRATOR = "n6"

# The times of the guide are shortened to these, in seconds.
EXPIRE, ACQUIRE_AFTER = 30, 12
TIMES = {"expire": EXPIRE, "acquire-after": ACQUIRE_AFTER, "renewal-freq": 5, "timeout": 1, "retries": 3}
MANUAL_TICKET = f'ticket = "hand"\n    mode = manual\n    expire = {EXPIRE // 2}\n    timeout = 1\n    retries = 3\n'

DATABASE_ONCE = {"fs": 1, "pg": 1, "vip": 1}


class Database(kinds.Service):
    exclusive = ("fs", "pg", "vip", "slow", "byhand")
    order = (*kinds.both("fs", "start", "pg"), *kinds.both("pg", "start", "vip"))


class Site:
    def __init__(self, name: str, address: str, nodes: list[Machine]) -> None:
        self.name, self.address, self.nodes = name, address, nodes

    def run(self, *argv: str, stdin: str = "") -> str:
        return next(m for m in self.nodes if m.outer).run(*argv, input=stdin)

    def configure(self, text: str) -> None:
        self.run("crm", "configure", "load", "update", "-", stdin=text)

    def booth(self, order: str, ticket: str) -> None:
        self.run("booth", order, "-w", "-s", self.address, ticket)

    def status(self) -> str:
        return self.run("crm", "status")

    def ticket(self, name: str = "db") -> dict[str, int]:
        tickets = json.loads(self.run("crm", "status", "--output", "json"))["tickets"]
        return next(t for t in tickets if t["name"] == name)

    def off(self) -> None:
        for m in self.nodes:
            m.cable(False)
        for m in self.nodes:
            m.off()

    def on(self) -> None:
        for m in self.nodes:
            m.on()


class Sites(scenario.Scenario):
    """The north has three nodes and the south two. The disk that all machines see stands for storage that is mirrored."""
    size = 6
    service = Database()
    prepare = """mkdir -p /etc/booth /lab/booth /srv/db /var/lib/booth/cores; mount --bind /lab/booth /etc/booth
install -d -o postgres -g postgres /run/postgresql /var/lib/postgresql"""

    def set_up(self) -> None:
        lab, n = self.lab, list(self.lab.nodes.values())
        self.north, self.south = Site("north", "10.77.0.61", n[:3]), Site("south", "10.77.0.62", n[3:5])
        self.sites, self.arbitrator = (self.north, self.south), lab.nodes[ARBITRATOR]
        for m in n:
            m.on()
        database.create(self.arbitrator)
        for site in self.sites:
            lab.form_cluster(site.name, site.nodes)
            site.configure(f'primitive power stonith:fence_lab params socket=/lab/power '
                           f'pcmk_host_list="{" ".join(m.name for m in site.nodes)}" op monitor interval=60s\n')
        self.follow("guides/two-sites", for_lab, self.machines_of)
        self.client = clients.PostgreSQL(examples.ADDRESS)
        self.client.every = 0.2
        self.until("the table", lambda: self.client.query("create table rows (n bigint)") is not None)
        self.client.start()

    def machines_of(self, block: manual.Block) -> list[Machine]:
        north, south = self.north.nodes, self.south.nodes
        return {"# On all nodes of both sites": north + south, "# On the arbitrator": [self.arbitrator],
                "# On one node of each site": [north[0], south[0]], "# On one node in the north": north[:1],
                "# On one node in the south": south[:1]}[block.commands.partition("\n")[0]]

    def holder(self) -> tuple[Site, Site]:
        """The site that runs the database, and the other one."""
        return (self.north, self.south) if self.host("pg") in self.north.nodes else (self.south, self.north)

    def serves(self, site: Site) -> None:
        self.until(f"the database in the {site.name}", lambda: self.host("vip") in site.nodes and self.client.sure > time.time() - 1)

    def settle(self) -> None:
        for site in self.sites:
            self.at_rest(site.nodes)
        self.until("the database", lambda: self.client.sure > time.time() - 1)
        holder, other = self.holder()
        expect(holder.ticket()["granted"] and not other.ticket()["granted"], f"the {holder.name} does not have the ticket alone")
        for site in self.sites:  # the next fault finds booth at rest, too
            self.until(f"booth in the {site.name}",
                       lambda: f"ticket: db, leader: {holder.address}" in self.arbitrator.run("booth", "list", "-s", site.address))  # noqa: B023

    def gap(self, begin: float) -> float:
        return self.client.gap(begin, time.time())

    def finish(self) -> None:
        lost = self.client.lost()
        expect(not lost, f"rows were confirmed and are gone: {sorted(lost)}")
        print(f"{len(self.client.rows)} rows confirmed, none lost", flush=True)

    def outlast_lease(self) -> None:
        """Waits until another site would have taken a ticket that is not renewed."""
        time.sleep(EXPIRE + ACQUIRE_AFTER + 3)

    def boothd(self, site: Site) -> tuple[Machine, int]:
        m = next(m for m in site.nodes if m.name in self.active("boothd"))
        return m, m.processes("boothd")[0]

    def cut(self, ends: dict[str, list[Machine]], others: dict[str, list[Machine]], broken: bool) -> None:
        """Drops what booth sends between two groups, given as the machines by the address of their booth, without an error."""
        for here, there in ((ends, others), (others, ends)):
            for m in (m for group in here.values() for m in group):
                for address in there:
                    words = ("replace", address, "lladdr", "02:77:00:00:00:ff", "nud", "permanent") if broken else ("del", address)
                    m.run("ip", "neigh", *words, "dev", "eth0")


def for_lab(text: str) -> str:
    text = text.replace("systemctl enable --now booth@booth", "boothd daemon")
    text = re.sub(r"^(apt|for node in .* scp) .*\n", "", text, flags=re.M)  # the machines share /etc/booth
    for name, seconds in TIMES.items():
        text = re.sub(rf"^( +{name}) = \d+$", rf"\1 = {seconds}", text, flags=re.M)
    text = text.replace("crm site before-acquire\n", "crm site before-acquire\n" + MANUAL_TICKET)
    return examples.for_lab(text).replace("ocf:pacemaker:", "ocf:noted:").replace("/dev/mapper/mirrored", "/dev/shared")


def renewal(s: Sites) -> Outcome:
    """The lease is renewed, each front end shows it, and attributes of geostore do not disturb it."""
    holder, other = s.holder()
    first = holder.ticket()["expires"]
    holder.run("geostore", "set", "-t", "db", "-s", other.address, "mirror", "in-sync")
    says(other.run("geostore", "get", "-t", "db", "-s", other.address, "mirror"), "in-sync")
    s.until("a renewal", lambda: holder.ticket()["expires"] > first)
    says(holder.status(), "Health: Healthy", "db: granted", "expires=")
    says(other.status(), "Health: Healthy", "db: revoked", "Tickets that this site does not have: db")
    says(holder.run("crm", "explain", "database"), "It needs ticket db, which expires at")
    says(holder.run("crm", "metrics"), 'quorate_ticket_granted{ticket="db"} 1', "quorate_ticket_expires_timestamp_seconds")
    other.run("crm", "site", "ticket", "check", "db")
    return Outcome()


def revoke_grant(s: Sites) -> Outcome:
    holder, other = s.holder()
    holder.booth("revoke", "db")
    holder.run("crm", "wait")
    expect(not s.active("fs"), "the database runs without its ticket")
    other.booth("grant", "db")
    s.serves(other)
    return Outcome(DATABASE_ONCE)


def manual_ticket(s: Sites) -> Outcome:
    """A manual ticket does not expire, and outlives boothd. A site that was lost with it does not use it again."""
    holder, other = s.holder()
    for site in s.sites:
        site.configure("primitive byhand ocf:noted:Dummy op monitor interval=10s\nrsc_ticket byhand-needs-hand hand: byhand\n")
    other.booth("grant", "hand")
    s.until("the start", lambda: s.host("byhand") in other.nodes)
    other.run("crm", "resource", "restart", "boothd")
    time.sleep(EXPIRE // 2 + 5)
    expect(s.active("byhand") and "expires" not in other.ticket("hand"), f"the manual ticket is {other.ticket('hand')}")
    says(other.status(), "Health: Healthy")
    other.off()
    holder.run("booth", "grant", "-F", "-s", holder.address, "hand")
    s.until("the start", lambda: s.host("byhand") in holder.nodes)
    other.on()
    s.settle()
    time.sleep(65)  # a booth that takes itself for the owner grants the ticket a minute after its start
    expect(s.host("byhand") in holder.nodes and not other.ticket("hand")["granted"], "the site that was lost has the ticket")
    holder.booth("revoke", "hand")
    s.until("the stop", lambda: not s.active("byhand"))
    return Outcome({"byhand": 2})


def kill_boothd(s: Sites) -> Outcome:
    holder, _ = s.holder()
    os.kill(s.boothd(holder)[1], signal.SIGKILL)
    s.outlast_lease()
    holder.run("crm", "resource", "cleanup", "booth")
    return Outcome()


def lose_booth_node(s: Sites) -> Outcome:
    """booth moves within its site, and the database there is not touched."""
    holder, _ = s.holder()
    if s.boothd(holder)[0] is s.host("pg"):
        holder.run("crm", "-w", "resource", "ban", "booth", s.host("pg").name)
        holder.run("crm", "resource", "clear", "booth")
        s.settle()
    m = s.boothd(holder)[0]
    m.off()
    s.outlast_lease()
    return Outcome(fenced=[m.name])


def freeze_boothd(s: Sites) -> Outcome:
    """boothd hangs, which its monitor does not notice. The cluster ends the lease by itself."""
    holder, other = s.holder()
    pid = s.boothd(holder)[1]
    os.kill(pid, signal.SIGSTOP)
    s.until("the warning", lambda: "The ticket db has not been renewed" in holder.status())
    s.serves(other)
    os.kill(pid, signal.SIGCONT)
    return Outcome(DATABASE_ONCE)


def cut_sites(s: Sites) -> Outcome:
    """The sites do not reach each other, and both reach the arbitrator."""
    ends = ({s.north.address: s.north.nodes}, {s.south.address: s.south.nodes})
    s.cut(*ends, True)
    s.outlast_lease()
    s.cut(*ends, False)
    return Outcome()


def isolate_site(s: Sites) -> Outcome:
    """The holder reaches neither the other site nor the arbitrator, but the client and the disk."""
    holder, other = s.holder()
    ends = ({holder.address: holder.nodes}, {other.address: other.nodes, machines.NODES[ARBITRATOR]: [s.arbitrator]})
    s.cut(*ends, True)
    s.serves(other)
    s.cut(*ends, False)
    return Outcome(DATABASE_ONCE)


def lose_site(s: Sites) -> Outcome:
    """The site comes back with a grant in its log, and must not use it."""
    holder, other = s.holder()
    holder.off()
    s.serves(other)
    holder.on()
    return Outcome(DATABASE_ONCE)


def cold_start(s: Sites) -> Outcome:
    """The site is back within its lease. It starts the database only when booth has granted the ticket again."""
    holder, _ = s.holder()
    begin = time.time()
    holder.off()
    holder.on()
    s.until("the database", lambda: s.active("vip"))
    starts = [name for t, _, name, what, how in s.records() if t > begin and (what, how) == ("start", "begins")]
    expect("boothd" in starts[:starts.index("fs")], f"the database was started on the old grant: {starts}")
    return Outcome(DATABASE_ONCE)


def cannot_run(s: Sites) -> Outcome:
    """One resource of the ticket has no place. The handler gives the ticket up, but only when the others have stopped."""
    holder, other = s.holder()
    for site in s.sites:
        site.configure("primitive slow ocf:noted:Slow params delay=3 op monitor interval=10s\nprimitive picky ocf:noted:Dummy\n"
                       "rsc_ticket more-needs-db db: slow picky\n")
    holder.run("crm", "wait")
    holder.configure("location nowhere picky rule -inf: defined #uname\n")
    s.serves(other)
    for site in (holder, other):
        site.run("crm", "-w", "resource", "stop", "slow", "picky")
        site.run("crm", "configure", "delete", "more-needs-db", "slow", "picky")
    return Outcome({**DATABASE_ONCE, "slow": 2})


CASES = {case.__name__.replace("_", "-"): case for case in (
    renewal, manual_ticket, revoke_grant, kill_boothd, lose_booth_node, cut_sites, freeze_boothd, isolate_site, cannot_run,
    lose_site, cold_start)}


def debian_root() -> list[str]:
    """The root is one of its own: other labs boot theirs with systemd, which would start booth and PostgreSQL."""
    cache = os.environ.get("LAB_CACHE", "/var/cache/quorate-lab") + "/sites"
    root = subprocess.check_output([".ci/debian-root", SUITE, *PACKAGES], env={**os.environ, "LAB_CACHE": cache}, text=True)
    return [".ci/in-root", root.strip()]


if __name__ == "__main__":
    sys.exit(scenario.main(__doc__, Sites, CASES, debian_root))
