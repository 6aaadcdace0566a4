#!/usr/bin/python3
"""The keys of the message bus and of a bridge are replaced, and both keep working."""
import os
import pathlib
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Cluster, Failed, expect, finish, on, story, wait  # noqa: E402
from drivers.nats import Nats, Refused, with_program  # noqa: E402

USER = "service: user\nrun: {exec: [sleep, '1000']}\nmessages: {publish: [orders]}\nfiles: {key: '${messages.key}'}\n"


def write(cluster, text):
    file = pathlib.Path(cluster.folder, "input.yaml")
    file.write_text(text)
    return str(file)


def fetch_access(cluster):
    """The server, the administrators' key and the CA."""
    directory = pathlib.Path(tempfile.mkdtemp(dir=cluster.folder))
    server = cluster.peers[0].kith("messages", str(directory), "--force").split("--server ")[1].split()[0]
    return server, (directory / "messages.nk").read_text().strip(), (directory / "messages-ca.pem").read_text()


def is_refused(cluster, key):
    server, _, authority = fetch_access(cluster)
    try:
        with Nats(server, key, authority):
            return False
    except Refused as e:
        return "Authorization" in str(e)
    except OSError as e:
        raise Failed(str(e)) from e


def pids(cluster):
    return {i["pid"] for name in ("user", "kith-nats") for i in cluster.peers[0].ask("instances", name) if i["state"] == "running"}


def expect_bus_works(cluster):
    wait("a message", lambda: cluster.peers[0].kith("send", "orders", "tea") == "", 120)


def expect_bridge_works(cluster, name):
    """Exports a new service, since the reported state of the bridge may be stale."""
    cluster.peers[0].kith("apply", write(cluster, "service: %s\nrun: {exec: [sleep, '1000']}\n" % name))
    wait("the import of " + name, lambda: name in cluster.other.kith("bridge", "eu", "-o", "json"), 120)


def create_bridge(cluster):
    token = write(cluster, wait("a token", lambda: cluster.peers[0].kith("bridge", "new", "us", "--export", "api-*"), 60))
    wait("the join", lambda: cluster.other.kith("bridge", "join", token), 60)


def revocation(cluster):
    """A revocation replaces the administrators' key, and restarts nothing."""
    peer, key, before = cluster.peers[0], fetch_access(cluster)[1], pids(cluster)
    wait("the key to work", lambda: not is_refused(cluster, key), 60)
    wait("the operator's admission", lambda: cluster.kith("whoami", addr=peer.addr), 60)
    peer.kith("key", "revoke", peer.ask("key", "ls")[0]["id"])
    wait("the key to be refused", lambda: is_refused(cluster, key), 60)
    expect_bus_works(cluster)
    expect("the processes", pids(cluster), before)


def rotation(cluster):
    """`kith cluster rotate --all` restarts the bus and its users with new keys. Stored messages and the bridge remain."""
    peer, (_, key, authority), before = cluster.peers[0], fetch_access(cluster), pids(cluster)
    peer.kith("cluster", "rotate", "--all", "--timeout", "25s")
    wait("new processes", lambda: len(pids(cluster) - before) == 2, 120)
    wait("the key to be refused", lambda: is_refused(cluster, key), 120)
    expect("a new CA", fetch_access(cluster)[2] != authority, True)
    expect("a stored message", wait("it", lambda: peer.kith("receive", "shop", "--count", "1"), 60), "tea\n")
    expect_bridge_works(cluster, "api-rotated")


def keys_are_carried_over(cluster):
    """A plain rotation, a recovery and a restart of the daemon restart nothing. The bridge can then be created again."""
    peer, before = cluster.peers[0], pids(cluster)
    peer.kith("cluster", "rotate", "--timeout", "25s")
    peer.kith("cluster", "recover", "--force", "--timeout", "25s")
    peer.kill()
    peer.start("--datacenter", "eu", "--messages")
    expect_bus_works(cluster)
    expect_bridge_works(cluster, "api-recovered")
    expect("the processes", pids(cluster), before)
    peer.kith("bridge", "rm", "us")
    wait("the other side's removal", lambda: not cluster.other.ask("bridges"), 60)
    peer.kith("cluster", "rotate", "--all", "--timeout", "25s")
    create_bridge(cluster)
    expect_bridge_works(cluster, "api-again")


def main():
    with Cluster(1) as cluster, Cluster(1) as other:
        peer = cluster.start("--datacenter", "eu", "--messages").peers[0]
        cluster.other = other.start("--datacenter", "us").peers[0]
        bus = wait("the bus", lambda: peer.kith("service", "kith-nats", "--file"), 90)
        peer.kith("apply", write(cluster, with_program(bus, cluster.folder)), "--wait", "--timeout", "90s", timeout=120)
        peer.kith("apply", write(cluster, USER), "--wait", "--timeout", "90s", timeout=120)
        wait("a stream", lambda: peer.kith("stream", "new", "shop", "orders"), 60)
        create_bridge(cluster)
        expect_bridge_works(cluster, "api-first")
        return story(*on(cluster, revocation, rotation, keys_are_carried_over))


if __name__ == "__main__":
    finish(main)
