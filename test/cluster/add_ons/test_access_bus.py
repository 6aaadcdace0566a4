#!/usr/bin/python3
"""A token on the message bus, with a real server: it may what its roles say, and no longer than they say so."""
import http.client
import json
import os
import subprocess
import sys
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402
from drivers.nats import Nats, Refused  # noqa: E402
from fetch import fetched, for_services  # noqa: E402
from web import PORT  # noqa: E402

# As Kith would write it, ten seconds later.
SERVICES = """
service: kith-nats
run: {exec: [%s, -c, nats.conf]}
ports: {client: auto}
data: state
check: {tcp: client, every: 200ms}
files:
  nats.conf: |
    host: "${addr}"
    port: ${port.client}
    jetstream {store_dir: "${data}/alone", max_memory_store: 8MB, max_file_store: 10GB}
    tls {cert_file: "server.pem", key_file: "server.pem", timeout: 10}
    authorization {timeout: 10}
    include "accounts.conf"
  accounts.conf: {text: "${messages.accounts}", reload: HUP}
  server.pem: "${messages.certificate}"
"""
TRACED = """
service: traced
run: {function: [sh, -c, 'echo "\\"$TRACEPARENT\\""']}
functions: {traced.parent: {}}
"""
SLOW = """
service: slow
run: {function: [sh, -c, 'touch $0/began; for i in $(seq 600); do [ -e $0/go ] && break; sleep 0.1; done; echo 7', %s]}
functions: {slow.seven: {}}
"""
TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"
PARENT = "00-%s-00f067aa0ba902b7-00" % TRACE
RULES = [{"may": "write", "on": "topic:orders.*"}, {"deny": "topic:orders.cards.*"}, {"may": "read", "on": "stream:shop-*"},
         {"may": "write", "on": "topic:tools*"}]


def write(cluster, name, text):
    path = os.path.join(cluster.folder, name)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def read(*path):
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read().strip()


def put_role(cluster, rules, **more):
    cluster.peers[0].kith("role", "apply", write(cluster, "role.yaml", json.dumps({"role": "shop", "rules": rules, **more})))


