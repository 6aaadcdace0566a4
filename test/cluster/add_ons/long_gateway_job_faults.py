#!/usr/bin/python3
"""10,000 jobs through a deploy, a rollback and a host's death, beside a staging copy, with three servers of the bus."""
import collections
import json
import os
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, finish, on, story, wait  # noqa: E402
from gateway_lab import Client, GatewayLab  # noqa: E402
from job_lab import await_result, in_parallel, recording_worker, submit  # noqa: E402

JOBS = int(os.environ.get("KITH_JOBS", "10000"))
QUEUES = {"mail": {"path": "/mail", "tries": 1, "deadline": "10m"}}  # An interruption that used up a try would make a dead letter.


def deploy(lab: GatewayLab, stack: str, label: str, replicas: int) -> None:
    lab.deploy(stack, {"web": lab.service(on=1), "worker": recording_worker(lab, label, replicas, queues=QUEUES)})


def kill_third_host(lab: GatewayLab) -> None:
    gateway = next(i["pid"] for i in lab.instances("kith-gateway") if i["node_name"] == lab.peers[2].name)
    lab.hosts.silence(3)
    lab.peers[2].kill_host()
    wait("that its gateway ends with its kith-run", lambda: not os.path.exists("/proc/%d/exe" % gateway), 30)


def enqueue(client: Client, stack: str, numbers: range) -> list[str]:
    """Every hundredth job is slow, so that each fault interrupts some. Refused requests are repeated with their key."""
    def enqueue_one(n: int) -> Any:
        job = {"stack": stack, "n": n, "sleep": 0 if n % 100 else 3}
        return wait("job %d" % n, lambda: submit(client, "/queue/mail", job, {"Idempotency-Key": str(n)}), 90)
    return in_parallel(enqueue_one, numbers)


def check_jobs(lab: GatewayLab, stack: str, ids: list[str], labels: set[str]) -> None:
    client = lab.client(stack + "-web")
    responses = in_parallel(lambda id_: await_result(client, id_, 120), ids)
    expect("the failed jobs", [(n, r.body) for n, r in enumerate(responses) if r.status != 200][:20], [])
    results = [r.json for r in responses]
    expect("whose results they are", [(r["stack"], r["n"]) for r in results] == [(stack, n) for n in range(len(ids))], True)
    runs = [json.loads(r["body"]) for r in lab.take_seen(stack + "-web")]
    expect("the stacks of the jobs that its workers ran", {r["stack"] for r in runs}, {stack})
    expect("who ran them", {r["label"] for r in runs + results} - labels, set())
    expect("the jobs that ran", len({r["n"] for r in runs}), len(ids))
    print("%s: %d jobs, %d duplicates, by %r" % (stack, len(ids), len(runs) - len(ids), collections.Counter(r["label"] for r in runs)))


def no_job_is_lost(lab: GatewayLab) -> None:
    """No job is lost, none crosses stacks, and every result can be fetched."""
    lab.begin(servers=3)
    deploy(lab, "shop", "first", 3)
    deploy(lab, "staging", "staging", 1)
    shop, staging = lab.client("shop-web"), lab.client("staging-web")
    faults = [lambda: deploy(lab, "shop", "second", 3), lambda: lab.peers[0].kith("release", "rollback", "-p", "shop", timeout=300),
              lambda: kill_third_host(lab)]
    ids: dict[str, list[str]] = {"shop": [], "staging": []}
    for k, fault in enumerate(faults):
        first, last = JOBS * k // len(faults), JOBS * (k + 1) // len(faults)
        middle = (first + last) // 2
        ids["staging"] += enqueue(staging, "staging", range(50 * k, 50 * (k + 1)))
        ids["shop"] += enqueue(shop, "shop", range(first, middle))
        ids["shop"] += in_parallel(lambda work: work(), [fault, lambda: enqueue(shop, "shop", range(middle, last))])[1]
    check_jobs(lab, "shop", ids["shop"], {"first", "second"})
    check_jobs(lab, "staging", ids["staging"], {"staging"})


def main() -> int:
    with GatewayLab() as lab:
        return story(*on(lab, no_job_is_lost))


if __name__ == "__main__":
    finish(main)
