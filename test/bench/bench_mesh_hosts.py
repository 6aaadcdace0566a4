"""The mesh from one host to another, with mutual TLS, beside two HAProxies that were set up by hand for the same."""
import contextlib
import functools
import json
import os
import re
import subprocess
import textwrap
from typing import Any

from bench_proxy import DETOUR, HAPROXY, NGINX, SECONDS, TRACED, reader
from bench_rows import Rows
from cluster import ROOT, Cluster, Failed, Peer, wait
from fetch import fetched
from hosts import Namespaces

NET = "10.88.6"
FRONT, BACK = 1, 2
PORT, TLS_PORT = 9001, 9002

SERVICES = """
service: web
run: {exec: [%(nginx)s, -p, ., -c, nginx.conf]}
ports: {http: auto}
files: {nginx.conf: %(conf)s}
check: {http: /}
place: {require: {role: back}}
mesh: http
---
service: user
run: {exec: [/bin/sleep, "100000"]}
wants: [web]
place: {require: {role: front}}
"""

BY_HAND = {
    FRONT: """
frontend out
  bind 127.0.0.1:%(port)d
%(traced)s  default_backend out
backend out
  server back %(back)s:%(tls)d ssl crt %(folder)s/1.pem ca-file %(folder)s/2.crt verify required sni str(%(name)s)
""",
    BACK: """
frontend in
  mode tcp
  bind %(back)s:%(tls)d ssl crt %(folder)s/2.pem ca-file %(folder)s/1.crt verify required
  default_backend in
backend in
  mode tcp
  server web %(web)s
"""}


class Host(Peer):  # type: ignore[misc]
    def command(self, *flags: str) -> Any:
        return self.cluster.hosts.command(self.number, super().command(*flags))


class Pair(Cluster):  # type: ignore[misc]
    def __init__(self, hosts: Namespaces) -> None:
        super().__init__(2, net=NET)
        self.hosts = hosts
        self.peers = [Host(self, number) for number in (FRONT, BACK)]
        os.environ["PATH"] = os.path.dirname(fetched(["haproxy"], "usr/sbin/haproxy")) + ":" + os.environ["PATH"]

    def write(self, name: str, text: str) -> str:
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def begin(self) -> None:
        for peer, role in zip(self.peers, ("front", "back")):
            peer.start("--tag", "role=" + role)
        self.wait_alive(60)
        conf = json.dumps(textwrap.dedent(NGINX))
        self.peers[0].kith("apply", self.write("services.yaml", SERVICES % {"nginx": fetched(["nginx"], "usr/sbin/nginx"), "conf": conf}))
        self.wait_healthy(120)

    def run(self, *words: str) -> str:
        """On the host that calls."""
        return subprocess.run(self.hosts.command(FRONT, list(words)), capture_output=True, text=True, check=False, timeout=60).stdout

    def answers(self, at: str) -> bool:
        return self.run("curl", "-s", "-m", "5", "http://%s/" % at) == "ok"

    def median_us(self, at: str) -> float:
        said = self.run("wrk", "-t", "1", "-c", "1", "-d", "%ds" % SECONDS, "--latency", "http://%s/" % at)
        found = re.search(r"^ +50% +([0-9.]+)(us|ms)$", said, re.M)
        if not found or "Non-2xx" in said or "Socket errors" in said:
            raise Failed(said)
        return float(found.group(1)) * (1000 if found.group(2) == "ms" else 1)


def papers(*words: object) -> str:
    """Certificates as Kith's hosts have them (test/cluster/network/mesh_papers.c)."""
    program = os.path.join(os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build"), "test", "mesh-papers")
    return subprocess.run([program, *map(str, words)], capture_output=True, text=True, check=True).stdout


@contextlib.contextmanager
def by_hand(pair: Pair) -> Any:
    """Where the host that calls has it."""
    for host, service in ((FRONT, "user"), (BACK, "web")):
        pair.write("%d.pem" % host, papers("identity", host, service, 1, 3600))
        pair.write("%d.crt" % host, papers("authority", host))
    web = pair.peers[0].ask("endpoints", "web")[0]
    log = os.path.join(pair.folder, "by-hand.socket")
    words = {"port": PORT, "tls": TLS_PORT, "back": pair.peers[1].addr, "folder": pair.folder,
             "name": papers("name", BACK, "web", 1).strip(), "web": "%(addr)s:%(port)d" % web, "traced": TRACED % log}
    program, started = fetched(["haproxy"], "usr/sbin/haproxy"), []
    with reader(log):
        try:
            for host, text in BY_HAND.items():
                path = pair.write("by-hand-%d.cfg" % host, HAPROXY + text % words)
                started.append(subprocess.Popen(pair.hosts.command(host, [program, "-db", "-f", path]), stderr=subprocess.DEVNULL))
            at = "127.0.0.1:%d" % PORT
            wait("both HAProxies by hand answer", functools.partial(pair.answers, at), 30)
            yield at
        finally:
            for each in started:
                each.terminate()
                each.wait()


def between_hosts(rows: Rows, rounds: int) -> None:
    with Namespaces(2, NET) as hosts, Pair(hosts) as pair:
        pair.begin()
        own = wait("the mesh has web", lambda: pair.peers[0].ask("service", "web")["mesh"]["address"], 60)
        wait("it answers", functools.partial(pair.answers, own), 60)
        with by_hand(pair) as other:
            found = [(pair.median_us(own), pair.median_us(other)) for _ in range(rounds)]
    row = rows.row("a request to another host, mutual TLS", "p50", "us", must=DETOUR, versus="a hand-written HAProxy")
    row.kith_values += [kith for kith, _ in found]
    row.peer_values += [hand for _, hand in found]
