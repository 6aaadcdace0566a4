#!/usr/bin/python3
"""Who may do what, at every door of real daemons: socket, CURVE, HTTP, Consul's API, topics and the dashboard's cookie.

KITH_PRINCIPALS: how many are drawn beside the ready-made ones (scripts/soak access has many)."""
import base64
import http.client
import json
import os
import random
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, Failed, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from web import PORT  # noqa: E402

DNS_PORT = 5487
RIGHTS = ["deny", "see", "read", "write", "run", "grant"]
READY_MADE = {"viewer": [("see", "*")], "operator": [("run", "*")], "admin": [("grant", "*")],
              "app:shop": [("write", "service:shop"), ("see", "service:*"), ("see", "node:*")]}
PATTERNS = ["*", "service:*", "service:shop", "service:b*", "key:*", "key:shop/*", "key:shop/pay", "topic:*", "topic:orders.*", "access",
            "node:*", "agent:h2", "session:*", "event:de*", "query:*", "secret:db", "flag:*", "bridge:us", "cluster"]
SERVICES = """
service: shop
env: {TOKEN: "${token}"}
run: {exec: [/bin/sh, -c, "echo $TOKEN; exec sleep 1000"]}
---
service: bank
run: {exec: [/bin/sh, -c, "echo open; exec sleep 1000"]}
"""


def model(roles, right, name):
    """docs/guides/secure/rbac.md, once more: the longest rule of each role; they add up; deny wins."""
    said = []
    for rules in roles:
        fits = [(len(p) - 1 if p.endswith("*") else 1000, may == "deny", RIGHTS.index(may)) for may, p in rules
                if p == name or (p.endswith("*") and name.startswith(p[:-1]))]
        said += [max(fits)[2]] if fits else []
    return bool(said) and min(said) > 0 and max(said) >= RIGHTS.index(right)


def ask(peer, method, path, token=None, body=None, headers=None):
    """Status, headers and text of one request."""
    connection = http.client.HTTPConnection(peer.addr, PORT, timeout=30)
    try:
        connection.request(method, path, body, {**({"X-Consul-Token": token} if token else {}), **(headers or {})})
        answer = connection.getresponse()
        streams = answer.headers.get_content_type() == "text/event-stream"
        return answer.status, answer.headers, "" if streams else answer.read().decode()
    finally:
        connection.close()


