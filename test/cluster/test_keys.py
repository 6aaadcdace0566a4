#!/usr/bin/python3
"""Keys, locks and sessions of real daemons, by Consul's HTTP API: python3-consul and curl."""
import base64
import json
import os
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, expect, on, story, wait  # noqa: E402
from web import consul_of, curl, get, put, url  # noqa: E402

RACERS = 6
RACE_S = 4
VALUE_MAX = 512 * 1024
IN_ONE = 64  # operations in a transaction
MANY = int(os.environ.get("KITH_KEYS", "6400"))


def start(cluster):
    cluster.start("--insecure")
    cluster.wait_alive(60)
    wait("HTTP", lambda: all(len(get(p, "/api/v1/members")[0]) == 3 for p in cluster.peers), 20)


def value_at(client, key):
    found = client.kv.get(key)[1]
    return found["Value"] if found else None


# ---- keys ----

def what_is_put_is_found_at_once_and_everywhere(cluster):
    """python3-consul puts, gets, lists and deletes; the peer that took a change shows it at once."""
    here, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])
    for i in range(50):
        expect("put", here.kv.put("app/n", str(i), flags=i), True)
        found = here.kv.get("app/n")[1]
        expect("read here", (found["Value"], found["Flags"]), (str(i).encode(), i))
    wait("there", lambda: value_at(there, "app/n") == b"49", 10)
    here.kv.put("app/dir/a", b"\x00\xff")
    here.kv.put("app/dir/b", None)
    wait("all there", lambda: len(there.kv.get("app/", recurse=True)[1] or []) == 3, 10)
    expect("bytes", value_at(there, "app/dir/a"), b"\x00\xff")
    expect("names", there.kv.get("app/", keys=True)[1], ["app/dir/a", "app/dir/b", "app/n"])
    expect("folded", there.kv.get("app/", keys=True, separator="/")[1], ["app/dir/", "app/n"])
    expect("raw", curl(url(cluster.peers[1], "/v1/kv/app/n?raw"))[2], "49")
    expect("delete", there.kv.delete("app/", recurse=True), True)
    expect("gone here", there.kv.get("app/", recurse=True)[1], None)
    wait("gone there", lambda: value_at(here, "app/n") is None, 10)


def what_is_too_much_is_refused(cluster):
    """Values and names have bounds, and what is no request is told so."""
    peer = cluster.peers[0]
    largest = os.path.join(cluster.folder, "value")
    for size, wanted in ((VALUE_MAX, 200), (VALUE_MAX + 1, 413)):
        with open(largest, "wb") as f:
            f.write(b"x" * size)
        expect("%d bytes" % size, put(peer, "/v1/kv/large", "@" + largest)[0], wanted)
    expect("read back", len(curl(url(peer, "/v1/kv/large?raw"))[2]), VALUE_MAX)
    expect("name", put(peer, "/v1/kv/" + "k" * 256)[0], 400)
    expect("no name", put(peer, "/v1/kv/")[0], 400)
    expect("two conditions", put(peer, "/v1/kv/a?cas=0&acquire=x")[0], 400)
    expect("no session", put(peer, "/v1/kv/a?acquire=00000000-0000-0000-0000-000000000001")[0], 500)
    expect("nothing there", curl(url(peer, "/v1/kv/nothing"))[0], 404)
    expect("deleted", curl("-X", "DELETE", url(peer, "/v1/kv/large"))[2], "true")


def transact(peer, folder, *ops):
    """Status and answer; operations are (verb, key, value)."""
    path = os.path.join(folder, "transaction")
    with open(path, "w", encoding="utf-8") as f:
        json.dump([{"KV": {"Verb": verb, "Key": key, "Value": base64.b64encode(value).decode()}} for verb, key, value in ops], f)
    return put(peer, "/v1/txn", "@" + path)


