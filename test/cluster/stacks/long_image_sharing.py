#!/usr/bin/python3
"""Images pass between three hosts, with the registry off; tags are resolved once; the sweep keeps what services name."""
import glob
import gzip
import hashlib
import json
import os
import pathlib
import random
import re
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Peer, expect, expect_in, finish, on, story, wait  # noqa: E402
from web import curl, url  # noqa: E402

NET = loopback_net()
STORAGE = NET + ".201:5000"
REGISTRY = NET + ".200:5000"  # a proxy of the former, which is switched on and off
CONFIG = {"Cmd": ["sleep", "100000"], "Env": ["PATH=/bin"]}
BASE = images.layer({}) if os.path.exists(images.BUSYBOX) else b""


class Host(Peer):
    """Only the last one sees the layout `private`; the client does not either."""

    def command(self, *flags):
        command = super().command("--tag", "name=" + self.name, "--stream-rate", "4MiB", *flags)
        if self.number < 3:
            return command
        script = 'mount --bind "$0.hidden" "$0" && exec "$@"'
        return ["unshare", "--mount", "sh", "-c", script, self.cluster.private, *command]


def switch(cluster, is_on):
    if cluster.proxy:
        cluster.proxy.shutdown()
        cluster.proxy.server_close()
    cluster.proxy = images.Busy(REGISTRY, STORAGE, 0) if is_on else None


def blob_name(layer):
    return hashlib.sha256(gzip.compress(layer, 1, mtime=0)).hexdigest()


def push(cluster, name, files, config=None, overrides=None):
    """An image of BASE and one more layer. Returns the name of that layer's blob."""
    top = images.layer(files, links=False)
    tag = blob_name(top)[:16]
    images.write_image(cluster.layout, tag, [BASE, top], {**CONFIG, **(config or {})}, overrides=overrides)
    cluster.registry.push(cluster.layout, tag, name)
    switch(cluster, True)
    return blob_name(top)


def apply(cluster, service, image, more="", flags=()):
    path = pathlib.Path(cluster.folder, "service.yaml")
    path.write_text('service: %s\nrun: {image: "%s/%s"}\nstop: {after: "off"}\nmin_up: 200ms\n%s' % (service, REGISTRY, image, more))
    return cluster.running()[0].kith("apply", str(path), *flags, check=False, timeout=90)


def instances(cluster, service):
    return cluster.running()[0].ask("instances", service)


def running(cluster, service):
    return [i for i in instances(cluster, service) if i["state"] == "running" and i["pid"]]


def versions(cluster, service):
    """What /version has in each running instance."""
    try:
        return [pathlib.Path("/proc/%d/root/version" % i["pid"]).read_text() for i in running(cluster, service)]
    except OSError:
        return None


def wait_versions(cluster, service, wanted):
    wait("%s to run %s" % (service, wanted), lambda: versions(cluster, service) == wanted, 120)


def wait_reason(cluster, service, pattern):
    def look():
        return next(filter(None, (re.search(pattern, i["reason"]) for i in instances(cluster, service))), None)
    return wait("%s to say %s" % (service, pattern), look, 120)


def stored(peer, blob):
    return os.path.join(peer.data, "images", "blobs", blob)


def holders(cluster, blob):
    return [p for p in cluster.peers if glob.glob(os.path.join(p.data, "images", "sha256-*", "layout/blobs/sha256", blob))]


def start_on_two_hosts(cluster, service, files):
    """One instance, and the second copy of its image. Returns the top layer's blob, and the host without it.

    No other host could take the instance over, so none fetches the image as a standby."""
    blob = push(cluster, service + ":1", files)
    apply(cluster, service, service + ":1", "place: {require: {name: h1}}\n")
    wait_versions(cluster, service, [files["version"]])
    wait("a second copy", lambda: len(holders(cluster, blob)) == 2, 120)
    switch(cluster, False)
    return blob, next(p for p in cluster.peers if p not in holders(cluster, blob))


def spread(cluster, service):
    done = apply(cluster, service, service + ":1", "count: 3\n")
    expect("the apply: " + done.stderr, done.returncode, 0)


def remove(cluster, service):
    cluster.running()[0].kith("rm", service, "--wait", timeout=120)


def revive(cluster, peer):
    peer.start()
    cluster.wait_alive(120)


