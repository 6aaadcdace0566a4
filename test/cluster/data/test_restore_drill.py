#!/usr/bin/python3
"""`kith restore --drill` tests a backup of a SQLite database in a scratch container, and leaves nothing. Needs root."""
import functools
import glob
import os
import signal
import sqlite3
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups  # noqa: E402
from cluster import Failed, expect, expect_in, finish, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402

CHECK = "import sqlite3; assert sqlite3.connect('file:/data/db?mode=ro', uri=True).execute('SELECT n FROM t').fetchone()[0] == 42"


def deploy(cluster, backups, **more):
    cluster.run("apply", cluster.service_file({
        "service": "db", "stack": "shop", "run": {"image": cluster.image, "exec": ["sleep", "1000"]}, "min_up": "200ms",
        "stop": {"grace": "100ms"}, "backup": str(backups.target),
        "mounts": [{"volume": "shop_rows", "at": "/data"}, {"host": "/usr", "at": "/usr", "read_only": True},
                   {"host": os.path.join(cluster.folder, "written"), "at": "/written"}], **more}))
    backups.instance("shop-db")


def store(cluster, n):
    db = sqlite3.connect(os.path.join(cluster.files("shop_rows"), "db"))
    db.executescript("CREATE TABLE IF NOT EXISTS t (n); DELETE FROM t; INSERT INTO t VALUES (%d)" % n)
    db.close()


def nothing_is_left(cluster):
    def is_clean():
        names = [item["name"] for item in peer.ask("services") + peer.ask("volumes")]
        data, replaced = (glob.glob(f"{peer.data}/data/{pattern}") for pattern in ("_volumes/*/data", "_backups/replaced/*"))
        if names != ["shop-db", "shop_rows"] or len(data) != 1 or replaced:
            raise Failed(f"there are {names + data + replaced}")
        return True

    peer = cluster.peers[0]
    wait("the removal", is_clean, 60)


def no_check_is_no_success(cluster, backups):
    """Without a health check the drill says so."""
    cluster.run("backups", "init")
    deploy(cluster, backups)
    backups.await_state("shop-db", "ok")
    store(cluster, 42)
    cluster.run("backups", "run", "shop-db")
    backups.refusal("has no health check", "restore", "--drill", "shop-db")
    backups.await_state("shop-db", "ok")
    nothing_is_left(cluster)


def good_and_bad_backups(cluster, backups):
    """Only a backup whose data pass the check passes, whatever the service has now."""
    good = backups.status("shop-db")["snapshot"]
    store(cluster, 7)
    cluster.run("backups", "run", "shop-db")
    store(cluster, 42)
    deploy(cluster, backups, check={"exec": ["python3", "-S", "-c", CHECK], "timeout": "20s"})
    cluster.wait_healthy(120)
    backups.refusal("has not become healthy on the restored data", "restore", "shop-db", "--drill", "--timeout", "12s")
    backups.await_state("shop-db", "failed", "its last restore drill has failed")
    output = cluster.run("restore", "--drill", "-p", "shop", "db", "--snapshot", good)
    expect_in("the result", "drill passed: restored snapshot " + good, output)
    expect("failed changes", [c for c in cluster.peers[0].ask("commands") if c["state"] == "failed" and "-drill-" in str(c)], [])
    backups.refusal("there is no repository", "restore", "--drill", "shop-db", "--from", "shop-gone")
    nothing_is_left(cluster)


def interrupted_drills(cluster, _):
    """The scratch service is isolated. The cluster finishes a killed drill, and Ctrl-C cancels one."""
    peer = cluster.peers[0]
    cluster.run("backups", "run", "shop-db")
    for number, state in ((signal.SIGKILL, "succeeded"), (signal.SIGINT, "failed")):
        with subprocess.Popen([cluster.program("kith"), "-a", peer.socket, "restore", "--drill", "shop-db"],
                              stderr=subprocess.PIPE, text=True, env={**os.environ, "KITH_DIR": cluster.operator}) as drill:
            spec = peer.kith("service", drill.stderr.readline().split()[-1], "--file")
            drill.send_signal(number)
        expect("what it shares", [word for word in ("shop_rows", "/written", "backup") if word in spec], [])
        expect_in("its network", "none", spec)
        wait("the drill to have " + state, lambda s=state: peer.ask("operations")[-1]["state"] == s, 120)
        nothing_is_left(cluster)


def main():
    with CopyCluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        backups = Backups(cluster)
        return story(*[functools.partial(step, cluster, backups) for step in (
            no_check_is_no_success, good_and_bad_backups, interrupted_drills)])


if __name__ == "__main__":
    finish(main)
