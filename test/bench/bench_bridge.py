"""Two clusters and the bridge between them, each host in a network namespace: how soon what is told arrives, what it costs, and what
the way through both gateways adds to a call."""
from __future__ import annotations

import argparse
import functools
import json
import os
import re
import subprocess
import time

from bench_rows import Rows
from bridged import Bridged, Side
from cluster import Failed, Peer, wait
from fetch import fetched

CASE = "two clusters"
FOUND_S, CHANGED_S, HEALED_S = 5, 2, 10
IDLE_BYTES, IDLE_S = 1024, 20
ADDED_MS, SHARE = 1, 2      # a call; how many times as long as a direct stream one through the gateways may take, both encrypted
LINK = "1gbit"              # of each host; without it a direct stream is a copy in memory
FRAME = 66                  # bytes of Ethernet, IP and TCP around what a segment carries
CHANGES, CUT_S, ROUNDS = 50, 8, 3

WEB = """
daemon off;
worker_processes 1;
pid nginx.pid;
error_log stderr;
events {}
http { access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  keepalive_requests 100000000; sendfile on;
  server { listen ${addr}:${port.http}; location / { return 200 "ok"; } location /big { alias %s; } } }
"""
SERVICE = """
service: web
run: {exec: [%(nginx)s, -p, ., -c, nginx.conf]}
ports: {http: 8088}
files: {nginx.conf: %(conf)s}
check: {http: /}
place: {require: {role: back}}
mesh: http
export: us
"""
CALLER = """
service: caller
run: {exec: [/bin/sh, -c, "echo $WEB >%s; exec sleep 100000"]}
env: {WEB: "${mesh.web@eu}"}
place: {require: {role: front}}
user: root
"""
NEIGHBOUR = """
service: neighbour
run: {exec: [/bin/sh, -c, "echo $WEB >%s; exec sleep 100000"]}
wants: [web]
env: {WEB: "${mesh.web}"}
place: {require: {gateway: "yes"}}
user: root
"""
BIG_MIB = 512


def ports(peer: Peer, service: str) -> list[int]:
    done = peer.kith("-o", "json", "endpoints", service, check=False)
    return sorted(e["port"] for e in json.loads(done.stdout)) if done.returncode == 0 else []


def took(what: str, look: functools.partial[object], seconds: float) -> float:
    began = time.monotonic()
    wait(what, look, seconds, poll_s=0.02)
    return time.monotonic() - began


def has(peer: Peer, port: int) -> bool:
    return port in ports(peer, "api@eu")


def register(side: Side, port: int) -> None:
    side.peers[0].kith("register", "api", "%s:%d" % (side.peers[0].addr, port))


def changes(rows: Rows, lab: Bridged) -> None:
    """The two commands, then changes one after another."""
    register(lab.eu, 1)
    began = time.monotonic()
    token = lab.us.write("eu.token", lab.eu.peers[0].kith("bridge", "new", "us", "--export", "api"))
    lab.us.peers[0].kith("bridge", "join", token)
    wait("it is found", functools.partial(has, lab.us.peers[1], 1), 60, poll_s=0.02)
    rows.add(CASE, "from creating the bridge until a service is found", "s", time.monotonic() - began, FOUND_S)
    seen = []
    for port in range(2, 2 + CHANGES):
        register(lab.eu, port)
        seen.append(took("it is seen", functools.partial(has, lab.us.peers[1], port), 30))
    rows.add(CASE, "a change becomes visible, p99", "s", sorted(seen)[-1], CHANGED_S)


def carried(lab: Bridged) -> tuple[int, int]:
    """(out, in) bytes of the bridge's connections at eu's gateway, as the kernel counts them."""
    told = subprocess.run(lab.hosts.command(1, ["ss", "-tinH", "sport = :5489 or dport = :5489"]), capture_output=True, text=True,
                          check=True).stdout
    total = {"out": 0, "in": 0}
    for name, number in re.findall(r"\b(bytes_sent|bytes_received|segs_out|segs_in):(\d+)", told):
        total["out" if name in ("bytes_sent", "segs_out") else "in"] += int(number) * (FRAME if name.startswith("segs") else 1)
    return total["out"], total["in"]


