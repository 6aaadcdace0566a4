#!/usr/bin/python3
"""Root imports a project with `build:` on a Debian 13 server, and then deploys it there. Debian's Docker has no BuildKit.

The package is in $KITH_PACKAGES, by default build/packages."""
import json
import os
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, path) for path in ("../../support/labs", "../../../scripts/lib")]
import images  # noqa: E402
from cluster import expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from debian_hosts import DebianHosts, Host, built_packages  # noqa: E402
from long_docker_ssh import PREINSTALLED  # noqa: E402

BASE = 'FROM scratch\nADD base.tar /\nENV PATH=/bin\nCMD ["sleep", "9999"]\n'
NOTES = BASE + "VOLUME /state\nRUN <<END\necho %s >/version\nEND\n"
SERVICE = {"stop_signal": "SIGKILL", "restart": "always"}
HOST = "--builder host --build-memory 0"  # not every machine gives its hosts a memory controller


def write_project(host: Host, name: str, dockerfile: str, **services: dict[str, object]) -> None:
    host.do("mkdir -p /srv/" + name)
    directory = host.path("/srv/" + name)
    (directory / "base.tar").write_bytes(images.layer({"tmp": None}))
    (directory / "Dockerfile").write_text(dockerfile, encoding="utf-8")
    project = {"services": {key: SERVICE | keys for key, keys in services.items()}, "volumes": {"rows": {}}}
    (directory / "compose.yaml").write_text(json.dumps(project), encoding="utf-8")


def deploy(host: Host, name: str, flags: str = "", status: int = 0) -> str:
    done = host.run("cd /srv/%s && kith deploy %s 2>&1" % (name, flags))
    expect("the status after " + done.stdout[-1500:], done.returncode, status)
    return done.stdout


def prepare(lab: DebianHosts) -> None:
    host = lab.hosts[0]
    write_project(host, "notes", NOTES % "one", app={"build": "."}, db={"image": "team/base:1"})
    host.do("""cd /srv/notes && docker import --change='ENV PATH=/bin' --change='CMD ["sleep", "9999"]' base.tar team/base:1""")
    host.do("cd /srv/notes && docker compose up --detach && docker compose exec app sh -c 'echo kept >/state/file'")
    lab.kith("setup", "--package", lab.package, "root@a")
    host.do("kith import docker notes")


def a_dry_run_keeps_the_imported_volume(lab: DebianHosts) -> None:
    """Nothing was built yet, so only the imported image shows the VOLUME."""
    expect_not_in("the plan", "stops using", deploy(lab.hosts[0], "notes", "--dry-run --builder docker"))


def a_dry_run_shows_a_refusal(lab: DebianHosts) -> None:
    """It does so for a builder that the user has chosen, and for that of the host."""
    host = lab.hosts[0]
    for status, flag in ((0, " --dry-run"), (1, "")):
        expect_in("the output", "does not support here-documents", deploy(host, "notes", "--builder docker" + flag, status))
    write_project(host, "linked", BASE + "COPY --link Dockerfile /\n", app={"build": "."})
    output = deploy(host, "linked", "--dry-run --builder-image none " + HOST)
    for part in ("a deploy is refused", "buildah 1.39 does not support --link", "create"):
        expect_in("the output", part, output)
    expect_not_in("the output", "refused", deploy(host, "linked", "--dry-run " + HOST))


def a_clone_gets_imported_images(lab: DebianHosts) -> None:
    """No registry has team/base:1."""
    host = lab.hosts[0]
    write_project(host, "cal", "", db={"image": "team/base:1", "volumes": ["rows:/rows"], "x-kith": {"data": {"snapshots": 2}}})
    host.do("cd /srv/cal && docker compose up --detach && docker compose exec db sh -c 'echo row >/rows/file' && kith import docker cal")
    expect_in("the output", "db gets the image of cal", deploy(host, "cal", "-p cal2 --clone-from cal"))
    expect("the clone's data", host.do("kith exec cal2-db -- cat /rows/file"), "row")
    expect_in("its next deploy", "unchanged", deploy(host, "cal", "-p cal2"))


