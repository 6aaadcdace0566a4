"""scripts/up --stack: three hosts in network namespaces run a Compose project, and one of them is killed."""
import os
import re
import time
from typing import Any

from cluster import ROOT, expect, wait
from networked import NetworkedCluster

PROJECT = os.path.join(ROOT, "deploy/examples/guestbook/compose.yaml")
PORT = 8080


def show(peer: Any, *words: str) -> None:
    print("\n$ kith " + " ".join(words) + "\n" + peer.kith(*words, timeout=180).rstrip(), flush=True)


def visit(cluster: NetworkedCluster, peer: Any) -> int:
    """The number of the visitor, through this host's published port."""
    def ask() -> re.Match[str] | None:
        return re.fullmatch(r"visitor (\d+), .*", cluster.get(cluster.outside, peer.addr, PORT, "/cgi-bin/visit", seconds=1))

    answer = wait("an answer at " + peer.name, ask, 60)
    print("$ curl http://%s:%d/cgi-bin/visit\n%s" % (peer.addr, PORT, answer[0]), flush=True)
    return int(answer[1])


def hosts_of(peer: Any, service: str) -> list[str]:
    return [i["node_name"] for i in peer.ask("instances", "guestbook-" + service) if i["state"] == "running" and i["node_state"] == "alive"]


def run(keep: bool) -> None:
    with NetworkedCluster(3, keep=keep) as cluster:
        os.environ["IMAGE"] = cluster.probe_image()
        cluster.start()
        cluster.wait_alive(60)
        show(cluster.peers[0], "deploy", "-f", os.path.relpath(PROJECT))
        show(cluster.peers[0], "volumes")
        print("\n==> the port is published on every host", flush=True)
        last = max(visit(cluster, peer) for peer in cluster.peers)

        store = next(p for p in cluster.peers if p.name in hosts_of(cluster.peers[0], "store"))
        victim = next(p for p in cluster.peers if p is not store and p.name in hosts_of(store, "web"))
        print("\n==> killing %s, which runs a replica of web" % victim.name, flush=True)
        begin = time.monotonic()
        victim.kill_host()
        cluster.hosts.silence(victim.number)
        wait("two replicas on the other hosts", lambda: [name != victim.name for name in hosts_of(store, "web")] == [True, True], 120)
        took = time.monotonic() - begin
        expect("the count goes on", visit(cluster, store) > last, True)
        show(store, "ps", "guestbook")
        show(store, "down", "guestbook", "--volumes")
        print("\nkill to two replicas again: %.2f s" % took, flush=True)