def failover_without_the_registry(cluster):
    """The registry sends an image once; its only instance fails over while the registry is off."""
    blob = push(cluster, "single:1", {"version": "1"})
    apply(cluster, "single", "single:1")
    wait("the standby copies", lambda: len(holders(cluster, blob)) == 3 and running(cluster, "single"), 120)
    switch(cluster, False)
    downloads = [cluster.registry.asked("/v2/single/blobs/sha256:" + name) for name in (blob_name(BASE), blob)]
    expect("downloads of each layer", downloads, [1, 1])
    victim = next(p for p in cluster.peers if p.name == running(cluster, "single")[0]["node_name"])
    victim.kill_host()
    wait("another host to run it", lambda: any(i["node_name"] != victim.name for i in running(cluster, "single")), 180)
    revive(cluster, victim)
    cluster.peers[0].kith("scale", "single", "3")
    wait_versions(cluster, "single", ["1"] * 3)
    expect("hosts", len({i["node_name"] for i in running(cluster, "single")}), 3)
    remove(cluster, "single")


def only_missing_blobs_are_sent(cluster):
    """A host that has the base layer gets an image from holders that could not send that layer."""
    blob, third = start_on_two_hosts(cluster, "thin", {"version": "thin"})
    for peer in holders(cluster, blob):
        top, = glob.glob(os.path.join(peer.data, "images", "sha256-*", "layout/blobs/sha256", blob))
        os.unlink(os.path.join(os.path.dirname(top), blob_name(BASE)))
    spread(cluster, "thin")
    wait_versions(cluster, "thin", ["thin"] * 3)
    expect_in("the third host has it", third, holders(cluster, blob))
    remove(cluster, "thin")


def a_holder_dies_while_it_sends(cluster):
    """The other holder sends the image."""
    blob, third = start_on_two_hosts(cluster, "large", {"version": "large", "noise": random.Random(1).randbytes(24 << 20)})
    spread(cluster, "large")
    sender = wait_reason(cluster, "large", r"copying image .* from (h\d): \d+ MiB so far").group(1)
    victim = next(p for p in cluster.peers if p.name == sender)
    victim.kill_host()
    expect("the blob was complete before the kill", os.path.exists(stored(third, blob)), False)
    wait("the third host to run it", lambda: any(i["node_name"] == third.name for i in running(cluster, "large")), 180)
    expect("its blob", hashlib.sha256(pathlib.Path(stored(third, blob)).read_bytes()).hexdigest(), blob)
    revive(cluster, victim)
    remove(cluster, "large")


def corrupt(peer, blob):
    with open(stored(peer, blob), "r+b") as file:
        file.seek(20)
        file.write(b"corrupt")


def corrupt_blobs_are_not_used(cluster):
    """With one corrupt holder the other sends the blob; with two, the instance says so and waits for the registry."""
    blob, third = start_on_two_hosts(cluster, "once", {"version": "once"})
    ids = {m["name"]: m["id"] for m in cluster.peers[0].ask("members")}
    corrupt(min(holders(cluster, blob), key=lambda p: (ids[p.name] < ids[third.name], ids[p.name])), blob)  # it is asked first
    spread(cluster, "once")
    wait_versions(cluster, "once", ["once"] * 3)
    remove(cluster, "once")
    blob, third = start_on_two_hosts(cluster, "twice", {"version": "twice"})
    for peer in holders(cluster, blob):
        corrupt(peer, blob)
    spread(cluster, "twice")
    wait_reason(cluster, "twice", r"from h\d: its blob sha256:%s is corrupt" % blob[:12])
    expect("files of that name", glob.glob(os.path.join(third.data, "images", "**", blob), recursive=True), [])
    switch(cluster, True)
    wait_versions(cluster, "twice", ["twice"] * 3)
    remove(cluster, "twice")


def deploy(cluster, image, place, token=None):
    path = pathlib.Path(cluster.folder, "shop", "compose.yaml")
    path.parent.mkdir(exist_ok=True)
    path.write_text("services:\n  web: {image: '%s', network_mode: host, stop_grace_period: 200ms, "
                    "x-kith: {place: {require: {name: %s}}}}\n"
                    % (image, place))
    env = {**os.environ, "KITH_DIR": cluster.operator, **({"KITH_TOKEN": token} if token else {})}
    return subprocess.run([cluster.program("kith"), "-a", cluster.peers[0].socket, "deploy"], cwd=path.parent, env=env,
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=240, check=False)


