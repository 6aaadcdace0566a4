#!/usr/bin/python3
"""From a laptop, a project moves out of Debian 13's own Docker and back, through a real sshd and sudo, while a client writes.

The package is in $KITH_PACKAGES, by default build/packages."""
import json
import os
import pathlib
import shlex
import signal
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, path) for path in ("../../support/labs", "../../../scripts/lib")]
import images  # noqa: E402
from cluster import expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from debian_hosts import DebianHosts, Host, built_packages, run  # noqa: E402
from docker_lab import IMAGE_SETTINGS, MOUNTS, Visitor, make_layer  # noqa: E402
from networked import NetworkedCluster  # noqa: E402

PREINSTALLED = "docker.io,docker-cli,docker-compose,curl"
PORT = 8080
# The health check keeps the import in its switch until the test opens the gate.
PROJECT = {"volumes": {"named": {}}, "services": {"web": {
    "image": "wiki:latest", "restart": "always", "ports": ["%d:80" % PORT],
    "healthcheck": {"test": "test -f /absolute/gate", "interval": "500ms", "start_period": "5m"},
    "volumes": ["named:/named", "/anonymous", "./data:/relative", "/srv/absolute:/absolute"]}}}


def visit(lab: DebianHosts) -> Visitor:
    laptop, address = "/run/netns/" + lab.network.name(lab.laptop), lab.hosts[0].address
    return Visitor(lambda number: NetworkedCluster.get(laptop, address, PORT, "/cgi-bin/write?%d" % number, seconds=1) == "stored")


def expect_writes(host: Host, enter: str, visitor: Visitor) -> None:
    for mount in MOUNTS:
        stored = set(map(int, host.do("%s cat /%s/writes" % (enter, mount)).split()))
        expect("acknowledged writes that /%s lacks" % mount, sorted(set(visitor.acknowledged) - stored), [])


def kill_ssh(lab: DebianHosts) -> None:
    """The laptop's network namespace has only processes of this test."""
    pids = [pid for pid in run("ip", "netns", "pids", lab.network.name(lab.laptop)).split()
            if pathlib.Path("/proc", pid, "comm").read_text(encoding="utf-8") == "ssh\n"]
    expect("ssh runs", bool(pids), True)
    for pid in pids:
        os.kill(int(pid), signal.SIGKILL)


def kith_is_installed_beside_docker(lab: DebianHosts) -> None:
    """The project runs in Docker 26, and `kith setup` does not disturb it."""
    host = lab.hosts[0]
    host.path("/srv/image.tar").write_bytes(make_layer({}))
    host.do("mkdir -p /home/admin/wiki/data /srv/absolute && cat >/home/admin/wiki/compose.yaml", json.dumps(PROJECT))
    host.do("docker import %s /srv/image.tar wiki:latest" % shlex.join(IMAGE_SETTINGS))
    host.do("cd /home/admin/wiki && docker compose up --detach")
    expect_in("the version", "26.", host.do("docker version --format={{.Server.Version}}"))
    with visit(lab):
        lab.kith("setup", "--package", lab.package, "admin@a")


def the_import_survives_a_lost_connection(lab: DebianHosts) -> None:
    """ssh is killed while neither side has clients. The host completes the import, and a repeated command says so."""
    host = lab.hosts[0]
    command = lab.network.command(lab.laptop, [lab.build + "/kith", "import", "docker", "wiki"])
    with visit(lab) as visitor, subprocess.Popen(command, env=lab.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                                 stderr=subprocess.STDOUT, text=True) as process:
        assert process.stdout
        printed = ""
        for line in process.stdout:
            printed += line
            if "stopping Docker's containers" in line:
                kill_ssh(lab)
        expect_in("the output", "the connection has failed", printed)
        expect("the status", process.wait(), 1)
        wait("the instance", lambda: host.do("kith exec wiki-web -- touch /absolute/gate") == "", 120, 0.5)
    expect("containers", host.do("docker ps --quiet"), "")
    expect_writes(host, "kith exec wiki-web --", visitor)
    again = lab.try_kith("import", "docker", "wiki")
    expect_in("the output", "imported already", again.stderr)
    expect("the status", again.returncode, 0)


def the_export_returns_to_docker(lab: DebianHosts) -> None:
    """It uses Debian's Compose, and shows only its warning about a container that the project no longer has."""
    host = lab.hosts[0]
    host.do("docker compose --project-name wiki --file - create", json.dumps({"services": {"former": {"image": "wiki:latest"}}}))
    with visit(lab) as visitor:
        done = lab.try_kith("export", "docker", "wiki")
        expect_in("the output", "now runs in Docker, from /home/admin/wiki-docker", done.stderr)
    warnings = [line for line in done.stderr.splitlines() if line.startswith("warning: Docker:")]
    expect("warnings among %s" % warnings, ["wiki-former-1" in line for line in warnings], [True])
    expect_not_in("the instances", "running", lab.kith("instances"))
    expect_writes(host, "docker exec wiki-web-1", visitor)


def main() -> int:
    images.need("ssh")
    # Docker's overlays cannot lie on that of the host.
    with tempfile.TemporaryDirectory(prefix="kith-docker-") as store:
        with DebianHosts(str(built_packages()["kith"]), ["trixie"], mounts={"/var/lib/docker": store}, preinstalled=PREINSTALLED) as lab:
            return int(story(*on(lab, kith_is_installed_beside_docker, the_import_survives_a_lost_connection,
                                 the_export_returns_to_docker)))


if __name__ == "__main__":
    finish(main)
