#!/usr/bin/python3
"""What visitors and neighbours get during a release, also through an upgrade from 0.4.0, whose build is in $KITH_BUILD_0_4_0."""
import base64
import hashlib
import http.client
import json
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor, wait as wait_for_futures

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Skipped, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster, socket_in  # noqa: E402
from proxied import provide_haproxy  # noqa: E402
from test_stacks import Project  # noqa: E402

WARNING = "until all hosts are upgraded"


def write_stack(cluster, version, password=None, migration="true", **changes):
    """Each version listens on another port. `changes` may have a network, a number of replicas and further services."""
    port, network = 80 + version, changes.get("network", "first")
    route = {"host": "shop.example", "port": port}
    if password:
        route["basic_auth"] = {"users": ["ann:{SHA}" + base64.b64encode(hashlib.sha1(password.encode()).digest()).decode()]}
    base = {"image": "${IMAGES}:probe", "networks": [network], "depends_on": {"migrate": {"condition": "service_completed_successfully"}}}
    services = {
        "migrate": {"image": "${IMAGES}:probe", "entrypoint": ["sh", "-c", migration]},
        "web": {**base, "entrypoint": ["sh", "-c", f"echo v{version} >/srv/ok; exec httpd -f -h /srv -p {port}"], "ports": [f"8080:{port}"],
                "healthcheck": {"test": f"wget -qO- 127.0.0.1:{port}/ok", "interval": "2s"},
                "deploy": {"replicas": changes.get("replicas", 2)}, "x-kith": {"ingress": route}},
        "neighbour": base,
        **{name: {**base, **keys} for name, keys in changes.get("services", {}).items()}}
    return Project(cluster, "shop", "services: %s\nnetworks: {%s: {}}\n" % (json.dumps(services), network))


def visit(cluster, host, password=None):
    """The body, or else the status or the error."""
    headers = {"Authorization": "Basic " + base64.b64encode(b"ann:" + password.encode()).decode()} if password else {}
    connection = http.client.HTTPConnection("shop.example")
    with socket_in(cluster.outside, seconds=60) as connection.sock:
        try:
            connection.sock.connect((cluster.address(host), 80))
            connection.request("GET", "/ok", headers=headers)
            response = connection.getresponse()
            return response.read().decode().strip() if response.status == 200 else response.status
        except OSError as error:
            return repr(error)


def observe(cluster, *passwords):
    """Pairs of a password, or "port", and a response. 307 asks the client to repeat a request that met a reload."""
    seen = {(password, visit(cluster, host, password)) for host in (1, 2) for password in passwords}
    seen |= {("port", cluster.get(cluster.outside, cluster.address(host), 8080, "/ok")) for host in (1, 2)}
    return {pair for pair in seen if pair[1] != 307}


def await_first_version(cluster, project):
    wait("version 1", lambda: expect("responses", observe(cluster, None, "one"), {(None, 401), ("one", "v1"), ("port", "v1")}) or True, 120)
    expect("the neighbour's request", project.inside("neighbour", "wget -qO- web:81/ok"), "v1")


def list_pids(project):
    return sorted(i["pid"] for service in ("web", "neighbour") for i in project.running(service))


def begin_migration(cluster, **changes):
    project = write_stack(cluster, 2, migration="until [ -e /tmp/fail ]; do sleep 1; done; sleep 3; exit 1", network="second", **changes)
    project.kith("deploy", "--detach")
    wait("the migration", lambda: project.running("migrate"), 120)
    return project


def fail_migration(project):
    project.inside("migrate", "touch /tmp/fail")
    wait("the failure", lambda: json.loads(project.kith("releases", "-o", "json"))[0]["state"] == "failed", 120)


def upgrade(cluster, peer):
    peer.signal(signal.SIGTERM)
    peer.wait_end(60)
    peer.kithd = os.path.join(cluster.new_build, "kithd")
    peer.start()
    cluster.wait_alive(60)


