#!/usr/bin/python3
"""test/compat/make_logs.py BUILD NAME: stores a sample of a host with the output of an instance, as logs/NAME.tar.xz.

The service prints LINES numbers, and `again` at later starts. test/cluster/test_compat_logs.py reads every sample.
"""
import os
import pathlib
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../scripts/lib"))
from cluster import Cluster, wait  # noqa: E402

NET = "127.2.140"
LINES = 25000
SERVICE = """
service: talker
run: {exec: [sh, -c, "if test -e said; then echo again; else touch said; seq -f %%099.0f %d; echo end >&2; fi; exec sleep 1000"]}
data: state
""" % LINES


def main():
    build, name = sys.argv[1:]
    with Cluster(1, build=os.path.abspath(build), net=NET) as cluster:
        peer = cluster.peers[0].start()
        cluster.wait_alive(30)
        pathlib.Path(cluster.folder, "talker.yaml").write_text(SERVICE)
        peer.kith("apply", os.path.join(cluster.folder, "talker.yaml"), "--wait")
        wait("its output", lambda: "%099d" % LINES in peer.kith("logs", "talker"), 30)
        peer.kill_host()
        path = os.path.join(HERE, "logs", name + ".tar.xz")
        subprocess.run(["tar", "-C", cluster.folder, "-cSJf", path, "--exclude=*.sock", "--exclude=lookup", peer.name, "operator"],
                       check=True)
        print("wrote %s" % path)


if __name__ == "__main__":
    main()
