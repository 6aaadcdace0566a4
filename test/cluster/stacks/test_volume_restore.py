#!/usr/bin/python3
"""The steps of docs/guides/operate/recovery.md that recover a stack's volume after a cluster was restored from a backup."""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Cluster, expect, finish, on, story, wait  # noqa: E402
from test_stacks import Project  # noqa: E402

COMPOSE = """services:
  db: {<<: *base, volumes: [rows:/rows], environment: [PASSWORD], restart: always}
volumes: {rows: }
"""


def a_volume_is_recovered_from_the_old_disk(cluster):
    """The database never starts empty, and gets its files and owners back."""
    p = Project(cluster, "shop", COMPOSE, PASSWORD="s3cret")
    p.kith("deploy")
    p.inside("db", "echo row > /rows/table; chown 70:70 /rows /rows/table; chmod 700 /rows")
    backup = os.path.join(cluster.folder, "backup")
    p.kith("backup", backup)
    old = json.loads(p.kith("volumes", "shop", "-o", "json"))[0]
    for peer in cluster.peers:
        peer.kill_host()
    for peer in cluster.peers:
        os.rename(peer.data, peer.data + ".old")
    cluster.peers[0].start("--restore", backup)
    for peer in cluster.peers[1:]:
        peer.start()
    cluster.wait_alive(60)
    wait("the restored stack", lambda: all(peer.ask("stacks") and peer.ask("volumes") for peer in cluster.peers), 120)
    volumes = json.loads(p.kith("volumes", "shop", "-o", "json"))
    expect("the volume", [(v["id"], v["state"]) for v in volumes], [(old["id"], "unavailable")])
    expect("instances", p.running("db"), [])

    p.kith("down")
    p.kith("volume", "rm", "shop_rows")
    p.kith("volume", "import", "shop_rows", "%s/%s.old/data/_volumes/%s/data" % (cluster.folder, old["host"], old["id"]), "--stack", "shop")
    p.kith("deploy")
    expect("the database", p.inside("db", "cat /rows/table; stat -c %u:%a /rows; echo $PASSWORD").split(), ["row", "70:700", "s3cret"])


def main():
    images.need("runc", "skopeo", "umoci", "rsync")
    with Cluster(3) as cluster:
        cluster.layout = os.path.join(cluster.folder, "images")
        images.write_image(cluster.layout, "plain", [images.layer({})], {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000"]})
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, a_volume_is_recovered_from_the_old_disk))


if __name__ == "__main__":
    finish(main)
