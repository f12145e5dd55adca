"""The services: their configuration, what is true of them at any time, and how a client uses them."""
import os, shutil, subprocess

import clients
import examples
from machines import HERE, Lab, run

ADDRESS = examples.ADDRESS


def both(first, op, then):
    """A symmetrical order: what comes up last goes down first."""
    return ((op, first), ("start", then)), (("stop", then), ({"start": "stop", "promote": "demote"}[op], first))


class Service:
    exclusive: tuple[str, ...] = ()
    clones = order = ()  # resources; order: pairs of (operation, resource), the second of which waits for the first
    promotable = {}   # how many instances of a resource are promoted
    client = None     # class of the client
    process = ""      # in the command line of what "kill" ends
    killed = ()       # resources that have to stop when that has been killed
    prepare = ""      # shell text: at each boot of a machine
    returns = False   # whether it goes back to where it was moved from; agents say so by their promotion scores
    systemd = False   # whether a systemd boots the machine
    faults = ("kill", "power-off", "cable", "standby", "move", "restart", "crash", "quorum")
    quick = ()        # of them, those of the short form; none = the service is not in it
    unpack = ""       # a package that is unpacked into lab.unpacked, because installing it would bring Pacemaker
    pair_faults = ("peer-off", "power-off")  # on two machines with a slow fence device

    def disks(self, lab):
        """Fills the machines' disks before the first boot."""

    def ready(self, lab):
        """Called once the service is up."""

    def movable(self, lab):
        """Waits until another machine can take it over."""

    def repair(self, lab, victim):
        """What an administrator has to do on a machine that was lost, before the service can run there again."""

    def rebuild(self, lab: Lab, node: str) -> None:
        """What an administrator has to do on a machine that was fenced, before its daemon may start again."""


class Nginx(Service):
    name = "nginx"
    exclusive = ("fs", "vip", "nginx")
    order = (*both("fs", "start", "vip"), *both("vip", "start", "nginx"))
    main, moved = "nginx", "web"
    client, process, killed = clients.Web, "nginx: ", ("nginx",)
    quick = ("kill", "power-off", "standby")
    prepare = "mkdir -p /srv/web /var/log/nginx /var/lib/nginx; cp /lab/nginx.conf /etc/nginx/"
    # The example, on top of a file system that only one machine may mount.
    text = examples.read("web-server/web.crm") + """\
primitive fs ocf:noted:Filesystem params device=/dev/shared directory=/srv/web fstype=ext4 op monitor interval=10s timeout=40s op start timeout=60s op stop timeout=60s
colocation web-with-fs inf: web fs
order fs-then-web Mandatory: fs web
"""

    def disks(self, lab):
        with open(f"{lab.dir}/common/nginx.conf", "w") as f:
            # The agent reads this line by line. Without a file for errors nginx keeps the output of "start" open, which then waits.
            f.write("""pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
worker_processes 1;
events {
}
http {
    access_log off;
    server {
        listen 80;
        location / {
            return 200 "up";
        }
        location = /nginx_status {
            stub_status;
        }
    }
}
""")


