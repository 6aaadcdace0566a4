#!/usr/bin/python3
"""kith-earn on three hosts, with mock nodes on loopback: polls, what people see, moves and their rollback, room for others.

With KITH_WHOLE=1 also what takes minutes: measures in real time, a lost host, a full ring of snapshots, and the page.
"""
import base64
import contextlib
import csv
import io
import json
import os
import signal
import socket
import sys
import time
from decimal import Decimal

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import ROOT, Cluster, Failed, expect, finish, on, story, wait  # noqa: E402
from earning import (PATIENCE_S, account_of, apply, begin_move, decider, http, key, polled, pool, put_secret, services,  # noqa: E402
                     use_own_secrets, wait_counts, write_accounts)
from mock_nodes import MockNode  # noqa: E402
from web import PORT, url  # noqa: E402
from websocket import WebSocket  # noqa: E402

WHOLE = bool(os.environ.get("KITH_WHOLE"))
SECRET = "correct-horse-battery"
NODES = {}
STACK = contextlib.ExitStack()


def mock(name, *words, **more):
    NODES[name] = STACK.enter_context(MockNode(*words, **more))
    return NODES[name]


def holds(what, text, words):
    if words not in text:
        raise Failed("%s: no %r in %r" % (what, words, text))


def refused(peer, says, *words):
    done = peer.kith("earn", *words, check=False)
    expect("kith earn %s fails" % " ".join(words), done.returncode != 0, True)
    holds(words[0], done.stderr, says)


def give_own_token(cluster):
    """With the example's role, for the pools of this test."""
    h1, role = cluster.peers[0], os.path.join(cluster.folder, "role.yaml")
    with open(os.path.join(ROOT, "deploy/examples/earn.role.yaml")) as example, open(role, "w") as file:
        file.write(example.read().replace('"service:earn-*"', json.dumps(["service:" + n for n in ("disks", "cores", "relays", "deaf")])))
    h1.kith("role", "apply", role)
    h1.kith("token", "create", "earn", "--role", "earn", "--ack", "all", "--out", role + ".token")
    with open(role + ".token") as file:
        token = file.read().strip()
    for peer in cluster.peers:
        put_secret(peer, "kith.token", token)


def nothing_runs_until_an_account_is_added(cluster):
    """Off until `kith earn add`, which refuses what is wrong and tells how the first poll went."""
    h1 = cluster.peers[0]
    node = mock("nas", "storj")
    refused(h1, "needs url=", "add", "nas", "storj")
    refused(h1, "did you mean 'every'", "add", "nas", "storj", "url=" + node.url, "evry=5m")
    refused(h1, "terms of service", "add", "lawn", "grass", "url=" + node.url)
    expect("services", services(h1), {})
    node.change({"fault": "500"})
    h1.kith("earn", "add", "nas", "storj", "url=" + node.url, timeout=PATIENCE_S)
    wait_counts(h1, {"kith-earn": 3})
    holds("nas", polled(h1, "nas")["nas"]["remark"], "500")
    expect("the total of what never answered", set(key(h1, "status")["total"].values()), {None})
    node.change({"fault": "none"})
    h1.kith("earn", "add", "nas", "storj", timeout=PATIENCE_S)
    nas = wait("it is polled again at once", lambda: [a for a in polled(h1, "nas").values() if a["month"]], PATIENCE_S)[0]
    expect("nas", [nas[f] for f in ("host", "state", "held", "owed")], ["h1", "well", "5.00", "9.00"])