def a_layout_on_one_host(cluster):
    """That host resolves the tag for the client and sends the image, though it runs no instance."""
    images.write_image(cluster.private + ".hidden", "app", [BASE, images.layer({"version": "local"}, links=False)], CONFIG)
    done = deploy(cluster, "oci:%s:app" % cluster.private, "h1")
    expect("the deploy: " + done.stderr, done.returncode, 0)
    wait_versions(cluster, "shop-web", ["local"])
    done = deploy(cluster, "oci:%s:absent" % cluster.private, "h1")
    expect("a tag that no host has: " + done.stderr, (done.returncode, "cannot read the image" in done.stderr), (1, True))


def permissions_hold(cluster):
    """A stack's token gets neither a host's layout nor, by its digest under another name, an image that hosts have."""
    roles = pathlib.Path(cluster.folder, "roles.yaml")
    roles.write_text("role: team\nrules: [{may: run, on: 'stack:shop'}]\n")
    cluster.peers[0].kith("role", "apply", str(roles))
    token = cluster.peers[0].ask("token", "create", "team", "--role", "team")["token"]
    images.write_image(cluster.private + ".hidden", "other", [BASE], CONFIG)
    done = deploy(cluster, "oci:%s:other" % cluster.private, "h1", token)
    expect("the hosts have not read it: " + done.stderr, (done.returncode, "cannot read the image" in done.stderr), (1, True))
    cluster.peers[0].kith("down", "shop", timeout=120)
    start_on_two_hosts(cluster, "secret", {"version": "secret"})
    digest = re.search(r"sha256:[0-9a-f]{64}", cluster.peers[0].kith("service", "secret")).group(0)
    switch(cluster, True)
    apply(cluster, "alias", "alias@" + digest)
    wait_reason(cluster, "alias", "cannot fetch image")
    expect("its instances", running(cluster, "alias"), [])
    remove(cluster, "alias")
    remove(cluster, "secret")


def one_digest_for_each_version(cluster):
    """Replicas run what the tag stood for when the version was applied; --pull resolves it again."""
    push(cluster, "moving:latest", {"version": "old"})
    apply(cluster, "moving", "moving:latest")
    wait_versions(cluster, "moving", ["old"])
    push(cluster, "moving:latest", {"version": "new"})
    apply(cluster, "moving", "moving:latest", "count: 3\n")
    wait_versions(cluster, "moving", ["old"] * 3)
    apply(cluster, "moving", "moving:latest", "count: 3\n", ["--pull"])
    wait_versions(cluster, "moving", ["new"] * 3)
    switch(cluster, False)
    expect_in("a warning", "last looked up", apply(cluster, "again", "moving:latest").stderr)
    wait_versions(cluster, "again", ["new"])
    remove(cluster, "again")


def batches_and_http_pin_tags(cluster):
    """They give a new service the digest and the defaults of its image, and keep them when the tag moves."""
    peer, path = cluster.peers[0], pathlib.Path(cluster.directory, "batch.yaml")
    token = peer.ask("token", "create", "pinning", "--role", "admin")["token"]

    def service(name, image="pinned:1"):
        return {"service": name, "count": 0, "run": {"image": f"{REGISTRY}/{image}"}}

    def send(method, route, body):
        status, _, text = curl("-m", "90", "-X", method, "-H", "Authorization: Bearer " + token, "--data-binary", json.dumps(body),
                               url(peer, "/api/v1/" + route))
        expect(text, status, 202)
        return json.loads(text)

    def run_batch(*commands):
        path.write_text(json.dumps({"commands": commands}))
        peer.kith("batch", str(path), "--wait", timeout=120)

    def digest_of(name):
        text = peer.kith("service", name, "--file")
        expect(text, ("signal: INT" in text, "image.rows" in text), (True, True))
        return re.search(r"sha256:\w+", text)[0]

    digests = set()
    for version in "old", "new":
        push(cluster, "pinned:1", {"pinned": version}, {"StopSignal": "SIGINT", "Volumes": {"/rows": {}}})
        send("PUT", "services", service("by-put"))
        batch = send("POST", "batches", {"commands": [{"apply": [service("by-post"), service("by-post-too")]}]})["command"]
        run_batch({"apply": service("by-batch"), "after": [batch]})
        digests |= {digest_of(name) for name in ("by-put", "by-post", "by-post-too", "by-batch")}
    run_batch({"name": "first", "rename": "by-batch", "to": "renamed"}, {"apply": service("renamed"), "after": ["first"]})
    expect("the digests", digests, {digest_of("renamed")})
    expect_in("an unknown tag", "was not resolved", send("PUT", "services", service("by-put", "pinned:absent"))["text"])
    peer.kith("rm", "by-put", "by-post", "by-post-too", "renamed")


