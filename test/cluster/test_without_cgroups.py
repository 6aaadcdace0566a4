#!/usr/bin/python3
"""A host without cgroup2 cannot confine a limited token's process. It must not stop a healthy one to find that out."""
import os
import sys
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from cluster import expect, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402

PROCESS = "service: a-db\nrun: {exec: [/bin/sleep, '1000']}\ndata: state\nmin_up: 100ms\nenv: {VERSION: '%d'}\n"


def an_update_stops_nothing(cluster):
    """The first private network of the cluster comes after the process."""
    peer = cluster.peers[0]
    path = os.path.join(cluster.folder, "role.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write('role: a\nrules: [{may: run, on: "service:a-*"}]\n')
    peer.kith("role", "apply", path)
    limited = mock.patch.dict(os.environ, {"KITH_TOKEN": peer.ask("token", "create", "a", "--role", "a")["token"]})
    with limited:
        cluster.apply(PROCESS % 1)
    cluster.wait_healthy(60)
    pid = cluster.instances("a-db")[0]["pid"]
    cluster.apply('service: b\nrun: {image: "%s"}\nnetwork: {mode: private}' % cluster.probe_image())
    wait("an attempt to start it", lambda: any(i["reason"] for i in peer.ask("instances", "b")), 60)
    with limited:
        cluster.apply(PROCESS % 2)
    wait("the reason", lambda: "mount cgroup2" in peer.kith("why", "a-db"), 60)
    expect("its process", [(i["state"], i["pid"]) for i in peer.ask("instances", "a-db")], [("running", pid)])


def main():
    with NetworkedCluster(1) as cluster:
        script = 'for m in $(findmnt -nt cgroup2 -o TARGET); do umount -l "$m"; done; exec "$@"'
        cluster.peers[0].prefix = ["unshare", "--mount", "sh", "-c", script, "sh"]
        cluster.start().wait_alive(60)
        return story(*on(cluster, an_update_stops_nothing))


finish(main)
