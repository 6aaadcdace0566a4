"""The message bus that Kith runs beside a nats-server started by hand: acknowledged messages a second, on the same disk. And the cache."""
from __future__ import annotations

import argparse
import contextlib
import os
import random
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bench_rows import Rows
from bench_calls import calls, start
from bench_http_calls import http_calls
from bench_jobs import jobs
from cluster import ROOT, Cluster, Failed, Peer, wait
from drivers.nats import Nats, Refused, is_acknowledgement, server_program
from fetch import fetched, for_services
from foreign import Foreign

PARTS = ("rate", "topic", "dead", "calls", "http", "jobs", "stop", "cache")
MESSAGES, IN_FLIGHT, LETTERS = 640, 64, 5000
TURNS = 18  # of so many messages, in each round
PAYLOAD = b"x" * 200
SHARE = 0.95
DEAD_US = 500  # 2,000 a second
STOP_MS = 100
TOPIC_RATE, TOPIC_S, TICK_S = 10000, 3, 0.01  # a host's documented limit
REPEAT_S = 0.02  # after which a message without an answer is sent again, with its id
AFTER = 200  # acknowledgements by another server
TLS = 'tls {{cert_file: "{0}", key_file: "{0}"}}\n'
CONF = """
port: %d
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


def connect(cluster: Cluster, server: str, timeout: float = 30) -> Nats:
    return Nats(server, read(cluster, "messages.nk"), read(cluster, "messages-ca.pem"), timeout=timeout)


def connected(server: str, authority: str) -> Nats | None:
    try:
        return Nats(server, authority=authority)
    except (OSError, Refused):
        return None


def start_redis(cluster: Cluster) -> None:
    """By the ready file, with Debian's program, which is unpacked here."""
    program = for_services(fetched(["redis-server", "redis-tools"], "usr/bin/redis-server"), cluster.folder)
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
        rows.add("cache, 200 B", "a read from the local tier", "us", here, must=1)
        rows.add("cache, 200 B", "a read from Redis", "us", there)
        rows.add("cache, 200 B", "until another program's change is visible", "us", seen)
    rows.add("cache, Zipf (1.0), 1,000,000 keys", "miss rate with capacity for a tenth", "%",
             cached("zipf", "1000000", "10000000")[0], must=20)


@contextlib.contextmanager
def bare(cluster: Cluster, port: int, encrypted: bool) -> Iterator[Nats]:
    """A server that is started by hand, on the same disk; `encrypted`: with the certificate of Kith's."""
    peer, name = cluster.peers[0], "bare%d" % port
    store, conf = os.path.join(cluster.folder, name), os.path.join(cluster.folder, name + ".conf")
    os.makedirs(store)
    subprocess.run(["chattr", "+SD", store], check=False, capture_output=True)  # as Kith does for its own
    with open(conf, "w", encoding="utf-8") as f:
        f.write(CONF % (port, peer.addr, store) + (TLS.format(os.path.join(peer.data, "data/kith-nats/0/server.pem")) if encrypted else ""))
    with Foreign(cluster, name, [server_program(cluster.folder), "-c", conf], unprivileged=False):
        authority = read(cluster, "messages-ca.pem") if encrypted else ""
        with wait("the other", lambda: connected("%s:%d" % (peer.addr, port), authority), 20) as client:
            yield client


def rate(rows: Rows, rounds: int, cluster: Cluster, ours: Nats) -> None:
    """In short turns and in random order: the disk decides, and its pace changes within seconds."""
    case, must = "200 B, 64 in flight, synced", round(1 / SHARE, 3)
    same = rows.row(case, "an acknowledged message, both with TLS", "us", must=must, versus="nats-server")
    clear = rows.row(case, "the same, against a server without TLS", "us", versus="nats-server")
    with bare(cluster, 4333, encrypted=True) as encrypted, bare(cluster, 4334, encrypted=False) as plain:
        sides = [(ours, same.kith_values), (encrypted, same.peer_values), (plain, clear.peer_values)]
        for _ in range(TURNS * rounds):
            for client, values in random.sample(sides, len(sides)):
                values.append(each_us(client))
    clear.kith_values = same.kith_values


def offer(send: Callable[[int], object]) -> float:
    """Calls `send` with the number of messages that are due, at TOPIC_RATE. Returns the rate that it has reached."""
    began, sent, total = time.monotonic(), 0, TOPIC_RATE * TOPIC_S
    while sent < total:
        time.sleep(TICK_S)
        due = min(int((time.monotonic() - began) * TOPIC_RATE), total) - sent
        send(due)
        sent += due
    return total / (time.monotonic() - began)


