#!/usr/bin/python3
"""Logs and telemetry while one host runs release 0.2.0, whose build is in $KITH_BUILD_0_2_0. `scripts/soak upgrade` provides it."""
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Peer, Skipped, expect, finish, on, story, wait  # noqa: E402

SERVICE = 'service: app\ncount: every\nmin_up: 100ms\nrun: {exec: [sh, -c, "echo hello; exec sleep 1000"]}\n'


class OldPeer(Peer):
    def command(self, *flags):
        return [os.path.join(os.environ["KITH_BUILD_0_2_0"], "kithd"), *super().command(*flags)[1:]]


def apply(peer, text):
    path = pathlib.Path(peer.cluster.folder, "app.yaml")
    path.write_text(text)
    return peer.kith("apply", str(path), "--wait", check=False)


def says(done, status, text):
    expect("`%s` in: %s" % (text, done.stderr), (done.returncode, text in done.stderr), (status, True))


def either_host_shows_all_output_and_names_what_it_cannot_do(cluster):
    expect("the apply", apply(cluster.peers[1], SERVICE).returncode, 0)
    for peer in cluster.peers:
        wait("both lines", lambda peer=peer: peer.kith("logs", "app", "--since", "1h").count("hello") == 2, 30)
        says(peer.kith("logs", "app", "--grep", "hello", check=False), 1, "h1 runs a release that cannot filter")
        says(apply(peer, SERVICE + "logs: {ship: false}\n"), 1, "upgrade them first")
    says(cluster.peers[0].kith("telemetry", check=False), 1, "It runs Kith 0.2")


def after_the_upgrade_the_old_output_is_searched(cluster):
    old = cluster.peers[0]
    old.process.terminate()
    old.wait_end(30)
    cluster.peers[0] = Peer(cluster, 1).start()
    cluster.wait_alive(60)
    wait("both lines", lambda: cluster.peers[1].kith("logs", "app", "--grep", "hello").count("hello") == 2, 30)
    says(cluster.peers[1].kith("logs", "app", "--stream", "stderr", check=False), 0, "--stream shows both")


def main():
    if not os.environ.get("KITH_BUILD_0_2_0"):
        raise Skipped("$KITH_BUILD_0_2_0 is not set")
    with Cluster(2) as cluster:
        cluster.peers[0] = OldPeer(cluster, 1)
        cluster.start().wait_alive(60)
        return story(*on(cluster, either_host_shows_all_output_and_names_what_it_cannot_do, after_the_upgrade_the_old_output_is_searched))


if __name__ == "__main__":
    finish(main)
