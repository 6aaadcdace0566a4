#!/usr/bin/python3
"""Rules that call and act, while instances are slow, silent or restarted, and while the server of the bus is lost.

Names of steps as arguments run these alone.
"""
import json
import os
import pathlib
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402
from drivers.nats import Nats, with_program  # noqa: E402

NET = loopback_net()

SERVICES = """
service: slow
run: {function: [sh, -c, 'sleep 17; cat']}
functions: {f.slow: {}}
---
service: leaving
stop: {grace: 20s}
run: {function: [sh, -c, 'sleep 8; cat']}
functions: {f.leaving: {}}
---
service: pair
count: 2
run: {function: [cat]}
functions: {f.again: {idempotent: true}, f.once: {}}
---
service: bad
run: {function: [sh, -c, 'echo no tea >&2; exit 1']}
functions: {f.bad: {}}
---
service: till
count: 0
run: {exec: [sleep, "1000"]}
"""
RULES = "".join("rule: %s\nfrom: in.%s\ncall: f.%s\nto: out.%s\n---\n" % ((name,) * 4)
                for name in ("slow", "leaving", "again", "once", "bad")) + """
rule: size
from: in.size
do: [scale, till, "{n}"]
---
rule: astray
from: in.astray
call: out.astray
"""


def written(cluster, name, text):
    path = pathlib.Path(cluster.folder, name)
    path.write_text(text, "utf-8")
    return str(path)


def send(cluster, rule, numbers):
    subprocess.run([cluster.program("kith"), "-a", cluster.peers[0].socket, "send", "in." + rule, "--lines"], text=True, check=True,
                   timeout=60, input="".join('{"n": %d}\n' % n for n in numbers), env={**os.environ, "KITH_DIR": cluster.operator})


def kept(cluster, stream, word):
    """The messages of a stream whose subjects end with this word."""
    found = map(json.loads, cluster.peers[0].kith("receive", stream, "-o", "json", timeout=60).splitlines())
    return [m for m in found if m["subject"].endswith("." + word)]


def numbers_in(cluster, stream, word):
    return [json.loads(m["payload"])["n"] for m in kept(cluster, stream, word)]


def figures(cluster, rule):
    row = next(r for r in cluster.peers[0].ask("rule", "list") if r["rule"] == rule)
    return tuple(row.get(name) for name in ("taken", "results", "waiting", "dead"))


def pids(cluster, service):
    return [i["pid"] for i in cluster.peers[0].ask("instances", service) if i["state"] == "running"]


def it_begins(cluster):
    """The functions come after the rules, which have to learn of them."""
    peer = cluster.peers[0].start("--messages")
    wait("the service", lambda: any(s["name"] == "kith-nats" for s in peer.ask("services")), 60)
    peer.kith("apply", written(cluster, "bus.yaml", with_program(peer.kith("service", "kith-nats", "--file"), cluster.folder)),
              "--wait", "--timeout", "60s", timeout=90)
    peer.kith("audit", "on")
    peer.kith("stream", "new", "IN", "in.>", timeout=60)
    peer.kith("stream", "new", "OUT", "out.>", timeout=60)
    peer.kith("rule", "apply", written(cluster, "rules.yaml", RULES), timeout=60)
    wait("the rules run", lambda: "astray: runs" in peer.kith("logs", "kith-rules"), 60)
    peer.kith("validate", written(cluster, "own.yaml", peer.kith("service", "kith-rules", "--file")))
    peer.kith("apply", written(cluster, "services.yaml", SERVICES), "--wait", timeout=90)
    wait("a function", lambda: peer.kith("call", "f.once", "1"), 60)


def calls_wait_their_turn(cluster):
    """An instance runs 32 of 40 calls of 17 s: the others end after more than 30 s, and count. The list shows those that wait."""
    send(cluster, "slow", range(40))
    wait("the list shows them", lambda: figures(cluster, "slow")[:3] in ((40, 0, 40), (40, 32, 8)), 60, 0.5)
    wait("all are over", lambda: figures(cluster, "slow")[2] == 0, 120, 1)
    expect("figures", figures(cluster, "slow"), (40, 40, 0, 0))
    expect("results", numbers_in(cluster, "OUT", "slow"), list(range(40)))


def an_instance_that_stops_hands_calls_back(cluster):
    """Those that have not begun there go to the next one."""
    send(cluster, "leaving", range(64))
    wait("all are out", lambda: figures(cluster, "leaving")[0] == 64, 60, 0.5)
    cluster.peers[0].kith("scale", "leaving", "2")
    os.kill(pids(cluster, "leaving")[0], signal.SIGTERM)
    wait("all are over", lambda: figures(cluster, "leaving")[2] == 0, 120, 1)
    expect("results", numbers_in(cluster, "OUT", "leaving"), list(range(64)))


