#!/usr/bin/python3
"""A host's image store: shared layers and blobs, compared with umoci's unpacking of whole images, and under faults.

Arguments name the steps to run. With arguments LAYOUT:TAG..., it only makes that comparison for those images."""
import contextlib
import ctypes
import fcntl
import glob
import gzip
import hashlib
import io
import json
import os
import pathlib
import random
import shutil
import signal
import stat
import subprocess
import sys
import tarfile
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, Skipped, expect, finish, on, story, wait  # noqa: E402
from fetch import DEBIAN_13  # noqa: E402

NET = loopback_net()
REGISTRY = NET + ".200:5000"
CLONE_NEWNS = 0x20000
MIB = 1 << 20
WRONG, HOST = 1, 2  # exit statuses of kith-image
FOREIGN = "s390x"


def entry(path, kind=tarfile.REGTYPE, data=b"", **fields):
    info = tarfile.TarInfo(path)
    info.type, info.size, info.mtime, info.mode = kind, len(data), 1000, 0o755
    for key, value in fields.items():
        setattr(info, key, value)
    return info, data


def directory(path, **fields):
    return entry(path, tarfile.DIRTYPE, **fields)


def file(path, data=b"", **fields):
    return entry(path, data=data, **fields)


def tar(*entries):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as archive:
        for info, data in entries:
            archive.addfile(info, io.BytesIO(data))
    return out.getvalue()


def noise(seed, size):
    return tar(file("noise%d" % seed, random.Random(seed).randbytes(size)))


def run(*argv, **options):
    return subprocess.run(argv, check=True, capture_output=True, timeout=600, **options).stdout


def listing(root):
    """Everything about each file but its inode, its link count and the times of directories."""
    found = {}
    for path in [root] + [os.path.join(at, name) for at, dirs, files in os.walk(root) for name in dirs + files]:
        st = os.lstat(path)
        content = os.readlink(path) if stat.S_ISLNK(st.st_mode) else st.st_rdev
        if stat.S_ISREG(st.st_mode):
            with open(path, "rb") as f:
                content = hashlib.sha256(f.read()).hexdigest(), st.st_mtime
        attributes = {name: os.getxattr(path, name, follow_symlinks=False) for name in os.listxattr(path, follow_symlinks=False)}
        found[os.path.relpath(path, root)] = (oct(st.st_mode), st.st_uid, st.st_gid, content, attributes)
    return found


class Store:
    """An image store, and a layout to fill it from."""

    def __init__(self, cluster, parent=None):
        self.program = cluster.program("kith-image")
        self.scratch = tempfile.mkdtemp(dir=cluster.folder)
        self.path = os.path.join(parent or self.scratch, "images")
        self.layout = os.path.join(self.scratch, "layout")

    def replace_skopeo(self, script):
        with open(os.path.join(self.scratch, "skopeo"), "w", encoding="utf-8") as f:
            f.write("#!/bin/sh\n" + script)
            os.fchmod(f.fileno(), 0o755)

    def write(self, tag, layers, **options):
        images.write_image(self.layout, tag, layers, {}, **options)
        return "oci:%s:%s" % (self.layout, tag)

    def begin(self, reference, limit=0):
        return subprocess.Popen([self.program, self.path, reference, str(limit)], stdout=subprocess.PIPE, text=True,
                                env={**os.environ, "PATH": self.scratch + ":" + os.environ["PATH"]})

    def fetch(self, reference, status=0, says="", limit=0):
        process = self.begin(reference, limit)
        said = process.communicate(timeout=600)[0]
        if process.returncode != status or says not in (said.splitlines()[-1] if status else said):
            raise Failed("%s: status %d after %r" % (reference, process.returncode, said[-600:]))

    def sweep(self):
        run(self.program, "sweep", self.path, "0")

    def names(self, pattern):
        return sorted(glob.glob(os.path.join(self.path, pattern)))

    def counts(self):
        """Of images, layers and blobs."""
        return tuple(len(self.names(pattern)) for pattern in ("sha256-*", "layers/*", "blobs/*"))

    def image(self, reference):
        for path in self.names("ref-" + "?" * 16):
            with open(path, encoding="utf-8") as f:
                words = f.read().split()
            if words[0] == reference:
                return os.path.join(self.path, words[-1])
        raise Failed("the store has no " + reference)

    @contextlib.contextmanager
    def in_use(self, reference):
        """Holds the image as kith-run does."""
        with open(os.path.join(self.image(reference), "config"), "rb") as config:
            fcntl.flock(config, fcntl.LOCK_SH)
            yield

    def files(self, reference):
        image, point, empty = self.image(reference), tempfile.mkdtemp(dir=self.scratch), tempfile.mkdtemp(dir=self.scratch)
        lower = ["l/%d" % n for n in reversed(range(len(os.listdir(os.path.join(image, "l")))))] + [empty]
        # Debian 13's mount prefers fsconfig(2), which limits an option to 256 bytes.
        run("env", "LIBMOUNT_FORCE_MOUNT2=always", "mount", "-t", "overlay", "-o", "lowerdir=" + ":".join(lower), "test", point, cwd=image)
        try:
            return listing(point)
        finally:
            run("umount", point)

    def compare(self, reference, original=None):
        whole = os.path.join(tempfile.mkdtemp(dir=self.scratch), "root")
        run("umoci", "raw", "unpack", "--image", (original or reference).removeprefix("oci:"), whole)
        found, wanted = self.files(reference), listing(whole)
        shutil.rmtree(whole)
        expect("differences from umoci", {path: (found.get(path), wanted.get(path)) for path in found.keys() | wanted.keys()
                                          if found.get(path) != wanted.get(path)}, {})
        return found


