#!/usr/bin/python3
"""Services with state: a redis that writes all it is told into an append-only file keeps it, whatever becomes of its host.

KITH_MIB says how much it has when it moves (scripts/soak data: 1 GiB).
"""
import os
import socket
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, expect, on, story, wait  # noqa: E402
from fetch import fetched, for_services  # noqa: E402

MIB = int(os.environ.get("KITH_MIB", "100"))
FILE = """service: db
run: {exec: [%s, --bind, "${addr}", --port, "${port.redis}", --dir, "${data}", --save, "", --appendonly, "yes", --protected-mode, "no"]}
ports: {redis: auto}
check: {tcp: redis, every: 200ms, timeout: 500ms, fail: 3, pass: 1}
restart: {backoff: [200ms]}
%s
"""


class Redis:
    """One connection, in Redis' own protocol."""

    def __init__(self, address):
        self.socket = socket.create_connection(address, timeout=20)
        self.file = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def ask(self, *words):
        line = b"*%d\r\n" % len(words)
        for word in words:
            word = word if isinstance(word, bytes) else str(word).encode()
            line += b"$%d\r\n%s\r\n" % (len(word), word)
        self.socket.sendall(line)
        answer = self.file.readline()
        if not answer or answer[:1] == b"-":
            raise OSError(answer.decode() or "closed")
        if answer[:1] == b"$":
            return self.file.read(int(answer[1:]) + 2)[:-2] if answer != b"$-1\r\n" else None
        return answer[1:-2]


class Writer(threading.Thread):
    """Counts up in the service, wherever it is, and notes what was acknowledged and how long it was without an answer."""

    def __init__(self, peer):
        super().__init__(daemon=True)
        self.peer = peer
        self.on = True
        self.acknowledged = 0
        self.gap_s = 0.0
        self.begun = time.monotonic()

    def run(self):
        last = self.begun
        while self.on:
            try:
                with Redis(where(self.peer)) as redis:
                    while self.on:
                        redis.ask("SET", "count", self.acknowledged + 1)
                        self.acknowledged += 1
                        now = time.monotonic()
                        self.gap_s, last = max(self.gap_s, now - last), now
                        time.sleep(0.001)
            except (OSError, Failed):
                time.sleep(0.01)

    def stop(self):
        self.on = False
        self.join()
        return self.acknowledged


def where(peer):
    found = peer.ask("endpoints", "db")
    if not found:
        raise Failed("no endpoint")
    return found[0]["addr"], found[0]["port"]


def value(peer, key):
    """Failed while it does not answer."""
    try:
        with Redis(where(peer)) as redis:
            return redis.ask("GET", key)
    except OSError as e:
        raise Failed("redis: %s" % e) from e


def apply(lab, data="data: state"):
    path = os.path.join(lab.folder, "db.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(FILE % (lab.redis, data))
    lab.peers[0].kith("apply", path, "--wait", "--timeout", "30s")


def holder(lab, seen_by):
    """The peer that has the service's slot."""
    names = [i["node_name"] for i in seen_by.ask("instances", "db")]
    if len(names) != 1:
        raise Failed("it has %d instances" % len(names))
    return next(p for p in lab.peers if p.name == names[0])


def others(lab, than):
    return next(p for p in lab.peers if p is not than)


def killed_and_back(lab):
    """Its host is killed under writes: it waits, says so, and goes on with all that was acknowledged."""
    apply(lab)
    host = holder(lab, lab.peers[0])
    other = others(lab, host)
    writer = Writer(other)
    writer.start()
    wait("writes", lambda: writer.acknowledged > 1000, 30)
    host.kill_host()
    written = writer.stop()
    wait("its problem", lambda: "it waits for that host" in other.ask("service", "db")["problem"], 20)
    host.start()
    count = int(wait("it", lambda: value(other, "count"), 30))
    expect("its host", holder(lab, other).name, host.name)
    expect("lost writes", max(0, written - count), 0)
    data = other.ask("data", "db")
    expect("its data", [(d["slot"], d["node_name"], d["current"]) for d in data], [("0", host.name, True)])


def fill(peer, mib):
    with Redis(where(peer)) as redis, open("/dev/urandom", "rb") as noise:
        for n in range(mib):
            redis.ask("SET", "noise%d" % n, noise.read(1 << 20))


def drained(lab):
    """Its host is drained under writes: it moves with all it has, nothing is lost, and it is away for a moment only."""
    apply(lab)
    host = holder(lab, lab.peers[0])
    other = others(lab, host)
    fill(other, MIB)
    writer = Writer(other)
    writer.start()
    wait("writes", lambda: writer.acknowledged > 1000, 30)
    begun = time.monotonic()
    other.kith("drain", host.name)
    if not any(m["drained"] for m in other.ask("members") if m["name"] == host.name):
        raise Failed("a drained host is not shown as such")
    wait("it elsewhere", lambda: holder(lab, other) is not host, 60 + MIB / 4)
    after = writer.acknowledged
    wait("more writes", lambda: writer.acknowledged > after + 1000, 30)
    written = writer.stop()
    print("moved in %.1f s, away for %.2f s" % (time.monotonic() - begun, writer.gap_s))
    expect("lost writes", max(0, written - int(value(other, "count"))), 0)
    expect("noise", len(value(other, "noise%d" % (MIB - 1))), 1 << 20)
    wait("one copy", lambda: [d["current"] for d in other.ask("data", "db")] == [True], 20)
    expect("its folder there", os.path.exists(os.path.join(host.data, "data", "db", "0")), False)
    other.kith("undrain", host.name)


def a_cache_elsewhere(lab):
    """As a cache it is elsewhere at once, with nothing; what its host comes back with is kept aside, until somebody removes it."""
    apply(lab, "data: cache")
    lab.let_react(0)  # the host that accepted the change may be the one that is killed
    host = holder(lab, lab.peers[0])
    other = others(lab, host)
    former = other.ask("data", "db")[0]["lineage"]
    host.kill_host()
    wait("it elsewhere", lambda: holder(lab, other) is not host and value(other, "count") is None, 20)
    host.start()
    lab.wait_alive(30)
    aside = os.path.join(host.data, "data", "db", "0")
    kept = wait("what is kept aside", lambda: [d for d in other.ask("data", "db") if not d["current"]], 20)
    expect("kept aside", [(d["node_name"], d["lineage"]) for d in kept], [(host.name, former)])
    expect("its files", os.path.exists(os.path.join(aside, "appendonlydir")), True)
    other.kith("data", "db", "--remove", former)
    wait("its end", lambda: not os.path.exists(aside) and len(other.ask("data", "db")) == 1, 20)


def main():
    redis = fetched(["redis-server", "redis-tools"], "usr/bin/redis-server")
    with Cluster(3) as lab:
        lab.redis = for_services(redis, lab.folder)
        lab.start().wait_alive(30)
        return story(*on(lab, killed_and_back, drained, a_cache_elsewhere))


if __name__ == "__main__":
    sys.exit(main())