class PostgreSQL(Service):
    name = "postgresql"
    exclusive, promotable, clones = ("pgip",), {"pg": 1}, ("pg",)
    order = ((("promote", "pg"), ("start", "pgip")), (("demote", "pg"), ("stop", "pgip")))
    main, moved = "pgip", "pgip"
    client, process, killed = clients.PostgreSQL, "bin/postgres -D", ("pg", "pgip")
    quick = ("power-off",)
    data = "/var/lib/postgresql/main"
    prepare = """mkdir -p /run/postgresql /var/lib/pgsql/tmp /var/log/postgresql
echo '*:*:*:replicator:secret' >/var/lib/postgresql/.pgpass; chmod 600 /var/lib/postgresql/.pgpass
chown postgres:postgres /run/postgresql /var/lib/postgresql /var/lib/postgresql/.pgpass /var/lib/pgsql/tmp /var/log/postgresql"""

    def __init__(self):
        self.bin = examples.postgresql_bin()
        self.text = examples.read("postgresql/postgresql.crm")

    def disks(self, lab):
        disks = [f"{lab.dir}/disks/{n}{self.data}" for n in lab.nodes]
        os.makedirs(disks[0])
        shutil.chown(disks[0], "postgres", "postgres")
        run("runuser", "-u", "postgres", "--", f"{self.bin}/initdb", "-D", disks[0], "-A", "trust", "-N", cwd="/")
        run("runuser", "-u", "postgres", "--", f"{self.bin}/postgres", "--single", "-D", disks[0], "postgres", cwd="/",
            input="create role replicator replication login password 'secret'\n")
        with open(f"{disks[0]}/postgresql.conf", "a") as f:
            f.write(examples.read("postgresql/replication.conf") + "shared_buffers = 16MB\n")
        with open(f"{disks[0]}/pg_hba.conf", "w") as f:
            # The client of the lab knows no passwords.
            f.write("host all,replication postgres 10.77.0.0/24 trust\n" + examples.read("postgresql/pg_hba.conf"))
        for d in disks[1:]:
            os.makedirs(os.path.dirname(d))
            run("cp", "-a", disks[0], d)

    def ready(self, lab):
        c = clients.PostgreSQL(ADDRESS)
        lab.patient(lambda: c.query("create table if not exists rows (n bigint)") or True, 30)
        c.hang_up()

    def movable(self, lab):
        # The agent lets another one be promoted when it has all that was confirmed, which its monitor finds out.
        def score(node):
            text = lab.any().run("crm_attribute", "-l", "reboot", "-N", node, "-n", "master-pg", "-d", "-INFINITY", "-G", "-q").strip()
            return -1 if text == "-INFINITY" else int(text)

        def ask():
            if sum(score(n) >= 0 for n in lab.nodes) < 2:
                raise RuntimeError("no second machine can be promoted")
            return True
        lab.patient(ask, 120)

    def repair(self, lab, victim):
        # The agent leaves this file where it was promoted and did not end in order: its data may have more than the others'. It is replaced
        # once the agent has refused to start with it: a start under way would find half of it.
        m = lab.nodes[victim]
        if m.run("runuser", "-u", "postgres", "--", "sh", "-euc", f"""[ -e /var/lib/pgsql/tmp/PGSQL.lock ] || exit 0
case $(grep " {victim} pg start " /lab/ledger | tail -n 1) in *" begins"|*" 0") exit 0;; esac
case $(grep " {victim} pg " /lab/ledger | tail -n 1) in *" stop 0") ;; *) exit 0;; esac
if {self.bin}/pg_ctl -D {self.data} status >/dev/null; then exit 0; fi  # it is promoted now
rm -rf {self.data}.new; {self.bin}/pg_basebackup -h {ADDRESS} -U postgres -D {self.data}.new -X stream -c fast
rm -rf {self.data}; mv {self.data}.new {self.data}; rm /var/lib/pgsql/tmp/PGSQL.lock; echo copied""", cwd="/"):
            m.run("crm", "resource", "cleanup", "pg", victim)


