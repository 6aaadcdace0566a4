#!/usr/bin/python3
"""The HTTP gateway from its first use to its removal: a missing bus, the cache, updates, restarts and a host's death."""
import concurrent.futures
import contextlib
import os
import pathlib
import sys
import threading
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Failed, Peer, expect, expect_in, finish, on, story, wait  # noqa: E402
from gateway_lab import Client, GatewayLab, await_bus  # noqa: E402
from networked import inside  # noqa: E402

FUNCTIONS = {"once": {"path": "/work"}, "again": {"path": "/work", "idempotent": True}, "pure": {"path": "/work", "pure": True}}
PORT = 297
REMEDY = "kith bus on"


def shop(lab: GatewayLab, label: str = "1") -> dict[str, Any]:
    return {"web": lab.service(on=1), "api": lab.service(replicas=3, label=label, functions=FUNCTIONS)}


def restart_daemon(lab: GatewayLab, peer: Peer) -> None:
    peer.kill()
    peer.start("--tag", "number=%d" % peer.number, "--messages")
    lab.wait_alive(60)


def find_service(lab: GatewayLab, name: str) -> dict[str, Any]:
    return next((s for s in lab.running()[0].ask("services") if s["name"] == name), {})


def list_listeners(lab: GatewayLab) -> list[str]:
    found = []
    for peer in lab.running():
        with inside(lab.host(peer)):
            found += [line for line in pathlib.Path("/proc/thread-self/net/tcp").read_text().splitlines()
                      if ":%04X 00000000:0000 0A" % PORT in line]
    return found


@contextlib.contextmanager
def calls_succeed(lab: GatewayLab, function: str) -> Iterator[None]:
    """Calls the function without a pause, before, during and after the block."""
    web, done = lab.client("shop-web"), threading.Event()
    outcomes: list[str] = []

    def keep_calling() -> None:
        while not done.is_set():
            try:
                web.post("/call/" + function, {"sleep": 0.1}).json
                outcomes.append("")
            except Failed as e:
                outcomes.append(str(e))
                done.wait(0.1)

    def await_calls() -> None:
        before = len(outcomes)
        wait("more calls", lambda: len(outcomes) > before + 20, 120)

    threads = [threading.Thread(target=keep_calling) for _ in range(4)]
    for thread in threads:
        thread.start()
    try:
        await_calls()
        yield
        await_calls()
    finally:
        done.set()
        for thread in threads:
            thread.join()
    expect("the failures of %d calls" % len(outcomes), [o for o in outcomes if o], [])


def without_the_bus_a_stack_names_the_remedy(lab: GatewayLab) -> None:
    """Without the bus, the deploy, the status and `kith why` name the remedy. With it, the same release completes."""
    lab.begin(servers=0)
    peer = lab.peers[0]
    done = peer.kith("deploy", "-f", lab.write_project("shop", shop(lab)), "-p", "shop", "--detach", check=False, timeout=120)
    expect_in("the deploy", REMEDY, done.stdout + done.stderr)
    wait("an instance says so", lambda: REMEDY in peer.kith("instances", "shop-api", "-o", "wide"), 60)
    for words in ("status",), ("why", "shop-api"):
        wait("kith " + words[0], lambda words=words: REMEDY in peer.kith(*words, check=False).stdout, 30)
    expect("healthy instances, and the gateway", (find_service(lab, "shop-api")["healthy"], find_service(lab, "kith-gateway")), (0, {}))
    for peer in lab.peers:
        restart_daemon(lab, peer)
    await_bus(lab)
    lab.wait_healthy(120, services=["shop-web", "shop-api", "kith-gateway"])
    expect("a call", lab.client("shop-web").post("/call/once").json["label"], "1")


def the_gateway_is_not_root(lab: GatewayLab) -> None:
    """The process that reads requests is not root, and can only bind system ports."""
    lines = pathlib.Path("/proc/%d/status" % lab.instances("kith-gateway")[0]["pid"]).read_text().splitlines()
    status = {name: value.split() for name, _, value in (line.partition(":") for line in lines)}
    expect("its ids and capabilities", ("0" in status["Uid"], int(status["CapPrm"][0], 16)), (False, 1 << 10))


def replicas_share_cached_results(lab: GatewayLab) -> None:
    """All replicas share the result of a pure function."""
    web = lab.client("shop-web")

    def is_cached() -> bool:
        lab.take_seen("shop-api")
        runs = {web.post("/call/pure", body).json["run"] for body in [{"a": 1, "b": 2}, {"b": 2, "a": 1}] * 15}
        return len(runs) == 1 and not lab.take_seen("shop-api")

    wait("the first result is stored", is_cached, 60)
    first = web.post("/call/pure", {"new": 1}).json
    wait("another is stored", lambda: web.post("/call/pure", {"new": 1}).json and not lab.take_seen("shop-api"), 30)
    expect("other arguments", first["run"] == web.post("/call/pure", {"a": 1, "b": 2}).json["run"], False)


