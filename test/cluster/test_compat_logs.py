#!/usr/bin/python3
"""The output that earlier versions stored (test/compat/make_logs.py) can be read and searched, and is continued."""
import functools
import glob
import os
import subprocess
import sys

COMPAT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../compat")
sys.path[:0] = [COMPAT, os.path.join(COMPAT, "../../scripts/lib")]
from cluster import Cluster, expect, story, wait  # noqa: E402
from make_logs import LINES, NET  # noqa: E402


def the_output_opens(sample):
    with Cluster(1, net=NET, secure=False) as cluster:
        # With today's file times, since the output of an instance that has exited expires.
        subprocess.run(["tar", "-C", cluster.folder, "--touch", "-xJf", sample], check=True)
        peer = cluster.peers[0].start()
        wait("the next start", lambda: peer.kith("logs", "talker").endswith("again\n"), 60)
        found = [line.split()[-1] for line in peer.kith("logs", "talker", "--all").splitlines() if not line.endswith("end")]
        expect("all lines of " + sample, found == ["%099d" % n for n in range(1, LINES + 1)] + ["again"], True)
        expect("standard error", peer.kith("logs", "talker", "--stream", "stderr", "--grep", "end").split()[-1], "end")
        expect("a search", peer.kith("logs", "talker", "--grep", "0{90}12345$").split()[-1], "%099d" % 12345)


if __name__ == "__main__":
    samples = sorted(glob.glob(os.path.join(COMPAT, "logs", "*.tar.xz")))
    sys.exit(story(*[functools.partial(the_output_opens, sample) for sample in samples]))
