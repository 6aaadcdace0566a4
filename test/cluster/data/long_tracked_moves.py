#!/usr/bin/python3
"""Moves from ext4, where a pass reads only the files that have changed."""
import ctypes
import os
import struct
import sys
import time
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "../../support/labs")]
from cluster import expect, finish, on, story, wait  # noqa: E402
from separate_hosts import SeparateHosts  # noqa: E402

IN_CLOSE_NOWRITE, IN_OPEN = 0x10, 0x20
SETTLE_S = 3.5  # a file that has changed more recently is always read again


def only_changed_files_are_read_again(cluster):
    """An unchanged file is read once, and writes through mmap to a file with an old time arrive."""
    cluster.start_database("db", "mapped")
    wait("writes", lambda: cluster.writes_since("db", 0), 120)
    unchanged = Path(wait("its host", lambda: cluster.host_of("db"), 60).data, "data/db/0/unchanged")
    unchanged.write_text("rows")
    unchanged.chmod(0o644)
    time.sleep(SETTLE_S)
    libc = ctypes.CDLL(None)
    events = libc.inotify_init1(os.O_NONBLOCK)
    libc.inotify_add_watch(events, bytes(unchanged), IN_OPEN | IN_CLOSE_NOWRITE)  # equal events in a row would merge
    cluster.move_all(["db"])
    expect("moves", len(cluster.check_writes("db")), 1)
    expect("reads", sum(mask == IN_OPEN for _, mask, _, _ in struct.iter_unpack("iIII", os.read(events, 4096))), 1)


def main():
    with SeparateHosts(2, ext4=True) as cluster:
        cluster.start().wait_alive(30)
        return story(*on(cluster, only_changed_files_are_read_again))


if __name__ == "__main__":
    finish(main)
