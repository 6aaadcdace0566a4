"""What idle stacks with standby copies cost on three hosts, and how soon they all serve again after a power loss."""
from __future__ import annotations

import collections
import contextlib
import http.client
import json
import os
import sys
import time
from pathlib import Path

from postgres_hosts import measure_isolated, report
from server_hosts import ROOT, Hosts, run_isolated, started_hosts  # it extends sys.path

import images
from bench_rows import Rows
from cluster import wait
from proxied import debian_haproxy
from servers import Server

STACKS, PEER_STACKS = 30, 3
PEER_BUILD = str(ROOT / "build/optimized-21175617/build")
CASE = f"{STACKS} idle stacks"
SETTLE_S, WATCHED_S, RECOVERY_S = 40, 60, 30
FLUSHES_FIELD = 15  # of a block device's `stat`


def deploy(hosts: Hosts, name: str) -> None:
    """Each site serves its own name from its volume."""
    file = hosts.directory / "compose.yaml"
    file.write_text(json.dumps({"name": name, "volumes": {"pages": {}}, "services": {"web": {
        "image": f"oci:{hosts.directory}/images:site", "command": ["httpd", "-f", "-p", "8000", "-h", "/data"], "init": True,
        "restart": "always", "expose": [8000], "volumes": ["pages:/data"],
        "x-kith": {"ingress": f"{name}.example", "data": {"copies": 1}}}}}))
    hosts.kith("deploy", "-f", str(file), "--timeout", "5m")
    hosts.kith("exec", f"{name}-web", "--", "sh", "-c", f"printf {name} >/data/index.html")


def serves(server: Server, name: str) -> bool:
    with contextlib.suppress(OSError, http.client.HTTPException), \
            contextlib.closing(http.client.HTTPConnection(server.address, timeout=1)) as connection:
        connection.request("GET", "/", headers={"Host": f"{name}.example"})
        return connection.getresponse().read() == name.encode()
    return False


def count_flushes(server: Server) -> int:
    device = os.stat(server.own_disk(server.data)).st_dev
    return int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[FLUSHES_FIELD])


def count_cpu_s(server: Server) -> float:
    """Of all its processes, with their children that have exited. Threads of the kernel belong to no server."""
    ticks = 0
    for path in Path(f"/proc/{server.init}/root/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            ticks += sum(map(int, path.read_text().rpartition(")")[2].split()[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def watch(hosts: Hosts) -> None:
    flushes, cpu_s = sum(map(count_flushes, hosts.servers)), sum(map(count_cpu_s, hosts.servers))
    time.sleep(WATCHED_S)
    report(CASE, "disk flushes a minute", "", sum(map(count_flushes, hosts.servers)) - flushes)
    report(CASE, "CPU time a minute", "s", sum(map(count_cpu_s, hosts.servers)) - cpu_s)


def lose_power(hosts: Hosts, names: list[str]) -> None:
    homes = collections.Counter(volume["host"] for volume in hosts.query("volumes"))
    victim, *others = sorted(hosts.servers, key=lambda server: -homes[server.name])
    began = time.monotonic()
    victim.power_off()
    wait("all sites", lambda: all(serves(server, name) for name in names for server in others), 300, 0.5)
    report(CASE, "until all serve after a power loss", "s", time.monotonic() - began, RECOVERY_S)
    report(CASE, "volumes that fail over", "", homes[victim.name])


def main(stacks: str, rounds: str) -> None:
    names = [f"site{n}" for n in range(int(stacks))]
    with started_hosts(ingress=True) as hosts:
        images.write_image(f"{hosts.directory}/images", "site", [images.layer({"data": None})], {"Env": ["PATH=/bin"]})
        for name in names:
            deploy(hosts, name)
        wait("all copies", lambda: all(v["failover"] == "automatic" and not v["problem"] for v in hosts.query("volumes")), 120, 1)
        wait("all sites", lambda: all(serves(server, name) for name in names for server in hosts.servers), 120, 1)
        time.sleep(SETTLE_S)
        for _ in range(int(rounds)):
            watch(hosts)
        if len(names) == STACKS:
            lose_power(hosts, names)


def measure(rows: Rows, rounds: int | None, against: str | None) -> None:
    debian_haproxy()  # the hosts cannot download it
    for case, metric, unit, value, _ in run_isolated(__file__, str(PEER_STACKS), str(rounds or 3), build=against or PEER_BUILD):
        rows.row(case, metric, unit, 1, versus=f"{PEER_STACKS} stacks on {against or 'Kith 0.4.0'}").peer_values.append(value)
    measure_isolated(rows, __file__, str(STACKS), str(rounds or 3))


if __name__ == "__main__":
    main(*sys.argv[1:])
