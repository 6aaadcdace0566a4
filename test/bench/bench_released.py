"""scripts/bench released: this build beside the release before, in what scripts/bench http, dns, keys and register ask.

Two daemons of one build differ by a tenth, by where their memory happens to lie, so every round starts new ones. Within a round the
sides take short turns in the order A B B A, so that a machine that slows down meanwhile meets both alike. What is judged is the
median of the rounds' ratios: the machine's speed changes more from round to round than the builds differ.
"""
import contextlib
import itertools
import os
import statistics
from collections.abc import Callable, Iterator

import bench_dns
import bench_register
from bench_http import CONNECTIONS, PATHS, Side, beside, let_run_on, wrk
from bench_keys import KITH_LUA, MEMBERS
from bench_rows import Rows
from cluster import ROOT, Cluster, Peer, wait
from web import put, url

RELEASED = os.path.join(ROOT, "build/released/build")
MUST = 1.05
TURN_S = 1


@contextlib.contextmanager
def both(peers: int, secure: bool = False) -> Iterator[tuple[Peer, Peer]]:
    """A peer of a new cluster of this build, and one of a cluster of the release."""
    with Cluster(peers, net="127.0.1", secure=secure) as ours, Cluster(peers, RELEASED, net="127.0.2", secure=secure) as theirs:
        for cluster in (ours, theirs):
            cluster.start(*([] if secure else ["--insecure"]))
            cluster.wait_alive(60)
        yield ours.peers[0], theirs.peers[0]


@contextlib.contextmanager
def apart(pair: tuple[Peer, Peer]) -> Iterator[None]:
    """The daemons have one processor and their clients another: where the kernel puts them decides more than the code does."""
    processors = os.sched_getaffinity(0)
    for peer in pair:
        let_run_on(peer.pid, {min(processors)})
    os.sched_setaffinity(0, {max(processors)})
    try:
        yield
    finally:
        os.sched_setaffinity(0, processors)


def compare(rows: Rows, case: str, pair: tuple[Peer, Peer], per_s: Callable[[Peer], float], must: float | None = MUST) -> None:
    ours, theirs = pair
    rates: dict[Peer, list[float]] = {ours: [], theirs: []}
    for peer in (ours, theirs, theirs, ours):
        rates[peer].append(per_s(peer))
    mine, other = (1e6 / statistics.mean(rates[peer]) for peer in pair)
    beside(rows, case, "time for each request", "us", mine, other, versus="released")
    rows.add(case, "ratio within a round", "x", mine / other, must)


def reads(rows: Rows) -> None:
    with both(1) as pair:
        for peer in pair:
            bench_dns.register(peer)
        queries = bench_dns.queries_file(pair[0].cluster.folder)
        with apart(pair):
            for api, path in PATHS.items():
                compare(rows, "http, " + api, pair, lambda p: wrk(Side(p.name, url(p, path), p.pid), CONNECTIONS, TURN_S).per_s)
            compare(rows, "dns", pair, lambda p: bench_dns.rate(p.addr, queries, TURN_S))


def registrations(rows: Rows) -> None:
    with both(1) as pair:
        compare(rows, "registrations, 100 clients", pair, lambda p: bench_register.run("kith", p.socket, 100, TURN_S)["per_s"])


def keys(rows: Rows) -> None:
    turns = itertools.count()

    def decided(peer: Peer) -> float:
        return float(wrk(Side(peer.name, url(peer, ""), peer.pid, KITH_LUA % ("k%03d" % next(turns))), CONNECTIONS, TURN_S).per_s)

    with both(MEMBERS) as pair:
        for peer in pair:
            wait("a decision", lambda: put(peer, "/v1/kv/first?cas=0", "x") == (200, "true"), 30)
        compare(rows, "keys, %d at a time" % CONNECTIONS, pair, decided)


def released(rows: Rows, rounds: int) -> None:
    for _ in range(rounds):
        reads(rows)
        registrations(rows)
        keys(rows)
