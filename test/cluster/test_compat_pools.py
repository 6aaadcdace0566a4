#!/usr/bin/python3
"""Pools, standby copies, snapshots and backups that earlier versions stored (test/compat/make_pools.py) still open."""
import contextlib
import functools
import glob
import json
import os
import pathlib
import sys
import time

COMPAT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../compat")
sys.path[:0] = [COMPAT, os.path.join(COMPAT, "../../scripts/lib")]
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import images  # noqa: E402
from cluster import SANITIZER, expect, finish, story, wait  # noqa: E402
from copy_lab import CopyCluster, DiskHost, sh  # noqa: E402
from make_pools import NET, shared_mounted  # noqa: E402


class PastHost(DiskHost):
    """Its clock starts where the sample ends, because rows expire and backups become due."""

    def command(self, *flags):
        return ["env", "LD_PRELOAD=" + self.cluster.program("test/false-clock.so"), "FALSE_CLOCK=%s/offset" % self.cluster.folder,
                "ASAN_OPTIONS=verify_asan_link_order=0:" + SANITIZER, *super().command(*flags)]


@contextlib.contextmanager
def unpacked(path):
    cluster = CopyCluster(2, net=NET)
    cluster.secure = False  # the sample has the keys
    cluster.peers = [PastHost(cluster, peer.number) for peer in cluster.peers]
    with cluster:
        sh("tar", "-C", cluster.folder, "--xattrs", "--xattrs-include=*", "--numeric-owner", "-xf", path)
        wanted = json.loads(pathlib.Path(cluster.folder, "want.json").read_text())
        cluster.offset_s = wanted["time"] + 60 - int(time.time())
        pathlib.Path(cluster.folder, "offset").write_text(str(cluster.offset_s))
        with shared_mounted(cluster):
            yield cluster, wanted


def await_word(cluster, word):
    wait("the volume to have `%s`" % word, lambda: cluster.run("exec", "app", "--", "/busybox", "cat", "/rows/word") == word, 60)


def start_process(cluster):
    cluster.run("start", "process", "--wait")
    expect("its data directory", cluster.run("exec", "process", "--", "sh", "-c", 'cat "$HOME/word"'), "directory")


def the_home_opens(path):
    """The volume starts, its snapshot and its backup are listed and can be restored, and the standby follows."""
    with unpacked(path) as (cluster, wanted):
        peer = cluster.start().peers[0]
        cluster.wait_alive(60)
        wait("the last backup", lambda: [backup["snapshot"] for backup in peer.ask("backups")] == [wanted["backup"]], 60)
        expect("the snapshots", [snapshot["id"] for snapshot in peer.ask("volume", "snapshots", "rows")], [wanted["snapshot"]])
        expect("the operations", [[op["id"], op["state"], op["error"]] for op in peer.ask("operations")], wanted.get("operations", []))
        cluster.run("start", "app", "--wait")
        await_word(cluster, "live")
        start_process(cluster)
        expect("the volume's host", cluster.volume("rows")["host"], wanted["home"])
        cluster.run("volume", "restore", "rows", wanted["snapshot"])
        await_word(cluster, "snapshot")
        cluster.run("restore", "app", "--snapshot", wanted["backup"])
        await_word(cluster, "backup")
        cluster.run("backups", "run", "app")  # the repository needs no adoption
        cluster.await_pass("rows", (time.time() + cluster.offset_s) * 1000)


def the_standby_opens(path):
    """Without the volume's host, the stored copy is promoted."""
    with unpacked(path) as (cluster, wanted):
        cluster.named(wanted["standby"]).start()
        cluster.wait_alive(60)
        wait("the promotion", lambda: cluster.run("volume", "promote", "rows", "--force"), 60, 1)
        cluster.run("start", "app", "--wait")
        await_word(cluster, "live")
        if cluster.volume("process/0")["host"] != wanted["standby"]:
            cluster.run("volume", "promote", "process/0", "--force")
        start_process(cluster)


def main():
    images.need("restic")
    samples = sorted(glob.glob(os.path.join(COMPAT, "pools/*.tar.xz")))
    expect("there are samples", bool(samples), True)
    return story(*[functools.partial(step, path) for path in samples for step in (the_home_opens, the_standby_opens)])


if __name__ == "__main__":
    finish(main)
