#!/usr/bin/python3
"""A new version that does not get well takes one instance, goes back by itself, and everybody is told."""
import json
import os
import sys
import threading
import time
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, expect, expect_in, story, wait  # noqa: E402
from web import get, url  # noqa: E402

SERVICE = """
service: web
count: %d
run: {exec: [/bin/sh, -c, "%s"]}
ports: {http: auto}
env: {A: "${addr}", P: "${port.http}", VERSION: "%s"}
min_up: 1s
rollback: %s
restart: {backoff: [200ms], max: 0}
%s
"""
CHECK = "check: {http: /, every: 200ms, timeout: 2s}"
SERVES = "exec /usr/bin/python3 -m http.server --bind $A $P"
# A client needs time between its lookup and its call.
DRAIN = "\nstop: {after: 5s}"
ENDPOINTS = "/api/v1/services/web/endpoints?passing"


def apply(cluster, count, program, version, check, *more):
    rollback = "4s" if version == "bad" else "100s"  # Python may take longer than 4 s to start
    path = os.path.join(cluster.folder, "web.yaml")
    with open(path, "w") as f:
        f.write(SERVICE % (count, program, version, rollback, check))
    return cluster.peers[0].kith("apply", path, *more, check=False, timeout=130)


def healthy_pids(peer):
    """Of the instances that were there before; a process that has ended is none of them."""
    return {i["pid"] for i in peer.ask("instances", "web") if i["health"] == "healthy"}


def rollout(peer):
    return peer.ask("rollout", "web")


def goes_back(cluster, count, program, check):
    """All but one instance keep their processes; the exit status and the events tell what became of the version."""
    peer = cluster.peers[-1]
    expect("a good version", apply(cluster, count, SERVES, "good", check, "--wait", "--timeout", "120s").returncode, 0)
    wait("another peer to know it all", lambda: len(healthy_pids(peer)) == count, 30)
    before = healthy_pids(peer)
    told = len([e for e in peer.ask("events") if e["what"] == "service-back"])
    bad = apply(cluster, count, program, "bad", check, "--wait", "--timeout", "120s")
    expect("exit status of a bad version", (bad.returncode, "was rolled back" in bad.stderr), (1, True))
    wait("all to be well again", lambda: rollout(peer)["settled"], 60)
    kept = len(before & healthy_pids(peer))
    if kept < count - 1:
        expect("instances of %d that kept their process" % count, kept, count - 1)
    now = rollout(peer)
    expect("the version that runs", ([v["state"] for v in now["versions"]][0], now["back"] != ""), ("bad", True))
    wait("the event", lambda: len([e for e in peer.ask("events") if e["what"] == "service-back"]) == told + 1, 10)


def bad_versions():
    """Bad versions of 1, 3 and 10 instances, with and without a check."""
    with Cluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        for count in (1, 3, 10):
            goes_back(cluster, count, "exec sleep 1000", CHECK)
        goes_back(cluster, 3, "sleep 0.1; exit 3", "")


def calls_until(stop, peer, seen):
    """Looks the service up and calls it, again and again."""
    look = url(peer, ENDPOINTS)
    while not stop.is_set():
        try:
            with urllib.request.urlopen(look, timeout=20) as answer:
                found = json.load(answer)[0]
            urllib.request.urlopen("http://%s:%d/" % (found["addr"], found["port"]), timeout=20).close()
            seen.append(None)
        except (OSError, LookupError) as e:
            seen.append(repr(e))
        time.sleep(0.01)


def start_client(stop, peer, seen):
    """`--wait` may return before the first endpoint is in the lookup file."""
    wait("the first endpoint", lambda: get(peer, ENDPOINTS)[0], 30)
    client = threading.Thread(target=calls_until, args=(stop, peer, seen))
    client.start()
    return client


def the_only_one():
    """Who looks up and calls a service of one instance sees no error while versions change, a bad one among them."""
    with Cluster(2, secure=False) as cluster:
        cluster.start("--insecure")
        cluster.wait_alive(60)
        peer, stop, seen = cluster.peers[0], threading.Event(), []
        expect("first", apply(cluster, 1, SERVES, "one", CHECK, "--wait", "--timeout", "120s").returncode, 0)
        client = start_client(stop, peer, seen)
        try:
            expect("second", apply(cluster, 1, SERVES, "two", CHECK, "--wait", "--timeout", "120s").returncode, 0)
            expect("bad", apply(cluster, 1, "exec sleep 1000", "bad", CHECK, "--wait", "--timeout", "120s").returncode, 1)
            peer.kith("restart", "web", "--wait", "--timeout", "120s", timeout=130)
        finally:
            stop.set()
            client.join()
        expect("errors", [e for e in seen if e], [])
        expect("calls", len(seen) > 10, True)


def slow_to_listen():
    """Without a check, no call fails while a version that opens its port long after min_up takes over."""
    with Cluster(1, secure=False) as cluster:
        cluster.start("--insecure")
        cluster.wait_alive(60)
        peer, stop, seen = cluster.peers[0], threading.Event(), []
        expect("first", apply(cluster, 1, SERVES, "one", CHECK + DRAIN, "--wait", "--timeout", "120s").returncode, 0)
        client = start_client(stop, peer, seen)
        try:
            expect("slow", apply(cluster, 1, "sleep 3; " + SERVES, "two", DRAIN, "--wait", "--timeout", "120s").returncode, 0)
            expect("never listens", apply(cluster, 1, "exec sleep 1000", "bad", DRAIN, "--wait", "--timeout", "120s").returncode, 1)
        finally:
            stop.set()
            client.join()
        expect("errors", [e for e in seen if e], [])
        expect("calls", len(seen) > 10, True)


def by_hand():
    """kith rollback brings the version before back; --wait ends when each change is so."""
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer = cluster.peers[1]
        for version in ("one", "two"):
            expect(version, apply(cluster, 2, SERVES, version, CHECK, "--wait", "--timeout", "120s").returncode, 0)
        peer.kith("rollback", "web", "--wait", "--timeout", "120s", timeout=130)
        for i in peer.ask("instances", "web"):
            with open("/proc/%d/environ" % i["pid"], "rb") as f:
                expect_in("the version before", b"VERSION=one", f.read())
        peer.kith("scale", "web", "3", "--wait", "--timeout", "120s", timeout=130)
        expect("scaled", len(healthy_pids(peer)), 3)
        peer.kith("stop", "web", "--wait", "--timeout", "120s", timeout=130)
        expect("stopped", peer.ask("services")[0]["running"], 0)
        peer.kith("start", "web", "--wait", "--timeout", "120s", timeout=130)
        expect("started", len(healthy_pids(peer)), 3)
        peer.kith("rm", "web", "--wait", "--timeout", "120s", timeout=130)
        expect("removed", peer.ask("services"), [])


if __name__ == "__main__":
    sys.exit(story(bad_versions, the_only_one, slow_to_listen, by_hand))
