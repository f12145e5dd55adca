"""PostgreSQL under the agent PAF, with a client that writes during the moves."""
import contextlib
from collections.abc import Iterator

import cases
import judge
from cluster import GOALS, Cluster, expect
from machines import until

ADDRESS, DATA = "10.77.0.101", "/var/lib/postgresql/paf"
STATEMENTS = """primitive pg ocf:traced:pgsqlms params bindir={bin} pgdata={data} pghost=/tmp op notify timeout=60s \
op monitor timeout=60s interval=5s role=Promoted op monitor timeout=60s interval=6s role=Unpromoted
clone pg-clone pg meta promotable=true notify=true
primitive pgip ocf:traced:IPaddr2 params ip={address} cidr_netmask=24 nic=eth0 op monitor interval=20s timeout=60s
colocation pgip-with inf: pgip pg-clone:Promoted
order pgip-up Mandatory: pg-clone:promote pgip:start symmetrical=false
order pgip-down Mandatory: pg-clone:demote pgip:stop symmetrical=false
"""
PSQL = f"psql -h {ADDRESS} -U postgres -Atq"
# One connection lasts from the first row to the last, and each row is echoed when it is committed.
CLIENT = rf"""i=0; while [ ! -e /run/enough ]; do i=$((i + 1)); printf '%s\n' "insert into t values ($i);" "\echo $i"; sleep 0.2; done |
{PSQL} -v ON_ERROR_STOP=1 >/run/acknowledged; echo $? >/run/client-ended"""


def set_up(c: Cluster) -> None:
    n1 = c.n["n1"]
    programs = n1.sh("echo /usr/lib/postgresql/*/bin").strip()

    def as_postgres(node: str, script: str) -> None:
        c.n[node].sh("cd /; systemd-run --quiet --wait --pipe --uid=postgres -p KillMode=none sh -e", stdin=f"PATH={programs}:$PATH\n{script}")

    def conninfo(node: str) -> str:
        return f"echo \"primary_conninfo = 'host={ADDRESS} user=postgres application_name={node}'\" >{DATA}.conf"

    as_postgres("n1", f"""initdb --no-sync -A trust {DATA}; {conninfo("n1")}; cd {DATA}
printf '%s\\n' 'host all all samenet trust' 'host replication all samenet trust' >>pg_hba.conf
printf '%s\\n' "listen_addresses = '*'" "wal_keep_size = 1GB" "unix_socket_directories = '/tmp'" "include '{DATA}.conf'" >>postgresql.conf
pg_ctl -D . -l first.log -w start; psql -h /tmp -c 'create table t (i int)'""")
    for node in c.lab.names[1:]:
        as_postgres(node, f"""pg_basebackup -h n1 --no-sync --checkpoint=fast -D {DATA}; {conninfo(node)}; cd {DATA}; touch standby.signal
pg_ctl -D . -l first.log -w start; pg_ctl -D . -w stop""")
    as_postgres("n1", f"pg_ctl -D {DATA} -w stop")
    cib = c.as_xml(STATEMENTS.format(bin=programs, data=DATA, address=ADDRESS))
    added = "<configuration>" + cib[cib.index("<resources>"):cib.index("</configuration>")] + "</configuration>"
    n1.sh("cibadmin --modify --allow-create --scope configuration --xml-pipe", stdin=added)
    c.resources += ["pg", "pgip"]
    c.settle()
    until("replication", lambda: n1.sh(f"{PSQL} -c 'select count(*) from pg_stat_replication'").strip() == str(len(c.n) - 1))
    # The agent gives the standbys their scores at its next monitor, which changes the configuration.
    until("the scores", lambda: n1.sh("cibadmin --query --scope nodes").count('value="9') + n1.sh("cibadmin -Q -o nodes").count('value="100') == len(c.n))
    c.settle()


@contextlib.contextmanager
def writing(c: Cluster) -> Iterator[list[str]]:
    """A client writes meanwhile. None of its writes may fail, and all nodes must have the rows afterwards, which it yields."""
    n1 = c.n["n1"]
    rows: list[str] = []
    n1.sh(f"{PSQL} -c 'truncate t'; rm -f /run/enough /run/client-ended; cat >/run/client; systemd-run --quiet sh /run/client", stdin=CLIENT)
    yield rows
    n1.sh("touch /run/enough")
    until("the client to end", lambda: n1.sh("cat /run/client-ended"))
    rows += n1.sh("cat /run/acknowledged").split()
    expect(n1.sh("cat /run/client-ended").strip() == "0" and rows, f"the client has failed after {len(rows)} rows")
    until("the standbys to have all rows", lambda: all(
        n1.sh(f"psql -h {node} -U postgres -Atc 'select i from t order by i'").split() == rows for node in c.n), every=1)


def fault(c: Cluster, goal: str, step: str, kind: str, turn: bool) -> None:
    """The fault hits the command or a standby."""
    with writing(c):
        cases.fault(c, goal, step, kind, turn)


def failover(c: Cluster) -> None:
    """After moves over, back and over again, a standby can still be promoted, and has all rows. No case can follow this."""
    with writing(c) as rows:
        since = len(c.events())
        for goal in ("run", "back", "run"):
            c.must("n2", goal, measure=True)
            c.managed_by(GOALS[goal])
        c.judge(since)
    victim = min(judge.Places(c.events()).promoted["pg"])
    with c.lab.power:
        c.n[victim].power_off()
    other = c.n[min(set(c.n) - {victim})]
    until("another primary", lambda: other.sh(f"PGCONNECT_TIMEOUT=2 {PSQL} -c 'select i from t order by i for update'").split() == rows, every=1)
    print(f"     {len(rows)} rows were acknowledged, and all are there after the loss of the primary")
