#!/usr/bin/python3
"""Workers follow their queue. The times are printed: each should be below 30 s.

The autoscaler waits for minutes before it shrinks a service, which its unit test covers. Here `kith scale` and a lower
`max` shrink it.
"""
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, finish, on, story, wait  # noqa: E402
from gateway_lab import GatewayLab  # noqa: E402
from job_lab import await_result, in_parallel, recording_worker, submit  # noqa: E402

MAX = 8
QUEUES = {"mail": {"path": "/mail", "tries": 1, "deadline": "5m", "concurrency": 2}}


def count_ready(lab: GatewayLab) -> int:
    return int(next(s["healthy"] for s in lab.peers[0].ask("services") if s["name"] == "shop-worker"))


def enqueue(lab: GatewayLab, jobs: int, seconds: float, workers: int, what: str) -> list[str]:
    """Waits until that many workers are ready."""
    client, began = lab.client("shop-web"), time.monotonic()
    ids = in_parallel(lambda n: submit(client, "/queue/mail", {"n": n, "sleep": seconds}), range(jobs))
    wait("%d workers" % workers, lambda: count_ready(lab) >= workers, 120)
    print("%s: %d workers after %.1f s" % (what, workers, time.monotonic() - began), flush=True)
    return ids


def capacity_follows_the_queue(lab: GatewayLab) -> None:
    """A burst starts workers from zero, a tenfold step adds more, and shrinking loses no job."""
    lab.begin()
    scale = {"min": 0, "max": MAX, "by": "queue"}
    lab.deploy("shop", {"web": lab.service(on=1), "worker": recording_worker(lab, "", queues=QUEUES, scale=scale)})
    peer, client = lab.peers[0], lab.client("shop-web")
    peer.kith("scale", "shop-worker", "0")
    wait("no worker", lambda: not lab.instances("shop-worker"), 60)
    ids = enqueue(lab, 2, 10, 2, "a burst at zero")
    expect("the workers for one busy instance", len(lab.instances("shop-worker")), 2)
    ids += enqueue(lab, 20, 10, MAX, "a tenfold step")
    wait("the explanation", lambda: any("jobs for" in p.kith("why", "shop-worker") for p in lab.peers), 30)
    ids += enqueue(lab, 10, 5, MAX, "more jobs")
    before = {i["pid"] for i in lab.instances("shop-worker")}
    lab.deploy("shop", {"web": lab.service(on=1), "worker": recording_worker(lab, "", queues=QUEUES, scale={**scale, "max": 4})})
    wait("fewer workers", lambda: len(before & {i["pid"] for i in lab.instances("shop-worker")}) <= 4, 60)
    expect("the results", {await_result(client, id_, 120).status for id_ in ids}, {200})
    print("%d jobs, %d duplicates" % (len(ids), len(lab.take_seen("shop-web")) - len(ids)))


def main() -> int:
    with GatewayLab() as lab:
        return story(*on(lab, capacity_follows_the_queue))


if __name__ == "__main__":
    finish(main)
