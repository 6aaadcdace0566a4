#!/usr/bin/python3
"""`kith deploy` with `build:`, and `kith images push`, on three hosts without a registry. The containers use the host's network."""
import contextlib
import glob
import json
import os
import pathlib
import random
import shutil
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from building import Relay, Workstation, store_bytes  # noqa: E402
from cluster import Cluster, Skipped, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402

MB = 1000000
QUICK = {"network_mode": "host", "stop_signal": "SIGKILL", "x-kith": {"stop": {"after": "off"}, "min_up": "100ms"}}
CONFIG = {"Cmd": ["sleep", "100000"], "Env": ["PATH=/bin"]}
DOCKERFILE = 'FROM scratch\nADD base.tar /\nCOPY version /version\nCMD ["/bin/sleep", "100000"]\n'
AWKWARD = "a b; $(touch made) `touch made` 'c' \"d\" --e"


def has(text, *parts):
    for part in parts:
        expect_in("the output", part, text)


def noise(size, seed):
    return random.Random(seed).randbytes(size)


def need_buildah():
    if not shutil.which("buildah"):
        raise Skipped("no buildah here")


def compose(w, top=None, **service):
    w.write({"compose.yaml": json.dumps({"services": {"web": {**QUICK, **service}}, **(top or {})}).replace("$", "$$")})


def running(cluster, service):
    return [i for i in cluster.running()[0].ask("instances", service) if i["state"] == "running" and i["pid"]]


def files(cluster, service, path="version"):
    """What each running instance has there."""
    try:
        return [pathlib.Path("/proc/%d/root/%s" % (i["pid"], path)).read_bytes() for i in running(cluster, service)]
    except OSError:
        return None


def runs(cluster, service, *versions):
    wait("%s to run %r" % (service, [v[:20] for v in versions]), lambda: files(cluster, service) == list(versions), 120)


def layout(w, tag, version, base=None, **overrides):
    layers = [base or images.layer({}), images.layer({"version": version}, links=False)]
    images.write_image(str(w.path / "layout"), tag, layers, CONFIG, overrides=overrides)
    return "oci:layout:" + tag


def apply(w, service, image, status=0, count=1):
    w.write({"service.yaml": json.dumps({"service": service, "count": count, "run": {"image": image}, "min_up": "100ms",
                                         "stop": {"after": "off", "signal": "KILL"}})})
    return w.kith("apply", "service.yaml", status=status)


@contextlib.contextmanager
def steady_service(cluster, w):
    """The service `steady` runs its pushed image, which has the same name, in one process from start to end."""
    w.kith("push", layout(w, "steady", b"steady"), "--service", "steady")
    apply(w, "steady", "steady")
    runs(cluster, "steady", b"steady")
    pids = [i["pid"] for i in running(cluster, "steady")]
    yield
    has(w.kith("push", "oci:layout:steady", "--service", "steady"), "is up to date")
    expect("pids", [i["pid"] for i in running(cluster, "steady")], pids)
    w.kith("rm", "--wait", "steady")


def stored(peer, owner, pattern):
    return glob.glob(os.path.join(peer.data, "images/pushed", owner, pattern))


# ---- build ----

def a_redeploy_keeps_the_released_build(cluster):
    """After a rollback, the tag still names the newest build. A redeploy builds nothing, and does not follow it."""
    need_buildah()
    w = Workstation(cluster, "again")
    compose(w, build=".", environment=["WORD"])
    for version in (b"good", b"bad"):
        w.write({"base.tar": images.layer({}), "version": version, "Dockerfile": DOCKERFILE})
        w.kith("deploy")
    w.kith("release", "rollback")
    w.kith("env", "set", "--stage", "WORD=new")
    has(w.kith("redeploy", "--pull"), "update")
    runs(cluster, "again-web", b"good")
    w.kith("down", "--volumes")