class PAF(PostgreSQL):
    """PostgreSQL under the agent of PostgreSQL Automatic Failover, which keeps its scores in permanent attributes."""
    name = "paf"
    unpack = "resource-agents-paf"
    quick = ()
    faults = ("power-off", "cable", "standby", "crash", "quorum")

    def __init__(self) -> None:
        super().__init__()
        self.text = f"""primitive pg ocf:noted:pgsqlms params bindir={self.bin} pgdata={self.data} pghost=/run/postgresql \\
  op start timeout=60s op stop timeout=60s op promote timeout=60s op demote timeout=60s op notify timeout=60s \\
  op monitor timeout=40s interval=2s role=Promoted op monitor timeout=40s interval=3s role=Unpromoted
clone pgc pg meta promotable=true notify=true
primitive pgip ocf:noted:IPaddr2 params ip={ADDRESS} cidr_netmask=24 nic=eth0 op monitor interval=10s timeout=20s
colocation pgip-with inf: pgip pgc:Promoted
order pgip-up Mandatory: pgc:promote pgip:start symmetrical=false
order pgip-down Mandatory: pgc:demote pgip:stop symmetrical=false
"""

    def disks(self, lab: Lab) -> None:
        super().disks(lab)
        for node in lab.nodes:
            disk = f"{lab.dir}/disks/{node}"
            shutil.copytree(f"{lab.unpacked}/usr/lib/ocf", f"{disk}/usr/lib/ocf", dirs_exist_ok=True)
            shutil.copy(f"{HERE}/noted", f"{disk}/usr/lib/ocf/resource.d/noted/pgsqlms")
            with open(f"{disk}/etc/paf.conf", "w") as f:
                f.write(f"primary_conninfo = 'host={ADDRESS} user=postgres application_name={node}'\n")
            with open(f"{disk}{self.data}/postgresql.conf", "a") as f:
                # While the only standby is away, each attempt of the client leaves a connection that waits for it.
                f.write(lab.fill("max_connections = 400\ninclude '/etc/paf.conf'\nsynchronous_standby_names = 'ANY 1 (@NODE_LIST@)'\n"
                                 "wal_retrieve_retry_interval = 1s\nwal_receiver_timeout = 10s\n"))
            if node != "n1":  # the agent promotes the one that was shut down as a primary
                run("runuser", "-u", "postgres", "--", "sh", "-euc", f"""cd {disk}{self.data}; : >standby.signal
sed "/^include/d" postgresql.conf >first.conf
{self.bin}/pg_ctl -D . -o "-c config_file=$PWD/first.conf -c listen_addresses= -k $PWD" -l first.log -w start
{self.bin}/pg_ctl -D . -w stop""", cwd="/")

    def movable(self, lab: Lab) -> None:
        def score(node: str) -> int:
            return int(lab.any().run("crm_attribute", "-l", "forever", "-N", node, "-n", "master-pg", "-d", "-1", "-G", "-q"))
        lab.patient(lambda: all(score(n) > 1 for n in lab.nodes), 120)

    def repair(self, lab: Lab, victim: str) -> None:
        """Nothing is left to do after rebuild()."""

    def rebuild(self, lab: Lab, node: str) -> None:
        """A primary that was lost may have more than its successor, so PAF's manual has its data replaced."""
        data = f"{lab.dir}/disks/{node}{self.data}"
        if "in production" not in run("env", "LC_ALL=C", f"{self.bin}/pg_controldata", data):
            return

        def copy() -> str:
            shutil.rmtree(data, ignore_errors=True)
            return run("runuser", "-u", "postgres", "--", f"{self.bin}/pg_basebackup", "-h", ADDRESS, "-D", data, "-c", "fast", cwd="/")
        shutil.chown(os.path.dirname(data), "postgres", "postgres")
        lab.patient(copy, 120, 1)


class Redis(Service):
    name = "redis"
    exclusive, promotable, clones = ("redip",), {"red": 1}, ("red",)
    order = ((("promote", "red"), ("start", "redip")), (("demote", "red"), ("stop", "redip")))
    main, moved, returns = "redip", "redip", True
    client, process, killed = clients.Redis, "redis-server", ("red", "redip")
    prepare = "mkdir -p /run/redis /var/log/redis /var/lib/redis; chown redis:redis /run/redis /var/log/redis /var/lib/redis"
    text = f"""primitive red ocf:noted:redis params config=/lab/redis.conf op monitor interval=2s role=Promoted timeout=60s op monitor interval=6s role=Unpromoted timeout=60s \\
  op start timeout=120s op stop timeout=120s op promote timeout=120s op demote timeout=120s op notify timeout=90s
clone redc red meta promotable=true notify=true
primitive redip ocf:noted:IPaddr2 params ip={ADDRESS} cidr_netmask=24 nic=eth0 op monitor interval=10s timeout=20s
colocation redip-with inf: redip redc:Promoted
order redip-up Mandatory: redc:promote redip:start symmetrical=false
order redip-down 0: redc:demote redip:stop symmetrical=false
"""

    def disks(self, lab):
        with open(f"{lab.dir}/common/redis.conf", "w") as f:
            f.write("bind 0.0.0.0\nprotected-mode no\nport 6379\ndir /var/lib/redis\ndbfilename dump.rdb\nsave 60 1\nappendonly yes\nappendfsync always\n"
                    "logfile /var/log/redis/redis.log\nunixsocket /run/redis/redis.sock\nrepl-timeout 10\nrepl-diskless-sync-delay 0\n")


