#!/usr/bin/python3
"""Queues, asynchronous calls and results by HTTP, and their bad inputs, with one server of the bus, which later grows."""
import json
import os
import pathlib
import shutil
import sys
import time
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from gateway_lab import GatewayLab  # noqa: E402
from job_lab import ask_jetstream, await_result, connect_to_bus, submit  # noqa: E402

ASYNC = {"Prefer": "wait=1, respond-async"}
QUEUES: dict[str, Any] = {
    "mail": {"path": "/echo", "input": {"type": "object", "required": ["to"]}, "topics": ["order.placed"]},
    "work": {"path": "/work", "tries": 3, "backoff": ["100ms"], "topics": ["order.placed"], "export": ["billing"]},
    "hasty": {"path": "/work", "tries": 2, "deadline": "1s", "backoff": ["100ms"], "concurrency": 1},
    "taken": {"path": "/echo"},
}
FUNCTIONS: dict[str, Any] = {"once": {"path": "/work"}, "again": {"path": "/work", "idempotent": True}}


def deploy_shop(lab: GatewayLab, queues: dict[str, Any]) -> None:
    lab.deploy("shop", {"web": lab.service(on=1), "worker": lab.service(on=2, queues=queues, functions=FUNCTIONS)})


def describe(lab: GatewayLab, queue: str, *fields: str) -> list[Any]:
    found = json.loads(lab.kith_on_host("-o", "json", "queue", queue))
    return [found[field] for field in fields]


def await_status(lab: GatewayLab, *texts: str) -> str:
    def look() -> str:
        status = str(lab.running()[0].kith("status", check=False).stdout)
        for text in texts:
            expect_in("kith status", text, status)
        return status
    return str(wait("the finding", look, 120))


def a_job_has_a_result_on_every_host(lab: GatewayLab) -> None:
    """A job runs on another host, and its result can be fetched on any host. A large one is stored compressed."""
    lab.begin()
    lab.kith_on_host("queue", "new", "shop:taken")
    deploy_shop(lab, QUEUES)
    web = lab.client("shop-web")
    job = {"to": "x" * 900000}
    id_ = submit(web, "/queue/mail", job)
    for client in web, lab.client("shop-worker"):
        expect("the result", await_result(client, id_).json == job, True)
    headers = lab.take_seen("shop-worker")[0]["headers"]
    expect("the headers", [headers[name] for name in ("Kith-Id", "Kith-Caller", "Kith-Attempt")], [id_, "shop-web", "1"])
    expect("compression", ask_jetstream(lab, "STREAM.INFO.KITH-RESULTS-shop")["state"]["bytes"] < 10000, True)
    expect("kith queue", describe(lab, "shop:hasty", "tries", "deadline_ms", "backoff_ms"), [2, 1000, [100]])
    lab.kith_on_host("send", "shop:mail", '{"to": "ann"}')
    expect("a job of kith send", wait("its run", lambda: lab.take_seen("shop-worker"), 30)[0]["body"], '{"to":"ann"}')


def keys_delays_and_topics(lab: GatewayLab) -> None:
    """A repeated request adds no job, a delayed job waits, and a topic reaches each of its queues."""
    web, key = lab.client("shop-web"), {"Idempotency-Key": "order 7"}
    id_ = submit(web, "/queue/mail", {"to": 1}, key)
    await_result(web, id_).json
    expect("the id on another host", submit(lab.client("shop-worker"), "/queue/mail", {"to": 1}, key), id_)
    web.post("/queue/mail", {"to": 2}, key).expect_error(422, "key_reused")
    began = time.monotonic()
    late = submit(web, "/queue/mail", {"to": 3}, {"Kith-After": "3s"})
    await_result(web, late).json
    expect("the delay", time.monotonic() - began >= 3, True)
    expect("the runs", [r["body"] for r in lab.take_seen("shop-worker")], ['{"to":1}', '{"to":3}'])
    ids = web.post("/publish/order.placed", {"to": 4}).json["ids"]
    expect("the topic's jobs", {queue: await_result(web, ids[queue]).status for queue in ids}, {"mail": 200, "work": 200})
    lab.take_seen("shop-worker")


