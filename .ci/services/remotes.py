#!/usr/bin/env python3
"""Follows docs/guides/remote-node.md with PostgreSQL on the remote node, and then causes faults. Needs root."""
import sys
import time

import database
import scenario
from database import MEMBERS, ONCE, OTHER, Database, crash, host_crash, kill, kill_daemon
from machines import NODES
from scenario import Outcome, expect, says

# The database starts on a member, and moves back.
THERE_AND_BACK = dict.fromkeys(ONCE, 2)


class Remote(Database):
    guide, name = "guides/remote-node", "store1"

    def provide(self) -> None:
        self.other.on()
        self.lab.recovered = lambda victim: self.active("vip") not in ([], [victim])

    def on_member(self) -> None:
        self.until("the database on a member", lambda: self.host("vip").name in MEMBERS)


def shown(d: Remote) -> Outcome:
    says(d.crm("explain", "pg"), OTHER)
    says(d.crm("drill", "node", OTHER), "pg")
    says(d.crm("metrics"), f'node="{OTHER}"')
    says(d.other.run("crm_node", "-n"), OTHER)
    d.other.run("crm_attribute", "-l", "forever", "-n", "rack", "-v", "7")
    says(d.crm("node", "attribute", OTHER, "show", "rack"), "7")
    d.other.run("crm", "audit", "verify")
    return Outcome()


def secrets(d: Remote) -> Outcome:
    """The node gets the secret of the resource that it runs, and is not even asked about another one with a secret."""
    for name, node in (("near", "n1"), ("far", OTHER)):
        d.lab.any().run("crm", "secret", "set", name, input=f"/run/secret-of-{name}")
        d.lab.configure(f"primitive {name} ocf:noted:Dummy params state=ref:store:{name}\nlocation {name}-on {name} inf: {node}\n")
    d.rest()
    d.other.run("test", "-e", "/run/secret-of-far")
    runs = d.other.run("crm", "audit", "show")
    expect("resource=far " in runs and "resource=near " not in runs, runs)
    d.crm("-w", "resource", "stop", "near", "far")
    d.crm("configure", "delete", "near", "far")
    d.crm("secret", "rm", "near")
    d.crm("secret", "rm", "far")
    return Outcome()


def standby(d: Remote) -> Outcome:
    d.crm("-w", "node", "standby", OTHER)
    d.on_member()
    d.crm("node", "online", OTHER)
    return Outcome(THERE_AND_BACK)


def restart(d: Remote) -> Outcome:
    """The daemon of the remote node stops in order."""
    d.other.restart_daemon()
    d.on_member()
    return Outcome(THERE_AND_BACK)


def host_restart(d: Remote) -> Outcome:
    d.relay().restart_daemon()
    return Outcome()


def host_power_off(d: Remote) -> Outcome:
    m = d.relay()
    m.off()
    return Outcome(fenced=[m.name])


def host_cable(d: Remote) -> Outcome:
    m = d.relay()
    m.cable(False)
    d.happens("the fencing", m.name, "power", "off")
    return Outcome(fenced=[m.name])


def one_path(d: Remote, new_process: bool = False) -> Outcome:
    """Only the member that holds the connection does not reach the node."""
    m = d.relay()
    d.other.run("ip", "route", "add", "blackhole", NODES[m.name])
    if new_process:
        kill_daemon(m)
    d.until("another connection", lambda: d.relay() != m and d.other.run("crm_node", "-q").strip() == "1")
    d.other.run("ip", "route", "del", "blackhole", NODES[m.name])
    return Outcome()


def one_path_crash(d: Remote) -> Outcome:
    return one_path(d, new_process=True)


def cable(d: Remote) -> Outcome:
    d.other.cable(False)
    d.on_member()
    return Outcome(THERE_AND_BACK, [OTHER])


def freeze(d: Remote) -> Outcome:
    database.freeze(d.other)
    d.on_member()
    return Outcome(THERE_AND_BACK, [OTHER])


def power_off(d: Remote) -> Outcome:
    d.other.off()
    d.on_member()
    return Outcome(THERE_AND_BACK, [OTHER])


def both_power_off(d: Remote) -> Outcome:
    """The node is lost together with the member that holds its connection."""
    m = d.relay()
    m.off()
    d.other.off()
    d.on_member()
    return Outcome(THERE_AND_BACK, [m.name, OTHER])


def members_power_off(d: Remote) -> Outcome:
    """The node knows nothing of quorum: its database serves on while no member runs, and the cluster takes it back as it is."""
    members = [d.lab.nodes[name] for name in MEMBERS]
    for m in members:
        m.off()
    time.sleep(10)  # twice the quorum timeout
    since = time.time()
    d.until("a write", lambda: d.client.sure > since)
    for m in members:
        m.on()
    return Outcome()


