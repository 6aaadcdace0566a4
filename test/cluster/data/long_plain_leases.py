#!/usr/bin/python3
"""A container in a plain pool is frozen without its write lease, as one in a btrfs pool is."""
import os
import signal
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402
from long_copy_leases import expect_same_writers, is_frozen  # noqa: E402


def no_majority_freezes_it(cluster):
    """It continues without a restart when the majority is back."""
    cluster.banks = [cluster.bank("db")]
    cluster.run("volume", "create", "db", "--host", "h1")
    cluster.deploy(cluster.banks[0], data={"copies": 1, "every": "1s"})
    cluster.banks[0].await_writer(1)
    expect("hosts without btrfs", len(cluster.await_protected("db")["fallback"]), 2)
    [cluster.pid] = [i["pid"] for i in cluster.peers[0].ask("instances")]
    for peer in cluster.peers[1:]:
        peer.kill()
    wait("a frozen writer", lambda: is_frozen(cluster.pid), 60)
    for peer in cluster.peers[1:]:
        peer.start()
    expect_same_writers(cluster)


def a_pass_succeeds_while_it_is_frozen(cluster):
    """A frozen process cannot be paused with a signal. After a failed pause, the next pass would wait for minutes."""
    def is_copied():
        marker.write_text("a recent change makes the pass ask for a pause")
        return cluster.peers[0].in_pool("*/snap/*/d/*/data/marker")

    marker = Path(cluster.files("db"), "marker")
    runner = int(Path(f"/proc/{cluster.pid}/stat").read_text().rpartition(")")[2].split()[1])
    expect("the parent", Path(f"/proc/{runner}/comm").read_text(), "kith-run\n")
    os.kill(runner, signal.SIGSTOP)
    wait("a frozen writer", lambda: is_frozen(cluster.pid), 60)
    wait("a snapshot of the frozen volume", is_copied, 60, 1)
    os.kill(runner, signal.SIGCONT)
    expect_same_writers(cluster)


def main():
    with CopyCluster(3, lacks=dict.fromkeys((1, 2, 3), "btrfs-progs")) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, no_majority_freezes_it, a_pass_succeeds_while_it_is_frozen))


if __name__ == "__main__":
    finish(main)
