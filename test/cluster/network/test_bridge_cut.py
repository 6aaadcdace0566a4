#!/usr/bin/python3
"""Two clusters of hosts with networks of their own: what a bridge costs, and what is found while the way between them is cut."""
import json
import os
import re
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, Peer, finish, on, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402

NET = "10.87.6"
GATE = 5489
FRAME = 66        # bytes of Ethernet, IP and TCP around what a segment carries
IDLE_S = 10
IDLE_MAX = 1024   # bytes a second, each way
SHORT_S, LONG_S = 8, 40
BACK_S = 10       # after the way is there again
GONE_S = 35       # until what cannot be reached is found no longer


class Host(Peer):
    """A peer in the network namespace of its number."""

    def command(self, *flags):
        return self.cluster.hosts.command(self.number, super().command(*flags))


class Side(Cluster):
    """A cluster on some of the hosts."""

    def __init__(self, hosts, numbers):
        super().__init__(len(numbers), net=NET)
        self.hosts = hosts
        self.peers = [Host(self, n) for n in numbers]

    def seeds(self):
        return [self.address(peer.number) for peer in self.peers]


class Lab:
    def __init__(self, hosts, eu, us):
        self.hosts, self.eu, self.us = hosts, eu, us


def addresses(peer):
    done = peer.kith("-o", "json", "endpoints", "api@eu", check=False)
    return sorted(e["addr"] for e in json.loads(done.stdout)) if done.returncode == 0 else []


def joined(lab):
    """two clusters are joined"""
    token = os.path.join(lab.us.folder, "eu.token")
    lab.eu.peers[0].kith("register", "api", "%s:%d" % (lab.eu.peers[0].addr, 5484))
    with open(token, "w", encoding="ascii") as file:
        file.write(lab.eu.peers[0].kith("bridge", "new", "us", "--export", "api"))
    lab.us.peers[0].kith("bridge", "join", token)
    wait("it is found", lambda: all(addresses(peer) for peer in lab.us.peers), 30)


def carried(lab):
    """(out, in) bytes of eu's connections with the other cluster, as the kernel counts them."""
    sent = received = 0
    for peer in lab.eu.peers:
        command = lab.hosts.command(peer.number, ["ss", "-tinH", "sport = :%d or dport = :%d" % (GATE, GATE)])
        told = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        for name, number in re.findall(r"\b(bytes_sent|bytes_received|segs_out|segs_in):(\d+)", told):
            value = int(number) * (FRAME if name.startswith("segs") else 1)
            if name in ("bytes_sent", "segs_out"):
                sent += value
            else:
                received += value
    return sent, received


def an_idle_bridge_costs_little(lab):
    """an idle bridge costs at most 1 KiB a second each way"""
    before = carried(lab)
    time.sleep(IDLE_S)  # that is what is measured
    rates = [(now - then) / IDLE_S for now, then in zip(carried(lab), before)]
    print("idle: %.0f bytes a second out, %.0f in" % tuple(rates))
    if not 0 < max(rates) <= IDLE_MAX:
        raise Failed("%s bytes a second" % rates)


def cut(lab, seconds, address):
    lab.hosts.split([peer.number for peer in lab.us.peers])
    try:
        if seconds > GONE_S:
            wait("it is found no longer", lambda: not any(addresses(peer) for peer in lab.us.peers), GONE_S + 2)
        else:
            time.sleep(seconds)
            if not all(addresses(peer) for peer in lab.us.peers):
                raise Failed("a short cut changes nothing")
        lab.eu.peers[1].kith("register", "api", "%s:%d" % (address, 5484))
    finally:
        lab.hosts.join()
    began = time.monotonic()
    wait("it is found again", lambda: all(address in addresses(peer) for peer in lab.us.peers), BACK_S)
    print("after a cut of %d s what had changed was found after %.1f s" % (seconds, time.monotonic() - began))


def a_short_cut(lab):
    """a short cut changes nothing, and is made up for within 10 s"""
    cut(lab, SHORT_S, lab.eu.peers[1].addr)


def a_long_cut(lab):
    """after 35 s what cannot be reached is found no longer, and again within 10 s"""
    cut(lab, LONG_S, NET + ".77")


def main():
    with Namespaces(4, net=NET) as hosts, Side(hosts, [1, 2]) as eu, Side(hosts, [3, 4]) as us:
        eu.start("--datacenter", "eu")
        us.start("--datacenter", "us")
        eu.wait_alive(30)
        us.wait_alive(30)
        return story(*on(Lab(hosts, eu, us), joined, an_idle_bridge_costs_little, a_short_cut, a_long_cut))


if __name__ == "__main__":
    finish(main)
