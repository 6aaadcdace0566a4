#!/usr/bin/python3
"""Three ingress hosts and 20 names whose certificates last minutes, while the ordering host fails. Orders are counted at the CA."""
import contextlib
import os
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, finish, on, story, wait  # noqa: E402
from drivers.pebble import HttpsLab  # noqa: E402
from ingress_lab import Repeated  # noqa: E402

LIFETIME_S = 300
PERIOD_S = LIFETIME_S * 2 / 3
FIRST = ["n%d.example" % n for n in range(14)]


class Hold:
    """For each path, keeps one of the CA's next requests below it waiting, until the context ends."""

    def __init__(self, lab, *paths):
        self.lab, self.paths, self.lock, self.over = lab, list(paths), threading.Lock(), threading.Event()

    def intercept(self, path):
        with self.lock:
            held = next((p for p in self.paths if path.startswith(p)), None)
            if held:
                self.paths.remove(held)
        if held:
            self.over.wait(120)

    def __enter__(self):
        self.lab.ca.intercept = self.intercept
        return self

    def __exit__(self, *_):
        self.over.set()

    def orderer(self):
        wait("the requests to hold", lambda: not self.paths, 90)
        return next(p for p in self.lab.peers if self.lab.processes(p, "lego"))


def point(lab, peers):
    """As a DNS provider does that checks the health URL."""
    lab.up = list(peers)
    for name in lab.names:
        lab.ca.resolve(name, *[p.addr for p in peers])


def add(lab, *names):
    lab.names += names
    point(lab, lab.up)
    lab.site(names[0].split(".")[0], list(names))


def await_served(lab, names, peers):
    wait("%s on %s" % (names, [p.name for p in peers]),
         lambda: all(lab.ca.handshake(p.addr, n)[0] != "!" for p in peers for n in names), 120)
    lab.served += [n for n in names if n not in lab.served]


def shake(lab):
    """One handshake with each host that is up. Returns the failures."""
    lab.turn += 1
    names = lab.served[lab.turn % len(lab.served):][:1] if lab.served else []
    found = [(p, name, lab.ca.handshake(p.addr, name)) for p in lab.up for name in names]
    return [(p.name, name, serial) for p, name, serial in found if serial[0] == "!" and p in lab.up]


def await_no_renewal(lab):
    """On a slow machine renewals begin before the last fault. A fault must hit only the orders that it is meant for."""
    def look():
        last = [times[-1] for times in list(lab.ca.ordered_at.values())]
        return time.time() + 30 < min(last) + PERIOD_S and all(c["state"] == "valid" for c in lab.certificates().values())

    wait("half a minute without a renewal", look, LIFETIME_S)


def power_off(lab, peer):
    point(lab, [p for p in lab.up if p is not peer])
    lab.power_off(peer)


def power_on(lab, peer):
    peer.start()
    lab.wait_alive(90)
    await_served(lab, lab.served, [peer])
    point(lab, [*lab.up, peer])


def a_host_joins_later(lab):
    """Two hosts order 14 names, and the third gets the certificates without an order."""
    lab.peers[0].kith(*lab.ca.enable_words())
    add(lab, *FIRST)
    await_served(lab, FIRST, lab.up)
    power_on(lab, lab.peers[2])
    expect("the orders", lab.ca.order_counts(), dict.fromkeys(FIRST, 1))


def the_daemon_is_killed_between_issuance_and_storing(lab):
    """Its successor finds lego's result: one order. The same holds for a host that dies after storing."""
    await_no_renewal(lab)
    with Hold(lab, "/certZ") as hold:
        add(lab, "daemon.example")
        peer = hold.orderer()
        peer.kill()
    wait("lego to end", lambda: not lab.processes(peer, "lego"), 60)
    peer.start()
    await_served(lab, ["daemon.example"], lab.up)
    expect("the orders", lab.ca.orders.count("daemon.example"), 1)
    await_no_renewal(lab)
    power_off(lab, peer)
    power_on(lab, peer)