def same_as_whole_unpacking(cluster):
    """Layers that delete, replace and link to lower files give what umoci makes of the whole image."""
    store = Store(cluster)
    reference = store.write("all", [
        tar(directory(".", mode=0o751), directory("tmp", mode=0o1777), file("gone"), file("tree/a/b"), file("opaque/old"),
            file("opaque/sub/old"), file("target", b"linked"), directory("usr/lib"), entry("lib", tarfile.SYMTYPE, linkname="usr/lib"),
            file("v1/conf", b"old"), file("v1/only-old"), entry("app", tarfile.SYMTYPE, linkname="v1"), file("to-dir"),
            file("to-file/x"), file("back/old"), directory("owned", uid=7, gid=8, pax_headers={"SCHILY.xattr.user.a": "1"}),
            file("setuid", b"x", mode=0o4755, uid=5), entry("fifo", tarfile.FIFOTYPE)),
        tar(file(".wh.gone"), file(".wh.tree"), file(".wh.back"), directory("opaque"), file("opaque/.wh..wh..opq"), file("opaque/new"),
            entry("hard", tarfile.LNKTYPE, linkname="target"), file("lib/below", b"below"), file("tmp/f"), file("owned/f"),
            directory("app"), file("app/conf", b"new"), directory("to-dir"), file("to-file", b"file"),
            file("marked", pax_headers={"SCHILY.xattr.user.b": "2"})),
        tar(),
        tar(directory("back"), file("back/new"), file(".wh.never-there"))])
    store.fetch(reference)
    found = store.compare(reference)
    expect("deleted files", found.keys() & {"gone", "tree", "opaque/old", "opaque/sub", "back/old", "app/only-old"}, set())
    expect("missing files", {"hard", "usr/lib/below", "opaque/new", "back/new", "app/conf"} - found.keys(), set())
    expect("the former target of a link that became a directory", found["v1/conf"][3][0], hashlib.sha256(b"old").hexdigest())


def compressions(cluster):
    """gzip, zstd and plain layers are recognized by their first bytes, whatever their media type says."""
    if not shutil.which("zstd"):
        raise Skipped("no zstd here")

    def zstd(data):
        return run("zstd", "-c", input=data)

    def frames(data):
        return b"\x50\x2a\x4d\x18\x01\0\0\0x" + zstd(data[:700]) + zstd(data[700:])

    layers = [noise(1, 300000), tar(file("zeros", bytes(3 * MIB)), file(".wh.noise1"))]
    for compress, media_type in ((zstd, "tar+zstd"), (frames, "tar+zstd"), (bytes, "tar"), (bytes, "tar+gzip"), (gzip.compress, "tar")):
        store = Store(cluster)
        original, reference = store.write("original", layers), store.write("other", layers, compress=compress, media_type=media_type)
        store.fetch(reference)
        store.compare(reference, original)
    store.fetch(store.write("cut", [noise(2, 9000)], compress=lambda data: zstd(data)[:-9], media_type="tar+zstd"), WRONG, "truncated")
    store.fetch(store.write("bomb", [tar(file("zeros", bytes(9 * MIB)))], compress=zstd, media_type="tar+zstd"), WRONG, "larger than", MIB)


def pushed(cluster, store, name, layers):
    store.write(name, layers)
    cluster.registry.push(store.layout, name, name + ":1")
    return "%s/%s:1" % (REGISTRY, name)


