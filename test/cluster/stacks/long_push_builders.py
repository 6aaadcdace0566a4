#!/usr/bin/python3
"""`build:` and `kith push` with podman and with a real Docker engine. Only the changed layer is read and sent."""
import os
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from building import Workstation  # noqa: E402
from cluster import Cluster, Skipped, expect, finish, on, story  # noqa: E402
from drivers.docker_engine import DockerEngine  # noqa: E402
from test_push import DOCKERFILE, compose, has, runs  # noqa: E402


def builds_and_pushes(cluster, w):
    name = w.path.name
    w.write({"base.tar": images.layer({"caf\udce9": "not UTF-8", "empty": ""}), "version": b"1",
             "Dockerfile": DOCKERFILE + 'HEALTHCHECK --interval=1s CMD ["/bin/true"]\n'})
    compose(w, build={"context": ".", "labels": ["a=b"]}, image="app:1")
    has(w.kith("deploy"), "with " + w.env["KITH_BUILDER"], "sent 2 of 2", "healthy")
    has(w.kith("deploy"), "is up to date", "unchanged")
    has(w.kith("push", "app:1", "-p", name), "is up to date")
    w.run(w.env["KITH_BUILDER"], "save", "-o", "../app-%s.tar" % name, "app:1")
    has(w.kith("push", "../app-%s.tar" % name, "-p", name), "is up to date")
    w.write({"version": b"2"})
    has(w.kith("deploy"), "sent 1 of 2")
    runs(cluster, name + "-web", b"2")


def podman(cluster):
    """podman builds, and its images and archives are pushed."""
    if not shutil.which("podman"):
        raise Skipped("no podman here")
    builds_and_pushes(cluster, Workstation(cluster, "podman", "podman"))


def mounted_files(cluster):
    """A change is built although only `RUN --mount` reads it, from the context or from a stage."""
    images.need("buildah")
    for name, mount in (("context", "type=bind"), ("stage", "type=bind,from=source")):
        w = Workstation(cluster, name, "buildah")
        w.env["BUILDAH_ISOLATION"] = "chroot"
        steps = DOCKERFILE.replace("COPY version", "RUN --mount=%s,target=/in /bin/busybox cp /in/version" % mount)
        w.write({"base.tar": images.layer({}), "Dockerfile": "FROM scratch AS source\nCOPY version /\n" + steps})
        compose(w, build=".")
        for version in (b"1", b"2"):
            w.write({"version": version})
            has(w.kith("deploy"), "without the cache")
            runs(cluster, name + "-web", version)


def docker(cluster):
    """Docker builds. Layers come from its storage, and from `docker save` if that cannot be read."""
    with subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        with DockerEngine(cluster.folder, "/proc/%d/ns/net" % holder.pid) as engine:
            w = Workstation(cluster, "engine", "docker")
            real, calls = engine.root + "/usr/bin/docker", w.path.parent / "calls"
            w.env.update(DOCKER_HOST=engine.env["DOCKER_HOST"], PATH="%s/bin:%s" % (w.path, engine.env["PATH"]))
            w.write({"bin/docker": '#!/bin/sh\necho "$1" >> %s\nexec %s "$@"\n' % (calls, real)})
            builds_and_pushes(cluster, w)
            expect("exports, but for the test's own", calls.read_text().split().count("save") - 1, 0)

            w.write({"version": b"3", "bin/docker": '#!/bin/sh\n[ "$1" = inspect ] || exec %s "$@"\n%s "$@" | sed s,/data/,/gone/,g\n'
                     % (real, real)})
            has(w.kith("deploy"), "sent 1 of 2")
            runs(cluster, "engine-web", b"3")


def main():
    images.need()
    with Cluster(1) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, podman, mounted_files, docker))


finish(main)