def failures_end_as_dead_letters(lab: GatewayLab) -> None:
    """A failed job is tried again, and then is a dead letter. A handler that hangs delays no other queue."""
    web = lab.client("shop-web")
    for job, status, attempts in ({"drop": 2}, 200, 3), ({"status": 500}, 502, 3), ({"status": 422}, 502, 1):
        expect("the status after %r" % job, await_result(web, submit(web, "/queue/work", job)).status, status)
        expect("its attempts", [int(r["headers"]["Kith-Attempt"]) for r in lab.take_seen("shop-worker")], list(range(1, attempts + 1)))
    expect("the dead letters", describe(lab, "shop:work", "dead"), [2])
    await_status(lab, "shop:work has dead letters", "kith bus queue retry shop:work")
    lab.kith_on_host("queue", "retry", "shop:work")
    wait("that they fail again", lambda: describe(lab, "shop:work", "waiting", "taken", "dead") == [0, 0, 2], 30)
    expect("their attempts", len(lab.take_seen("shop-worker")), 4)
    hung, slow = submit(web, "/queue/hasty", {"sleep": 600}), submit(web, "/queue/work", {"sleep": 8})
    await_result(web, submit(web, "/queue/mail", {"to": 1})).json
    expect("a pending result", web.get("/results/" + slow).status, 202)
    await_result(web, hung).expect_error(504, "deadline")
    await_result(web, slow).json
    expect("the runs of a job that outlasts its lease", [r["headers"]["Kith-Id"] for r in lab.take_seen("shop-worker")].count(slow), 1)
    wait("the hung job's dead letter", lambda: describe(lab, "shop:hasty", "dead") == [1], 30)
    lab.kith_on_host("bus", "queue", "discard", "shop:hasty")
    expect("the dead letters after one queue's were discarded", [describe(lab, "shop:" + q, "dead") for q in ("hasty", "work")], [[0], [2]])


def bad_requests_get_their_own_status(lab: GatewayLab) -> None:
    """Each bad request gets its own status, and reaches no handler."""
    web = lab.client("shop-web")
    web.post("/queue/mail", {}).expect_error(400, "invalid_input", "shop:mail")
    web.post("/publish/order.placed", {}).expect_error(400, "invalid_input", "shop:mail")
    web.post("/queue/mail", {"to": "x" * 1000000}).expect_error(413, "too_large")
    web.post("/queue/mail", {"to": 1}, {"Kith-After": "soon"}).expect_error(400, "bad_request", "Kith-After")
    web.post("/queue/none").expect_error(404, "not_found")
    web.post("/publish/none").expect_error(404, "not_found", "topic")
    web.post("/queue/taken").expect_error(409, "name_taken")
    web.post("/call/none", {}, ASYNC).expect_error(404, "not_found")
    web.get("/results/7").expect_error(400, "bad_request", "ULID")
    web.get("/results/%s?wait=1h" % ("0" * 26)).expect_error(400, "bad_request", "wait")
    web.get("/results/" + "0" * 26).expect_error(404, "not_found")
    expect("what reached a handler", lab.take_seen("shop-worker"), [])
    id_ = submit(web, "/queue/mail", {"to": 1})
    await_result(web, id_).json
    with connect_to_bus(lab) as bus:
        bus.request("_RESULT.%s.shop" % id_, b'{"to": 2}')
    web.get("/results/" + id_).expect_error(500, "damaged", "digest")