def four_protocols_and_all_that_goes_wrong(cluster):
    """Each account is polled once, by a host that has its secret; a failure has its cause, and no secret leaves its host."""
    h1, h2, h3 = cluster.peers
    listener = WebSocket(socket.create_connection((h1.addr, PORT), PATIENCE_S), "/api/v1/messages?pattern=earn.snapshot")
    for peer, name in ((h2, "cpu"), (h3, "cpu"), (h3, "lawn"), (h2, "wrong")):
        put_secret(peer, name, SECRET)
    put_secret(h2, "relay", SECRET + "\n/v2/rpc-key")
    put_secret(h2, "open", SECRET, 0o644)
    faults = {"busy": "429", "garbled": "garbage", "silent": "silent", "slow": "slow"}
    write_accounts(h1, {
        "cpu": account_of(mock("cpu", "golem", secret=SECRET)), "lawn": account_of(mock("lawn", "grass", secret=SECRET)),
        "relay": account_of(mock("relay", "streamr", secret=SECRET)), "wrong": account_of(mock("wrong", "golem", secret="another")),
        "open": account_of(mock("open", "golem")),
        **{name: account_of(mock(name, "storj", fault=fault), deadline="1s" if fault in ("silent", "slow") else "20s")
           for name, fault in faults.items()}})
    found = polled(h1, *NODES)
    expect("states", [found[n]["state"] for n in ("cpu", "lawn", "relay")], ["well"] * 3)
    expect("hosts", [found[n]["host"] for n in ("lawn", "relay")] + [found["cpu"]["host"] != "h1"], ["h3", "h2", True])
    expect("Streamr owes", found["relay"]["owed"], "12.00")
    expect("the chain is asked with its own key alone", NODES["relay"].asked[1][1:], ("/rpc/v2/rpc-key", None))
    expect("polls of cpu", [path for _, path, _ in NODES["cpu"].asked].count("/me"), 1)
    expect("requests with a secret that others can read", NODES["open"].asked, [])
    for name, says in (("wrong", "401"), ("open", "0600"), ("busy", "429"), ("garbled", "not JSON"),
                       ("silent", "in time"), ("slow", "in time")):
        holds(name, found[name]["remark"], says)
    book = key(h1, "books/busy")
    expect("Retry-After is kept to", book["next_s"] - book["tried_s"] >= 900, True)
    holds("WebSocket", json.loads(listener.frame()[1])["data"]["payload"], '"quality"')
    listener.close()
    expect("alerts", {a["about"] for a in h1.ask("earn", "alerts") if a["kind"] == "disconnected"}, {*faults, "open", "wrong"})
    everything = [base64.b64decode(entry["Value"]).decode() for entry in http(h1, "GET", "/v1/kv/kith/earn/?recurse")]
    everything += [h1.kith("logs", i["id"]) for i in http(h1, "GET", "/api/v1/instances?service=kith-earn")]
    expect("the secret is somewhere", any(SECRET in text or "rpc-key" in text for text in everything), False)


def sums_are_in_one_currency_where_there_is_a_rate(cluster):
    """A missing rate is shown; reports and snapshots come as JSON and CSV."""
    h1 = cluster.peers[0]
    rates = os.path.join(cluster.folder, "rates.json")
    with open(rates, "w") as file:
        file.write('{"GLM": "0.25", "DATA": 0.5}')
    h1.kith("earn", "set", "rates=" + rates, "patience=1s")
    wait("only the rate of points is missing", lambda: key(h1, "status")["missing_rates"] == ["POINTS"], PATIENCE_S, 0.1)
    expect("owed: 9 USD and 12 DATA", key(h1, "status")["total"]["owed"], "15.00")
    holds("kith earn", h1.kith("earn"), "without a rate: POINTS")
    rows = csv.DictReader(io.StringIO(h1.kith("earn", "report", "2000", "2999", "-o", "csv")))
    expect("Golem's month", [(r["earned"], r["worth"]) for r in rows if r["protocol"] == "golem"], [("12.00", "3.00")])
    expect("a snapshot", [(s["number"], s["disk_bytes"]) for s in h1.ask("earn", "export", "nas")], [(1, 3 * 10**12)])