def an_instance_is_silent(cluster):
    """Servers hand it calls, as to a host that has died. What is idempotent goes to the other one; nothing else is sent twice."""
    silent = pids(cluster, "pair")[0]
    os.kill(silent, signal.SIGSTOP)
    try:
        send(cluster, "again", range(40))
        send(cluster, "once", range(40))
        wait("some calls have not been taken up", lambda: figures(cluster, "again")[2] and figures(cluster, "once")[2], 60, 0.2)
    finally:
        os.kill(silent, signal.SIGKILL)
    wait("all are over", lambda: [figures(cluster, rule)[0::2] for rule in ("again", "once")] == [(40, 0)] * 2, 90, 0.5)
    expect("idempotent", numbers_in(cluster, "OUT", "again"), list(range(40)))
    dead = numbers_in(cluster, "DEAD", "once")
    expect("each is a result or a dead letter", sorted(numbers_in(cluster, "OUT", "once") + dead), list(range(40)))
    expect("why", {m["headers"]["Dead-Reason"] for m in kept(cluster, "DEAD", "once")}, {"no instance has accepted it"})
    expect("figures", figures(cluster, "once"), (40, 40 - len(dead), 0, len(dead)))


def failures_are_shown(cluster):
    """Dead letters are no results, also after a restart, and the log tells of them."""
    peer = cluster.peers[0]
    send(cluster, "bad", range(3))
    wait("the list", lambda: figures(cluster, "bad") == (3, 0, 0, 3), 60, 0.5)
    expect_in("the log", "bad: a message for f.bad is a dead letter: it is refused: no tea", peer.kith("logs", "kith-rules"))
    send(cluster, "astray", [0])
    wait("a stream's receipt is no answer", lambda: figures(cluster, "astray") == (1, 0, 0, 1), 60, 0.5)
    before = pids(cluster, "kith-rules")
    peer.kith("restart", "kith-rules")
    wait("another process", lambda: pids(cluster, "kith-rules") not in ([], before), 60)
    send(cluster, "bad", [3])
    wait("the list again", lambda: figures(cluster, "bad") == (4, 0, 0, 4), 60, 0.5)


def actions_outlast_their_server(cluster):
    """kith-do, which is nobody by then, connects again. Its commands name their rule."""
    def scales_to(n):
        send(cluster, "size", [n])
        wait("the count", lambda: [s["count"] for s in peer.ask("services") if s["name"] == "till"] == [n], 90, 0.2)

    peer = cluster.peers[0]
    scales_to(1)
    expect("the command", [c["args"].get("why") for c in peer.ask("commands") if c["kind"] == "scale" and c["args"]["service"] == "till"],
           ["the rule size"])
    lines = peer.ask("audit", "--object", "service:till")
    expect("its line", [e["detail"] for e in lines if e["verb"] == "scale"], ["to 1, the rule size"])
    doer, server = pids(cluster, "kith-do"), pids(cluster, "kith-nats")
    os.kill(server[0], signal.SIGKILL)
    wait("another server", lambda: pids(cluster, "kith-nats") not in ([], server) and peer.kith("stream", "IN"), 60, 0.2)
    scales_to(2)
    expect("the same process", pids(cluster, "kith-do"), doer)


def failed_actions_are_shown(cluster):
    """They die in the queue of kith-do, which gets less patience here than its five times 30 s."""
    peer = cluster.peers[0]
    server = peer.kith("messages", cluster.folder, "--force").split("--server ")[1].split()[0]
    seed, authority = (pathlib.Path(cluster.folder, name).read_text("ascii").strip() for name in ("messages.nk", "messages-ca.pem"))
    with Nats(server, seed, authority) as nats:
        config = nats.stream("CONSUMER.INFO.KITH-DO.workers")["config"]
        nats.stream("CONSUMER.DURABLE.CREATE.KITH-DO.workers", stream_name="KITH-DO", config={**config, "ack_wait": 10**9})
    send(cluster, "size", [-1])
    wait("the list", lambda: figures(cluster, "size")[3] == 1, 90, 0.5)


def refusals_name_their_stream(cluster):
    """In the audit log."""
    peer = cluster.peers[0]
    token = peer.kith("token", "create", "vic", "--role", "viewer").strip()
    for words in ("stream rm IN", "queue new IN"):
        done = subprocess.run([cluster.program("kith"), "-a", peer.addr, *words.split()], capture_output=True, text=True, check=False,
                              env={**os.environ, "KITH_DIR": os.path.join(cluster.folder, "no-keys"), "KITH_TOKEN": token}, timeout=60)
        expect(done.stderr, (done.returncode, "lacks run on *" in done.stderr), (1, True))
    wait("their lines", lambda: [(e["verb"], e["object"], e["result"]) for e in peer.ask("audit", "--who", "vic")] ==
         [("stream_rm", "stream:IN", "refused"), ("queue_new", "stream:IN", "refused")], 20)


def main():
    named = {step.__name__: step for step in (calls_wait_their_turn, an_instance_that_stops_hands_calls_back, an_instance_is_silent,
                                              failures_are_shown, actions_outlast_their_server, failed_actions_are_shown,
                                              refusals_name_their_stream)}
    if not set(sys.argv[1:]) <= set(named):
        sys.exit("the steps are: " + " ".join(named))
    with Cluster(1, net=NET) as cluster:
        return story(*on(cluster, it_begins, *(named[name] for name in sys.argv[1:] or named)))


if __name__ == "__main__":
    finish(main)
