"""What team A tries with pushed images. Each function in STEPS gets the Teams."""
import gzip
import hashlib
import os
import pathlib

import images
from cluster import expect, wait
from commands import denied
from teams import QUICK

CONFIG = {"Cmd": ["sleep", "1000"], "Env": ["PATH=/bin"]}


def write(teams, tag, top, **overrides):
    layout = os.path.join(teams.cluster.folder, "pushed")
    images.write_image(layout, tag, [images.layer({}), top], CONFIG, overrides=overrides)
    return layout, "oci:%s:%s" % (layout, tag)


def service(name, image, **keys):
    """The registry's image would listen on the host's port 80, which only one container can have."""
    return {"service": name, "run": {"image": image, "exec": ["sleep", "1000"]}, **QUICK, **keys}


def pushes_shadow_nothing(teams):
    """A pushes only for its own stacks and services, and a name that B uses still stands for the registry's image."""
    _, source = write(teams, "shadow", images.layer({"shadow": "of A"}, links=False))
    for reason, *flags in (("run on service:*",), ("run on stack:b", "-p", "b"), ("run on service:b-box", "--service", "b-box"),
                           ("run on stack:b", "-p", "a", "--as", "pushed:stack/b/x"),
                           ("run on service:*", "-p", "a", "--as", "pushed:cluster/x")):
        denied(teams, reason, "push", source, *flags)
    for flags in (("-p", "a"), ("--service", "a-own"), ("--service", "a-b-later")):
        teams.must("a", "push", source, "--as", "@IMAGE@", *flags)
    teams.applies("a", service("a-own", "@IMAGE@"))
    teams.applies("b", service("b-box", "@IMAGE@"), service("later", "@IMAGE@", stack="a-b"))
    found = [os.path.exists("/proc/%d/root/shadow" % teams.running(name)["pid"]) for name in ("a-own", "b-box", "a-b-later")]
    expect("who runs A's image", found, [True, False, False])


def pushed_images_stay_private(teams):
    """A cannot run or untag B's pushed image, and gets none of its layers by their digests, from a push or from a registry."""
    secret = images.layer({"marker": teams.marker}, links=False)
    layout, source = write(teams, "private", secret)
    pinned = teams.must("b", "push", source, "-p", "b", "--as", "private:1").split("pushed:stack/b/private:1@")[1][:71]
    denied(teams, "run on stack:b", "push", "--untag", "private:1", "-p", "b")
    for image in ("pushed:stack/b/private:1", "pushed:stack/b/private:1@" + pinned):
        for status, output in (teams.apply("a", service("a-thief", image)),
                               teams.deploy("a", "axe", {"services": {"x": {"image": image}}})):
            expect("running B's image: " + output, (status, "run on stack:b" in output), (1, True))

    os.unlink(os.path.join(layout, "blobs/sha256", hashlib.sha256(gzip.compress(secret, 1, mtime=0)).hexdigest()))
    denied(teams, "is missing", "push", source, "-p", "a")  # the host has asked for the layer

    claimed = {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(one).hexdigest() for one in (images.layer({}), secret)]}
    write(teams, "claim", images.layer({"other": "files"}, links=False), rootfs=claimed)
    teams.registry.push(layout, "claim", "claim:1")
    teams.applies("a", service("a-claim", "127.0.0.1:5000/claim:1"), service("a-pin", "pushed:service/a-pin/private:1@" + pinned))
    for name, reason in (("a-claim", "mismatch"), ("a-pin", "no other host has sent it")):
        wait("%s to fail" % name, lambda: reason in teams.must("a", "why", name), 120)
        expect("processes of " + name, [i["pid"] for i in teams.peer.ask("instances", name) if i["state"] == "running"], [])
        teams.must("a", "rm", name)
    expect("B's layer on the host", len(list(pathlib.Path(teams.peer.data, "images/layers").glob("*/root/marker"))), 1)


STEPS = [pushes_shadow_nothing, pushed_images_stay_private]
