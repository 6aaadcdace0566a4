#!/usr/bin/python3
"""A disk that stands still: its host stays a member and answers, and has everything once the disk goes on."""
import http.client
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, expect, story, wait  # noqa: E402

CHANGES = 2500  # pipes between threads take 2,000 where somebody forgot to lift their bound


def counter(peer, name):
    return peer.ask("info")["counters"][name]


def start_with_a_brake(cluster, peer):
    """The peer's syncs do not come back while the file exists whose path is returned."""
    brake = os.path.join(cluster.folder, "brake." + peer.name)
    asan = "verify_asan_link_order=0:" + os.environ.get("ASAN_OPTIONS", "")
    given = {"LD_PRELOAD": os.path.join(cluster.build, "test", "hold-syncs.so"), "KITH_HOLD_SYNCS": brake, "ASAN_OPTIONS": asan}
    before = dict(os.environ)
    os.environ.update(given)
    try:
        peer.start()
    finally:
        os.environ.clear()
        os.environ.update(before)
    return brake


def register(connection, token, number):
    body = {"Name": "db", "ID": "one", "Address": "10.0.0.7", "Port": 1 + number}
    connection.request("PUT", "/v1/agent/service/register", json.dumps(body), {"X-Consul-Token": token})
    answer = connection.getresponse()
    text = answer.read().decode()
    if answer.status != 200:
        raise Failed("registration %d: %d %s" % (number, answer.status, text))


def ports(peer):
    return [e["port"] for e in peer.ask("endpoints", "db")]


def the_disk_of_one_host_stands_still():
    """A host whose disk stands still is never called dead, follows all changes, and takes its own again when the disk goes on."""
    with Cluster(2) as cluster:
        still, other = cluster.peers
        brake = start_with_a_brake(cluster, still)
        other.start()
        cluster.wait_alive(60)
        before = cluster.incarnations()
        with open(os.path.join(other.data, "http.token"), encoding="utf-8") as file:
            token = file.read().strip()
        connection = http.client.HTTPConnection(other.addr, 5486, timeout=30)
        with open(brake, "w", encoding="utf-8"):
            pass
        for number in range(CHANGES):
            register(connection, token, number)
        wait("the host follows", lambda: ports(still) == [CHANGES], 60)
        if counter(still, "store_unstored") < 2:
            raise Failed("the disk does not stand still")
        wait("changes are refused there",
             lambda: "accepts no writes" in still.kith("register", "own", "10.0.0.8:1", "--timeout", "1s", check=False).stderr, 60)
        expect("incarnations: who was called dead has another", cluster.incarnations(), before)

        os.remove(brake)
        wait("all is on the disk", lambda: counter(still, "store_unstored") == 0, 60)
        still.kith("register", "own", "10.0.0.8:1")


SERVICE = "service: web\ncount: 2\nrun: {exec: [/bin/sleep, '1000']}\nports: {http: auto}\n"  # by which others see that it is gone


def others_decide_meanwhile():
    """While the disk of the host that decides for a service stands still another one does, and keeps off that host."""
    with Cluster(4) as cluster:
        brakes = {peer.name: start_with_a_brake(cluster, peer) for peer in cluster.peers}
        cluster.wait_alive(60)
        path = os.path.join(cluster.folder, "web.yaml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(SERVICE)
        cluster.peers[0].kith("apply", "--wait", path)
        still = next(p for p in cluster.peers if p.name == cluster.peers[0].ask("service", "web")["coordinator_name"])
        victim = next(p for p in cluster.peers if p is not still and any(i["node_name"] == p.name for i in p.ask("instances", "web")))
        left = [p for p in cluster.peers if p not in (still, victim)]
        with open(brakes[still.name], "w", encoding="utf-8"):
            pass
        still.kith("register", "own", "10.0.0.8:1", "--timeout", "1s", check=False)  # so that something waits for the disk
        wait("another one to decide", lambda: left[0].ask("service", "web")["coordinator_name"] != still.name, 60)
        victim.kill_host()
        wait("its instance elsewhere", lambda: sum(i["state"] == "running" and i["node_name"] in {p.name for p in left}
                                                   for i in left[0].ask("instances", "web")) >= 1, 60)
        os.remove(brakes[still.name])
        cluster.wait_healthy(60, peer=left[0])


if __name__ == "__main__":
    sys.exit(story(the_disk_of_one_host_stands_still, others_decide_meanwhile))
