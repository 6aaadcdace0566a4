#!/usr/bin/python3
"""A peer that was forgotten while it was away: it exports what it wrote, begins again, and raises nothing from the dead."""
import glob
import os
import socket
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, Peer, story, wait  # noqa: E402

SERVICE = """
service: %s
count: 1
run: {exec: [/usr/bin/sleep, "1000"]}
"""


def apply(cluster, peer, name):
    path = os.path.join(cluster.folder, name + ".yaml")
    with open(path, "w") as f:
        f.write(SERVICE % name)
    peer.kith("apply", path)


def services(peer):
    return {s["name"] for s in peer.ask("services")}


def state_of(peer, name, everybody=()):
    return next((m["state"] for m in peer.ask("members", *everybody) if m["name"] == name), None)


def forgotten_and_back():
    """What it wrote alone is in a file, it holds what the others hold, and says so in its log and its events."""
    with Cluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        first, second, third = cluster.peers
        apply(cluster, first, "common")
        wait("all to hold it", lambda: all("common" in services(p) for p in cluster.peers), 20)
        for peer in cluster.peers:
            peer.kill_host()
        third.start()  # alone: what it writes now reaches nobody
        wait("the third to answer", lambda: "common" in services(third), 20)
        apply(cluster, third, "alone")
        third.kill_host()
        first.start()
        second.start()
        wait("the third to be considered dead", lambda: state_of(first, "h3") == "dead", 60)
        wait("the second to be back, for a majority", lambda: state_of(first, "h2") == "alive", 60)
        first.kith("forget", "h3")
        first.kith("rm", "common")
        wait("the service to go", lambda: "common" not in services(second), 30)
        third.start()
        wait("it to be a member again", lambda: state_of(first, "h3") == "alive" and state_of(third, "h1") == "alive", 60)
        wait("all to hold the same", lambda: len({p.ask("info")["digest"] for p in cluster.peers}) == 1, 60)
        if services(first) & {"common", "alone"} or services(third) & {"common", "alone"}:
            raise Failed("what was deleted or forgotten is back: %s, %s" % (services(first), services(third)))
        files = glob.glob(os.path.join(third.data, "unsent-*.txt"))
        if len(files) != 1 or "alone" not in open(files[0], errors="replace").read():
            raise Failed("no export of what it wrote: %s" % files)
        if "not admitted" in open(third.log, errors="replace").read():
            raise Failed("it has to be let in again: it does not know the others' keys any more")
        if "starts again empty" not in open(third.log, errors="replace").read():
            raise Failed("its log does not say so")
        if not any(e["what"] == "began-anew" for e in third.ask("events")):
            raise Failed("its events do not say so")
        with open("/proc/%d/comm" % third.pid, encoding="ascii") as name:
            if name.read().strip() != "kithd":
                raise Failed("pgrep kithd does not find it any more")


def two_hosts_forget_each_other():
    """Both drop their registries when they meet again. The backup that each has left restores the cluster."""
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        first, second = cluster.peers
        apply(cluster, first, "common")
        wait("both to hold it", lambda: "common" in services(second), 20)
        for gone, asked in ((second, first), (first, second)):
            gone.kill_host()
            if asked is second:
                asked.start()
            wait("it to be forgotten", lambda a=asked, g=gone: a.kith("forget", g.name), 60)
        first.start()
        backups = wait("a backup", lambda: glob.glob(os.path.join(cluster.folder, "*", "forgotten-*.backup")), 60)
        for peer in cluster.peers:
            peer.kill_host()
        restored = next(peer for peer in cluster.peers if os.path.dirname(backups[0]) == peer.data)
        for path in glob.glob(os.path.join(restored.data, "registry.*")):
            os.unlink(path)
        restored.start("--restore", backups[0])
        wait("the service", lambda: "common" in services(restored), 60)


SERVER = """
service: web
run: {exec: [/usr/bin/python3, -m, http.server, --bind, "${addr}", "${port.http}"]}
ports: {http: auto}
check: {http: /, port: http}
"""


def listen(addr, port):
    try:
        return socket.create_server((addr, port))
    except OSError:
        return None


def another_machine_at_its_address():
    """Where a new host has a dead one's address, what answers there is not the dead one's service."""
    with Cluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        path = os.path.join(cluster.folder, "web.yaml")
        with open(path, "w", encoding="utf-8") as f:
            f.write(SERVER)
        cluster.peers[0].kith("apply", "--ack", "all", path)
        cluster.wait_healthy(60)
        (was,) = cluster.peers[0].ask("endpoints", "web")
        lost = next(p for p in cluster.peers if p.addr == was["addr"])
        left = [p for p in cluster.peers if p is not lost]
        lost.kill_host()
        new = Peer(cluster, 4)
        new.addr = lost.addr
        try:
            with wait("its port to be free", lambda: listen(was["addr"], was["port"]), 20):  # another service gets it
                new.start()
                wait("it to be a member", lambda: state_of(left[0], "h4") == "alive", 60)
                wait("web elsewhere", lambda: [e["addr"] for e in left[0].ask("endpoints", "web") if e["instance"] != was["instance"]], 60)
                wait("nobody to be sent there", lambda: was["instance"] not in {e["instance"] for e in left[1].ask("endpoints", "web")}, 20)
        finally:
            new.kill_host()


if __name__ == "__main__":
    sys.exit(story(forgotten_and_back, two_hosts_forget_each_other, another_machine_at_its_address))
