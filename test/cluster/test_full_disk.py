#!/usr/bin/python3
"""A disk that is full: nothing is acknowledged that is not on it, and nothing is lost when there is room again."""
import contextlib
import itertools
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, Skipped, story, wait  # noqa: E402

# Each change is a large row, another one each time: so the room that the log has in advance is soon used.
SERVICE = "service: %s\nrun: {exec: [/bin/sleep, '1000']}\nenv: {TURN: '%d'%s}\n"
LONG = "".join(", LONG_%d: %s" % (n, 4000 * "x") for n in range(12))
TURNS = itertools.count()


def names(peer):
    return sorted(s["name"] for s in peer.ask("services"))


def apply(cluster, peer, name, *flags):
    path = os.path.join(cluster.folder, name + ".yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(SERVICE % (name, next(TURNS), LONG))
    return peer.kith("apply", path, *flags, check=False)


def fill(folder):
    path = os.path.join(folder, "filler")
    try:
        with open(path, "wb", buffering=0) as file:
            while True:
                file.write(bytes(4096))
    except OSError:
        return path


@contextlib.contextmanager
def small_disk(cluster, directory, limit="size=3m"):
    os.makedirs(directory, exist_ok=True)
    mount = subprocess.run(["mount", "-t", "tmpfs", "-o", limit + ",mode=755", "kith-test", directory],
                           capture_output=True, check=False)
    if mount.returncode != 0:
        raise Skipped("no small disk can be mounted here (needs root)")
    try:
        yield
    finally:
        cluster.stop_hard()
        subprocess.run(["umount", "--lazy", directory], check=False)


def full_and_roomy_again():
    """Changes are refused with the reason while the disk is full; after that they work, and survive a kill."""
    with Cluster(1) as cluster:
        peer = cluster.peers[0]
        with small_disk(cluster, peer.data):
            on_the_small_disk(cluster, peer)


def a_full_host_is_passed_over():
    """What a host with a full disk cannot start runs elsewhere, and people read why."""
    with Cluster(2) as cluster:
        full = cluster.peers[0]
        with small_disk(cluster, full.data):
            for peer in cluster.peers:
                peer.start()
            cluster.wait_alive(60)
            fill(full.data)
            with open(os.path.join(cluster.folder, "four.yaml"), "w", encoding="utf-8") as file:
                file.write("service: four\ncount: 4\nrun: {exec: [/bin/sleep, '1000']}\n")
            cluster.peers[1].kith("apply", file.name)

            def others_have_it():
                found = cluster.peers[1].ask("instances", "four")
                return len([i for i in found if i["state"] == "running" and i["node_name"] == "h2"]) == 4

            wait("all four run on the host with room", others_have_it, 60)
            told = cluster.peers[1].kith("events", "-n", "100")
            if "No space left on device" not in told:
                raise Failed("nobody says why: " + told)


def a_start_names_the_full_disk():
    """A directory that cannot be created is reported as such, not as a file that is missing in it."""
    for directory in "run", "data":
        with Cluster(1) as cluster:
            peer, path = cluster.peers[0], os.path.join(cluster.folder, "job.yaml")
            with open(path, "w", encoding="utf-8") as file:
                file.write("service: dump\njob: manual\nrun: {exec: ['true']}\n")
            with small_disk(cluster, os.path.join(peer.data, directory), "nr_inodes=1"):
                cluster.start().wait_alive(60)
                peer.kith("apply", path)
                said = peer.kith("run", "dump", "--timeout", "20s", check=False).stderr
                if "No space left on device" not in said:
                    raise Failed("with a full %s/: %s" % (directory, said))


def on_the_small_disk(cluster, peer):
    peer.start()
    cluster.wait_alive(60)
    if apply(cluster, peer, "before").returncode != 0:
        raise Failed("apply on a disk with room")
    filler = fill(peer.data)

    def refused():
        done = apply(cluster, peer, "during", "--timeout", "1s")
        return done.returncode == 1 and "accepts no writes" in done.stderr

    wait("a change is refused because of the disk", refused, 60)
    if "before" not in names(peer):
        raise Failed("a peer with a full disk does not answer")
    os.remove(filler)
    wait("a change is taken again", lambda: apply(cluster, peer, "after", "--timeout", "1s").returncode == 0, 60)
    with open(peer.log, encoding="utf-8") as file:
        log = file.read()
    if log.count("cannot store") != 1 or "accepts writes again" not in log:
        raise Failed("the log does not say it once: " + log)
    peer.kill()
    peer.start()
    cluster.wait_alive(60)
    if "before" not in names(peer) or "after" not in names(peer):
        raise Failed("lost: only %s are there" % names(peer))


if __name__ == "__main__":
    sys.exit(story(full_and_roomy_again, a_full_host_is_passed_over, a_start_names_the_full_disk))
