"""A part of scripts/bench access: how fast `kith audit verify` names the first bad line, and what writing a line costs."""
import glob
import http.client
import json
import os
import statistics
import subprocess
import time

import bench_register
from bench_rows import Rows
from cluster import ROOT, Cluster, Failed, Peer, expect
from web import PORT

LINES = 1000000
BAD = 999500  # late, so that nearly all is read before it is found
HELD_EVERY = 100000  # as in test/bench/bench_audit.c
VERIFY_S = 5
COST = 1.05
TURNS, COMMANDS = 20, 50


def write_log(folder: str, *changed: int) -> str:
    """The heads that others hold of it."""
    program = os.path.join(ROOT, "build/test/bench/bench-audit")
    return subprocess.run([program, folder, str(LINES), *map(str, changed)], check=True, capture_output=True, text=True).stdout


def verify(rows: Rows, cluster: Cluster, what: str, folder: str, named: int) -> None:
    begin = time.monotonic()
    done = cluster.kith("-o", "json", "audit", "verify", folder, os.path.join(cluster.folder, "heads"), check=False, timeout=120)
    rows.add(f"{LINES:,} lines", "verify, " + what, "s", time.monotonic() - begin, VERIFY_S)
    expect("the first bad line, " + what, json.loads(done.stdout)[0]["bad_line"], named)


def verifying(rows: Rows, cluster: Cluster, rounds: int) -> None:
    honest, forged = (os.path.join(cluster.folder, name) for name in ("honest", "forged"))
    with open(os.path.join(cluster.folder, "heads"), "w", encoding="utf-8") as heads:
        heads.write(write_log(honest))
    write_log(forged, BAD)
    newest = max(glob.glob(os.path.join(honest, "*.jsonl")))
    with open(newest, "rb") as file:
        before, begin, rest = file.read().partition(b'{"n":%d,' % BAD)
    line, after = (begin + rest).split(b"\n", 1)
    ends = [("all good", line + b"\n" + after, 0), ("one changed", line.replace(b"ada", b"bob") + b"\n" + after, BAD),
            ("one removed", after, BAD), ("the end cut off", b"", BAD)]
    for _ in range(rounds):
        for what, end, named in ends:
            with open(newest, "r+b") as file:
                file.truncate(len(before))
                file.seek(len(before))
                file.write(end)
            verify(rows, cluster, what, honest, named)
        verify(rows, cluster, "heads signed again", forged, BAD // HELD_EVERY * HELD_EVERY + 1)


def commands_ms(peer: Peer, connection: http.client.HTTPConnection) -> list[float]:
    """Of scaling a stopped service: the cheapest command, since nothing is started, over a connection that is open."""
    with open(os.path.join(peer.data, "http.token"), encoding="utf-8") as file:
        headers = {"X-Consul-Token": file.read().strip()}
    took = []
    for number in range(COMMANDS):
        begin = time.monotonic()
        connection.request("POST", "/api/v1/services/idle/scale?count=%d" % (1 + number % 2), headers=headers)
        answer = connection.getresponse()
        said = answer.read()
        took.append(1000 * (time.monotonic() - begin))
        if answer.status >= 300:
            raise Failed("scale: %r" % said)
    return took


def writing(rows: Rows, cluster: Cluster, rounds: int) -> None:
    """One daemon, with its log on and off in turns."""
    peer, path = cluster.peers[0], os.path.join(cluster.folder, "idle.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write("service: idle\nrun: {exec: [/bin/sleep, '1000']}\n")
    peer.kith("apply", path)
    peer.kith("stop", "idle")
    connection = http.client.HTTPConnection(peer.addr, PORT, timeout=30)
    command = rows.row("audit log on", "a command", "ms", COST, versus="audit log off")
    for turn in range(TURNS * rounds):
        for state in ("on", "off") if turn % 2 else ("off", "on"):
            peer.kith("audit", state)
            (command.kith_values if state == "on" else command.peer_values).append(statistics.median(commands_ms(peer, connection)))
    connection.close()
    peer.kith("audit", "verify", timeout=120)


def registering(rows: Rows, rounds: int) -> None:
    """A new daemon for each turn, since one takes 262,144 registrations at most."""
    rate = rows.row("audit log on", "registrations, 100 clients", "/s", versus="audit log off")
    for state in ("on", "off") * rounds:
        with Cluster(1, net="127.0.211") as cluster:
            peer = cluster.start().peers[0]
            cluster.wait_alive(60)
            peer.kith("audit", state)
            (rate.kith_values if state == "on" else rate.peer_values).append(bench_register.run("kith", peer.socket, 100, 1)["per_s"])
            peer.kith("audit", "verify", timeout=120)


def audit(rows: Rows, rounds: int) -> None:
    with Cluster(1, net="127.0.211") as cluster:
        cluster.start().wait_alive(60)
        writing(rows, cluster, rounds)
        verifying(rows, cluster, rounds)
    registering(rows, rounds)
