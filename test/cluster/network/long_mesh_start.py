#!/usr/bin/python3
"""The first start of the mesh on a host."""
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, story, wait  # noqa: E402
from ingress_lab import IngressLab, Repeated  # noqa: E402
from networked import NetworkedCluster  # noqa: E402
from proxied import debian_haproxy  # noqa: E402


def a_slow_start_is_awaited():
    """kithd reports the delay, and does not kill an HAProxy that is still starting."""
    haproxy = debian_haproxy()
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
        expect_in("the delay is in the log", "HAProxy is slow to start", pathlib.Path(peer.log).read_text())


def first_answers(lab, peer):
    """Makes the host an ingress, and returns what it answers from its first connection on."""
    with Repeated(lambda: lab.fetch(peer.addr, "shop"), 0.01) as requests:
        lab.peers[0].kith("ingress", "set", "--hosts", "h1," + peer.name)
        wait("answers of " + peer.name, lambda: requests.results.count("v1") >= 100, 120)
    return {result for result in requests.results if "ConnectionRefusedError" not in result}


def the_first_request_of_a_host_succeeds():
    """A host does not call other hosts before they accept its certificate."""
    with IngressLab() as lab:
        lab.start().wait_alive(60)
        lab.peers[0].kith("ingress", "set", "--hosts", "h1", "--ack", "all")
        lab.apply(lab.plain_service("shop", "v1") + "place: {require: {node.hostname: h1}}\n")
        wait("the site", lambda: lab.fetch(lab.peers[0].addr, "shop") == "v1", 120)
        for peer in lab.peers[1:]:
            expect("the answers of " + peer.name, first_answers(lab, peer), {"v1"})
            expect_in("TLS between hosts", ":5481 ssl ", pathlib.Path(peer.data, "mesh", "haproxy.cfg").read_text())


finish(lambda: story(a_slow_start_is_awaited, the_first_request_of_a_host_succeeds))
