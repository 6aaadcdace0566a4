#!/usr/bin/python3
"""Deploys and `compose config` over HTTP, with images from a registry."""
import concurrent.futures
import json
import os
import pathlib
import socket
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "..")]
sys.path.insert(0, os.path.join(HERE, "../../support/labs"))
import images  # noqa: E402
from cluster import Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402
from test_api import call  # noqa: E402
from test_stacks import Project, has  # noqa: E402

COMPOSE = """services:
  web:
    image: ${IMAGE}
    network_mode: host
    stop_grace_period: 200ms
    x-kith: {stop: {after: "off"}}
    environment: [WORD, HOST_ONLY, "OTHER=${HOST_ONLY}"]
    secrets: [key]
    volumes: [rows:/rows]
  extra: {image: "${IMAGE}", profiles: [more], network_mode: host}
volumes: {rows: }
secrets: {key: {environment: WORD}}
"""


def send(cluster, method, path, body=None):
    status, _, answer = call(cluster.peers[0], method, path, body, {"Authorization": "Bearer " + cluster.team})
    return status, answer["error"]["text"] if status >= 400 else answer


def deploy(cluster, text=COMPOSE, stack="shop", word="one", **options):
    return send(cluster, "PUT", "/stacks/" + stack, {"compose": text, "variables": {"IMAGE": cluster.image, "WORD": word}, **options})


def steps(answer):
    return {step["service"]: step["action"] for step in answer["plan"]}


def a_stack_is_deployed(cluster):
    """A token for the stack plans, deploys and updates it. The daemon's environment stays out, and the CLI agrees."""
    def inside():
        wait("the stack", lambda: all(s["settled"] for s in send(cluster, "GET", "/stacks/shop")[1]["services"]), 120)
        return cluster.peers[0].kith("exec", "shop-web", "--", "sh", "-c", "echo $WORD,$HOST_ONLY,$OTHER; cat /run/secrets/key").split()

    status, answer = deploy(cluster, dry_run=True, profiles=["more"])
    expect("a dry run: %s" % answer, (status, steps(answer)), (200, {"web": "create", "extra": "create"}))
    has(" ".join(answer["notes"]), "HOST_ONLY", "cannot fail over")
    expect("the stack after it", send(cluster, "GET", "/stacks/shop"), (404, "there is no stack shop: GET /api/v1/stacks lists them"))
    status, answer = deploy(cluster)
    expect("a deploy", (status, steps(answer), "command" in answer), (202, {"web": "create"}, True))
    expect("what the container has", inside(), ["one,,", "one"])
    expect("volumes by stack", [len(send(cluster, "GET", "/volumes?stack=" + name)[1]) for name in ("shop", "other")], [1, 0])

    del os.environ["HOST_ONLY"]
    p = Project(cluster, "shop", "", IMAGE=cluster.image, WORD="one")
    (p.path / "compose.yaml").write_text(COMPOSE)
    plan = json.loads(p.kith("deploy", "--dry-run", "-o", "json", token=cluster.team))
    expect("the plan of kith deploy", steps({"plan": plan}), {"web": "unchanged"})
    expect("compose config", send(cluster, "POST", "/compose/config",
                                  {"compose": COMPOSE, "name": "shop", "variables": {"IMAGE": cluster.image, "WORD": "one"}}),
           (200, json.loads(p.kith("compose", "config", "-o", "json"))))
    cluster.registry.stop()
    expect("an update without the registry", steps(deploy(cluster, word="two")[1]), {"web": "update"})
    expect("what the container has", inside(), ["two,,", "two"])
    status, text = deploy(cluster, pull=True)
    expect("a pull without the registry: " + text, (status, "cannot read the image" in text), (400, True))


def permissions_are_checked(cluster):
    """The token deploys neither another stack nor what reaches the host."""
    expect("another stack", deploy(cluster, stack="other")[0], 403)
    status, text = deploy(cluster, "services: {web: {image: '${IMAGE}', privileged: true}}")
    expect("a privileged container: " + text, (status, "node:*" in text), (403, True))
    expect_in("without a token", call(cluster.peers[0], "PUT", "/stacks/shop", {"compose": COMPOSE})[0], (401, 403))


