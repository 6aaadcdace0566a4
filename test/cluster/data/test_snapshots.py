#!/usr/bin/python3
"""Snapshots of a SQLite database and rollbacks with its data, on two hosts with real btrfs pools."""
import json
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster, sh  # noqa: E402


def snapshots(cluster, **wanted):
    return [s for s in cluster.running()[0].ask("volume", "snapshots", "db") if wanted.items() <= s.items()]


def next_writer(cluster, action):
    """Returns the last commit of the writer before the action, and the one that the writer after it has found."""
    number = len(cluster.db.writers) + 1
    action()
    new = cluster.db.await_writer(number)
    expect("right sums", new.sound, True)
    return cluster.db.writers[number - 2].acks[-1][0], new.found


def update(cluster, version):
    """Returns the commits that the new version starts with."""
    return next_writer(cluster, lambda: cluster.deploy(cluster.db, env={"VERSION": version},
                                                       data={"copies": 1, "every": "1s", "snapshots": 2}))[1]


def a_rollback_without_a_snapshot_is_refused(cluster):
    """The first version has no snapshot, and one that was removed is not replaced by an older one."""
    cluster.db = cluster.bank("db")
    cluster.deploy(cluster.db, data={"copies": 1, "every": "1s", "snapshots": 2})
    cluster.db.await_writer(1)
    expect("snapshots", snapshots(cluster), [])
    update(cluster, "2")
    update(cluster, "3")
    newest = wait("two snapshots", lambda: snapshots(cluster, reason="update", state="ready")[1:], 60)[0]
    cluster.run("volume", "snapshot", "db", "--remove", newest["id"])
    said = cluster.refusal("rollback", "db", "--with-data")
    expect_in(said, "no snapshot is left", said)


def a_rollback_brings_the_data_back(cluster):
    """The former version starts on what it had written last, and a second rollback undoes the first."""
    update(cluster, "4")
    before = update(cluster, "5")
    wait("only the newest two", lambda: len(snapshots(cluster)) == len(cluster.home("db").in_pool("*/saved/*")) == 2, 60)
    last, found = next_writer(cluster, lambda: cluster.run("rollback", "db", "--with-data"))
    expect("commits", found, before)
    wait("the replaced data", lambda: snapshots(cluster, reason="restore", state="ready"), 60)
    found = next_writer(cluster, lambda: cluster.run("rollback", "db", "--with-data"))[1]
    expect("%d commits were replaced, and %d are back" % (last, found), found >= last, True)


def a_snapshot_on_request_is_restored(cluster):
    """The database runs while it is taken."""
    writer = cluster.db.writers[-1]
    since = writer.acks[-1][0]
    [taken] = cluster.running()[0].ask("volume", "snapshot", "db")
    until = writer.acks[-1][0] + 10
    wait("more commits", lambda: writer.acks[-1][0] > until + 10, 60)
    last, found = next_writer(cluster, lambda: cluster.run("volume", "restore", "db", taken["id"]))
    expect("commit %d of %d to %d" % (found, since, last), since <= found < last, True)


def a_failed_snapshot_is_reported(cluster):
    """The update is rolled back, and the previous version starts again."""
    [saved] = cluster.home("db").in_pool("*/saved")
    sh("chattr", "+i", saved)
    update(cluster, "6")
    sh("chattr", "-i", saved)
    wait("the failure", lambda: snapshots(cluster, reason="update", state="failed"), 60)
    wait("the verdict", lambda: "the snapshot before the update has failed" in str(cluster.running()[0].ask("rollout", "db")), 60)


def the_standby_follows_a_rollback(cluster):
    """The service moves with the restored data, and the snapshots follow it."""
    update(cluster, "7")
    replaced = next_writer(cluster, lambda: cluster.run("rollback", "db", "--with-data"))[0]
    standby = cluster.await_pass("db")["copies"][0]["host"]
    previous, before = cluster.home("db"), snapshots(cluster, state="ready")
    last, found = next_writer(cluster, lambda: cluster.run("volume", "move", "db", standby))
    expect("commit %d of %d" % (found, last), found >= last, True)
    wait("the same snapshots", lambda: snapshots(cluster, state="ready") == [{**s, "host": standby} for s in before], 60)
    wait("none on the previous host", lambda: not previous.in_pool("*/saved"), 60)
    found = next_writer(cluster, lambda: cluster.run("rollback", "db", "--with-data"))[1]
    expect("%d commits were replaced, and %d are back" % (replaced, found), found - replaced in (0, 1), True)


def snapshots_go_with_their_volume(cluster):
    """No host keeps any."""
    cluster.run("rm", "db", "--wait")
    cluster.run("volume", "rm", "db")
    wait("empty pools", lambda: not any(peer.in_pool("*/saved") for peer in cluster.peers), 60)


