#!/usr/bin/python3
"""A disk with a copy of the data, and so with valid stamps, is mounted over those of running databases."""
import os
import signal
import sys
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "../../support/labs")]
import images  # noqa: E402
from cluster import expect, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster, sh  # noqa: E402

REFUSAL = "a mount hides the data"


def await_output(cluster, text, *words):
    wait("`kith %s` to say: %s" % (" ".join(words), text), lambda: text in cluster.run(*words, check=False).stdout, 120, 0.5)


def copy_data(cluster):
    wait("a copy without vanished files", lambda: sh("rsync", "-aI", "--delete", cluster.root + "/", cluster.disk) == "", 60)


def list_disk(cluster):
    return sorted((str(path), path.lstat().st_ctime_ns) for path in Path(cluster.disk).rglob("*"))


def the_mount_is_reported(cluster):
    """The status has the cause and the remedy, also after a restart of the daemon."""
    cluster.run("drain", "h2", "--ack", "all", "--timeout", "25s")
    cluster.run("backups", "init")
    cluster.run("volume", "create", "spare")
    cluster.deploy(cluster.db, backup={"to": cluster.folder, "every": "744h"})
    cluster.db.await_writer(1)
    cluster.run("backups", "run", "db")
    cluster.run("undrain", "h2")
    copy_data(cluster)
    cluster.before = list_disk(cluster)
    cluster.peers[0].kill()
    sh("mount", "--bind", cluster.disk, cluster.root)
    cluster.peers[0].start()
    cluster.wait_alive(60)
    await_output(cluster, "a disk was mounted over the data of h1", "status")


def nothing_uses_the_disk(cluster):
    """A backup, a move, a deletion and a start leave it as it is."""
    cluster.run("backups", "run", "db", check=False)
    await_output(cluster, REFUSAL, "-o", "json", "backups")
    cluster.run("volume", "move", "db", "h2", check=False)
    await_output(cluster, REFUSAL, "-o", "json", "volumes")
    cluster.run("volume", "rm", "spare")
    cluster.run("restart", "db")
    await_output(cluster, REFUSAL, "why", "db")
    expect("the disk", list_disk(cluster), cluster.before)
    expect("starts", len(cluster.db.writers), 1)


def an_unmount_loses_nothing(cluster):
    """The database starts automatically."""
    sh("umount", "--lazy", cluster.root)
    expect("seconds of lost commits", cluster.db.handover(2)[0], 0)


def a_complete_copy_is_accepted(cluster):
    """The other remedy makes it the host's data disk."""
    cluster.run("stop", "--wait", "--", "db")
    copy_data(cluster)
    sh("mount", "--bind", cluster.disk, cluster.root)
    os.remove(cluster.root + ".local")
    cluster.run("start", "db")
    expect("seconds of lost commits", cluster.db.handover(3)[0], 0)
    wait("the record of the disk", lambda: os.path.exists(cluster.root + ".mounted"), 60)


def a_hidden_directory_is_reported(cluster):
    """Its service keeps running. A restart of the daemon saves the wait for the next scan."""
    cluster.run("apply", cluster.service_file({"service": "idle", "data": "state", "run": {"exec": ["sleep", "1000"]}}))
    wait("its process", lambda: any(i["pid"] for i in cluster.peers[0].ask("instances", "idle")), 60)
    host = next(peer for peer in cluster.peers if os.path.exists(peer.data + "/data/idle"))
    host.signal(signal.SIGTERM)
    host.wait_end(60)
    sh("mount", "-t", "tmpfs", "kith-test", host.data + "/data/idle")
    host.start()
    await_output(cluster, "idle/0 is missing from the disk", "-o", "json", "alerts")


def main():
    images.need("restic")
    with CopyCluster(2) as cluster:
        cluster.root, cluster.disk, cluster.db = cluster.peers[0].data + "/data", cluster.folder + "/disk", cluster.bank("db")
        cluster.start().wait_alive(60)
        return story(*on(cluster, the_mount_is_reported, nothing_uses_the_disk, an_unmount_loses_nothing, a_complete_copy_is_accepted,
                         a_hidden_directory_is_reported))


if __name__ == "__main__":
    finish(main)