def queues_and_results_belong_to_their_stack(lab: GatewayLab) -> None:
    """Another stack reaches only an exported queue, and only its own results and keys."""
    lab.deploy("billing", {"web": lab.service(on=3)})
    shop, billing, key = lab.client("shop-web"), lab.client("billing-web"), {"Idempotency-Key": "k"}
    billing.post("/queue/shop:mail", {"to": 1}).expect_error(403, "forbidden", "export")
    for path in "/queue/mail", "/publish/order.placed", "/publish/shop:mail", "/queue/_CALL", "/queue/later.shop:mail":
        billing.post(path, {"to": 1}).expect_error(404, "not_found")
    ids = {client: submit(client, "/queue/shop:work", {}, key) for client in (shop, billing)}
    for client, other in (shop, billing), (billing, shop):
        await_result(client, ids[client]).json
        other.get("/results/" + ids[client]).expect_error(404, "not_found")


def a_stack_evicts_only_its_own_results(lab: GatewayLab) -> None:
    """A stack that exceeds its limit loses its oldest results, and no other's. Without room for results, no job is accepted."""
    shop, billing = lab.client("shop-web"), lab.client("billing-web")
    ids = {client: submit(client, "/queue/shop:work", {}) for client in (shop, billing)}
    for client, id_ in ids.items():
        await_result(client, id_).json
    config = ask_jetstream(lab, "STREAM.INFO.KITH-RESULTS-billing")["config"]
    ask_jetstream(lab, "STREAM.UPDATE.KITH-RESULTS-billing", **{**config, "max_msgs": 5})
    for _ in range(6):
        await_result(billing, submit(billing, "/queue/shop:work", {})).json
    wait("the eviction", lambda: billing.get("/results/" + ids[billing]).status == 410, 60)
    expect("the other stack's result", shop.get("/results/" + ids[shop]).status, 200)
    ask_jetstream(lab, "STREAM.DELETE.KITH-RESULTS-billing")
    await_result(billing, submit(billing, "/queue/shop:work", {})).json
    reserved = sum(max(s["config"]["max_bytes"], 0) for s in ask_jetstream(lab, "STREAM.LIST")["streams"])
    ask_jetstream(lab, "STREAM.CREATE.all", name="all", subjects=["all"], max_bytes=(10 << 30) - reserved - (1 << 20))
    lab.deploy("late", {"web": lab.service(on=3, queues={"work": {"path": "/work"}})})
    late = lab.client("late-web")
    late.post("/queue/work", {}).expect_error(429, "overloaded", "cannot keep the results")
    ask_jetstream(lab, "STREAM.DELETE.all")
    await_result(late, wait("its acceptance", lambda: submit(late, "/queue/work", {}), 30)).json
    lab.kith_on_host("down", "late", "--volumes", timeout=120)
    expect_not_in("the streams", "KITH-RESULTS-late", ask_jetstream(lab, "STREAM.NAMES")["streams"])


def asynchronous_calls_end(lab: GatewayLab) -> None:
    """Asynchronous calls and workflows have results. After a gateway's death, only a safe call is repeated."""
    web = lab.client("shop-web")
    expect("a result", await_result(web, submit(web, "/call/once", {"result": 7}, ASYNC)).json, 7)
    await_result(web, submit(web, "/call/once", {"status": 500}, ASYNC)).expect_error(502, "handler_failed")
    graph = {"calls": [{"id": "a", "call": "once", "with": {"result": 7}},
                       {"id": "b", "call": "once", "with": {"result": {"$result": "a"}}}]}
    expect("a workflow", await_result(web, submit(web, "/workflow", graph, ASYNC)).json["results"], {"b": 7})
    lab.take_seen("shop-worker")
    once, again = (submit(web, "/call/" + name, {"sleep": 4}, ASYNC) for name in ("once", "again"))
    seen: list[dict[str, Any]] = []
    wait("both calls", lambda: seen.extend(lab.take_seen("shop-worker")) or len(seen) == 2, 30)
    for gateway in lab.instances("kith-gateway"):
        os.kill(gateway["pid"], 9)
    await_result(web, once).expect_error(502, "may_have_run")
    await_result(web, again).json
    expect("what was repeated", [r["headers"]["Kith-Id"] for r in lab.take_seen("shop-worker")], [again])