def sweep(cluster):
    for peer in cluster.peers:
        subprocess.run([cluster.program("kith-image"), "sweep", os.path.join(peer.data, "images"), "0"], capture_output=True, check=True)


def the_sweep_keeps_named_images(cluster):
    """A stopped service starts and rolls back after a full sweep without the registry; removed, its images go."""
    peer = cluster.peers[0]
    peer.kith("stop", "moving", "--wait", timeout=120)
    sweep(cluster)
    peer.kith("start", "moving")
    wait_versions(cluster, "moving", ["new"] * 3)
    sweep(cluster)
    peer.kith("rollback", "moving")
    wait_versions(cluster, "moving", ["old"] * 3)
    remove(cluster, "moving")
    wait("no images", lambda: sweep(cluster) or not glob.glob(os.path.join(cluster.folder, "h*", "images", "sha256-*")), 120)


def another_architecture(cluster):
    """An update to an image that the host cannot run leaves the instance running, and says why."""
    foreign = next(a for a in ("s390x", "riscv64", "ppc64le") if not os.path.exists("/proc/sys/fs/binfmt_misc/qemu-" + a))
    push(cluster, "arch:1", {"version": "native"})
    push(cluster, "arch:2", {"version": "foreign"}, overrides={"architecture": foreign})
    apply(cluster, "arch", "arch:1", "order: stop-first\n")
    wait_versions(cluster, "arch", ["native"])
    pid = running(cluster, "arch")[0]["pid"]
    apply(cluster, "arch", "arch:2", "order: stop-first\n")
    wait_reason(cluster, "arch", "keeps running.* built for %s, which is not this host's CPU architecture" % foreign)
    expect("its process", [i["pid"] for i in running(cluster, "arch")], [pid])
    apply(cluster, "fresh", "arch:2")
    wait("a refusal", lambda: "built for " + foreign in cluster.peers[0].kith("why", "fresh"), 120)
    remove(cluster, "fresh")
    remove(cluster, "arch")


def uncovered_volumes(cluster):
    """`kith why` warns of each VOLUME of the image that no mount covers. A new service has mounts for those of its first image."""
    push(cluster, "db:0", {"version": "first"}, {"Volumes": {"/first": {}}})
    apply(cluster, "db", "db:0", "volumes: [{data: /data}]\n")
    push(cluster, "db:1", {"version": "db"}, {"Volumes": {"/var/lib/db": {}, "/data/a": {}, "/database": {}, "/first": {}}})
    apply(cluster, "db", "db:1", "volumes: [{data: /data}]\n")
    found = wait("a warning", lambda: re.findall(r"VOLUME (\S+),", cluster.peers[1].kith("why", "db")), 120)
    expect("the paths", sorted(found), ["/database", "/var/lib/db"])


def main():
    images.need("runc", "skopeo", "umoci", "unshare")
    with Cluster(3, net=NET) as cluster:
        cluster.peers = [Host(cluster, n) for n in (1, 2, 3)]
        cluster.layout, cluster.private = (os.path.join(cluster.folder, name) for name in ("layout", "private"))
        os.mkdir(cluster.private)
        os.mkdir(cluster.private + ".hidden")
        cluster.registry, cluster.proxy = images.Registry(cluster.folder, STORAGE), None
        cluster.start().wait_alive(60)
        expect("image stores without containers", glob.glob(os.path.join(cluster.folder, "h*", "images")), [])
        return story(*on(cluster, failover_without_the_registry, only_missing_blobs_are_sent, a_holder_dies_while_it_sends,
                         corrupt_blobs_are_not_used, a_layout_on_one_host, permissions_hold, one_digest_for_each_version,
                         the_sweep_keeps_named_images, another_architecture, uncovered_volumes, batches_and_http_pin_tags))


finish(main)