def an_upgrade_during_a_migration_restarts_nothing(cluster):
    """The plan warns while a host is outdated. Upgraded hosts return to the routes, ports and networks that serve."""
    project = write_stack(cluster, 1, "one")
    project.kith("deploy")
    await_first_version(cluster, project)
    begin_migration(cluster, replicas=3)
    wait("the replica that 0.4.0 adds at once", lambda: len(project.running("web")) == 3, 120)
    pids, migration = list_pids(project), project.running("migrate")[0]["pid"]
    upgrade(cluster, cluster.peers[0])
    cluster.build = cluster.new_build
    expect_in("the plan", WARNING, write_stack(cluster, 3).kith("deploy", "--dry-run"))
    upgrade(cluster, cluster.peers[1])
    await_first_version(cluster, project)
    expect_not_in("the plan", WARNING, project.kith("deploy", "--dry-run"))
    expect("the migration", [i["pid"] for i in project.running("migrate")], [migration])
    expect("the containers", list_pids(project), pids)
    fail_migration(project)
    wait("the replicas of version 1", lambda: len(project.running("web")) == 2, 120)
    await_first_version(cluster, project)
    expect("new containers", set(list_pids(project)) - set(pids), set())


def watch(cluster, action, *passwords):
    seen = set()
    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(action)
        while wait_for_futures([done], 0.05).not_done:
            seen |= observe(cluster, *passwords)
        done.result()
    return seen


def a_failing_release_changes_nothing(cluster):
    """It drops the password and a replica, changes the port and the network, and gives a path to a new service."""
    def release():
        api = {"expose": [80], "x-kith": {"ingress": {"host": "shop.example", "path": "/ok"}}}
        begin_migration(cluster, replicas=1, services={"api": api})
        await_first_version(cluster, project)
        expect_in("the reason", "progressing (dependency)", project.kith("why", "web"))
        fail_migration(project)

    project = write_stack(cluster, 1, "one")
    pids = list_pids(project)
    expect("responses", watch(cluster, release, None, "one"), {(None, 401), ("one", "v1"), ("port", "v1")})
    expect("the containers", list_pids(project), pids)


def check_rollout(cluster, version, old, new, **changes):
    """No request fails, and no version responds without its own password."""
    project = write_stack(cluster, version, new, **changes)
    before, after = f"v{version - 1}", f"v{version}"
    allowed = {("port", before), ("port", after), (old, before), (new, after)}
    allowed |= {(old, 401) if new else (old, after), (new, 401) if old else (new, before)}
    expect("wrong responses", watch(cluster, lambda: project.kith("deploy"), old, new) - allowed, set())
    wait("the new version", lambda: observe(cluster, new) == {(new, after), ("port", after)}, 60)
    expect("the neighbour's request", project.inside("neighbour", f"wget -qO- web:{80 + version}/ok"), after)


def a_changed_password_switches_with_its_version(cluster):
    check_rollout(cluster, 2, "one", "two", network="second")


def a_dropped_password_stays_for_the_old_version(cluster):
    check_rollout(cluster, 3, "two", None, network="second", replicas=1)


def an_added_password_covers_the_new_version(cluster):
    check_rollout(cluster, 4, None, "four", network="second", replicas=1)


def main():
    if not (release := os.environ.get("KITH_BUILD_0_4_0")):
        raise Skipped("$KITH_BUILD_0_4_0 is not set")
    with NetworkedCluster(2) as cluster:
        cluster.new_build, cluster.build = cluster.build, release
        provide_haproxy(cluster.directory)
        cluster.probe_image()
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, an_upgrade_during_a_migration_restarts_nothing, a_failing_release_changes_nothing,
                         a_changed_password_switches_with_its_version, a_dropped_password_stays_for_the_old_version,
                         an_added_password_covers_the_new_version))


if __name__ == "__main__":
    finish(main)
