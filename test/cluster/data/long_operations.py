#!/usr/bin/python3
"""Restores, drills and clones of a Compose stack: without their client or coordinator, over HTTP, and beside release 0.4.0. Needs root."""
import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import sys
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups  # noqa: E402
from cluster import Skipped, eventually, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402

SERVICES = ("db", "files")
HTTP_PORT = 5486
TIMEOUT_S = 240
ROLES = """role: shop
rules: [{may: run, on: "stack:shop"}]
---
role: other
rules: [{may: run, on: "stack:other"}]
---
role: half
rules: [{may: see, on: "stack:shop"}, {may: run, on: "service:shop-db"}]
"""


def compose(lab, stack):
    """All data are on the first host."""
    extension = {"min_up": "100ms", "data": {"snapshots": 1}, **({"backup": str(lab.target)} if stack == "shop" else {})}
    common = {"image": "box:1", "command": ["sleep", "1000"], "network_mode": "none", "stop_signal": "SIGKILL",
              "healthcheck": {"test": ["CMD", "true"], "interval": "2s"}, "x-kith": extension,
              "deploy": {"placement": {"constraints": ["node.hostname == h1"]}}}
    return json.dumps({"services": {name: {**common, "volumes": [name + ":/data", "/usr:/usr:ro"]} for name in SERVICES},
                       "volumes": dict.fromkeys(SERVICES, {})})


def deploy(lab, stack, *flags):
    return "deploy", "-p", stack, "-f", lab.write("compose.yaml", compose(lab, stack)), *flags


def files(lab, stack):
    return [pathlib.Path(lab.cluster.files("%s_%s" % (stack, name)), "word") for name in SERVICES]


def write(lab, word):
    for path in files(lab, "shop"):
        path.write_text(word)


def expect_words(lab, stack, word):
    expect("the data of " + stack, [path.read_text() for path in files(lab, stack)], [word] * len(SERVICES))


def remove(lab, stack):
    lab.kith("down", stack, "--volumes")
    eventually("what is left of " + stack, lab.cluster.running(), lambda peer: [
        row for noun in ("volumes", "services") for row in peer.ask(noun) if row["name"].startswith(stack)], [])


def await_success(lab, operation):
    ended = wait("the end of " + operation, lambda: [op for op in lab.cluster.peers[2].ask("operations") if op["id"] == operation
                                                     and op["state"] in ("succeeded", "failed")], TIMEOUT_S, 0.5)[0]
    expect("its error", ended["error"], "")
    return ended


@contextlib.contextmanager
def doomed_client(lab, *words):
    """Runs a command through the second host, and kills it at the end of the block."""
    with subprocess.Popen([lab.cluster.program("kith"), "-a", lab.cluster.peers[1].socket, *words], stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True, env={**os.environ, "KITH_DIR": lab.cluster.operator}) as client:
        try:
            yield client
        finally:
            client.kill()


def interrupt_restore(lab):
    """Returns the id of a restore whose client was killed during a download."""
    with doomed_client(lab, "restore", "-p", "shop", "--all"):
        return wait("a download", lambda: [op["id"] for op in lab.cluster.peers[2].ask("operations")
                                           if "is being restored" in op["waiting_for"]], TIMEOUT_S)[0]


