"""scripts/bench data: standby copies of real databases on three hosts with disks of their own. Needs root and btrfs."""
import argparse
import contextlib
import functools
import os
import random
import re
import subprocess
import time
from collections.abc import Callable, Iterator

import bench_idle_stacks
import bench_many_deploys
import bench_outages
from bench_moves import plain_move
import bench_patroni
import bench_reboot
import bench_site_faults
from bench_rows import Rows
from cluster import Failed, wait
from copy_lab import Bank, CopyCluster, sh

COPIES = {"copies": 1, "every": "10s"}
MB = 1e6
PGBENCH_S = 10
PROGRAMS = "postgres/usr/lib/postgresql/15/bin"


@contextlib.contextmanager
def hosts() -> Iterator[CopyCluster]:
    with CopyCluster(3, net="127.2.195") as cluster:
        cluster.start().wait_alive(60)
        yield cluster


def fill(cluster: CopyCluster, volume: str, mb: int) -> None:
    sh("sh", "-c", 'head -c %dMB /dev/urandom > "$0" && sync "$0"' % mb, cluster.files(volume) + "/ballast")


def power_loss(rows: Rows, rounds: int | None) -> None:
    """All three databases are on the host that loses power, so that one round serves them all."""
    with hosts() as cluster:
        banks = [cluster.bank(kind, kind) for kind in ("postgres", "mariadb", "sqlite")]
        for bank in banks:
            cluster.deploy(bank, data=COPIES)
            bank.await_writer(1)
        for _ in range(rounds or 20):
            victim = cluster.home(banks[0].name)
            for bank in banks:
                if cluster.await_protected(bank.name)["host"] != victim.name:
                    starts = len(bank.writers)
                    cluster.run("volume", "move", bank.name, victim.name, "--wait")
                    bank.handover(starts + 1)
            for bank in banks:
                cluster.await_protected(bank.name)
                cluster.await_pass(bank.name)
            time.sleep(random.uniform(0, 10))  # any moment between two passes
            before = [len(bank.writers) for bank in banks]
            victim.lose_power()
            for bank, starts in zip(banks, before, strict=True):
                lost, down = bank.handover(starts + 1)
                rows.add(bank.kind, "downtime after a power loss", "s", down, 30)
                rows.add(bank.kind, "commits lost", "s", lost, 15)
            victim.start()
            cluster.wait_alive(60)
            wait("%s to learn of the failovers" % victim.name,
                 lambda: all(v["host"] != victim.name for v in victim.ask("volumes")), 60)  # noqa: B023
    for (kind, metric), row in list(rows.rows.items()):
        if kind in [bank.kind for bank in banks]:
            rows.add(kind, metric + ", worst", row.unit, max(row.kith_values), row.must)


def interruption(rows: Rows, case: str, bank: Bank, must: float | None, action: Callable[[], object]) -> None:
    starts = len(bank.writers)
    action()
    lost, down = bank.handover(starts + 1)
    rows.add(case, "downtime", "s", down, must)
    rows.add(case, "commits lost", "s", lost, 0)


def planned(rows: Rows, rounds: int | None) -> None:
    with hosts() as cluster:
        bank = cluster.bank("db", "postgres")
        cluster.deploy(bank)
        bank.await_writer(1)
        fill(cluster, "db", 1000)
        interruption(rows, "copies are enabled, 1 GB", bank, 5, lambda: cluster.deploy(bank, data=COPIES))
        cluster.await_protected("db")
        interruption(rows, "copies are disabled, 1 GB", bank, 5, lambda: cluster.deploy(bank))
        fill(cluster, "db", 2000)
        starts = len(bank.writers)
        cluster.deploy(bank, data=COPIES)
        bank.await_writer(starts + 1, 300)
        for _ in range(rounds or 5):
            cluster.await_protected("db")
            standby = cluster.await_pass("db")["copies"][0]["host"]
            interruption(rows, "move, 2 GB", bank, 3, functools.partial(cluster.run, "volume", "move", "db", standby, "--wait"))


@contextlib.contextmanager
def unmanaged_postgres(cluster: CopyCluster, programs: str) -> Iterator[Callable[..., str]]:
    """The same database on a host's disk, without Kith. Yields a function that runs pgbench on it."""
    directory = os.path.join(cluster.peers[0].data, "unmanaged")
    sh("install", "-d", "-o", "nobody", directory)

    def run(program: str, *words: str) -> str:
        return str(sh("setpriv", "--reuid=nobody", "env", "-C", directory, os.path.join(programs, program), *words))

    run("initdb", "--data-checksums", "--auth=trust", "--no-locale", "pg")
    run("pg_ctl", "start", "-D", "pg", "-l", "log", "-o", "-h '' -k " + directory)
    try:
        run("pgbench", "-qi", "-s", "2", "-h", directory, "postgres")
        yield lambda *words: run("pgbench", *words, "-h", directory, "postgres")
    finally:
        run("pg_ctl", "stop", "-D", "pg")