def large_values_are_read_and_changed(cluster):
    """The longest value goes by cas and transactions, too, at any peer; what is more than one answer holds is refused, and nobody minds."""
    folder, large = cluster.folder, b"x" * VALUE_MAX
    for peer in cluster.peers:
        expect("set", transact(peer, folder, ("set", "large/0", large))[0], 200)
        status, answer = transact(peer, folder, ("get", "large/0", b""))
        expect("read", (status, len(json.loads(answer)["Results"][0]["KV"]["Value"])), (200, (VALUE_MAX + 2) // 3 * 4))
        expect("twice", transact(peer, folder, ("get", "large/0", b""), ("get", "large/0", b""))[0], 409)
    for i in range(1, 9):
        expect("set", transact(cluster.peers[i % 3], folder, ("set", "large/%d" % i, large))[0], 200)
    for peer in cluster.peers:
        expect("too much", transact(peer, folder, *[("get", "large/%d" % i, b"") for i in range(9)])[0], 400)
        expect("consistent", curl(url(peer, "/v1/kv/large/?recurse&consistent"))[0], 400)
        wait("all nine at " + peer.name, lambda p=peer: len(get(p, "/v1/kv/large/?recurse")[0]) == 9, 20)
    expect("all live", [p.process.poll() for p in cluster.peers], [None, None, None])
    expect("deleted", curl("-X", "DELETE", url(cluster.peers[0], "/v1/kv/large/?recurse"))[2], "true")


def many_keys_go_at_once(cluster):
    """Thousands of keys below one prefix, with lists of them that clients wait for, are deleted by one request."""
    peer, other = cluster.peers[:2]
    for i in range(0, MANY, IN_ONE):
        sets = [("set", "many/%06d" % k, b"v") for k in range(i, min(i + IN_ONE, MANY))]
        # The voters of a new cluster may still change, which delays a transaction beyond its deadline.
        wait("the keys to be set", lambda sets=sets: transact(peer, cluster.folder, *sets)[0] == 200, 60)
    wait("all there", lambda: len(get(other, "/v1/kv/many/?keys")[0]) == MANY, 30)
    expect("folded", get(peer, "/v1/kv/?keys&separator=/")[0], ["many/"])
    expect("too many for a majority's word", curl(url(peer, "/v1/kv/many/?recurse&consistent"))[0], 400)
    begun = time.monotonic()
    expect("deleted", curl("-X", "DELETE", url(peer, "/v1/kv/many/?recurse"))[2], "true")
    print("%d keys deleted in %.1f s" % (MANY, time.monotonic() - begun))
    wait("gone", lambda: curl(url(other, "/v1/kv/many/?keys"))[0] == 404, 30)


def a_large_delete_leaves_the_host_responsive():
    """No host is declared dead during that request. This uses the release build: with sanitizers the request takes most of a probe's timeout."""
    with Cluster(3, build=os.environ.get("KITH_RELEASE"), secure=False) as cluster:
        start(cluster)
        many_keys_go_at_once(cluster)
        expect("nobody was dead", [e["subject"] for e in cluster.peers[1].ask("events") if e["what"] == "member-dead"], [])


class Wait(threading.Thread):
    """A blocking query on keys, and when it ended."""

    def __init__(self, peer, key, index, **options):
        super().__init__()
        self.client, self.key, self.index, self.options = consul_of(peer), key, index, options
        self.ended = self.answer = None
        self.start()

    def run(self):
        self.answer = self.client.kv.get(self.key, index=self.index, wait="30s", **self.options)
        self.ended = time.monotonic()


def who_waits_is_woken_by_his_own_key(cluster):
    """A key, a tree and a list of names each wake for their own change, put at another peer."""
    here, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])
    here.kv.put("w/a", "1")
    here.kv.put("other", "1")
    wait("both are there", lambda: value_at(there, "w/a") and value_at(there, "other"), 10)
    peer = cluster.peers[1]
    key = Wait(peer, "w/a", there.kv.get("w/a")[0])
    tree = Wait(peer, "w/", there.kv.get("w/", recurse=True)[0], recurse=True)
    names = Wait(peer, "w/", there.kv.get("w/", keys=True)[0], keys=True)
    missing = Wait(peer, "none", there.kv.get("none")[0])
    here.kv.put("other", "2")
    wait("the other is there", lambda: value_at(there, "other") == b"2", 10)
    expect("nobody woke", [w.ended for w in (key, tree, names, missing)], [None] * 4)
    here.kv.put("w/a", "2")
    key.join(10), tree.join(10)
    expect("woken", (key.answer[1]["Value"], tree.answer[1][0]["Value"]), (b"2", b"2"))
    expect("the list is the same", names.ended, None)
    here.kv.put("w/b", "1")
    here.kv.put("none", "1")
    names.join(10), missing.join(10)
    expect("names", names.answer[1], ["w/a", "w/b"])
    expect("what was not there", missing.answer[1]["Value"], b"1")


