#!/usr/bin/python3
"""Copies and snapshots of data directories: a plain process that is not root, and a container's anonymous volume."""
import glob
import json
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402

COPIES = {"copies": 1, "every": "1s"}


def apply(cluster, bank, **more):
    cluster.run("apply", cluster.service_file(bank.process(**more)))


def lost_by(bank, action):
    """Seconds of commits that the next writer lacks."""
    number = len(bank.writers) + 1
    action()
    lost = bank.handover(number)[0]
    expect("starts", len(bank.writers), number)
    return lost


def directory(peer, name="db"):
    return os.path.join(peer.data, "data", name, "0")


def a_running_process_gets_copies(cluster):
    """It is stopped once, and finds all its commits under the same path."""
    db = cluster.db = cluster.bank("db")
    apply(cluster, db)
    db.await_writer(1)
    expect("lost", lost_by(db, lambda: apply(cluster, db, data=COPIES)), 0)
    found = cluster.await_volume("db/0", "a size", lambda v: v["bytes"] > 1e6)
    expect("its services", found["services"], ["db"])
    cluster.await_protected("db/0")
    expect_in("it is in the pool", "/_pool/", os.path.realpath(directory(cluster.home("db/0"))))


def other_users_reach_nothing(cluster):
    """Neither the directory nor a snapshot is open to them, and snapshots are closed to the service's user too."""
    for user, pattern in ((4243, "*/live-*/*"), (4243, "*/snap/*/d/*"), (65534, "*/snap/*/d/*")):
        paths = [path for peer in cluster.peers for path in peer.in_pool(pattern)]
        expect("there are some", paths != [], True)
        for path in paths:
            said = subprocess.run(["ls", path], user=user, capture_output=True, text=True, check=False).stderr
            expect_in(said, "Permission denied", said)


def it_stays_one_replica(cluster):
    """Scaling and moving the slot alone are refused, and so is removing its data."""
    for words, reason in ((["scale", "db", "2"], "one replica"), (["move", "db/0"], "kith volume move db/0"),
                          (["volume", "rm", "db/0"], "mounts the volume"), (["volume", "create", "db/1"], "volume's name"),
                          (["apply", cluster.service_file(cluster.db.process(count=2))], "serves one replica"),
                          (["data", "db", "--remove", cluster.volume("db/0")["id"]], "is using this data")):
        said = cluster.refusal(*words)
        expect_in(said, reason, said)


def a_standby_takes_over(cluster):
    """After a power loss it continues elsewhere, and the former host keeps its last commits aside."""
    former = cluster.home("db/0")
    cluster.await_pass("db/0")
    expect("less than 5 s are lost", lost_by(cluster.db, former.lose_power) < 5, True)
    former.start()
    cluster.wait_alive(60)
    cluster.await_volume("db/0", "data aside", lambda v: v["aside"] == [former.name])
    expect("its path on the former host", os.path.lexists(directory(former)), False)
    host = cluster.await_protected("db/0")["host"]
    wait("`kith data` to list the new host alone",
         lambda: [row["node_name"] for row in cluster.running()[0].ask("data", "db")] == [host], 30)


def lost_commits_are_restored(cluster):
    """What the failover has kept aside replaces the directory in the pool, and can then be deleted."""
    def retained():
        return [row for row in cluster.running()[0].ask("volume", "retained") if row["reason"] != "standby"]

    [kept] = wait("the retained data", retained, 90)
    expect("their origin", (kept["name"], kept["reason"]), ("db/0", "failover"))
    expect_in("the remedy", "kith volume move db/0 " + kept["host"], cluster.refusal("volume", "restore", "db/0", kept["id"]))
    last = cluster.db.writers[-2].acks[-1][0]
    lost_by(cluster.db, lambda: cluster.run("volume", "move", "db/0", kept["host"], "--wait"))
    number = len(cluster.db.writers) + 1
    cluster.run("volume", "restore", "db/0", kept["id"])
    expect("the commits of the former host", cluster.db.await_writer(number).found >= last, True)
    wait("the replaced data", lambda: len(retained()) == 2, 90)
    for row in retained():
        cluster.run("volume", "discard", row["id"])
    cluster.await_volume("db/0", "nothing aside", lambda v: not v["aside"])
    cluster.await_protected("db/0")


