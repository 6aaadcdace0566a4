"""The mesh's HAProxy beside one whose configuration was written by hand: the detour, and ten unequal servers of which one becomes slow."""
import contextlib
import functools
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import textwrap
import threading
import time
from collections.abc import Iterator
from typing import Any

import procfs
from bench_rows import Rows
from cluster import ROOT, Cluster, Failed, wait
from fetch import fetched
from foreign import Foreign
from proxied import request

Endpoint = dict[str, Any]  # as `kith endpoints` tells it
NET, BY_HAND = "127.9.2", "127.9.2.99"
ROUNDS, SECONDS = 9, 1
DETOUR = 1.05        # times the hand-written one's median
SERVERS, BUSY = 10, 0.7
WORKERS = 4          # requests that a server works on at once
OVERLOAD, OVERLOAD_MS = 1.6, 250
SLOW = 1.3           # times the p99 without the slow one
RESTART_S = 4
FAILING = 0.5        # % of the requests that fail while one of ten servers answers with errors alone

NGINX = """
daemon off;
worker_processes 1;
pid nginx.pid;
error_log stderr;
events {}
http {
  access_log off;
  client_body_temp_path .;
  proxy_temp_path .;
  fastcgi_temp_path .;
  uwsgi_temp_path .;
  scgi_temp_path .;
  keepalive_requests 100000000;
  server { listen ${addr}:${port.http}; location / { return 200 "ok"; } }
}
"""

# A server with a few workers, whose requests wait for one; ten times slower while there is a file of its name, or with errors.
WORKER = """
import asyncio, os, sys
addr, port, slot, folder = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.argv[4]
work = %(first)g + %(step)g * slot
async def client(reader, writer):
    try:
        while True:
            await reader.readuntil(b"\\r\\n\\r\\n")
            if os.path.exists(os.path.join(folder, "bad-%%d" %% slot)):
                writer.write(b"HTTP/1.1 500 Bad\\r\\nContent-Length: 3\\r\\n\\r\\nbad")
                continue
            async with workers:
                await asyncio.sleep(work * (10 if os.path.exists(os.path.join(folder, "slow-%%d" %% slot)) else 1))
            writer.write(b"HTTP/1.1 200 OK\\r\\nContent-Length: 2\\r\\n\\r\\nok")
    except (asyncio.IncompleteReadError, ConnectionError):
        writer.close()
async def main():
    global workers
    workers = asyncio.Semaphore(%(workers)d)
    async with await asyncio.start_server(client, addr, port) as server:
        await server.serve_forever()
asyncio.run(main())
"""
FIRST_S, STEP_S = 0.04, 0.008  # what a request takes at the first server, and more at each next one

SERVICES = """
service: web
run: {exec: [%(nginx)s, -p, ., -c, nginx.conf]}
ports: {http: auto}
files: {nginx.conf: %(conf)s}
check: {http: /}
mesh: http
---
service: worker
count: %(servers)d
run: {exec: [/usr/bin/python3, %(worker)s, "${addr}", "${port.http}", "${slot}", %(folder)s]}
ports: {http: auto}
check: {tcp: http}
mesh: http
shed_load: true
---
service: user
run: {exec: [/bin/sleep, "100000"]}
wants: [web, worker]
"""

HAPROXY = """
global
  log /dev/null local0
defaults
  mode http
  timeout connect 5s
  timeout client 1m
  timeout server 1m
"""


# What a mesh does for each request, as people write it.
TRACED = """  log unix@%s format raw local0
  log-format "%%b %%s %%ST %%ts %%rc %%Tr"
  http-request set-var(txn.id) uuid(),regsub(-,,g)
  http-request set-header traceparent 00-%%[var(txn.id)]-%%[uuid(),regsub(-,,g),bytes(0,16)]-01 unless { req.hdr(traceparent) -m found }
"""


def backend(name: str, port: int, balance: str, endpoints: list[Endpoint], more: str = "") -> str:
    servers = "".join("  server s%d %s:%d\n" % (i, e["addr"], e["port"]) for i, e in enumerate(endpoints))
    return "frontend %s\n  bind %s:%d\n%s  default_backend %s\nbackend %s\n  balance %s\n%s" % (
        name, BY_HAND, port, more, name, name, balance, servers)


