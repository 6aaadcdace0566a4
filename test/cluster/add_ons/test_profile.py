#!/usr/bin/python3
"""`kith profile` on two real hosts, of programs whose hot function is known."""
import json
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, Skipped, expect, on, story, wait  # noqa: E402
from fetch import for_services  # noqa: E402

SERVICES = """
service: c
count: 2
run: {exec: [/bin/sh, -c, '"$0"; exit', %s]}
stop: {grace: 1s}
---
service: py
run: {exec: [/usr/bin/python3, %s]}
stop: {grace: 1s}
"""
ENOUGH_US = 400000  # 40 samples: of these a function with three quarters of the time has the most


def profile(peer, *names):
    """Once the programs have run for long enough during one: the machine may be busy."""
    def taken():
        report = peer.ask("profile", *names, "--for", "%ds" % next(seconds))
        notes = " ".join(note for instance in report["instances"] for note in instance["notes"])
        if "may not be read" in notes or "are allowed" in notes or "CPython 3.11" in notes:
            raise Skipped(notes)
        return sum(report["cpu"]["stacks"].values()) >= ENOUGH_US and report
    seconds = iter([1, 2, 4, 8] + [16] * 10)
    return wait("enough samples", taken, 120)


def has(stacks, part):
    if not any(part in stack for stack in stacks):
        raise Failed("no %s in %s" % (part, list(stacks)))


def the_hot_function_of_c_is_first(cluster):
    """Both instances of a service at once, each a child of a shell, and unwound without frame pointers."""
    peer = cluster.peers[0]
    report = profile(peer, "c")
    peer.kith("stop", "c")
    expect("instances", sorted((i["name"], i["figures"]["processes"]) for i in report["instances"]), [("c/0", 2), ("c/1", 2)])
    expect("hosts", sorted(i["host"] for i in report["instances"]), ["h1", "h2"])
    expect("first", report["cpu"]["top"][0]["name"], "hot_function (hot-program)")
    has(report["cpu"]["stacks"], "main (hot-program);one_round (hot-program);hot_function")
    has(report["waits"]["stacks"], "[timer]")


def the_hot_function_of_python_is_first(cluster):
    """Python's own functions are named, also those of a thread that sleeps."""
    peer = cluster.peers[1]
    peer.kith("start", "py")
    cluster.wait_healthy(60, peer=peer, services=["py"])
    wait("it has begun", lambda: "hot_function" in peer.kith("profile", "py/0", "--for", "200ms") or
         sys.version_info[:2] > (3, 13), 60)
    report = profile(peer, "py")
    peer.kith("stop", "py")
    expect("first", report["cpu"]["top"][0]["name"], "hot_function (hot_program.py)")
    has(report["cpu"]["stacks"], "<module> (hot_program.py);one_round (hot_program.py);hot_function")
    has(report["waits"]["stacks"], "doze (hot_program.py)")


def compiled_javascript_is_not_blamed_on_node(cluster):
    """V8 maps a part of its program next to the code that it compiles: that code still belongs to no file."""
    peer, path = cluster.peers[0], os.path.join(cluster.folder, "js.yaml")
    if not shutil.which("node"):
        raise Skipped("node is not installed")
    script = "setInterval(() => { let s = 0; for (let i = 0; i < 5e6; i++) s += Math.sqrt(i); return s }, 10)"
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"service": "js", "min_up": "2s", "run": {"exec": [shutil.which("node"), "-e", script]}}, file)
    peer.kith("apply", path)
    cluster.wait_healthy(60, peer=peer, services=["js"])
    report = profile(peer, "js")
    peer.kith("stop", "js")
    expect("first", report["cpu"]["top"][0]["name"], "? (no file)")


def the_daemon_of_another_host_is_profiled(cluster):
    """kithd/HOST gives text and a page; what is not there is named."""
    peer, page = cluster.peers[0], os.path.join(cluster.folder, "kithd.html")
    text = peer.kith("profile", "kithd/h2", "--for", "300ms", "--out", page)
    with open(page, encoding="utf-8") as file:
        has([text], "[events]")
        has([file.read()], "<h2>kithd/h2</h2>")
    for name, part in ("kithd/h9", "there is no host h9"), ("nothing", "there is no service nothing"):
        try:
            peer.kith("profile", name)
        except Failed as e:
            has([str(e)], part)
        else:
            raise Failed("%s was profiled" % name)


def main():
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer = cluster.peers[0]
        path = os.path.join(cluster.folder, "hot.yaml")
        with open(path, "w", encoding="utf-8") as file:
            programs = cluster.program("test/hot-program"), os.path.join(os.path.dirname(os.path.abspath(__file__)), "hot_program.py")
            file.write(SERVICES % tuple(for_services(program, cluster.folder) for program in programs))
        peer.kith("apply", path)
        peer.kith("stop", "py")
        cluster.wait_healthy(60, peer=peer, services=["c"])
        return story(*on(cluster, the_hot_function_of_c_is_first, the_hot_function_of_python_is_first,
                         compiled_javascript_is_not_blamed_on_node, the_daemon_of_another_host_is_profiled))


if __name__ == "__main__":
    sys.exit(main())
