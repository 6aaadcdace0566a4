#!/usr/bin/python3
"""Hosts with addresses of their own, in network namespaces: one gets another address, then all of them do."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Peer, eventually, expect, finish, on, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402

OLD, NEW = "10.86.1", "10.86.2"

# One that listens at the address that it is told, one that listens at all.
SERVICES = """
service: told
run: {exec: [/usr/bin/python3, -m, http.server, --bind, "${addr}", "${port.http}"]}
ports: {http: auto}
check: {http: /, port: http, every: 500ms, timeout: 2s, fail: 2, pass: 1}
---
service: open
run: {exec: [/usr/bin/python3, -m, http.server, --bind, 0.0.0.0, "${port.http}"]}
ports: {http: auto}
check: {http: /, port: http, every: 500ms, timeout: 2s, fail: 2, pass: 1}
"""


class Host(Peer):
    """A peer in the network namespace of its number."""

    def command(self, *flags):
        return self.cluster.hosts.command(self.number, super().command(*flags))


class Lab(Cluster):
    """A cluster on hosts of these numbers."""

    def __init__(self, numbers, hosts):
        super().__init__(0, net=OLD)
        self.hosts = hosts
        self.peers = [Host(self, n) for n in numbers]

    def seeds(self):
        return [peer.addr for peer in self.peers]


def endpoint(peer, service):
    """Where a peer tells its host's applications that a service is; None: nowhere."""
    found = [e for e in peer.ask("endpoints", service)]
    return found[0]["addr"] if found else None


def instance(peer, service):
    return peer.ask("instances", service)[0]


def one_host_moves(lab):
    """A host has another address: what listens everywhere goes on, what was told the old one follows"""
    one = lab.peers[0].start()
    lab.wait_alive(30)
    path = os.path.join(lab.folder, "services.yaml")
    with open(path, "w") as f:
        f.write(SERVICES)
    one.kith("apply", path)
    lab.wait_healthy(60, services=["told", "open"])
    one.kith("register", "plain", ":7000")
    expect("registered at", endpoint(one, "plain"), one.addr)
    pid = instance(one, "open")["pid"]

    one.signal(15)
    one.wait_end(20)
    move(lab, one, "%s.%d" % (NEW, one.number))
    one.start()
    for service in ("told", "open", "plain"):
        wait("%s to be told of at %s" % (service, one.addr), lambda s=service: endpoint(one, s) == one.addr, 30)
    lab.wait_healthy(60, services=["told", "open"])
    expect("the process that listens everywhere", instance(one, "open")["pid"], pid)
    expect("its restarts", instance(one, "open")["restarts"], 0)


def all_hosts_move(lab):
    """All hosts have other addresses: started with seeds at the new ones, and without their tokens, they are one cluster"""
    lab.start()
    lab.wait_alive(30)
    before = lab.incarnations()
    for peer in lab.peers:
        peer.signal(15)
    for peer in lab.peers:
        peer.wait_end(20)
        move(lab, peer, "%s.%d" % (NEW, peer.number))
        os.unlink(lab.token(peer.number))  # who has joined needs it no more
    lab.start()
    lab.wait_restarted(30, before)
    eventually("the new addresses", lab.peers, lambda peer: {m["addr"].rsplit(".", 1)[0] for m in peer.ask("members")}, {NEW})


def move(lab, peer, address):
    lab.hosts.move(peer.number, address)
    peer.addr = address


def main():
    with Namespaces(4, net=OLD) as hosts, Lab([4], hosts) as one, Lab([1, 2, 3], hosts) as lab:
        return story(*on(one, one_host_moves), *on(lab, all_hosts_move))


if __name__ == "__main__":
    finish(main)