def the_server_builds_what_docker_cannot(lab: DebianHosts) -> None:
    """The host's buildah is chosen, without ssh. The imported volume stays."""
    host = lab.hosts[0]
    host.path("/srv/notes/Dockerfile").write_text(NOTES % "two", encoding="utf-8")
    can_limit = "memory" in host.do("cat /sys/fs/cgroup/cgroup.controllers")
    output = deploy(host, "notes", status=0 if can_limit else 1)
    expect_in("the output", "so this deploy uses --builder host", output)
    if not can_limit:
        expect_in("the advice", "--build-memory 0", output)
        output = deploy(host, "notes", HOST)
    expect_in("the output", "with buildah 1.39", output)
    expect("the files", host.do("kith exec notes-app -- cat /version /state/file").split(), ["two", "kept"])


def a_short_name_is_on_docker_hub(lab: DebianHosts) -> None:
    """Debian's buildah has no default registry. Here a closed port of the host stands for Docker Hub."""
    host = lab.hosts[0]
    host.do("cat >/etc/containers/registries.conf.d/hub.conf", '[[registry]]\nprefix = "docker.io"\nlocation = "localhost:1"\n')
    write_project(host, "short", "FROM team/absent:1\n", app={"build": "."})
    expect_in("the output", "localhost:1", deploy(host, "short", HOST, status=1))


def buildah_works_after_setup(lab: DebianHosts) -> None:
    """As a local builder it needs netavark, which Debian's package only recommends."""
    write_project(lab.hosts[0], "local", BASE, app={"build": "."})
    deploy(lab.hosts[0], "local", "--builder buildah")


def a_host_build_needs_no_netavark(lab: DebianHosts) -> None:
    """Earlier versions of `kith setup` did not install it. The project comes from a laptop."""
    host, project = lab.hosts[0], lab.directory / "sent"
    host.do("rm -f /usr/lib/podman/netavark")
    project.mkdir()
    (project / "base.tar").write_bytes(images.layer({"tmp": None}))
    (project / "Dockerfile").write_text(BASE + "RUN echo sent >/version\n", encoding="utf-8")
    (project / "compose.yaml").write_text(json.dumps({"services": {"app": SERVICE | {"build": "."}}}), encoding="utf-8")
    lab.kith("deploy", *HOST.split(), cwd=str(project))
    expect("the file", host.do("kith exec sent-app -- cat /version"), "sent")
    (lab.directory / "outside.env").write_text("A=1\n", encoding="utf-8")
    refused = lab.try_kith("deploy", *HOST.split(), "--env-file", "../outside.env", cwd=str(project)).stderr
    expect_in("the refusal", "KITH_SHARE", refused)
    expect_not_in("the refusal", "stopped responding", refused)


def an_interrupted_build_ends(lab: DebianHosts) -> None:
    """Without ssh, no closed connection ends it. It also reads files outside the project."""
    host = lab.hosts[0]
    write_project(host, "slow", BASE + "RUN sleep 876\n", app={"build": ".", "env_file": "../outside.env"})
    host.path("/srv/outside.env").write_text("A=1\n", encoding="utf-8")
    host.do("systemd-run --unit slow --working-directory /srv/slow kith deploy " + HOST)
    wait("the build", lambda: host.run("pgrep -f 'sleep 87[6]' || ! systemctl is-active slow").returncode == 0, 60)
    expect("it runs: " + host.do("journalctl --unit slow"), host.run("systemctl is-active slow").stdout, "active\n")
    host.do("systemctl kill --kill-whom main --signal INT slow")
    wait("its end", lambda: not host.run("pgrep -f 'sleep 87[6]'; ls -d /var/lib/kith/builds/build-*").stdout, 60)
    expect_in("its output", "interrupted", wait("the journal", lambda: host.do("journalctl --unit slow | grep kith:"), 30))


def main() -> int:
    images.need("ssh")
    # Overlays cannot lie on that of the host.
    with tempfile.TemporaryDirectory(prefix="kith-docker-") as docker, tempfile.TemporaryDirectory(prefix="kith-buildah-") as buildah:
        mounts = {"/var/lib/docker": docker, "/var/lib/containers": buildah}
        with DebianHosts(str(built_packages()["kith"]), ["trixie"], mounts=mounts, preinstalled=PREINSTALLED) as lab:
            prepare(lab)
            steps = on(lab, a_dry_run_keeps_the_imported_volume, a_dry_run_shows_a_refusal, a_clone_gets_imported_images,
                       the_server_builds_what_docker_cannot, buildah_works_after_setup, a_host_build_needs_no_netavark,
                       a_short_name_is_on_docker_hub, an_interrupted_build_ends)
            return int(story(*steps, independent=True))


if __name__ == "__main__":
    finish(main)
