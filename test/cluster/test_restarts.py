#!/usr/bin/python3
"""Daemons that are told to end and are back soon: nothing that runs, is called or is locked notices.

Of three hosts, or of so many as KITH_HOSTS says; `scripts/soak care` takes six.
"""
import contextlib
import functools
import itertools
import json
import os
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Failed, expect, finish, on, story, wait  # noqa: E402
from hosts import Namespaces  # noqa: E402
from test_cuts import HOSTS, NET, SERVICES, Lab, running, start, user  # noqa: E402

OFF_S = 3
ALL_OFF_S = 10
TTL_S = 15
RENEW_S = 3
NUMBERS = itertools.count()

# Without a port nobody can ask whether it still runs.
JOB = """
service: job
count: 3
run: {exec: [/usr/bin/sleep, "100000"]}
"""


def ask(peer, method, path, value=""):
    """Status and body of a request on the peer's own host; status 0: nobody answers."""
    with open(os.path.join(peer.data, "http.token"), encoding="ascii") as f:
        token = f.read().strip()
    argv = ["curl", "-s", "-m", "10", "-w", "\n%{http_code}", "-X", method, "-H", "X-Consul-Token: " + token,
            "--data-binary", value, "http://%s:5486%s" % (peer.addr, path)]
    done = subprocess.run(peer.cluster.hosts.command(peer.number, argv), capture_output=True, text=True, check=False)
    body, _, status = done.stdout.rpartition("\n")
    return int(status or 0), body.strip()


class Lock(threading.Thread):
    """A session at a peer with a lock, renewed there by an application that tries again when nobody answers."""

    def __init__(self, peer, checks):
        super().__init__(daemon=True)
        self.peer, self.key, self.lost = peer, "lock-%d" % next(NUMBERS), None
        self.over = threading.Event()
        about = {"TTL": "%ds" % TTL_S, "Checks": checks, "LockDelay": "0s"}
        status, body = self.ask("PUT", "/v1/session/create", json.dumps(about))
        expect("a session: " + body, status, 200)
        self.id = json.loads(body)["ID"]
        expect("a lock", self.acquire(), (200, "true"))
        self.start()

    def ask(self, *words):
        return ask(self.peer, *words)

    def acquire(self):
        return self.ask("PUT", "/v1/kv/%s?acquire=%s" % (self.key, self.id), "x")

    def run(self):
        while not self.over.wait(RENEW_S):
            status, body = self.ask("PUT", "/v1/session/renew/" + self.id)
            if status == 404:
                self.lost = "%s at %s: %s" % (self.key, self.peer.name, body)
                return

    def finish(self):
        """It has its lock, and has had it all the time."""
        self.over.set()
        self.join(30)
        if self.lost:
            raise Failed("a session ended: " + self.lost)
        expect("%s is still locked" % self.key, self.acquire(), (200, "true"))
        found = json.loads(self.ask("GET", "/v1/kv/" + self.key)[1])[0]
        expect("%s was locked once" % self.key, (found["Session"], found["LockIndex"]), (self.id, 1))
        expect("ended", self.ask("PUT", "/v1/session/destroy/" + self.id), (200, "true"))


def count_programs(lab):
    """What really runs: a kith-run each."""
    return sum(len(p.runners()) for p in lab.peers)


def state_of(peer, name):
    return next((m["state"] for m in peer.ask("members", "--all") if m["name"] == name), None)


def shown(peer, gone):
    """What a peer's HTTP says while another one restarts."""
    members = {m["name"]: m["state"] for m in json.loads(ask(peer, "GET", "/api/v1/members")[1])}
    checks = {c["CheckID"]: c["Status"] for c in json.loads(ask(peer, "GET", "/v1/health/node/" + gone.name)[1])}
    return members[gone.name], checks["serfHealth"]


def begin(lab):
    """The cluster, its services, and one without a port"""
    start(lab)
    path = os.path.join(lab.folder, "job.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(JOB)
    lab.peers[0].kith("apply", path)
    lab.wait_healthy(60)


@contextlib.contextmanager
def undisturbed(lab):
    """Everything keeps its process, is called and has its locks meanwhile."""
    before, programs = running(lab.peers), count_programs(lab)
    expect("instances", len(before), 3 * (len(SERVICES) + 1))
    locks = [Lock(p, checks) for p in lab.peers for checks in (["serfHealth"], [])]
    with contextlib.ExitStack() as users:
        for service, peer in zip(SERVICES, [lab.peers[-1], *lab.peers]):
            users.enter_context(user(lab, peer, service))
        yield
        lab.wait_alive(60)
        lab.wait_healthy(60)
        lab.let_react(2)  # what would be moved is moved by then
    for lock in locks:
        lock.finish()
    expect("what runs", running(lab.peers), before)
    expect("programs", count_programs(lab), programs)


def one_after_the_other(lab):
    """Each daemon ends and is back after some seconds: others say that it restarts, and nothing else happens"""
    with undisturbed(lab):
        for peer in lab.peers:
            others = [p for p in lab.peers if p is not peer]
            peer.signal(signal.SIGTERM)
            peer.wait_end(30)
            wait("all to know it", lambda: all(state_of(p, peer.name) == "restarting" for p in others), 10)  # noqa: B023
            wait("HTTP to show it", lambda: shown(others[0], peer) == ("restarting", "passing"), 10)  # noqa: B023
            time.sleep(OFF_S)
            for service in SERVICES:
                found = json.loads(ask(others[0], "GET", "/v1/health/service/%s?passing" % service)[1])
                expect("healthy ones of " + service, len(found), 3)
            peer.start()
            lab.wait_alive(60)


def all_at_once(lab):
    """All daemons end within a second and are back after some more"""
    with undisturbed(lab):
        for peer in lab.peers:
            peer.signal(signal.SIGTERM)
        for peer in lab.peers:
            peer.wait_end(30)
        time.sleep(ALL_OFF_S)
        lab.start()


def who_does_not_come_back_is_dead(lab):
    """Its time is over: it is dead, and what answers on its host goes on"""
    peer, other = lab.peers[1], lab.peers[0]
    peer.signal(signal.SIGTERM)
    peer.wait_end(30)
    peer.start("--back-within", "3s")
    lab.wait_alive(60)
    before = running(lab.peers)
    peer.signal(signal.SIGTERM)
    peer.wait_end(30)
    wait("it to be considered dead", lambda: state_of(other, peer.name) == "dead", 30)
    lab.let_react(2)
    for service in SERVICES:
        found = {e["instance"] for e in other.ask("endpoints", service)}
        expect("what answers of " + service, found, {i for i, what in before.items() if what[0] == service})
    peer.start()
    lab.wait_alive(60)


def main():
    with Namespaces(HOSTS, net=NET) as hosts, Lab(hosts) as lab:
        return story(functools.partial(begin, lab), *on(lab, one_after_the_other, all_at_once, who_does_not_come_back_is_dead))


if __name__ == "__main__":
    finish(main)
