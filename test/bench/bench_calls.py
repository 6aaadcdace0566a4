"""Calls of functions beside bare requests of NATS, to the same answer, through one server and through two."""
from __future__ import annotations

import json
import os
import subprocess
import time
from typing import Any

from bench_rows import Rows
from cluster import ROOT, Cluster, Peer, wait
from drivers.nats import with_program

TIMES = 300
SUBJECT = "bench.echo"


class Lines:
    """A program that answers each line with one."""

    def __init__(self, folder: str, words: list[str], operator: str) -> None:
        self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        env={**os.environ, "KITH_MESSAGES": folder, "KITH_DIR": operator})

    def __enter__(self) -> Lines:
        return self

    def __exit__(self, *_: Any) -> None:
        self.process.communicate(timeout=10)

    def ask_us(self, line: str) -> float:
        assert self.process.stdin and self.process.stdout
        began = time.perf_counter()
        self.process.stdin.write(line.encode() + b"\n")
        self.process.stdin.flush()
        answer = self.process.stdout.readline()
        took = time.perf_counter() - began
        assert answer and b"failed" not in answer, answer
        return took * 1e6


def request(n: int, chain: bool) -> str:
    """So many calls: each with the result of the one before, or all by themselves."""
    return json.dumps({"calls": [
        {"id": "c%d" % i, "call": SUBJECT, "with": {"$result": "c%d" % (i - 1)} if chain and i else 1} for i in range(n)]})


def folder_for(cluster: Cluster, peer: Peer, name: str, server: str) -> str:
    """The operator's key, and one server."""
    folder = os.path.join(cluster.folder, name)
    peer.kith("messages", folder, "--force")
    with open(os.path.join(folder, "messages-servers"), "w", encoding="utf-8") as f:
        f.write(server)
    return folder


def start(cluster: Cluster) -> list[str]:
    """The bus; the addresses of its servers."""
    peer = cluster.peers[0]
    wait("the service", lambda: any(s["name"] == "kith-nats" for s in peer.ask("services")), 60)
    path = os.path.join(cluster.folder, "bus.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(with_program(peer.kith("service", "kith-nats", "--file"), cluster.folder))
    peer.kith("apply", path, "--wait", "--timeout", "60s", timeout=90)
    return peer.kith("messages", cluster.folder, "--force").split("--server ")[1].split()[0].split(",")


def answered(words: list[str], folder: str) -> bool:
    env = {**os.environ, "KITH_MESSAGES": folder}
    return subprocess.run(words, input=b"1\n", stdout=subprocess.DEVNULL, env=env, check=False).returncode == 0


def measure(rows: Rows, rounds: int, way: str, folder: str, cluster: Cluster) -> None:
    """By turns, so that both meet the same neighbours."""
    one, three, hundred = request(1, False), request(3, True), request(100, False)
    row = rows.row(way, "one call", "us", must=1.1, versus="NATS request")
    chain = rows.row(way, "three dependent calls", "us", must=3.1, versus="one call")
    many = rows.row(way, "100 independent calls", "us", must=20, versus="one call")
    bare = [os.path.join(ROOT, "build/test/bench/bench-calls"), "ask", SUBJECT]
    wait("an answer", lambda: answered(bare, folder), 20)
    with Lines(folder, bare, cluster.operator) as other, \
            Lines(folder, [cluster.program("kith"), "call", SUBJECT, "--lines"], cluster.operator) as single, \
            Lines(folder, [cluster.program("kith"), "call", "many", "--lines"], cluster.operator) as ours:
        for side, line in ((other, "1"), (single, "1"), (ours, one)):
            side.ask_us(line)
        for _ in range(TIMES * rounds):
            row.peer_values.append(other.ask_us("1"))
            row.kith_values.append(single.ask_us("1"))
        for _ in range(TIMES // 5 * rounds):
            chain.peer_values.append(ours.ask_us(one))
            chain.kith_values.append(ours.ask_us(three))
            many.peer_values.append(ours.ask_us(one))
            many.kith_values.append(ours.ask_us(hundred))


def calls(rows: Rows, rounds: int) -> None:
    with Cluster(3) as cluster:
        cluster.start("--messages")
        cluster.wait_alive(60)
        servers = start(cluster)
        here = folder_for(cluster, cluster.peers[0], "here", servers[0])
        there = folder_for(cluster, cluster.peers[0], "there", servers[1])
        answers = [os.path.join(ROOT, "build/test/bench/bench-calls"), "answer", SUBJECT]
        with subprocess.Popen(answers, env={**os.environ, "KITH_MESSAGES": here}) as worker:
            try:
                measure(rows, rounds, "1 server", here, cluster)
                measure(rows, rounds, "2 servers", there, cluster)
            finally:
                worker.terminate()