def local_files_are_refused(cluster):
    """Each way to name a file is refused with its line, though the daemon could read the file."""
    path = pathlib.Path(cluster.folder, "local.yaml")
    path.write_text("services: {base: {image: leaked}}")
    for keys, top in (("env_file: %s" % path, ""), ("env_file: [{path: .env, required: false}]", ""), ("label_file: %s" % path, ""),
                      ("extends: {file: %s, service: base}" % path, ""), ("user: a", "include: [%s]" % path),
                      ("secrets: [s]", "secrets: {s: {file: %s}}" % path),
                      ("configs: [s]", "configs: {s: {file: %s}}" % path), ("volumes: [./a:/a]", ""), ("volumes: ['~/a:/a:ro']", ""),
                      ("user: a", "  local: {image: 'oci:%s/images:plain'}" % cluster.folder)):
        body = {"compose": "name: shop\nservices:\n  web: {image: web, %s}\n%s" % (keys, top)}
        for method, route in (("PUT", "/stacks/shop"), ("POST", "/compose/config")):
            status, text = send(cluster, method, route, body)
            expect("%s %s: %s" % (keys, top, text), (status, "leaked" in text), (400, False))
            has(text, "compose.yaml:", "cannot use local files", "kith deploy")


def bad_requests_are_refused(cluster):
    """Wrong options and files that expand without bound get a reason."""
    aliases = "x-0: &a0 [x, x]\n" + "".join("x-%d: &a%d [*a%d, *a%d]\n" % (n + 1, n + 1, n, n) for n in range(60))
    for body, status, part in (({"compose": aliases}, 400, "100000 values"), ({"compose": "a: " + "[" * 900000}, 400, "compose.yaml:1"),
                               ({"compose": COMPOSE, "dryrun": True}, 400, "dry_run"), ({"compose": 7}, 400, "a string"),
                               ({"compose": COMPOSE, "variables": {"A": 1}}, 400, "strings"), ([], 400, "JSON object"),
                               (COMPOSE, 400, "not valid JSON")):
        got, text = send(cluster, "PUT", "/stacks/shop", body)
        expect("%.60s: %.200s" % (body, text), (got, part in text), (status, True))
    has(send(cluster, "PUT", "/stacks/shop?dry_run=true", {"compose": COMPOSE})[1], "into the body")


def a_slow_registry_blocks_nothing(cluster):
    """While four deploys wait for a registry, other requests are served, and a fifth deploy gets 429."""
    with socket.create_server((cluster.address(1), 0)) as silent, concurrent.futures.ThreadPoolExecutor(4) as pool:
        silent.settimeout(60)
        text = "services: {web: {image: '%s:%d/web'}}" % silent.getsockname()
        waiting = [pool.submit(deploy, cluster, text) for _ in range(4)]
        connections = [silent.accept()[0] for _ in waiting]
        expect("another request", send(cluster, "GET", "/stacks")[0], 200)
        expect("a fifth deploy", deploy(cluster, text)[0], 429)
        silent.close()
        for connection in connections:
            connection.close()
        expect("the four", [future.result()[0] for future in waiting], [400] * 4)
    wait("a free worker", lambda: deploy(cluster, dry_run=True)[0] == 200, 30)


def main():
    images.need()
    os.environ["HOST_ONLY"] = "leaked"
    with Cluster(1) as cluster:
        cluster.layout = os.path.join(cluster.folder, "images")
        images.write_image(cluster.layout, "plain", [images.layer({})], {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000"]})
        cluster.registry = images.Registry(cluster.folder, cluster.address(1) + ":5000")
        cluster.registry.push(cluster.layout, "plain", "app:1")
        cluster.image = cluster.registry.addr + "/app:1"
        cluster.start()
        cluster.wait_alive(60)
        roles = pathlib.Path(cluster.folder, "roles.yaml")
        roles.write_text("role: team\nrules: [{may: run, on: 'stack:shop'}]\n")
        cluster.peers[0].kith("role", "apply", str(roles))
        cluster.team = cluster.peers[0].ask("token", "create", "team", "--role", "team")["token"]
        cluster.admin_token = cluster.peers[0].ask("token", "create", "root", "--role", "admin")["token"]
        try:
            return story(*on(cluster, a_stack_is_deployed, permissions_are_checked, local_files_are_refused, bad_requests_are_refused,
                             a_slow_registry_blocks_nothing))
        finally:
            cluster.registry.stop()


if __name__ == "__main__":
    finish(main)
