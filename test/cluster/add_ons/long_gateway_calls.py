#!/usr/bin/python3
"""The HTTP gateway of the message bus: calls between containers on three hosts, and their bad inputs."""
import concurrent.futures
import json
import os
import sys
import time
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from gateway_lab import Client, GatewayLab  # noqa: E402
from job_lab import ask_jetstream  # noqa: E402

TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
FUNCTIONS: dict[str, Any] = {
    "echo": {"path": "/echo", "version": "1.2.0", "input": {"type": "object", "required": ["a"], "properties": {"a": {"type": "integer"}}}},
    "bytes": {"path": "/echo", "input_type": "image/png", "output_type": "image/png"},
    "work": {"path": "/work", "output": {"type": "object"}},
    "again": {"path": "/work", "idempotent": True},
    "pure": {"path": "/work", "pure": True},
    "narrow": {"path": "/work", "concurrency": 2},
    "open": {"path": "/echo", "export": True},
    "billing": {"path": "/echo", "export": ["billing"]},
}
FIRST_CALL = """import urllib.request
print(urllib.request.urlopen("http://bus.kith.internal/call/echo", b'{"a": 1}').read().decode())"""


def a_container_calls_a_handler_on_another_host(lab: GatewayLab) -> None:
    """A container calls a handler on another host as soon as the first deploy has ended."""
    lab.begin()
    lab.deploy("shop", {"web": lab.service(on=1), "api": lab.service(on=2, functions=FUNCTIONS)})
    expect("the result", lab.execute("shop-web", "python3", "-c", FIRST_CALL).strip(), '{"a":1}')
    lab.take_seen("shop-api")
    lab.client("shop-web").post("/call/echo", {"a": 2}, {"traceparent": TRACE, "Kith-Timeout": "5000", "Kith-Caller": "forged"}).json
    headers = lab.take_seen("shop-api")[0]["headers"]
    expect("the headers", [headers[name] for name in ("Kith-Caller", "Kith-Attempt", "traceparent")], ["shop-web", "1", TRACE])
    expect("the id", len(headers["Kith-Id"]), 26)
    expect("the deadline", int(headers["Kith-Deadline"]) <= time.time() * 1000 + 5100, True)


def the_first_result_is_cached(lab: GatewayLab) -> None:
    """The cache exists before the first call of a pure function, and takes its result."""
    web = lab.client("shop-web")
    wait("the stream", lambda: ask_jetstream(lab, "STREAM.INFO.KITH-CACHE"), 30)
    first = web.post("/call/pure", {}).json
    wait("the result is stored", lambda: ask_jetstream(lab, "STREAM.INFO.KITH-CACHE")["state"]["messages"], 30)
    expect("the second result, and the runs", (web.post("/call/pure", {}).json, len(lab.take_seen("shop-api"))), (first, 1))


def payloads_are_checked(lab: GatewayLab) -> None:
    """Arguments, results, media types and version ranges are checked."""
    web = lab.client("shop-web")
    web.post("/call/echo", {"a": "x"}).expect_error(400, "invalid_input", "/a")
    web.post("/call/echo", b"{").expect_error(400, "invalid_input", "not JSON")
    web.post("/call/bytes", b"x", {"Content-Type": "text/plain"}).expect_error(415, "wrong_type", "image/png")
    web.post("/call/echo@2", {"a": 1}).expect_error(412, "no_such_version", "available: 1.2.0")
    web.post("/call/echo@newest", {"a": 1}).expect_error(400, "bad_request", "invalid version range")
    expect("what reached the handler", lab.take_seen("shop-api"), [])
    expect("a duplicate key", web.post("/call/echo", b'{"a": "x", "a": 1}').body, b'{"a":1}')
    expect("the version", web.post("/call/echo@%5E1.1", {"a": 1}).headers["Kith-Version"], "1.2.0")
    picture = web.post("/call/bytes", bytes(range(256)) * 3900, {"Content-Type": "image/png"})
    expect("binary", (picture.headers["Content-Type"], picture.body == bytes(range(256)) * 3900), ("image/png", True))
    web.post("/call/work", {"result": 1}).expect_error(502, "invalid_result", "does not match its schema")
    web.post("/call/work", {"status": 500, "result": "no stock"}).expect_error(502, "handler_failed", '500: "no stock"')


def bad_requests_get_their_own_status(lab: GatewayLab) -> None:
    """Each kind of bad request gets its own status and message."""
    web = lab.client("shop-web")
    web.post("/call/echo", b" " * 3_000_000).expect_error(413, "too_large", "1,000,000 bytes")
    web.request("POST", "/call/echo", headers={"Content-Length": str(10**12)}).expect_error(413, "too_large")
    web.post("/call/missing").expect_error(404, "not_found", "no function missing")
    web.post("/calls").expect_error(404, "not_found", "POST /call/NAME")
    web.get("/call/echo").expect_error(405, "wrong_method", "POST")
    web.post("/call/work", {}, {"Kith-Timeout": "soon"}).expect_error(400, "bad_request", "Kith-Timeout")
    Client(lab.host(lab.peers[0]), "127.0.0.1", 297).post("/call/shop:open").expect_error(401, "unknown_caller", "Bearer")


def only_safe_calls_are_repeated(lab: GatewayLab) -> None:
    """A call that may have run is repeated only if its function is idempotent."""
    web = lab.client("shop-web")
    lab.take_seen("shop-api")
    web.post("/call/work", {"drop": 1}).expect_error(502, "may_have_run")
    expect("its attempts", len(lab.take_seen("shop-api")), 1)
    web.post("/call/again", {"drop": 2}).json
    seen = [r["headers"] for r in lab.take_seen("shop-api")]
    expect("the attempts and ids", ([h["Kith-Attempt"] for h in seen], len({h["Kith-Id"] for h in seen})), (["1", "2", "3"], 1))
    web.post("/call/again", {"drop": 99}).expect_error(502, "may_have_run")


