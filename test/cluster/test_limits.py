#!/usr/bin/python3
"""Instances are held to their limits: memory, processes, processor time; and nobody else notices."""
import glob
import os
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Skipped, expect, expect_in, finish, story, wait  # noqa: E402

SERVICES = """
service: hungry
run: {exec: [/usr/bin/python3, -c, "held = [b'x' * (1 << 20) for _ in range(200)]; input()"]}
resources: {limits: {memory: 32MiB}}
restart: {backoff: [200ms]}
---
service: parent
run: {exec: [/bin/sh, -c, "/usr/bin/python3 -c \\"held = [b'x' * (1 << 20) for _ in range(200)]\\"; sleep 1000"]}
resources: {limits: {memory: 32MiB}}
restart: {backoff: [1m]}
---
service: breeder
run: {exec: [/bin/sh, -c, "for n in 1 2 3 4 5 6 7 8; do sleep 1000 & done; wait"]}
resources: {limits: {processes: 4, numa: 1}}
restart: {backoff: [1s]}
---
service: spinner
run: {exec: [/bin/sh, -c, "while :; do :; done"]}
resources: {limits: {cpu: 100m}}
---
service: writer
run: {exec: [/bin/sh, -c, "head -c 20000000 /dev/urandom > a; exec sleep 1000"]}
resources: {limits: {disk: 8MiB}}
---
service: neighbour
run: {exec: [sleep, "1000"]}
"""


def only(peer, service):
    found = peer.ask("instances", service)
    return found[0] if found else {"reason": "", "health": "", "id": ""}


def throttled(instance):
    """How often it had used up its time, which the kernel counts in both versions of control groups."""
    places = glob.glob("/sys/fs/cgroup/**/kith-instances*/%s/cpu.stat" % instance["id"], recursive=True)
    return places and int(re.search(r"nr_throttled (\d+)", open(places[0]).read()).group(1))


def limits_hold():
    """What needs too much memory, disk, processes or time is ended, refused or slowed down, and says so."""
    with Cluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer = cluster.peers[0]
        path = os.path.join(cluster.folder, "limits.yaml")
        with open(path, "w") as f:
            f.write(SERVICES)
        peer.kith("apply", path)
        said = wait("what became of the hungry one", lambda: re.search("memory than|cannot limit.*", only(peer, "hungry")["reason"]), 60)
        if "cannot limit" in said.group():
            raise Skipped(said.group())
        wait("the end of one whose child was hungry", lambda: "memory than" in only(peer, "parent")["reason"], 60)
        wait("what became of the writer", lambda: "its directory uses 19 of the 8 MiB" in only(peer, "writer")["reason"], 60)
        wait("its end", lambda: only(peer, "writer")["state"] == "failed", 60)
        wait("a refused process", lambda: "fork" in peer.kith("logs", "breeder", check=False).stdout, 60)
        wait("the spinner's time to be over", lambda: throttled(only(peer, "spinner")), 60)
        neighbour = only(peer, "neighbour")
        expect("the neighbour's health and restarts", (neighbour["health"], neighbour["restarts"]), ("healthy", 0))
        peer.kith("stop", "--all")


def an_unenforceable_limit_stops_nothing():
    """An update with a limit for which the host has no cgroup controller is refused while the old version keeps running."""
    without_cgroups = ["unshare", "--mount", "sh", "-c", 'umount --lazy --all --types cgroup,cgroup2 && exec "$@"', "sh"]
    if subprocess.run([*without_cgroups, "true"], capture_output=True, check=False).returncode:
        raise Skipped("it needs mount namespaces")
    with Cluster(1) as cluster:
        peer = cluster.peers[0]
        command = peer.command
        peer.command = lambda *flags: without_cgroups + command(*flags)
        cluster.start().wait_alive(60)
        path = pathlib.Path(cluster.directory, "db.yaml")
        text = 'service: db\nrun: {exec: [sleep, "1000"]}\ndata: state\n'
        path.write_text(text)
        peer.kith("apply", str(path), "--wait")
        pid = only(peer, "db")["pid"]
        path.write_text(text + "resources: {limits: {memory: 32MiB}}\n")
        done = peer.kith("apply", str(path), "--wait", check=False, timeout=90)
        expect_in("the refusal", "cannot limit memory", done.stderr)
        expect("its process", only(peer, "db").get("pid"), pid)


if __name__ == "__main__":
    finish(lambda: story(limits_hold, an_unenforceable_limit_stops_nothing))
