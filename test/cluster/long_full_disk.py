#!/usr/bin/python3
"""A disk that stays full for minutes, so that more batches fail than a stalled disk may have outstanding."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, expect_in, story, wait  # noqa: E402
from test_full_disk import apply, fill, names, small_disk  # noqa: E402
from test_still_disk import counter  # noqa: E402

FAILED_BATCHES = 256  # STORE_WATCH_BACKLOG_MAX


def writes_resume_after_minutes():
    """The daemon stores changes again without a restart, however long its disk was full."""
    with Cluster(1) as cluster:
        peer = cluster.peers[0]
        with small_disk(cluster, peer.data):
            peer.start()
            cluster.wait_alive(60)
            filler = fill(peer.data)
            wait("a refusal", lambda: "accepts no writes" in apply(cluster, peer, "during", "--timeout", "1s").stderr, 60)
            wait("many failed batches", lambda: counter(peer, "store_unstored") > FAILED_BATCHES, 600, 1)
            os.remove(filler)
            wait("a change is accepted", lambda: apply(cluster, peer, "after", "--timeout", "1s").returncode == 0, 60)
            peer.kill()
            peer.start()
            cluster.wait_alive(60)
            expect_in("the services after a restart", "after", names(peer))


if __name__ == "__main__":
    sys.exit(story(writes_resume_after_minutes))
