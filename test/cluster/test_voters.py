#!/usr/bin/python3
"""Hosts are replaced one by one, and nobody forgets those that are gone: what takes a majority goes on all the while."""
import json
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, Peer, expect, finish, on, wait, story  # noqa: E402
from web import curl, put, url  # noqa: E402

HOSTS, REPLACED = 5, 3
AWAY_S = 8
FLAGS = ("--insecure", "--vote-away", "%ds" % AWAY_S)

SERVICES = """
service: one
run: {exec: [/bin/sh, -c, "while :; do echo $KITH_FENCE >> %s; sleep 0.1; done"]}
partition: quorum
stop: {grace: 1s}
---
service: tick
job: {every: 2s}
run: {exec: [/bin/true]}
"""


class Lab(Cluster):
    def __init__(self):
        super().__init__(HOSTS, secure=False)
        self.lives = os.path.join(self.folder, "lives")
        self.session = None
        self.counted = 0

    def seeds(self):
        return [p.addr for p in self.peers if p.process and p.process.poll() is None][-3:] or super().seeds()

    @property
    def last(self):
        """The one that stays."""
        return self.peers[HOSTS - 1]

    def votes(self):
        """Names of those that have a vote, as every daemon that runs sees them; None: they differ."""
        seen = [sorted(m["name"] for m in p.ask("members", "--all") if m["votes"]) for p in self.running()]
        return seen[0] if all(one == seen[0] for one in seen) else None

    def fence(self):
        with open(self.lives, encoding="utf-8") as file:
            fences = [int(line) for line in file]
        if fences != sorted(fences):
            raise Failed("two lived at once: %s" % sorted(set(fences)))
        return fences[-1] if fences else 0

    def count(self):
        """Counts a key up by compare and set; True when it was done."""
        peer = self.running()[0]
        status, _, body = curl(url(peer, "/v1/kv/count"))
        found = json.loads(body)[0] if status == 200 else {"ModifyIndex": 0}
        status, body = put(peer, "/v1/kv/count?cas=%d" % found["ModifyIndex"], str(self.counted + 1))
        self.counted += (status, body) == (200, "true")
        return (status, body) == (200, "true")

    def runs(self):
        """Of the job: the time of the last one, once that has ended well."""
        return max((job["last"] for job in self.last.ask("jobs") if job["result"] == "ok"), default="")

    def expect_all_goes_on(self):
        before = max(job["last"] or "" for job in self.last.ask("jobs"))
        wait("a conditional write", self.count, 20)
        wait("the lock", lambda: put(self.last, "/v1/kv/lock?acquire=" + self.session) == (200, "true"), 30)
        wait("the next run of the job", lambda: self.runs() > before, 100)  # a run that is lost with its host holds the slot for 60 s
        size = os.path.getsize(self.lives)
        wait("the service with partition: quorum", lambda: os.path.getsize(self.lives) > size, 60)
        self.fence()


def all_have_a_vote(lab):
    """Five hosts, five votes; a key, a lock, a job and a service with `partition: quorum`."""
    lab.start(*FLAGS)
    lab.wait_alive(60)
    wait("five votes", lambda: lab.votes() == ["h%d" % n for n in range(1, HOSTS + 1)], 30)
    with open(lab.lives, "w", encoding="utf-8"):
        os.chmod(lab.lives, 0o666)
    path = os.path.join(lab.folder, "services.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(SERVICES % lab.lives)
    lab.last.kith("apply", path)
    status, body = put(lab.last, "/v1/session/create", "{}")
    expect("a session", status, 200)
    lab.session = json.loads(body)["ID"]
    lab.expect_all_goes_on()


def three_are_replaced(lab):
    """One after the other dies with all that runs there, and a new host comes; the dead lose their votes by themselves."""
    for old in range(REPLACED):
        lab.peers[old].kill_host()
        lab.peers.append(Peer(lab, HOSTS + 1 + old).start(*FLAGS))
        wanted = sorted("h%d" % n for n in range(old + 2, HOSTS + 2 + old))
        began = time.monotonic()
        wait("the votes of %s" % ", ".join(wanted), lambda wanted=wanted: lab.votes() == wanted, AWAY_S + 40)
        print("  its vote is gone after %.1f s" % (time.monotonic() - began), flush=True)
        lab.expect_all_goes_on()


def two_more_may_die(lab):
    """Five of the eight hosts that are known are dead then: three of five votes are there, and decide."""
    for peer in (lab.peers[HOSTS - 2], lab.peers[-1]):
        peer.kill_host()
    wait("they are known to be dead", lambda: sum(m["state"] == "alive" for m in lab.last.ask("members", "--all")) == 3, 30)
    lab.expect_all_goes_on()
    expect("the counter", curl(url(lab.last, "/v1/kv/count?raw&consistent"))[2], str(lab.counted))


def main():
    with Lab() as lab:
        return story(*on(lab, all_have_a_vote, three_are_replaced, two_more_may_die))


if __name__ == "__main__":
    finish(main)
