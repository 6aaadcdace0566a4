#!/usr/bin/python3
"""Services of which a cut may not make two: partition: quorum and partition: owner."""
import os
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, Peer, expect, finish, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402

NET = "10.88.1"
HOSTS = 3
TERM_S, GRACE_S = 12, 2  # of a lease, and of the service that has it

# It writes down that it lives, with its fencing number, ten times a second.
SERVICES = """
service: one
run: {exec: [/bin/sh, -c, "while :; do echo $KITH_FENCE >> %s; sleep 0.1; done"]}
partition: quorum
stop: {grace: 2s}
---
service: own
run: {exec: [/bin/sleep, "100000"]}
partition: owner
"""


class Host(Peer):
    """A peer in the network namespace of its number."""

    def command(self, *flags):
        return self.cluster.hosts.command(self.number, super().command(*flags))


class Lab(Cluster):
    def __init__(self, hosts):
        super().__init__(HOSTS, net=NET)
        self.hosts = hosts
        self.peers = [Host(self, n) for n in range(1, HOSTS + 1)]
        self.lives = os.path.join(self.folder, "lives")

    def where(self, service, peers=None):
        """(peer, instance) of the one that runs, as these see it; None: none does."""
        for peer in peers or self.peers:
            for i in peer.ask("instances", service):
                if i["state"] == "running" and i["node_state"] == "alive":
                    return next(p for p in self.peers if p.name == i["node_name"]), i
        return None

    def wait_agreed(self):
        """A host that has returned lists its former instance as running for a moment, and so may the others."""
        def agreed():
            pids = [[i["pid"] for i in p.ask("instances", "one") if i["state"] == "running"] for p in self.peers]
            return len(pids[0]) == 1 and pids == [pids[0]] * HOSTS

        wait("all hosts to list the same single instance", agreed, 60)

    def fences(self):
        with open(self.lives, encoding="utf-8") as file:
            return [int(line) for line in file]

    def expect_one_at_a_time(self):
        """Whoever had the slot before wrote nothing any more when the next one began."""
        fences = self.fences()
        if fences != sorted(fences):
            raise Failed("two lived at once: %s" % sorted(set(fences)))


def start(lab):
    """Each runs once, and a lookup tells the fencing number"""
    lab.start()
    lab.wait_alive(60)
    with open(lab.lives, "w", encoding="utf-8"):
        os.chmod(lab.lives, 0o666)
    path = os.path.join(lab.folder, "services.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(SERVICES % lab.lives)
    lab.peers[0].kith("apply", path, "--wait", "--timeout", "60s")
    wait("it to write", lab.fences, 10)
    found = lab.where("one")[1]
    expect("its fencing number", found["fence"], lab.fences()[-1])


def restart(lab):
    """A daemon that is away for 3 s costs no instance"""
    peer, before = lab.where("one")
    peer.kill()
    time.sleep(3)  # that long is what is tested
    peer.start()
    wait("the daemon", lambda: lab.where("one", [peer]), 30)
    time.sleep(TERM_S + 1)  # its former lease is over
    expect("its process", lab.where("one", [peer])[1]["pid"], before["pid"])


def freeze(lab):
    """A daemon that stands still: kith-run ends the instance in time, and another host starts it"""
    peer, before = lab.where("one")
    others = [p for p in lab.peers if p is not peer]
    peer.signal(signal.SIGSTOP)
    began = time.monotonic()
    wait("the next one", lambda: lab.fences()[-1] > before["fence"], 90)
    print("  another one ran after %.1f s" % (time.monotonic() - began), flush=True)
    expect("the former process", os.path.exists("/proc/%d" % before["pid"]), False)
    peer.signal(signal.SIGCONT)
    lab.wait_alive(60)
    lab.wait_healthy(60)
    lab.wait_agreed()
    expect("hosts that run it", lab.where("one", others)[0] is peer, False)
    lab.expect_one_at_a_time()


def cut(lab):
    """A host that is cut off: its instance ends, and another host starts it; what has an owner waits"""
    peer, before = lab.where("one")
    others = [p for p in lab.peers if p is not peer]
    owner, own = lab.where("own")
    lab.hosts.split([peer.number])
    try:
        wait("the next one", lambda: lab.fences()[-1] > before["fence"], 90)
        wait("the reason", lambda: "a majority of the voters" in peer.kith("why", "one"), 30)
        if owner is peer:
            wait("what its slot waits for", lambda: "partition: owner" in others[0].kith("why", "own"), 60)
        expect("the process of the owner", os.path.exists("/proc/%d" % own["pid"]), True)
    finally:
        lab.hosts.join()
    lab.wait_alive(60)
    lab.wait_healthy(60)
    lab.wait_agreed()
    expect("the process of the owner", lab.where("own")[1]["pid"], own["pid"])
    lab.expect_one_at_a_time()


def move(lab):
    """Moved by hand it waits for no lease to run out, and never lives twice"""
    peer, before = lab.where("one")
    to = next(p for p in lab.peers if p is not peer)
    began = time.monotonic()
    peer.kith("move", "one/0", to.name)
    wait("the next one", lambda: lab.fences()[-1] > before["fence"], 60)
    took = time.monotonic() - began
    print("  another one ran after %.1f s" % took, flush=True)
    if took > TERM_S:
        raise Failed("it waited for %.1f s" % took)
    lab.expect_one_at_a_time()


def main():
    with Namespaces(HOSTS, net=NET) as hosts, Lab(hosts) as lab:
        steps = []
        for part in (start, restart, freeze, cut, move):
            def step(part=part):
                part(lab)

            step.__doc__ = part.__doc__
            steps.append(step)
        return story(*steps)


if __name__ == "__main__":
    finish(main)
