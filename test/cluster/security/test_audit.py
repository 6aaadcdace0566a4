#!/usr/bin/python3
"""The audit log of real daemons: every door has its line, any peer shows all hosts', and what is done to the files is found."""
import glob
import hashlib
import http.client
import json
import os
import shutil
import sys
import time
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from web import PORT  # noqa: E402

TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"
VALUE = "value-" + os.urandom(8).hex()


def ask(peer, method, path, token, body=None):
    connection = http.client.HTTPConnection(peer.addr, PORT, timeout=30)
    try:
        connection.request(method, path, body, {"X-Consul-Token": token, "traceparent": "00-%s-00f067aa0ba902b7-01" % TRACE})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


def write(cluster, name, text):
    path = os.path.join(cluster.folder, name)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def verdicts(peer, *words):
    done = peer.kith("-o", "json", "audit", "verify", *words, check=False)
    found = {log["host"]: log["bad_line"] if not log["good"] else "good" for log in json.loads(done.stdout)}
    expect("the exit status of verify", done.returncode, int(set(found.values()) != {"good"}))
    return found


def every_door_has_its_line(cluster):
    """changes and refusals at all doors of two hosts are shown by either, without a value or a token"""
    a, b = cluster.peers
    expect_in("what is kept", "size 1GiB, age 90d, without --all", a.kith("audit", "on", "--ack", "all"))
    ada = a.kith("token", "create", "ada", "--role", "operator", "--ack", "all").strip()
    bob = a.kith("token", "create", "bob", "--role", "viewer", "--ack", "all").strip()
    wait("HTTP knows the tokens", lambda: ask(b, "GET", "/api/v1/whoami", bob)[0] == 200, 30)
    expect("ada's key", ask(b, "PUT", "/v1/kv/shop/cart", ada, VALUE)[0], 200)
    expect("bob's key", ask(b, "PUT", "/v1/kv/shop/cart", bob, VALUE)[0], 403)
    expect("bob's look at the log", ask(b, "GET", "/api/v1/audit", bob)[0], 403)
    expect("bob's look at a key", ask(b, "GET", "/v1/kv/shop/cart", bob)[0], 403)
    cluster.kith("secret", "set", "password", write(cluster, "value", VALUE), addr=b.addr)

    def told(*words):
        return [(e["host"], e["who"], e["result"], e["trace"]) for e in a.ask("audit", *words)]

    wanted = [(b.name, "ada", "allowed", TRACE), (b.name, "bob", "refused", TRACE), (b.name, "bob", "refused", TRACE)]
    wait("the lines about the key", lambda: told("--object", "key:shop/*") == wanted, 30)
    expect("the verb of a refused GET", a.ask("audit", "--object", "key:shop/*")[-1]["verb"], "GET /v1/kv/*")
    expect("ada's lines", told("--who", "ada", "--since", "1h"), wanted[:1])
    expect("the newest one", [e["object"] for e in b.ask("audit", "-n", "1")], ["secret:password"])
    key = b.ask("audit", "-n", "1")[0]["accessor"]
    expect("the lines of that key", [e["object"] for e in b.ask("audit", "--who", key)], ["secret:password"])
    page = json.loads(ask(b, "GET", "/api/v1/audit?node=%s&object=token:bob" % a.name, ada)[1])
    expect("a's lines by b's HTTP", ([e["verb"] for e in page["lines"]], page["next"]), (["put_token"], None))
    for ms, some in ((1, True), (2 ** 45, False)):
        expect("lines since %d" % ms, bool(json.loads(ask(b, "GET", "/api/v1/audit?since_ms=%d" % ms, ada)[1])["lines"]), some)
    a.kith("role", "apply", write(cluster, "role.yaml", 'role: shop\nrules: [{may: see, on: cluster}, {may: run, on: "service:shop-*"}]\n'))
    with mock.patch.dict(os.environ, KITH_TOKEN=a.kith("token", "create", "eve", "--role", "shop").strip()):
        a.kith("apply", write(cluster, "bank.yaml", "service: bank\nrun: {exec: [/bin/true]}\npriority: 1\n"), check=False)
    expect("an apply asks for nothing else", [e["verb"] for e in a.ask("audit", "--who", "eve")], ["apply"])
    half = 'role: half\nrules: [{may: read, on: access}, {may: see, on: "node:%s"}]\n' % a.name
    a.kith("role", "apply", write(cluster, "role.yaml", half))
    with mock.patch.dict(os.environ, KITH_TOKEN=a.kith("token", "create", "hal", "--role", "half").strip()):
        expect_in("who sees one host is told so", "are omitted", a.kith("audit", "verify", check=False).stderr)
    exported = b.kith("audit", "export")
    expect("what no line may have", [text for text in (VALUE, ada, bob) if text in exported], [])