def mistyped_address(d: Remote) -> Outcome:
    """The address of a node that runs resources is not changed, since a wrong one would get it fenced."""
    for command in (f"crm resource param {OTHER} set server 10.77.0.9", f"crm_resource -r {OTHER} -p port -v 3122"):
        says(d.lab.any().run("sh", "-c", f"! {command} 2>&1"), "would be fenced")
    return Outcome()


def unmanaged_service(d: Remote) -> None:
    d.lab.configure(f"primitive far ocf:noted:Dummy op monitor interval=5s\nlocation far-on far 100: {OTHER}\n")
    d.until("the service", lambda: d.active("far") == [OTHER])
    d.crm("-w", "resource", "unmanage", "far")


def remove_service(d: Remote) -> None:
    d.crm("-w", "resource", "stop", "far")
    d.crm("configure", "delete", "far")


def left_running(d: Remote) -> Outcome:
    """The connection is stopped under a service that is not managed."""
    unmanaged_service(d)
    d.crm("-w", "resource", "stop", OTHER)
    d.on_member()
    says(d.crm("status"), f"far may still run on {OTHER}, whose connection is stopped")
    expect(d.verdict() != "healthy", d.crm("status"))
    d.crm("-w", "resource", "start", OTHER)
    d.crm("-w", "resource", "manage", "far")
    expect(d.active("far") == [OTHER], f"far is up on {d.active('far')}")
    remove_service(d)
    return Outcome(THERE_AND_BACK)


def connection_deleted(d: Remote) -> Outcome:
    """The connection is deleted under a service that is not managed. That moves only after a fencing."""
    connection = d.lab.any().run("cibadmin", "--query", "--xpath", f"//primitive[@id='{OTHER}']")
    unmanaged_service(d)
    d.lab.any().run("cibadmin", "--delete", "--xml-text", connection)
    d.on_member()
    d.until("the warning", lambda: f"far may still run on {OTHER}" in d.crm("status"))
    d.lab.fence_seconds = 5
    says(d.lab.any().run("sh", "-c", "crm resource manage far 2>&1"), f"{OTHER} is fenced")
    says(d.crm("status"), f"{OTHER} is not connected, and may still run managed resources")
    d.until("the service on a member", lambda: d.host("far").name in MEMBERS)
    d.lab.fence_seconds = 0
    remove_service(d)
    d.lab.any().run("cibadmin", "--create", "--scope", "resources", "--xml-text", connection)
    return Outcome(THERE_AND_BACK, [OTHER])


def without_fencing(d: Remote) -> Outcome:
    """With fencing off, the services of a node that has lost its power are recovered all the same."""
    d.crm("-w", "configure", "property", "stonith-enabled=false")
    d.other.off()
    d.on_member()
    d.other.on()
    d.until("the database on its node", lambda: d.active("vip") == [OTHER])
    d.crm("-w", "configure", "property", "stonith-enabled=true")
    return Outcome(THERE_AND_BACK)


def mistakes(d: Remote) -> Outcome:
    """A wrong token, a node that has not joined and a wrong address hold up no other service, and nobody is fenced."""
    d.crm("-w", "resource", "stop", OTHER)
    token = d.crm("cluster", "token", "create", "late").strip()
    refusal = d.other.run("sh", "-c", f"! crm cluster join {token} --remote --node late 2>&1")
    says(refusal, "--remote")
    d.crm("resource", "param", OTHER, "set", "server", "10.77.0.9")
    d.crm("resource", "start", OTHER)
    begin = time.time()
    d.lab.configure("primitive late ocf:pacemaker:remote params server=10.77.0.8\nprimitive other ocf:noted:Dummy\n")
    d.until("the other service", lambda: d.active("other"))
    expect(time.time() - begin < 30, "the other service has waited for the start of a connection")
    d.until("the failure", lambda: "10.77.0.9 port 3121" in d.crm("status"))
    says(d.crm("status"), "late has not joined")
    expect(d.verdict() != "healthy", d.crm("status"))
    d.crm("-F", "configure", "delete", "late", "other")
    d.crm("resource", "param", OTHER, "set", "server", NODES[OTHER])
    d.crm("resource", "cleanup", OTHER)
    return Outcome(THERE_AND_BACK)


CASES = {case.__name__.replace("_", "-"): case for case in (
    shown, secrets, crash, host_crash, host_restart, one_path, one_path_crash, host_power_off, host_cable, cable, freeze, power_off,
    both_power_off, members_power_off, restart, standby, kill, mistyped_address, left_running, connection_deleted, without_fencing,
    mistakes)}


if __name__ == "__main__":
    sys.exit(scenario.main(__doc__, Remote, CASES, list))
