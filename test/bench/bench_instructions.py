"""`scripts/bench instructions`: what a registration and each kind of lookup cost, beside release 0.3.0.

Callgrind counts the instructions of all threads of a daemon. Its idle work counts too, so a loaded machine raises the figures.
"""
import argparse
import contextlib
import functools
import glob
import http.client
import json
import os
import subprocess
from collections.abc import Callable, Iterator

import bench_dns
from bench_http import PATHS, SERVICE
from bench_rows import Rows
from cluster import ROOT, Cluster, Failed, Peer, wait
from instructions import callgrind, take_dump
from lookups import find_library
from previous_release import BUILDS, PREVIOUS

LIMIT = 1.15
REGISTRATIONS = 1000
LOOKUPS = 5000  # enough to outweigh the idle work of the daemon
HTTP_PORT = 5486


class CountedPeer(Peer):
    @property
    def output(self) -> str:
        return f"{self.log}.callgrind"

    def command(self, *flags: str) -> list[str]:
        return [*callgrind(self.output, "--dump-after=shell_host_sample", "--fair-sched=yes"), *super().command(*flags)]  # once a second


def count_daemon(output: str, work: Callable[[int], bool], times: int) -> float:
    """The instructions for each call of `work`, which returns whether its response was correct."""
    def take_dumps() -> int:
        def numbers() -> list[int]:
            return sorted(int(path.rpartition(".")[2]) for path in glob.glob(output + ".*"))

        present = len(numbers())
        wait("the next dumps", lambda: len(numbers()) >= present + 2, 60)
        return sum(take_dump(output, number) for number in numbers()[:-1])  # the last one may be incomplete

    take_dumps()
    if not all(map(work, range(times))):
        raise Failed("the daemon gave a wrong response")
    return take_dumps() / times


def register(client: http.client.HTTPConnection, number: int) -> bool:
    service, index = divmod(number, bench_dns.PER_SERVICE)
    client.request("PUT", "/v1/agent/service/register", json.dumps(
        {"Name": f"s{service}", "ID": f"s{service}-{index}", "Address": bench_dns.address(service, index), "Port": 8000 + index}))
    response = client.getresponse()
    response.read()
    return response.status == 200


def get(client: http.client.HTTPConnection, path: str, _: int) -> bool:
    client.request("GET", path)
    return bench_dns.address(1, bench_dns.PER_SERVICE - 1) in client.getresponse().read().decode()


def count_library(peer: Peer) -> float:
    output = os.path.join(peer.cluster.directory, "library")
    subprocess.run([*callgrind(output + ".0", "--toggle-collect=kith_lookup*"), os.path.join(ROOT, "build/test/bench/bench-lookup-calls"),
                    os.path.join(peer.data, "lookup"), SERVICE, str(bench_dns.PER_SERVICE), str(LOOKUPS)],
                   env={**os.environ, "LD_PRELOAD": find_library(peer.cluster.build)}, check=True)
    if not (count := take_dump(output, 0)):
        raise Failed("callgrind has not found kith_lookup()")
    return count / LOOKUPS


def measure(build: str) -> Iterator[tuple[str, float]]:
    with Cluster(1, build, secure=False) as cluster:
        peer = cluster.peers[0] = CountedPeer(cluster, 1)
        cluster.start("--insecure").wait_alive(120)
        with contextlib.closing(http.client.HTTPConnection(peer.addr, HTTP_PORT, timeout=60)) as client:
            yield "registration", count_daemon(peer.output, functools.partial(register, client), REGISTRATIONS)
            for api, path in PATHS.items():
                yield api, count_daemon(peer.output, functools.partial(get, client, path), LOOKUPS)
        yield "DNS", count_daemon(peer.output, lambda _: bench_dns.full(peer.addr), LOOKUPS)
        yield "libkith", count_library(peer)


def instructions(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name, PREVIOUS)
    for _ in range(options.rounds or 3):
        for name, build in BUILDS.items():
            for case, count in measure(build):
                row = rows.row(case, "instructions for each request", "n", LIMIT, versus=True)
                (row.peer_values if name == PREVIOUS else row.kith_values).append(count)
    return rows
