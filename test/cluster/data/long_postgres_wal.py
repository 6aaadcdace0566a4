#!/usr/bin/python3
"""long_postgres_wal.py [plain] [STEP...]: the WAL outside the pool is in every snapshot, and survives its moves.

$KITH_SNAPSHOTS is the number of snapshots to recover, and $KITH_ROUNDS that of power losses in each direction.
$KITH_BUILD_0_4_0 has the programs of that release.
"""
import contextlib
import itertools
import os
import random
import re
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from sync_lab import PASSWORD, VOLUME, Client, enter_namespaces, run_steps, started_shop  # noqa: E402

from cluster import Failed, Skipped, expect, expect_in, expect_not_in, finish, wait  # noqa: E402
from copy_lab import sh  # noqa: E402
from postgres_snapshots import checkpointing_load, expect_recovery, program  # noqa: E402

SYNC = {"copies": 1, "sync": "postgres", "every": "1s"}


def every_snapshot_recovers(shop):
    """The standby's snapshots are ordinary data directories, although the server recycles segments all the time."""
    shop.deploy(SYNC, command="postgres -c min_wal_size=32MB")
    home, standby, _ = shop.await_protection()
    client = Client(home.address)
    pool = Path(f"/proc/{standby.init}/root{standby.data}/data/_pool")
    with checkpointing_load(home.address, PASSWORD, commits_per_s=100, pause_ms=300):
        seen = set()

        def copy_next(target):
            snapshot = max(pool.glob("*/snap/*/d/*/data/PG_VERSION"), key=lambda path: path.parents[3].stat().st_mtime).parent
            if snapshot in seen:
                return False
            seen.add(snapshot)
            sh("rm", "-rf", str(target))
            # The next snapshot can arrive during the copy. btrfs keeps a deleted one for as long as it is a working directory.
            try:
                copied = subprocess.run(["cp", "-a", ".", target], cwd=snapshot, capture_output=True, check=False).returncode == 0
            except FileNotFoundError:
                return False
            return copied and ("plain" not in sys.argv or snapshot.exists())

        for number in range(-2, int(os.environ.get("KITH_SNAPSHOTS", "10"))):
            with tempfile.TemporaryDirectory() as directory:
                wait("another snapshot", lambda: copy_next(Path(directory, "data")), 120, 0.2)  # noqa: B023
                if number >= 0:  # the first ones may be older than the tables
                    expect_recovery(Path(directory, "data"))
    shop.settle(client)


def deploy_in_background(shop, data):
    def deploy():
        with contextlib.suppress(Failed):
            shop.deploy(data)

    thread = threading.Thread(target=deploy, daemon=True)
    thread.start()
    return thread


def power_is_lost_while_the_wal_moves(shop):
    """In both directions, at a random moment after the server has stopped. Without copies, only this host has the commits."""
    rng = random.Random(int(os.environ.get("KITH_SEED", "1")))
    with_key, without_key = {"sync": "postgres", "snapshots": 1}, {"snapshots": 1}
    shop.deploy(with_key)
    home = shop.named(shop.volume()["host"])
    other = next(server for server in shop.servers if server is not home)
    for data in itertools.islice(itertools.cycle((without_key, with_key)), 2 * int(os.environ.get("KITH_ROUNDS", "2"))):
        client = Client(other.address)
        client.administer(*["SELECT pg_switch_wal(), pg_current_xact_id()"] * 8)
        layout = shop.pgdata(home).parent / "postgres"
        server = home.shell("pgrep -of '^postgres: checkpointer'").strip()
        deploying = deploy_in_background(shop, data)
        wait("the move", lambda: layout.exists() if data is with_key  # noqa: B023
             else not Path(f"/proc/{home.init}/root/proc/{server}").exists(), 120, 0.002)  # noqa: B023
        time.sleep(rng.choice((0, 0.01, 0.05, 0.2)))
        shop.reboot(home)
        deploying.join()
        shop.hosts.await_voters()
        shop.deploy(data)
        shop.settle(client)
        expect("pg_wal is a link", (shop.pgdata(home) / "pg_wal").is_symlink(), data is with_key)


def take_snapshot(shop):
    return re.search(r"\b[0-9A-Z]{26}\b", shop.hosts.kith("volume", "snapshot", VOLUME))[0]


def stop_by_power_loss(shop):
    """Leaves the service stopped, with its last commits only in the WAL outside the pool. Returns the client that made them."""
    home = shop.named(shop.volume()["host"])
    other = next(server for server in shop.servers if server is not home)
    client = Client(other.address)
    home.power_off()
    client.stopped.set()
    shop.hosts.kith("stop", "shop-db", via=other)
    shop.reboot(home)
    shop.hosts.await_voters()
    wait("the stop", lambda: [i["state"] for i in shop.hosts.query("instances", "shop-db", via=home)] == ["stopped"], 60, 0.5)
    expect("pg_wal is a link", (shop.pgdata(home) / "pg_wal").is_symlink(), True)
    return client


def list_missing_commits(client):
    present = set(wait("the database", lambda: client.execute("SELECT n FROM numbers UNION SELECT -1"), 120, 0.5))
    return [n for _, n in client.acknowledged if n not in present]


