"""scripts/bench rules: what a message costs a rule, on one core and without a bus, by the code that `kith-bus` runs."""
import argparse
import os

from bench_foresight import run
from bench_rows import Rows
from layers import ROOT

FILTER_US = 5  # 200,000 a second
WINDOW_US = 20  # 50,000


def rules(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name)
    for _ in range(options.rounds or 5):
        got = run(program=os.path.join(ROOT, "build/test/bench/bench-rules"))
        rows.add("filter", "a message", "us", got["filter_us"], must=FILTER_US)
        rows.add("10 s window, 10,000 keys", "a message", "us", got["window_us"], must=WINDOW_US)
        rows.add("10 s window, 10,000 keys", "memory", "MiB", got["window_bytes"] / 2**20)
    return rows
