#!/usr/bin/python3
"""Standby copies on two hosts, and with too few hosts, full disks, a lost pool and a disk that is btrfs itself."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import eventually, expect, expect_in, finish, story, wait  # noqa: E402
from copy_lab import CopyCluster, sh  # noqa: E402

COPIES = {"copies": 1, "every": "1s"}


def start(cluster, **more):
    cluster.start()
    cluster.wait_alive(60)
    cluster.run("volume", "create", "db", "--host", "h1")
    bank = cluster.bank("db")
    cluster.deploy(bank, **more)
    bank.await_writer(1)
    return bank


def expect_commits(bank, starts):
    acks = len(bank.await_writer(starts).acks)
    wait("more commits", lambda: len(bank.writers[starts - 1].acks) > acks + 20, 60)
    expect("starts", len(bank.writers), starts)


def await_problem(cluster, text):
    return cluster.await_volume("db", text, lambda v: text in v["problem"])


def fill(peer, left_mib):
    disk = os.statvfs(peer.data)
    sh("fallocate", "--length", str(disk.f_bavail * disk.f_frsize - (left_mib << 20)), peer.data + "/filler")


def two_hosts_take_one_command():
    """A dead standby stops nothing, and a dead host is replaced by `kith volume promote`. One disk is btrfs, and needs no image."""
    with CopyCluster(2, disks={2: ("4G", "btrfs")}) as cluster:
        bank, (first, second) = start(cluster, data=COPIES), cluster.peers
        cluster.await_protected("db", "manual")
        expect("an image on btrfs", os.path.exists(second.pool + ".img"), False)
        second.kill_host()
        await_problem(cluster, "the standby h2 is down")
        expect_commits(bank, 1)
        second.start()
        cluster.wait_alive(60)
        expect_in("promoting beside a live host", "h1", cluster.refusal("volume", "promote", "db"))
        copied = bank.writers[0].acks[-1][0]
        cluster.await_pass("db")
        first.lose_power()
        await_problem(cluster, "kith volume promote")
        cluster.run("volume", "promote", "db", "--force", "--wait")
        bank.handover(2)
        expect("the copied commits", bank.writers[1].found >= copied, True)
        first.start()
        cluster.wait_alive(60)
        cluster.await_volume("db", "h1 to learn of the promotion", lambda v: v["host"] == "h2")
        expect("its host", cluster.await_protected("db", "manual")["host"], "h2")
        expect_commits(bank, 2)


def a_promotion_after_a_shutdown_is_reported_until_the_host_returns():
    """Without a lease, the standby cannot know that the host has stayed off. Its return proves that nothing is lost."""
    with CopyCluster(2) as cluster:
        bank, first = start(cluster, data=COPIES), cluster.peers[0]
        cluster.await_protected("db", "manual")
        first.shut_down()
        cluster.run("volume", "promote", "db", "--force", "--wait")
        expect("seconds of lost commits", bank.handover(2)[0], 0)
        expect_in("the note", "may have run again", cluster.await_volume("db", "an incident", lambda v: v["lost_writes"])["note"])
        first.start()
        cluster.wait_alive(60)
        cluster.await_volume("db", "the end of the incident", lambda v: v["host"] == "h2" and not v["lost_writes"])
        cluster.await_protected("db", "manual")
        expect("retained writes", [row for row in first.ask("volume", "retained") if row["reason"] == "failover"], [])


def one_host_has_no_standby():
    """The service runs, and the volume says why it has no copy. A lost pool is reported, and not created again."""
    with CopyCluster(1) as cluster:
        bank, [host] = start(cluster, data=COPIES), cluster.peers
        await_problem(cluster, "no other host can be a standby")
        expect_commits(bank, 1)
        host.shut_down()
        os.rename(host.pool + ".img", host.data + "/away")
        host.start()
        await_problem(cluster, "_pool.img is missing")
        expect("a new pool, and starts", (os.path.exists(host.pool + ".img"), len(bank.writers)), (False, 1))
        os.rename(host.data + "/away", host.pool + ".img")
        expect("seconds of lost commits", bank.handover(2)[0], 0)


def no_pool_is_created_below_an_unmounted_disk():
    """A later mount would hide it. The remedy in the message gives the disk up."""
    with CopyCluster(2) as cluster:
        other = cluster.peers[1]
        os.makedirs(other.data + "/data", exist_ok=True)
        sh("mount", "-t", "tmpfs", "kith-test", other.data + "/data")
        bank = start(cluster)
        sh("umount", "--lazy", other.data + "/data")
        cluster.deploy(bank, data=COPIES)
        await_problem(cluster, "the data disk is not mounted")
        expect("a pool on the system's disk", os.path.exists(other.pool + ".img"), False)
        os.remove(other.data + "/data.mounted")
        cluster.await_protected("db", "manual")


def a_returning_disk_loses_its_replaced_copy():
    """The standby is replaced while its disk is not mounted, and deletes its copy later."""
    with CopyCluster(3) as cluster:
        standby = cluster.peers[1]
        disk, data = standby.data + "/disk", standby.data + "/data"
        sh("mkdir", disk, data)
        sh("mount", "--bind", "--make-private", disk, data)
        bank = start(cluster)
        cluster.run("drain", "h3", "--ack", "all", "--timeout", "25s")
        cluster.deploy(bank, data=COPIES | {"failover": "manual"})
        cluster.await_protected("db", "manual")
        standby.shut_down()
        standby.start()
        cluster.wait_alive(60)
        cluster.run("undrain", "h3")
        cluster.await_volume("db", "another standby", lambda v: [copy["host"] for copy in v["copies"]] == ["h3"])
        cluster.await_pass("db")
        expect("a pool on the absent disk", os.path.exists(disk + "/_pool.img"), True)
        standby.shut_down()
        sh("mount", "--bind", "--make-private", disk, data)
        standby.start()
        wait("the deletion of the pool", lambda: not os.path.exists(disk + "/_pool.img"), 120)


def removals_wait_for_the_disk():
    """A pooled volume, a plain one and a data directory are removed while their disk is not mounted."""
    with CopyCluster(1) as cluster:
        host = cluster.peers[0]
        disk, data = host.data + "/disk", host.data + "/data"
        sh("mkdir", "-p", disk, data)
        sh("mount", "--bind", "--make-private", disk, data)
        start(cluster, data=COPIES)
        await_problem(cluster, "no other host can be a standby")
        cluster.run("volume", "create", "plain")
        plain = cluster.await_volume("plain", "its creation", lambda v: v["state"] == "ready")["id"]
        ledger = cluster.bank("ledger")
        cluster.run("apply", "--wait", cluster.service_file(ledger.process(data="state")))
        paths = [disk + path for path in ("/_pool.img", "/_volumes/" + plain, "/ledger/0")]
        host.shut_down()
        host.start()
        cluster.wait_alive(60)
        cluster.await_volume("plain", "the fault", lambda v: "not mounted" in v["problem"])
        cluster.run("rm", "db", "--wait")
        cluster.run("rm", "ledger", "--purge", "--wait")
        for name in ("db", "plain"):
            cluster.run("volume", "rm", name)
            cluster.await_volume(name, "the reason to wait", lambda v: "h1: the data disk is not mounted" in v["note"])
        expect("the data on the absent disk", list(filter(os.path.exists, paths)), paths)
        sh("mount", "--bind", "--make-private", disk, data)
        eventually("the data on the mounted disk", [host], lambda _: list(filter(os.path.exists, paths)), [], 120)
        eventually("the volumes", [host], lambda peer: peer.ask("volumes"), [], 60)


def full_disks_are_reported():
    """Without room for a pool, on the host or on the standby, the service goes on. Copies begin when there is room."""
    with CopyCluster(2, disks={1: ("6G", "ext4"), 2: ("3G", "ext4")}) as cluster:
        bank, (first, second) = start(cluster), cluster.peers
        fill(first, 500)
        fill(second, 500)
        cluster.deploy(bank, data=COPIES)
        await_problem(cluster, "not enough disk space: the pool needs")
        expect_commits(bank, 1)
        os.unlink(first.data + "/filler")
        await_problem(cluster, "h2: not enough disk space: the pool needs")
        expect("seconds of lost commits", bank.handover(2)[0], 0)
        os.unlink(second.data + "/filler")
        cluster.await_protected("db", "manual")

        fill(second, 100)
        copied = bank.writers[1].acks[-1][0]
        cluster.await_pass("db")
        count = os.path.getsize(second.pool + ".img") // (50 << 20) + 2  # its size depends on how fast the first copy came
        sh("sh", "-c", 'for n in $(seq $1); do head -c 50M /dev/zero > "$0/fill$n"; sync "$0/fill$n"; sleep 0.1; done',
           cluster.files("db"), str(count))
        await_problem(cluster, "cannot grow")
        expect_commits(bank, 2)
        first.lose_power()
        # The failed pass may or may not have left room in the standby's pool.
        remedies = ("kith volume promote", "h2 cannot take over, because its disk is full")
        cluster.await_volume("db", "a remedy", lambda v: any(text in v["problem"] for text in remedies))
        os.unlink(second.data + "/filler")
        await_problem(cluster, "kith volume promote")
        cluster.run("volume", "promote", "db", "--force", "--wait")
        bank.handover(3)
        expect("the standby has kept its last complete copy", bank.writers[2].found >= copied, True)


def a_pool_grows_for_uncommitted_writes():
    """Large extents take all chunks of a small pool, and statvfs counts a write only when btrfs commits, up to 30 s later."""
    with CopyCluster(1, disks={1: ("40G", "ext4")}) as cluster:
        fill(cluster.peers[0], 7500)  # with a fifth of the disk free, the pool would grow ahead of these writes
        cluster.start().wait_alive(60)
        service = cluster.bank("db").service(cluster.image, data={"copies": 1, "every": "1h"})
        cluster.run("apply", cluster.service_file(service | {"run": {"image": cluster.image, "exec": ["sleep", "3000"]}}))
        await_problem(cluster, "no other host can be a standby")
        files = cluster.files("db")
        image = cluster.peers[0].pool + ".img"
        for n, mode in enumerate(("oflag=direct", "conv=notrunc", "conv=notrunc", "conv=fdatasync")):
            sh("sync", "--file-system", files)
            size, pool = os.path.getsize(image), os.statvfs(files)
            sh("dd", "if=/dev/zero", "of=%s/%d" % (files, n), "bs=1M", "count=%d" % ((pool.f_bavail * pool.f_frsize >> 20) - 400), mode)
            wait("a larger pool after " + mode, lambda: os.statvfs(files).f_blocks * pool.f_frsize > size, 25)  # noqa: B023
        expect("the pool has not grown without need", os.path.getsize(image) < 5 << 30, True)


def a_pass_waits_for_its_pool_to_grow():
    """The lock on the size of the pool stands for a disk that is slow to allocate."""
    with CopyCluster(2) as cluster:
        bank, standby = start(cluster), cluster.peers[1]
        sh("sh", "-c", 'yes | head -c 1500M > "$0/large"', cluster.files("db"))
        cluster.deploy(bank, data=COPIES)
        [incoming] = wait("the first pass", lambda: standby.in_pool("*/incoming/d"), 300, 0.02)
        sh("flock", os.path.dirname(standby.pool), "sleep", "20")
        expect("the pass has waited", os.path.exists(incoming), True)
        volume = cluster.await_volume("db", "the end of a pass", lambda v: any(c["time"] or c["error"] for c in v["copies"]))
        expect("the error of the first pass", [copy["error"] for copy in volume["copies"]], [""])
        expect("the size of the copy", os.path.getsize(standby.in_pool("*/snap/*/d/*/data/large")[-1]), 1500 << 20)


if __name__ == "__main__":
    finish(lambda: story(two_hosts_take_one_command, a_promotion_after_a_shutdown_is_reported_until_the_host_returns,
                         one_host_has_no_standby, full_disks_are_reported,
                         a_pool_grows_for_uncommitted_writes, a_pass_waits_for_its_pool_to_grow,
                         no_pool_is_created_below_an_unmounted_disk, a_returning_disk_loses_its_replaced_copy,
                         removals_wait_for_the_disk))