def a_move_is_done_whole_or_not_at_all(cluster):
    """Pools change by commands with a cause; a step that does not get healthy, or a kill in between, puts all back."""
    h1 = cluster.peers[0]
    apply(h1, pool("disks", 3) + "---\n" + pool("cores", 1, fails_from=2))
    h1.kith("earn", "set", "storj", "service=disks")
    h1.kith("earn", "set", "golem", "service=cores")
    wait_counts(h1, {"disks": 3, "cores": 1})
    refused(h1, "the move was rolled back", "move", "storj=1", "golem=3")
    wait_counts(h1, {"disks": 3, "cores": 1})

    h1.kith("earn", "set", "patience=1m")
    moving = begin_move(h1, "storj=1", "golem=3")
    wait("the second step", lambda: services(h1)["cores"]["count"] == 3, PATIENCE_S)
    os.kill(decider(cluster)[1], signal.SIGKILL)
    holds("the move", moving.communicate(timeout=PATIENCE_S)[0], "interrupted")
    wait_counts(h1, {"disks": 3, "cores": 1})
    holds("commands", json.dumps(h1.ask("commands")), "kith-earn: put back")
    pids = [i["pid"] for i in http(h1, "GET", "/api/v1/instances?service=disks&state=running") if i["slot"] == "0"]
    wait("pools run when nothing else does", lambda: all(os.sched_getscheduler(pid) == os.SCHED_IDLE for pid in pids), PATIENCE_S)
    if os.geteuid() == 0 and os.path.exists("/proc/self/autogroup"):
        with open("/proc/%d/autogroup" % pids[0]) as file:
            holds("beside other sessions, too", file.read(), "nice 19")


def pools_give_way_to_an_ordinary_service(cluster):
    """It has priority 0, as they have, and gets their room; they come back when it has gone."""
    h1 = cluster.peers[0]
    with open("/proc/meminfo") as file:
        large = "resources: {memory: %dKiB}" % (int(file.readline().split()[1]) * 0.6)
    wait_counts(h1, {"kith-earn": 3})
    apply(h1, pool("disks", 3, more=large))
    wait_counts(h1, {"disks": 3})
    apply(h1, pool("shop", 1, more=large))
    wait_counts(h1, {"shop": 1})
    wait("two of three run", lambda: [services(h1)["disks"][f] for f in ("count", "running")] == [3, 2], PATIENCE_S)
    http(h1, "DELETE", "/api/v1/services/shop")
    wait_counts(h1, {"disks": 3})


def what_is_measured_leads_to_a_move(cluster):
    """In real time: two pools are measured, the better one is proposed and grows, and is then left alone."""
    h1 = cluster.peers[0]
    for name in ("wrong", "open", "busy", "garbled", "silent", "slow"):
        h1.kith("earn", "rm", name)
    NODES["nas"].change({"hourly": "3", "score": "0.97"})
    NODES["cpu"].change({"hourly": "40"})
    h1.kith("earn", "set", "measure=1m")
    for protocol in ("storj", "golem"):
        h1.kith("earn", "set", protocol, "restart=0s", "vetting=0s")

    def measured():
        status = key(h1, "status")
        hourly = {p["protocol"]: Decimal(p["hourly"] or 0) for p in status["plan"]["pools"]}
        return status["plan"]["offered"] and hourly["golem"] > 2 * hourly["storj"] > 0 and status
    status = wait("a proposal", measured, 900, 1)
    expect("alerts", {a["kind"] for a in status["alerts"]} >= {"opportunity", "disqualification"}, True)
    expect("it moved by itself", services(h1)["cores"]["count"], 1)
    h1.kith("earn", "plan", "--apply", timeout=PATIENCE_S)
    wait_counts(h1, {"disks": 2, "cores": 2})
    refused(h1, "nothing moves", "plan", "--apply")
    polls = [at for at, path, _ in NODES["cpu"].asked if path == "/me"]
    expect("polls are a minute apart", all(b - a >= 60 for a, b in zip(polls, polls[1:])), True)


def a_pool_may_be_a_limit(cluster):
    """Units are steps of the processor limit, and the rest of the service stays as it is."""
    h1 = cluster.peers[0]
    apply(h1, pool("relays", 1, more="resources: {limits: {cpu: 0.5}}\nenv: {A: b}\nmin_up: 1s"))
    wait_counts(h1, {"relays": 1})
    before = h1.kith("service", "relays", "--file")
    h1.kith("earn", "set", "streamr", "service=relays", "step=0.25")
    h1.kith("earn", "move", "streamr=3", "storj=1", timeout=PATIENCE_S)
    expect("its file", h1.kith("service", "relays", "--file"), before.replace("500m", "750m"))