def lost_on_topic(source: Peer, target: Peer) -> tuple[float, int]:
    """The rate offered to `kith publish` on one host, and how many messages `kith subscribe` on another did not print."""
    kith, total, topic = source.cluster.program("kith"), TOPIC_RATE * TOPIC_S, "bench.%d" % time.monotonic_ns()
    subscribe = [kith, "-a", target.socket, "subscribe", topic, "--count", str(total + 1), "--timeout", "%ds" % (TOPIC_S + 20)]
    printed = Path(source.cluster.folder, topic)
    with printed.open("wb") as out, subprocess.Popen(subscribe, stdout=out):
        wait("the subscription", lambda: source.ask("publish", topic, "probe")["peers"], 15)
        with subprocess.Popen([kith, "-a", source.socket, "publish", topic, "--lines"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                              bufsize=0) as publisher:
            assert publisher.stdin
            pipe = publisher.stdin
            offered = offer(lambda n: pipe.write((PAYLOAD + b"\n") * n))
    return offered, total - printed.read_bytes().count(PAYLOAD)


def lost_on_subject(cluster: Cluster, server: str) -> tuple[float, int]:
    """The same for two clients of the bus."""
    with connect(cluster, server) as publisher, connect(cluster, server, 5) as subscriber, ThreadPoolExecutor(1) as pool:
        subscriber.subscribe("plain")
        subscriber.flush()
        offered, missing = pool.submit(offer, lambda n: publisher.publish("plain", PAYLOAD, times=n)), TOPIC_RATE * TOPIC_S
        with contextlib.suppress(TimeoutError):
            while missing:
                subscriber.next()
                missing -= 1
        return offered.result(), missing


def add_losses(rows: Rows, case: str, offered: float, lost: int) -> None:
    rows.add(case, "200 B, 10,000 a second: time for each", "us", 1e6 / offered, must=1.01e6 / TOPIC_RATE)
    rows.add(case, "200 B, 10,000 a second: lost", "n", lost, must=0)


def topics(rows: Rows, rounds: int) -> None:
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        for _ in range(rounds):
            add_losses(rows, "a topic, between two hosts", *lost_on_topic(*cluster.peers))


def acknowledged(client: Nats, number: int) -> bool:
    """False: there was no answer in time, as while leaders change, or a refusal."""
    reply = "%s.%d" % (client.inbox, number)
    client.publish_once("load", PAYLOAD, reply, str(number))
    with contextlib.suppress(TimeoutError):
        while (answer := client.next()).subject != reply:
            pass
        if is_acknowledgement(answer.payload):
            return True
        time.sleep(REPEAT_S)
    return False


def stop_ms(cluster: Cluster, first: int) -> float:
    """The longest time without an acknowledgement while the stream's leader is restarted, for a client that is connected to it."""
    def leader() -> str:
        with connect(cluster, cluster.peers[0].addr + ":4222", 2) as client:
            group = client.stream("STREAM.INFO.LOAD")["cluster"]
        return str(group["leader"]) if [r["current"] for r in group.get("replicas", [])] == [True, True] else ""

    def settled() -> str:
        with contextlib.suppress(OSError, ValueError, KeyError):
            return leader()
        return ""

    peer = cluster.peers[0]
    wait("three servers", lambda: [i["state"] for i in peer.ask("instances", "kith-nats")] == ["running"] * 3, 60, 0.2)
    slot = wait("a leader", settled, 60, 0.2).rsplit("-", 1)[1]
    servers = sorted(peer.ask("instances", "kith-nats"), key=lambda i: str(i["slot"]) != slot)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(connect(cluster, i["addr"] + ":4222")) for i in servers[:2]]
        for client in clients:
            client.socket.settimeout(REPEAT_S)
        restart = threading.Timer(0.2, peer.kith, ("restart", "kith-nats/" + slot))
        restart.start()
        times, after = [time.monotonic()], 0
        while after < AFTER:
            if time.monotonic() > times[0] + 60:
                raise Failed("no acknowledgements after a planned stop")
            try:
                if acknowledged(clients[0], first + len(times)):
                    times.append(time.monotonic())
                    after += len(clients) == 1
            except (Refused, OSError):
                if len(clients) == 1:
                    raise
                del clients[0]
        restart.join()
    wait("a new one", lambda: servers[0]["pid"] not in [i.get("pid") for i in peer.ask("instances", "kith-nats")], 60, 0.2)
    return 1000 * max(b - a for a, b in zip(times, times[1:]))


def stops(rows: Rows, rounds: int) -> None:
    with Cluster(3) as cluster:
        cluster.start("--messages")
        cluster.wait_alive(60)
        start(cluster)
        wait("a leader", lambda: cluster.peers[0].kith("stream", "new", "LOAD", "load"), 60)
        for n in range(2 * rounds):
            rows.add("3 servers, the leader restarts", "time without an acknowledgement", "ms", stop_ms(cluster, n * 1000000), must=STOP_MS)


def of_one_server(rows: Rows, rounds: int, parts: list[str]) -> None:
    with Cluster(1) as cluster:
        cluster.start("--messages")
        cluster.wait_alive(60)
        if "cache" in parts:
            cache(rows, rounds, cluster)
        server = start(cluster)[0]
        for _ in range(rounds if "topic" in parts else 0):
            add_losses(rows, "a subject of the bus", *lost_on_subject(cluster, server))
        with connect(cluster, server) as ours:
            if "rate" in parts:
                rate(rows, rounds, cluster, ours)
            for _ in range(rounds if "dead" in parts else 0):
                rows.add("200 B, synced", "a dead letter moved", "us", dead_us(cluster.peers[0], ours), must=DEAD_US)


def messages(options: argparse.Namespace) -> Rows:
    rows, rounds = Rows(options.name), options.rounds or 5
    if {"cache", "rate", "topic", "dead"} & set(options.rows):
        of_one_server(rows, rounds, options.rows)
    if "topic" in options.rows:
        topics(rows, rounds)
    if "calls" in options.rows:
        calls(rows, rounds)
    if "http" in options.rows:
        http_calls(rows, rounds)
    if "jobs" in options.rows:
        jobs(rows, rounds)
    if "stop" in options.rows:
        stops(rows, rounds)
    return rows
