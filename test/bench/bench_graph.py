"""scripts/bench graph: 400,000 dependencies of 100,000 services come one by one, in random order, beside networkx on the same file.

Kith looks for a cycle at each of them; networkx only takes them, and looks once at the end.
"""
import argparse
import os
import random
import subprocess
import tempfile

from bench_rows import Rows
from cluster import Failed
from fetch import fetched
from layers import ROOT

NODES, EDGES = 100_000, 400_000
ALL_S = 2
CYCLE_MS = 20
NETWORKX_NAME = "networkx 2.8"
NETWORKX = """
import sys, time
import networkx
def memory():
    return int(open("/proc/self/statm").read().split()[1]) / 256
pairs = [tuple(map(int, line.split())) for line in open(sys.argv[1])]
graph, before = networkx.DiGraph(), memory()
began = time.process_time()
for a, b in pairs:
    graph.add_edge(a, b)
assert networkx.is_directed_acyclic_graph(graph)
print(time.process_time() - began, memory() - before)
"""


def write_edges(path: str, seed: int) -> None:
    """Each node depends only on some that stand before it in a random order: there is no cycle."""
    rng = random.Random(seed)
    order = list(range(NODES))
    rng.shuffle(order)
    pairs: set[tuple[int, int]] = set()
    while len(pairs) < EDGES:
        a, b = rng.randrange(NODES), rng.randrange(NODES)
        if a != b:
            pairs.add((max(a, b), min(a, b)))
    mixed = sorted(pairs)
    rng.shuffle(mixed)
    with open(path, "w", encoding="ascii") as f:
        f.writelines(f"{order[a]}\t{order[b]}\n" for a, b in mixed)


def numbers(*command: str, **more: str) -> list[float]:
    done = subprocess.run(command, capture_output=True, text=True, check=False, env={**os.environ, **more})
    if done.returncode:
        raise Failed(f"{command[0]}: {done.stderr.strip()}")
    return [float(word) for word in done.stdout.split()]


def graph(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name)
    case = f"{EDGES:,} edges, {NODES:,} nodes"
    packages = os.path.dirname(os.path.dirname(fetched(["python3-networkx"], "usr/lib/python3/dist-packages/networkx/__init__.py")))
    every = rows.row(case, "CPU time for all", "s", ALL_S, versus=NETWORKX_NAME, own=True)
    memory = rows.row(case, "memory", "MiB", versus=NETWORKX_NAME)
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "edges.tsv")
        for seed in range(options.rounds or 3):
            write_edges(path, seed)
            took, longest, median, mib = numbers(os.path.join(ROOT, "build/test/bench/bench-graph"), path, str(NODES))
            other, other_mib = numbers("/usr/bin/python3", "-c", NETWORKX, path, PYTHONPATH=packages)
            every.kith_values.append(took)
            every.peer_values.append(other)
            memory.kith_values.append(mib)
            memory.peer_values.append(other_mib)
            rows.add(case, "an edge that closes a cycle, longest", "ms", longest, must=CYCLE_MS)
            rows.add(case, "an edge that closes a cycle, median", "ms", median)
    return rows
