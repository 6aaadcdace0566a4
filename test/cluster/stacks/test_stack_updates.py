#!/usr/bin/python3
"""Deploys of versions that do not work, on a private network."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import expect, expect_not_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402
from test_stacks import Project, has  # noqa: E402

SERVER = """services:
  server: {image: "${IMAGES}:probe", entrypoint: [sh, -c, "${COMMAND}"], ports: ["8080:80"], %s}
volumes: {rows: {}}
"""


def deploy_wrong_command(cluster, keys, command):
    """Returns whether the first process has been serving all the time."""
    project = Project(cluster, "shop", SERVER % keys, COMMAND="exec httpd -f -h /srv")
    project.kith("deploy")
    before = [i["pid"] for i in project.running("server")]
    project.set(COMMAND=command)
    said = project.kith("deploy", status=1)
    has(said, "rolled back", "| the-cause")
    expect_not_in("a restart of the failed version", "starts again", said[said.rindex("rolled back"):])
    wait("the old version", lambda: cluster.get(cluster.outside, cluster.address(1), 8080, "/ok", seconds=1) == "ok", 60)
    has(cluster.peers[0].kith("logs", re.search(r"kith logs (\w+)", said)[1]), "the-cause")
    same = before == [i["pid"] for i in project.running("server")]
    project.kith("down", "--volumes")
    return same


def a_crash_loop_is_rolled_back(cluster):
    """The deploy fails with the new version's output, and the version that had stopped for the volume runs again."""
    expect("the same process", deploy_wrong_command(cluster, "restart: unless-stopped, volumes: [rows:/rows]", "echo the-cause; exit 3"),
           False)


def a_crash_loop_does_not_replace_a_server(cluster):
    """The failed instance is removed at once, and its output can still be read."""
    expect("the same process", deploy_wrong_command(cluster, "restart: unless-stopped", "echo the-cause; exit 3"), True)


def an_exit_does_not_replace_a_server(cluster):
    """The old version keeps serving, whatever the new one's exit status is."""
    for status in (3, 0):
        expect("the same process", deploy_wrong_command(cluster, "restart: 'no'", "echo the-cause; exit %d" % status), True)


def a_container_survives_a_process_that_runs_out_of_memory(cluster):
    """Only the large process is killed, as in Docker."""
    project = Project(cluster, "memory", "services: {app: {<<: *base, mem_limit: 32m, memswap_limit: 40m, cpu_shares: 512}}")
    project.kith("deploy")
    expect("the status", project.inside("app", "dd if=/dev/zero of=/dev/null count=1 bs=200M; s=$?; sleep 1; echo $s"), "137")
    expect("the plan", project.plan(), {"app": ("unchanged", [])})
    expect_not_in("the short table", "sha256:", project.kith("commands"))
    has(project.kith("commands", "-o", "wide"), "sha256:")
    project.kith("down")


def pre_stop_runs_in_the_container(cluster):
    """It has the service's variables, and its own user and directory if it names them."""
    project = Project(cluster, "hooks", """x-say: &say [sh, -c, 'echo "$$WORD from $$(id -u) in $$(pwd)."']
services:
  same: {<<: *base, user: "7", working_dir: /bin, environment: {WORD: bye}, pre_stop: [{command: *say}]}
  other: {<<: *base, user: "7", environment: {WORD: bye}, pre_stop: [{command: *say, user: "0", working_dir: /etc}]}
""")
    project.kith("deploy")
    project.kith("stop", "same", "other")
    wait("the first hook", lambda: "bye from 7 in /bin." in project.kith("logs", "same"), 60)
    wait("the second hook", lambda: "bye from 0 in /etc." in project.kith("logs", "other"), 60)
    project.kith("down")


def an_exit_before_the_first_check_fails_the_deploy(cluster):
    """Status 0 is no success for a server, unlike for a migration."""
    text = "services:\n  boot: {<<: *base, entrypoint: ['true'], healthcheck: {test: 'false'}}\n"
    project = Project(cluster, "early", text)
    has(project.kith("deploy", status=1), "status 0 before its health check passed")
    project.write(text + "  app: {<<: *base, depends_on: {boot: {condition: service_completed_successfully}}}\n")
    project.kith("deploy")
    project.kith("down")


def a_new_secret_restarts_its_users(cluster):
    """`kith secret set --restart` gives running containers the new value, and does not repeat a migration."""
    project = Project(cluster, "rotated", """services:
  migrate: {<<: *base, command: "true", restart: "no", secrets: [word]}
  app: {<<: *base, secrets: [word], depends_on: {migrate: {condition: service_completed_successfully}}}
secrets: {word: {external: true}}
""")

    def set_secret(value, *flags):
        (project.path / "value").write_text(value)
        return project.kith("secret", "set", "word", "value", *flags, notes=True)

    def outdated():
        return cluster.peers[0].ask("secret", "list")[0]["outdated"]

    set_secret("first")
    project.kith("deploy")
    has(set_secret("second"), "`kith restart SERVICE`")
    wait("the instance with the previous value", lambda: outdated() == ["rotated-app/0"], 60)
    expect("advice to restart", "kith restart" in set_secret("third", "--restart", "--timeout", "120s"), False)
    expect("the value", project.inside("app", "cat /run/secrets/word"), "third")
    expect("outdated instances", outdated(), [])
    changes = [entry["kind"] for entry in cluster.peers[0].ask("blame", "service", "rotated-migrate")]
    expect("restarts of the migration", changes.count("restart"), 0)
    project.kith("down")


def main():
    with NetworkedCluster(1) as cluster:
        cluster.probe_image()
        images.write_image(cluster.layout, "plain", [images.layer({})], {"Cmd": ["sleep", "1000"], "Env": ["PATH=/bin"]})
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, an_exit_does_not_replace_a_server, a_crash_loop_is_rolled_back,
                         a_crash_loop_does_not_replace_a_server,
                         a_container_survives_a_process_that_runs_out_of_memory,
                         pre_stop_runs_in_the_container, a_new_secret_restarts_its_users,
                         an_exit_before_the_first_check_fails_the_deploy))


if __name__ == "__main__":
    finish(main)