def sharing_and_sweeping(cluster):
    """A common base is downloaded and stored once, and stays as long as an image in use has it."""
    store = Store(cluster)
    one, two = (pushed(cluster, store, name, [noise(1, MIB), noise(seed, 10)]) for name, seed in (("one", 2), ("two", 3)))
    store.fetch(one)
    store.fetch(two)
    expect("downloads for the second: its configuration and one layer", cluster.registry.asked("/v2/two/blobs/"), 2)
    expect("images, layers and blobs", store.counts(), (2, 3, 3))
    with store.in_use(two):
        store.sweep()
    expect("after a sweep", store.counts(), (1, 2, 2))
    store.compare(two, "oci:%s:two" % store.layout)
    store.sweep()
    expect("after a sweep with nothing in use", (store.counts(), store.names("old-*")), ((0, 0, 0), []))


def corrupt_blobs(cluster):
    """A truncated or altered blob in the store is deleted and downloaded again."""
    source = Store(cluster)
    reference = pushed(cluster, source, "sound", [noise(4, 50000), noise(5, 50000)])
    source.fetch(reference)
    for damage in (lambda data: data[:999], lambda data: data[:999] + b"?!" + data[1001:], lambda data: b""):
        store = Store(cluster)
        os.makedirs(os.path.join(store.path, "blobs"))
        for path in source.names("blobs/*"):
            with open(path, "rb") as good, open(path.replace(source.path, store.path), "wb") as bad:
                bad.write(damage(good.read()))
        store.fetch(reference, says="deleted the corrupt blob")
        store.compare(reference, "oci:%s:sound" % source.layout)