def an_update_fails_no_call(lab: GatewayLab) -> None:
    """A rolling update fails no call, and its code gets none of the cached results."""
    with calls_succeed(lab, "once"):
        lab.deploy("shop", shop(lab, "2"))
    web = lab.client("shop-web")
    wait("the new result", lambda: web.post("/call/pure", {"a": 1, "b": 2}).json["label"] == "2", 10)


def restarts_fail_no_call(lab: GatewayLab) -> None:
    """A restart of the gateways, or of the caller's kithd, fails no call."""
    before = {i["pid"] for i in lab.instances("kith-gateway")}
    with calls_succeed(lab, "once"):
        lab.peers[0].kith("restart", "kith-gateway", "--wait", "--timeout", "120s", timeout=150)
        expect("old gateways", before & {i["pid"] for i in lab.instances("kith-gateway") if i["state"] == "running"}, set())
        restart_daemon(lab, lab.peers[0])


def a_service_on_the_network_of_the_host_uses_its_token(lab: GatewayLab) -> None:
    """A service on the host's network is known by its token."""
    agent = {**lab.service(on=1, env={"TOKEN": "${token}"}), "network_mode": "host", "expose": [], "command": ["sleep", "600"]}
    lab.deploy("shop", {**shop(lab, "2"), "agent": agent})
    token = lab.execute("shop-agent", "printenv", "TOKEN").strip()
    host = Client(lab.host(lab.peers[0]), "127.0.0.1", PORT)
    expect("its call", host.post("/call/once", {}, {"Authorization": "Bearer " + token}).json["label"], "2")
    host.post("/call/once", {}, {"Authorization": "Bearer wrong"}).expect_error(401, "unknown_caller")


def a_rehearsal_takes_no_calls(lab: GatewayLab) -> None:
    """A rehearsal takes no calls."""
    services = {**shop(lab, "rehearsed"), "web": lab.service()}
    web, labels = lab.client("shop-web"), set()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        rehearsal = pool.submit(lab.peers[0].kith, "deploy", "-f", lab.write_project("shop", services), "-p", "shop", "--rehearse",
                                check=False, timeout=300)
        while not rehearsal.done():
            labels.add(web.post("/call/once", {"sleep": 0.05}).json["label"])
    expect_in("its verdict", "the rehearsal passed", rehearsal.result().stdout + rehearsal.result().stderr)
    expect("who responded", labels, {"2"})


def a_stopped_gateway_shows(lab: GatewayLab) -> None:
    """A service is not shown as healthy while its gateway is down."""
    peer = lab.peers[0]
    peer.kith("stop", "kith-gateway", "--wait", timeout=90)
    wait("its condition", lambda: find_service(lab, "shop-api")["condition"] == "degraded", 30)
    expect_in("kith why", "kith why kith-gateway", peer.kith("why", "shop-api"))
    peer.kith("start", "kith-gateway", "--wait", timeout=90)
    wait("its condition", lambda: find_service(lab, "shop-api")["condition"] == "healthy", 30)


def idempotent_calls_survive_the_death_of_a_host(lab: GatewayLab) -> None:
    """Idempotent calls survive the death of a host with an instance, a gateway and a server of the bus."""
    with calls_succeed(lab, "again"):
        lab.hosts.silence(3)
        lab.peers[2].kill_host()
        wait("it is missed", lambda: any(m["state"] == "dead" for m in lab.peers[0].ask("members")), 90)


def nothing_runs_where_it_is_unused(lab: GatewayLab) -> None:
    """The gateway ends with its last user."""
    expect("its ports", len(list_listeners(lab)), 4)
    lab.peers[0].kith("down", "-p", "shop", check=False, timeout=120)
    wait("no port is left", lambda: not list_listeners(lab), 90)


def main() -> int:
    with GatewayLab() as lab:
        return story(*on(lab, without_the_bus_a_stack_names_the_remedy, the_gateway_is_not_root, replicas_share_cached_results,
                         an_update_fails_no_call, restarts_fail_no_call, a_rehearsal_takes_no_calls,
                         a_service_on_the_network_of_the_host_uses_its_token, a_stopped_gateway_shows,
                         idempotent_calls_survive_the_death_of_a_host, nothing_runs_where_it_is_unused))


if __name__ == "__main__":
    finish(main)