# ---- conditions ----

def one_of_two_wins(cluster):
    """cas by python3-consul at two peers: once true, once false, on the index that both saw."""
    here, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])
    expect("created", here.kv.put("c", "1", cas=0), True)
    expect("not again", there.kv.put("c", "2", cas=0), False)
    index = here.kv.get("c")[1]["ModifyIndex"]
    wait("the same index", lambda: there.kv.get("c")[1]["ModifyIndex"] == index, 10)
    expect("one", there.kv.put("c", "2", cas=index), True)
    expect("who asked has it", value_at(there, "c"), b"2")
    expect("the other", here.kv.put("c", "3", cas=index), False)
    expect("not deleted", here.kv.delete("c", cas=index), False)
    expect("consistent", get(cluster.peers[2], "/v1/kv/c?consistent")[0][0]["Value"], "Mg==")


def indexes_are_one_series_that_doubles_hold(cluster):
    """JavaScript's cas with what it reads; who knows a key's ModifyIndex waits with it at any peer, also for a consistent answer."""
    here, there = cluster.peers[:2]
    for i in range(20):
        put(here, "/v1/kv/js/%d" % i, "1")
    rows, headers = get(here, "/v1/kv/js/?recurse")
    for row in rows:
        index = row["ModifyIndex"]
        expect("a double", int(float(index)), index)
        expect("below the list's", index < int(headers["X-Consul-Index"]), True)
        expect("cas", put(there, "/v1/kv/%s?cas=%d" % (row["Key"], index), "2")[1], "true")
    wait("on both", lambda: all(get(p, "/v1/kv/js/0")[0][0]["Value"] == "Mg==" for p in (here, there)), 10)
    for mode in (None, "consistent", "stale"):
        index = get(here, "/v1/kv/js/0?" + (mode or "cached"))[0][0]["ModifyIndex"]
        wait("the same there", lambda: get(there, "/v1/kv/js/0")[0][0]["ModifyIndex"] == index, 10)
        key = Wait(there, "js/0", index, consistency=mode)
        time.sleep(0.3)  # it would be answered by now
        expect("it waits, %s" % mode, key.ended, None)
        put(here, "/v1/kv/js/0", "a later one")
        key.join(10)
        expect("a later one", key.answer[1]["ModifyIndex"] > index, True)
        expect("its own", int(key.answer[0]), key.answer[1]["ModifyIndex"])


class Racer(threading.Thread):
    """Counts a key up by cas, until the time is over."""

    def __init__(self, peer, until):
        super().__init__()
        self.client, self.until = consul_of(peer), until
        self.won = self.lost = 0
        self.start()

    def run(self):
        while time.monotonic() < self.until:
            found = self.client.kv.get("race")[1]
            index, value = (found["ModifyIndex"], int(found["Value"])) if found else (0, 0)
            if self.client.kv.put("race", str(value + 1), cas=index):
                self.won += 1
            else:
                self.lost += 1


