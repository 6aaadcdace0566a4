#!/usr/bin/python3
"""A short fault loses nothing, and a failover that loses writes is reported until someone has dealt with it."""
import datetime
import os
import re
import select
import signal
import socket
import sqlite3
import sys
import tarfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, path) for path in ("../../../scripts/lib", "..", "../../support/labs")]
from api_client import owner_token  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import isolate_mounts  # noqa: E402
from hosts import Namespaces  # noqa: E402
from proxied import ProxiedCluster, provide_haproxy  # noqa: E402
from sites import Site  # noqa: E402
from test_api import call  # noqa: E402

BANKS = ("exported", "discarded", "acknowledged")
GREETER = """import socket, sys
server, clients = socket.create_server((sys.argv[1], int(sys.argv[2]))), []
while True:
    clients.append(server.accept()[0])
    clients[-1].send(b"!")"""


class Lab(Site):
    inside = ProxiedCluster.inside


def post(peer, path, body=None, token=None):
    with peer.cluster.inside(peer):
        return call(peer, "POST", "/volumes/" + path, body, {"Authorization": "Bearer " + (token or owner_token(peer))})[0]


def list_alerts(cluster, rule="writes-lost"):
    return sorted(alert["subject"] for alert in cluster.running()[0].ask("alerts") if alert["rule"] == rule)


def await_alert(peer, rule, subject):
    [found] = wait(rule, lambda: [alert for alert in peer.ask("alerts") if (alert["rule"], alert["subject"]) == (rule, subject)], 90, 0.5)
    return found


def await_alerts(cluster, *subjects):
    wait("the alerts", lambda: expect("their subjects", list_alerts(cluster), sorted(subjects)) or True, 90, 0.5)


def await_commits(bank):
    acks = bank.writers[-1].acks
    count = len(acks)
    wait("more commits of " + bank.name, lambda: len(acks) > count + 20, 90)


def connect(peer, service):
    """Returns a connection through that host's mesh, once the service has greeted."""
    def attempt():
        host, _, port = ((peer.ask("service", service).get("mesh") or {}).get("address") or "").partition(":")
        if not port:
            return None
        try:
            with peer.cluster.inside(peer):
                connection = socket.create_connection((host, int(port)), 5)
            return connection.recv(1) and connection
        except OSError:
            return None

    return wait("a greeting of " + service, attempt, 60, 0.2)


def is_closed(connection):
    return bool(select.select([connection], [], [], 0)[0])


def count_exported_commits(cluster, retained):
    directory = cluster.directory / retained
    cluster.run("volume", "export", retained, "--out", f"{directory}.tar")
    with tarfile.open(f"{directory}.tar") as archive:
        archive.extractall(directory)
    return sqlite3.connect(directory / "bank.db").execute("SELECT n FROM commits").fetchone()[0]


def services_start_on_one_host(cluster):
    """Three databases, a server that never writes to its data, and one without data."""
    for host in ("h2", "h3"):
        cluster.run("drain", host, "--ack", "all", "--timeout", "25s")
    cluster.banks = [cluster.bank(name) for name in BANKS]
    for bank in cluster.banks:
        cluster.deploy(bank, data={"copies": 1})
    greeter = {"run": {"exec": ["/usr/bin/python3", "-c", GREETER, "${addr}", "${port.tcp}"]}, "ports": {"tcp": "auto"}, "mesh": "tcp"}
    cluster.run("apply", cluster.service_file({"service": "idle", "data": {"copies": 1}, **greeter}), "--wait")
    cluster.run("apply", cluster.service_file({"service": "neighbour", **greeter}), "--wait")
    for bank in cluster.banks:
        bank.await_writer(1)
    for host in ("h2", "h3"):
        cluster.run("undrain", host)
    caller = {"service": "caller", "run": {"exec": ["/bin/sleep", "3600"]}, "count": "every", "wants": ["idle", "neighbour"]}
    cluster.run("apply", cluster.service_file(caller), "--wait")
    cluster.connections = {name: connect(cluster.peers[1], name) for name in ("idle", "neighbour")}
    for name in (*BANKS, "idle/0"):
        expect("the host of " + name, cluster.await_protected(name)["host"], "h1")


def a_hung_daemon_loses_nothing(cluster):
    """It is away for twice the lease, and is then restarted as by systemd's watchdog."""
    first = cluster.peers[0]
    first.signal(signal.SIGSTOP)
    time.sleep(12)
    first.kill()
    first.start()
    for bank in cluster.banks:
        await_commits(bank)
        expect(f"the starts of {bank.name}, after\n{cluster.peers[1].kith('events')}{first.kith('events')}", len(bank.writers), 1)
        expect("incidents", cluster.await_protected(bank.name)["lost_writes"], [])
    expect("closed connections", list(filter(is_closed, cluster.connections.values())), [])


def a_daemon_that_stays_away_is_replaced(cluster):
    """The connection to the frozen server ends, and that to its neighbour stays."""
    cluster.await_pass("idle/0")
    cluster.peers[0].kill()
    for bank in cluster.banks:
        expect(bank.name + " has lost commits", bank.handover(2)[0] > 0, True)
    wait("the end of the connection", lambda: is_closed(cluster.connections["idle"]), 60)
    expect("the neighbour's connection is closed", is_closed(cluster.connections["neighbour"]), False)
    connect(cluster.peers[1], "idle").close()


