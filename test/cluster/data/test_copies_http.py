#!/usr/bin/python3
"""The HTTP routes of snapshots and of `volume promote`, on three hosts with real btrfs pools. Responses match docs/openapi.yaml."""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "..")]
sys.path.insert(0, os.path.join(HERE, "../../support/labs"))
from api_client import owner_token  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402
from test_api import call  # noqa: E402

UNKNOWN = "01ARZ3NDEKTSV4RRFFQ69G5FAV"


def send(cluster, method, path, status=200, token=None):
    peer = cluster.running()[0]
    found, _, body = call(peer, method, "/volumes/" + path, None, {"Authorization": "Bearer " + (token or owner_token(peer))})
    expect("the status of %s %s (%s)" % (method, path, body), found, status)
    return body["error"]["text"] if status >= 400 else body


def snapshots(cluster):
    return {snapshot["id"]: snapshot["reason"] for snapshot in send(cluster, "GET", "db/snapshots")}


def a_snapshot_is_taken_restored_and_removed(cluster):
    """The database continues from the snapshot. A repeated request with the same id takes no second one."""
    bank = cluster.db = cluster.bank("db")
    cluster.deploy(bank, data={"copies": 1, "every": "1s", "failover": "manual"})
    writer = bank.await_writer(1)
    cluster.await_protected("db", "manual")
    send(cluster, "POST", "db/verify")
    since, taken = writer.acks[-1][0], "01ARZ3NDEKTSV4RRFFQ69G5FAW"
    for _ in range(2):
        expect("the snapshot", send(cluster, "POST", "db/snapshots?id=" + taken)["id"], taken)
    until = writer.acks[-1][0] + 10
    wait("the list", lambda: snapshots(cluster), 60)
    expect("the list", snapshots(cluster), {taken: "request"})
    wait("more commits", lambda: writer.acks[-1][0] > until + 10, 60)
    replaced = send(cluster, "POST", "db/snapshots/%s/restore" % taken)["id"]
    restored = bank.await_writer(2)
    expect("commit %d of %d to %d" % (restored.found, since, until), (restored.sound, since <= restored.found <= until), (True, True))
    send(cluster, "DELETE", "db/snapshots/" + taken)
    wait("only the replaced data", lambda: snapshots(cluster) == {replaced: "restore"}, 60)


def bad_requests_change_nothing(cluster):
    """Unknown volumes and snapshots, a viewer's token, and a promotion while the host is up."""
    [kept] = snapshots(cluster)
    for method, path in (("GET", "other/snapshots"), ("POST", "other/snapshots"), ("POST", "other/promote"),
                         ("POST", "db/snapshots/%s/restore" % UNKNOWN), ("DELETE", "db/snapshots/" + UNKNOWN),
                         ("DELETE", "db/snapshots/newest")):
        send(cluster, method, path, 404)
    viewer = cluster.run("token", "create", "viewer", "--role", "viewer", "--ack", "all").strip()
    for method, path in (("POST", "db/snapshots"), ("POST", "db/snapshots/%s/restore" % kept), ("DELETE", "db/snapshots/" + kept),
                         ("POST", "db/promote"), ("POST", "db/verify")):
        send(cluster, method, path, 403, viewer)
    said = send(cluster, "POST", "db/promote", 409)
    expect_in(said, "which is up", said)
    expect("snapshots and writers", (list(snapshots(cluster)), len(cluster.db.writers)), ([kept], 2))


def a_standby_is_promoted(cluster):
    """After a power loss the named standby takes over. A host without a copy is refused."""
    copied = cluster.db.writers[1].acks[-1][0]
    standby, home = cluster.await_pass("db")["copies"][0]["host"], cluster.home("db")
    home.lose_power()
    cluster.wait_alive(60)
    [third] = [peer.name for peer in cluster.running() if peer.name != standby]
    said = send(cluster, "POST", "db/promote?host=" + third, 409)
    expect_in(said, "has no copy", said)
    send(cluster, "POST", "db/promote?host=" + standby)
    cluster.db.handover(3)
    expect("its host, and the commits that had been copied", (send(cluster, "GET", "db")["host"], cluster.db.writers[2].found >= copied),
           (standby, True))


def main():
    with CopyCluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, a_snapshot_is_taken_restored_and_removed, bad_requests_change_nothing, a_standby_is_promoted))


if __name__ == "__main__":
    finish(main)