def the_host_dies_at_each_step(lab):
    """After the claim: one order. During validation: one certificate, and one order at a CA that reuses it. After issuance: two."""
    names = ["step%d.example" % n for n in range(4)]
    await_no_renewal(lab)
    with Hold(lab, "/dir", "/chalZ", "/chalZ", "/certZ") as hold:
        add(lab, *names)
        peer = hold.orderer()
        power_off(lab, peer)
    claimed, reused, validating, issued = sorted(names, key=lambda name: lab.ca.orders.count(name) + lab.ca.issued.count(name))
    lab.ca.reuses.add(reused)
    await_served(lab, names, lab.up)
    expect("orders and certificates", [(lab.ca.orders.count(n), lab.ca.issued.count(n)) for n in (claimed, reused, validating, issued)],
           [(1, 1), (1, 1), (2, 1), (2, 2)])
    lab.repeated = {validating: 1, issued: 1}
    power_on(lab, peer)


def a_partition_and_an_haproxy_restart(lab):
    """Only the majority orders. The other host goes on serving, and has all certificates after its HAProxy was killed."""
    alone = next(p for p in lab.peers[::-1] if "https: stored" in open(p.log, encoding="utf-8").read())
    await_no_renewal(lab)
    lab.hosts.nft("add rule bridge bench forward iifname p%d oifname != p4 drop\n"
                  "add rule bridge bench forward iifname != p4 oifname p%d drop\n" % (alone.number, alone.number))
    point(lab, [p for p in lab.peers if p is not alone])
    lab.peers.sort(key=lambda p: p is alone)
    add(lab, "partition.example")
    await_served(lab, ["partition.example"], lab.up)
    expect("the minority's handshake", lab.ca.handshake(alone.addr, FIRST[0])[0] != "!", True)
    lab.hosts.nft("flush chain bridge bench forward\n")
    lab.wait_alive(90)
    for pid in lab.processes(alone, "haproxy"):
        with contextlib.suppress(ProcessLookupError):  # the master and its worker exit together
            os.kill(pid, signal.SIGKILL)
    await_served(lab, lab.served, [alone])
    point(lab, lab.peers)
    expect("the orders", lab.ca.orders.count("partition.example"), 1)


def each_name_is_renewed_once(lab):
    """After two thirds of the lifetime, with one order each."""
    wait("the renewals", lambda: all(lab.ca.orders.count(name) > 1 for name in FIRST), LIFETIME_S)
    wait("the same certificates on all hosts", lambda: all(len({lab.ca.handshake(p.addr, n) for p in lab.peers}) == 1 for n in FIRST), 60)
    early = {name: sum(b - a < PERIOD_S - 5 for a, b in zip(times, times[1:])) for name, times in list(lab.ca.ordered_at.items())}
    expect("the names, and their orders within a period", (len(early), {n: c for n, c in early.items() if c}), (20, lab.repeated))


def no_handshake_has_failed(lab):
    """From a name's first certificate on, with the hosts that were up."""
    expect("failed handshakes", [failure for failures in lab.shakes.results for failure in failures], [])
    expect("enough handshakes", len(lab.shakes.results) > 100, True)


def main():
    with HttpsLab(3, LIFETIME_S) as lab:
        lab.names, lab.served, lab.up, lab.turn, lab.repeated = [], [], lab.peers[:2], 0, {}
        lab.seeds = lambda: [p.addr for p in lab.peers if p.number < 3]
        lab.install_lego()
        for peer in lab.up:
            peer.start()
        lab.wait_alive(90)
        with Repeated(lambda: shake(lab), 0.1) as lab.shakes:
            return story(*on(lab, a_host_joins_later, the_daemon_is_killed_between_issuance_and_storing, the_host_dies_at_each_step,
                             a_partition_and_an_haproxy_restart, each_name_is_renewed_once, no_handshake_has_failed))


if __name__ == "__main__":
    finish(main)