def deploy_ships_the_current_source(cluster):
    """A deploy builds with the file's options. An unchanged build changes and sends nothing; a changed layer costs its size."""
    need_buildah()
    w = Workstation(cluster, "shop")
    w.write({"app/base.tar": images.layer({"big": noise(20 * MB, 0)}), "app/version": b"1", "extra/more": "more",
             "app/Other": 'FROM scratch AS wanted\nADD base.tar /\nARG WORD\nCOPY --from=extra more /\n'
                          'RUN --mount=type=secret,id=key echo "$WORD" $(cat /run/secrets/key) > /word\nCOPY version /version\n'
                          'HEALTHCHECK --interval=1s CMD ["/bin/true"]\nCMD ["/bin/sleep", "100000"]\nFROM scratch\nCOPY absent /\n',
             ".env": "KEY=s3cret\n"})
    compose(w, {"secrets": {"key": {"environment": "KEY"}}}, deploy={"replicas": 2},
            build={"context": "app", "dockerfile": "Other", "target": "wanted", "args": {"WORD": AWKWARD}, "secrets": ["key"],
                   "additional_contexts": {"extra": "./extra"}, "labels": {"team": "shop"}, "tags": ["also:1"], "network": "host"})
    has(w.kith("deploy", "--dry-run"), "a dry run builds nothing", "create")
    has(w.kith("deploy", "--no-build", status=1), "deploy without --no-build")
    expect("images after those", w.run("buildah", "images", "-q"), "")
    output = w.kith("deploy")
    has(output, "with buildah", "pushed shop-web:latest: sent", "healthy")
    expect_not_in("a warning about arguments in %r" % output, "TARGETARCH", output)
    runs(cluster, "shop-web", b"1", b"1")
    expect("the argument and the secret", files(cluster, "shop-web", "word"), [(AWKWARD + " s3cret\n").encode()] * 2)
    expect("the other context", files(cluster, "shop-web", "more"), [b"more"] * 2)
    has(w.run("buildah", "inspect", "also:1"), '"team": "shop"')
    expect("what a shell would have made", list(w.path.rglob("made")), [])

    with contextlib.closing(Relay(cluster.peers[0])) as relay:
        w.address, pids = relay.address, [i["pid"] for i in running(cluster, "shop-web")]
        has(w.kith("deploy"), "is up to date", "unchanged")
        expect("pids", [i["pid"] for i in running(cluster, "shop-web")], pids)
        expect("%d bytes for an unchanged build" % relay.sent, relay.sent < 20000, True)

        wait("the standby copy", lambda: all(stored(p, "stack.shop", "layer-*") for p in cluster.peers), 120)
        wait("its end", lambda: not any(glob.glob(p.data + "/images/new-*") for p in cluster.peers), 120)
        before, relay.sent = [store_bytes(p) for p in cluster.peers], 0
        w.write({"app/version": noise(MB, 1)})
        has(w.kith("deploy", "--dry-run"), "unchanged")
        has(w.kith("deploy"), "sent 1 of")
        runs(cluster, "shop-web", noise(MB, 1), noise(MB, 1))
        expect("%d bytes for a layer of 1 MB" % relay.sent, MB < relay.sent <= 1.2 * MB, True)
    wait("all hosts to be idle", lambda: not any(glob.glob(p.data + "/images/new-*") for p in cluster.peers), 120)
    grown = [store_bytes(p) - size for p, size in zip(cluster.peers, before)]
    expect("disk of each host: %s" % grown, MB < max(grown) <= 3 << 20, True)

    w.address = cluster.peers[0].socket
    w.write({"app/version": b"not built"})
    has(w.kith("deploy", "--no-build"), "unchanged")
    expect("temporary files", list(w.temporary.glob("kith-*")), [])
    w.kith("down")


def buildah_accepts_what_docker_does(cluster):
    """A short name in FROM means Docker Hub, for which a mock stands in. Caches that only Docker knows are omitted."""
    need_buildah()
    w = Workstation(cluster, "hub")
    hub = images.Busy("127.0.0.1:0", "", 100, status=404)
    w.env["HOME"] = str(w.path)
    w.write({"Dockerfile": "FROM nginx:1\n", ".config/containers/registries.conf":
             '[[registry]]\nprefix = "docker.io"\nlocation = "127.0.0.1:%d"\ninsecure = true\n' % hub.server_port})
    compose(w, build={"context": ".", "cache_from": ["app:latest", "type=gha"]})
    has(w.kith("deploy", status=1), "build.cache_from with a tag or a type are omitted", "docker.io/library/nginx:1")
    expect("the mock was asked", hub.refusals < 100, True)
    hub.shutdown()


def failed_builds_change_nothing(cluster):
    """No builder, a failed build, a key that the builder lacks, another architecture and Ctrl-C leave the service running."""
    need_buildah()
    w = Workstation(cluster, "keeps")
    w.write({"base.tar": images.layer({}), "version": b"1"})
    compose(w, build={"dockerfile_inline": DOCKERFILE})
    w.kith("deploy")
    pids = [i["pid"] for i in running(cluster, "keeps-web")]
    w.write({"version": b"2"})

    usual, w.env = w.env, {**w.env, "PATH": str(w.path), "KITH_BUILDER": ""}
    has(w.kith("deploy", status=1), "podman is not installed", "apt install buildah", "nothing was deployed")
    w.env = usual
    has(w.kith("deploy", "--builder", "docker", status=1), "needs a builder that works")
    has(w.kith("deploy", "--builder", "make", status=2), "choose docker, podman or buildah")
    for keys, text in (({"dockerfile_inline": DOCKERFILE + "COPY absent /\n"}, "the build of web for linux/"),
                       ({"entitlements": ["network.host"]}, "build.entitlements cannot be honoured"),
                       ({"context": "absent"}, "cannot use the build context"),
                       ({"platforms": ["linux/s390x"]}, "not this host's CPU architecture")):
        compose(w, build={"dockerfile_inline": DOCKERFILE, **keys})
        has(w.kith("deploy", status=1), text, "nothing was deployed")

    compose(w, build={"dockerfile_inline": DOCKERFILE + 'RUN ["/bin/sh", "-c", "echo BEGUN; exec sleep 30"]\n', "network": "host"})
    with w.start("deploy") as process:
        next(line for line in process.stdout if line.startswith("BEGUN"))
        process.send_signal(signal.SIGINT)
        expect("its end", process.wait(120), -signal.SIGINT)
    expect("temporary files", list(w.temporary.glob("kith-*")), [])
    expect("pids", [i["pid"] for i in running(cluster, "keeps-web")], pids)
    w.kith("down")


