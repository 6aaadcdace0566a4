#!/usr/bin/python3
"""A repository through emptied, reverted and replaced disks, a rehearsal, a new password and damage."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402


def deploy(lab):
    """`db` has a named volume and a data directory. `files` has a data directory in the pool."""
    common = {"image": lab.cluster.probe_image(), "entrypoint": ["sleep", "9999"], "stop_signal": "SIGKILL"}
    services = {"db": {**common, "volumes": ["rows:/rows", "/own"], "x-kith": {"min_up": "100ms"}},
                "files": {**common, "volumes": ["/own"], "depends_on": ["db"], "x-kith": {"min_up": "100ms", "data": {"snapshots": 1}}}}
    project = {"x-kith": {"backup": {"to": str(lab.target), "keep": 1}}, "services": services, "volumes": {"rows": {}}}
    return "deploy", "-p", "shop", "-f", lab.write("compose.yaml", json.dumps(project))


def run(lab, service, script):
    lab.instance(service)
    return lab.kith("exec", service, "--", "sh", "-c", script).split()


def expect_data(lab):
    expect("the data", run(lab, "shop-db", "cat /rows/a /own/b") + run(lab, "shop-files", "cat /own/c"), ["a", "b", "c"])


def count_snapshots(lab):
    return len(os.listdir(lab.target / "shop-db/snapshots"))


def list_warnings(lab):
    return [row["warning"] for row in lab.cluster.peers[0].ask("backups", "ls", "shop-db")]


def status(lab):
    return lab.cluster.peers[0].kith("status", check=False).stdout


def emptied_data_expire_no_backup(lab):
    """The last good backup outlives `keep: 1`, and brings back a sparse file with its holes."""
    lab.kith("backups", "init")
    lab.kith(*deploy(lab))
    for service in ("shop-db", "shop-files"):
        lab.await_state(service, "ok")
    run(lab, "shop-db", "echo a > /rows/a; echo b > /own/b; truncate -s 20M /rows/sparse")
    run(lab, "shop-files", "echo c > /own/c")
    lab.kith("backups", "run", "-p", "shop")
    run(lab, "shop-db", "rm /rows/*")
    lab.kith("backups", "run", "shop-db")
    good = re.search(r"emptied since snapshot (\w+)", lab.kith("backups", "run", "shop-db"))[1]
    expect_in("the status", "no backup expires", status(lab))
    expect("the warnings", list_warnings(lab), ["", "emptied since " + good, "emptied since " + good])
    lab.refusal(good, "restore", "shop-db")
    lab.kith("restore", "shop-db", "--snapshot", good)
    size, blocks = run(lab, "shop-db", "stat -c '%s %b' /rows/sparse")
    expect("the sparse file", (int(size), int(blocks) < 2048), (20 << 20, True))
    lab.serials = {path: path.read_text() for path in lab.disk.glob("_backups/*/serial")}
    lab.kith("backups", "accept", "shop-db")
    expect("the snapshots", count_snapshots(lab), 1)


def reverted_data_expire_no_backup(lab):
    """The disk is from before the last backup."""
    for path, text in lab.serials.items():
        path.write_text(text)
    expect_in("the result", "gone back in time", lab.kith("backups", "run", "shop-db"))
    expect("the snapshots", count_snapshots(lab), 2)
    expect_in("the list", "gone back in time since", lab.kith("backups", "ls", "shop-db"))
    lab.kith("backups", "accept", "shop-db")


def a_replaced_disk_is_filled(lab):
    """The volume and the data directory are gone, with their parents."""
    for path in [lab.disk / "_volumes", lab.disk / "_backups", *lab.disk.glob("shop-db*")]:
        shutil.rmtree(path)
    lab.kith("restart", "shop-db")
    wait("the service to stop", lambda: all(i["state"] != "running" for i in lab.cluster.peers[0].ask("instances", "shop-db")), 60)
    lab.kith("restore", "-p", "shop", "--all")
    expect_data(lab)


def a_rehearsal_only_reads(lab):
    """A failed restore starts nothing, and can be repeated. The new cluster changes no file of the repositories."""
    password = lab.password.read_text()
    lab.hosts.close()
    lab.use(lab.hosts.enter_context(NetworkedCluster(1)))
    lab.cluster.start().wait_alive(60)
    files = sorted(lab.target.rglob("*"))
    lab.kith("backups", "init")
    lab.refusal("password does not open", *deploy(lab), "--restore")
    wait("the reason in the status", lambda: "waits for a restore" in status(lab), 60)
    lab.password.write_text(password)
    lab.kith("secret", "set", "backup-password", str(lab.password))
    lab.kith("restore", "-p", "shop", "--lost")
    expect_data(lab)
    lab.refusal("another cluster", "backups", "run", "-p", "shop", "--force")
    expect("the files", sorted(lab.target.rglob("*")), files)


def an_interrupted_rotation_is_completed(lab):
    """It stops at the repository of the other cluster. Backups work with either password meanwhile."""
    old = lab.password.read_text()
    lab.kith("backups", "adopt", "shop-files")
    lab.refusal("incomplete", "backups", "rotate")
    lab.kith("backups", "run", "shop-files")
    lab.kith("backups", "adopt", "shop-db")
    lab.kith("backups", "rotate")
    expect("the other passwords", [path.read_text() for path in lab.password.parent.glob("backup-password?*")], [old])
    for service in ("shop-db", "shop-files"):
        expect("the keys", len(json.loads(lab.restic(service, "key", "list", "--json"))), 1)


def an_own_password_is_rotated(lab):
    """The default password stays. So does a secret that has another use."""
    default, own = lab.password.read_text(), lab.password.with_name("own.backup-password")
    rotate, backup = ("backups", "rotate", "--password-secret", "own"), "{to: %s, password: own}" % lab.target
    lab.kith("secret", "set", "own", lab.write("own", "first"))
    lab.refusal("no service", *rotate)
    lab.kith("apply", "--wait", "--", lab.bank("bank", backup, "secrets: {PASSWORD: own}"))
    lab.await_state("bank", "ok")
    lab.refusal("another purpose", *rotate)
    lab.kith("apply", "--wait", "--", lab.bank("bank", backup))
    lab.kith(*rotate)
    lab.kith("backups", "run", "bank")
    expect("the keys", len(json.loads(lab.restic("bank", "-p", str(own), "key", "list", "--json"))), 1)
    expect("the default password", lab.password.read_text(), default)
    lab.kith("rm", "bank", "--purge")


def damage_is_found(lab):
    """The status reports it until a verification passes."""
    pack = next((lab.target / "shop-db/data").glob("*/*"))
    intact = pack.read_bytes()
    pack.write_bytes(bytes(16) + intact[16:])
    lab.refusal("contains errors", "backups", "verify", "shop-db")
    expect_in("the status", "verification has failed", status(lab))
    pack.write_bytes(intact)
    lab.kith("backups", "verify", "-p", "shop")
    expect("the error", lab.status("shop-db")["verify_error"] or "", "")


def new_volumes_displace_no_backup(lab):
    """After a failed restore, a release starts the stack empty. Its backups are then refused."""
    lab.kith("down", "shop", "--volumes")
    lab.kith("secret", "set", "backup-password", lab.write("wrong", "wrong"))
    lab.refusal("kith instance skip-restore -p shop", *deploy(lab), "--restore")
    lab.kith("secret", "set", "backup-password", str(lab.password))
    lab.kith("backups", "release", "-p", "shop")
    expect("the files", run(lab, "shop-db", "find /rows /own -type f"), [])
    lab.refusal("of other data", "backups", "run", "shop-db")


def main():
    with tempfile.TemporaryDirectory() as target, contextlib.ExitStack() as hosts:
        cluster = hosts.enter_context(NetworkedCluster(1))
        lab = Backups(cluster, target)
        lab.hosts = hosts
        cluster.start().wait_alive(60)
        lab.disk = pathlib.Path(cluster.peers[0].data, "data")
        return story(*on(lab, emptied_data_expire_no_backup, reverted_data_expire_no_backup, a_replaced_disk_is_filled,
                         a_rehearsal_only_reads, an_interrupted_rotation_is_completed, an_own_password_is_rotated, damage_is_found,
                         new_volumes_displace_no_backup))


finish(main)
