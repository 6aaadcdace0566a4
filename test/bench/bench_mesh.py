"""Traffic between services: what a choice of libkith costs (test/bench/bench_pick.c), beside a lookup of ten endpoints in the same run; and
the mesh on one host (bench_proxy.py) and between two (bench_mesh_hosts.py)."""
import argparse
import json
import os
import subprocess
import tempfile

from bench_mesh_hosts import between_hosts
from bench_proxy import ROUNDS, proxies
from bench_rows import Rows
from cluster import ROOT, Failed

ENDPOINTS = (10, 100, 1000)
THREADS = (1, 8)
SECONDS = 1
CHOICE_P50_US, CHOICE_P99_US = 0.1, 1  # above those of a lookup


def choices(rows: Rows, rounds: int) -> None:
    program = os.path.join(os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build"), "test/bench/bench-pick")
    for endpoints in ENDPOINTS:
        for threads in THREADS:
            case = "%d endpoints, %d thread%s" % (endpoints, threads, "s" * (threads > 1))
            for _ in range(rounds):
                with tempfile.TemporaryDirectory(prefix="kith-bench-") as folder:
                    done = subprocess.run([program, folder, str(endpoints), str(threads), str(SECONDS)], capture_output=True, text=True,
                                          check=False, timeout=60 + 10 * SECONDS)
                if done.returncode != 0:
                    raise Failed("bench-pick: %s" % done.stderr.strip())
                figures = json.loads(done.stdout)
                if figures["failed"]:
                    raise Failed("%s: %d choices failed" % (case, figures["failed"]))
                for metric, most in (("p50", CHOICE_P50_US), ("p99", CHOICE_P99_US)):
                    above = figures["pick_%s_us" % metric] - figures["lookup_%s_us" % metric]
                    rows.add(case, "kith_pick() beyond its lookup, %s" % metric, "us", above, most)
                rows.add(case, "kith_done(), p50", "us", figures["done_p50_us"])


def mesh(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name)
    choices(rows, options.rounds or 5)
    proxies(rows, options.rounds or ROUNDS)
    between_hosts(rows, options.rounds or ROUNDS)
    return rows
