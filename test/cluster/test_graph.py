#!/usr/bin/python3
"""Policies of edges and the three checks with real processes, and what `kith` says about them."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, expect, on, story, wait  # noqa: E402

# A check of db fails while the file of its name is there.
SERVICES = """
service: db
run: {exec: [sleep, "600"]}
startup: {exec: [test, "!", -e, %(folder)s/starting], every: 300ms, timeout: 20s, fail: 1000}
check: {exec: [test, "!", -e, %(folder)s/unready], every: 300ms, timeout: 20s, fail: 1}
liveness: {exec: [test, "!", -e, %(folder)s/dead], every: 300ms, timeout: 20s, fail: 1}
restart: {backoff: [100ms]}
---
service: api
run: {exec: [sleep, "600"]}
needs: {db: stop}
wants: [cache]
---
service: web
run: {exec: [sleep, "600"]}
needs: [api: wait]
"""


def mark(cluster, name, there):
    path = os.path.join(cluster.folder, name)
    if there:
        open(path, "w").close()
    else:
        os.remove(path)


def until(cluster, **states):
    def look():
        found = {i["service"]: i for i in cluster.peers[0].ask("instances")}
        return {name: i["state"] for name, i in found.items()} == states and found
    return wait("instances to be %s" % states, look, 60)


def starts_in_order(cluster):
    """Nothing that needs a service starts before its startup check has passed; what is only wanted is not waited for."""
    path = os.path.join(cluster.folder, "services.yaml")
    with open(path, "w") as f:
        f.write(SERVICES % {"folder": cluster.folder})
    mark(cluster, "starting", True)
    cluster.peers[0].kith("apply", path)
    until(cluster, db="starting", api="pending", web="pending")
    mark(cluster, "starting", False)
    until(cluster, db="running", api="running", web="running")


def a_loss_does_what_was_foretold(cluster):
    """One stops and one waits, as `kith impact` said, and both come back."""
    peer = cluster.peers[0]
    before = until(cluster, db="running", api="running", web="running")
    expect("impact", [(i["service"], i["effect"]) for i in peer.ask("impact", "db")], [("db", "down"), ("api", "stops"), ("web", "waits")])
    mark(cluster, "unready", True)
    until(cluster, db="unhealthy", api="pending", web="unhealthy")
    expect("the cluster", peer.ask("health")["state"], "down")
    mark(cluster, "unready", False)
    after = until(cluster, db="running", api="running", web="running")
    expect("who kept its process", [name for name in sorted(after) if after[name]["pid"] == before[name]["pid"]], ["db", "web"])


def liveness_restarts(cluster):
    """A failed liveness check restarts the instance, and each peer tells its results."""
    mark(cluster, "dead", True)
    wait("a restart", lambda: cluster.peers[0].ask("instances", "db")[0]["restarts"], 60)
    mark(cluster, "dead", False)
    for peer in cluster.peers:
        wait("the failure among the results",
             lambda p=peer: any(r["check"] == "liveness" and not r["ok"] for r in p.ask("health", "db/0")["results"]), 60)


def the_graph_is_shown(cluster):
    """It is drawn, and has a version."""
    peer = cluster.peers[0]
    drawn = [line.split() for line in peer.kith("graph").splitlines()]
    expect("the drawing", [[w for w in words if w.rstrip(":").isalpha()] for words in drawn],
           [["web"], ["api", "on", "loss:", "wait"], ["db", "on", "loss:", "stop"], ["cache", "missing", "optional"]])
    expect("versions", [(v["version"], v["added"]) for v in peer.ask("graph", "versions")], [(1, 3)])
    expect("their difference", [c["after"] for c in peer.ask("graph", "diff")["changes"]], ["wants", "needs_stop", "needs_wait"])


def main():
    with Cluster(2) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, starts_in_order, a_loss_does_what_was_foretold, liveness_restarts, the_graph_is_shown))


sys.exit(main())
