#!/usr/bin/python3
"""test/compat/make_pools.py BUILD NAME [plain]: stores a sample of a volume's host and its standby, as pools/NAME.tar.xz.

It has both pools, a snapshot, a backup repository, and their rows in the registry. The volume's file says `backup` in the backup,
`snapshot` in the snapshot, and `live` in the volume and its copy. The data directory of `process` has copies too.
With `plain`, the hosts have no btrfs. test/cluster/test_compat_pools.py opens every sample.
"""
import contextlib
import json
import os
import signal
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../scripts/lib"))
sys.path.insert(0, os.path.join(HERE, "../support/labs"))
import images  # noqa: E402
from cluster import wait  # noqa: E402
from copy_lab import CopyCluster, sh  # noqa: E402

NET = "127.36.72"
SHARED = "/mnt"  # the specification has paths, which must be the same wherever the sample is opened
SERVICE = {"service": "app", "run": {"image": "oci:%s/layout:1" % SHARED, "exec": ["/busybox", "sleep", "1000"]},
           "min_up": "100ms", "stop": {"grace": "100ms"}, "data": {"copies": 1, "every": "1s"},
           "backup": {"to": SHARED + "/backups", "every": "744h"},
           "mounts": [{"volume": "rows", "at": "/rows"}, {"host": "/bin/busybox", "at": "/busybox", "read_only": True}]}
PROCESS = {"service": "process", "run": {"exec": ["sleep", "1000"]}, "min_up": "100ms", "data": {"copies": 1, "every": "1s"}}


@contextlib.contextmanager
def shared_mounted(cluster):
    """In the mount namespace of CopyCluster."""
    os.makedirs(os.path.join(cluster.folder, "shared/backups"), exist_ok=True)
    sh("mount", "--bind", os.path.join(cluster.folder, "shared"), SHARED)
    try:
        yield
    finally:
        sh("umount", "--lazy", SHARED)


def fill(cluster):
    """Returns what a later version must find."""
    def write(word):
        cluster.run("exec", "app", "--", "/busybox", "sh", "-c", "echo -n %s >/rows/word" % word)

    images.write_image(SHARED + "/layout", "1", [images.layer({"empty": ""}, links=False)], {})
    cluster.run("backups", "init")
    cluster.run("apply", "--wait", cluster.service_file(SERVICE))
    cluster.await_protected("rows", "manual")
    write("backup")
    cluster.run("backups", "run", "app")
    cluster.run("restore", "--drill", "app", check=False)  # it fails for lack of a health check, and leaves its operation
    listed = cluster.run("operations", "-o", "json", check=False).stdout  # empty up to release 0.4.0
    write("snapshot")
    [snapshot] = cluster.peers[0].ask("volume", "snapshot", "rows")
    write("live")
    cluster.run("apply", "--wait", cluster.service_file(PROCESS))
    cluster.run("exec", "process", "--", "sh", "-c", 'echo -n directory >"$HOME/word"')
    cluster.run("stop", "app", "process", "--wait")
    cluster.await_pass("process/0")
    volume = cluster.await_pass("rows")
    [backup] = cluster.peers[0].ask("backups", "app")
    return {"home": volume["host"], "standby": volume["copies"][0]["host"], "snapshot": snapshot["id"], "backup": backup["snapshot"],
            "operations": [[op["id"], op["state"], op["error"]] for op in json.loads(listed or "[]")], "time": int(time.time())}


def main():
    os.environ["KITH_BUILD"], name = os.path.abspath(sys.argv[1]), sys.argv[2]
    plain = sys.argv[3:] == ["plain"]
    with CopyCluster(2, net=NET, lacks=dict.fromkeys((1, 2), "btrfs-progs" if plain else "")) as cluster, shared_mounted(cluster):
        cluster.start()
        cluster.wait_alive(60)
        with open(os.path.join(cluster.folder, "want.json"), "w", encoding="utf-8") as file:
            json.dump(fill(cluster), file)
        for peer in cluster.peers:
            peer.signal(signal.SIGTERM)
        for peer in cluster.peers:
            peer.wait_end(30)
            if plain:
                continue
            sh("fstrim", peer.pool)  # the image is preallocated, so tar would not find it sparse
            wait("the pool of %s to be free" % peer.name, lambda p=peer: sh("umount", p.pool) == "", 60)
            sh("fallocate", "--dig-holes", peer.pool + ".img")
        path = os.path.join(HERE, "pools", name + ".tar.xz")
        left_out = ["--exclude=" + part for part in ("run", "boxes", "*.sock", "lookup", "seccomp-*", "lost+found", "_backups")]
        sh("tar", "-C", cluster.folder, "--xattrs", "--sparse", "-cJf", path, *left_out, "h1", "h2", "operator", "shared", "want.json")
        print("wrote %s" % path)


if __name__ == "__main__":
    main()
