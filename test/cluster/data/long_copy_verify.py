#!/usr/bin/python3
"""Damaged standby copies, older snapshots and nested subvolumes, in a btrfs pool on h1 and a plain one on h2."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import TABLE, CopyCluster, damage_table, sh  # noqa: E402


def read(path):
    with open(path, "rb") as file:
        return file.read()


def id_at(minute):
    return "".join("0123456789ABCDEFGHJKMNPQRSTVWXYZ"[minute * 60000 >> shift & 31] for shift in range(45, -1, -5)) + "0" * 16


def a_plain_copy_is_repaired(cluster):
    """A verification on request finds a file that has changed on the standby's disk."""
    standby, source = cluster.peers[1], os.path.join(cluster.folder, "source")
    os.mkdir(source)
    with open(source + "/cold", "wb") as file:
        file.write(TABLE)
    cluster.run("volume", "import", "db", source, "--host", "h1")
    expect_in("without copies", "has no standby copies", cluster.refusal("volume", "verify", "db"))
    cluster.deploy(cluster.db, data={"copies": 1, "every": "1h"}, run=cluster.idle)
    expect("the plain pool", cluster.await_protected("db", "manual")["fallback"], ["h2: kithd runs with --plain-pool"])
    cluster.run("volume", "verify", "db")
    damage_table(standby.in_pool("*/snap/*/d/*/data/cold")[-1])
    cluster.run("volume", "verify", "db", check=False)  # it succeeds if the repair is faster than the command
    wait("the repair", lambda: "its new copy is sound" in standby.kith("events", "-n", "100"), 120, 0.2)


def doctor_warns_of_direct_writes(cluster):
    """On an old kernel it warns of a btrfs pool, and not of a plain one."""
    for peer in cluster.peers:
        config = os.path.join(cluster.directory, "kithd.yaml")
        with open(config, "w", encoding="utf-8") as file:
            file.write("data: %s\nbind: %s\n" % (peer.data, peer.addr))
        report = subprocess.run(["setarch", "--uname-2.6", cluster.program("kith"), "-a", peer.socket, "doctor", config],
                                capture_output=True, text=True, check=False, timeout=120).stdout
        expect_in("the check of the disk", peer.data + " has ", report)
        expect("the warning in " + report, "O_DIRECT" in report, not peer.plain_pool)


def older_snapshots_are_thinned(cluster):
    """The standby keeps the first snapshot of the last day, hour and five minutes before the present ones."""
    standby = cluster.peers[1]
    [directory] = standby.in_pool("*")
    expect("an older snapshot has the table", standby.in_pool("*/older-*/*/data/cold") != [], True)
    paths = {minute: "%s/older-%s" % (directory, id_at(minute)) for minute in (0, 1440, 1500, 1560, 1565, 1570)}
    for path in paths.values():
        os.mkdir(path)
    cluster.deploy(cluster.db, data={"copies": 1, "every": "1s"}, run=cluster.idle)
    wait("the rotation", lambda: not any(os.path.exists(paths[minute]) for minute in (0, 1500, 1565)), 120)
    kept = [minute for minute, path in paths.items() if os.path.exists(path)]
    if len(set(standby.in_pool("*/older-*")) - set(paths.values())) == 1:  # otherwise another period has begun meanwhile
        expect("those that are kept", kept, [1440, 1560, 1570])


def a_move_repairs_its_target(cluster):
    """Bad sectors below btrfs are found although the file is in the page cache."""
    target = cluster.peers[0]
    cluster.run("volume", "move", "db", "h2")
    cluster.await_protected("db", "manual")
    cluster.run("volume", "verify", "db")
    wait("a cached table", lambda: read(target.in_pool("*/snap/*/d/*/data/cold")[-1]) == TABLE, 60)
    damage_table(target.pool + ".img")
    cluster.run("volume", "move", "db", "h1")
    expect_in("the events", "its copy is damaged", target.kith("events", "-n", "100"))
    wait("a sound table", lambda: read(cluster.files("db") + "/cold") == TABLE, 60, 0.2)


def snapshots_follow_between_the_kinds_of_pool(cluster):
    """A file that has since changed, with the same size and time, returns to its earlier content."""
    def write_note(text):
        with open(cluster.files("db") + "/note", "wb") as file:
            file.write(text)
        os.utime(file.name, (1000, 1000))

    write_note(b"old")
    [taken] = cluster.peers[0].ask("volume", "snapshot", "db")
    for host in reversed(cluster.peers):
        write_note(b"new")
        host.kith("volume", "move", "db", host.name, timeout=180)
        host.kith("volume", "restore", "db", taken["id"], timeout=180)
        cluster.wait_alive(60)
        expect("the files", (read(cluster.files("db") + "/note"), read(cluster.files("db") + "/cold") == TABLE), (b"old", True))
        cluster.await_protected("db", "manual")


def a_nested_subvolume_is_reported(cluster):
    """The problem ends with the subvolume."""
    sh("btrfs", "subvolume", "create", cluster.files("db") + "/nested")
    cluster.await_volume("db", "the warning", lambda v: "omit a btrfs subvolume" in v["problem"])
    sh("btrfs", "subvolume", "delete", cluster.files("db") + "/nested")
    cluster.await_protected("db", "manual")


def nothing_outlives_the_volume(cluster):
    """Older snapshots and checksums go with it."""
    cluster.run("rm", "db")
    wait("the removal", lambda: cluster.run("volume", "rm", "db") or True, 60, 0.2)
    wait("no pools", lambda: not any(os.path.exists(peer.pool) for peer in cluster.peers), 120)


def main():
    with CopyCluster(2) as cluster:
        cluster.peers[1].plain_pool = True
        cluster.db, cluster.idle = cluster.bank("db"), {"image": cluster.image, "exec": ["sleep", "3000"]}
        cluster.start().wait_alive(60)
        return story(*on(cluster, a_plain_copy_is_repaired, doctor_warns_of_direct_writes, older_snapshots_are_thinned,
                         a_move_repairs_its_target, snapshots_follow_between_the_kinds_of_pool, a_nested_subvolume_is_reported,
                         nothing_outlives_the_volume))


if __name__ == "__main__":
    finish(main)