def moves_and_drains_lose_nothing(cluster):
    """It visits every other host, and leaves a drained one."""
    for peer in cluster.peers:
        if cluster.await_protected("db/0")["host"] != peer.name:
            expect("lost", lost_by(cluster.db, lambda: cluster.run("volume", "move", "db/0", peer.name, "--wait")), 0)  # noqa: B023
    home = cluster.await_protected("db/0")["host"]
    expect("lost", lost_by(cluster.db, lambda: cluster.run("drain", home)), 0)
    cluster.run("undrain", home)
    cluster.await_protected("db/0")


def a_rollback_brings_the_data_back(cluster):
    """The former version starts on what it had written last."""
    db = cluster.db
    lost_by(db, lambda: apply(cluster, db, data=COPIES, env={"VERSION": "2"}))
    before = db.writers[-1].found
    lost_by(db, lambda: cluster.run("rollback", "db", "--with-data"))
    expect("its commits", db.writers[-1].found, before)


def a_backup_is_restored(cluster):
    """The directory in the pool is saved and replaced."""
    db, backups = cluster.db, Backups(cluster)
    backups.kith("backups", "init")
    apply(cluster, db, data=COPIES, backup={"to": str(backups.target), "every": "24h"})
    backups.await_state("db", "ok")
    first = db.writers[-1].acks[-1][0]
    cluster.run("backups", "run", "db")
    last = db.writers[-1].acks[-1][0]
    cluster.await_volume("db/0", "the time of its backup", lambda v: v["backup"])
    wait("more commits", lambda: db.writers[-1].acks[-1][0] > last + 20, 60)
    lost_by(db, lambda: cluster.run("restore", "db"))
    expect("the commits are those of the backup", first <= db.writers[-1].found <= last + 1, True)
    cluster.await_protected("db/0")


def it_loses_its_copies(cluster):
    """It is a plain data directory again, which moves as a slot's and can have a second replica."""
    db, home = cluster.db, cluster.home("db/0")
    expect("lost", lost_by(db, lambda: apply(cluster, db)), 0)
    wait("the volume to be released", lambda: not cluster.volume("db/0"), 60)
    expect("it is a directory", os.path.isdir(directory(home)) and not os.path.islink(directory(home)), True)
    for peer in cluster.peers:
        if peer is not home:
            expect("lost", lost_by(db, lambda: cluster.run("move", "db/0", peer.name, "--wait")), 0)  # noqa: B023
    cluster.run("rm", "db", "--purge")


def anonymous_volumes_move_with_named_ones(cluster):
    """A new container starts once. Its database, in an anonymous volume, fails over together with a named volume."""
    box = cluster.box = cluster.bank("box")
    service = box.service(cluster.image, data=COPIES)
    service["mounts"][:1] = [{"slot": "rows", "at": "/data"}, {"volume": "files", "at": "/files"}]
    cluster.run("apply", cluster.service_file(service))
    box.await_writer(1)
    cluster.await_protected("box/0")
    cluster.await_pass("box/0")
    expect("starts", len(box.writers), 1)
    former = cluster.home("box/0")
    expect("less than 5 s are lost", lost_by(box, former.lose_power) < 5, True)
    expect("the host of the named volume", cluster.volume("files")["host"], cluster.volume("box/0")["host"])
    former.start()
    cluster.wait_alive(60)
    cluster.await_volume("box/0", "data aside", lambda v: former.name in v["aside"])
    cluster.service = service


def removing_keeps_and_purging_deletes(cluster):
    """After `kith rm` the service finds its data again. After `--purge` no host has them, and it starts empty."""
    box, volume = cluster.box, cluster.await_protected("box/0")["id"]

    def again():
        cluster.run("apply", cluster.service_file(cluster.service))

    cluster.run("rm", "box", "--wait")
    expect("lost", lost_by(box, again), 0)
    cluster.run("rm", "box", "--purge", "--wait")
    wait("the volume to be deleted", lambda: not cluster.volume("box/0"), 60)
    # A host deletes what it has set aside only after the volume is gone.
    wait("its files to be deleted", lambda: not any(peer.in_pool("*/live-*/" + volume) for peer in cluster.peers), 60)
    number = len(box.writers) + 1
    again()
    expect("the commits that it finds", box.await_writer(number).found, 0)
    cluster.run("rm", "box", "--purge", "--wait")


