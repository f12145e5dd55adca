"""The cases of the lab. One that is named after "back" begins with Quorate in charge, and any other with Pacemaker."""
import json
import re

import judge
from cluster import GOALS, Cluster, expect
from machines import CRM, IDS, until

HOLD = """#!/bin/bash
[ "$1" != mask ] || { touch /run/masking; until [ -e /run/placed ]; do sleep 0.1; done; }
exec -a systemctl /usr/bin/systemctl.real "$@"
"""
BUNDLE = """<bundle id="box"><podman image="localhost/box:1"/><network ip-range-start="10.77.0.110" host-netmask="24" host-interface="eth0">
<port-mapping id="box-port" port="80"/></network></bundle>"""
GUEST = """<primitive id="vm" class="ocf" provider="traced" type="Lazy"><meta_attributes id="vm-meta">
<nvpair id="vm-role" name="target-role" value="Stopped"/><nvpair id="vm-node" name="remote-node" value="far"/></meta_attributes></primitive>"""


def round_trip(c: Cluster) -> None:
    """What the guide says: inspect, rehearse, move, lose a node, change something, and move back."""
    n1, n2 = c.n["n1"], c.n["n2"]
    since = len(c.events())
    report = json.loads(c.must("n2", "inspect --output json"))
    expect(any("cibsecret" in f["text"] for f in report["findings"]), f"inspect says nothing of cibsecret: {report}")
    c.must("n2", "run --rehearse")
    expect(c.manager() == "Pacemaker", "Pacemaker does not manage during the rehearsal")
    for order in ("node standby n2", "configure primitive lost ocf:traced:Lazy", "resource stop geo", "--force node fence n1"):
        expect("has only a copy" in n1.sh(f"! {CRM} {order} 2>&1"), f"the rehearsal does not refuse crm {order}")
    c.judge(since)

    # The rehearsal goes stale: Pacemaker moves a service, and gets another configuration.
    target = min(set(c.n) - judge.Places(c.events()).active["hidden"])
    n1.sh(f"crm_resource --resource hidden --move --node {target}; crm_attribute --node n2 --name rack --update 12")
    until("hidden to move", lambda: judge.Places(c.events()).active["hidden"] == {target})
    n1.sh("crm_resource --resource hidden --clear")
    c.settle()
    expect("quorate" not in (c.lab.shared / "alerts").read_text(), "Quorate has called an alert agent during the rehearsal")

    since = len(c.events())
    c.must("n1", "run", measure=True)
    c.managed_by("Quorate")
    c.judge(since)
    until("the guards to end", lambda: all(m.sh("! systemctl is-active quorate-migrate") for m in c.n.values()))
    for name in c.n:
        expect(f"{name}({IDS[name]})" in n1.sh(f"{CRM} node list"), f"{name} has another id")
    holder = c.n[min(judge.Places(c.events()).active["unit"])]
    expect("Restart=no" in holder.sh("cat /run/systemd/system/lab.service.d/zz-quorate.conf"), "systemd may restart the adopted unit")

    since, victim = len(c.events()), min(set(c.n) - {"n1"}, key=lambda n: n not in judge.Places(c.events()).promoted["lazy"])
    if c.lab.setup.fencing == "disk":
        c.n[victim].cut()  # it has to find the message in its slot
    else:
        with c.lab.power:
            c.n[victim].power_off()
    c.recover(victim, since)
    c.judge(since, victim)

    n1.sh(f"{CRM} configure primitive added ocf:traced:Lazy params passwd=sealed op monitor interval=20s timeout=60s")
    c.resources.append("added")
    c.settle()
    since = len(c.events())
    c.must("n2", "back", measure=True)
    c.managed_by("Pacemaker")
    c.settle()
    c.judge(since)
    cib = n2.sh("cibadmin --query")
    for part in ('id="added"', 'value="lrm://"', 'granted="true"', "fail-count-flaky", "dc-version", "cluster-infrastructure"):
        expect(part in cib, f"the CIB has no {part}")
    expect("maintenance-mode" not in cib and "by-cibsecret" not in cib, "the CIB has what does not belong there")
    expect(n2.sh("crm_attribute --node n2 --name rack --query --quiet").strip() == "12", "n2 has lost its attribute")