def nobody_counts_twice(cluster):
    """Clients at all peers race by cas: the key is at as many as were told that they won."""
    until = time.monotonic() + RACE_S
    racers = [Racer(cluster.peers[i % 3], until) for i in range(RACERS)]
    for r in racers:
        r.join()
    won = sum(r.won for r in racers)
    print("%d clients at 3 peers, %d s: %d won, %d lost" % (RACERS, RACE_S, won, sum(r.lost for r in racers)))
    if won == 0:
        raise Failed("nobody won")
    wait("every peer has them all", lambda: {value_at(consul_of(p), "race") for p in cluster.peers} == {b"%d" % won}, 20)


def locks_go_with_their_session(cluster):
    """A session takes a lock that another waits for; destroyed, or not renewed, it loses it, and LockDelay is kept."""
    here, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])
    one = here.session.create("one", behavior="release", lock_delay=6)
    other = there.session.create("other", lock_delay=0)
    expect("locked", here.kv.put("lock", "one", acquire=one), True)
    expect("not both", there.kv.put("lock", "other", acquire=other), False)
    expect("whose", there.kv.get("lock")[1].get("Session"), one)
    expect("given back", here.kv.put("lock", "free", release=one), True)
    expect("taken", there.kv.put("lock", "other", acquire=other), True)
    wait("seen here", lambda: here.kv.get("lock")[1].get("Session") == other, 10)
    expect("listed", sorted(s["Name"] for s in there.session.list()[1]), ["one", "other"])
    expect("of its node", [s["ID"] for s in there.session.node("h2")[1]], [other])
    expect("info", there.session.info(one)[1]["LockDelay"], 6000000000)
    expect("renewed elsewhere", here.session.renew(other)["ID"], other)
    expect("destroyed", there.session.destroy(other), True)
    wait("free", lambda: "Session" not in here.kv.get("lock")[1], 10)
    expect("at once, without a delay", here.kv.put("lock", "one", acquire=one), True)
    late = there.session.create("late")
    expect("destroyed", here.session.destroy(one), True)
    wait("free", lambda: "Session" not in here.kv.get("lock")[1], 10)
    expect("not before its delay", there.kv.put("lock", "late", acquire=late), False)
    wait("after it", lambda: there.kv.put("lock", "late", acquire=late), 15)
    status, _, body = curl("-X", "PUT", "-d", '{"TTL": "6s", "Behavior": "delete", "LockDelay": "0s"}',
                           url(cluster.peers[0], "/v1/session/create"))
    short = json.loads(body)["ID"]
    expect("short", (status, here.kv.put("short", "x", acquire=short)), (200, True))
    wait("ended, and its key with it", lambda: here.kv.get("short")[1] is None, 15)
    expect("no more", here.session.info(short)[1], None)


def a_session_outlives_its_peer_until_its_ttl(cluster):
    """Its peer is killed: it is renewed at others, ended there, or ends by its TTL, and its lock is free."""
    here, gone = cluster.peers[0], cluster.peers[2]

    def locked(key, ttl):
        _, body = put(gone, "/v1/session/create", json.dumps({"TTL": ttl, "Checks": [], "LockDelay": "0s"}))
        expect("locked", put(gone, "/v1/kv/%s?acquire=%s" % (key, json.loads(body)["ID"]), "x"), (200, "true"))
        return json.loads(body)["ID"]

    def holder(key):
        return get(here, "/v1/kv/" + key)[0][0].get("Session")

    renewed, left, ended = locked("renewed", "10s"), locked("left", "10s"), locked("ended", "1h")
    wait("all to be known", lambda: [holder(k) for k in ("renewed", "left", "ended")] == [renewed, left, ended], 10)
    gone.kill()

    def renew():
        return put(here, "/v1/session/renew/" + renewed)[0] == 200

    wait("it to be renewed elsewhere", renew, 10)
    expect("ended elsewhere", put(here, "/v1/session/destroy/" + ended), (200, "true"))
    wait("its lock to be free", lambda: holder("ended") is None, 10)
    wait("the other to end", lambda: renew() and holder("left") is None, 60, 0.5)
    expect("the one that is renewed", holder("renewed"), renewed)
    gone.start("--insecure")

    def known():
        """Those of the three that the peer has when it is back."""
        return {x["ID"] for x in get(gone, "/v1/session/list")[0]} & {renewed, left, ended}

    wait("its peer to know", lambda: renew() and known() == {renewed}, 60, 0.5)  # the renewals must not pause while it starts
    wait("a renewal after its return", renew, 10)
    cluster.wait_alive(60)
    put(gone, "/v1/session/destroy/" + renewed)


