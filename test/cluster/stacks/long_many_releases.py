#!/usr/bin/python3
"""300 releases, each with its own tag and a new layer of 5 MiB, on a host whose disk has room for about 25 of them."""
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from building import Workstation  # noqa: E402
from cluster import Cluster, Peer, expect, finish, on, story  # noqa: E402
from test_push import compose, has, layout, noise, running, runs  # noqa: E402

RELEASES = 300
PROTECTED = 5


class SmallPeer(Peer):
    """Its image store is a tmpfs that only it sees."""

    def command(self, *flags):
        script = 'mkdir -p "$0" && mount -t tmpfs -o size=320m,mode=0711 none "$0" && exec "$@"'
        return ["unshare", "--mount", "sh", "-c", script, self.data + "/images", *super().command(*flags)]


def payload(release):
    return noise(5 << 20, release)


def push(cluster, release):
    w = cluster.workstation
    w.kith("push", layout(w, "app", payload(release), cluster.base_layer), "--as", "app:c%d" % release, "-p", "shop")
    shutil.rmtree(w.path / "layout")


def no_release_is_refused(cluster):
    """Old images and their tags make room without a command."""
    for release in range(RELEASES):
        push(cluster, release)
        compose(cluster.workstation, image="app:c%d" % release)
        cluster.workstation.kith("deploy")
        listed = cluster.peers[0].ask("rollout", "shop-web")["versions"]
        cluster.versions += [v["id"] for v in listed if v["id"] not in cluster.versions]
    expect("versions", len(cluster.versions), RELEASES)


def the_last_five_survive_a_prune(cluster):
    """A prune leaves five images, and a rollback to each of them works."""
    cluster.workstation.kith("images", "prune")
    expect("images", len(cluster.peers[0].ask("images")), PROTECTED)
    for release in range(RELEASES - PROTECTED, RELEASES):
        cluster.workstation.kith("release", "rollback", str(release + 1))
        runs(cluster, "shop-web", payload(release))


def a_rollback_needs_its_image(cluster):
    """The refusal restarts nothing, and its remedy works."""
    before = [i["pid"] for i in running(cluster, "shop-web")]
    has(cluster.workstation.kith("rollback", "shop-web", cluster.versions[0], status=1), "app:c0@", "`kith images push`")
    has(cluster.workstation.kith("release", "rollback", "251", status=1), "app:c250@", "`kith images push`")
    expect("the process", [i["pid"] for i in running(cluster, "shop-web")], before)
    push(cluster, 0)
    cluster.workstation.kith("rollback", "shop-web", cluster.versions[0], "--wait")
    runs(cluster, "shop-web", payload(0))


def main():
    images.need()
    with Cluster(1) as cluster:
        cluster.peers = [SmallPeer(cluster, 1)]
        cluster.start().wait_alive(60)
        cluster.workstation, cluster.base_layer, cluster.versions = Workstation(cluster, "shop"), images.layer({}), []
        return story(*on(cluster, no_release_is_refused, the_last_five_survive_a_prune, a_rollback_needs_its_image))


finish(main)
