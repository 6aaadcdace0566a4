#!/usr/bin/python3
"""A pool grows after a refusal, and gives space back when its disk is nearly full."""
import fcntl
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster, sh  # noqa: E402


def fill(peer, left_mib):
    disk, filler = os.statvfs(peer.data), peer.data + "/filler"
    taken = os.path.getsize(filler) if os.path.exists(filler) else 0
    sh("fallocate", "--length", str(taken + disk.f_bavail * disk.f_frsize - (left_mib << 20)), filler)


def a_refusal_enlarges_the_pool(cluster):
    """An allocation that is larger than the pool is reported, and succeeds when it is repeated."""
    cluster.run("volume", "create", "db", "--host", "h1")
    cluster.deploy(cluster.db, data={"copies": 1, "every": "2s"})
    cluster.db.await_writer(1)
    cluster.await_protected("db", "manual")
    lock = os.open(os.path.dirname(cluster.peers[0].pool), os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX)  # or Kith may enlarge the pool in time for the first attempt
    length = os.path.getsize(cluster.peers[0].pool + ".img") + (100 << 20)  # its size depends on how fast the first writes came
    allocate = ["fallocate", "--length", str(length), cluster.files("db") + "/large"]
    status = subprocess.run(allocate, capture_output=True, check=False).returncode
    os.close(lock)
    expect("the first attempt", status, 1)
    wait("the event", lambda: "ran out of space" in cluster.run("events", "-n", "100"), 30, 0.5)
    wait("the status", lambda: "db: its pool recently ran out of space" in cluster.run("status", check=False).stdout, 30, 0.5)
    wait("a larger pool", lambda: os.statvfs(cluster.peers[0].pool).f_bavail * 4096 > max(length, 2 << 30), 30)
    sh("sh", "-c", '"$@" && rm "$4"', "sh", *allocate)
    wait("the alert", lambda: any("ran out of space" in alert["text"] for alert in cluster.peers[1].ask("alerts")), 180, 1)


def a_failure_to_shrink_is_logged(cluster):
    home = cluster.peers[0]
    sh("chattr", "+a", home.pool + ".img")  # its loop device has it open already
    try:
        fill(home, 1000)
        wait("the cause", lambda: "the pool has not shrunk: cannot lock" in Path(home.log).read_text(), 120, 0.5)
    finally:
        sh("chattr", "-a", home.pool + ".img")


def the_pool_shrinks(cluster):
    """The database keeps running, and has all its commits after a power loss."""
    home = cluster.peers[0]

    def has_shrunk():
        """A pool hurries only while its disk is nearly full, and one of over 4 GiB relieves that before it is small."""
        if os.path.getsize(home.pool + ".img") < 2 << 30:
            return True
        fill(home, 1000)
        return False

    wait("a smaller image", has_shrunk, 240, 0.2)
    expect("starts", len(cluster.db.writers), 1)
    home.lose_power()
    sh("btrfs", "check", "--readonly", home.pool + ".img")
    home.start()
    expect("seconds of lost commits", cluster.db.handover(2)[0], 0)
    cluster.await_pass("db")


def older_snapshots_make_room(cluster):
    """A standby whose disk is nearly full gives them up, and keeps its copy."""
    standby = cluster.peers[1]
    expect("it has some", standby.in_pool("*/older-*") != [], True)
    fill(standby, 300)
    wait("none", lambda: not standby.in_pool("*/older-*"), 240, 0.2)
    cluster.await_pass("db")


def main():
    with CopyCluster(2, disks={2: ("40G", "ext4")}) as cluster:
        cluster.db = cluster.bank("db")
        cluster.start().wait_alive(60)
        return story(*on(cluster, a_refusal_enlarges_the_pool, a_failure_to_shrink_is_logged, the_pool_shrinks,
                         older_snapshots_make_room))


if __name__ == "__main__":
    finish(main)