def idle(rows: Rows, lab: Bridged) -> None:
    before = carried(lab)
    time.sleep(IDLE_S)  # that is what is measured
    for way, now, then in zip(("out", "in"), carried(lab), before):
        rows.add(CASE, "idle bridge, " + way, "B/s", (now - then) / IDLE_S, IDLE_BYTES)


def cuts(rows: Rows, lab: Bridged, rounds: int) -> None:
    for number in range(rounds):
        lab.hosts.split([3, 4])
        try:
            time.sleep(CUT_S)
            register(lab.eu, 1000 + number)
        finally:
            lab.hosts.join()
        seen = took("it is seen", functools.partial(has, lab.us.peers[1], 1000 + number), 60)
        rows.add(CASE, "from the end of a partition until its changes are visible", "s", seen, HEALED_S)


def curl(lab: Bridged, address: str, path: str = "/", host: int = 4) -> tuple[str, float]:
    """Status, and bytes a second, from that host."""
    words = ["curl", "-s", "-m", "60", "-o", "/dev/null", "-w", "%{http_code} %{speed_download}", "http://" + address + path]
    done = subprocess.run(lab.hosts.command(host, words), capture_output=True, text=True, check=False)
    status, speed = done.stdout.split()
    return status, float(speed)


def median_ms(lab: Bridged, address: str) -> float:
    """Of requests on one kept connection."""
    done = subprocess.run(lab.hosts.command(4, ["wrk", "-t", "1", "-c", "1", "-d", "2s", "--latency", "http://%s/" % address]),
                          capture_output=True, text=True, check=True, timeout=60)
    found = re.search(r"^ +50% +([0-9.]+)(us|ms)$", done.stdout, re.M)
    if not found or "Non-2xx" in done.stdout:
        raise Failed(done.stdout)
    return float(found.group(1)) / (1000 if found.group(2) == "us" else 1)


def address_of_web(side: Side, service: str, text: str) -> str:
    """As an application there has it."""
    out = os.path.join(side.folder, service)
    side.apply(text % out)
    wait("the %s runs" % service, lambda: os.path.exists(out) and os.path.getsize(out), 60)
    with open(out, encoding="ascii") as file:
        return file.read().strip()


def calls(rows: Rows, lab: Bridged, rounds: int) -> None:
    """Beside direct ones, for which the way is opened, and those of a neighbour of the service, which are encrypted, too."""
    big = lab.eu.write("big", "")
    os.truncate(big, BIG_MIB << 20)
    lab.eu.apply(SERVICE % {"nginx": fetched(["nginx"], "usr/sbin/nginx"), "conf": json.dumps(WEB % big)})
    relayed, near = address_of_web(lab.us, "caller", CALLER), address_of_web(lab.eu, "neighbour", NEIGHBOUR)
    wait("it answers", lambda: curl(lab, relayed)[0] == curl(lab, near, host=1)[0] == "200", 60)
    direct = "%s:8088" % lab.eu.peers[1].addr
    lab.hosts.nft("flush chain bridge bench forward\n")
    for _ in range(rounds):
        rows.add("both gateways", "latency added to a call", "ms", median_ms(lab, relayed) - median_ms(lab, direct), ADDED_MS)
        speed, beside = curl(lab, relayed, "/big")[1], curl(lab, near, "/big", host=1)[1]
        rows.add("both gateways", "a transfer without a link limit", "MB/s", speed / 1e6)
        rows.add("both gateways", "its duration, relative to one through the mesh", "x", beside / speed, SHARE)
    for number in range(1, 5):
        limit = "tc qdisc add dev e%d root tbf rate %s burst 256kb latency 20ms" % (number, LINK)
        subprocess.run(lab.hosts.command(number, limit.split()), check=True)
    for _ in range(rounds):
        speeds = [curl(lab, address, "/big")[1] for address in (direct, relayed)]
        rows.add("links of 1 Gbit/s", "a transfer", "MB/s", speeds[1] / 1e6)
        rows.add("links of 1 Gbit/s", "its duration, relative to a direct, unencrypted one", "x", speeds[0] / speeds[1], SHARE)


def bridge(options: argparse.Namespace) -> Rows:
    rows, rounds = Rows(options.name), options.rounds or ROUNDS
    with Bridged() as lab:
        changes(rows, lab)
        idle(rows, lab)
        cuts(rows, lab, rounds)
        calls(rows, lab, rounds)
    return rows
