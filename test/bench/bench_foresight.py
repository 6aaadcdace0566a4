"""scripts/bench foresight: what forecasts and the search for odd values reach on public series, by the code that a daemon runs.

Public data: M4's hourly series with odd ids (M Open Forecasting Center); requests a minute of the 1998 World Cup's site and of
NASA's in July and August 1995 (Internet Traffic Archive); half of the Numenta Anomaly Benchmark, labelled by its makers.
"""
import argparse
import json
import os
import subprocess
import time

from bench_odd import nab
from bench_rows import Rows
from cluster import Cluster, Skipped
from web import curl, url

ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))
DATA = os.environ.get("KITH_DATA") or os.path.join(ROOT, "../shared/data")
TRACES = (("World Cup 98", "worldcup98-per-minute.txt", 0.225), ("NASA 95", "nasa-per-minute.txt", 0.490))


# Seconds that a request takes, as the traces' instances are taken to have them.
SERVICE_S = {"World Cup 98": "0.1", "NASA 95": "5"}
START_S = "60"
PROGRAM = os.path.join(ROOT, "build/test/bench/bench-foresight")


def run(*arguments: str, program: str = PROGRAM) -> dict[str, float]:
    """The program's lines `NAME VALUE`."""
    done = subprocess.run([program, *arguments], capture_output=True, text=True, check=True)
    return {name: float(value) for name, value in (line.split() for line in done.stdout.splitlines())}


def hours(rows: Rows, folder: str) -> None:
    """Beside Naive2, as the M4 competition judged; its best, ES-RNN, had 0.440 on all hourly series."""
    got = run("hours", os.path.join(folder, "m4-hourly-odd.txt"))
    rows.add("48 hours, M4 hourly", "error relative to Naive2 (OWA)", "", got["owa"], must=0.42)
    rows.add("48 hours, M4 hourly", "the same for repeating the previous day", "", got["seasonal_owa"])
    rows.add("48 hours, M4 hourly", "time of a forecast", "us", got["us"], must=25)


def minutes(rows: Rows, folder: str) -> None:
    """Each minute of weeks, after 8 days of learning; beside taking the value of the day before."""
    for case, name, must in TRACES:
        path = os.path.join(folder, name)
        next_one, later = run("minutes", path, "60", "1"), run("minutes", path, "60", "15")
        rows.add(case, "error for the next minute, relative to the previous day", "", next_one["error"], must=must)
        rows.add(case, "the same for 15 minutes ahead", "", later["error"])
        rows.add(case, "values below the forecast p90", "%", 100 * next_one["covered"])
        rows.add(case, "the same, distance from 90 %", "%", abs(100 * next_one["covered"] - 90), must=2)
        rows.add(case, "time to learn and forecast a value", "us", next_one["us"], must=1)


def alarms(lines: str, step_s: int) -> list[float]:
    done = subprocess.run([PROGRAM, "odd", str(step_s)], input=lines, capture_output=True, text=True, check=True)
    return [float(line) for line in done.stdout.splitlines()]


def odd(rows: Rows, folder: str) -> None:
    """On the same files by the same rules: HTM 71.2, ARTime 78.2, each with the threshold that is best for it there."""
    score, false = nab(os.path.join(folder, "nab"), alarms)
    rows.add("31 labelled series", "100 minus the NAB score", "", 100 - score, must=25)
    rows.add("31 labelled series", "false alarms a week", "", false)
    rows.add("100 synthetic series without anomalies", "alarms a week", "", run("quiet")["a_week"], must=0.5)


def scale(rows: Rows, folder: str) -> None:
    """26 days of each trace with instances that take a minute to start, beside Kubernetes' formula with a target of 70 %."""
    for case, name, _ in TRACES:
        got = {policy: run(os.path.join(folder, name), SERVICE_S[case], START_S, policy, program=PROGRAM[:-9] + "scale")
               for policy in ("hpa", "kith", "kith-turns")}
        for policy, bad, hours in (("kith", 0.3, 0.91), ("kith-turns", 0.25, 1.1)):
            turns = ", 8 turns a day" if policy == "kith-turns" else ""
            for what, unit, must in (("bad", "bad minutes", bad), ("hours", "instance-hours", hours)):
                row = rows.row(f"scaling, {case}", f"{unit} a day{turns}", "", must=must, versus="HPA 0.7")
                row.kith_values.append(got[policy][what])
                row.peer_values.append(got["hpa"][what])
        rows.add(f"scaling, {case}", "turns a day, with a budget", "", got["kith-turns"]["turns"], must=8.1)
        rows.add(f"scaling, {case}", "time of a decision", "us", got["kith"]["decision_us"], must=10)


def watch(rows: Rows) -> None:
    """Of the 500 series that a host keeps at most, taken twice."""
    got = run(program=PROGRAM[:-9] + "watch")
    rows.add("anomaly detection on 1,000 series", "CPU, of one core", "%", 100 * got["core"] * 1000 / got["series"], must=0.5)
    rows.add("anomaly detection on 1,000 series", "memory", "MiB", got["bytes"] / 2**20 * 1000 / got["series"], must=5)


def draw(rows: Rows) -> None:
    """Calls of libkith's kind over 20 unequal servers, of which one has slow moments."""
    for load in ("60", "80", "85"):
        got = run(load, program=PROGRAM[:-9] + "draw")
        row = rows.row("20 endpoints", f"p99 of calls at {load} % load", "ms", must=0.85, versus="two choices")
        row.kith_values.append(got["kith"])
        row.peer_values.append(got["two"])


STEP = """service: api
scale: {min: 1, max: 5, by: requests}
run: {exec: [/bin/sh, -c, "sleep 1; touch ready; exec sleep 1000"]}
check: {exec: [/usr/bin/test, -f, ready], every: 200ms}
"""


def step(rows: Rows) -> None:
    """Real processes that start in a second: from the first word of more work to four of them that serve."""
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        first, path = cluster.peers[0], os.path.join(cluster.folder, "api.yaml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(STEP)
        first.kith("apply", "--wait", path)
        (here,) = first.ask("instances", "api")
        host = next(p for p in cluster.peers if p.name == here["node_name"])
        with open(os.path.join(host.data, "http.token"), encoding="ascii") as file:
            token = file.read().strip()

        def work(requests: int) -> None:
            said = {"service": "api", "instance": here["id"], "requests": requests, "p50_us": 100000, "p95_us": 100000}
            curl("-H", "Authorization: Bearer " + token, "-X", "POST", url(host, "/api/v1/figures"), "-d", json.dumps(said))

        for _ in range(15):
            work(2)
            time.sleep(1)
        begin = time.monotonic()
        while first.ask("service", "api")["healthy"] < 4:
            work(30)
            time.sleep(1)
        rows.add("the load rises 15-fold", "from 1 instance until 4 serve", "s", time.monotonic() - begin, must=5)


def foresight(options: argparse.Namespace) -> Rows:
    folder = os.path.join(DATA, "series")
    if not os.path.isdir(folder):
        raise Skipped(f"no {folder}")
    rows = Rows(options.name)
    for _ in range(options.rounds or 3):
        hours(rows, folder)
        minutes(rows, folder)
    odd(rows, folder)
    scale(rows, folder)
    draw(rows)
    watch(rows)
    for _ in range(options.rounds or 1):
        step(rows)
    return rows