def a_transaction_is_done_whole(cluster):
    """curl: several keys at once, all or none."""
    peer = cluster.peers[0]

    def txn(*ops):
        status, _, body = curl("-X", "PUT", "-d", json.dumps([{"KV": op} for op in ops]), url(peer, "/v1/txn"))
        return status, json.loads(body)
    status, answer = txn({"Verb": "check-not-exists", "Key": "t/a"}, {"Verb": "set", "Key": "t/a", "Value": "b25l"},
                         {"Verb": "set", "Key": "t/b", "Value": "dHdv"}, {"Verb": "get-tree", "Key": "t/"})
    expect("done", (status, answer["Errors"]), (200, None))
    expect("results", [r["KV"]["Key"] for r in answer["Results"]], ["t/a", "t/b", "t/a", "t/b"])
    expect("read", curl(url(peer, "/v1/kv/t/b?raw"))[2], "two")
    status, answer = txn({"Verb": "delete-tree", "Key": "t/"}, {"Verb": "get", "Key": "not/there"})
    expect("refused", (status, answer["Errors"][0]["OpIndex"]), (409, 1))
    expect("nothing was deleted", curl(url(peer, "/v1/kv/t/a?raw"))[2], "one")
    expect("no list", curl("-X", "PUT", "-d", "{}", url(peer, "/v1/txn"))[0], 400)


# ---- without a majority ----

def alone_a_peer_refuses(cluster):
    """Two of three die: the third takes plain writes, and refuses what is conditional with the reason; then they are back."""
    peer = cluster.peers[0]
    for p in cluster.peers[1:]:
        p.kill()
    wait("they are known to be dead", lambda: [m["state"] for m in get(peer, "/api/v1/members")[0]].count("dead") == 2, 20)
    status, body = put(peer, "/v1/kv/alone?cas=0", "1")
    expect("status", status, 500)
    if "1 of 3 voters" not in body:
        raise Failed("the reason: %r" % body)
    expect("nothing was written", curl(url(peer, "/v1/kv/alone"))[0], 404)
    expect("a plain write", put(peer, "/v1/kv/alone", "1"), (200, "true"))
    for p in cluster.peers[1:]:
        p.start("--insecure")
    wait("again", lambda: put(peer, "/v1/kv/again?cas=0", "1") == (200, "true") or None, 30)


def main():
    with Cluster(3, secure=False) as cluster:
        start(cluster)
        return story(*on(
            cluster,
            what_is_put_is_found_at_once_and_everywhere,
            what_is_too_much_is_refused,
            large_values_are_read_and_changed,
            many_keys_go_at_once,
            who_waits_is_woken_by_his_own_key,
            one_of_two_wins,
            indexes_are_one_series_that_doubles_hold,
            nobody_counts_twice,
            locks_go_with_their_session,
            a_session_outlives_its_peer_until_its_ttl,
            a_transaction_is_done_whole,
            alone_a_peer_refuses,
        ), a_large_delete_leaves_the_host_responsive)


if __name__ == "__main__":
    sys.exit(main())