def refusals(c: Cluster) -> None:
    """What cannot be moved is named, and Pacemaker stays in charge."""
    n1, n2 = c.n["n1"], c.n["n2"]
    since = len(c.events())
    for make, undo, cause in [
        ("chmod g+w /usr/sbin/fence_lab", "chmod g-w /usr/sbin/fence_lab", "others than root can change /usr/sbin/fence_lab"),
        ("systemd-run --unit=rider --property=PartOf=corosync.service sleep 600", "systemctl stop rider", "rider.service would stop with corosync"),
        ("cp /bin/sleep /root/sbd; systemd-run --unit=named /root/sbd 600", "systemctl stop named", "sbd runs"),
        ("mv /root/.ssh/id_ed25519 /root/away", "mv /root/away /root/.ssh/id_ed25519", "root cannot log in from there to n1"),
        ("mv /root/.ssh /root/away", "mv /root/away /root/.ssh", "it was not inspected"),
    ]:
        n2.sh(make)
        c.refused("n1", "run", cause)
        n2.sh(undo)
    n1.sh("test ! -e /var/lib/quorate/node")

    # A service that Quorate's probes do not find, because only the environment of Pacemaker makes its agent work.
    agent, wrong = "/usr/lib/ocf/resource.d/traced/Dummy", r"2i [ $1 != monitor ] || grep -q pacemaker.service /proc/self/cgroup || exit 7"
    for m in c.n.values():
        m.sh(f"sed -i '{wrong}' {agent}")
    c.refused("n1", "run", "Quorate would start geo")
    for m in c.n.values():
        m.sh(f"sed -i 2d {agent}")

    # A handover that takes too long is called off.
    c.refused("n1", "run --limit 1ms", "took more than")
    c.must("n1", "back")
    c.managed_by("Pacemaker")
    c.judge(since)


def history(c: Cluster) -> None:
    """Both managers agree on what this Pacemaker has decided, also by the files of a crm_report."""
    output = c.must("n1", "inspect --history")
    print("   ", output[output.index("On "):].strip())
    counts = re.search(r"On (\d+) of (\d+) decisions", output)
    expect(counts and int(counts[1]) > 0 and "not compared" not in output, output)
    c.n["n1"].sh("cd /root; crm_report --single-node --from \"$(date -d '-1 hour' '+%F %T')\" report </dev/null")
    expect("Nothing blocks" in c.must("n1", "inspect /root/report.tar.*"), "the report blocks")


def handler(c: Cluster) -> None:
    """A constraint that DRBD's handler places at the last moment of Pacemaker, or afterwards, reaches Quorate."""
    def place(name: str) -> None:
        constraint = f'<rsc_location id="drbd-fence-by-handler-{name}" rsc="db-clone" role="Promoted" node="nowhere" score="-INFINITY"/>'
        c.n["n2"].sh(f"cibadmin -C -o constraints -X '{constraint}'")

    def on_step(line: str) -> None:
        if "masking and stopping" in line:
            c.n["n2"].sh("until [ -e /run/masking ]; do sleep 0.1; done")
            c.n["n2"].sh("ln -sfn /usr/lib/quorate/pacemaker /usr/lib/quorate/tools")
            place("late")
            c.n["n2"].sh("sleep 1; ln -sfn /usr/libexec/quorate /usr/lib/quorate/tools; touch /run/placed")

    # systemctl holds the handover up, as if the handler had begun just before the tools were switched.
    since = len(c.events())
    c.n["n2"].sh("cat >/usr/local/bin/hold; chmod +x /usr/local/bin/hold; mv /usr/bin/systemctl /usr/bin/systemctl.real; "
                 "ln -s /usr/local/bin/hold /usr/bin/systemctl", stdin=HOLD)
    code, output = c.migrate("n2", "run", on_step)
    c.n["n2"].sh("mv /usr/bin/systemctl.real /usr/bin/systemctl")
    expect(code == 0, output)
    place("after")
    c.must("n1", "back")
    for name in ("late", "after"):
        c.refused("n1", "inspect", f"drbd-fence-by-handler-{name}")
        c.n["n1"].sh(f"cibadmin -D -X '<rsc_location id=\"drbd-fence-by-handler-{name}\"/>'")
    c.settle()
    c.judge(since)


