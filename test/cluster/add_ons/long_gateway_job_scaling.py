#!/usr/bin/python3
"""Workers follow their queue. The times are printed: each should be below 30 s.

`kith scale` and a lower `max` shrink the service. With KITH_WHOLE=1 the autoscaler does too, which takes a quarter of an hour.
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


def the_autoscaler_shrinks_to_zero(lab: GatewayLab) -> None:
    """One job at a time needs fewer workers, and none needs no worker. The next job starts one."""
    client, ids = lab.client("shop-web"), []
    deadline = time.monotonic() + 600
    while len(lab.instances("shop-worker")) > 2 and time.monotonic() < deadline:
        ids.append(submit(client, "/queue/mail", {"n": len(ids), "sleep": 5}))
        expect("the result", await_result(client, ids[-1], 120).status, 200)
    expect("the workers under a light load", len(lab.instances("shop-worker")), 2)
    print("%d jobs while it shrank, %d duplicates" % (len(ids), len(lab.take_seen("shop-web")) - len(ids)))
    scaled, fixed = lab.peers[0].ask("scale", "backtest", "shop-worker", "--since", "1h")
    expect("the backtest", (scaled["most"], fixed["most"], fixed["short_minutes"] > 0), (4, 2, True))
    wait("no worker", lambda: not lab.instances("shop-worker"), 900, 5)
    [id_] = enqueue(lab, 1, 0, 1, "a job after the idle timeout")
    expect("its result", await_result(client, id_).status, 200)


def main() -> int:
    with GatewayLab() as lab:
        return story(*on(lab, capacity_follows_the_queue, *[the_autoscaler_shrinks_to_zero] * bool(os.environ.get("KITH_WHOLE"))))


if __name__ == "__main__":
    finish(main)
