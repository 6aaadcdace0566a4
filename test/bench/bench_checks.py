"""scripts/bench checks: checks of registrations that one host runs, by HTTP: how late they are, and what they cost.

The servers are one process of their own, which notes when each check came. A check's place in the five seconds is the median of its
runs, so one that drifts is late, too.
"""
import argparse
import asyncio
import http.client
import json
import multiprocessing
import os
import statistics
import time
from typing import Any

import procfs
from bench_rows import Rows
from cluster import Cluster, Peer, expect, wait
from web import PORT as HTTP, get

CHECKS = 1000
EVERY_S = 5
ROUNDS = 6
LATE_MS = 100       # 99 of 100 checks are at most so late
PROCESSOR_PCT = 15  # of one core
ADDR, PORT = "127.0.1.100", 18099


async def serve(came: Any, ready: Any) -> None:
    """Answers everything with 200, and puts the path and time of each request into the queue, all at its end."""
    times: list[tuple[int, float]] = []

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        line = await reader.readline()
        times.append((int(line.split()[1][1:]), time.monotonic()))
        while (await reader.readline()).strip():
            pass
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok")
        await writer.drain()
        writer.close()

    server = await asyncio.start_server(answer, ADDR, PORT, backlog=1024)
    ready.set()
    while not came.empty():
        await asyncio.sleep(0.1)
    server.close()
    came.put(times)


def run_server(came: Any, ready: Any) -> None:
    os.nice(-5 if os.getuid() == 0 else 0)  # it is the clock of this measurement
    asyncio.run(serve(came, ready))


def lateness(times: list[tuple[int, float]]) -> list[float]:
    """Milliseconds that each run of a check is off its place, which is the middle one of its own."""
    runs: dict[int, list[float]] = {}
    late = []
    for number, at in times:
        first = runs.setdefault(number, [at])[0]
        off = (at - first) % EVERY_S
        runs[number].append(off if off < EVERY_S / 2 else off - EVERY_S)
    for offs in runs.values():
        place = statistics.median(offs[1:])
        late += [1000 * abs(off - place) for off in offs[1:]]
    return late


def register_all(peer: Peer) -> None:
    connection = http.client.HTTPConnection(peer.addr, HTTP, timeout=30)
    for i in range(CHECKS):
        check = {"HTTP": "http://%s:%d/%d" % (ADDR, PORT, i), "Interval": "%ds" % EVERY_S}
        connection.request("PUT", "/v1/agent/service/register",
                           json.dumps({"Name": "s%d" % i, "Address": ADDR, "Port": PORT, "Check": check}))
        answer = connection.getresponse()
        expect(answer.read().decode(), answer.status, 200)
    connection.close()


def measure(peer: Peer) -> tuple[list[float], float]:
    """Of all checks: how late they were, and the processor time that kithd took, in percent."""
    came: Any = multiprocessing.Queue()
    ready = multiprocessing.Event()
    came.put("until this is taken")
    server = multiprocessing.Process(target=run_server, args=(came, ready), daemon=True)
    server.start()
    ready.wait(10)
    register_all(peer)
    wait("all pass", lambda: len(get(peer, "/v1/health/state/passing?filter=ServiceName!=consul")[0]) >= CHECKS, 60, 1)
    before, begun = procfs.cpu_seconds(peer.pid), time.monotonic()
    time.sleep(ROUNDS * EVERY_S)  # what is measured are the checks of this time
    percent = 100 * (procfs.cpu_seconds(peer.pid) - before) / (time.monotonic() - begun)
    came.get()
    times = came.get(timeout=30)
    server.join()
    return lateness([t for t in times if t[1] >= begun]), percent


def checks(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name)
    case = "%d checks every %d s" % (CHECKS, EVERY_S)
    for _ in range(options.rounds or 1):
        with Cluster(1, net="127.0.1", secure=False) as cluster:
            cluster.start("--insecure", "--check-other-hosts")
            cluster.wait_alive(60)
            late, percent = measure(cluster.peers[0])
            rows.add(case, "delay, p99", "ms", statistics.quantiles(late, n=100)[98], LATE_MS)
            rows.add(case, "longest delay", "ms", max(late))
            rows.add(case, "checks run", "", len(late))
            rows.add(case, "CPU of kithd", "%", percent, PROCESSOR_PCT)
    rows.add(case, "load average of the machine", "", os.getloadavg()[0])
    return rows