def a_handler_that_hangs_blocks_no_other(lab: GatewayLab) -> None:
    """A handler gets no more than its concurrency. One that hangs times out, and blocks no other."""
    web = lab.client("shop-web")
    lab.take_seen("shop-api")
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        list(pool.map(lambda _: web.post("/call/narrow", {"sleep": 0.1}).json, range(12)))
        expect("requests at a time", max(r["running"] for r in lab.take_seen("shop-api")), 2)
        hung = [pool.submit(web.post, "/call/narrow", {"sleep": 600}, {"Kith-Timeout": "5000"}) for _ in range(6)]
        wait("the handler hangs", lambda: lab.take_seen("shop-api"), 30)
        expect("another function", (web.post("/call/echo", {"a": 1}).json, any(f.done() for f in hung)), ({"a": 1}, False))
        for future in hung:
            future.result().expect_error(504, "deadline")


def a_workflow_chains_calls(lab: GatewayLab) -> None:
    """A workflow chains calls, and reports those that fail."""
    web = lab.client("shop-web")
    calls = [{"id": "one", "call": "echo", "with": {"a": 7}}, {"id": "two", "call": "open", "with": [{"$result": "one", "at": "/a"}]},
             {"id": "bad", "call": "echo", "with": {}}, {"id": "after", "call": "open", "with": {"$result": "bad"}}]
    response = web.post("/workflow", {"calls": calls}).json
    expect("the outcome", (response["results"], list(response["failed"]), list(response["skipped"])), ({"two": [7]}, ["bad"], ["after"]))
    web.post("/workflow", {"calls": [{"id": "a", "call": "missing"}]}).expect_error(404, "not_found")
    web.post("/workflow", b"[").expect_error(400, "bad_request", "not JSON")


def names_belong_to_their_stack(lab: GatewayLab) -> None:
    """Another stack calls only what is exported. A staging copy takes no calls, and reaches nothing of the original."""
    lab.deploy("billing", {"web": lab.service(on=3), "closed": {**lab.service(on=3), "networks": ["inner"]}},
               networks={"inner": {"internal": True}})
    lab.deploy("staging", {"web": lab.service(on=1), "api": lab.service(on=2, label="staging", functions=FUNCTIONS)})
    billing, closed, staging = (lab.client(name) for name in ("billing-web", "billing-closed", "staging-web"))
    billing.post("/call/shop:echo", {"a": 1}).expect_error(403, "forbidden", "export")
    billing.post("/workflow", {"calls": [{"id": "a", "call": "shop:work"}]}).expect_error(403, "forbidden")
    billing.post("/call/open").expect_error(404, "not_found")
    expect("exported", [billing.post("/call/shop:" + name, 1).json for name in ("open", "billing")], [1, 1])
    closed.post("/call/shop:open").expect_error(403, "forbidden")
    expect("exported by name to an internal network", closed.post("/call/shop:billing", 1).json, 1)
    staging.post("/call/shop:open").expect_error(403, "forbidden")
    for client, label in (lab.client("shop-web"), ""), (staging, "staging"):
        expect("who responds", {client.post("/call/work").json["label"] for _ in range(40)}, {label})


def the_command_line_calls_handlers(lab: GatewayLab) -> None:
    """`kith call` and `kith functions` know handlers, and a container calls cluster-wide functions if its file allows that."""
    expect("kith call", json.loads(lab.kith_on_host("call", "shop:echo@1", '{"a": 3}')), {"a": 3})
    expect_in("kith functions", "shop:echo", lab.kith_on_host("functions"))
    expect_in("OpenAPI", "/shop:echo", list(json.loads(lab.kith_on_host("-o", "json", "functions", "openapi"))["paths"]))
    lab.apply('{service: cat, run: {function: [cat]}, functions: {text.cat: {}}}')
    lab.deploy("reader", {"web": lab.service(on=1, messages={"http": True, "publish": ["text.*"]})})
    expect("a cluster-wide function", wait("text.cat", lambda: lab.client("reader-web").post("/call/text.cat", [1]).json, 60), [1])
    lab.client("shop-web").post("/call/text.cat", [1]).expect_error(403, "forbidden", "messages.publish")


def a_call_survives_a_reload_of_the_bus(lab: GatewayLab) -> None:
    """A handler's result arrives, although a new user of the bus is deployed during the call."""
    def count_reloads() -> int:
        return str(lab.peers[0].kith("logs", "kith-nats")).count("Reloaded server configuration")
    lab.take_seen("shop-api")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        before, call = count_reloads(), pool.submit(lab.client("shop-web").post, "/call/work", {"sleep": 10, "result": {"a": 1}})
        wait("the call", lambda: lab.take_seen("shop-api"), 10)
        lab.apply("{service: blog, count: 0, run: {exec: [sleep, '1']}, messages: {publish: [blog.posted]}}")
        wait("the reload", lambda: count_reloads() > before, 30)
        expect("whether the call had ended, and its result", (call.done(), call.result().json), (False, {"a": 1}))


def main() -> int:
    with GatewayLab() as lab:
        return story(*on(lab, a_container_calls_a_handler_on_another_host, the_first_result_is_cached, payloads_are_checked,
                         bad_requests_get_their_own_status, only_safe_calls_are_repeated, a_handler_that_hangs_blocks_no_other,
                         a_workflow_chains_calls, names_belong_to_their_stack, the_command_line_calls_handlers,
                         a_call_survives_a_reload_of_the_bus))


if __name__ == "__main__":
    finish(main)
