#!/usr/bin/python3
"""`kith cluster rotate` on real daemons: what runs goes on, and hosts and people get to the new keys."""
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402

NET = loopback_net()
SERVICE = "service: sleeper\ncount: every\nrun: {exec: [sleep, '1000']}\n"


def path(cluster, name):
    return os.path.join(cluster.folder, name)


def pids(peer):
    return {i["node_name"]: i["pid"] for i in peer.ask("instances", "sleeper") if i["state"] == "running"}


def says(cluster, *words):
    """Of `kith` elsewhere than on the first host."""
    done = cluster.kith(*words, addr=cluster.peers[0].addr, check=False)
    return done.stdout + done.stderr


def while_a_host_is_away(cluster):
    """The keys are rotated from afar while a daemon is away; it gets them when it is back, and no process has ended."""
    first, second, away, _ = cluster.peers
    with open(path(cluster, "service.yaml"), "w", encoding="utf-8") as f:
        f.write(SERVICE)
    first.kith("apply", f.name)
    before = wait("an instance on each host", lambda: len(found := pids(first)) == 3 and found, 60)
    away.kill()
    expect_in("what is said", "the cluster has new keys", says(cluster, "cluster", "rotate", "--timeout", "25s"))
    wait("two hosts to have them", lambda: second.ask("cluster", "keys")["behind"] == [away.name], 60)
    away.start()
    wait("the third, too", lambda: second.ask("cluster", "keys")["behind"] == [], 90)
    cluster.wait_alive(90)
    wait("the same processes", lambda: pids(away) == before, 60)
    wait("the operator's own key to work", lambda: away.name in says(cluster, "members"), 60)


def people(cluster):
    """Another person's key works again after `kith auth key renew`; a copy of the folder from before rotates nothing."""
    own = ("--dir", path(cluster, "person"))
    wait("the refusal", lambda: "kith auth key renew" in says(cluster, "members", *own), 60)
    expect_in("another file", "is not the file", says(cluster, "key", "renew", path(cluster, "person.token"), *own))
    cluster.kith("key", "renew", os.path.join(cluster.operator, "rotations"), *own)
    wait("the renewed key to work", lambda: "h2" in says(cluster, "members", *own), 60)
    done = cluster.peers[0].kith("cluster", "rotate", "--dir", path(cluster, "copy"), check=False)
    expect("the copy", (done.returncode, "another copy" in done.stderr), (1, True))


def access_tokens(cluster):
    """An access token of after the rotation leads to any peer."""
    os.environ["KITH_TOKEN"] = cluster.peers[1].kith("token", "create", "reader", "--role", "viewer").strip()
    try:
        wait("the token to work", lambda: "h2" in says(cluster, "members", "--dir", path(cluster, "none")), 60)
    finally:
        del os.environ["KITH_TOKEN"]


def a_new_host(cluster):
    """A host joins with a token of after the rotation."""
    cluster.peers[3].start()
    cluster.wait_alive(90)


def main():
    with Cluster(4, net=NET) as cluster:
        for peer in cluster.peers[:3]:
            peer.start()
        cluster.wait_alive(60)
        shutil.copytree(cluster.operator, path(cluster, "copy"))
        cluster.kith("token", "new", "--kind", "operator", "--out", path(cluster, "person.token"))
        cluster.kith("key", "new", path(cluster, "person.token"), "--dir", path(cluster, "person"))
        wait("the person to be let in", lambda: "h2" in says(cluster, "members", "--dir", path(cluster, "person")), 60)
        return story(*on(cluster, while_a_host_is_away, people, access_tokens, a_new_host))


if __name__ == "__main__":
    finish(main)
