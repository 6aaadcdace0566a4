#!/usr/bin/python3
"""The life of a volume with standby copies: conversions, moves, reboots, restores, growth and interrupted passes."""
import contextlib
import fcntl
import hashlib
import os
import random
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups  # noqa: E402
from cluster import Failed, expect, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster, sh  # noqa: E402

COPIES = {"copies": 1, "every": "1s", "lease": "12s"}  # a killed daemon has to be back within the lease
ODD_FILES = """mkdir odd; cd odd; head -c 30M /dev/urandom > large; ln large hard; ln -s /etc/shadow soft; mkfifo pipe
    truncate -s 1G sparse; echo x > 'line
break'; chown 123:456 large; chmod 4750 large; python3 -c 'import os; os.setxattr("large", "user.k", b"v")'; touch -d 2001-02-03 sparse"""
LISTING = """cd odd; find . -mindepth 1 -printf '%p %y %m %U %G %n %s %T@ %l\\n' | sort; sha256sum large
    python3 -c 'import os; print(os.getxattr("large", "user.k"), os.stat("sparse").st_blocks < 1000)'"""


def in_volume(cluster, script):
    return sh("sh", "-ec", 'cd "$0"; ' + script, cluster.files("db"))


def expect_whole(cluster, starts):
    """Every start has found all that was acknowledged, and the other files are as they were."""
    expect("seconds of lost commits", cluster.db.handover(starts)[0], 0)
    expect("starts", len(cluster.db.writers), starts)
    expect("the other files", in_volume(cluster, LISTING), cluster.listing)


def has_pool(cluster):
    return [peer.name for peer in cluster.peers if os.path.exists(peer.pool + ".img")]


def a_service_gets_copies(cluster):
    """A running service is stopped once, and its files keep their contents, owners, links, holes and attributes."""
    cluster.db = cluster.bank("db")
    cluster.deploy(cluster.db)
    cluster.db.await_writer(1)
    in_volume(cluster, ODD_FILES)
    cluster.listing = in_volume(cluster, LISTING)
    expect("pools", has_pool(cluster), [])
    cluster.deploy(cluster.db, data=COPIES)
    cluster.await_protected("db")
    expect_whole(cluster, 2)


def a_move_loses_nothing(cluster):
    """To its standby, to a host without a copy, and back. No host keeps anything aside."""
    first, standby = cluster.home("db").name, cluster.volume("db")["copies"][0]["host"]
    third = next(peer.name for peer in cluster.peers if peer.name not in (first, standby))
    for target in (standby, third, first):
        starts = len(cluster.db.writers)
        cluster.run("volume", "move", "db", target, "--wait")
        expect("its host", cluster.await_protected("db")["host"], target)
        expect_whole(cluster, starts + 1)
    wait("one writable subvolume", lambda: sum(len(peer.in_pool("*/live-*")) for peer in cluster.peers) == 1, 60)
    try:
        wait("two pools", lambda: len(has_pool(cluster)) == 2, 60)
    except Failed as e:
        raise Failed("%s: %s have %s" % (e, has_pool(cluster), [p.in_pool("*") + p.in_pool("*/*") for p in cluster.peers])) from e


def a_restart_of_the_daemon_stops_nothing(cluster):
    """The database keeps running while kithd is killed and started again."""
    home, starts = cluster.home("db"), len(cluster.db.writers)
    home.kill()
    home.start()
    cluster.wait_alive(60)
    cluster.await_pass("db")
    expect("its host and starts", (cluster.await_protected("db")["host"], len(cluster.db.writers)), (home.name, starts))


def a_reboot_loses_nothing(cluster):
    """With a long interval, only the final pass can have brought the last commits. The host keeps nothing aside."""
    if cluster.home("db") is not cluster.peers[0]:  # which gets the next apply before it has heard of the failover
        starts = len(cluster.db.writers)
        cluster.run("volume", "move", "db", "h1", "--wait")
        cluster.db.await_writer(starts + 1)
        cluster.await_protected("db")
    cluster.deploy(cluster.db, data={"copies": 1, "every": "1h"})
    home, starts = cluster.home("db"), len(cluster.db.writers)
    acks = len(cluster.db.writers[-1].acks)
    wait("more commits", lambda: len(cluster.db.writers[-1].acks) > acks + 100, 60)
    home.shut_down()
    expect_whole(cluster, starts + 1)
    home.start()
    cluster.wait_alive(60)
    cluster.deploy(cluster.db, data=COPIES)
    cluster.await_protected("db")
    wait("no subvolume on the former host", lambda: not home.in_pool("*/live-*") and (
        os.path.ismount(home.pool) or home.name not in has_pool(cluster)), 60)


