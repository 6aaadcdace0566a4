#!/usr/bin/python3
"""A host behind NAT is a full member, with no forwarded port and no flag."""
import json
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import copy_time_ms  # noqa: E402
from nat_sites import NatSites  # noqa: E402
from networked import run_in, socket_in  # noqa: E402
from proxied import provide_haproxy  # noqa: E402

CLIENT_PORT = 5488
STABLE_S = 8  # an unreachable host is declared dead about every 3 s


def connects(place, address):
    with socket_in(place, seconds=1) as s:
        return s.connect_ex((address, CLIENT_PORT)) == 0


def is_stable(cluster):
    cluster.wait_alive(60)
    before = cluster.incarnations()
    time.sleep(STABLE_S)
    return cluster.incarnations() == before


def the_home_host_joins(cluster):
    """The others connect to it through the tunnel, although there is no private service."""
    began = time.monotonic()
    cluster.start("--plain-pool")
    for peer in cluster.peers[:2]:
        wait("a connection from " + peer.name, lambda: connects(cluster.host(peer), cluster.address(3)), 120, 0.5)
    print("    reachable after %.0f s" % (time.monotonic() - began))
    wait("stable members", lambda: is_stable(cluster), 120)


def images_logs_and_exec(cluster):
    """An image reaches the home host, and a cloud host reads logs and runs commands there."""
    cloud = cluster.peers[0]
    cloud.kith("push", cluster.probe_image(), "--as", "probe:1", timeout=120)
    cluster.apply(json.dumps({"service": "home", "run": {"image": "probe:1", "args": ["-v", "-p", "80"]}, "env": {"WHO": "home"},
                              "network": {"publish": ["8080:80"]}, "place": {"require": {"node.hostname": "h3"}}}))
    wait("the published port", lambda: cluster.get(cluster.host(cloud), cloud.addr, 8080, "/ok") == "ok", 120, 0.5)
    wait("the logs", lambda: "response:200" in cloud.kith("logs", "home"), 60, 0.5)
    expect_in("exec", "WHO=home", cluster.execute("home", "env"))


def mesh_traffic(cluster):
    """The ingress of a cloud host reaches a service on the home host's own network."""
    cloud = cluster.peers[0]
    cluster.apply(json.dumps({"service": "plain", "run": {"image": "probe:1", "args": ["-p", "${addr}:${port.http}"]},
                              "ports": {"http": "auto"}, "ingress": "plain.test", "place": {"require": {"node.hostname": "h3"}}}))
    wait("the ingress", lambda: run_in(cluster.host(cloud), "curl", "-sfm5", "--noproxy", "*", "-HHost: plain.test",
                                       "http://%s/ok" % cloud.addr) == "ok", 120, 0.5)


def a_standby_copy(cluster):
    """The home host keeps the copy of a cloud host's volume."""
    cloud = cluster.peers[0]
    cloud.kith("drain", "h2", timeout=120)
    cloud.kith("volume", "create", "db", "--host", "h1")
    cluster.apply(json.dumps({"service": "db", "run": {"image": "probe:1"}, "network": {"publish": ["8081:80"]},
                              "mounts": [{"volume": "db", "at": "/srv/data"}], "data": {"copies": 1, "every": "1s"}}))
    cluster.wait_healthy(120)
    cluster.execute("db", "sh", "-c", "echo kept >/srv/data/note")
    written_ms = time.time() * 1000

    def is_copied():
        [volume] = cloud.ask("volumes")
        return volume.get("failover") == "automatic" and not volume.get("problem") and any(
            copy["host"] == "h3" and copy_time_ms(copy) > written_ms for copy in volume["copies"])

    wait("the copy", is_copied, 120, 0.5)


def containers_stay_out(cluster):
    """The tunnel leads a host to the home host's daemon, but not a container."""
    gateway = json.loads(run_in(cluster.place(3), "ip", "-j", "-4", "addr", "show", "kith0"))[0]["addr_info"][0]["local"]
    container = cluster.container(cluster.instances("db")[0])
    for address in (cluster.address(3), gateway):
        wait("the host to reach " + address, lambda: connects(cluster.place(1), address), 60)
        expect("the container reaches " + address, connects(container, address), False)


def a_failover(cluster):
    """The home host takes over the volume of a lost cloud host."""
    cluster.disconnect("h1")
    cluster.peers[0].kill_host()
    wait("the data", lambda: cluster.get(cluster.place(2), cluster.address(2), 8081, "/data/note", 2) == "kept", 180, 0.5)
    expect("the volume's host", cluster.peers[1].ask("volumes")[0]["host"], "h3")


def main(*more):
    with NatSites() as cluster:
        provide_haproxy(cluster.folder)
        return story(*on(cluster, the_home_host_joins, images_logs_and_exec, mesh_traffic, a_standby_copy, containers_stay_out, *more,
                         a_failover))


if __name__ == "__main__":
    finish(main)