# ---- push ----

def pushed_images_need_no_registry(cluster):
    """Layouts and archives give one digest. Services run the image, and the sweep keeps it for all kept versions."""
    w = Workstation(cluster, "plain")
    name = "127.0.0.1:1/team/app:1"  # where no registry listens
    first = json.loads(w.kith("push", layout(w, "one", b"1"), "--as", name, "-o", "json").split("B\n")[-1])
    expect("holders when it returns", sum(bool(glob.glob(p.data + "/images/sha256-*/layout/blobs/sha256/" + first["digest"][7:]))
                                          for p in cluster.peers) >= 2, True)
    w.run("skopeo", "copy", "-q", "oci:layout:one", "docker-archive:app.tar:" + name)
    has(w.kith("push", "app.tar"), "is up to date", first["digest"])
    apply(w, "app", name)
    runs(cluster, "app", b"1")
    digests = [first["digest"]]
    for number, peer in enumerate(cluster.peers, 2):  # each host has the base, or gets it from another
        w.address = peer.socket
        output = w.kith("push", layout(w, "v%d" % number, b"%d" % number), "--as", name)
        has(output, "sent 1 of 2 layers")
        digests.append(output.strip().split("@")[-1])
        apply(w, "app", name)
        runs(cluster, "app", b"%d" % number)
    compose(w, image=name, pull_policy="never")
    w.kith("deploy")
    runs(cluster, "plain-web", b"4")
    w.kith("down")

    unused = w.kith("push", layout(w, "unused", b"unused")).strip().split("@")[-1]
    for tag in (name, "unused"):
        w.kith("push", "--untag", tag)
    has(w.kith("push", "--untag", name, status=1), "there is no tag")

    def copies(digest):
        return sum(len(glob.glob(p.data + "/images/sha256-*/layout/blobs/sha256/" + digest[7:])) for p in cluster.peers)

    wait("the unused image to be swept", lambda: w.kith("images", "prune") is None or copies(unused) == 0, 120, 1)
    expect("copies of the versions", [min(copies(d), 2) for d in digests], [2] * 4)
    w.kith("rollback", "app")
    runs(cluster, "app", b"3")
    has(w.kith("deploy", status=1), "push it with `kith images push`")
    has(apply(w, "other", "pushed:cluster/absent", status=1), "push it with `kith images push`")
    w.kith("rm", "app")


def new_services_get_the_defaults_of_their_image(cluster):
    """StopSignal and VOLUME apply unless the file overrides them. A service that was created without them gets warnings."""
    w = Workstation(cluster, "settings")

    def apply(name, config=None, **keys):
        if config is not None:
            images.write_image(str(w.path / "layout"), name + str(len(config)), [images.layer({})], {**CONFIG, **config})
            w.kith("push", f"oci:layout:{name}{len(config)}", "--as", name, "--service", name)
        w.write({"db.yaml": json.dumps({"service": name, "count": 0, "run": {"image": name}, **keys})})
        return w.kith("apply", "db.yaml")

    config = {"StopSignal": "SIGINT", "Volumes": {"/var/db/": {}}}
    has(apply("db", config), "db cannot fail over")
    has(w.kith("service", "db", "--file"), "signal: INT", "image.var.db", "data: state")
    has(w.kith("diff", "db.yaml"), "nothing changes")
    apply("db", stop={"signal": "TERM"}, data="cache")
    has(w.kith("service", "db", "--file"), "image.var.db", "data: cache")
    expect_not_in("the service", "signal: INT", w.kith("service", "db", "--file"))
    has(apply("db", volumes=[{"data": "/var"}]), "stops using its data in /var/db")
    apply("earlier", {})
    has(apply("earlier", config), "`stop: {signal: SIGINT}`", "`volumes: [{data: /var/db/}]`")
    w.kith("rm", "db", "earlier")