def commit_ms(output: str) -> float:
    if not (found := re.search(r"tps = ([0-9.]+)", output)):
        raise Failed("pgbench: " + output)
    return 1000 / float(found[1])


def commit_rate(rows: Rows, rounds: int | None) -> None:
    """The ratio is that of the time for a commit, so half the rate is 2."""
    cases = {"plain": rows.row("no copies", "time for a commit", "ms", 1, versus="without Kith"),
             "copied": rows.row("copies", "time for a commit", "ms", 2, versus="without Kith")}
    words = ["-n", "-c", "2", "-T", str(PGBENCH_S)]
    with hosts() as cluster:
        for name in cases:
            bank = cluster.bank(name, "postgres")
            cluster.deploy(bank, env={"BANK_IDLE": "1"}, **({"data": COPIES} if name == "copied" else {}))
            wait("the tables of " + name, lambda: bank.writers, 120)  # noqa: B023
        cluster.await_protected("copied")
        with unmanaged_postgres(cluster, os.path.join(bank.directory, PROGRAMS)) as pgbench:
            for _ in range(rounds or 9):
                baseline = commit_ms(pgbench(*words))
                for name, row in cases.items():
                    row.peer_values.append(baseline)
                    row.kith_values.append(commit_ms(cluster.run("exec", name, "--", "/bank/%s/pgbench" % PROGRAMS, *words,
                                                                 "-h", "/tmp", "postgres")))


def pass_bytes(snapshots: list[str]) -> int:
    """What the host has sent for the last of a standby's snapshots."""
    return len(subprocess.run(["btrfs", "--quiet", "send", "-p", *snapshots[-2:]], capture_output=True, check=True).stdout)


def traffic(rows: Rows, rounds: int | None) -> None:
    with hosts() as cluster:
        cluster.run("apply", cluster.service_file(cluster.bank("idle").service(cluster.image, data={"copies": 1, "every": "3s"})
                                                  | {"run": {"image": cluster.image, "exec": ["sleep", "3000"]}}))
        cluster.await_protected("idle")
        fill(cluster, "idle", 1000)
        standby = cluster.named(cluster.await_pass("idle")["copies"][0]["host"])
        for _ in range(rounds or 3):
            cluster.await_pass("idle")
            cluster.await_pass("idle")
            rows.add("idle", "data sent by a pass", "kB", pass_bytes(standby.in_pool("*/snap/*/d")) / 1000, 1)
            rows.add("idle", "snapshots on a host", "", max(len(peer.in_pool("*/snap/*")) for peer in cluster.peers), 3)
            with open(cluster.files("idle") + "/ballast", "r+b") as file:
                for _ in range(128):
                    os.pwrite(file.fileno(), os.urandom(8192), random.randrange(100000) * 8192)
            cluster.await_pass("idle")
            rows.add("1 GB", "data sent after a change of 1 MB", "MB", pass_bytes(standby.in_pool("*/snap/*/d")) / MB, 3)


PARTS: dict[str, Callable[[Rows, int | None], None]] = {"power": power_loss, "planned": planned, "rate": commit_rate, "traffic": traffic,
                                                        "move": plain_move, "reboot": bench_reboot.measure}
PARTS |= {name: functools.partial(bench_outages.measure, name) for name in bench_outages.CASES}
PARTS |= {name: functools.partial(bench_patroni.measure, name) for name in bench_patroni.CASES}
# These and the faults of the site also run on a second build.
COMPARED = {"idle-stacks": bench_idle_stacks.measure, "many-deploys": bench_many_deploys.measure}
NAMES = [*PARTS, *COMPARED, *bench_site_faults.CASES]


def data(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name)
    if options.against and (single := PARTS.keys() & options.rows):
        raise Failed("--against does not apply to " + ", ".join(sorted(single)))
    for name in options.rows:
        if name in PARTS:
            PARTS[name](rows, options.rounds)
        elif name in COMPARED:
            COMPARED[name](rows, options.rounds, options.against)
    if faults := [name for name in options.rows if name in bench_site_faults.CASES]:
        bench_site_faults.measure(faults, rows, options.rounds, options.against)
    rows.add("all", "load average of the machine", "", os.getloadavg()[0])
    return rows
