#!/usr/bin/python3
"""A floating address, as a client on the hosts' network sees it."""
import os
import pathlib
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import eventually, expect, finish, on, story, wait  # noqa: E402
from ingress_lab import IngressLab, Repeated  # noqa: E402
from networked import run_in  # noqa: E402

ADDRESS, SERVICE = "10.84.0.200", "kith-address-10-84-0-200"


def holder(lab, other_than=None):
    def look():
        found = lab.holders(ADDRESS)
        return len(found) == 1 and found[0] is not other_than and lab.fetch(ADDRESS, "shop", seconds=1) == "one" and found[0]
    return wait("the site at its address", look, 120)


def takes_over(lab, fault):
    """Returns the host that had the address. A reading that takes time could see it before and after a handover."""
    before, began = holder(lab), time.monotonic()
    with Repeated(lambda: len(lab.holders(ADDRESS)), 0.1) as counts:
        fault(before)
        holder(lab, other_than=before)
    print("  the site answered again after %.1f s" % (time.monotonic() - began))
    expect("the most holders at once", max(counts.results), 1)
    return before


def wrong_addresses_are_refused(lab):
    """No host takes its own address or another machine's, and a mistyped one is refused."""
    first = lab.peers[0]
    for words in (["10.84.0"], ["127.0.0.9"], ["2001:db8::1"], [ADDRESS, "--hook", "relative"], [ADDRESS, "--secret", "A=b"]):
        expect("the exit status of %s" % words, first.kith("ingress", "address", *words, check=False).returncode, 2)
    names = {}
    for address, cause in (lab.outside_address, "answers for"), (first.addr, "choose an"):
        first.kith("ingress", "address", address)
        names["kith-address-" + address.replace(".", "-")] = cause
    for name, cause in names.items():
        wait("the cause", lambda name=name, cause=cause: cause in first.kith("logs", name, check=False).stdout, 60)
        expect("healthy instances", first.ask("service", name)["healthy"], 0)
    first.kith("rm", *names)
    expect("hosts with these addresses", lab.holders(lab.outside_address) + lab.holders(first.addr), [first])


def one_host_holds_it(lab):
    """The site answers at the address, and the service is healthy on the host that has it."""
    lab.peers[0].kith("ingress", "address", ADDRESS)
    name = holder(lab).name
    wait("its instance", lambda: [(i["node_name"], i["state"]) for i in lab.instances(SERVICE)] == [(name, "running")], 30)


def a_partition_moves_it(lab):
    """A host that is cut off gives the address up before another one takes it."""
    lab.hosts.heal(takes_over(lab, lambda peer: lab.hosts.silence(peer.number)).number)
    lab.wait_alive(60)


def a_dead_host_loses_it(lab):
    """When every process of the holder is killed, its kernel drops the address and another host takes it."""
    takes_over(lab, lambda peer: peer.kill_host()).start()
    lab.wait_alive(60)


def a_stopped_daemon_loses_it(lab):
    """A holder whose daemon hangs gives the address up."""
    takes_over(lab, lambda peer: peer.signal(signal.SIGSTOP)).signal(signal.SIGCONT)
    lab.wait_alive(60)


def it_follows_the_ingress(lab):
    """A host that no longer listens gives the address up, and `kith rm` releases it."""
    before = holder(lab)
    others = [p.name for p in lab.peers if p is not before]
    takes_over(lab, lambda peer: peer.kith("ingress", "set", "--hosts", ",".join(others)))
    lab.peers[0].kith("ingress", "set", "--hosts", "all")
    lab.peers[0].kith("rm", SERVICE)
    wait("its release", lambda: not lab.holders(ADDRESS), 30)


def it_stays_among_the_ingress_hosts(lab):
    """With a list in --hosts, neither the start nor a failover tries another host."""
    first, *chosen = lab.peers
    first.kith("ingress", "set", "--hosts", ",".join(p.name for p in chosen))
    first.kith("ingress", "address", ADDRESS)
    with Repeated(lambda: [i["node_name"] for i in first.ask("instances", SERVICE)], 0.5) as seen:
        lost = takes_over(lab, lambda peer: peer.kill_host())
    expect("the hosts that were tried", {name for names in seen.results for name in names}, {p.name for p in chosen})
    lost.start()
    lab.wait_alive(60)
    first.kith("rm", SERVICE)
    first.kith("ingress", "set", "--hosts", "all")


def a_hook_routes_it(lab):
    """The hook gets the address, its secret and a fencing number. Here it routes the address as a provider would."""
    log, hook, secret = (pathlib.Path(lab.folder, name) for name in ("hook.log", "hook $1", "secret"))
    hook.write_text('#!/bin/sh\necho "$1 $TOKEN $KITH_FENCE $(ip -4 -o address show scope global | grep -o "10.84.0.[0-9]")" >> %s\n' % log)
    hook.chmod(0o755)
    secret.write_text("password")
    lab.peers[0].kith("secret", "set", "provider", str(secret))
    for address in "198.51.100.7", "2001:DB8:0::7":
        lab.peers[0].kith("ingress", "address", address, "--hook", str(hook), "--secret", "TOKEN=provider", "--interface", "lo")
    calls = sorted(line.split() for line in wait("both calls", lambda: log.exists() and log.read_text().count("\n") == 2 and
                                                 log.read_text().splitlines(), 60))
    expect("the calls", [call[:2] + [int(call[2]) > 0] for call in calls],
           [["198.51.100.7", "password", True], ["2001:db8::7", "password", True]])
    run_in(lab.outside, "ip", "route", "add", "198.51.100.7", "via", calls[0][3])
    wait("the site", lambda: lab.fetch("198.51.100.7", "shop") == "one", 30)
    wait("one holder of the IPv6 address", lambda: len(lab.holders("2001:db8::7")) == 1, 30)


def main():
    with IngressLab() as lab:
        lab.start().wait_alive(60)
        lab.apply(lab.plain_service("shop", "one"))
        eventually("the site", lab.peers, lambda p: lab.fetch(p.addr, "shop"), "one", 90)
        return story(*on(lab, wrong_addresses_are_refused, one_host_holds_it, a_partition_moves_it, a_dead_host_loses_it,
                         a_stopped_daemon_loses_it, it_follows_the_ingress, it_stays_among_the_ingress_hosts, a_hook_routes_it))


if __name__ == "__main__":
    finish(main)
