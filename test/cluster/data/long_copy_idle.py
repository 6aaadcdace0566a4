#!/usr/bin/python3
"""Unchanged volumes get no passes, and no kind of write goes unnoticed. h1 has a btrfs pool, and h2 a plain one."""
import contextlib
import glob
import mmap
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster, sh  # noqa: E402

PAGE = mmap.PAGESIZE
HOMES = {"btrfs": "h1", "plain": "h2", "untouched": "h1"}


def list_snapshots(peer, volume):
    return peer.in_pool("*/snap/*/d/%s/data" % volume["id"])


def list_copies(cluster, name):
    volume = cluster.volume(name)
    return list_snapshots(cluster.named(volume["copies"][0]["host"]), volume)


def await_idle(cluster, name):
    def is_pass_skipped():
        before = list_copies(cluster, name)
        cluster.await_pass(name)
        return list_copies(cluster, name) == before

    wait("a copy of %s that stays current without a pass" % name, is_pass_skipped, 60)


def describe(directory):
    return {path.name: (path.read_bytes(), (s := path.stat()).st_mode, s.st_uid, s.st_mtime_ns, os.listxattr(path))
            for path in Path(directory).iterdir()}


def expect_copied(cluster, name, what):
    """The first time that the copy counts as current, it has to be."""
    def describe_copy():
        with contextlib.suppress(FileNotFoundError):  # later passes have replaced it
            return describe(list_copies(cluster, name)[-1])

    cluster.await_pass(name)
    copy, live = wait("the copy", describe_copy, 60), describe(cluster.files(name))
    expect("files that differ after " + what, [file for file in copy | live if copy.get(file) != live.get(file)], [])


@contextlib.contextmanager
def open_writers(path):
    """Yields ways to change the file. None of them syncs or closes it."""
    with open(path, "r+b", buffering=0) as file, open(os.open(path, os.O_RDWR | os.O_DIRECT), "r+b", buffering=0) as direct:
        os.posix_fallocate(file.fileno(), 0, 4 * PAGE)
        with mmap.mmap(file.fileno(), PAGE) as mapped, mmap.mmap(-1, PAGE) as aligned:
            def write_directly():
                aligned[:] = os.urandom(PAGE)
                os.pwrite(direct.fileno(), aligned, 2 * PAGE)

            yield {"a write through mmap": lambda: mapped.write(b"first"),
                   "another write to that page": lambda: mapped.write(b"second"),
                   "a buffered write": lambda: os.pwrite(file.fileno(), b"third", PAGE),
                   "a direct write to preallocated space": write_directly, "a direct overwrite": write_directly}


def try_changes(cluster, name, changes):
    for what, change in changes.items():
        await_idle(cluster, name)
        change()
        expect_copied(cluster, name, what)


def try_all_changes(cluster, name):
    table, link, renamed = (Path(cluster.files(name), file) for file in ("table", "link", "renamed"))
    try_changes(cluster, name, {"a new file": table.touch})
    with open_writers(table) as writers:
        try_changes(cluster, name, writers)
    with open(table, "r+b") as file, mmap.mmap(file.fileno(), PAGE) as mapped:
        def keep_page_dirty():
            mapped[:8] = os.urandom(8)
            return not before & set(glob.glob(pattern))

        before = set(list_copies(cluster, name))
        pattern = str(Path(min(before)).parents[3] / "*/d/*/data")
        wait("passes during the writes", keep_page_dirty, 120, 0.001)
        expect_copied(cluster, name, "writes to a dirty page")
    try_changes(cluster, name, {"a truncation": lambda: os.truncate(table, 3), "chmod": lambda: table.chmod(0o600),
                                "chown": lambda: os.chown(table, 7, 7), "a new time": lambda: os.utime(table, (1, 1)),
                                "an extended attribute": lambda: os.setxattr(table, "user.note", b"x"),
                                "a hard link": lambda: os.link(table, link), "a rename": lambda: link.rename(renamed),
                                "a deletion": renamed.unlink})


def unchanged_volumes_get_no_passes(cluster):
    """Their copies stay current all the same."""
    for name, host in HOMES.items():
        cluster.run("volume", "create", name, "--host", host)
        cluster.deploy(cluster.bank(name), data={"copies": 1, "every": "1s"}, run={"image": cluster.image, "exec": ["sleep", "3000"]})
    for name in HOMES:
        cluster.await_protected(name, "manual")
        await_idle(cluster, name)


def every_change_on_btrfs_is_copied(cluster):
    """That includes a file without copy-on-write. The other volume in the pool stays idle."""
    try_all_changes(cluster, "btrfs")
    in_place = Path(cluster.files("btrfs"), "in-place")
    in_place.touch()
    sh("chattr", "+C", str(in_place))
    await_idle(cluster, "untouched")
    before = list_copies(cluster, "untouched")
    with open_writers(in_place) as writers:
        try_changes(cluster, "btrfs", writers)
    expect("the snapshots of the other volume", list_copies(cluster, "untouched"), before)


def every_change_in_a_plain_pool_is_copied(cluster):
    """It relies on file times, and on the flush of the files that have changed."""
    try_all_changes(cluster, "plain")


def a_lost_copy_is_replaced(cluster):
    """No write is needed for that."""
    await_idle(cluster, "untouched")
    sh("rm", "-r", str(Path(list_copies(cluster, "untouched")[0]).parents[3]))
    wait("a new copy", lambda: list_copies(cluster, "untouched"), 120, 0.2)
    cluster.await_protected("untouched", "manual")
    await_idle(cluster, "untouched")


def main():
    with CopyCluster(2) as cluster:
        cluster.peers[1].plain_pool = True
        cluster.start().wait_alive(60)
        return story(*on(cluster, unchanged_volumes_get_no_passes, every_change_on_btrfs_is_copied,
                         every_change_in_a_plain_pool_is_copied, a_lost_copy_is_replaced))


if __name__ == "__main__":
    finish(main)
