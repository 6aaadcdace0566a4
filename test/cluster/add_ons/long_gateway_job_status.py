#!/usr/bin/python3
"""What results, `kith status` and a drain say of retried, delayed and deleted jobs, with three servers of the bus."""
import json
import os
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from gateway_lab import GatewayLab  # noqa: E402
from job_lab import await_result, submit  # noqa: E402

QUEUES = {"work": {"path": "/work", "tries": 1}, "late": {"path": "/work"}, "slow": {"path": "/work", "backoff": ["1h"]}}
IN_AN_HOUR = {"Kith-After": "1h"}


def deploy(lab: GatewayLab, queues: dict[str, Any]) -> None:
    lab.deploy("shop", {"web": lab.service(queues=queues, functions={"price": {"path": "/echo"}})})


def count(lab: GatewayLab, queue: str) -> list[int]:
    found = json.loads(lab.kith_on_host("-o", "json", "queue", "shop:" + queue))
    return [found[field] for field in ("waiting", "taken", "dead", "delayed")]


def output(lab: GatewayLab, *words: str) -> str:
    done = lab.kith_on_host(*words, check=False, timeout=120)
    return str(done.stdout + done.stderr)


def a_retried_job_is_pending(lab: GatewayLab) -> None:
    """A dead letter's result is pending while it runs again. A discarded one keeps its error."""
    lab.begin(servers=3)
    deploy(lab, QUEUES)
    web = lab.client("shop-web")
    id_ = submit(web, "/queue/work", {"status": 422, "sleep": 5})
    await_result(web, id_).expect_error(502, "handler_failed")
    first = web.get("/results/" + id_).body
    lab.kith_on_host("queue", "retry", "shop:work")
    expect("the result", web.get("/results/" + id_).status, 202)
    second = web.get("/results/%s?wait=50s" % id_)
    second.expect_error(502, "handler_failed")
    expect("that it is of the new run", second.body != first, True)
    lab.kith_on_host("queue", "discard", "shop:work")
    web.get("/results/" + id_).expect_error(502, "handler_failed")


def mistakes_are_named(lab: GatewayLab) -> None:
    """A synchronous call refuses the headers of stored work. A function's name needs its stack."""
    for path in "/call/price", "/workflow":
        for header in "Idempotency-Key", "Kith-After":
            lab.client("shop-web").post(path, {}, {header: "1s"}).expect_error(400, "bad_request", header)
    expect_in("kith bus call", "did you mean shop:price?", output(lab, "bus", "call", "price", "{}"))
    for declaration in "path: job", "path: /job\n        topics: ['a b']":
        text = "services:\n  web:\n    image: x\n    expose: [80]\n    x-kith:\n     queues:\n      good: {path: /a}\n      bad:\n        "
        with open(path := os.path.join(lab.folder, "bad.yaml"), "w", encoding="utf-8") as file:
            file.write(text + declaration)
        expect_in("the position", "bad.yaml:%d:" % (9 + declaration.count("\n")), output(lab, "deploy", "-f", path, "-p", "bad"))


def a_removed_queue_ends_its_jobs(lab: GatewayLab) -> None:
    """Its delayed jobs, and those between two tries, are gone. Those of other queues stay pending."""
    web = lab.client("shop-web")
    lab.take_seen("shop-web")
    gone = [submit(web, "/queue/slow", {"status": 500}), submit(web, "/queue/slow", {}, IN_AN_HOUR)]
    kept = submit(web, "/queue/late", {}, IN_AN_HOUR)
    wait("the first try", lambda: lab.take_seen("shop-web"), 30)
    expect("the queue", count(lab, "slow"), [0, 1, 0, 1])
    expect("the results", [web.get("/results/%s?wait=8s" % id_).status for id_ in gone + [kept] + gone], [202] * 5)
    lab.kith_on_host("queue", "rm", "shop:slow")
    for id_ in gone:
        await_result(web, id_).expect_error(410, "expired", "deleted")
    expect("the other queue's job", web.get("/results/" + kept).status, 202)


def an_undeclared_queue_is_not_empty(lab: GatewayLab) -> None:
    """A dead letter or a delayed job keeps it, and `kith status` and `kith down` name it."""
    web = lab.client("shop-web")
    await_result(web, submit(web, "/queue/work", {"status": 422})).expect_error(502, "handler_failed")
    deploy(lab, {"slow": QUEUES["slow"]})
    for queue in "shop:work", "shop:late":
        kept = "keeping the queue %s, which no service declares, with 1 jobs" % queue
        wait("the keeper's count", lambda: kept in output(lab, "logs", "kith-gateway"), 60)
        wait("the alert", lambda: queue + " holds jobs" in output(lab, "status"), 150)
    down = output(lab, "down", "shop")
    expect_in("kith down", "shop:work with 1 dead letter", down)
    expect_in("kith down", "shop:late with 1 delayed job", down)


def a_new_stack_has_no_earlier_jobs(lab: GatewayLab) -> None:
    """After `kith down --volumes`, finished, dead and delayed jobs are gone."""
    deploy(lab, QUEUES)
    web = lab.client("shop-web")
    ids = [submit(web, "/queue/work", job) for job in ({}, {"status": 422})]
    expect("the results", [await_result(web, id_).status for id_ in ids], [200, 502])
    ids.append(submit(web, "/queue/work", {}, IN_AN_HOUR))
    lab.kith_on_host("down", "shop", "--volumes", timeout=120)
    deploy(lab, QUEUES)
    web = lab.client("shop-web")
    for id_ in ids:
        await_result(web, id_).expect_error(410, "expired", "deleted")


def a_drain_leaves_the_server(lab: GatewayLab) -> None:
    """The first drain completes. A second one waits, and names only what it waits for."""
    first, second = (peer.name for peer in lab.peers[1:])
    drained = output(lab, "host", "drain", first, "--wait", "--timeout", "90s")
    expect_in("the drain", "a server of kith-nats stays", drained)
    expect_in("the drain", "completed", drained)
    drained = output(lab, "host", "drain", second, "--wait", "--timeout", "3s")
    expect_in("the second drain", "kith-nats still runs", drained)
    expect_not_in("the second drain", "kith-gateway", drained)


def main() -> int:
    with GatewayLab() as lab:
        return story(*on(lab, a_retried_job_is_pending, mistakes_are_named, a_removed_queue_ends_its_jobs,
                         an_undeclared_queue_is_not_empty, a_new_stack_has_no_earlier_jobs, a_drain_leaves_the_server))


if __name__ == "__main__":
    finish(main)
