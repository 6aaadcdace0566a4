#!/usr/bin/python3
"""Bad guests: garbage on every port, a foreign ring, another cluster's operator, an expired token, a wrong file."""
import contextlib
import os
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, steady_memory, story, wait  # noqa: E402

ROUNDS = int(os.environ.get("KITH_ROUNDS", "20"))  # scripts/soak runs 200
PORTS = (5484, 5485, 5488)
SPARE = 16  # descriptors of connections that the two peers make to each other meanwhile; a leak would be 3 a round
GROWTH_KIB = 2048  # allocators keep some of what a burst took; a leak of one message a round would be far more


def descriptors(pid):
    return len(os.listdir("/proc/%d/fd" % pid))


def expect_no_leak(peer, step, steps, limit_kib):
    """An allocator grows at times, but a leak shows in every series of steps."""
    grown = []
    for _ in range(5):
        before = peer.anonymous_kib()
        for _ in range(steps):
            step()
        grown.append(peer.anonymous_kib() - before)
    if min(grown) > limit_kib:
        raise Failed("%s KiB more after each series of %d rounds" % (grown, steps))


def throw(address, port, data):
    try:
        with socket.create_connection((address, port), timeout=2) as s:
            s.settimeout(2)
            s.sendall(data)
    except OSError:
        pass  # being thrown out is right


def garbage_changes_nothing():
    """Random bytes on every port: no crash, no growth, named in the log once."""
    def on_every_port():
        for port in PORTS:
            throw(peer.addr, port, junk)
        wait("descriptors to be given back", lambda: descriptors(peer.pid) <= quiet + SPARE, 60)

    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer = cluster.peers[0]
        junk = os.urandom(1 << 20)
        quiet = descriptors(peer.pid)
        expect_no_leak(peer, on_every_port, ROUNDS, GROWTH_KIB)
        cluster.wait_alive(30)

        def named():
            with open(peer.log, errors="replace") as f:
                return [line for line in f if "no connection with 127." in line and "not ZeroMQ" in line]

        wait("the log to name the guest", named, 30)
        if len(named()) > len(PORTS):
            raise Failed("named %d times in the log" % len(named()))


def port_checks_are_no_warning():
    """Peers check a silent member with a connection that they close at once, and so do load balancers."""
    def warnings():
        with open(peer.log, errors="replace") as f:
            return [line.partition("no connection with ")[2] for line in f if "no connection with " in line]

    with Cluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer = cluster.peers[0]
        for port in PORTS:
            with socket.create_connection((peer.addr, port), timeout=60) as s:
                s.shutdown(socket.SHUT_WR)
                while s.recv(100):
                    pass
        with socket.create_connection((peer.addr, PORTS[-1]), timeout=60) as s:
            s.sendall(b"GET / HTTP/1.1\r\n\r\n")
            wait("the warning about HTTP", lambda: "not ZeroMQ" in "".join(warnings()), 60)
        if len(warnings()) != 1:
            raise Failed("the log warns of %s" % warnings())


def closed_subscribers_are_freed():
    """Without keys, garbage counts as a subscriber of ZMTP 1.0. A host that publishes nothing frees it all the same."""
    def burst():
        for _ in range(50):
            with socket.create_connection((peer.addr, 5485), timeout=60) as s, contextlib.suppress(ConnectionError):
                s.sendall(b"\x01\x00" + os.urandom(5000))  # begins with an empty identity
                s.recv(1)
        # Neither thread may fall behind, or the allocator would keep the peak of several bursts. ZeroMQ's I/O thread closes a
        # connection, and the main thread, which also answers requests, frees it.
        wait("descriptors to be given back", lambda: descriptors(peer.pid) <= quiet + SPARE, 60)
        wait("an answer from the main thread", lambda: peer.ask("info"), 60)

    with steady_memory(), Cluster(1, secure=False) as cluster:
        cluster.start("--insecure")
        cluster.wait_alive(60)
        peer = cluster.peers[0]
        quiet = descriptors(peer.pid)
        expect_no_leak(peer, burst, ROUNDS // 2, GROWTH_KIB // 2)  # a leak is 11 KiB for each connection


def strangers_stay_outside():
    """A peer of another ring and one with an expired token join nothing, and the log says why."""
    with Cluster(1) as cluster, Cluster(1) as other:
        cluster.start()
        cluster.wait_alive(60)
        home = cluster.peers[0]
        stranger = other.peers[0]
        stranger.start("--seed", home.addr)
        wait("the stranger's daemon", lambda: stranger.ask("info"), 60)
        late = os.path.join(cluster.folder, "late.token")
        with open(late, "w") as f:
            f.write(cluster.kith("token", "new", "--dir", cluster.operator, "--expires", "1s", "--seed", home.addr))
        second = Cluster(1, secure=False)
        guest = second.peers[0]
        wait("the token to expire", lambda: os.path.getmtime(late) + 2 < __import__("time").time(), 10)
        with second:
            guest.start("--seed", home.addr, "--token", late)

            def named():
                with open(home.log, errors="replace") as f:
                    mine = f.read()
                with open(guest.log, errors="replace") as f:
                    return "expired" in mine or "expired" in f.read()

            wait("somebody to say that the token has expired", named, 60)
        members = home.ask("members", "--all")
        if [m["name"] for m in members] != [home.name]:
            raise Failed("strangers got in: %s" % members)


def wrong_files_are_refused():
    """Typing errors in a service file: place and advice, and nothing of the file is applied."""
    with Cluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        path = os.path.join(cluster.folder, "bad.yaml")
        for text, word in (("service: a\nrun: {exec: [/bin/true]}\ncuont: 3\n", "count"),
                           ("service: a\nrun: {exec: [/bin/true]}\nneeds: [b]\n---\nservice: b\nrun: {exec: [/bin/true]}\nneeds: [a]\n",
                            "cycle"),
                           ("service: a\nrun: {exec: [/bin/true]}\nresources: {memory: 64Mob}\n", "MiB")):
            with open(path, "w") as f:
                f.write("service: good\nrun: {exec: [/usr/bin/sleep, '1000']}\n---\n" + text)
            done = cluster.peers[0].kith("apply", path, check=False)
            if done.returncode != 1 or word not in done.stderr or "bad.yaml:" not in done.stderr:
                raise Failed("%r: %s" % (word, done))
        if cluster.peers[0].ask("services"):
            raise Failed("part of a refused file was applied")


if __name__ == "__main__":
    sys.exit(story(garbage_changes_nothing, port_checks_are_no_warning, closed_subscribers_are_freed, strangers_stay_outside,
                   wrong_files_are_refused))