def call(lab, role, method, path, body=None):
    with contextlib.closing(http.client.HTTPConnection(lab.cluster.peers[2].addr, HTTP_PORT, timeout=60)) as connection:
        connection.request(method, "/api/v1" + path, None if body is None else json.dumps(body),
                           {"Authorization": "Bearer " + lab.tokens[role], "Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, json.load(response)


def run_over_http(lab, role, method, path, body):
    status, started = call(lab, role, method, path, body)
    expect("%s: %s" % (path, started), status, 202)
    return await_success(lab, started.get("command") or started["id"])["id"]


def an_older_daemon_needs_the_client(lab):
    """Through a host of release 0.4.0, the client runs every procedure itself."""
    lab.kith("backups", "init")
    lab.kith("push", lab.cluster.image, "--as", "box:1")
    lab.kith("role", "apply", lab.write("roles.yaml", ROLES))
    lab.tokens = {role: lab.kith("token", "create", "of-" + role.replace(":", "-"), "--role", role).split()[0]
                  for role in ("admin", "shop", "other", "half", "viewer", "deploy:shop")}
    lab.kith(*deploy(lab, "shop", "--empty"))
    for name in SERVICES:
        lab.await_state("shop-" + name, "ok")
    write(lab, "saved")
    lab.kith("backups", "run", "-p", "shop")
    remove(lab, "shop")
    lab.kith(*deploy(lab, "shop", "--restore"))
    expect_words(lab, "shop", "saved")
    for name in SERVICES:
        lab.await_state("shop-" + name, "ok")
    write(lab, "newer")
    lab.kith(*deploy(lab, "test", "--clone-from", "shop"))
    expect_words(lab, "test", "newer")
    remove(lab, "test")
    expect_in("the drill", "drill passed", lab.kith("restore", "--drill", "shop-db"))
    with mock.patch.dict(os.environ, KITH_TOKEN=lab.tokens["shop"]):
        lab.kith("restore", "-p", "shop", "--all")
    expect_words(lab, "shop", "saved")
    expect("the operations", lab.cluster.peers[2].ask("operations"), [])
    lab.refusal("do not run operations", "operations")
    lab.refusal("do not evict containers", "eviction", "on")
    for words in (["reboot", "--all", "--dry-run"], ["reboot", "window", "off"], ["alerts", "rm", "pager"], ["ingress", "dns"],
                  ["firewall"],
                  ["apply", lab.write("drilled.yaml", "{service: a, run: {exec: [/bin/true]}, backup: {to: /mnt/a, drill: weekly}}")]):
        lab.refusal("upgrade them first", *words)


def a_restore_outlives_its_client(lab):
    """An upgraded host finishes it, although the data are on the older one."""
    write(lab, "newer")
    await_success(lab, interrupt_restore(lab))
    expect_words(lab, "shop", "saved")


def a_restore_outlives_its_coordinator(lab):
    """After the upgrade, the first host lists the operation that it has stored. It or the third takes the next one over."""
    first, second, _ = lab.cluster.peers
    before = lab.cluster.incarnations()
    first.kill()
    first.start()
    wait("the upgrade", lambda: lab.cluster.incarnations() != before and first.ask("operations"), TIMEOUT_S)
    lab.cluster.wait_alive(60)
    write(lab, "newer")
    operation = interrupt_restore(lab)
    second.kill()
    expect_in("the last coordinator", await_success(lab, operation)["host"], ("h1", "h3"))
    expect_words(lab, "shop", "saved")
    second.start()
    lab.cluster.wait_alive(60)


def a_clone_outlives_its_client(lab):
    """The status names the missing deploy, and the same command completes it on the same copies."""
    words, observer = deploy(lab, "test", "--clone-from", "shop"), lab.cluster.peers[2]
    with doomed_client(lab, *words) as client:
        expect("the clone has begun", any("starts as a copy" in line for line in client.stderr), True)
    await_success(lab, lab.cluster.peers[1].ask("operations")[-1]["id"])
    expect_in("the status", "kith deploy -p test", observer.kith("status", check=False).stdout)
    write(lab, "newer")
    observer.kith(*words, timeout=TIMEOUT_S)
    expect_words(lab, "test", "saved")
    expect_not_in("the status", "operations", observer.kith("status", check=False).stdout)
    expect("its snapshots", [s for s in observer.ask("volume", "snapshots", "shop_db") if s["reason"] == "request"], [])
    remove(lab, "test")


def permissions_are_checked_first(lab):
    """Without every permission that it needs, no operation starts. Logs need `read`."""
    before = lab.cluster.peers[2].ask("operations")
    own = "/operations/" + before[0]["id"]
    refused = [(role, path, body) for role in ("other", "half", "viewer", "deploy:shop") for path, body in (
        ("/stacks/shop/restore", {}), ("/stacks/shop/restore", {"lost": True}), ("/services/shop-files/restore", {"lost": True}),
        ("/backups/shop-files/drill", {}), ("/stacks/other/clone", {"from": "shop"}), (own + "/cancel", None))]
    refused += [("shop", "/stacks/other/clone", {"from": "shop"}), ("shop", "/services/shop-db/restore", {"from": "other-db"}),
                ("shop", "/backups/shop-db/drill", {"from": "other-db"})]
    for role, path, body in refused:
        expect("%s with %s as %s" % (path, body, role), call(lab, role, "POST", path, body)[0], 403)
    expect("the operations", lab.cluster.peers[2].ask("operations"), before)
    expect("the list of another team", call(lab, "other", "GET", "/operations"), (200, []))
    expect("the log of a viewer", call(lab, "viewer", "GET", own)[1]["log"], [])
    expect("the log of its team", [line["level"] for line in call(lab, "shop", "GET", own)[1]["log"]], ["result"] * 2)


def every_operation_has_a_route(lab):
    """A clone, a drill, a restore and a deploy from backups need only one request each."""
    run_over_http(lab, "admin", "POST", "/stacks/copy/clone", {"from": "shop"})
    expect_words(lab, "copy", "newer")
    remove(lab, "copy")
    run_over_http(lab, "admin", "POST", "/backups/shop-db/drill", {})
    run_over_http(lab, "shop", "POST", "/stacks/shop/restore", {})
    expect_words(lab, "shop", "saved")
    remove(lab, "shop")
    run_over_http(lab, "admin", "PUT", "/stacks/shop", {"compose": compose(lab, "shop"), "restore": True})
    expect_words(lab, "shop", "saved")
    lab.cluster.wait_healthy(TIMEOUT_S)


def main():
    if not (release := os.environ.get("KITH_BUILD_0_4_0")):
        raise Skipped("$KITH_BUILD_0_4_0 is not set")
    with CopyCluster(3) as cluster:
        with mock.patch.object(cluster, "build", release):
            cluster.peers[0].start()
        for peer in cluster.peers[1:]:
            peer.start()
        cluster.wait_alive(60)
        return story(*on(Backups(cluster), an_older_daemon_needs_the_client, a_restore_outlives_its_client,
                         a_restore_outlives_its_coordinator, a_clone_outlives_its_client, permissions_are_checked_first,
                         every_operation_has_a_route))


if __name__ == "__main__":
    finish(main)
