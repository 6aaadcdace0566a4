#!/usr/bin/python3
"""Images, volumes, shipped files and stacks that earlier versions stored (test/compat/make_containers.py) still start."""
import functools
import glob
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import images  # noqa: E402
from cluster import ROOT, Cluster, expect, finish, story  # noqa: E402


def check_releases_and_mounts(peer, site):
    """Without its index, the sync would replace the settings."""
    expect("the releases", sorted((r["release"], r["state"]) for r in peer.ask("releases", "sample")), [("1", "replaced"), ("2", "live")])
    (site / "code").write_text("synced")
    (index,) = pathlib.Path(peer.data).glob("data/_volumes/*/index")
    subprocess.run(["tar", "-C", site, "-cf", f"{site}.tar", "."], check=True)
    subprocess.run([os.path.join(peer.cluster.build, "kith-run"), "sync", f"{site}.tar", index.parent], check=True)
    peer.kith("release", "rollback", "-p", "sample", "1", timeout=90)
    found = peer.kith("exec", "sample-app", "--", "/busybox", "sh", "-c", "echo $RELEASE; /busybox grep -h . /conf /site/*")
    expect("after a sync and a rollback", found.split(), ["1", "written", "synced", "written"])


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
        if (site := pathlib.Path(cluster.folder, "site")).exists():  # in samples after version 0.3.0
            check_releases_and_mounts(peer, site)


def main():
    images.need()
    samples = sorted(glob.glob(os.path.join(ROOT, "test/compat/containers/*.tar.xz")))
    expect("there are samples", bool(samples), True)
    return story(*[functools.partial(a_sample_starts, path) for path in samples])


if __name__ == "__main__":
    finish(main)
