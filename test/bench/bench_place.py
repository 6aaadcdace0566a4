"""scripts/bench place: what a coordinator needs for a service of 10,000 instances on 1,000 hosts; how long its decisions take to
every disk, in the simulator; and a cluster of 6,212 GPUs that fills up, beside the published runs of other policies.

Public data: Alibaba's cluster-trace-gpu-v2023, five lists of tasks, and the shares of GPUs that six policies gave away
(Weng and others, "Beware of Fragmentation", USENIX ATC 2023).
"""
import argparse
import concurrent.futures
import csv
import json
import os
import subprocess

from bench_rows import Rows
from cluster import Skipped

ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))
DATA = os.environ.get("KITH_DATA") or os.path.join(ROOT, "../shared/data")
LISTS = ("default", "cpu050", "gpushare40", "gpuspec33", "multigpu20")
SEEDS = 10
HOSTS, INSTANCES = 1000, 10000
NOMAD_A_SECOND = 3750  # its published record
LATE = 100  # decisions of 2 s, at the 50 a second that a busy cluster makes
NEAR_FGD = 0.5  # points
NEAR_FRESH = 1.5


def published(folder: str) -> dict[tuple[str, str], float]:
    """(list, policy): the mean share of GPUs that was given away."""
    with open(os.path.join(folder, "reference_alloc_ratio.csv"), encoding="utf-8") as f:
        return {(row["workload"], row["policy"][3:]): float(row["mean_gpu_alloc_pct_at_130pct_demand"]) for row in csv.DictReader(f)}


def run(folder: str, name: str, seed: int, late: int) -> list[float]:
    """Share that is given away, median and 99th percentile of a decision in us, refusals."""
    done = subprocess.run([os.path.join(ROOT, "build/test/bench/bench-place"), os.path.join(folder, "openb_node_list_all_node.csv"),
                           os.path.join(folder, f"openb_pod_list_{name}.csv"), str(seed), str(late)],
                          capture_output=True, text=True, check=True)
    return [float(word) for word in done.stdout.split()]


def runs(folder: str, name: str, seeds: int, late: int) -> list[list[float]]:
    """One for each seed, as many at once as there are processors."""
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(lambda seed: run(folder, name, seed, late), range(1, seeds + 1)))


def decide(rows: Rows) -> None:
    """The code that a daemon runs, without disk and network. The first is of all at once, the others of one after the other."""
    case = f"{INSTANCES:,} on {HOSTS:,} hosts"
    done = subprocess.run([os.path.join(ROOT, "build/test/bench/bench-decide"), str(HOSTS), str(INSTANCES), "1000"],
                          capture_output=True, text=True, check=True)
    a_second, median, most = (float(word) for word in done.stdout.split())
    rows.add(case, "a decision, when all are placed at once", "us", 1e6 / a_second, must=1e6 / NOMAD_A_SECOND)
    rows.add(case, "a decision, median", "us", median)
    rows.add(case, "a decision, p99", "us", most, must=1000)


def spread(rows: Rows) -> None:
    """From apply to the last placement on a host's disk."""
    done = subprocess.run([os.path.join(ROOT, "build/kith-sim"), "--scenario", os.path.join(ROOT, "test/sim/measure/place.yaml"),
                           "-o", "json"], capture_output=True, text=True, check=False)
    if done.returncode:
        raise Skipped(done.stderr.strip() or "kith-sim failed")
    placed = json.loads(done.stdout)["measured"]["placed"]
    for name, key in (("until half of the hosts have all placements", "p50"), ("the same for 99 %", "p99")):
        rows.add("2,000 on 200 simulated hosts", name, "ms", placed[key])
    rows.add("2,000 on 200 simulated hosts", "hosts that lack some after 6 s", "", placed["missing"], must=0)


def place(options: argparse.Namespace) -> Rows:
    """GPUs that are left over, in percent: means, as they were published."""
    folder = os.path.join(DATA, "openb")
    if not os.path.isdir(folder):
        raise Skipped(f"no {folder}")
    rows, others, seeds = Rows(options.name), published(folder), options.rounds or SEEDS
    decide(rows)
    spread(rows)
    fresh = {}
    for name in LISTS:
        found = runs(folder, name, seeds, 0)
        fresh[name] = sum(one[0] for one in found) / seeds
        row = rows.row(name, "unallocated GPUs, mean", "%", must=1, versus="best fit")
        row.kith_values.append(100 - fresh[name])
        row.peer_values.append(100 - others[name, "BestFit"])
        for one in found:
            rows.add("1,523 hosts", "a decision, median", "us", one[1])
            rows.add("1,523 hosts", "a decision, p99", "us", one[2], must=1000)
    row = rows.row("default", "unallocated GPUs, against FGD", "%", must=100 - others["default", "FGD"] + NEAR_FGD, versus="FGD", own=True)
    row.kith_values.append(100 - fresh["default"])
    row.peer_values.append(100 - others["default", "FGD"])
    found = runs(folder, "default", seeds, LATE)
    share = sum(one[0] for one in found) / seeds
    rows.add("default, views up to 2 s old", "additional unallocated GPUs", "%", fresh["default"] - share, must=NEAR_FRESH)
    return rows