def an_export_is_verified_without_a_peer(cluster):
    """an export is a chain of hashes, and its end is held by the heads"""
    a, b = cluster.peers
    heads = write(cluster, "heads", a.kith("audit", "heads"))
    exported = a.kith("audit", "export")
    expect("both logs", verdicts(a, write(cluster, "export", exported), heads), {a.name: "good", b.name: "good"})
    lines = exported.splitlines(keepends=True)
    expect("the second line's prev", json.loads(lines[1])["prev"], hashlib.blake2b(lines[0].encode(), digest_size=32).hexdigest())
    expect("a damaged first line", sorted(map(str, verdicts(a, write(cluster, "damaged", "X" + exported), heads).values())), ["1", "good"])
    done = a.kith("audit", "verify", write(cluster, "export", exported), write(cluster, "none", ""), check=False)
    expect("an empty file of heads", (done.returncode, "has no heads" in done.stderr), (1, True))
    some = write(cluster, "some", a.kith("audit", "heads", a.name))
    done = a.kith("audit", "verify", write(cluster, "export", exported), some, check=False)
    expect("the logs without a head", [p.name for p in (a, b) if "covers a line of %s," % p.name in done.stderr], [b.name])
    third = json.loads(lines[2])["host"]
    kept = [line for line in lines if json.loads(line)["host"] != third or json.loads(line)["n"] < 3]
    expect("one that is cut off", verdicts(a, write(cluster, "export", "".join(kept)), heads)[third], 3)


def what_was_answered_outlives_a_crash(cluster):
    """a killed daemon loses no line, and a line that is changed in its files is named"""
    a, b = cluster.peers
    for number in range(3):
        b.kith("flag", "set", "crash-%d" % number, "true")
    b.kill()
    b.start()
    wait("b's lines", lambda: a.kith("audit", "--object", "flag:crash-*", check=False).stdout.count("put_flags") == 3, 60)
    expect("both logs", verdicts(a), {a.name: "good", b.name: "good"})
    b.kill()
    expect("b's folder", verdicts(a, b.data), {b.name: "good"})
    path, = glob.glob(os.path.join(b.data, "audit", "*.jsonl"))
    with open(path, encoding="utf-8") as file:
        text = file.read()
    changed = next(json.loads(line)["n"] for line in text.splitlines() if '"who":"ada"' in line)
    write(cluster, path, text.replace('"who":"ada"', '"who":"bob"', 1))
    expect("b's folder", verdicts(a, b.data), {b.name: changed})
    b.start()
    wait("it is named", lambda: verdicts(a) == {a.name: "good", b.name: changed}, 60)


def a_folder_that_was_put_back_is_an_alert(cluster):
    """b's data folder is put back from a copy: a says so unasked, and the lines after the break can be verified"""
    a, b = cluster.peers
    expect_not_in("events after crashes", "audit-broken", a.kith("events"))
    b.kill()
    shutil.copytree(b.data, b.data + ".copy", ignore=shutil.ignore_patterns("*.sock"))
    held = heads_of(a, b)
    b.start()
    wait("a write", lambda: b.kith("flag", "set", "lost", "true", check=False).returncode == 0, 60)
    wait("a holds a head of it", lambda: heads_of(a, b) != held, 90)
    b.kill()
    shutil.rmtree(b.data)
    os.rename(b.data + ".copy", b.data)
    begin = time.monotonic()
    b.start()
    wait("the alert", lambda: [x["subject"] for x in a.ask("alerts") if x["rule"] == "audit-broken"] == [b.name], 120)
    expect("the lines since", verdicts(a, b.name, "--since", "%dms" % (1000 * (time.monotonic() - begin) - 1000))[b.name], "good")


def heads_of(holder, peer):
    with open(os.path.join(holder.data, "http.token"), encoding="utf-8") as file:
        return ask(holder, "GET", "/api/v1/audit/heads?of=" + peer.name, file.read().strip())[1]


def main():
    with Cluster(2) as cluster:
        cluster.start().wait_alive(60)
        slow = [a_folder_that_was_put_back_is_an_alert] if os.environ.get("KITH_WHOLE") else []
        return story(*on(cluster, every_door_has_its_line, an_export_is_verified_without_a_peer, what_was_answered_outlives_a_crash, *slow))


if __name__ == "__main__":
    finish(main)