def deploy_stack(cluster, name, *flags, copies=True, **options):
    """A database with two tied volumes. Returns it, and what the command has returned."""
    bank = cluster.bank("%s-%d" % (name, len(os.listdir(cluster.folder))))
    service = {"image": cluster.image, "command": bank.service(cluster.image)["run"]["exec"], "network_mode": "host",
               "volumes": ["rows:/data", "more:/tmp", "/usr:/usr:ro", bank.directory + ":/bank:ro"],
               "x-kith": {"data": {"copies": 1}} if copies else {}}
    path = os.path.join(cluster.folder, bank.name + ".yaml")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"services": {"db": service}, "volumes": {"rows": {}, "more": {}}}, file)
    return bank, cluster.run("deploy", "-f", path, "-p", name, "--detach", "--empty", *flags, **options)


def a_stack_is_cloned(cluster):
    """A clone in the pool and a plain one start on the data of a running database, and are never overwritten."""
    production = deploy_stack(cluster, "production")[0]
    writer = production.await_writer(1)
    cluster.await_volume("production_rows", "in the pool", lambda v: v.get("failover"))
    for name, copies in (("staging", True), ("plain", False)):
        since = writer.acks[-1][0]
        clone = deploy_stack(cluster, name, "--clone-from", "production", copies=copies)[0].await_writer(1)
        expect("sums and commits of " + name, (clone.sound, clone.found >= since), (True, True))
        expect("in the pool", os.path.islink(os.path.dirname(cluster.files(name + "_rows"))), copies)
    cluster.await_pass("staging_more")
    expect("writers of production", len(production.writers), 1)
    expect("snapshots", cluster.running()[0].ask("volume", "snapshots", "production_rows"), [])
    for name, source, reason in (("staging", "production", "never overwrites"), ("other", "plain", "no snapshots"),
                                 ("production", "production", "clone of itself")):
        said = deploy_stack(cluster, name, "--clone-from", source, check=False)[1].stderr
        expect_in(said, reason, said)


def a_clone_needs_no_uploads(cluster):
    """It gets the pushed images of its source, which outlast that stack, and not the local files of a cloned volume."""
    project = pathlib.Path(cluster.folder, "site")
    (project / "data").mkdir(parents=True)
    (project / "data/mark").write_text("live")
    service = {"command": ["sleep", "9999"], "stop_signal": "SIGKILL", "network_mode": "none", "user": "0", "volumes": ["/usr:/usr:ro"]}
    (project / "compose.yaml").write_text(json.dumps({"services": {
        "web": {**service, "build": ".", "volumes": ["/usr:/usr:ro", "./data:/data"], "x-kith": {"data": {"snapshots": 1}}},
        "worker": {**service, "image": "worker:1"}}}))

    def deploy(name, *flags, **options):
        return cluster.run("deploy", "-f", str(project / "compose.yaml"), "-p", name, "--no-build", *flags, **options)

    for name in ("live-web", "worker:1"):
        cluster.run("push", cluster.image, "--as", name, "-p", "live")
    deploy("live")
    (project / "data/mark").write_text("only on the laptop")
    expect_in("the refusal", "clone first", deploy("copy", "--clone-from", "live", "--sync", str(project / "data"), check=False).stderr)
    said = deploy("copy", "--clone-from", "live", check=False)
    expect(said.stderr, said.returncode, 0)
    for part in ("web gets the image of live", "worker gets the image of live", "data is not uploaded"):
        expect_in("the output", part, said.stderr)
    blobs = [path.read_bytes() for peer in cluster.peers for path in pathlib.Path(peer.data).glob("data/_blobs/*/blob")]
    expect("uploads of the local file", {b"only on the laptop" in blob for blob in blobs}, {False})
    cluster.run("down", "live", "--volumes")
    expect("changes of the next deploy", {step["action"] for step in cluster.running()[0].ask(
        "deploy", "-f", str(project / "compose.yaml"), "-p", "copy", "--no-build", "--dry-run")}, {"unchanged"})
    cluster.run("restart", "copy-web", "--wait")
    expect("the clone's data", cluster.run("exec", "copy-web", "--", "cat", "/data/mark"), "live")


STEPS = (a_rollback_without_a_snapshot_is_refused, a_rollback_brings_the_data_back, a_snapshot_on_request_is_restored,
         a_failed_snapshot_is_reported, the_standby_follows_a_rollback, snapshots_go_with_their_volume, a_stack_is_cloned,
         a_clone_needs_no_uploads)


def main():
    with CopyCluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, *(step for step in STEPS if step.__name__ in sys.argv[1:] or not sys.argv[1:])))


if __name__ == "__main__":
    finish(main)