def a_stack_has_an_anonymous_volume(cluster):
    """Its plan does not deny the failover, its volume goes by the service's name, and an alert covers it."""
    service = {"image": cluster.image, "command": ["sleep", "1000"], "network_mode": "host", "volumes": ["/data", "/usr:/usr:ro"],
               "init": True, "x-kith": {"data": COPIES}}
    path, rules = os.path.join(cluster.folder, "shop.yaml"), os.path.join(cluster.folder, "rules.yaml")
    pathlib.Path(path).write_text(json.dumps({"services": {"cache": service}}))
    pathlib.Path(rules).write_text("rules: [{name: volume-degraded, when: copy_age > 1ms}]")
    done = cluster.run("deploy", "-f", path, "-p", "shop", "--empty", check=False)
    expect(done.stdout + done.stderr, (done.returncode, "cannot fail over" in done.stdout + done.stderr), (0, False))
    [name] = [v["name"] for v in cluster.running()[0].ask("volumes", "shop")]
    cluster.await_protected(name)
    cluster.run("volume", "snapshot", "shop-cache/0")
    expect("its snapshots", len(cluster.running()[0].ask("volume", "snapshots", name)), 1)
    cluster.run("alerts", "rules", rules)
    wait("the alert", lambda: name.replace("/", ":") in [a["subject"] for a in cluster.running()[0].ask("alerts")], 120)
    cluster.run("down", "shop", "--volumes")
    wait("the volume to be deleted", lambda: not cluster.volume(name), 60)


def snapshots_need_no_copies(cluster):
    """No other host gets anything, and the service waits for its host. `--empty` starts it without data, and keeps them."""
    solo = cluster.bank("solo")
    apply(cluster, solo, data={"snapshots": 2})
    solo.await_writer(1)
    lost_by(solo, lambda: apply(cluster, solo, data={"snapshots": 2}, env={"VERSION": "2"}))
    before = solo.writers[-1].found
    cluster.let_react(0)
    lost_by(solo, lambda: cluster.run("rollback", "solo", "--with-data"))
    expect("its commits", solo.writers[-1].found, before)
    found, former = cluster.volume("solo/0"), cluster.home("solo/0")
    expect("copies and problems", (found.get("copies") or [], found.get("problem") or ""), ([], ""))
    expect("hosts with its files", [peer for peer in cluster.peers if peer.in_pool("*/*/*/*/" + found["id"])], [former])
    former.lose_power()
    cluster.await_volume("solo/0", "its host to be down", lambda v: v["state"] == "unavailable")
    number = len(solo.writers) + 1
    cluster.run("volume", "move", "solo/0", "--empty", "--wait")
    expect("the commits that it finds", solo.await_writer(number).found, 0)
    former.start()
    cluster.wait_alive(60)
    kept = "%s.old-%s/bank.db" % (directory(former, "solo"), found["id"])
    wait("its former data", lambda: glob.glob(kept), 60)
    expect("their former path", os.path.lexists(directory(former, "solo")), False)
    cluster.run("volume", "rm", "solo/0.old-" + found["id"])
    wait("them to be deleted", lambda: not former.in_pool("*/live-*/" + found["id"]), 60)
    expect("starts", len(solo.writers), number)


STEPS = (a_running_process_gets_copies, other_users_reach_nothing, it_stays_one_replica, a_standby_takes_over, lost_commits_are_restored,
         moves_and_drains_lose_nothing, a_rollback_brings_the_data_back, a_backup_is_restored, it_loses_its_copies,
         anonymous_volumes_move_with_named_ones, removing_keeps_and_purging_deletes, a_stack_has_an_anonymous_volume,
         snapshots_need_no_copies)


def main():
    with CopyCluster(3) as cluster:
        os.chmod(cluster.folder, 0o711)
        cluster.start().wait_alive(60)
        return story(*on(cluster, *STEPS))


if __name__ == "__main__":
    finish(main)
