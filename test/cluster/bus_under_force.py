#!/usr/bin/python3
"""The message bus under load while it grows, is killed, upgraded, replaced and loses power: scripts/soak messages.

Each host's data lie on an ext4 of its own, in an image file. A copy of that file has what reached the disk, and nothing that the
file system still had in memory: that is the disk after a power cut.
"""
import contextlib
import json
import os
import random
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from bus_nurse import Nurse  # noqa: E402
from cluster import Cluster, Failed, Skipped, expect, finish, on, story, wait  # noqa: E402
from fetch import fetched  # noqa: E402
from nats import Nats, Refused  # noqa: E402

NET = "127.2.72"
KILLS = int(os.environ.get("KITH_KILLS", "30"))
DISK_MIB = 400
EVERY_S = 0.02
AGAIN_S = 0.5  # without an answer for so long a message is sent again


def run(*words):
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Failed("%s: %s" % (" ".join(words), done.stderr.strip()))


def mount(peer):
    run("mount", "-o", "loop", peer.data + ".img", peer.data)


def unmount(peer):
    wait("its disk is let go of", lambda: run("umount", peer.data) or True, 30)


@contextlib.contextmanager
def disks(cluster):
    if os.getuid() or not os.path.exists("/dev/loop-control"):
        raise Skipped("disks in files need root and loop devices")
    try:
        for peer in cluster.peers:
            os.makedirs(peer.data)
            run("mkfs.ext4", "-q", "-m", "0", peer.data + ".img", "%dM" % DISK_MIB)
            mount(peer)
        yield
    finally:
        cluster.stop_hard()
        for peer in cluster.peers:
            subprocess.run(["umount", "--lazy", peer.data], capture_output=True, check=False)


def connect(cluster, timeout=AGAIN_S):
    """To any server that answers."""
    def read(name):
        with open(os.path.join(cluster.folder, name), encoding="utf-8") as f:
            return f.read().strip()

    for peer in random.sample(cluster.peers, len(cluster.peers)):
        with contextlib.suppress(Refused, OSError):
            return Nats(peer.addr + ":4222", read("messages.nk"), read("messages-ca.pem"), timeout=timeout)
    raise Refused("no server answers")