def pool_tasks(cluster):
    """Pids of this cluster's kith-backup processes."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open("/proc/%s/cmdline" % pid, "rb") as file:
            words = file.read().split(b"\0")
            if words[0].endswith(b"/kith-backup") and words[1].startswith(cluster.folder.encode() + b"/"):
                found.append(int(pid))
    return found


def interrupted_passes_leave_complete_copies(cluster):
    """Either end of a pass is killed at random moments. Every snapshot that has a name is whole, and passes resume."""
    dice, standby = random.Random(36), cluster.named(cluster.volume("db")["copies"][0]["host"])
    for _ in range(8):
        # A snapshot is like a power loss: without the sync, it can have the new name before the contents.
        in_volume(cluster, "head -c 40M /dev/urandom > new; sha256sum new | cut -c 1-64 > sum; cat sum new > both; "
                           "sync both; mv both checked")
        wait("a pass", lambda: pool_tasks(cluster), 120, 0.002)
        time.sleep(dice.uniform(0, 0.15))
        for pid in pool_tasks(cluster)[-1:]:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(pid, signal.SIGKILL)
        for path in standby.in_pool("*/snap/*/d/*/data/checked"):
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:  # it may have been pruned
                expect(path, file.readline().strip().decode(), hashlib.sha256(file.read()).hexdigest())
    cluster.await_pass("db")
    cluster.await_protected("db")
    in_volume(cluster, "rm new sum checked")


def the_pool_grows(cluster):
    """A service writes more than the first size of the pool, and the standby receives it."""
    in_volume(cluster, "for n in $(seq 24); do head -c 50M /dev/zero > fill$n; sync fill$n; sleep 0.2; done")
    standby = cluster.named(cluster.await_pass("db")["copies"][0]["host"])
    expect("files on the standby", bool(standby.in_pool("*/snap/*/d/*/data/fill24")), True)
    for peer in (cluster.home("db"), standby):
        image = os.stat(peer.pool + ".img")
        expect("the image of %s has no holes" % peer.name, image.st_blocks * 512 >= image.st_size > 1 << 30, True)
        expect("snapshots on %s" % peer.name, len(peer.in_pool("*/snap/*")) <= 5, True)
    in_volume(cluster, "rm fill*")


def a_backup_is_restored_in_the_pool(cluster):
    """The standby follows, and the replaced data are kept outside of the copied subvolume."""
    backups = Backups(cluster)
    backups.kith("backups", "init")
    in_volume(cluster, "rm odd/sparse; echo saved > mark")
    cluster.deploy(cluster.db, data=COPIES, backup={"to": str(backups.target), "every": "24h"})
    expect("the pause", backups.await_state("db", "ok")["paused_ms"], 0)
    expect("copies for the backup", cluster.home("db").in_pool("backup-*") + cluster.home("db").in_pool("../_backups/*/copy"), [])
    in_volume(cluster, "echo later > mark")
    starts = len(cluster.db.writers)
    said = backups.kith("restore", "db")
    expect("right sums", cluster.db.await_writer(starts + 1).sound, True)
    expect("the mark", in_volume(cluster, "cat mark; truncate -s 1G odd/sparse"), "saved\n")
    [former] = cluster.home("db").in_pool("replaced/*")
    expect(said, (former in said, sh("sh", "-c", 'cat "$0"/*/mark', former)), (True, "later\n"))
    standby = cluster.named(cluster.await_pass("db")["copies"][0]["host"])
    expect("the standby's mark", sh("cat", standby.in_pool("*/snap/*/d/*/data/mark")[-1]), "saved\n")
    sh("rm", "-r", former)
    cluster.listing = in_volume(cluster, LISTING)


def a_service_loses_its_copies(cluster):
    """It is stopped once, its volume is a plain directory again, and the pools are deleted."""
    starts = len(cluster.db.writers)
    cluster.deploy(cluster.db)
    cluster.await_volume("db", "no copies", lambda v: v["state"] == "ready" and not v["failover"])
    expect_whole(cluster, starts + 1)
    expect("a link", os.path.islink(os.path.dirname(cluster.files("db"))), False)
    wait("no pools", lambda: not has_pool(cluster), 60)


def a_removed_volume_leaves_nothing(cluster):
    """Its standby and its host delete their pools, also one that another task had open when it became empty."""
    cluster.deploy(cluster.db, data=COPIES)
    standby = cluster.named(cluster.await_protected("db")["copies"][0]["host"])
    with open(standby.pool + ".lock", "rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)
        cluster.run("rm", "db")
        wait("the volume's removal", lambda: cluster.run("volume", "rm", "db") is not None, 60, 0.5)
        wait("an empty pool", lambda: not standby.in_pool("*") and not pool_tasks(cluster), 60)
    wait("no volume and no pools", lambda: not cluster.volume("db") and not has_pool(cluster), 60)


def main():
    with CopyCluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, a_service_gets_copies, a_move_loses_nothing, a_restart_of_the_daemon_stops_nothing,
                         a_reboot_loses_nothing, interrupted_passes_leave_complete_copies, the_pool_grows,
                         a_backup_is_restored_in_the_pool, a_service_loses_its_copies, a_removed_volume_leaves_nothing))


if __name__ == "__main__":
    finish(main)