def results_expire(lab: GatewayLab) -> None:
    """An expired result differs from an unknown one."""
    web = lab.client("shop-web")
    id_ = submit(web, "/queue/mail", {"to": 1})
    await_result(web, id_).json
    config = ask_jetstream(lab, "STREAM.INFO.KITH-RESULTS-shop")["config"]
    ask_jetstream(lab, "STREAM.UPDATE.KITH-RESULTS-shop", **{**config, "max_age": 10 ** 9, "duplicate_window": 10 ** 9})
    wait("the expiry", lambda: web.get("/results/" + id_).status == 410, 60)
    web.get("/results/" + id_).expect_error(410, "expired")
    ask_jetstream(lab, "STREAM.UPDATE.KITH-RESULTS-shop", **config)


def a_stopped_worker_returns_its_job(lab: GatewayLab) -> None:
    """A job whose worker is stopped is shown as waiting, and runs as soon as the worker is back, with all its tries."""
    web = lab.client("shop-web")
    lab.take_seen("shop-worker")
    id_ = submit(web, "/queue/work", {"sleep": 5})
    wait("its run", lambda: lab.take_seen("shop-worker"), 30)
    expect("the running job", describe(lab, "shop:work", "waiting", "taken"), [0, 1])
    lab.kith_on_host("stop", "shop-worker", "--wait")
    expect("the interrupted job", describe(lab, "shop:work", "waiting", "taken"), [1, 0])
    lab.kith_on_host("start", "shop-worker", "--wait")
    headers = wait("its next run", lambda: lab.take_seen("shop-worker"), 10)[0]["headers"]
    expect("that run", (headers["Kith-Id"], headers["Kith-Attempt"]), (id_, "1"))
    await_result(web, id_).json


def a_service_is_created_twice(lab: GatewayLab) -> None:
    """The bus starts although two hosts have each created the same service with `messages`, as gateways do with kith-bus."""
    path = pathlib.Path(lab.directory, "twice.yaml")
    path.write_text("service: twice\nrun: {exec: [sleep, '1000']}\nmessages: {publish: [orders.new]}\n")
    lab.hosts.silence(3)
    for peer in lab.peers[0], lab.peers[2]:
        peer.kith("apply", str(path))
    lab.hosts.heal(3)
    wait("the duplicate", lambda: lab.peers[0].ask("service", "twice")["aliases"], 90)
    lab.wait_alive(90)
    lab.kith_on_host("restart", "kith-nats", "--wait", timeout=120)
    web = lab.client("shop-web")
    wait("the bus", lambda: web.post("/call/again", {"result": 7}).status == 200, 60)


def stranded_jobs_are_settled(lab: GatewayLab) -> None:
    """A power failure can keep the acknowledgements of jobs and undo their removal. Only one without a result runs again."""
    web = lab.client("shop-web")
    [messages] = pathlib.Path(lab.directory).glob("**/streams/shop:work/msgs")
    saved = pathlib.Path(lab.directory, "saved-msgs")

    def count_stored() -> Any:
        return describe(lab, "shop:work", "messages")[0]

    lab.kith_on_host("stop", "shop-worker", "--wait")
    done, dead, unrecorded = (submit(web, "/queue/work", job) for job in ({}, {"status": 422}, {}))
    lab.kith_on_host("send", "shop:work", "{}")  # has no id of its own
    lab.kith_on_host("stop", "kith-nats", "--wait")
    shutil.copytree(messages, saved)
    lab.kith_on_host("start", "kith-nats", "--wait")
    lab.kith_on_host("start", "shop-worker", "--wait")
    wait("the jobs to end", lambda: count_stored() == 0, 90)
    record = ask_jetstream(lab, "STREAM.MSG.GET.KITH-RESULTS-shop", last_by_subj="_RESULT.%s.shop" % unrecorded)
    ask_jetstream(lab, "STREAM.MSG.DELETE.KITH-RESULTS-shop", seq=record["message"]["seq"])
    letters = describe(lab, "shop:work", "dead")
    lab.take_seen("shop-worker")

    lab.kith_on_host("stop", "kith-nats", "--wait")
    owner = messages.stat()
    shutil.rmtree(messages)
    saved.rename(messages)
    for path in messages, *messages.iterdir():
        os.chown(path, owner.st_uid, owner.st_gid)
    lab.kith_on_host("start", "kith-nats", "--wait")
    wait("the queue to be empty", lambda: count_stored() == 0, 150)
    expect("the results", [await_result(web, id_).status for id_ in (done, dead, unrecorded)], [200, 502, 200])
    expect("what ran again", [r["headers"]["Kith-Id"] for r in lab.take_seen("shop-worker")], [unrecorded])
    expect("the dead letters", describe(lab, "shop:work", "dead"), letters)