class Client(threading.Thread):
    """Does step() again and again, by another connection whenever one fails."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.over = threading.Event()
        self.start()

    def run(self):
        while not self.over.wait(EVERY_S):
            with contextlib.suppress(Refused, OSError), connect(self.cluster) as nats:
                while not self.over.wait(EVERY_S):
                    self.step(nats)


class Publisher(Client):
    """Sends 0, 1, 2, ..., each until it is acknowledged."""

    def __init__(self, cluster, subject):
        self.subject = subject
        self.acknowledged = []  # when each was
        super().__init__(cluster)

    def step(self, nats):
        number = len(self.acknowledged)
        reply = "%s.%d" % (nats.inbox, number)
        nats.publish_once(self.subject, b"%d" % number, reply, str(number))
        answer = nats.next()
        if answer.subject == reply and answer.payload and "error" not in json.loads(answer.payload):
            self.acknowledged.append(time.monotonic())

    def goes_on(self):
        before = len(self.acknowledged)
        wait("acknowledgements of " + self.subject, lambda: len(self.acknowledged) > before + 20, 90)

    @contextlib.contextmanager
    def watched(self, what):
        self.goes_on()
        first = len(self.acknowledged) - 1
        yield
        self.goes_on()
        times = self.acknowledged[first:]
        print("%s: at most %.2f s without an acknowledgement" % (what, max(b - a for a, b in zip(times, times[1:]))), flush=True)


class Idler(Client):
    """A worker that takes messages and never does them."""

    def step(self, nats):
        nats.publish("$JS.API.CONSUMER.MSG.NEXT.rotten.workers", b'{"batch": 100, "no_wait": true}', nats.inbox + ".work")
        nats.flush()
        nats.got.clear()


def kith(cluster, *words, timeout=90):
    return cluster.running()[0].kith(*words, timeout=timeout)


def instances(cluster, service):
    return [i for i in json.loads(kith(cluster, "-o", "json", "instances", service)) if i["state"] == "running"]


def replicas_are_current(cluster):
    with contextlib.suppress(OSError, ValueError), connect(cluster, 5) as nats:
        groups = [nats.stream("STREAM.INFO." + name).get("cluster", {}) for name in ("LOAD", "rotten", "DEAD", "KITH-ADVISORIES")]
        return all([r["current"] for r in group.get("replicas", [])] == [True, True] for group in groups)
    return False


def whole_again(cluster):
    wait("three servers", lambda: len(instances(cluster, "kith-nats")) == 3, 180, 0.2)
    wait("each has all messages", lambda: replicas_are_current(cluster), 120, 0.5)
    cluster.load.goes_on()


def numbers(cluster, stream, below):
    lines = kith(cluster, "receive", stream, "--timeout", "60s").split()
    return sorted(n for n in map(int, lines) if n < below)


def has_each_once(cluster, stream, count):
    found = numbers(cluster, stream, count)
    if found != list(range(count)):
        raise Failed("%s lacks %s, and has %d twice" % (stream, sorted(set(range(count)) - set(found))[:20], len(found) - len(set(found))))
    return True


def nothing_is_lost(cluster):
    sent, rotten = len(cluster.load.acknowledged), len(cluster.rotten.acknowledged)
    wait("all that was acknowledged, once", lambda: has_each_once(cluster, "LOAD", sent), 30, 2)
    wait("every dead letter, once", lambda: has_each_once(cluster, "DEAD", rotten), 120, 2)
    print("%d messages and %d dead letters, each once" % (sent, rotten), flush=True)


def begin(cluster):
    first = cluster.peers[0].start("--messages")
    wait("the service", lambda: any(s["name"] == "kith-nats" for s in first.ask("services")), 60)
    program = fetched(["nats-server"], "usr/sbin/nats-server")
    path = os.path.join(cluster.folder, "bus.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(first.kith("service", "kith-nats", "--file").replace("[nats-server,", "[%s," % program))
    kith(cluster, "apply", path, "--wait", "--timeout", "60s")
    kith(cluster, "messages", cluster.folder)
    kith(cluster, "stream", "new", "LOAD", "load")
    kith(cluster, "queue", "new", "rotten", "--deadline", "1s", "--tries", "1")
    cluster.load, cluster.rotten, cluster.idler = Publisher(cluster, "load"), Publisher(cluster, "rotten"), Idler(cluster)


def one_becomes_three(cluster):
    """One server becomes three."""
    for peer in cluster.peers[1:3]:
        peer.start("--messages")
    cluster.wait_alive(60)
    with cluster.load.watched("growing"):
        kith(cluster, "messages", "grow", os.path.join(cluster.folder, "copy"), timeout=180)
    whole_again(cluster)
    nothing_is_lost(cluster)


def daemons_are_upgraded(cluster):
    """All daemons end and start again in turn, and the servers stay."""
    pids = sorted(i["pid"] for i in instances(cluster, "kith-nats"))
    with cluster.load.watched("a rolling upgrade"):
        for peer in cluster.running():
            peer.signal(signal.SIGTERM)
            peer.wait_end(30)
            peer.start("--messages")
            cluster.wait_alive(60)
    wait("the same servers", lambda: sorted(i["pid"] for i in instances(cluster, "kith-nats")) == pids, 30)


def servers_are_restarted(cluster):
    """Each server is stopped and started on purpose."""
    for slot in range(3):
        before = {i["pid"] for i in instances(cluster, "kith-nats")}
        with cluster.load.watched("a planned stop"):
            kith(cluster, "restart", "kith-nats/%d" % slot)
            wait("a new one", lambda: {i["pid"] for i in instances(cluster, "kith-nats")} - before, 90, 0.2)
            whole_again(cluster)
    nothing_is_lost(cluster)


def processes_are_killed(cluster):
    """Servers and kith-bus get kill -9."""
    with cluster.load.watched("%d kills" % KILLS):
        for n in range(KILLS):
            service = "kith-bus" if n % 3 == 2 else "kith-nats"
            victim = random.choice(wait(service, lambda: instances(cluster, service), 60))["pid"]
            with contextlib.suppress(ProcessLookupError):  # kith-bus ends with its server
                os.kill(victim, signal.SIGKILL)
            wait("its end is known", lambda: victim not in [i["pid"] for i in instances(cluster, service)], 30, 0.2)
            whole_again(cluster)
    nothing_is_lost(cluster)


def advisories_are_lost(cluster):
    """Letters are moved although nobody has heard that they died."""
    kith(cluster, "stop", "kith-bus")
    wait("its end", lambda: not instances(cluster, "kith-bus"), 30)
    with connect(cluster, 10) as nats:
        wait("some are dead", lambda: nats.stream("STREAM.INFO.KITH-ADVISORIES")["state"]["messages"] > 10, 30)
        nats.stream("STREAM.PURGE.KITH-ADVISORIES")
    kith(cluster, "start", "kith-bus")
    nothing_is_lost(cluster)


def the_power_fails(cluster):
    """All hosts lose power at once."""
    peers = cluster.running()
    servers = [i["pid"] for i in instances(cluster, "kith-nats")]
    for pid in servers + [peer.pid for peer in peers]:
        os.kill(pid, signal.SIGSTOP)
    for peer in peers:
        run("cp", "--sparse=always", peer.data + ".img", peer.data + ".cut")
    for peer in peers:
        peer.kill_host()
    for peer in peers:
        unmount(peer)
        os.replace(peer.data + ".cut", peer.data + ".img")
        mount(peer)
        peer.start("--messages")
    cluster.wait_alive(60)
    whole_again(cluster)
    nothing_is_lost(cluster)


def a_host_is_replaced(cluster):
    """A host is gone for good, and another takes its place."""
    lost, spare = cluster.peers[2:]
    slot = next(i["slot"] for i in instances(cluster, "kith-nats") if i["addr"] == lost.addr)
    with cluster.load.watched("a host replaced"):
        lost.kill_host()
        spare.start("--messages")
        cluster.wait_alive(60)
        kith(cluster, "forget", lost.name)
        kith(cluster, "move", "kith-nats/%s" % slot, "--empty")
        whole_again(cluster)
    nothing_is_lost(cluster)


def a_client_never_reads(cluster):
    """The servers let go of it, and serve all others."""
    with connect(cluster, 30) as deaf, connect(cluster, 30) as loud, cluster.load.watched("a client that never reads"):
        deaf.subscribe("noise")
        deaf.flush()
        for _ in range(200):
            loud.publish("noise", b"x" * 500000)
        loud.flush()
        heard = 0
        with contextlib.suppress(Refused, OSError):
            while heard < 200:
                deaf.next()
                heard += 1
        expect("it was cut off", heard < 200, True)


def the_disks_are_full(cluster):
    """Publishers get no acknowledgement while no disk has room, and afterwards nothing is missing that had one."""
    fillers = [os.path.join(peer.data, "filler") for peer in cluster.running()]
    for filler in fillers:
        subprocess.run(["dd", "if=/dev/zero", "of=" + filler, "bs=4k", "count=%d" % (256 * DISK_MIB)], capture_output=True, check=False)
    wait("servers that are unhealthy", lambda: len(instances(cluster, "kith-nats")) < 2, 120, 0.5)
    told = cluster.kith("send", "load", "1000000000", "--timeout", "5s", addr=cluster.running()[0].socket, check=False)
    expect("kith send fails", told.returncode, 1)
    print("with full disks: " + told.stderr.strip(), flush=True)
    for filler in fillers:
        os.remove(filler)
    whole_again(cluster)
    nothing_is_lost(cluster)


def main():
    with Cluster(4, net=NET) as cluster, disks(cluster), Nurse(cluster):
        begin(cluster)
        return story(*on(cluster, one_becomes_three, daemons_are_upgraded, servers_are_restarted, processes_are_killed, advisories_are_lost,
                         the_power_fails, a_host_is_replaced, a_client_never_reads, the_disks_are_full))


if __name__ == "__main__":
    finish(main)
