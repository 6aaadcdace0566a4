#!/usr/bin/python3
"""Stamps and retained data of a Compose stack with a named and an anonymous volume, on two hosts."""
import json
import os
import sys
import tarfile
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "../../support/labs"), os.path.join(HERE, "..")]
import images  # noqa: E402
from api_client import owner_token  # noqa: E402
from cluster import Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402
from test_api import call  # noqa: E402

NAMES = {"shop-named": "shop_rows", "shop-anonymous": "shop-anonymous/0"}


def kith(cluster, *words, **options):
    """The data are on the other host."""
    return cluster.peers[1].kith(*words, timeout=180, **options)


def send(cluster, method, path):
    status, _, body = call(cluster.peers[1], method, path, None, {"Authorization": "Bearer " + owner_token(cluster.peers[1])})
    expect("the status of %s (%.200s)" % (path, body), status, 200)
    return body


def inside(cluster, service, command):
    return wait(service, lambda: kith(cluster, "exec", service, "--", "sh", "-c", command + " && echo ."), 90, 0.5).split()[:-1]


def retained(cluster, count):
    wait("%d retained directories" % count, lambda: len(cluster.peers[1].ask("volume", "retained")) == count, 90, 0.5)
    return cluster.peers[1].ask("volume", "retained")


def restart_with_fault(cluster, damage, cause):
    kith(cluster, "stop", "--wait", "--", *NAMES)
    damage()
    kith(cluster, "start", *NAMES)

    def is_reported():
        lines = kith(cluster, "status", check=False).stdout.splitlines()
        return all(any(service in line and cause + ":" in line for line in lines) for service in NAMES)

    wait("the status to say: " + cause, is_reported, 90, 0.5)


def expect_rows(cluster, rows):
    for service in NAMES:
        expect("the rows of " + service, inside(cluster, service, "ls /data"), rows)


def a_late_disk_is_awaited(cluster):
    """Nothing is initialised, and the services start automatically."""
    kith(cluster, "drain", "--ack", "all", "--wait", "--", "h2")
    kith(cluster, "deploy", "-f", str(cluster.file))
    for service in NAMES:
        inside(cluster, service, "busybox head -c 1500000 /dev/zero > /data/first")
    away = cluster.disk.with_name("away")
    restart_with_fault(cluster, lambda: cluster.disk.rename(away), "is missing from the disk")
    expect_in("the refusal", "nothing to adopt", kith(cluster, "volume", "adopt", "shop_rows", check=False).stderr)
    expect("a new directory", cluster.disk.exists(), False)
    away.rename(cluster.disk)
    expect_rows(cluster, ["first"])


def damaged_stamps_are_adopted(cluster):
    """The remedy that the status names works."""
    restart_with_fault(cluster, lambda: [stamp.write_text("noise") for stamp in cluster.disk.glob("*/.*.lineage")], "has a damaged stamp")
    kith(cluster, "volume", "adopt", "shop-anonymous/0")
    send(cluster, "POST", "/volumes/shop_rows/adopt")
    expect_rows(cluster, ["first"])


def other_data_are_kept_aside(cluster):
    """`--empty` works on a live host, and retains what it has found."""
    def replace_directories():
        for directory in [*cluster.disk.glob("_volumes/*/data"), *cluster.disk.glob("shop-anonymous*/0")]:
            other = directory.with_name("other")
            other.mkdir()
            for entry in list(directory.iterdir()):
                entry.rename(other / entry.name)
            other.rename(directory)

    restart_with_fault(cluster, replace_directories, "has other data in its place")
    kith(cluster, "volume", "move", "shop_rows", "--empty")
    kith(cluster, "move", "shop-anonymous/0", "--empty")
    expect_rows(cluster, [])
    expect("the retained data", {row["name"] for row in retained(cluster, 2)}, set(NAMES.values()))


def retained_data_are_exported_restored_and_discarded(cluster):
    """A restore keeps its source, and what it replaces."""
    ids = {row["name"]: row["id"] for row in retained(cluster, 2)}
    expect_in("the list of volumes", ids["shop_rows"], kith(cluster, "volumes"))
    archive = os.path.join(cluster.folder, "rows.tar")
    kith(cluster, "volume", "export", ids["shop_rows"], "--out", archive)
    with tarfile.open(archive) as tar:
        expect("the exported file", len(tar.extractfile("./first").read()), 1500000)
    expect_in("the refusal", "another volume", kith(cluster, "volume", "restore", "shop-anonymous/0", ids["shop_rows"], check=False).stderr)
    expect_in("the first part", "./first", send(cluster, "POST", "/retained/%s/export?offset=0" % ids["shop_rows"]))
    kith(cluster, "volume", "restore", "shop-anonymous/0", ids["shop-anonymous/0"])
    send(cluster, "POST", "/retained/%s/restore?name=shop_rows" % ids["shop_rows"])
    expect_rows(cluster, ["first"])
    expect("the reasons", sorted(row["reason"] for row in retained(cluster, 4)), ["restore"] * 2 + ["superseded"] * 2)
    send(cluster, "DELETE", "/retained/" + ids["shop-anonymous/0"])
    expect("the list", retained(cluster, 3), send(cluster, "GET", "/retained?stack=shop"))


def down_deletes_everything(cluster):
    """Until then, a drain reports the anonymous volumes that it cannot move."""
    kith(cluster, "volume", "adopt", next(v["name"] for v in cluster.peers[1].ask("volumes") if ".old-" in v["name"]))
    kith(cluster, "down", "shop")
    expect_in("the drain", "anonymous volumes of a removed service", kith(cluster, "drain", "h1"))
    expect("its end", kith(cluster, "drain", "--timeout", "1s", "--wait", "--", "h1", check=False).returncode, 1)
    kith(cluster, "down", "shop", "--volumes")
    retained(cluster, 0)
    wait("the last file to go", lambda: not any("first" in files for _, _, files in os.walk(cluster.disk)), 90)


def main():
    images.need("runc", "skopeo", "umoci", "rsync")
    with Cluster(2) as cluster:
        layout = os.path.join(cluster.folder, "images")
        images.write_image(layout, "v1", [images.layer({"data": None})], {"Env": ["PATH=/bin"]})
        service = {"image": "oci:%s:v1" % layout, "command": ["sleep", "1000"], "network_mode": "host", "stop_grace_period": "100ms",
                   "x-kith": {"min_up": "200ms"}}
        cluster.file, cluster.disk = Path(cluster.folder, "compose.yaml"), Path(cluster.peers[0].data, "data")
        cluster.file.write_text(json.dumps({"name": "shop", "volumes": {"rows": {}}, "services": {
            "named": service | {"volumes": ["rows:/data"]}, "anonymous": service | {"volumes": ["/data"]}}}))
        cluster.start().wait_alive(30)
        return story(*on(cluster, a_late_disk_is_awaited, damaged_stamps_are_adopted, other_data_are_kept_aside,
                         retained_data_are_exported_restored_and_discarded, down_deletes_everything))


if __name__ == "__main__":
    finish(main)