class Lab(Cluster):
    def __init__(self) -> None:
        super().__init__(1, net=NET)
        os.environ["PATH"] = os.path.dirname(fetched(["haproxy"], "usr/sbin/haproxy")) + ":" + os.environ["PATH"]

    def write(self, name: str, text: str) -> str:
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def begin(self) -> None:
        self.start()
        self.wait_alive(60)
        worker = self.write("worker.py", WORKER % {"first": FIRST_S, "step": STEP_S, "workers": WORKERS})
        text = SERVICES % {"nginx": fetched(["nginx"], "usr/sbin/nginx"), "conf": json.dumps(textwrap.dedent(NGINX)), "servers": SERVERS,
                           "worker": worker, "folder": self.folder}
        self.peers[0].kith("apply", self.write("services.yaml", text))
        self.wait_healthy(120)

    def at(self, service: str) -> str:
        """Where the mesh has it, once all its endpoints are known there."""
        def known() -> str | None:
            mesh = self.peers[0].ask("service", service)["mesh"]
            return mesh["address"] if not mesh.get("problem") and mesh.get("endpoints") else None
        return wait("the mesh has " + service, known, 60)


@contextlib.contextmanager
def reader(path: str) -> Iterator[None]:
    """Somebody who takes log lines, every 10 ms."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as log:
        log.bind(path)
        os.chmod(path, 0o666)
        log.setblocking(False)
        over = threading.Event()

        def take() -> None:
            while not over.wait(0.01):
                with contextlib.suppress(BlockingIOError):
                    while True:
                        log.recv(4096)
        thread = threading.Thread(target=take)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()


def answers(at: str) -> bool:
    return subprocess.run(["curl", "-sf", "http://%s/" % at], capture_output=True, check=False).returncode == 0


@contextlib.contextmanager
def by_hand(lab: Lab) -> Iterator[dict[str, str]]:
    """A HAProxy of its own with the same endpoints; where each frontend of it is."""
    web, workers = (lab.peers[0].ask("endpoints", service) for service in ("web", "worker"))
    log = os.path.join(lab.folder, "by-hand.socket")
    parts = {"plain": ("leastconn", web), "traced": ("leastconn", web, TRACED % log), "round robin": ("roundrobin", workers),
             "least connections": ("leastconn", workers)}
    text, where = HAPROXY, {}
    for port, (name, part) in enumerate(parts.items(), 9001):
        text += backend(name.replace(" ", "-"), port, *part)
        where[name] = "%s:%d" % (BY_HAND, port)
    with reader(log), Foreign(lab, "by-hand", [fetched(["haproxy"], "usr/sbin/haproxy"), "-db", "-f", lab.write("by-hand.cfg", text)]):
        for at in where.values():
            wait("HAProxy answers", functools.partial(answers, at), 30)
        yield where


def median_us(at: str) -> float:
    """What half of the requests on one kept connection did not exceed."""
    done = subprocess.run(["wrk", "-t", "1", "-c", "1", "-d", "%ds" % SECONDS, "--latency", "http://%s/" % at],
                          capture_output=True, text=True, check=True, timeout=60)
    found = re.search(r"^ +50% +([0-9.]+)(us|ms)$", done.stdout, re.M)
    if not found or "Non-2xx" in done.stdout or "Socket errors" in done.stdout:
        raise Failed(done.stdout)
    number, unit = found.groups()
    return float(number) * (1000 if unit == "ms" else 1)


def detour(rows: Rows, lab: Lab, where: dict[str, str], rounds: int) -> None:
    """Short rounds, in which the sides take turns, so that other work on this machine delays all of them alike."""
    direct = "%(addr)s:%(port)d" % lab.peers[0].ask("endpoints", "web")[0]
    sides = {"kith": lab.at("web"), "plain": where["plain"], "traced": where["traced"], "direct": direct}
    found: dict[str, list[float]] = {name: [] for name in sides}
    for _ in range(rounds):
        for name, at in sides.items():
            found[name].append(median_us(at))
    for name, metric, must in (("traced", "p50", DETOUR), ("plain", "p50, against one without logging and tracing", None)):
        row = rows.row("a request through the mesh", metric, "us", must=must, versus="a hand-written HAProxy")
        row.kith_values += found["kith"]
        row.peer_values += found[name]
    rows.row("a request through the mesh", "without any proxy, p50", "us").kith_values += found["direct"]


def paced(at: str, per_s: float, seconds: int, *more: str) -> dict[str, float]:
    """Of requests that come at random, whatever became of those before."""
    program = os.path.join(os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build"), "test/bench/bench-pace")
    host, port = at.split(":")
    done = subprocess.run([program, host, port, "/", str(int(per_s)), str(seconds), "256", *more], capture_output=True, text=True,
                          check=False, timeout=120 + 10 * seconds)
    if done.returncode != 0:
        raise Failed("bench-pace: %s" % done.stderr.strip())
    return json.loads(done.stdout)


def p99_ms(at: str, per_s: float, seconds: int) -> float:
    return paced(at, per_s, seconds)["p99_us"] / 1000


def capacity() -> float:
    """Requests a second that all workers can do."""
    return sum(WORKERS / (FIRST_S + STEP_S * slot) for slot in range(SERVERS))


def overload(rows: Rows, lab: Lab) -> None:
    """More than the servers can do: who is served is served soon, and the others hear so at once."""
    found = paced(lab.at("worker"), OVERLOAD * capacity(), 15, "refused")
    rows.add("load of 160 %", "p50", "ms", found["p50_us"] / 1000, OVERLOAD_MS)
    rows.add("load of 160 %", "rejected", "%", 100 * found["refused"] / (found["refused"] + found["count"]))


def unequal(rows: Rows, lab: Lab, where: dict[str, str]) -> None:
    """70 % of what ten unequal servers can do, and the same with one of them ten times slower."""
    per_s = BUSY * capacity()
    sides = {"kith": lab.at("worker"), "round robin": where["round robin"], "least connections": where["least connections"]}
    slow = os.path.join(lab.folder, "slow-2")
    p99_ms(sides["kith"], per_s, 5)  # what a mesh knows of endpoints that were never asked is nothing
    before = {name: p99_ms(at, per_s, 10) for name, at in sides.items()}
    with open(slow, "w", encoding="utf-8"):
        # In turn the slow one gets so much that it takes 5 times as long to end.
        after = {name: p99_ms(at, per_s, 3 if name == "round robin" else 15) for name, at in sides.items()}
    os.unlink(slow)
    for name in sides:
        rows.add("ten servers", "%s, p99" % name, "ms", before[name])
        rows.add("one of ten is slow", "%s, p99" % name, "ms", after[name])
        rows.add("one of ten is slow", "%s, relative to before" % name, "", after[name] / before[name], SLOW if name == "kith" else None)


def failing(rows: Rows, lab: Lab) -> None:
    """One of ten servers answers with errors, which nobody may ask for again."""
    at, bad = lab.at("worker"), os.path.join(lab.folder, "bad-2")
    before = lab.peers[0].ask("service", "worker")["mesh"]
    with open(bad, "w", encoding="utf-8"):
        paced(at, BUSY * capacity(), 15, "refused")
    os.unlink(bad)

    def told() -> Endpoint | None:
        now = lab.peers[0].ask("service", "worker")["mesh"]
        return now if now["requests"] >= before["requests"] + 14 * BUSY * capacity() else None
    after = wait("the mesh has counted them", told, 10)
    errors, requests = (after[what] - before[what] for what in ("errors", "requests"))
    rows.add("one of ten fails", "errors", "%", 100 * errors / requests, FAILING)


def restart(rows: Rows, lab: Lab) -> None:
    """HAProxy's worker is killed, as the kernel does when memory is short."""
    at = lab.at("web")
    haproxies = [pid for pid in procfs.descendants(lab.peers[0].runners())
                 if pathlib.Path("/proc/%d/comm" % pid).read_text(encoding="utf-8") == "haproxy\n"]
    worker = next(pid for pid in haproxies if not set(procfs.descendants([pid])) - {pid})
    began = time.monotonic()
    os.kill(worker, signal.SIGKILL)
    wait("a new HAProxy", lambda: not os.path.exists("/proc/%d" % worker) and request(at)[0] == 200, 60)
    rows.add("HAProxy is killed", "until the next response", "s", time.monotonic() - began, RESTART_S)


def proxies(rows: Rows, rounds: int) -> None:
    with Lab() as lab:
        lab.begin()
        with by_hand(lab) as where:
            detour(rows, lab, where, rounds)
            unequal(rows, lab, where)
            failing(rows, lab)
            overload(rows, lab)
        restart(rows, lab)