def outside(c: Cluster) -> None:
    """A guest and booth are refused in both directions until the remedies are followed. A bundle without a primitive
    goes along. No pacemaker-remoted, boothd or podman runs here."""
    n1 = c.n["n1"]
    n1.sh("cibadmin --create --scope resources --xml-pipe", stdin=BUNDLE)
    c.resources.append("box-podman-0")
    c.settle()
    since = len(c.events())
    n1.sh("cibadmin --create --scope resources --xml-pipe", stdin=GUEST)
    n1.sh("crm_ticket --ticket siteB --set-attr owner --attr-value 1")
    c.settle()
    for cause in ("primitive vm: a guest node cannot", "ticket siteB: booth manages it"):
        c.refused("n1", "run", cause)
    n1.sh("crm_resource --resource vm --meta --delete-parameter remote-node; crm_ticket --ticket siteB --cleanup")
    n1.sh("""cibadmin --create --scope nodes --xml-text '<node id="far" uname="far" type="remote"/>'""")  # as its standby leaves it
    c.refused("n1", "run", "crm_node --force --remove far")
    n1.sh("test ! -e /var/lib/quorate/node; crm_node --force --remove far")
    c.settle()
    expect("bundle box: its containers" in c.must("n1", "inspect"), "inspect says nothing of the bundle")
    c.must("n1", "run", measure=True)
    c.managed_by("Quorate")
    expect("Quorate" in {e.who for e in c.events()[since:] if e.resource == "box-podman-0"}, "Quorate does not know the container")

    n1.sh("crm_resource --resource vm --meta --set-parameter remote-node --parameter-value far")
    n1.sh("crm_ticket --ticket siteB --set-attr owner --attr-value 1")
    for cause in ("primitive vm: a guest node cannot", "ticket siteB: booth manages it"):
        c.refused("n1", "back", cause)
    n1.sh(f"! systemctl is-active pacemaker; {CRM} configure delete vm; crm_ticket --ticket siteB --cleanup")
    c.settle()
    c.must("n1", "back", measure=True)
    c.managed_by("Pacemaker")
    c.settle()
    c.judge(since)
    c.resources.remove("box-podman-0")
    n1.sh("crm_resource --resource box --resource-type bundle --delete")
    c.settle()


def times(c: Cluster) -> None:
    """Round trips without a fault, for the time in which nobody manages."""
    since = len(c.events())
    for goal in [*GOALS] * 3:
        c.must("n2", goal, measure=True)
        c.settle()
    c.judge(since)


def unarmed(c: Cluster) -> None:
    """A watchdog that Quorate cannot arm shows only when sbd has ended. The cluster then goes back."""
    since, n3 = len(c.events()), c.n["n3"]
    settings = n3.sh("cat /etc/quorate/quorated.toml")
    n3.sh("sed -i -e '/^reset/d' -e 's|\"software\"|\"/dev/missing\"|' /etc/quorate/quorated.toml")
    c.refused("n1", "run --limit 1m", "no watchdog was armed on n3")
    expect(c.manager() == "Pacemaker", "Pacemaker does not manage again")
    c.must("n1", "back")
    n3.sh("cat >/etc/quorate/quorated.toml", stdin=settings)
    c.managed_by("Pacemaker")
    c.settle()
    c.judge(since)


def fault(c: Cluster, goal: str, step: str, kind: str, turn: bool) -> None:
    """A fault comes at a step, and a manager has to be in charge by itself. Then the administrator goes on, or with turn goes
    the other way. n1 is never lost."""
    c.fail_at_home()
    since, awaited = len(c.events()), step.split("+")
    victim = {"power": c.lab.names[-1], "cut": c.lab.names[-1], "own-power": "n2", "own-cut": "n2"}.get(kind)
    coordinator = "n1" if victim == "n2" and not kind.startswith("own-") else "n2"

    def on_step(line: str) -> None:
        if not awaited or awaited[0] not in line:
            return
        awaited.pop(0)
        if awaited:
            return
        if victim and kind.endswith("cut"):
            c.n[victim].cut()
        elif victim:
            with c.lab.power:
                c.n[victim].power_off()
        else:
            c.n[coordinator].sh(f"kill -{'KILL' if kind == 'kill' else 'INT'} $(cat /run/migrate.pid) || true")

    c.migrate(coordinator, goal, on_step)
    expect(not awaited, f"there was no step '{step}'")
    ended = len(c.events())
    until("a manager", lambda: any(e.who in judge.MANAGERS and e.operation not in ("probe", "fence") for e in c.events()[ended:]), limit=120)
    until("the status to name it", lambda: c.manager() in judge.MANAGERS, limit=60, every=3)
    if victim:
        c.recover(victim, since, fenceable=False)
    c.settle()
    then = next(g for g in GOALS if (g != goal) == turn)
    c.must("n1", then)
    c.managed_by(GOALS[then])
    c.settle()
    c.judge(since, victim)