def start(cluster, *words):
    """With Ada's token, by the network, and no key."""
    env = {**os.environ, "KITH_DIR": os.path.join(cluster.folder, "no-keys"), "KITH_TOKEN": cluster.token}
    return subprocess.Popen([cluster.program("kith"), "-a", cluster.peers[0].addr, *words], env=env, text=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def ada(cluster, *words, seconds=60):
    process = start(cluster, *words, "--timeout", "%ds" % seconds)
    said = process.communicate(timeout=90)[0]
    return process.returncode, said.strip()


def connect(cluster, example, folder):
    """As the example of `kith messages FOLDER` says."""
    name = example.split("_INBOX.")[1].split("'")[0] if "_INBOX." in example else "$operator"
    return Nats(example.split("--server ")[1].split()[0], read(folder, "messages.nk"), read(folder, "messages-ca.pem"), name)


def ada_connects(cluster):
    folder = os.path.join(cluster.folder, "ada")
    return connect(cluster, ada(cluster, "messages", folder, "--force")[1], folder)


def allowed(client, act, subject):
    act(subject)
    try:
        client.flush()
    except Refused as e:
        expect_in("why", "Permissions Violation", str(e))
        return False
    return True


def the_verbs_of_kith_have_its_rights(cluster):
    """The verbs of the bus do what the roles allow, and else name the right that is missing."""
    peer = cluster.peers[0]
    peer.kith("stream", "new", "shop-orders", "orders.>", "--timeout", "60s")
    peer.kith("stream", "new", "bank", "bank.>")
    expect("send", ada(cluster, "send", "orders.new", "tea"), (0, ""))
    expect("receive", ada(cluster, "receive", "shop-orders"), (0, "tea"))
    peer.kith("send", "bank.later", "x", "--after", "1h")
    put_role(cluster, RULES, limits={"requests": 3})
    expect("later, and slowed down", ada(cluster, "send", "orders.new", "x", "--after", "1h"), (0, ""))
    put_role(cluster, RULES)
    expect_in("a call", "no instance serves it", ada(cluster, "call", "tools-x.add")[1])
    for words, lacks in (("send orders.cards.new x", "write on topic:orders.cards.new"), ("receive bank", "see on stream:bank"),
                         ("stream", "see on stream:*"), ("queue retry mail", "run on *"), ("call bank.pay", "write on topic:bank.pay"),
                         ("queue discard mail", "run on *")):
        status, said = ada(cluster, *words.split())
        expect(f"{words}: {said}", (status, "lacks " + lacks in said), (1, True))


def an_admins_token_does_all(cluster):
    """Also where the bus is only looked at in passing, as for an export."""
    ada_token, cluster.token = cluster.token, cluster.peers[0].kith("token", "create", "boss", "--role", "admin").strip()
    cluster.peers[0].kith("bridge", "new", "us")
    status, said = ada(cluster, "bridge", "export", "us", "--streams", "bank")
    expect(said, (status, "warning" in said), (0, False))
    cluster.peers[0].kith("audit", "on")
    expect("a new stream", ada(cluster, "stream", "new", "mine")[0], 0)
    cluster.peers[0].kith("stream", "rm", "mine")
    expect("who did that", [(e["verb"], e["who"]) for e in cluster.peers[0].ask("audit", "--object", "stream:mine") if e["object"] != "*"],
           [("stream_new", "boss"), ("stream_rm", "local")])
    cluster.token = ada_token


def post(peer, path):
    connection = http.client.HTTPConnection(peer.addr, PORT, timeout=30)
    try:
        connection.request("POST", "/api/v1" + path, "x", {"X-Consul-Token": read(peer.data, "http.token"), "traceparent": PARENT})
        return connection.getresponse().status
    finally:
        connection.close()


def a_call_outlasts_a_change_of_rights(cluster):
    """The server forgets who may answer what when it reads its accounts again, as it does for each new token."""
    peer, signs = cluster.peers[0], os.path.join(cluster.folder, "signs")
    os.mkdir(signs)
    os.chmod(signs, 0o777)
    peer.kith("apply", write(cluster, "slow.yaml", SLOW % signs), "--wait", timeout=90)

    def begin():
        call = subprocess.Popen([cluster.program("kith"), "-a", peer.socket, "call", "slow.seven", "--timeout", "90s"], text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        wait("the call's begin or end", lambda: os.path.exists(os.path.join(signs, "began")) or call.poll() is not None, 60)
        return call if call.poll() is None else call.stdout.close()  # the worker may not listen yet

    call = wait("a call that is worked on", begin, 60)
    try:
        with mock.patch.object(cluster, "token", peer.kith("token", "create", "bo", "--role", "shop").strip()):
            # This shows that the server has read its accounts. It can lose a request that arrives while it does.
            wait("a call by the new token", lambda: "no instance serves it" in ada(cluster, "call", "tools-x.add", seconds=5)[1], 45)
        write(cluster, "signs/go", "")
        expect("the answer", call.communicate(timeout=90)[0], "7\n")
    finally:
        call.kill()
        call.wait()


def a_trace_is_passed_on(cluster):
    """From HTTP and from $TRACEPARENT: in commands, calls and messages."""
    peer = cluster.peers[0]
    with mock.patch.dict(os.environ, TRACEPARENT=PARENT):
        peer.kith("apply", write(cluster, "traced.yaml", TRACED))
        peer.kith("send", "bank.traced", "x")
        wait("a call", lambda: peer.kith("call", "traced.parent", check=False).stdout == '"%s"\n' % PARENT, 60)
    expect("the next call, without one", peer.kith("call", "traced.parent"), '""\n')
    letters = [json.loads(line) for line in peer.kith("-o", "json", "receive", "bank").splitlines()]
    expect("the message", [m["headers"].get("traceparent") for m in letters if m["subject"] == "bank.traced"], [PARENT])
    expect("the commands", sorted(c["kind"] for c in peer.ask("commands") if c.get("trace") == TRACE), ["apply"])
    heard = os.path.join(cluster.folder, "heard")
    with open(heard, "w", encoding="utf-8") as out:
        listener = subprocess.Popen([cluster.program("kith"), "-a", peer.socket, "-o", "json", "subscribe", "news"], stdout=out)
    try:
        wait("a topic's message", lambda: post(peer, "/topics/news") < 300 and '"trace":"%s"' % TRACE in read(heard).replace(" ", ""), 60)
    finally:
        listener.terminate()
        listener.wait(30)


def the_servers_hold_any_client_to_them(cluster):
    with ada_connects(cluster) as client:
        for subject, may in (("orders.old", True), ("later.orders.old", True), ("orders.cards.new", False), ("bank.in", False),
                             ("later.orders.cards.new", False), ("$JS.API.STREAM.MSG.GET.bank", False),
                             ("$JS.API.CONSUMER.CREATE.bank.shop-orders.bank.in", False), ("$JS.API.STREAM.DELETE.shop-orders", False)):
            expect("to publish to " + subject, allowed(client, lambda s: client.publish(s, b""), subject), may)
        for subject, may in (("orders.>", True), ("orders.cards.new", False), (">", False), ("_INBOX.>", False)):
            expect("to subscribe to " + subject, allowed(client, client.subscribe, subject), may)
        cluster.peers[0].kith("send", "orders.cards.new", "kept from her")
        cluster.peers[0].kith("send", "orders.new", "for her")
        first = client.next().payload  # her own empty message to later.orders.old may be released after she has subscribed
        expect("what a wildcard brings", first or client.next().payload, b"for her")


def is_closed(client):
    try:
        client.flush()
    except (Refused, OSError) as e:
        return "Permissions" not in str(e)
    return False


def rights_end_for_connections_that_stand(cluster):
    """A change of the role and a revocation reach connections that stand."""
    follower = start(cluster, "receive", "shop-orders", "--follow", "--timeout", "90s")
    try:
        expect("it follows", follower.stdout.readline(), "tea\n")
        with ada_connects(cluster) as client:
            put_role(cluster, RULES[1:])
            wait("she may publish no longer", lambda: not allowed(client, lambda s: client.publish(s, b""), "orders.old"), 60)
            cluster.peers[0].kith("token", "revoke", "ada")
            wait("she is thrown out", lambda: is_closed(client), 60)
        said = follower.communicate(timeout=90)[0]
        expect(said, (follower.returncode, "the token was revoked" in said), (1, True))
    finally:
        follower.kill()
        follower.wait()


def main():
    server = fetched(["nats-server"], "usr/sbin/nats-server")
    with Cluster(1) as cluster:
        peer = cluster.start().peers[0]
        cluster.wait_alive(60)
        peer.kith("apply", write(cluster, "services.yaml", SERVICES % for_services(server, cluster.folder)), "--wait", timeout=90)
        put_role(cluster, RULES)
        cluster.token = peer.kith("token", "create", "ada", "--role", "shop").strip()
        os.mkdir(os.path.join(cluster.folder, "ada"))
        return story(*on(cluster, the_verbs_of_kith_have_its_rights, an_admins_token_does_all, a_trace_is_passed_on,
                         a_call_outlasts_a_change_of_rights, the_servers_hold_any_client_to_them, rights_end_for_connections_that_stand))


if __name__ == "__main__":
    finish(main)