def bad_images_are_refused(cluster):
    """Damaged, foreign, oversized and absent images get an error that names the cause. The running version goes on."""
    w = Workstation(cluster, "bad")
    wrong = {"type": "layers", "diff_ids": ["sha256:" + c * 64 for c in "12"]}

    def refused(source, *texts):
        has(w.kith("push", source, "--service", "steady", "--as", "steady", status=1), *texts)

    with steady_service(cluster, w):
        refused(layout(w, "foreign", b"1", architecture="s390x"), "built for s390x", "build it for the host's")
        refused(layout(w, "windows", b"1", os="windows"), "not for Linux")
        refused(layout(w, "large", bytes(70 << 20)), "larger than the 64 MiB", "--image-size")
        refused(layout(w, "damaged", b"1", rootfs=wrong), "does not match its digest")
        refused("oci:layout", "it has 5 images")
        refused("oci:layout:absent", "no image called absent")
        has(w.kith("push", "oci:layout:foreign", "--as", "a b", status=2), "cannot push under the name")
        w.write({"text.tar": "no archive", "outside/manifest.json": '[{"Config": "../service.yaml", "Layers": []}]'})
        refused("text.tar", "cannot read an image from text.tar")
        refused("./outside", "../service.yaml, which is not inside it")
        refused("absent:1", "this machine has no image absent:1")
        source = layout(w, "edited", b"1", config={"Cmd": ["original"]})
        for blob in w.path.glob("layout/blobs/sha256/*"):
            blob.write_bytes(blob.read_bytes().replace(b'"original"', b'"modified"'))
        refused(source, "is damaged", "export the image again")


def refused_lookups_are_explained(cluster):
    """The lookup of a tag retries a 503, suggests a login for a 403, and names a rate limit."""
    w = Workstation(cluster, "refused")
    registry = images.Busy("127.0.0.1:0", "", 10000, status=403)
    front = images.Busy("127.0.0.1:0", "127.0.0.1:%d" % registry.server_port, 1, status=503)
    has(apply(w, "refused", "127.0.0.1:%d/web:1" % front.server_port, count=0), "403", "kith images login")
    front.refusals, front.status = 10000, 429
    has(apply(w, "refused", "127.0.0.1:%d/web:2" % front.server_port, count=0), "rate limit", "kith images login")
    w.kith("rm", "refused")
    front.shutdown()
    registry.shutdown()


def mixed_media_types_are_explained(cluster):
    """skopeo rejects a Docker manifest with OCI layers, which Docker pulls. The lookup and the pull both suggest a push."""
    def descriptor(kind):
        return {"mediaType": "application/vnd." + kind, "size": 2, "digest": "sha256:" + "0" * 64}

    kind = "application/vnd.docker.distribution.manifest.v2+json"
    manifest = json.dumps({"schemaVersion": 2, "mediaType": kind, "config": descriptor("docker.container.image.v1+json"),
                           "layers": [descriptor("oci.image.layer.v1.tar+gzip")]}).encode()

    class Handler(images.BusyHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Type", kind)
            self.end_headers()
            self.wfile.write(manifest)

    w, registry = Workstation(cluster, "mixed"), images.Busy("127.0.0.1:0", "", 0)
    registry.RequestHandlerClass = Handler
    image = "127.0.0.1:%d/web:1" % registry.server_port
    compose(w, image=image)
    has(w.kith("deploy", status=1), "unsupported docker v2s2 media type", "send it with `kith images push`")
    apply(w, "mixed", image, count=0)
    w.kith("scale", "mixed", "1")
    wait("the advice", lambda: "send it with `kith images push`" in w.kith("why", "mixed"), 60)
    w.kith("rm", "mixed")
    registry.shutdown()


def standby_copies_follow_the_placement(cluster):
    """A replica that starts on one of two holders leaves one standby, so the third host fetches the image."""
    w = Workstation(cluster, "standby")
    w.kith("push", layout(w, "standby", b"1"), "--service", "standby")
    apply(w, "standby", "standby", count=0)
    cluster.let_react(1)  # the hosts decide that two copies are enough
    w.kith("scale", "standby", "1")
    wait("three copies", lambda: all(stored(p, "service.standby", "layer-*") for p in cluster.peers), 120)
    w.kith("rm", "standby")


def main():
    images.need()
    with Cluster(3) as cluster:
        cluster.start("--image-size", "64MiB").wait_alive(60)
        steps = [deploy_ships_the_current_source, failed_builds_change_nothing, pushed_images_need_no_registry,
                 buildah_accepts_what_docker_does, bad_images_are_refused, refused_lookups_are_explained, mixed_media_types_are_explained,
                 new_services_get_the_defaults_of_their_image, standby_copies_follow_the_placement, a_redeploy_keeps_the_released_build]
        return story(*on(cluster, *(step for step in steps if step.__name__ in sys.argv[1:] or not sys.argv[1:])))


if __name__ == "__main__":
    finish(main)
