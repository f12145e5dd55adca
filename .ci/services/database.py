"""PostgreSQL on the shared disk with a client that counts rows, on a node that is no member."""
import json
import os
import re
import signal
import time

import clients
import examples
import kinds
import machines
import manual
import scenario
from machines import Machine
from scenario import Outcome, expect

MEMBERS, OTHER = ("n1", "n2", "n3"), "n4"

ONCE = {"fs": 1, "pg": 1, "vip": 1}

ALARMS = ("(anomaly-fencing-burst)", "(anomaly-flapping-node)", "(anomaly-flapping-resource)")


def create(m: Machine) -> None:
    """Makes an empty database on the shared disk."""
    m.run("sh", "-ec", f"""mount /dev/shared /srv/db; install -d -o postgres /srv/db/data; cd /srv/db/data
runuser -u postgres -- {examples.postgresql_bin()}/initdb -D . -A trust -N --wal-segsize=1
printf '%s\\n' "listen_addresses='*'" shared_buffers=16MB min_wal_size=2MB max_wal_size=4MB >>postgresql.conf
echo 'host all postgres 10.77.0.0/24 trust' >>pg_hba.conf; cd /; umount /srv/db""")


class Group(kinds.Service):
    exclusive = ("fs", "pg", "vip", "vm1")
    order = (*kinds.both("fs", "start", "pg"), *kinds.both("pg", "start", "vip"))


class Database(scenario.Scenario):
    """Members, and one machine that a guide makes a remote node or a guest."""
    size = 4
    member_names: tuple[str, ...] = MEMBERS
    service = Group()
    prepare = "mkdir -p /srv/db; install -d -o postgres -g postgres /run/postgresql /var/lib/postgresql"
    # The page, and what it calls the fourth machine.
    guide, name = "", ""

    def __init__(self, folder: str) -> None:
        machines.NODES[OTHER] = "10.77.0.4"
        super().__init__(folder)
        self.members, self.other = [self.lab.nodes[name] for name in self.member_names], self.lab.nodes[OTHER]

    def provide(self) -> None:
        """Makes what the guide needs beside a cluster, with the fourth machine switched on."""
        raise NotImplementedError

    def set_up(self) -> None:
        lab = self.lab
        for m in self.members:
            m.on()
        create(self.members[0])
        lab.form_cluster("lab", self.members)
        hosts = " ".join(self.member_names)
        lab.configure(f'primitive power stonith:fence_lab params socket=/lab/power pcmk_host_list="{hosts}" op monitor interval=60s\n')
        self.provide()
        manual.await_node(lab, self.other, member=False)
        self.follow(self.guide, self.for_lab, lambda block: manual.nodes_of(lab, block))
        self.client = clients.PostgreSQL(examples.ADDRESS)
        self.client.every = 0.1
        psql = ("psql", "-h", examples.ADDRESS, "-U", "postgres", "-c")
        self.until("the table", lambda: lab.any().run(*psql, "create table if not exists rows (n bigint)"))
        self.client.start()

    def for_lab(self, text: str) -> str:
        return manual.for_lab(self.lab, text.replace(self.name, OTHER).replace("/dev/mapper/shared", "/dev/shared"))

    def crm(self, *words: str) -> str:
        return self.lab.any().run("crm", *words)

    def verdict(self) -> str:
        return str(json.loads(self.crm("status", "--output", "json"))["health"])

    def relay(self) -> Machine:
        """The member that holds the connection."""
        words = self.crm("resource", "status", OTHER).split()
        expect(words, "no member holds the connection")
        return self.lab.nodes[words[-1]]

    def rest(self) -> None:
        self.until("all machines", lambda: all(m.outer for m in (*self.members, self.other)))
        self.at_rest(self.members)

    def settle(self) -> None:
        self.until("the database", lambda: self.active("vip") == [OTHER] and self.client.sure > time.time() - 0.5)
        self.rest()
        since = time.time()
        self.until("rows", lambda: self.active("vip") == [OTHER] and self.client.sure > since)
        self.crm("-w", "resource", "cleanup")
        status = self.crm("status")
        notices = re.findall(r"^ +\* (?:Warning|Critical): .*", status, re.M)
        # The cases do fence and lose the node often enough for these alarms.
        expect(self.verdict() == "healthy" or notices and all(n.endswith(ALARMS) for n in notices), status)

    def gap(self, begin: float) -> float:
        return self.client.gap(begin, time.time())

    def finish(self) -> None:
        lost = self.client.lost()
        expect(not lost, f"confirmed rows are gone: {sorted(lost)}")
        print(f"{len(self.client.rows)} confirmed rows, none lost", flush=True)

    def happens(self, what: str, node: str, operation: str, how: str) -> None:
        """Waits for a record of the ledger that is not older than this call."""
        begin = time.time()
        self.until(what, lambda: any(r[0] > begin and (r[1], *r[3:]) == (node, operation, how) for r in self.records()))


def freeze(m: Machine, number: int = signal.SIGSTOP) -> None:
    """Stops all processes of a machine. Its kernel still answers on the network."""
    for pid in m.processes(""):
        try:
            os.kill(pid, number)
        except ProcessLookupError:
            continue


def kill_daemon(m: Machine) -> Outcome:
    """Kills the node process, and gives the cluster the time in which it would take that for a failure."""
    os.kill(m.processes("quorated node")[0], signal.SIGKILL)
    time.sleep(5)
    return Outcome()


def crash(d: Database) -> Outcome:
    return kill_daemon(d.other)


def host_crash(d: Database) -> Outcome:
    return kill_daemon(d.relay())


def kill(d: Database) -> Outcome:
    """A failure of the database is found by its monitor there, and repaired there."""
    for pid in d.other.processes("postgres"):
        os.kill(pid, signal.SIGKILL)
    d.happens("the restart", OTHER, "start", "0")
    return Outcome({"pg": 1, "vip": 1})