def start_kith(cluster, addr, token, *words):
    """With a token, and a folder that has no key."""
    env = {**os.environ, "KITH_DIR": os.path.join(cluster.folder, "no-keys"), "KITH_TOKEN": token}
    return subprocess.Popen([cluster.program("kith"), "-a", addr, *words], env=env, text=True, stdin=subprocess.DEVNULL,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def kith(cluster, addr, token, *words):
    process = start_kith(cluster, addr, token, *words)
    said = process.communicate(timeout=60)[0]
    return process.returncode, said


def kith_may(cluster, addr, token, words):
    """A subscription goes on for as long as its time-out, which is also the time for the answer: so it is as short as can be."""
    for timeout in ("50ms", "500ms", "5s", "20s") if words[0] == "subscribe" else ("20s",):
        status, said = kith(cluster, addr, token, *words, "--timeout", timeout)
        if status == 0 or "Permission denied" in said or "there is no " in said:
            return "Permission denied" not in said
    raise Failed("kith %s: %s" % (" ".join(words), said))


def owner(peer):
    with open(os.path.join(peer.data, "http.token"), encoding="utf-8") as file:
        return file.read().strip()


def write(cluster, name, text):
    path = os.path.join(cluster.folder, name)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def put_role(cluster, name, rules, **more):
    text = json.dumps({"role": name, "rules": [{"may": may, "on": pattern} for may, pattern in rules], **more})
    cluster.peers[0].kith("role", "apply", write(cluster, "role.yaml", text), "--ack", "all", "--force")


def token_of(cluster, name, *roles):
    """One that all peers know."""
    token = cluster.peers[0].kith("token", "create", name, "--role", ",".join(roles), "--ack", "all").strip()
    wait("it is known", lambda: all(ask(p, "GET", "/api/v1/whoami", token)[0] == 200 for p in cluster.running()), 30)
    return token


def cookie_of(peer, token):
    _, headers, text = ask(peer, "POST", "/ui/session", body=token)
    return {"Cookie": headers["Set-Cookie"].split(";")[0], "X-Kith-Session-Key": json.loads(text)["key"]}


def cells():
    """Right, object, what kith is told, what Kith's API is asked, and what Consul's."""
    for s in ("shop", "bank"):
        registration = {"Name": s, "ID": "by-consul-" + s}
        yield "see", "service:" + s, ["endpoints", s], ("GET", f"/services/{s}/endpoints", None), None
        yield "read", "service:" + s, ["logs", s], ("GET", f"/services/{s}/file", None), None
        yield ("write", "service:" + s, ["register", s, ":9"], ("PUT", f"/registrations/r-{s}", json.dumps({"service": s})),
               ("PUT", "/agent/service/register", json.dumps(registration)))
        yield "run", "service:" + s, ["scale", s, "1"], ("POST", f"/services/{s}/scale", '{"count": 1}'), None
    for key in ("shop/cart", "shop/pay", "bank"):
        yield "read", "key:" + key, None, None, ("GET", "/kv/" + key, None)
        yield "read", "key:" + key, None, None, ("GET", f"/kv/{key}?consistent", None)
        yield "write", "key:" + key, None, None, ("PUT", "/kv/" + key, "v")
        yield "write", "key:" + key, None, None, ("PUT", "/txn", json.dumps([{"KV": {"Verb": "set", "Key": key, "Value": "dg=="}}]))
    for topic in ("orders.new", "audit"):
        yield "read", "topic:" + topic, ["subscribe", topic], ("GET", "/messages?pattern=" + topic, None), None
        yield "write", "topic:" + topic, ["publish", topic, "x"], ("POST", "/topics/" + topic, "x"), None
    yield "write", "node:h2", None, None, ("PUT", "/agent/maintenance?enable=false", None)
    yield "run", "node:h1", ["undrain", "h1"], ("POST", "/members/h1/undrain", None), None
    yield "see", "agent:h2", ["info"], ("GET", "/info", None), ("GET", "/agent/self", None)
    yield "write", "session:h2", None, None, ("PUT", "/session/create", '{"TTL": "10s"}')
    yield "write", "event:deploy", None, None, ("PUT", "/event/fire/deploy", "x")
    yield "write", "query:near", None, None, ("POST", "/query", '{"Name": "near", "Service": {"Service": "shop"}}')
    yield "write", "secret:db", ["secret", "rm", "db"], ("DELETE", "/secrets/db", None), None
    yield "read", "flag:dark", None, ("GET", "/flags/dark/value", None), None
    yield "write", "flag:dark", ["flag", "rm", "dark"], ("DELETE", "/flags/dark", None), None
    yield "grant", "bridge:us", ["bridge", "rm", "us"], ("DELETE", "/bridges/us", None), None
    yield "see", "cluster", ["events"], ("GET", "/events", None), None
    yield "read", "access", ["role", "list"], ("GET", "/tokens", None), None
    yield "grant", "access", ["role", "rm", "none"], ("DELETE", "/roles/none", None), None


def principals(cluster):
    for name, rules in READY_MADE.items():
        yield name, [rules], token_of(cluster, name, name)
    for number in range(int(os.environ.get("KITH_PRINCIPALS", "3"))):
        rng = random.Random(number)
        roles = [[(rng.choice(RIGHTS), p) for p in rng.sample(PATTERNS, 7)] for _ in range(2)]
        for i, rules in enumerate(roles):
            put_role(cluster, f"drawn-{number}-{i}", rules)
        yield f"drawn-{number}", roles, token_of(cluster, f"drawn-{number}", f"drawn-{number}-0", f"drawn-{number}-1")


def each_cell_is_as_the_model_says(cluster):
    """Principals x rights x objects x doors. A run of kith is dear, so it takes turns unless there are many principals."""
    peer, counts, turn = cluster.peers[1], {True: 0, False: 0}, 0
    every = 1 if "KITH_PRINCIPALS" in os.environ else 5
    for name, roles, token in principals(cluster):
        cookie = cookie_of(peer, token)
        for right, what, words, native, consul in cells():
            found = {}
            for door, addr in (("socket", peer.socket), ("CURVE", peer.addr)) if words else ():
                turn += 1
                if turn % every == 0:
                    found[door] = kith_may(cluster, addr, token, words)
            for door, prefix, request in (("HTTP", "/api/v1", native), ("Consul", "/v1", consul)):
                if request:
                    method, path, body = request
                    found[door] = ask(peer, method, prefix + path, token, body)[0] != 403
                    found[door + " by cookie"] = ask(peer, method, prefix + path, None, body, cookie)[0] != 403
            found["can"] = json.loads(ask(peer, "GET", f"/api/v1/can?may={right}&on={what}", token)[2])["allowed"]
            wanted = model(roles, right, what)
            done = wanted and (what != "query:near" or model(roles, "see", "service:shop"))  # which the query is about
            expect(f"{name} {roles}: {right} on {what}", found, {**dict.fromkeys(found, done), "can": wanted})
            counts[wanted] += len(found)
    print("  cells: %d allowed, %d refused" % (counts[True], counts[False]))
    if min(counts.values()) < 100:
        raise Failed("too few cells of one kind to say anything")


def the_peers_own_token_and_keys_have_their_roles(cluster):
    """http.token may do all of these, by header and by cookie; the socket's owner and an operator's key are admins."""
    peer = cluster.peers[1]
    cookie = cookie_of(peer, owner(peer))
    for right, what, _, native, consul in cells():
        for prefix, (method, path, body) in [(p, request) for p, request in (("/api/v1", native), ("/v1", consul)) if request]:
            found = [ask(peer, method, prefix + path, *how)[0] == 403 for how in ((owner(peer), body), (None, body, cookie))]
            expect(f"http.token refused {right} on {what}", found, [False, False])
    for addr in (peer.socket, peer.addr):
        expect("by " + addr, cluster.kith("can", "grant", "*", addr=addr).endswith("the role admin says grant on *\n"), True)


def wrong_tokens_are_told_apart_at_each_door(cluster):
    peer = cluster.peers[1]
    expired = peer.kith("token", "create", "short", "--role", "viewer", "--expires", "1s").strip()
    raw = base64.urlsafe_b64decode(expired[len("kith_"):] + "==")

    def changed(at):
        return "kith_" + base64.urlsafe_b64encode(raw[:at] + bytes([raw[at] ^ 1]) + raw[at + 1:]).decode().rstrip("=")
    expect_in("one that leads nowhere", "this token is not from", kith(cluster, peer.addr, "abc", "services")[1])
    wait("it expires", lambda: "expired" in ask(peer, "GET", "/api/v1/whoami", expired)[2], 30)
    for token, says in ((expired, "expired"), (changed(0), "another cluster"), (changed(len(raw) - 1), "does not know"),
                        (expired[:-9], "damaged")):
        for method, path, body in (("PUT", "/v1/kv/a", "v"), ("POST", "/api/v1/topics/a", "v")):
            status, _, text = ask(peer, method, path, token, body)
            expect(f"{says}, {path}: {text}", (status, says in text), (403, True))
        expect_not_in(says + ", at the dashboard", "Set-Cookie", ask(peer, "POST", "/ui/session", body=token)[1])
        status, said = kith(cluster, peer.socket, token, "services")
        expect(f"{says}, by kith: {said}", (status, says in said), (1, True))
        status, said = kith(cluster, peer.socket, token, "status")
        expect(f"{says}, by kith status: {said}", (status, says in said), (1, True))


def all_programs_ask_with_the_token(cluster):
    """Those that open their own connection, too: probe by CURVE without a key, and earn, which could read http.token."""
    peer, token = cluster.peers[1], token_of(cluster, "looker", "viewer")
    status, said = kith(cluster, peer.addr, token, "probe", peer.addr, "--timeout", "20s", "-o", "json")
    expect_in("probe: " + said, '"h2"', said)
    status, said = kith(cluster, peer.socket, token, "earn", "off")
    expect("earn: " + said, (status, "looker" in said and "lacks" in said), (1, True))


def lists_are_filtered_and_say_so(cluster):
    """Lists are filtered and say so, also between two who are answered the same in full."""
    peer = cluster.peers[1]
    put_role(cluster, "shop", [("see", "service:shop"), ("see", "node:*"), ("read", "key:shop/*"), ("deny", "key:shop/pay")])
    token = token_of(cluster, "shop", "shop")
    for path, hidden in (("/v1/catalog/services", "bank"), ("/v1/health/state/any", "bank"), ("/v1/health/service/bank", "bank"),
                         ("/v1/agent/services", "bank"), ("/v1/catalog/node/h2", "bank"), ("/v1/kv/?recurse", "shop/pay"),
                         ("/v1/kv/?keys", "bank"), ("/v1/kv/?recurse&consistent", "bank"), ("/api/v1/services", "bank"),
                         ("/api/v1/instances", "bank"), ("/api/v1/graph", "bank")):
        for who in (None, token, None):
            status, headers, text = ask(peer, "GET", path, who)
            said = "X-Consul-Results-Filtered-By-ACLs" in headers or "X-Kith-Filtered" in headers
            expect(f"{path}, with a token: {bool(who)}", (status, hidden in text, said), (200, not who, bool(who)))
    status, said = kith(cluster, peer.addr, token, "status")
    expect("kith status without a permission on the agent: " + said, (status, "1 without problems" in said, "skipped" in said),
           (0, True, True))
    expect("by kith", [s["name"] for s in json.loads(kith(cluster, peer.addr, token, "services", "-o", "json")[1])], ["shop"])
    status, _, text = ask(peer, "GET", "/v1/kv/shop/pay", token)
    accessor = json.loads(ask(peer, "GET", "/api/v1/whoami", token)[2])["accessor"]
    expect(text, (status, accessor in text, "lacks read on key:shop/pay" in text), (403, True, True))


def a_revoked_token_is_refused_everywhere(cluster):
    """A revoked token is refused everywhere, also where it is in use: by a browser, a stream and a subscription."""
    first, second = cluster.peers
    token = token_of(cluster, "leaked", "operator")
    cookie = cookie_of(second, token)
    stream = http.client.HTTPConnection(second.addr, PORT, timeout=30)
    stream.request("GET", "/api/v1/messages?pattern=news", headers={"X-Consul-Token": token})
    told = stream.getresponse()
    listener = start_kith(cluster, second.addr, token, "subscribe", "talk", "--timeout", "60s")
    wait("it listens", lambda: second.ask("publish", "talk", "for it")["local"], 30)
    first.kith("token", "revoke", "leaked", "--ack", "all")
    expect("who listens still", second.ask("publish", "talk", "not for it")["local"], 0)
    listener.terminate()
    listener.communicate()
    wait("HTTP refuses it", lambda: ask(second, "GET", "/v1/catalog/services", token)[0] == 403, 30)
    for addr in (second.socket, second.addr):
        expect("by " + addr, kith(cluster, addr, token, "services"), (1, "kith: the token was revoked\n"))
    expect("its cookie", ask(second, "PUT", "/v1/kv/a", None, "v", cookie)[0], 403)
    second.kith("publish", "news", "not for it")
    text = told.read().decode()
    expect(text, ("revoked" in text, "not for it" in text), (True, False))
    stream.close()


def following_and_forwarding_end_with_their_token(cluster):
    """`kith logs -f` and `kith forward` outlast other failures."""
    peer, token = cluster.peers[0], token_of(cluster, "follower", "operator")
    programs = [start_kith(cluster, peer.addr, token, *words) for words in (("logs", "-f", "bank"), ("forward", "bank", "0:80"))]
    try:
        host, port = [program.stdout.readline() for program in programs][1].split()[0].split(":")
        peer.kith("token", "revoke", "follower", "--ack", "all")
        socket.create_connection((host, int(port))).close()
        wait("their end", lambda: [program.poll() for program in programs] == [1, 1], 60)
    finally:
        for program in programs:
            program.kill()
    for program in programs:
        expect_in("the reason", "the token was revoked", program.communicate()[0])


def a_program_ends_with_the_right_to_run_it(cluster):
    """By a revocation, asked at one host; by a change of the role, asked at the other. Nothing else would end it for 30 s."""
    put_role(cluster, "runner", [("run", "*")])
    ends = (lambda: cluster.peers[0].kith("token", "revoke", "runner"), lambda: put_role(cluster, "runner", [("see", "*")]))
    for peer, end in zip(cluster.peers, ends):
        token = token_of(cluster, "runner", "runner")
        talk = start_kith(cluster, peer.addr, token, "exec", "bank", "--", "sh", "-c", "echo $$; while sleep 0.2; do echo; done")
        pid = int(talk.stdout.readline())
        end()
        talk.communicate(timeout=60)
        wait("it ends", lambda p=pid: not os.path.exists(f"/proc/{p}"), 20)


def an_instance_speaks_for_its_service(cluster):
    peer = cluster.peers[0]
    token = peer.kith("logs", "shop").split()[-1]
    expect("who", json.loads(kith(cluster, peer.addr, token, "whoami", "-o", "json")[1])["name"], "app:shop")
    expect("its own", ask(peer, "PUT", "/v1/agent/service/register", token, '{"Name": "shop"}')[0], 200)
    expect("another", ask(peer, "PUT", "/v1/agent/service/register", token, '{"Name": "bank"}')[0], 403)
    peer.kith("restart", "shop")
    wait("it ends with its process", lambda: ask(peer, "GET", "/api/v1/whoami", token)[0] == 403, 30)
    fresh = wait("the next has another one", lambda: set(peer.kith("logs", "shop").split()[-1:]) - {token}, 30).pop()
    wait("which is good", lambda: ask(peer, "GET", "/api/v1/whoami", fresh)[0] == 200, 30)
    peer.kith("stop", "shop")
    wait("until it is stopped", lambda: ask(peer, "GET", "/api/v1/whoami", fresh)[0] == 403, 30)


def people_log_in_and_out(cluster):
    """People log in with nothing but a token, which outlives a restart of the daemon."""
    peer, folder = cluster.peers[1], os.path.join(cluster.folder, "ada")
    token = token_of(cluster, "ada", "viewer")
    cluster.kith("login", write(cluster, "ada.token", "\ufeff" + token + "\r\n"), "--dir", folder, addr=peer.addr)
    expect("her roles, once", cluster.kith("whoami", "--dir", folder, addr=peer.addr).count("see on *"), 1)
    expect("its file", os.stat(os.path.join(folder, "login.token")).st_mode & 0o777, 0o600)
    peer.kill()
    peer.start()
    wait("it is back", lambda: cluster.kith("can", "see", "cluster", "--dir", folder, addr=peer.addr, check=False).returncode == 0, 60)
    no = cluster.kith("can", "run", "service:bank", "--dir", folder, addr=peer.addr, check=False)
    expect(no.stdout, (no.returncode, "the role viewer says see on *" in no.stdout), (1, True))
    hidden = cluster.kith("service", "bank", "--file", "--dir", folder, addr=peer.addr, check=False)
    expect("a file that she may not read", (hidden.returncode, "needs `read`" in hidden.stderr), (1, True))
    cluster.kith("logout", "--revoke", "--dir", folder, addr=peer.addr)
    expect("afterwards", kith(cluster, peer.addr, token, "members")[0], 1)
    cluster.wait_alive(60)
    token = token_of(cluster, "job", "viewer")
    expect("with the token of a job", kith(cluster, peer.addr, token, "logout", "--revoke")[0], 0)
    expect("afterwards", kith(cluster, peer.addr, token, "members"), (1, "kith: the token was revoked\n"))


def addresses_by_dns(peer, name):
    """How many."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.settimeout(30)
        labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
        udp.sendto(bytes.fromhex("000101000001000000000000") + labels + bytes.fromhex("0000010001"), (peer.addr, DNS_PORT))
        return int.from_bytes(udp.recv(512)[6:8], "big")


def what_there_was_goes_on_until_a_role_says_otherwise(cluster):
    """Reading without a token, or with one that nobody knows; the peer's own token; and the role anonymous."""
    peer = cluster.peers[0]
    for token, status in ((None, 200), ("of-another-peer", 200), ("kith_damaged", 403)):
        expect(f"with {token}", ask(peer, "GET", "/v1/kv/bank", token)[0], status)
        expect(f"a change with {token}", ask(peer, "PUT", "/v1/kv/bank", token, "v")[0], 403)
    put_role(cluster, "anonymous", [("read", "key:shop/*")])
    wait("it is closed", lambda: ask(peer, "GET", "/v1/kv/bank")[0] == 403, 30)
    expect("what is open", ask(peer, "GET", "/v1/kv/shop/cart")[0], 200)
    expect("through the peer", json.loads(ask(peer, "GET", "/api/v1/services")[2]), [])
    expect("a token that nobody knows", ask(peer, "GET", "/v1/kv/shop/cart", "of-another-peer")[0], 403)
    expect("DNS stays open", addresses_by_dns(peer, "h1.node.kith"), 1)
    expect("the peer's own", ask(peer, "PUT", "/v1/kv/bank", owner(peer), "v")[0], 200)
    peer.kith("role", "rm", "anonymous")
    wait("it is open again", lambda: ask(peer, "GET", "/v1/kv/bank")[0] == 200, 30)


def too_many_requests_are_told_to_wait(cluster):
    put_role(cluster, "slow", [("see", "*")], limits={"requests": 2})
    token = token_of(cluster, "slow", "slow")
    wait("429", lambda: ask(cluster.peers[0], "GET", "/v1/catalog/nodes", token)[0] == 429, 30, poll_s=0)


def main():
    with Cluster(2) as cluster:
        cluster.start().wait_alive(60)
        cluster.peers[0].kith("apply", write(cluster, "services.yaml", SERVICES), "--wait", timeout=90)
        return story(*on(cluster, each_cell_is_as_the_model_says, the_peers_own_token_and_keys_have_their_roles,
                         wrong_tokens_are_told_apart_at_each_door, all_programs_ask_with_the_token,
                         lists_are_filtered_and_say_so, a_revoked_token_is_refused_everywhere,
                         following_and_forwarding_end_with_their_token, a_program_ends_with_the_right_to_run_it,
                         an_instance_speaks_for_its_service, what_there_was_goes_on_until_a_role_says_otherwise,
                         too_many_requests_are_told_to_wait, people_log_in_and_out))


if __name__ == "__main__":
    finish(main)