def a_revert_retains_the_wal_that_a_power_loss_has_left_outside(shop):
    """The replaced data are complete, so the revert can be undone."""
    shop.deploy({"sync": "postgres", "snapshots": 3})
    Client(shop.servers[0].address).finish()
    snapshot = take_snapshot(shop)
    client = stop_by_power_loss(shop)
    earlier = {entry["id"] for entry in shop.hosts.query("volume", "snapshots", VOLUME)}
    shop.hosts.kith("volume", "revert", VOLUME, snapshot)
    shop.hosts.kith("start", "shop-db")
    expect("commits that the revert has discarded", len(list_missing_commits(client)), len(client.acknowledged))
    [replaced] = {entry["id"] for entry in shop.hosts.query("volume", "snapshots", VOLUME)} - earlier
    shop.hosts.kith("volume", "revert", VOLUME, replaced)
    expect("missing commits", list_missing_commits(client), [])


def the_wal_leaves_the_pool_with_its_volume_after_a_power_loss(shop):
    """No server has moved it back by then."""
    shop.deploy({"sync": "postgres", "snapshots": 1})
    client = stop_by_power_loss(shop)
    shop.deploy(**{"x-kith": {}})
    expect("missing commits", list_missing_commits(client), [])
    home = shop.named(shop.volume()["host"])
    wait("no WAL outside the volume", lambda: not home.shell(f"ls {home.data}/data/_wal 2>/dev/null || true"), 30, 0.5)


def a_removed_snapshot_does_not_return_after_a_power_loss(shop):
    """No row would name it, so it would keep its space permanently."""
    shop.deploy({"snapshots": 1})
    home = shop.named(shop.volume()["host"])
    snapshot = take_snapshot(shop)
    shop.hosts.kith("volume", "snapshot", VOLUME, "--remove", snapshot)
    shop.reboot(home)
    shop.hosts.await_voters()
    Client(home.address).finish()
    expect_not_in("the pool", snapshot, home.shell(f"find {home.data}/data/_pool -maxdepth 3"))


def the_pool_is_deleted_although_a_power_loss_has_followed_the_last_snapshot(shop):
    """The power loss brings back the empty directory of the snapshots."""
    def remove_stack():
        shop.hosts.kith("down", "shop", "--volumes")
        for server in shop.servers:
            wait(f"no pool on {server.name}", lambda server=server: not server.shell(f"ls {server.data}/data/_pool 2>/dev/null || true"),
                 60, 0.5)

    shop.deploy({"snapshots": 1})
    remove_stack()  # and with it the snapshots of earlier steps
    shop.deploy({"snapshots": 1})
    shop.hosts.kith("volume", "snapshot", VOLUME, "--remove", take_snapshot(shop))
    shop.reboot(shop.named(shop.volume()["host"]))
    shop.hosts.await_voters()
    remove_stack()


@contextlib.contextmanager
def released_daemon(shop, server):
    """Reboots the server into release 0.4.0, and then back."""
    if not (release := os.environ.get("KITH_BUILD_0_4_0")):
        raise Skipped("$KITH_BUILD_0_4_0 is not set")
    build, server.build = server.build, release
    shop.reboot(server)
    yield
    server.build = build
    shop.reboot(server)
    shop.hosts.await_voters()


def an_older_daemon_starts_nothing_without_the_wal(shop):
    """The host loses power and returns with 0.4.0, which neither serves nor initializes the database."""
    shop.deploy({"sync": "postgres", "snapshots": 1})
    home = shop.named(shop.volume()["host"])
    client = Client(next(server for server in shop.servers if server is not home).address)
    identifier = client.execute("SELECT system_identifier FROM pg_control_system()")
    with released_daemon(shop, home):
        commits = len(client.acknowledged)
        time.sleep(20)
        expect("commits", len(client.acknowledged), commits)
    shop.settle(client)
    expect("the database", client.execute("SELECT system_identifier FROM pg_control_system()"), identifier)


def the_key_is_refused_beside_an_older_host(shop):
    """Such a host would promote a copy without its WAL."""
    shop.deploy({"snapshots": 1})
    home = shop.named(shop.volume()["host"])
    older = [server for server in shop.servers if server is not home][-1]
    client = Client(home.address)
    started = client.execute("SELECT pg_postmaster_start_time()")
    with released_daemon(shop, older):
        shop.hosts.await_voters()
        expect_in("the refusal", "upgrade them first", shop.refusal("deploy", "-f", shop.write_project()))
        expect_in("that of a major upgrade", "upgrade them first",
                  shop.refusal("deploy", "-f", shop.write_project({"snapshots": 1}), "--upgrade-data", "db"))
    expect("the start of the server", client.execute("SELECT pg_postmaster_start_time()"), started)
    shop.settle(client)


def main():
    program("postgres")
    enter_namespaces(15)
    with started_shop(plain_pools="plain" in sys.argv) as shop:
        return run_steps(shop, every_snapshot_recovers, power_is_lost_while_the_wal_moves,
                         a_revert_retains_the_wal_that_a_power_loss_has_left_outside,
                         the_wal_leaves_the_pool_with_its_volume_after_a_power_loss,
                         a_removed_snapshot_does_not_return_after_a_power_loss, an_older_daemon_starts_nothing_without_the_wal,
                         the_key_is_refused_beside_an_older_host, the_pool_is_deleted_although_a_power_loss_has_followed_the_last_snapshot)


if __name__ == "__main__":
    finish(main)
