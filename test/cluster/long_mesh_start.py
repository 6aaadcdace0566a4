#!/usr/bin/python3
"""The mesh on a host where HAProxy takes half a minute to start."""
import os
import pathlib
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Skipped, expect, finish, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402


def a_slow_start_is_awaited():
    """kithd reports the delay, and does not kill an HAProxy that is still starting."""
    haproxy = shutil.which("haproxy")
    if not haproxy:
        raise Skipped("no haproxy here")
    with NetworkedCluster(1) as cluster:
        peer, slow, starts = cluster.peers[0], pathlib.Path(cluster.folder, "haproxy"), pathlib.Path(cluster.folder, "starts")
        slow.write_text('#!/bin/sh\necho >>%s\nsleep 30\nexec %s "$@"\n' % (starts, haproxy))
        slow.chmod(0o755)
        peer.prefix = ["env", "PATH=%s:%s" % (cluster.folder, os.environ["PATH"])]
        cluster.start().wait_alive(60)
        base = 'run: {image: "%s"}\nnetwork: private\n' % cluster.probe_image()
        cluster.apply('service: api\n%sports: {http: 80}\nmesh: http\n---\n'
                      'service: caller\n%swants: [api]\nenv: {API: "${mesh.api}"}\n' % (base, base))
        cluster.wait_healthy(120)
        caller = cluster.container(cluster.instances("caller")[0])
        address, port = cluster.execute("caller", "sh", "-c", "echo $API").strip().split(":")
        wait("an answer through the mesh", lambda: cluster.get(caller, address, int(port), "/ok") == "ok", 120)
        expect("starts", starts.read_text().count("\n"), 1)
        expect("the delay is in the log", "HAProxy is slow to start" in pathlib.Path(peer.log).read_text(), True)


finish(lambda: story(a_slow_start_is_awaited))