class MySQL(Service):
    """What the two ways of replicating MariaDB have in common."""
    client, process = clients.MariaDB, "mariadbd"
    settings = ""

    @property
    def prepare(self):
        # The socket is where the clients of Debian look for it.
        return f"""mkdir -p /run/mysqld /var/log/mysql
chown mysql:mysql /run/mysqld /var/log/mysql
cat >/etc/mysql/lab.cnf <<C
[mysqld]
user=mysql
datadir=/var/lib/mysql
socket=/run/mysqld/mysqld.sock
pid-file=/run/mysqld/mysqld.pid
bind-address=0.0.0.0
skip-name-resolve
innodb_buffer_pool_size=32M
innodb_log_file_size=16M
innodb_flush_log_at_trx_commit=1
sync_binlog=1
{self.settings}
C
sed -i "s/@NODE@/$(hostname)/; s/@NUMBER@/$(hostname | tr -d n)/" /etc/mysql/lab.cnf"""

    def disks(self, lab):
        first, *others = (f"{lab.dir}/disks/{n}/var/lib/mysql" for n in lab.nodes)
        os.makedirs(first)
        shutil.chown(first, "mysql", "mysql")
        run("mariadb-install-db", "--no-defaults", "--user=mysql", f"--datadir={first}", "--skip-test-db", "--auth-root-authentication-method=normal")
        # With a binary log, which all copies share: the agent promotes by its position, so there has to be one, and on others than
        # the writer it is that of a replica.
        door = f"{first}/door"
        server = subprocess.Popen(["mariadbd", "--no-defaults", "--user=mysql", f"--datadir={first}", f"--socket={door}", "--skip-networking", "--server-id=1",
                                   "--log-bin=bin", "--log-basename=lab", "--innodb-buffer-pool-size=32M"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        lab.patient(lambda: run("mariadb", "--no-defaults", f"--socket={door}", "-e", """create user app@'%'; create database test;
create table test.t (n bigint primary key) engine=innodb; grant all on test.* to app@'%';
create user repl@'%' identified by 'rp'; grant all on *.* to repl@'%' with grant option;
set global gtid_slave_pos = @@gtid_binlog_pos"""), 60)
        server.terminate()
        server.wait()
        for d in others:
            os.makedirs(os.path.dirname(d), exist_ok=True)
            run("cp", "-a", first, d)


class MariaDB(MySQL):
    name = "mariadb"
    exclusive, promotable, clones = ("myip",), {"my": 1}, ("my",)
    order = ((("promote", "my"), ("start", "myip")), (("demote", "my"), ("stop", "myip")))
    main, moved, killed = "myip", "myip", ("my", "myip")
    # Without "move": the agent chooses one machine, by its data, and where that is banned none is promoted.
    faults = ("kill", "power-off", "cable", "standby", "restart", "crash", "quorum")
    # One replica has each row before it is confirmed; what a promoted one had alone when it was lost is taken back when it is there again.
    settings = """server_id=@NUMBER@
log-bin=bin
log-basename=lab
gtid_strict_mode=1
log_slave_updates=1
rpl_semi_sync_master_enabled=ON
rpl_semi_sync_slave_enabled=ON
rpl_semi_sync_master_wait_point=AFTER_SYNC
rpl_semi_sync_master_timeout=3600000
init-rpl-role=SLAVE"""
    # Before a demote the agent makes the primary read-only. Without a replica that waits for a commit which cannot end, so the
    # notification takes its whole timeout.
    text = f"""primitive my ocf:noted:mariadb params binary=/usr/sbin/mariadbd config=/etc/mysql/lab.cnf pid=/run/mysqld/mysqld.pid socket=/run/mysqld/mysqld.sock \\
  node_list="@NODES@" replication_user=repl replication_passwd=rp test_user=root test_table=mysql.user \\
  op start timeout=120s op stop timeout=120s op promote timeout=120s op demote timeout=120s op notify timeout=30s \\
  op monitor interval=2s role=Promoted timeout=30s op monitor interval=5s role=Unpromoted timeout=30s
clone myc my meta promotable=true notify=true
primitive myip ocf:noted:IPaddr2 params ip={ADDRESS} cidr_netmask=24 nic=eth0 op monitor interval=10s timeout=20s
colocation myip-with inf: myip myc:Promoted
order myip-up Mandatory: myc:promote myip:start symmetrical=false
order myip-down 0: myc:demote myip:stop symmetrical=false
"""


class Galera(MySQL):
    name = "galera"
    exclusive, promotable, clones = ("galip",), {"gal": 3}, ("gal",)
    order = both("gal", "promote", "galip")
    main, moved, killed = "galip", "galip", ("gal", "galip")
    # One of two machines is no majority for Galera itself, and would fail its monitor. With pc.ignore_sb it leaves that to fencing.
    # The agent fails the promotion of a joiner that has not caught up 2 s after it has written its process id. So what a machine has
    # missed is applied in parallel, and without a sync for each row: the other machines have those.
    settings = """wsrep_slave_threads=4
innodb_flush_log_at_trx_commit=2
binlog_format=row
default_storage_engine=InnoDB
innodb_autoinc_lock_mode=2
wsrep_on=ON
wsrep_provider=/usr/lib/galera/libgalera_smm.so
wsrep_cluster_name=lab
wsrep_cluster_address=gcomm://@NODE_LIST@
wsrep_node_name=@NODE@
wsrep_node_address=10.77.0.@NUMBER@
wsrep_sst_method=rsync
wsrep_provider_options='gcache.size=32M;pc.ignore_sb=@PAIR@'"""
    text = f"""primitive gal ocf:noted:galera params binary=/usr/bin/mysqld_safe config=/etc/mysql/lab.cnf pid=/run/mysqld/mysqld.pid socket=/run/mysqld/mysqld.sock \\
  wsrep_cluster_address="gcomm://@NODE_LIST@" \\
  op start timeout=120s op stop timeout=120s op promote timeout=300s op demote timeout=120s \\
  op monitor interval=2s role=Promoted timeout=30s op monitor interval=5s role=Unpromoted timeout=30s
clone galc gal meta promotable=true promoted-max=@SIZE@
primitive galip ocf:noted:IPaddr2 params ip={ADDRESS} cidr_netmask=24 nic=eth0 op monitor interval=10s timeout=20s
colocation galip-with inf: galip galc:Promoted
order galip-after Mandatory: galc:promote galip:start
"""


class Units(Service):
    """Units of systemd, on machines that a systemd boots and shuts down."""
    name = "units"
    systemd = True
    exclusive = ("ip", "store", "web")
    order = (*both("ip", "start", "store"), *both("store", "start", "web"))
    main, moved = "web", "site"
    client, process, killed = clients.Web, "http.server", ("web",)
    faults = (*Service.faults, "shutdown")
    quick = ("restart", "shutdown")
    text = f"""primitive ip ocf:noted:IPaddr2 params ip={ADDRESS} cidr_netmask=24 nic=eth0 op monitor interval=5s timeout=20s
primitive store systemd:lab-stores op monitor interval=5s timeout=20s
primitive web systemd:lab-web op monitor interval=1s timeout=20s
group site ip store web meta resource-stickiness=100
"""

    def disks(self, lab):
        os.makedirs(f"{lab.dir}/common/units")
        shutil.copy(f"{HERE}/../../cmd/packaging/quorated.service", f"{lab.dir}/common/units")
        with open(f"{lab.dir}/common/note", "w") as f:
            f.write('#!/bin/bash\nprintf "%s %s %s %s %s\\n" "$EPOCHREALTIME" "$(hostname)" "$@" >>/lab/ledger\n')
        os.chmod(f"{lab.dir}/common/note", 0o755)
        for name, program in (("store", "/bin/sleep infinity"), ("web", "/usr/bin/python3 -m http.server 80 --directory /srv")):
            with open(f"{lab.dir}/common/units/lab-{name}.service", "w") as f:
                f.write(f"""[Unit]
After=default.target
[Service]
ExecStartPre=/lab/note {name} start begins
ExecStart={program}
ExecStartPost=/bin/sh -c 'sleep 0.3; /lab/note {name} start 0'
ExecStop=/lab/note {name} stop begins
ExecStopPost=/lab/note {name} stop 0
""")
        # The cluster knows the store by a handle, as Debian's postgresql.service is one: that is down before its part is.
        with open(f"{lab.dir}/common/units/lab-stores.service", "w") as f:
            f.write("[Unit]\nWants=lab-store.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n")
        with open(f"{lab.dir}/common/units/lab-store.service", "a") as f:
            f.write("ExecStop=/bin/sleep 0.1\n[Unit]\nPartOf=lab-stores.service\nBefore=lab-stores.service\n")


class Slow(Service):
    """A promotion that takes its time, and one that has to wait for it; a live migration that must not become a restart."""
    name = "slow"
    exclusive, promotable, clones = ("dep", "vm"), {"sl": 1}, ("sl",)
    order = both("sl", "promote", "dep")
    main, moved = "dep", "vm"
    faults = ("power-off", "standby", "move", "restart", "crash", "quorum")
    quick = ("move", "crash")
    text = """primitive sl ocf:noted:Slow op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted
clone slc sl meta promotable=true notify=true
primitive dep ocf:noted:Dummy op monitor interval=10s
colocation dep-with inf: dep slc:Promoted
order dep-after Mandatory: slc:promote dep:start
primitive vm ocf:noted:Slow meta allow-migrate=true resource-stickiness=100 op monitor interval=10s
"""


ALL = {k.name: k for k in (Nginx, PostgreSQL, PAF, Redis, MariaDB, Galera, Units, Slow)}
