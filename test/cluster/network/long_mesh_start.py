#!/usr/bin/python3
"""The first start of the mesh on a host, and reloads after an upgrade or on a slow host."""
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, expect_not_in, finish, story, wait  # noqa: E402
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


def a_new_library_is_loaded_however_slowly():
    """A replaced library causes a reload. If that is slow, kithd says so, and neither repeats it nor calls it a failure."""
    original = re.search(r"/\S+/libssl\S+", subprocess.check_output(["ldd", debian_haproxy()], text=True))[0]
    with IngressLab() as lab:
        peer, wrapper = lab.peers[0], pathlib.Path(lab.folder, "upgraded/haproxy")
        wrapper.parent.mkdir()
        wrapper.write_text('#!/bin/sh\necho $$ >$0.pid\nLD_LIBRARY_PATH=%s exec %s "$@"\n' % (wrapper.parent, debian_haproxy()))
        wrapper.chmod(0o755)
        library, log = shutil.copy(original, wrapper.parent), pathlib.Path(peer.log)
        peer.prefix = ["env", "PATH=%s:%s" % (wrapper.parent, os.environ["PATH"])]
        lab.start().wait_alive(60)
        peer.kith("ingress", "set", "--hosts", "h1")
        lab.apply(lab.plain_service("shop", "v1"))
        wait("the site", lambda: lab.fetch(peer.addr, "shop") == "v1", 120)
        master = int(wrapper.with_suffix(".pid").read_text())
        os.kill(master, signal.SIGSTOP)
        try:
            os.rename(shutil.copy(original, library + ".new"), library)
            wait("the delay in the log", lambda: "slow to reload" in log.read_text(), 120)
            expect("the site meanwhile", lab.fetch(peer.addr, "shop"), "v1")
            wait("the delay in `kith why`", lambda: "slow to reload" in peer.kith("why", "shop"), 60)
        finally:
            os.kill(master, signal.SIGCONT)
        wait("the new library", lambda: library + "\n" in pathlib.Path("/proc/%d/maps" % master).read_text(), 120)
        wait("the end of the problem", lambda: "slow to reload" not in peer.kith("why", "shop"), 120)
        expect_not_in("the log", "HAProxy did not", log.read_text())
        expect("the site", lab.fetch(peer.addr, "shop"), "v1")


finish(lambda: story(a_slow_start_is_awaited, a_new_library_is_loaded_however_slowly, the_first_request_of_a_host_succeeds))
