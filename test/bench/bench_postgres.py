"""scripts/bench postgres: the commit rate and the outages of PostgreSQL with `data.sync`, while passes run. Needs root."""
from __future__ import annotations

import argparse
import json
import os
import random
import re
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

from postgres_hosts import PASSWORD, Client, measure_isolated, report  # it extends sys.path

import app_images
import bench_patroni
import postgres_images
from bench_rows import Rows
from cluster import wait
from postgres_snapshots import program
from servers import Server
from sync_lab import IMAGES, Shop, started_shop

PGBENCH_S = 10  # one interval between passes
KITH, STANDBY, SINGLE, PATRONI = "data.sync", "its own standby", "a single server", "Patroni"
PORTS = {KITH: 5440, STANDBY: 5441, SINGLE: 5442, PATRONI: 5432}
FLUSHES = 15  # a column of /sys/block/NAME/stat
PRIMARY = ("echo 'echo host replication all all trust >>$$PGDATA/pg_hba.conf' >/docker-entrypoint-initdb.d/replication.sh && "
           "exec docker-entrypoint.sh postgres -c synchronous_commit=remote_write")
REPLICA = ("chown postgres $$PGDATA && chmod 700 $$PGDATA && until su postgres -c 'pg_basebackup -h primary -R -c fast -D $$PGDATA'; "
           "do sleep 1; done && exec docker-entrypoint.sh postgres")
FILL_TABLE = "INSERT INTO ballast SELECT repeat('x', 1000) FROM generate_series(1, 50000); TRUNCATE ballast"


def run_pgbench(shop: Shop, server: Server, side: str, *words: str) -> str:
    return shop.hosts.run("env", f"PGPASSWORD={PASSWORD}", "PGUSER=postgres", program("pgbench"), "-h", server.address,
                          "-p", str(PORTS[side]), *words)


def deploy_peers(shop: Shop, home: Server, standby: Server) -> None:
    """They use the same image, hosts and private network, and volumes on the plain disks."""
    def service(name: str, server: Server, command: str, port: int = 0) -> dict[str, object]:
        return {"image": shop.image(), "environment": {"POSTGRES_PASSWORD": PASSWORD}, "command": ["sh", "-c", command],
                "volumes": [f"{name}:/var/lib/postgresql/data"], "ports": [f"{port}:5432"] * bool(port),
                "deploy": {"placement": {"constraints": [f"node.hostname == {server.name}"]}}}

    services = {"primary": service("primary", home, PRIMARY, PORTS[STANDBY]), "replica": service("replica", standby, REPLICA),
                "single": service("single", home, "exec docker-entrypoint.sh postgres", PORTS[SINGLE])}
    file = shop.hosts.directory / "peers.yaml"
    file.write_text(json.dumps({"name": "peers", "services": services, "volumes": {name: {} for name in services}}))
    shop.hosts.kith("deploy", "-f", str(file), "--timeout", "8m")
    client = Client(home.address, PORTS[STANDBY])
    client.finish()
    client.administer("ALTER SYSTEM SET synchronous_standby_names = walreceiver", "SELECT pg_reload_conf()")
    wait("the peer's standby", lambda: client.execute("SELECT sync_state FROM pg_stat_replication") == ["sync"], 120, 1)


def measure_rate(shop: Shop, rounds: int, patroni_image: str) -> None:
    shop.deploy(ports=[f"{PORTS[KITH]}:5432"])
    home, standby, _ = shop.await_protection()
    deploy_peers(shop, home, standby)
    patroni = bench_patroni.Stack(shop.hosts, patroni_image)
    patroni.deploy()
    servers = dict.fromkeys(PORTS, home) | {PATRONI: patroni.await_standbys()}
    for side, server in servers.items():
        run_pgbench(shop, server, side, "-qi", "-s", "8")
    for clients in (2, 8):
        rates: dict[str, list[float]] = {side: [] for side in servers}
        for _ in range(rounds):
            for side, server in servers.items():
                output = run_pgbench(shop, server, side, "-n", "-c", str(clients), "-T", str(PGBENCH_S))
                rates[side].append(float(re.findall(r"tps = ([0-9.]+)", output)[0]))
                report(f"{clients} clients", f"commits of {side}", "1/s", rates[side][-1])
        for side in (STANDBY, SINGLE, PATRONI):
            report(f"{clients} clients", f"time for a commit, beside {side}", "x",
                   statistics.median(rates[side]) / statistics.median(rates[KITH]), 1.25 if side == STANDBY else None)
    shop.await_protection(seconds=1)


def measure_flushes(shop: Shop, rounds: int, _patroni_image: str) -> None:
    """With one client, no two commits share a flush."""
    shop.deploy(ports=[f"{PORTS[KITH]}:5432"])
    home, _, _ = shop.await_protection()
    counters = Path("/sys/block", Path(home.shell(f"findmnt -no SOURCE {home.data}").strip()).name, "stat")
    run_pgbench(shop, home, KITH, "-qi")
    for _ in range(rounds):
        before = int(counters.read_text().split()[FLUSHES])
        commits = int(re.findall(r"actually processed: (\d+)", run_pgbench(shop, home, KITH, "-n", "-T", str(PGBENCH_S)))[0])
        report("1 client", "flushes for a commit", "", (int(counters.read_text().split()[FLUSHES]) - before) / commits, 1.3)


def write_wal(client: Client, megabytes: int) -> None:
    """Rows, so that the replay has to apply them."""
    client.administer("CREATE TABLE IF NOT EXISTS ballast (filler text)", "CHECKPOINT")
    unreplayed = "SELECT pg_current_wal_lsn() - redo_lsn FROM pg_control_checkpoint()"
    while client.execute(unreplayed)[0] < megabytes * 10**6:
        client.administer(FILL_TABLE)


def measure_outage(title: str, role: int, megabytes: int, must_s: float | None) -> Callable[[Shop, int, str], None]:
    """`role` is an index into the result of await_protection()."""
    def measure(shop: Shop, rounds: int, _patroni_image: str) -> None:
        shop.deploy(command="postgres -c max_wal_size=4GB -c checkpoint_timeout=1h")
        for _ in range(rounds):
            servers = shop.await_protection(300)
            preparation = Client(servers[2].address)
            preparation.finish()
            write_wal(preparation, megabytes)
            time.sleep(random.uniform(0, 10))  # any moment between two passes
            shop.await_protection(300)
            client = Client(servers[2].address)
            servers[role].power_off()
            report(title, "no writes for", "s", shop.settle(client), must_s)
            shop.reboot(servers[role])
            shop.hosts.await_voters()

    return measure


PARTS: dict[str, tuple[Callable[[Shop, int, str], None], int]] = {
    "rate": (measure_rate, 9), "flushes": (measure_flushes, 3),
    "power": (measure_outage("power loss, 50 MB to replay", 0, 1, 9), 9),
    "replay": (measure_outage("power loss, 1 GB to replay", 0, 1000, None), 1),
    "stall": (measure_outage("the standby dies", 1, 0, 6), 5)}


def postgres(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name)
    program("pgbench")
    os.environ[IMAGES] = json.dumps({15: postgres_images.reference(15)})
    for name in options.rows:
        patroni_image = app_images.from_dockerfile(bench_patroni.EXAMPLE / "Dockerfile") if name == "rate" else ""
        measure_isolated(rows, __file__, name, str(options.rounds or PARTS[name][1]), patroni_image)
    rows.add("all", "load average of the machine", "", os.getloadavg()[0])
    return rows


if __name__ == "__main__":
    with started_shop() as started:
        PARTS[sys.argv[1]][0](started, int(sys.argv[2]), sys.argv[3])
