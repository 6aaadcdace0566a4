#!/usr/bin/python3
"""Dockerfiles build as they do with BuildKit, or are refused by name: on a host, with its builder image, and with old local builders.

All runs in the host's network namespace, which has no route to a public registry. The builder image is made of conda-forge's buildah.
"""
import gzip
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, path) for path in ("../../support/labs", "../../../scripts/lib")]
import images  # noqa: E402
from building import SYSTEM, Workstation, builder_layer  # noqa: E402
from cluster import Skipped, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from dockerfile_cases import COMMON, DOWNLOAD, VARIANTS, Case  # noqa: E402
from drivers.docker_engine import COMPOSE_VERSION, DockerEngine, unpack_docker  # noqa: E402
from fetch import from_conda  # noqa: E402
from networked import NetworkedCluster, inside  # noqa: E402

REGISTRY, SERVER = "127.0.0.1:5000", "127.0.0.1:8000"
BASE, WITH_VOLUME, BUILDER = (REGISTRY + name for name in ("/base:1", "/with-volume:1", "/builder:1"))
REFUSED = {"COPY --chmod=symbolic": "a symbolic mode in --chmod", "secret env": "a secret with env=", "RUN --network": "RUN --network=none"}
NEWEST = "COPY --link a.txt /\n"  # no Debian up to 13 can build this


