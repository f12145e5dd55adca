#!/usr/bin/env python3
"""Fences with Debian's fence_aws, which needs root's credentials and a proxy. That proxy is a mock of EC2 and of its metadata. Needs root.

The machines have no route beyond their bridge, and the mock passes nothing on."""
import http.server
import ssl
import subprocess
import sys
import threading
import time
import urllib.parse
from typing import cast

import bundles
import kinds
import scenario
from machines import CLIENT, NODES, Lab
from scenario import Outcome, expect, says

PACKAGES = {"fence-agents": "/usr/sbin/fence_aws", "python3-boto3": "/usr/lib/python3/dist-packages/boto3", "openssl": "/usr/bin/openssl",
            "resource-agents": "/usr/lib/ocf/resource.d/heartbeat/Dummy"}
ENDPOINT, KEY, PORT = "ec2.eu-central-1.amazonaws.com", "KEYOFTHELAB", 3128
# Longer than the 60 s after which fence_aws gives up, unless it knows that a cluster has called it.
SLOW_STOP = 65


class Cloud(http.server.ThreadingHTTPServer):
    def __init__(self, lab: Lab, tls: ssl.SSLContext) -> None:
        super().__init__((CLIENT, PORT), Proxy)
        self.lab, self.tls = lab, tls
        self.stopping: set[str] = set()

    def state(self, node: str) -> str:
        return "stopping" if node in self.stopping else {"on": "running", "off": "stopped"}[self.lab.switch("status", node)]

    def stop(self, node: str) -> None:
        self.lab.switch("off", node)
        self.stopping.discard(node)

    def answer(self, action: str, nodes: list[str]) -> str:
        for node in nodes:
            if action == "StopInstances":
                self.stopping.add(node)
                threading.Thread(target=self.stop, args=(node,), daemon=True).start()
            elif action == "StartInstances":
                self.lab.switch("on", node)
        items = "".join(f"<item><instanceId>i-{n}</instanceId><instanceState><name>{self.state(n)}</name></instanceState></item>" for n in nodes or NODES)
        found = f"<reservationSet><item><instancesSet>{items}</instancesSet></item></reservationSet>" if action == "DescribeInstances" else ""
        return f"<{action}Response>{found}</{action}Response>"


class Proxy(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def reply(self, code: int, text: str) -> None:
        self.send_response(code)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def do_PUT(self) -> None:
        self.reply(200, "token")

    def do_GET(self) -> None:
        """The metadata: the id of the instance that asks."""
        self.reply(200, next(f"i-{name}" for name, address in NODES.items() if address == self.client_address[0]))

    def do_CONNECT(self) -> None:
        self.reply(200, "")
        self.request = cast(Cloud, self.server).tls.wrap_socket(self.request, server_side=True)
        self.setup()
        self.close_connection = False

    def do_POST(self) -> None:
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if f"Credential={KEY}/" not in self.headers["Authorization"]:
            self.reply(401, "<Response><Errors><Error><Code>AuthFailure</Code></Error></Errors></Response>")
            return
        nodes = [value.removeprefix("i-") for value in form.values() if value.startswith("i-")]
        self.reply(200, cast(Cloud, self.server).answer(form["Action"], nodes))

    def log_message(self, *_: object) -> None:
        pass


class Application(kinds.Service):
    exclusive = ("app",)


class Instances(scenario.Scenario):
    service = Application()
    prepare = f"""mkdir -p /root/.aws
printf '[default]\\naws_access_key_id = {KEY}\\naws_secret_access_key = secret\\n' >/root/.aws/credentials"""

    def set_up(self) -> None:
        lab = self.lab
        certificate, key = f"{lab.dir}/common/cloud.pem", f"{lab.dir}/cloud.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=mock", "-addext", f"subjectAltName=DNS:{ENDPOINT}",
                        "-keyout", key, "-out", certificate], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        threading.Thread(target=Cloud(lab, tls).serve_forever, daemon=True).start()
        for m in lab.nodes.values():
            with open(f"{lab.dir}/disks/{m.name}/etc/quorate/quorated.toml", "w") as f:
                f.write(f'[environment]\nhttp_proxy = "http://{CLIENT}:{PORT}"\nhttps_proxy = "http://{CLIENT}:{PORT}"\nAWS_CA_BUNDLE = "/lab/cloud.pem"\n')
            m.on()
        lab.form_cluster("lab", list(lab.nodes.values()))
        plugs = ";".join(f"{name}:i-{name}" for name in lab.nodes)
        lab.configure(f'primitive power stonith:fence_aws params region=eu-central-1 pcmk_host_map="{plugs}" op monitor interval=60s\n'
                      "primitive app ocf:noted:Dummy op monitor interval=5s\nproperty fencing-timeout=120s\n")

    def settle(self) -> None:
        self.until("all machines", lambda: all(m.outer for m in self.lab.nodes.values()))
        self.at_rest(list(self.lab.nodes.values()))
        says(self.lab.any().run("crm", "status"), "Health: Healthy")

    def gap(self, begin: float) -> float:
        starts = [t for t, _, *what in self.records() if t > begin and what == ["app", "start", "0"]]
        return starts[0] - begin if starts else 0


def fence_test(s: Instances) -> Outcome:
    s.lab.any().run("crm", "fence", "test")
    return Outcome()


def cable(s: Instances) -> Outcome:
    m = s.host("app")
    s.lab.recovered = lambda _: s.active("app") not in ([], [m.name])
    m.cable(False)
    s.until("the failover", lambda: s.lab.recovered(m.name))
    return Outcome({"app": 1}, [m.name])


def slow_stop(s: Instances) -> Outcome:
    since, s.lab.fence_seconds = time.time(), SLOW_STOP
    outcome = cable(s)
    expect(s.gap(since) > SLOW_STOP, "the service has moved before the instance was stopped")
    return outcome


CASES = {case.__name__.replace("_", "-"): case for case in (fence_test, cable, slow_stop)}

if __name__ == "__main__":
    sys.exit(scenario.main(__doc__, Instances, CASES, lambda: bundles.install(PACKAGES)))
