#!/usr/bin/python3
"""`kith deploy` exits with the cluster's verdict, and a release lists what it has changed."""
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import expect, expect_not_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402
from test_stacks import Project, has  # noqa: E402

APP = """services:
  app: {image: "${IMAGES}:${TAG:-probe}", entrypoint: [sh, -c, "${COMMAND}"], init: true, restart: always, expose: [80], %s}
"""
SERVE = "exec httpd -f -h /srv"


def newest(project):
    return json.loads(project.kith("release", "show", "-o", "json"))


def a_slow_start_is_no_failure(cluster):
    """The new version is unhealthy at first. It goes live, so the command succeeds."""
    project = Project(cluster, "slow", APP % "healthcheck: {test: test -e /ready, interval: 500ms, retries: 8}",
                      COMMAND="touch /ready; " + SERVE)
    project.kith("deploy")
    project.set(COMMAND="(sleep 16; touch /ready) & " + SERVE)
    has(project.kith("deploy", notes=True), "release 2 of slow is live")
    project.kith("down")


def a_crashing_database_fails_the_deploy(cluster):
    """It has no health check, and each of its processes outlives min_up."""
    project = Project(cluster, "store", APP % "volumes: [rows:/rows]" + "volumes: {rows: {}}\n", COMMAND=SERVE)
    project.kith("deploy")
    project.set(COMMAND="echo corrupt; sleep 2; exit 62")
    output = project.kith("deploy", "-o", "json", status=1)
    has(output, "app | corrupt", "status 62", "returns to release 1")
    expect("the errors", [json.loads(line)["code"] for line in output.splitlines() if line.startswith("{")], ["service_failed"])
    wait("the previous version", lambda: project.states() == {"app": "running"}, 60)
    project.kith("down", "--volumes")


def a_crash_loop_alerts(cluster):
    """A first release fails even if it was live, and each command names the same blocker."""
    project = Project(cluster, "loop", APP % "", COMMAND="sleep 2; exit 62")
    project.kith("deploy", "--detach")
    wait("the alerts", lambda: {"crash-loop", "release-failed"} <= {
        alert["rule"] for alert in cluster.peers[0].ask("alerts") if "loop-app" in json.dumps(alert)}, 180)
    expect("the release", (newest(project)["state"], newest(project)["blocker"]), ("failed", "crash_loop"))
    for words in (("ps",), ("why", "app"), ("rollout", "app", "-o", "json")):
        wait("the blocker in kith " + words[0], lambda: "crash_loop" in project.kith(*words), 60)
    project.kith("down")


def a_site_on_loopback_fails_its_first_deploy(cluster):
    """Its health check passes, but no visitor could reach it."""
    project = Project(cluster, "local", APP % "healthcheck: {test: 'true', interval: 1s}, x-kith: {ingress: local.example}",
                      COMMAND=SERVE + " -p 127.0.0.1:80")
    has(project.kith("deploy", status=1), "make it listen on 0.0.0.0", "may still come up")
    expect("the blocker", newest(project)["blocker"], "loopback_only")
    project.set(COMMAND=SERVE)
    project.kith("deploy")
    project.kith("down")


def an_update_beside_a_broken_service_succeeds(cluster):
    """The update goes live, so the other service is only a warning. A deploy that updates nothing fails."""
    other = "  other: {<<: *base, healthcheck: {test: 'test ! -e /broken', interval: 500ms}}\n"
    project = Project(cluster, "mixed", APP % "" + other, COMMAND=SERVE)
    project.kith("deploy")
    project.inside("other", "touch /broken")
    wait("its failure", lambda: project.states()["other"] == "failed", 60)
    project.set(COMMAND="true; " + SERVE)
    has(project.kith("deploy", notes=True), "warning: other unhealthy", "release 2 of mixed is live")
    has(project.kith("deploy", status=1), "other unhealthy")
    project.kith("down")


def a_later_release_that_takes_over_decides(cluster):
    """The update goes live with a deploy of another service, so the first command must not report a failure."""
    text = APP % "healthcheck: {test: test -e /ready, interval: 500ms, start_period: 5m, start_interval: 500ms}, volumes: [/rows]"
    project = Project(cluster, "both", text + "  other: *base\n", COMMAND="touch /ready; " + SERVE)
    project.kith("deploy")
    project.set(COMMAND="touch /new; " + SERVE)
    with ThreadPoolExecutor(1) as executor:
        first = executor.submit(project.kith, "deploy")
        wait("the new version", lambda: project.inside("app", "ls /new"), 60)
        project.write(text + "  other: {<<: *base, environment: [A=1]}\n")
        project.kith("deploy", "other", "--detach")
        expect("the releases", [r["state"] for r in json.loads(project.kith("releases", "-o", "json"))], ["rolling", "superseded", "live"])
        project.inside("app", "sleep 1; touch /ready")
        first.result()
    expect("the later release", newest(project)["state"], "live")
    project.kith("down", "--volumes")


def changes_are_listed_without_values(cluster):
    """A deploy and its rollback both list them. The plan notes that two images will overlap."""
    project = Project(cluster, "listed", APP % "environment: {WORD: hidden-1, OLD: hidden-2}", COMMAND=SERVE)
    project.kith("deploy")
    project.write(APP % "environment: {WORD: hidden-3, NEW: hidden-4}, deploy: {replicas: 2}")
    expect_not_in("the plan for the same image", "overlap", project.kith("deploy", notes=True))
    project.kith("release", "rollback")
    has(project.kith("releases"), "app: added", "app: +$NEW, -$OLD, $WORD, replicas 1 -> 2", "app: -$NEW, +$OLD, $WORD, replicas 2 -> 1")
    expect_not_in("the releases", "hidden-", project.kith("releases", "-o", "json"))
    project.set(COMMAND=SERVE, TAG="plain")
    project.write(APP % "")
    has(project.kith("deploy", "--dry-run", notes=True), "app: the old and the new image overlap")
    project.write(APP % "deploy: {update_config: {order: stop-first}}")
    expect_not_in("the plan with an order", "overlap", project.kith("deploy", "--dry-run", notes=True))
    project.kith("down")


def main():
    with NetworkedCluster(1) as cluster:
        cluster.probe_image()
        images.write_image(cluster.layout, "plain", [images.layer({})], {"Cmd": ["sleep", "1000"], "Env": ["PATH=/bin"]})
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, changes_are_listed_without_values, a_slow_start_is_no_failure, a_crashing_database_fails_the_deploy,
                         a_crash_loop_alerts, a_site_on_loopback_fails_its_first_deploy, an_update_beside_a_broken_service_succeeds,
                         a_later_release_that_takes_over_decides))


if __name__ == "__main__":
    finish(main)
