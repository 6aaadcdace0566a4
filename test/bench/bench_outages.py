"""The outages of PostgreSQL with a standby copy and default settings, as a client sees them through another host."""
from __future__ import annotations

import contextlib
import dataclasses
import json
import random
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from postgres_hosts import PASSWORD, Client, measure_isolated, report
from server_hosts import Hosts, started_hosts  # it extends sys.path

import app_images
from bench_rows import Rows
from cluster import wait
from servers import Server, apply_network_faults

BUSY_S = 180


def fill_disk(home: Server) -> None:
    """Another program fills the disk, and then the database outgrows its pool."""
    home.fill_disks()
    home.shell(f"for size in 256M 16M 1M; do for n in $(seq 40); do fallocate -l $size {home.data}/data/_pool/filler-$size-$n || break; "
               "done; done")


def stop_daemon(home: Server) -> None:
    home.stop_daemon()
    time.sleep(30)
    home.start_daemon()
    time.sleep(10)


def cut_off(home: Server) -> None:
    home.faults.add("partition")
    apply_network_faults([home])
    time.sleep(3)
    home.faults.remove("partition")
    apply_network_faults([home])
    time.sleep(10)


def overload(home: Server) -> None:
    writer = f"dd if=/dev/zero of={home.data}/load bs=1M count=256 conv=fsync status=none"
    with contextlib.ExitStack() as loops:
        for body in (":", ":", writer):
            loops.enter_context(subprocess.Popen(home.command("timeout", str(BUSY_S), "sh", "-c", f"while :; do {body}; done")))


@dataclasses.dataclass
class Case:
    title: str
    fault: Callable[[Server], None]
    outage_s: float | None  # None: the database has to stay where it is
    rounds: int = 3
    may_lose: bool = False
    disks: int = 1


CASES = {"power-loss": Case("power loss", Server.power_off, 10, 10, may_lose=True),
         "disk-fails": Case("the disk fails", lambda home: home.fail_disk(home.data), 30, may_lose=True),
         "disk-fills": Case("the disk fills up", fill_disk, 30, may_lose=True),
         "disk-hangs": Case("the disk hangs", lambda home: home.hang_disk(home.data), 45, may_lose=True),
         "data-disk-fails": Case("a data disk fails", lambda home: home.fail_disk(home.mounted[1]), 30, may_lose=True, disks=2),
         "data-disk-hangs": Case("a data disk hangs", lambda home: home.hang_disk(home.mounted[1]), 45, may_lose=True, disks=2),
         "restart": Case("kithd stopped for 30 s", stop_daemon, None, 1),
         "hiccup": Case("no majority for 3 s", cut_off, None, 5),
         "busy": Case("busy for 3 min", overload, None, 1)}


def deploy(kith: Callable[..., str], directory: Path, images: str) -> None:
    file = directory / "compose.yaml"
    file.write_text(json.dumps({"name": "bench", "volumes": {"rows": {}}, "services": {"db": {
        "image": f"oci:{images}:postgres", "restart": "always", "environment": {"POSTGRES_PASSWORD": PASSWORD}, "ports": ["5432:5432"],
        "volumes": ["rows:/var/lib/postgresql/data"], "x-kith": {"data": {"copies": 1}}}}}))
    kith("deploy", "-f", str(file), "--timeout", "8m")


def is_protected(volume: Any, since: float) -> bool:
    return volume["failover"] == "automatic" and not volume["problem"] and any(
        copy["time"] and copy["age_ms"] / 1000 < time.monotonic() - since for copy in volume["copies"])


def await_protected(hosts: Hosts) -> Server:
    """Returns the home, once a standby has the commits so far."""
    began = time.monotonic()
    wait("a current copy", lambda: all(is_protected(hosts.query("volumes", via=server)[0], began) for server in hosts.servers), 180, 1)
    return next(server for server in hosts.servers if server.name == hosts.query("volumes")[0]["host"])


def repair(hosts: Hosts, server: Server, case: Case) -> None:
    if case.fault is fill_disk:
        server.free_disks()
        server.shell(f"rm -f {server.data}/data/_pool/filler-*")
    server.power_off()
    server.power_on()
    server.start_daemon()
    hosts.await_voters()


def play_round(hosts: Hosts, case: Case) -> float:
    home = await_protected(hosts)
    client = Client(random.choice([server for server in hosts.servers if server is not home]).address)
    started = client.execute("SELECT pg_postmaster_start_time()")
    time.sleep(random.uniform(0, 10))  # any moment between two passes
    home.faults.add(case.title)
    case.fault(home)
    if case.outage_s:
        wait("another home", lambda: hosts.query("volumes")[0]["host"] != home.name, 90, 0.5)
    outage_s, lost = client.finish()
    report(case.title, "no writes for", "s", outage_s, case.outage_s)
    if case.may_lose:
        report(case.title, "commits lost", "s", lost[-1] - lost[0] if lost else 0)
    else:
        report(case.title, "commits lost", "", len(lost), 0)
    if case.outage_s:
        repair(hosts, home, case)
    else:
        report(case.title, "restarts and failovers", "", int(client.execute("SELECT pg_postmaster_start_time()") != started), 0)
        home.faults.clear()
    return outage_s


def main(name: str, rounds: str, images: str) -> None:
    case = CASES[name]
    with started_hosts(case.disks) as hosts:
        deploy(hosts.kith, hosts.directory, images)
        Client(hosts.servers[0].address).finish()
        report(case.title, "no writes for, worst", "s", max(play_round(hosts, case) for _ in range(int(rounds))), case.outage_s)


def measure(name: str, rows: Rows, rounds: int | None) -> None:
    measure_isolated(rows, __file__, name, str(rounds or CASES[name].rounds), app_images.layout("postgres"))


if __name__ == "__main__":
    main(*sys.argv[1:])