def who_is_to_end_gets_the_processor_back(cluster):
    """Else a busy host would never be rid of it."""
    h1 = cluster.peers[0]
    apply(h1, """{service: deaf, run: {exec: [sh, -c, 'trap "" TERM; sleep 600']}, stop: {grace: 30s}}""")
    h1.kith("earn", "set", "grass", "service=deaf")
    wait_counts(h1, {"deaf": 1})
    pid = http(h1, "GET", "/api/v1/instances?service=deaf")[0]["pid"]
    wait("it is idle", lambda: os.sched_getscheduler(pid) == os.SCHED_IDLE, PATIENCE_S)
    h1.kith("scale", "deaf", "0")
    wait("it is not idle", lambda: os.sched_getscheduler(pid) == os.SCHED_OTHER, 25)
    h1.kith("earn", "set", "grass", "service=")


def a_thousand_snapshots_are_kept(cluster):
    """The ring of pages is full, and the next poll takes the place of the oldest."""
    h1 = cluster.peers[0]
    for page in range(51):
        http(h1, "PUT", "/v1/kv/kith/earn/snapshots/lawn/%02d" % page, json.dumps([{"number": 20 * page + n + 1} for n in range(20)]))
    http(h1, "PUT", "/v1/kv/kith/earn/books/lawn", json.dumps({**key(h1, "books/lawn"), "readings": 1020, "next_s": 0}))
    wait("1,000 snapshots", lambda: [s["number"] for s in h1.ask("earn", "export", "lawn")] == list(range(22, 1022)), PATIENCE_S, 0.5)


def the_page(cluster):
    """The dashboard shows it, on wide screens and on phones."""
    from drivers.browser import Browser
    with Browser() as b:
        for width in (1440, 390):
            b.look(width)
            b.open(url(cluster.peers[0], "/ui/earnings"))
            for words in ("lawn", "POINTS", "audit score", "put back"):
                b.sees(words)
            expect("too wide at %d" % width, b.too_wide(), [])
            if os.environ.get("KITH_SHOTS"):
                b.shot(os.path.join(os.environ["KITH_SHOTS"], "earnings-%d.png" % width))
        expect("problems", b.problems(), [])


def the_deciding_host_is_lost_in_a_move(cluster):
    """Another one puts all back, and goes on with the same books."""
    host, _ = decider(cluster)
    other = next(p for p in cluster.peers if p is not host)
    moving = begin_move(other, "streamr=2", "golem=3")
    wait("the second step", lambda: services(other)["cores"]["count"] == 3, PATIENCE_S)
    host.kill_host()
    holds("the move", moving.communicate(timeout=PATIENCE_S)[0], "interrupted")
    wait_counts(other, {"cores": 2})
    holds("the limit", other.kith("service", "relays", "--file"), "750m")
    wait("another host decides", lambda: key(other, "status")["decider"] != host.name, PATIENCE_S, 0.1)
    expect("Storj's month is kept", Decimal(polled(other, "nas")["nas"]["month"]) > 12, True)


def it_can_be_switched_off(cluster):
    """The service goes, and the sums stay."""
    peer = cluster.running()[0]
    peer.kith("earn", "off")
    wait("kith-earn has ended", lambda: not services(peer).get("kith-earn", {}).get("running"), PATIENCE_S, 0.1)
    holds("kith earn", peer.kith("earn"), "storj")


def main():
    while time.gmtime(time.time() + 300).tm_mon != time.gmtime().tm_mon:
        time.sleep(5)  # the mocks know of no new month
    with Cluster(3) as cluster, STACK:
        use_own_secrets(cluster)
        cluster.start().wait_alive(PATIENCE_S)
        give_own_token(cluster)
        longer = [what_is_measured_leads_to_a_move, a_pool_may_be_a_limit, a_thousand_snapshots_are_kept, the_page,
                  who_is_to_end_gets_the_processor_back, the_deciding_host_is_lost_in_a_move]
        return story(*on(cluster, nothing_runs_until_an_account_is_added, four_protocols_and_all_that_goes_wrong,
                         sums_are_in_one_currency_where_there_is_a_rate, a_move_is_done_whole_or_not_at_all,
                         pools_give_way_to_an_ordinary_service, *longer * WHOLE, it_can_be_switched_off))


if __name__ == "__main__":
    finish(main)
