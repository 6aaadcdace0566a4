#!/usr/bin/python3
"""Standby copies on hosts that cannot use btrfs: a SQLite database on two plain pools, through a power loss."""
import contextlib
import os
import sqlite3
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402


def the_fallback_is_shown(cluster: CopyCluster) -> None:
    """Each host says why it has no btrfs pool, and the volume counts as protected."""
    cluster.run("volume", "create", "db", "--host", "h1")
    cluster.deploy(cluster.db, data={"copies": 1, "every": "1s"})
    cluster.db.await_writer(1)
    expect("the reasons", cluster.await_protected("db", "manual")["fallback"],
           ["h1: btrfs-progs is not installed", "h2: there is no loop device"])
    expect_in("in the table", "h2: there is no loop device", cluster.run("volumes"))
    expect("images", [peer.name for peer in cluster.peers if os.path.exists(peer.pool + ".img")], [])


def a_standby_takes_over(cluster: CopyCluster) -> None:
    """After a power loss of both hosts the database continues on its standby, with right sums."""
    copied = cluster.db.writers[0].acks[-1][0]
    cluster.await_pass("db")
    for peer in cluster.peers:
        peer.lose_power()
    cluster.peers[1].start()
    wait("the promotion", lambda: cluster.run("volume", "promote", "db", "--force", "--wait") or True, 60)
    cluster.db.handover(2)
    expect("commit %d had been copied, and %d are there" % (copied, cluster.db.writers[1].found),
           cluster.db.writers[1].found >= copied, True)


def the_host_returns(cluster: CopyCluster) -> None:
    """The former host keeps all its acknowledged commits aside, and becomes the standby."""
    former = cluster.peers[0].start()
    cluster.wait_alive(60)
    found = cluster.await_volume("db", "data aside", lambda v: v["aside"] == [former.name])
    [aside] = former.in_pool("*/live-*/%s/data/bank.db" % found["id"])
    with contextlib.closing(sqlite3.connect(aside)) as db:
        [kept] = db.execute("SELECT n FROM commits").fetchone()
    expect("the commits that it keeps", kept >= cluster.db.writers[0].acks[-1][0], True)
    cluster.await_pass("db")
    expect("mirrors on the standby", former.in_pool("*/mirror"), [])


def main() -> int:
    with CopyCluster(2, lacks={1: "btrfs-progs", 2: "loop"}) as cluster:
        cluster.db = cluster.bank("db")
        cluster.start()
        cluster.wait_alive(60)
        return int(story(*on(cluster, the_fallback_is_shown, a_standby_takes_over, the_host_returns)))


if __name__ == "__main__":
    finish(main)
