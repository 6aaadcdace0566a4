#!/usr/bin/python3
"""Breaks of the path between containers are repaired or reported. long_path_faults.py has more of them."""
import contextlib
import json
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster, run_in  # noqa: E402
from proxied import provide_haproxy  # noqa: E402

LARGE = 300_000
PATIENCE_S = 120  # for a loaded machine. The unit tests of path_check.c count the rounds
FIREWALLD = ("forward", "ct state established,related accept; ct status dnat accept; meta l4proto icmp accept; reject")
NARROW = ("input", "udp dport 5482 ip length > 1280 drop")


@contextlib.contextmanager
def firewall(cluster, number, hook, rules):
    run_in(cluster.place(number), "nft", "table inet %s_wall { chain c { type filter hook %s priority 10; %s; }; }" % (hook, hook, rules))
    yield
    run_in(cluster.place(number), "nft", "delete table inet %s_wall" % hook)


def timed_wait(what, look):
    began = time.monotonic()
    found = wait(what, look, PATIENCE_S, 1)
    print("    %s after %.0f s" % (what, time.monotonic() - began), flush=True)
    return found


def alerts(cluster, rule):
    return {alert["subject"]: alert["text"] for alert in cluster.peers[0].ask("alerts") if alert["rule"] == rule}


def await_alert(cluster, rule, subject, part):
    timed_wait(rule, lambda: part in alerts(cluster, rule).get(subject, ""))


def await_end(cluster, rule):
    timed_wait("the end of " + rule, lambda: not alerts(cluster, rule))


def health(cluster):
    return [cluster.get(cluster.outside, peer.addr, 80, "/.well-known/kith/health") for peer in cluster.peers]


def fetches_large_file(cluster):
    return len(cluster.get(cluster.container(cluster.instances("web")[0]), cluster.instances("db")[0]["addr"], 80, "/large", 2)) == LARGE


def deploy(cluster):
    """web on h1 fetches a large file from db on h3."""
    cluster.start().wait_alive(60)
    for name, host in (("web", "h1"), ("db", "h3")):
        cluster.apply(json.dumps({"service": name, "run": {"image": cluster.probe_image()}, "network": "private", "ports": {"http": 80},
                                  "ingress": name + ".test", "place": {"require": {"node.hostname": host}}}))
    cluster.wait_healthy(120)
    cluster.execute("db", "sh", "-c", "printf %%0%dd 0 >/srv/large" % LARGE)
    timed_wait("the file", lambda: fetches_large_file(cluster))


def a_forward_firewall(cluster):
    """The status names the hosts and the remedy, and only the affected host fails its health URL."""
    with firewall(cluster, 3, *FIREWALLD):
        await_alert(cluster, "forwarding-blocked", "h1", "those of: h3,")
        expect_in("the status", "--zone=trusted", cluster.peers[0].kith("status", check=False).stdout)
        timed_wait("the health URLs", lambda: health(cluster) == ["ok", "ok", "unavailable"])
    await_end(cluster, "forwarding-blocked")
    timed_wait("the health URLs", lambda: health(cluster) == ["ok"] * 3)


def a_narrow_path(cluster):
    """Running containers get along with a path that silently drops packets over 1280 bytes."""
    before = cluster.instances("db")[0]["pid"]
    with firewall(cluster, 1, *NARROW):
        timed_wait("the file", lambda: fetches_large_file(cluster))
    expect("the process", cluster.instances("db")[0]["pid"], before)


def main(*steps):
    with NetworkedCluster(3) as cluster:
        provide_haproxy(cluster.folder)
        return story(*on(cluster, deploy, *steps))


if __name__ == "__main__":
    finish(lambda: main(a_forward_firewall, a_narrow_path))