def wrong_diff_id(cluster):
    """An image cannot store its files under the name of another image's layer."""
    store, honest = Store(cluster), noise(6, 10)
    claim = {"rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(honest).hexdigest()]}}
    store.fetch(store.write("false", [noise(7, 10)], overrides=claim), WRONG, "mismatch")
    store.fetch(store.write("count", [honest, honest], overrides=claim), WRONG, "has 2 layers")
    expect("images, layers and blobs", store.counts(), (0, 0, 0))


def limits(cluster):
    """The size limit covers all layers together, also those that the host has."""
    store = Store(cluster)
    layers = [tar(file("zeros%d" % n, bytes(2 * MIB))) for n in range(3)]
    small, large = store.write("small", layers[:2]), store.write("large", layers)
    store.fetch(small, limit=5 * MIB)
    store.fetch(large, WRONG, "larger than the 5 MiB", 5 * MIB)
    expect("images, layers and blobs", store.counts(), (1, 2, 2))


def too_many_layers(cluster):
    """An image with more layers than overlayfs mounts is refused."""
    store = Store(cluster)
    # skopeo 1.9 can take minutes to copy so many.
    store.replace_skopeo('cp -r "%s/." "%s"/new-*/layout' % (store.layout, store.path))
    store.fetch(store.write("deep", [tar()] * 501), WRONG, "501 layers")


def killed_fetches(cluster):
    """After a kill at any time, the next fetch gives the right files and leaves nothing behind."""
    store = Store(cluster)
    reference = store.write("killed", [noise(8, MIB), tar(file(".wh.noise8"), *(file("d/%d" % n) for n in range(100))), noise(9, MIB)])
    began = time.monotonic()
    store.fetch(reference)
    took, wanted, interrupted = time.monotonic() - began, store.compare(reference), 0
    for step in range(12):
        store.sweep()
        process = store.begin(reference)
        time.sleep(took * step / 12)
        process.kill()
        process.communicate()
        interrupted += process.returncode != 0
        store.fetch(reference)
        expect("files after a kill at %d/12" % step, store.files(reference), wanted)
        expect("what the store has", (store.counts(), store.names("new-*")), ((1, 3, 3), []))
    expect("some fetches were interrupted", interrupted > 0, True)


def full_disk(cluster):
    """A disk that fills up at any step is the host's failure, and the fetch succeeds once there is room."""
    disk = tempfile.mkdtemp(dir=cluster.folder)
    store = Store(cluster, disk)
    reference = store.write("big", [noise(10, MIB), noise(11, MIB)])
    for room in ["size=%dk" % kib for kib in (4, 600, 1600, 2600, 3600)] + ["nr_inodes=%d" % n for n in range(3, 36, 4)]:
        run("mount", "-t", "tmpfs", "-o", room, "test", disk)
        try:
            store.fetch(reference, HOST)
            run("mount", "-o", "remount,size=32m,nr_inodes=1000", disk)
            store.fetch(reference)
            store.compare(reference)
        except Failed as e:
            raise Failed("with %s: %s" % (room, e)) from e
        finally:
            run("umount", disk)


def concurrent_fetches(cluster):
    """Images with a common base are fetched at the same time, while sweeps run without pause."""
    store = Store(cluster)
    references = [store.write("c%d" % n, [noise(12, MIB), noise(13, MIB), noise(20 + n, 10)]) for n in range(4)]
    processes = [store.begin(reference) for reference in references * 2]
    for process in processes:
        expect("the status after %r" % process.communicate(timeout=600)[0], process.returncode, 0)
    expect("images, layers and blobs", store.counts(), (4, 6, 6))
    wanted = [store.compare(reference) for reference in references]
    store.sweep()
    processes = [store.begin(reference) for reference in references]
    while not store.names("sha256-*") and any(process.poll() is None for process in processes):
        store.sweep()
    for process in processes:
        expect("the status after %r" % process.communicate(timeout=600)[0], process.returncode, 0)
    for reference in references:  # the last sweep may have removed a finished image, which kith-run then fetches again
        store.fetch(reference)
    expect("their files", [store.files(reference) for reference in references], wanted)


def tag_and_digest(cluster):
    """In NAME:TAG@DIGEST the digest counts."""
    store = Store(cluster)
    reference = pushed(cluster, store, "pinned", [noise(14, 10)])
    digest = hashlib.sha256(run("skopeo", "inspect", "--raw", "--tls-verify=false", "docker://" + reference)).hexdigest()
    pinned = "%s/pinned:absent@sha256:%s" % (REGISTRY, digest)
    store.fetch(pinned)
    store.compare(pinned, "oci:%s:pinned" % store.layout)


def certificates(cluster):
    """Certificates are verified for every registry but those on loopback, however its name begins."""
    store = Store(cluster)
    store.replace_skopeo('case "$*" in *tls-verify=false*) echo unverified;; *) echo checked;; esac >&2; exit 1')
    for host, said in (("127.0.0.1:5000", "unverified"), ("localhost", "unverified"), ("127.example", "checked"),
                       ("127.0.0.1.example:1", "checked")):
        store.fetch(host + "/x:1", WRONG, said)


def insecure_registry(cluster):
    """A registry without TLS is used only if registries.conf calls it insecure."""
    pushed(cluster, Store(cluster), "plain", [noise(21, 10)])
    for insecure in ("false", "true"):
        store = Store(cluster)
        config = pathlib.Path(store.scratch, ".config/containers/registries.conf")
        config.parent.mkdir(parents=True)
        config.write_text('[[registry]]\nprefix = "registry.invalid"\nlocation = "%s"\ninsecure = %s\n' % (REGISTRY, insecure))
        store.replace_skopeo('HOME=%s exec %s "$@"' % (store.scratch, shutil.which("skopeo")))
        store.fetch("registry.invalid/plain:1", *(() if insecure == "true" else (WRONG, "HTTPS")))


def registry_unavailable(cluster):
    """A registry's 503 for a manifest or a blob is retried."""
    pushed(cluster, Store(cluster), "later", [noise(15, 10)])
    for number, part in enumerate(("/manifests/", "/blobs/")):
        address = "%s.%d:5000" % (NET, 201 + number)
        server = images.Busy(address, REGISTRY, 1, 503, part)
        # Debian 13's skopeo repeats the request for a blob itself.
        Store(cluster).fetch(address + "/later:1", says="" if DEBIAN_13 and part == "/blobs/" else "retrying")
        expect("refusals that the registry has not sent", server.refusals, 0)
        server.shutdown()


def wrap_in_index(store, architecture):
    with open(os.path.join(store.layout, "index.json"), "r+", encoding="utf-8") as f:
        manifest = json.load(f)["manifests"][0]
        index = json.dumps({"schemaVersion": 2, "manifests": [{**manifest, "platform": {"os": "linux", "architecture": architecture}}]})
        digest = hashlib.sha256(index.encode()).hexdigest()
        f.seek(0)
        f.truncate()
        json.dump({"schemaVersion": 2, "manifests": [{**manifest, "mediaType": "application/vnd.oci.image.index.v1+json",
                                                      "digest": "sha256:" + digest, "size": len(index)}]}, f)
    with open(os.path.join(store.layout, "blobs/sha256", digest), "w", encoding="utf-8") as f:
        f.write(index)


def compatible_architecture(cluster):
    """An index without the host's own architecture gives one that the host can run too."""
    architecture = {"x86_64": "386", "aarch64": "arm"}.get(os.uname().machine)
    if not architecture:
        raise Skipped("this host runs only its own architecture")
    store = Store(cluster)
    reference = store.write("compatible", [noise(17, 10)], overrides={"architecture": architecture})
    wrap_in_index(store, architecture)
    store.fetch(reference)


def other_architecture(cluster):
    """An image or an index for another architecture is this host's failure, so that another host gets the instance."""
    if os.path.exists("/proc/sys/fs/binfmt_misc/qemu-" + FOREIGN):
        raise Skipped("this host emulates " + FOREIGN)
    store = Store(cluster)
    reference = store.write("foreign", [noise(16, 10)], overrides={"architecture": FOREIGN})
    store.fetch(reference, HOST, "built for " + FOREIGN)
    wrap_in_index(store, FOREIGN)
    store.fetch(reference, HOST, "no variant for this host")


def serve(cluster, name, reference, command):
    path = os.path.join(cluster.folder, "services.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write('service: %s\nrun: {image: "%s", exec: [sh, -c, "%s; exec sleep 1000"]}\n' % (name, reference, command))
    cluster.peers[0].kith("apply", path)


def printed(cluster, name, text, times=1):
    wait("%s to print %r" % (name, text), lambda: cluster.peers[0].kith("logs", name, check=False).stdout.count(text) >= times, 300)


def many_layers(cluster):
    """A container runs on 128 layers, and a sweep leaves them to it."""
    peer = cluster.peers[0]
    store = Store(cluster, peer.data)
    reference = store.write("deep", [images.layer({})] + [
        tar(file("n/%d" % n), file("n/.wh.%d" % (n - 2)), file("top", b"%d" % n)) for n in range(1, 128)])
    cluster.start().wait_alive(60)
    serve(cluster, "deep", reference, "echo $(cat /top) has $(ls /n).")
    printed(cluster, "deep", "127 has 126 127.")
    store.sweep()
    expect("images, layers and blobs", store.counts(), (1, 128, 128))
    store.compare(reference)


def upgrade_from_0_2_0(cluster):
    """A container of release 0.2.0 keeps running, and starts again from its image while the registry is off."""
    release = os.environ.get("KITH_BUILD_0_2_0")
    if not release:
        raise Skipped("$KITH_BUILD_0_2_0 is not set")
    with Cluster(1, build=release) as old:
        peer = old.peers[0]
        store = Store(cluster, peer.data)
        reference = pushed(cluster, store, "old", [images.layer({}), tar(file("word", b"unpacked whole"))])
        old.start().wait_alive(60)
        serve(old, "old", reference, "cat /word; echo")
        printed(old, "old", "unpacked whole")
        old.wait_healthy(60)
        before = peer.ask("instances", "old")[0]["pid"]
        cluster.registry.stop()
        peer.signal(signal.SIGTERM)
        peer.wait_end(60)
        old.build = cluster.build
        peer.start()
        old.wait_alive(60)
        old.wait_healthy(60)
        store.sweep()
        expect("its process", peer.ask("instances", "old")[0]["pid"], before)
        peer.kith("restart", "old")
        printed(old, "old", "unpacked whole", 2)
        expect("images, layers and blobs", store.counts(), (1, 0, 0))


def given_images(cluster):
    """The images on the command line give what umoci makes of them."""
    store = Store(cluster)
    for name in sys.argv[1:]:
        store.fetch("oci:" + name)
        print("%s: %d files; images, layers and blobs: %s" % (name, len(store.compare("oci:" + name)), store.counts()))


STEPS = [same_as_whole_unpacking, compressions, sharing_and_sweeping, corrupt_blobs, wrong_diff_id, limits, too_many_layers,
         killed_fetches, full_disk, concurrent_fetches, tag_and_digest, registry_unavailable, other_architecture,
         compatible_architecture, certificates, insecure_registry, many_layers, upgrade_from_0_2_0]


def main():
    images.need()
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        raise Skipped("no mount namespaces here")
    run("mount", "--make-rslave", "/")
    with Cluster(1, net=NET) as cluster:
        if any(":" in word for word in sys.argv[1:]):
            return story(*on(cluster, given_images))
        cluster.registry = images.Registry(cluster.folder, REGISTRY)
        return story(*on(cluster, *(step for step in STEPS if not sys.argv[1:] or step.__name__ in sys.argv[1:])))


finish(main)
