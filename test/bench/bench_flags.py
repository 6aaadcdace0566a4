"""scripts/bench flags: a read in C beside flagd's evaluator, a change until three hosts have it, a bad roll-out until it is back."""
import argparse
import os
import random
import subprocess
import time

from bench_foresight import run
from bench_rows import Rows
from cluster import Cluster, Failed, wait
from fetch import from_npm
from flag_users import Application
from layers import ROOT
from web import url

PROGRAM = os.path.join(ROOT, "build/test/bench/bench-flags")
NPM = ["@openfeature/server-sdk", "@openfeature/ofrep-provider", "@openfeature/flagd-core"]
CASES = {"plain": "one value", "rollout": "a rollout", "listed": "1,000 users listed, and a rollout"}
CHANGES = 20
USERS = 100_000
RATE = 1200  # requests a second, on all hosts together
ERRORS = 0.02


def reads(rows: Rows, cluster: Cluster, rounds: int, modules: str) -> None:
    peer = cluster.peers[0]
    for name in CASES:
        peer.kith("flag", "set", name, "false")
    peer.kith("flag", "set", "listed", "true", "users=" + ",".join("%08x-0000-4000-8000-000000000000" % i for i in range(1000)))
    for name in ("rollout", "listed"):
        peer.kith("flag", "rollout", name, "true", "5%")
    app = Application(peer)
    wait("the flags", lambda: app.call("GET", "/api/v1/flags/listed/value?user=x")[1].get("reason") == "SPLIT", 10)
    for _ in range(rounds):
        own = run("read", os.path.join(peer.data, "lookup"), *CASES, program=PROGRAM)
        other = run(os.path.join(ROOT, "test/bench/bench_flags.js"), modules, url(peer, ""), program="node")
        rows.add("OFREP", "wrong values in OpenFeature's client", "", other["wrong"], must=0)
        for name, text in CASES.items():
            row = rows.row("read", text, "us", must=0.2, versus=True, own=True)
            row.kith_values.append(own[name])
            row.peer_values.append(other[name])


def changes(rows: Rows, cluster: Cluster) -> None:
    """From before `kith flag set` starts until libkith has the value on the last host."""
    readers = [subprocess.Popen([PROGRAM, "wait", os.path.join(peer.data, "lookup"), "counter", str(CHANGES)],
                                stdout=subprocess.PIPE, text=True) for peer in cluster.peers]
    try:
        for n in range(1, CHANGES + 1):
            began = time.monotonic()
            cluster.peers[n % 3].kith("flag", "set", "counter", str(n))
            seen = max(float(reader.stdout.readline()) for reader in readers if reader.stdout)
            rows.add("change", "until all three hosts read it", "s", seen - began, must=1)
    finally:
        for reader in readers:
            reader.kill()
            reader.wait()


def bad_roll_out(rows: Rows, cluster: Cluster, seed: int) -> None:
    flag, dice = "bad-%d" % seed, random.Random(seed)
    apps = [Application(peer) for peer in cluster.peers]
    touched: set[str] = set()
    cluster.peers[0].kith("flag", "set", flag, "false")
    cluster.peers[0].kith("flag", "rollout", flag, "true")
    began, served = time.monotonic(), 0
    wait("the flag", lambda: all(app.value(flag) is not None for app in apps), 10)
    while any(app.call("GET", "/api/v1/flags/%s/value?user=x" % flag)[1]["reason"] != "STATIC" for app in apps) or not touched:
        if time.monotonic() > began + 300:
            raise Failed("the roll-out was not withdrawn")
        for app in apps:
            touched |= app.serve(flag, ["u%d" % dice.randrange(USERS) for _ in range(100)], ERRORS, dice)
            served += 100
        time.sleep(max(0.0, began + served / RATE - time.monotonic()))
    rows.add("rollout", "errors rise from 2 % to 4 %: until it is rolled back", "s", time.monotonic() - began, must=60)
    rows.add("rollout", "requests until then", "", served)
    rows.add("rollout", "share of 100,000 users that got the value", "%", 100 * len(touched) / USERS, must=5)


def flags(options: argparse.Namespace) -> Rows:
    rows, rounds = Rows(options.name, "flagd-core"), options.rounds or 5
    modules = from_npm("npm-flags", *NPM)
    with Cluster(3, net="127.0.222") as cluster:
        cluster.start()
        cluster.wait_alive(60)
        cluster.peers[0].kith("flag", "set", "counter", "0")
        reads(rows, cluster, rounds, modules)
        changes(rows, cluster)
        for seed in range(rounds):
            bad_roll_out(rows, cluster, seed)
    return rows
