"""The message bus that Kith runs beside a nats-server started by hand: acknowledged messages a second, on the same disk. And the cache."""
from __future__ import annotations

import os
import subprocess
import time

from bench_rows import Rows
from bench_calls import calls
from cluster import ROOT, Cluster, Failed, Peer, wait
from fetch import fetched
from foreign import Foreign
from nats import Nats, Refused

MESSAGES, IN_FLIGHT, LETTERS = 20000, 64, 5000
PAYLOAD = b"x" * 200
SHARE = 0.95
DEAD_US = 500  # 2,000 a second
CONF = """
port: 4333
host: %s
jetstream {store_dir: "%s", max_memory_store: 64MB, max_file_store: 10GB}
"""


def publish_all(client: Nats, subject: str, messages: int) -> None:
    """All are acknowledged, with so many on their way."""
    reply = client.inbox + ".r"
    sent = told = 0
    while told < messages:
        more = min(told + IN_FLIGHT, messages) - sent  # all that may go now, at once, as clients do it
        client.publish(subject, PAYLOAD, reply, times=more)
        sent += more
        answers = [answer for answer in [client.next(), *client.got] if answer.subject == reply]
        client.got.clear()
        told += len(answers)
        if not all(b'"seq"' in answer.payload for answer in answers):
            raise Failed("a message was refused")


def each_us(client: Nats) -> float:
    client.stream("STREAM.CREATE.BENCH", name="BENCH", subjects=["bench"], storage="file", num_replicas=1)
    began = time.monotonic()
    publish_all(client, "bench", MESSAGES)
    took = time.monotonic() - began
    client.stream("STREAM.DELETE.BENCH")
    return took * 1e6 / MESSAGES


def dead_us(peer: Peer, client: Nats) -> float:
    """Of messages that all die at once: from the moment that their servers say so until they are with the dead letters."""
    peer.kith("queue", "new", "rotten", "--deadline", "4s", "--tries", "1")  # none dies before all are taken
    before = client.stream("STREAM.INFO.DEAD")["state"]["messages"]
    told = client.stream("STREAM.INFO.KITH-ADVISORIES")["state"]["last_seq"]
    publish_all(client, "rotten", LETTERS)
    ask = "$JS.API.CONSUMER.MSG.NEXT.rotten.workers"
    client.publish(ask, b'{"batch": %d}' % LETTERS, client.inbox + ".taken")
    for _ in range(LETTERS):
        client.next()
    client.publish(ask, b'{"batch": 1}', client.inbox + ".more")  # servers look only for who asks
    wait("the first", lambda: client.stream("STREAM.INFO.KITH-ADVISORIES")["state"]["last_seq"] > told, 20)
    began = time.monotonic()
    wait("all of them", lambda: client.stream("STREAM.INFO.DEAD")["state"]["messages"] == before + LETTERS, 60)
    took = time.monotonic() - began
    wait("the queue has them no more", lambda: not client.stream("STREAM.INFO.rotten")["state"]["messages"], 20)
    peer.kith("queue", "rm", "rotten")
    return took * 1e6 / LETTERS


def read(cluster: Cluster, name: str) -> str:
    with open(os.path.join(cluster.folder, name), encoding="utf-8") as f:
        return f.read().strip()


def by_kith(cluster: Cluster, program: str) -> Nats:
    peer = cluster.peers[0]
    wait("the service", lambda: any(s["name"] == "kith-nats" for s in peer.ask("services")), 60)
    path = os.path.join(cluster.folder, "bus.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(peer.kith("service", "kith-nats", "--file").replace("[nats-server,", "[%s," % program))
    peer.kith("apply", path, "--wait", "--timeout", "60s", timeout=90)
    server = peer.kith("messages", cluster.folder).split("--server ")[1].split()[0]
    return Nats(server, read(cluster, "messages.nk"), read(cluster, "messages-ca.pem"))


def connected(server: str) -> Nats | None:
    try:
        return Nats(server)
    except (OSError, Refused):
        return None


def start_redis(cluster: Cluster) -> None:
    """By the ready file, with Debian's program, which is unpacked here."""
    program = fetched(["redis-server", "redis-tools"], "usr/bin/redis-server")
    with open(os.path.join(ROOT, "deploy/examples/cache.yaml"), encoding="utf-8") as f:
        text = f.read().replace("[redis-server,", "[%s," % program)
    path = os.path.join(cluster.folder, "cache.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    cluster.peers[0].kith("apply", path, "--wait", "--timeout", "60s", timeout=90)


def cached(*words: str) -> list[float]:
    """What test/bench/bench_cache.c measures."""
    program = os.path.join(os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build"), "test/bench/bench-cache")
    done = subprocess.run([program, *words], capture_output=True, text=True, check=False, timeout=300)
    if done.returncode:
        raise Failed("bench-cache: " + done.stderr.strip())
    return [float(line) for line in done.stdout.split()]


def cache(rows: Rows, rounds: int, cluster: Cluster) -> None:
    start_redis(cluster)
    for _ in range(rounds):
        here, there, seen = cached("get", os.path.join(cluster.peers[0].data, "lookup"), "cache")
        rows.add("cache, 200 B", "an answer from the first tier", "us", here, must=1)
        rows.add("cache, 200 B", "an answer from redis", "us", there)
        rows.add("cache, 200 B", "until another's change is seen", "us", seen)
    rows.add("cache, Zipf (1.0), 1,000,000 keys", "misses with room for a tenth", "%", cached("zipf", "1000000", "10000000")[0], must=20)


def messages(rows: Rows, rounds: int) -> None:
    """By turns, so that both meet the same neighbours."""
    program = fetched(["nats-server"], "usr/sbin/nats-server")
    with Cluster(1) as cluster:
        cluster.start("--messages")
        cluster.wait_alive(60)
        cache(rows, rounds, cluster)
        with by_kith(cluster, program) as ours:
            store = os.path.join(cluster.folder, "bare")
            os.makedirs(store)
            subprocess.run(["chattr", "+SD", store], check=False, capture_output=True)  # as Kith does for its own
            conf = os.path.join(cluster.folder, "bare.conf")
            with open(conf, "w", encoding="utf-8") as f:
                f.write(CONF % (cluster.peers[0].addr, store))
            server = cluster.peers[0].addr + ":4333"
            row = rows.row("200 B, 64 in flight, synced", "an acknowledged message", "us", must=round(1 / SHARE, 2), versus="nats-server")
            with Foreign(cluster, "bare", [program, "-c", conf], unprivileged=False):
                with wait("the other", lambda: connected(server), 20) as other:
                    for _ in range(rounds):
                        row.peer_values.append(each_us(other))
                        row.kith_values.append(each_us(ours))
            for _ in range(rounds):
                rows.add("200 B, synced", "a dead letter moved", "us", dead_us(cluster.peers[0], ours), must=DEAD_US)
    calls(rows, rounds, program)