def the_lost_commits_are_within_the_reported_span(cluster):
    """The alerts and the status need not wait for the previous host."""
    await_alerts(cluster, *BANKS, "idle:0")
    offset = time.time() - time.monotonic()
    for bank in cluster.banks:
        [loss] = cluster.volume(bank.name)["lost_writes"]
        since, until = (datetime.datetime.fromisoformat(loss[key]).timestamp() - offset for key in ("from", "until"))
        lost = [at for number, at in bank.writers[0].acks if number > bank.writers[1].found]
        expect(f"{lost[0]} to {lost[-1]} is within {since} to {until}", since <= lost[0] and lost[-1] <= until + 1, True)
        expect("the retained data", (loss["host"], loss["retained"]), ("h1", None))
        expect_in("the status", loss["text"], cluster.run("status", check=False).stdout)


def each_remedy_ends_its_incident(cluster):
    """That of the unchanged volume ends automatically. The export has every commit."""
    cluster.peers[0].start()
    cluster.wait_alive(60)
    retained = {name: cluster.await_volume(name, "retained data", lambda v: any(loss["retained"] for loss in v["lost_writes"]))
                ["lost_writes"][0]["retained"] for name in BANKS}
    await_alerts(cluster, *BANKS)
    commits = count_exported_commits(cluster, retained["exported"])
    expect("the export has the last commit", commits >= cluster.banks[0].writers[0].acks[-1][0], True)
    cluster.run("volume", "discard", retained["discarded"])
    cluster.viewer = cluster.run("token", "create", "viewer", "--role", "viewer", "--ack", "all").strip()
    expect("a viewer's request", post(cluster.peers[2], "acknowledged/ack", token=cluster.viewer), 403)
    expect_in("the refusal", "no volume", cluster.refusal("volume", "ack", "unknown"))
    await_alerts(cluster, "acknowledged")
    expect("the owner's request", post(cluster.peers[2], "acknowledged/ack"), 200)
    await_alerts(cluster)
    wait("the end of the second alerts", lambda: not list_alerts(cluster, rule="writes-retained"), 90, 0.5)
    kept = [row["name"] for row in cluster.peers[0].ask("volume", "retained") if row["reason"] == "failover"]
    expect("what is kept", sorted(kept), ["acknowledged", "exported"])


def an_operator_thaws_a_database(cluster):
    """It commits without a majority, and continues under a lease once that is back."""
    bank, home = cluster.banks[0], cluster.home(BANKS[0])
    others = [peer for peer in cluster.peers if peer is not home]
    body = {"hosts": [peer.name for peer in others], "force": True}
    cluster.await_protected(bank.name)
    expect("a thaw with a majority", post(home, bank.name + "/thaw", body), 409)
    for peer in others:
        peer.lose_power()
    wait("a frozen database", lambda: "frozen" in cluster.run("why", bank.name, check=False).stdout, 60, 0.5)
    cluster.await_volume(bank.name, "the remedy", lambda v: "kith volume thaw" in v["problem"])
    expect("a viewer's request", post(home, bank.name + "/thaw", body, cluster.viewer), 403)
    cluster.run(*re.search("`kith (.*)`", cluster.refusal("volume", "thaw", bank.name))[1].split())
    await_commits(bank)
    expect("a repeated request", post(home, bank.name + "/thaw", body), 200)
    for peer in others:
        peer.start()
    cluster.wait_alive(60)
    expect("incidents", cluster.await_protected(bank.name)["lost_writes"], [])
    await_commits(bank)
    expect("starts", len(bank.writers), 2)


def a_wrong_thaw_ends_at_the_first_contact(cluster):
    """The other hosts were only cut off, and have promoted a copy. What the thawed side has committed is retained."""
    bank, home = cluster.banks[0], cluster.home(BANKS[0])
    acks = bank.writers[1].acks
    cluster.await_pass(bank.name)
    cluster.hosts.silence(home.number)
    bank.await_writer(3)
    count = len(acks)
    others = [peer.name for peer in cluster.peers if peer is not home]
    wait("the thaw", lambda: home.kith("volume", "thaw", bank.name, *others, "--force") == "", 60, 0.5)
    wait("commits on both sides", lambda: len(acks) > count + 20, 60)
    first_alert = await_alert(cluster.named(others[0]), "writes-lost", bank.name)
    cluster.hosts.heal(home.number)
    [loss] = cluster.await_volume(bank.name, "the incident", lambda v: any(
        loss["retained"] and "thaw" in loss["text"] for loss in v["lost_writes"]))["lost_writes"]
    expect_in("the second alert", loss["text"], await_alert(home, "writes-retained", bank.name)["text"])
    expect("the first alert continues", await_alert(home, "writes-lost", bank.name)["id"], first_alert["id"])
    expect_in("the volume's note", "forced thaw", cluster.volume(bank.name)["note"])
    commits = count_exported_commits(cluster, loss["retained"])
    await_commits(bank)
    expect("the export has the last commit", commits >= acks[-1][0], True)


def main():
    isolate_mounts()
    with Namespaces(3) as hosts, Lab(hosts, "lab", 0, 3) as cluster:
        provide_haproxy(str(cluster.directory))
        cluster.start().wait_alive(60)
        return story(*on(cluster, services_start_on_one_host, a_hung_daemon_loses_nothing, a_daemon_that_stays_away_is_replaced,
                         the_lost_commits_are_within_the_reported_span, each_remedy_ends_its_incident, an_operator_thaws_a_database,
                         a_wrong_thaw_ends_at_the_first_contact))


if __name__ == "__main__":
    finish(main)