class Download(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", str(len(DOWNLOAD)))
        self.end_headers()
        self.wfile.write(DOWNLOAD)


def publish_images(cluster, registry, builder):
    made = {"created": "2026-01-01T00:00:00Z"}
    base = images.layer({"etc/base": "base\n", "state": None, **SYSTEM})
    for name, layer, config in ((BASE, base, {}), (WITH_VOLUME, base, {"Volumes": {"/state": {}}}), (BUILDER, builder, {})):
        tag = name.split("/")[1]
        images.write_image(cluster.layout, tag, [layer], {"Env": ["PATH=/bin"], **config}, lambda tar: gzip.compress(tar, 0, mtime=0),
                           overrides={**made, "history": [{**made, "created_by": "test"}]})
        registry.push(cluster.layout, tag, tag)


class Project(Workstation):
    """A stack with a service for each case. Without a local builder, the host builds it."""

    def __init__(self, cluster, name, builder=""):
        super().__init__(cluster, name, builder)
        self.name, self.on_host, self.cases = name, not builder, {}
        self.builds = pathlib.Path(cluster.folder, "builds")
        conf = pathlib.Path(cluster.folder, "registries.conf")
        conf.write_text('unqualified-search-registries = []\n[[registry]]\nlocation = "%s"\ninsecure = true\n' % REGISTRY)
        self.env.update(KITH_BUILD_DIR=str(self.builds), CONTAINERS_REGISTRIES_CONF=str(conf))

    def use(self, *cases):
        self.cases = {"c%d" % number: case for number, case in enumerate(cases)}
        for service, case in self.cases.items():
            shutil.rmtree(self.path / service, ignore_errors=True)
            self.write({service + "/" + name: text for name, text in case.context(BASE, SERVER).items()})
        return self

    def start_deploy(self, *flags, image=BUILDER):
        services = {service: {"build": {"context": service, **case.build}, "command": ["sleep", "9999"], "stop_signal": "SIGKILL",
                              "network_mode": "none"} for service, case in self.cases.items()}
        self.write({"compose.yaml": json.dumps({"services": services, "secrets": {"token": {"file": "token"}}}), "token": "hush"})
        if self.on_host:
            self.run("tar", "-cf", "../project.tar", ".")
            flags = ("--archive", "../project.tar", "--builder-image", image, "--build-memory", "1GiB", *flags)
        return self.start("deploy", "-p", self.name, *flags)

    def deploy(self, *flags, status=0, image=BUILDER):
        with self.start_deploy(*flags, image=image) as process:
            try:
                output = process.communicate(timeout=480)[0]
            finally:
                process.kill()
        if status is not None:
            expect("the status after " + output[-3000:], process.returncode, status)
        return output

    def result(self, service="c0"):
        return self.cluster.execute("%s-%s" % (self.name, service), "cat", "/result").split()

    def check_results(self):
        wrong = {case.name: found for service, case in self.cases.items() if (found := self.result(service)) != case.result.split()}
        expect("wrong results", wrong, {})
        for service, case in self.cases.items():
            if case.setting:
                expect_in(case.name, case.setting, self.kith("service", "%s-%s" % (self.name, service), "--file"))

    def build_or_refuse(self, *cases):
        """Returns the names of the cases that are refused or warned of. All others must have their result."""
        self.use(*cases)
        named = set()
        while True:
            output = self.deploy(status=None, image="none")
            found = set(re.findall(r"\b(c\d+): Dockerfile:\d+: .* does not support ", output))
            if not found:
                break
            named |= {self.cases.pop(service).name for service in found}
        expect_in("the output", "release 1 of %s is live" % self.name, output[-3000:])
        self.check_results()
        self.remove()
        return named

    def remove(self):
        self.kith("down", self.name, "--volumes")


def named(*names):
    return [case for case in COMMON + VARIANTS if case.name in names]


def processes(pattern):
    return subprocess.run(["pgrep", "-af", pattern], capture_output=True, text=True, check=False).stdout


# ---- on a host ----

def the_image_is_pulled_only_if_needed(cluster):
    """The host's own buildah builds what it can. Without the image, the rest is refused by name, and nothing changes."""
    p = Project(cluster, "plain").use(Case("plain", "COPY a.txt /result", "a"))
    p.deploy()
    expect("requests for the builder image", cluster.registry.asked("/builder/"), 0)
    p.use(Case("newer", NEWEST + "COPY b.txt /result", "b"))
    for image, reason in (("none", ""), (REGISTRY + "/absent:1", "cannot use the builder image"), (BASE, "cannot start it")):
        output = p.deploy(status=1, image=image)
        for part in (reason, "c0: Dockerfile:2: buildah 1.", "does not support --link (buildah 1.41 does): remove", "--builder-image"):
            expect_in("the refusal", part, output)
    expect("the result", p.result(), ["a"])
    expect_in("the output", "with buildah 1.43", p.deploy())
    requests = cluster.registry.asked("/builder/")
    expect_in("the output", "unchanged", p.deploy())
    expect("further requests", cluster.registry.asked("/builder/"), requests)
    p.check_results()
    p.remove()


def common_syntax_builds(cluster):
    """48 of the 51 cases have BuildKit's result, and so have the variants. The others are refused by name."""
    p = Project(cluster, "common")
    for case in named(*REFUSED):
        expect_in(case.name, "does not support " + REFUSED[case.name], p.use(case).deploy(status=1))
    expect("cases", (len(COMMON), len(REFUSED)), (51, 3))
    p.use(*[case for case in COMMON + VARIANTS if case.name not in REFUSED])
    expect("warnings", re.findall(r"warning: .*does not support.*", p.deploy()), [])
    p.check_results()
    p.remove()


def rewritten_steps_suit_the_image_too(cluster):
    """The cases that the host's buildah has built have the same result with the builder image."""
    cases = named("only glob, no match", "cache mount private", "RUN writes below VOLUME", "ARG inherited from parent stage",
                  "dockerignore !**/glob", "a bind mount lacks ignored files", "Dockerfile.dockerignore after a rewrite", "secret file",
                  "HEALTHCHECK", "HEALTHCHECK --start-interval", "the owners of WORKDIR")
    p = Project(cluster, "again")
    p.use(*[Case(c.name, c.steps + "\nCOPY --link --from=BASE /etc/base /", c.result, c.files, c.build, c.setting) for c in cases])
    expect("builds with the image", p.deploy().count("with buildah 1.43"), len(cases))
    p.check_results()
    p.remove()


def a_refusal_can_be_overridden(cluster):
    """With --ignore build.syntax, a step that should have no network is built with the host's."""
    p = Project(cluster, "anyway").use(*named("RUN --network"))
    expect_in("the output", "warning: c0: Dockerfile:2:", p.deploy("--ignore", "build.syntax"))
    expect("the result", p.result(), DOWNLOAD.decode().split())
    p.remove()


def remaining_differences_are_named(cluster):
    """With both builders: an ARG that an ENV of the base image hides, and wildcards that match nothing in a stage."""
    p = Project(cluster, "named")
    for first in ("", NEWEST):
        p.use(Case("ARG", first + "ARG PATH=/bin:/more\nRUN echo $PATH >/result", ""))
        expect_in("the output", "does not support an ARG that overrides an ENV", p.deploy("--build-cache", "0"))
        expect("the result", p.result(), ["/bin"])
        steps = "FROM BASE AS one\nCOPY a.txt /\nFROM BASE\n" + first + "COPY --from=one /%s* /"
        expect_not_in("the output", "does not support", p.use(Case("a match", steps % "a.", "")).deploy())
        expect_in("the output", "whose wildcards match nothing", p.use(Case("no match", steps % "none", "")).deploy(status=1))
    p.remove()


def volumes_of_a_base_image_keep_writes(cluster):
    """Only the pull shows that the base image has a volume. Without a newer builder, a warning names it."""
    p, steps = Project(cluster, "state"), "FROM %s\nRUN echo kept >/state/file\nRUN cat /state/file >/result" % WITH_VOLUME
    for text in (steps, steps + " || true"):  # an old builder fails, or builds something else
        p.use(Case(text, text, "kept")).deploy("--build-cache", "0")
        p.check_results()
    output = p.deploy(image="none")
    expect("a warning in " + output, "below a VOLUME of the base image" in output, p.result() != ["kept"])
    p.remove()


def changed_files_are_built(cluster):
    """No builder takes a stale layer for files that only a mount reads. The newer one still caches those of the context."""
    stage = "FROM BASE AS one\nCOPY a.txt /\nFROM BASE\n"
    steps = ["%s%sRUN --mount=%s,target=/in cat /in/a.txt >/result" % (stage, first, mount)
             for first in ("", "COPY --link b.txt /\n") for mount in ("type=bind,from=one", "source=.", "type=bind")]
    p = Project(cluster, "changes")
    for version in ("first", "second"):
        p.use(*[Case(text, text, version, {"a.txt": version, ".dockerignore": "src"}) for text in steps])
        p.deploy()
        p.check_results()
    expect_in("the output", "changes-c5:latest is up to date", p.deploy("c5"))
    p.remove()


def cache_mounts_persist(cluster):
    """Each stack has its own, with both builders. The stack that was built longest ago loses them first."""
    count = "RUN --mount=type=cache,target=/c dd if=/dev/zero of=/c/fill bs=1M count=%d && echo run >>/c/runs && cat /c/runs >/result"

    def runs(p, *flags, mebibytes=0):
        p.deploys = getattr(p, "deploys", 0) + 1
        p.use(*[Case("", "%sRUN echo %s %d\n%s" % (first, p.name, p.deploys, count % mebibytes), "") for first in ("", NEWEST)])
        return p.deploy(*flags), [len(p.result(service)) for service in p.cases]

    old, new = Project(cluster, "old"), Project(cluster, "new")
    expect("runs", [runs(p, mebibytes=60)[1] for p in (old, old, new)], [[1, 1], [2, 2], [1, 1]])
    output, counted = runs(new, "--build-cache", "400MiB", mebibytes=60)
    expect_in("the output", "emptied the cache mounts of the stack old", output)
    expect_not_in("the output", "of the stack new", output)
    expect("runs", [counted, runs(old)[1], runs(new, "--build-cache", "0")[1]], [[2, 2], [1, 1], [3, 3]])
    expect("what is left", os.listdir(old.builds), ["locks"])
    old.remove()
    new.remove()


def the_image_stays_in_the_sandbox(cluster):
    """Its builds have the memory limit and the low priority, end with the deploy, and leave no files or mounts."""
    report = "RUN cat /proc/self/oom_score_adj >/result; cut -d' ' -f19 /proc/self/stat >>/result"
    p = Project(cluster, "limits").use(Case("limits", NEWEST + report, "1000 %d" % max(10, os.nice(0))))
    p.deploy()
    p.check_results()
    p.use(Case("greedy", NEWEST + "RUN dd if=/dev/zero of=/dev/null bs=600M count=1", ""))
    expect_in("the output", "out of memory at its limit of 300 MiB", p.deploy("--build-memory", "300MiB", status=1))
    sleep = "sleep 600.%d" % os.getpid()
    p.use(Case("slow", NEWEST + "RUN touch /half-built; %s; true" % sleep, ""))
    with p.start_deploy() as process:
        try:
            wait("the build", lambda: list(p.builds.glob("cache/image/overlay/*/diff/half-built")) and processes(sleep), 240)
            expect_not_in("the mounts", str(p.builds), pathlib.Path("/proc/self/mountinfo").read_text(encoding="utf-8"))
            process.terminate()
            expect("the status", process.wait(120), 1)
        finally:
            process.kill()
    expect("leftovers", (processes(sleep), list(p.builds.glob("build-*")), list(p.builds.rglob("half-built"))), ("", [], []))
    p.remove()


# ---- local builders ----

def local_buildah_is_never_silent(cluster):
    """Debian's buildah builds each case as BuildKit does, or names what it lacks."""
    lacking = Project(cluster, "local", "buildah").build_or_refuse(*COMMON, *VARIANTS)
    newer = {"COPY --link", "COPY --parents", "COPY --exclude", "RUN heredoc", "RUN cat heredoc", "COPY heredoc", "cache mount relative",
             "bind mount relative", "bind mount target=.", "pattern expansion", "HEALTHCHECK --start-interval", "ADD --checksum",
             "--exclude from a stage", "--exclude with several sources", "a script with #!"}
    expect("needless refusals", lacking - newer - set(REFUSED), set())


SILENT_IN_OLD_BUILDERS = ("ARG inherited from parent stage", "RUN writes below VOLUME", "dockerignore !**/glob", "RUN heredoc",
                          "Dockerfile.dockerignore", "Dockerfile.dockerignore after a rewrite")


def podman_is_never_silent(cluster):
    """podman is judged by the version of its buildah."""
    if not shutil.which("podman"):
        raise Skipped("no podman here")
    lacking = Project(cluster, "podman", "podman").build_or_refuse(*named("COPY --link", *SILENT_IN_OLD_BUILDERS))
    expect("refusals", lacking - {"RUN heredoc"}, {"COPY --link"})


def classic_docker_is_never_silent(cluster):
    """Docker without BuildKit is an old builder too."""
    with DockerEngine(cluster.folder, cluster.host(cluster.peers[0])) as engine:
        p = Project(cluster, "classic", "docker")
        p.env.update(DOCKER_HOST=engine.env["DOCKER_HOST"], PATH=engine.env["PATH"], DOCKER_BUILDKIT="0")
        expect("refusals", p.build_or_refuse(*named(*SILENT_IN_OLD_BUILDERS)), {"RUN heredoc"})


def main():
    images.need("buildah", "skopeo")
    builder = builder_layer()
    for fetch in (images.registry_program, unpack_docker, lambda: from_conda("docker-compose", COMPOSE_VERSION)):
        fetch()
    steps = [the_image_is_pulled_only_if_needed, common_syntax_builds, rewritten_steps_suit_the_image_too, a_refusal_can_be_overridden,
             remaining_differences_are_named, volumes_of_a_base_image_keep_writes, changed_files_are_built, the_image_stays_in_the_sandbox,
             cache_mounts_persist, local_buildah_is_never_silent, podman_is_never_silent, classic_docker_is_never_silent]
    with NetworkedCluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        with inside(cluster.host(cluster.peers[0])), http.server.ThreadingHTTPServer(("127.0.0.1", 8000), Download) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            cluster.registry = images.Registry(cluster.folder, REGISTRY)
            try:
                publish_images(cluster, cluster.registry, builder)
                return story(*on(cluster, *[step for step in steps if step.__name__ in sys.argv[1:] or not sys.argv[1:]]), independent=True)
            finally:
                cluster.registry.stop()
                server.shutdown()


if __name__ == "__main__":
    finish(main)