def growing_the_bus_keeps_jobs_and_results(lab: GatewayLab) -> None:
    """A waiting job and a stored result survive `kith messages grow`."""
    web = lab.client("shop-web")
    finished = submit(web, "/queue/mail", {"to": 1})
    await_result(web, finished).json
    lab.kith_on_host("stop", "shop-worker", "--wait")
    waiting = submit(web, "/queue/mail", {"to": 2})
    for peer in lab.peers[1:]:
        peer.kill()
        peer.start("--tag", "number=%d" % peer.number, "--messages")
    lab.wait_alive(60)
    lab.kith_on_host("messages", "grow", os.path.join(lab.folder, "copy"), timeout=300)
    lab.kith_on_host("start", "shop-worker")
    lab.wait_healthy(120, services=["shop-worker", "kith-gateway"])
    expect("the results", [await_result(web, id_).json for id_ in (finished, waiting)], [{"to": 1}, {"to": 2}])


def jobs_outlast_their_release(lab: GatewayLab) -> None:
    """A job that the current release rejects is a dead letter. `kith down` keeps jobs, unless --volumes is given."""
    web = lab.client("shop-web")
    lab.kith_on_host("stop", "shop-worker", "--wait")
    id_ = submit(web, "/queue/mail", {"to": "ann"})
    stricter = {"path": "/echo", "version": "2.0.0", "tries": 9, "input": {"type": "object", "required": ["cc"]}}
    deploy_shop(lab, {**QUEUES, "mail": stricter})
    lab.kith_on_host("start", "shop-worker")
    await_result(web, id_).expect_error(400, "invalid_input", "cc")
    expect("the queue", describe(lab, "shop:mail", "dead", "tries"), [1, 9])
    lab.kith_on_host("down", "shop", timeout=120)
    lab.kith_on_host("queue", "retry", "shop:mail")
    expect("the kept job", describe(lab, "shop:mail", "waiting", "taken", "dead"), [1, 0, 0])
    lab.kith_on_host("send", "shop:taken", "not a job")
    expect_not_in("kith status", "shop:taken", await_status(lab, "shop:mail holds jobs", "kith bus queue rm shop:mail"))
    lab.kith_on_host("down", "shop", "--volumes")
    expect_not_in("the queues", "shop:mail", lab.kith_on_host("queue"))
    expect_in("the queues", "shop:taken", lab.kith_on_host("queue"))


def main() -> int:
    with GatewayLab() as lab:
        return story(*on(lab, a_job_has_a_result_on_every_host, keys_delays_and_topics, failures_end_as_dead_letters,
                         bad_requests_get_their_own_status, queues_and_results_belong_to_their_stack, a_stack_evicts_only_its_own_results,
                         asynchronous_calls_end, a_stopped_worker_returns_its_job, results_expire, a_service_is_created_twice,
                         stranded_jobs_are_settled, growing_the_bus_keeps_jobs_and_results, jobs_outlast_their_release))


if __name__ == "__main__":
    finish(main)
