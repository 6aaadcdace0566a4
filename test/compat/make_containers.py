#!/usr/bin/python3
"""test/compat/make_containers.py BUILD NAME: stores a sample of a host with a stack, as containers/NAME.tar.xz.

It has an image in layers, a named volume, a sealed variable, two releases, shipped files of which one is modified, and a
volume with a sync index. The image has no program: the container mounts this machine's BusyBox.
test/cluster/test_compat_containers.py starts every sample, without the registry.
"""
import os
import pathlib
import signal
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../scripts/lib"))
sys.path.insert(0, os.path.join(HERE, "../support/labs"))
import images  # noqa: E402
from cluster import Cluster, wait  # noqa: E402

NET = "127.2.91"
PROJECT = """name: sample
services:
  app:
    image: %s/sample:1
    command: [/busybox, sleep, "1000"]
    network_mode: host
    stop_signal: SIGKILL
    environment: {PASSWORD: sealed, RELEASE: "%d"}
    volumes: ["/bin/busybox:/busybox:ro", "rows:/rows", "./shipped:/shipped:ro", "./conf:/conf", "./site:/site"]
volumes: {rows: {}}
"""


def main():
    build, name = sys.argv[1:]
    with Cluster(1, build=os.path.abspath(build), net=NET) as cluster:
        layout, registry = os.path.join(cluster.folder, "layout"), images.Registry(cluster.folder, NET + ".1:5000")
        images.write_image(layout, "1", [images.layer({"lower": "lower", "deleted": ""}, links=False),
                                         images.layer({"upper": "upper", ".wh.deleted": ""}, links=False)], {})
        registry.push(layout, "1", "sample:1")
        project = pathlib.Path(cluster.folder)
        (project / "site").mkdir()
        for local in ("shipped", "conf", "site/code", "site/settings"):
            (project / local).write_text("shipped")
        peer = cluster.peers[0].start()
        cluster.wait_alive(30)
        for release in (1, 2):
            (project / "compose.yaml").write_text(PROJECT % (registry.addr, release))
            peer.kith("deploy", "-f", str(project / "compose.yaml"), timeout=120)
        peer.kith("exec", "sample-app", "--", "/busybox", "sh", "-c", "echo -n written | /busybox tee /rows/a /conf /site/settings")
        wait("the replica is pinned", lambda: peer.ask("data"), 30)
        peer.kith("stop", "sample-app", "--wait")
        peer.signal(signal.SIGTERM)
        peer.wait_end(30)
        path = os.path.join(HERE, "containers", name + ".tar.xz")
        left_out = ["--exclude=" + part for part in ("run", "boxes", "*.sock", "lookup", "seccomp-*")]
        subprocess.run(["tar", "-C", cluster.folder, "--xattrs", "-cJf", path, *left_out, peer.name, "operator", "site"], check=True)
        print("wrote %s" % path)


if __name__ == "__main__":
    main()
