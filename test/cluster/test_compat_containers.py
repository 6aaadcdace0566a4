#!/usr/bin/python3
"""Images, volumes, shipped files and stacks that earlier versions stored (test/compat/make_containers.py) still start."""
import functools
import glob
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import images  # noqa: E402
from cluster import ROOT, Cluster, expect, finish, story  # noqa: E402


def a_sample_starts(path):
    """The stack starts without its registry, and has its layers, volume, file and variable."""
    with Cluster(1, net="127.2.91", secure=False) as cluster:
        subprocess.run(["tar", "-C", cluster.folder, "--xattrs", "--xattrs-include=*", "--numeric-owner", "-xf", path], check=True)
        peer = cluster.peers[0].start()
        cluster.wait_alive(30)
        peer.kith("start", "sample-app", "--wait", timeout=90)
        found = peer.kith("exec", "sample-app", "--", "/busybox", "sh", "-c",
                          "for f in /lower /upper /rows/a /shipped; do /busybox cat $f; echo; done; echo $PASSWORD /delete*")
        expect("what it sees", found.split(), ["lower", "upper", "written", "shipped", "sealed", "/delete*"])


def main():
    images.need()
    samples = sorted(glob.glob(os.path.join(ROOT, "test/compat/containers/*.tar.xz")))
    expect("there are samples", bool(samples), True)
    return story(*[functools.partial(a_sample_starts, path) for path in samples])


if __name__ == "__main__":
    finish(main)
