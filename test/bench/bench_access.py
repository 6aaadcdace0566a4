"""scripts/bench access: what a check of rights costs, how soon a revocation holds everywhere, what wrong tokens cost, and the
audit log (bench_audit.py).

Reads without a token and registrations are measured beside the release before, as scripts/bench released does."""
import http.client
import os
import time

import bench_audit
import bench_register
import bench_released
import procfs
from bench_foresight import run
from bench_rows import Rows
from cluster import ROOT, Cluster, Failed, Peer, wait
from web import PORT

CHECK_US = 5
REVOKED_MS = 1000
SIGNED = 1 / 0.9  # the time of a registration, where a tenth fewer are done in a second
PEERS = 5
WRONG = 100000


def status(connection: http.client.HTTPConnection, token: str) -> int:
    connection.request("GET", "/v1/catalog/nodes", headers={"X-Consul-Token": token})
    answer = connection.getresponse()
    answer.read()
    return answer.status


def revocation(rows: Rows, cluster: Cluster) -> None:
    """From before `kith token revoke` starts."""
    first = cluster.peers[0]
    token = first.kith("token", "create", "measured", "--role", "viewer", "--ack", "all").strip()
    others = [http.client.HTTPConnection(peer.addr, PORT, timeout=30) for peer in cluster.peers[1:]]
    wait("all take it", lambda: all(status(other, token) == 200 for other in others), 30)
    begin = time.monotonic()
    first.kith("token", "revoke", "measured")
    wait("all refuse it", lambda: all(status(other, token) == 403 for other in others), 30, poll_s=0.001)
    rows.add(f"{PEERS} hosts", "a revocation, until all refuse the token", "ms", 1000 * (time.monotonic() - begin), REVOKED_MS)
    for other in others:
        other.close()


def lines(peer: Peer) -> int:
    with open(peer.log, "rb") as log:
        return len(log.readlines())


def wrong_tokens(rows: Rows, peer: Peer) -> None:
    connection = http.client.HTTPConnection(peer.addr, PORT, timeout=30)
    good = peer.kith("token", "create", "pattern", "--role", "viewer").strip()
    peer.kith("audit", "on")
    logged, mib, spent, begin = lines(peer), procfs.memory_mib(peer.pid, "Rss"), procfs.cpu_seconds(peer.pid), time.monotonic()
    for number in range(WRONG):
        if status(connection, "%s%08d" % (good[:-8], number)) != 403:
            raise Failed("a wrong token was taken")
    case, minutes = f"{WRONG:,} invalid tokens", 1 + int(time.monotonic() - begin) // 60
    rows.add(case, "log lines a minute", "", (lines(peer) - logged) / minutes, 1)
    rows.add(case, "audit log lines a minute", "", peer.kith("audit", "export").count('"refused"') / minutes, 1)
    rows.add(case, "memory growth", "MiB", procfs.memory_mib(peer.pid, "Rss") - mib, 1)
    rows.add(case, "CPU time for each", "us", 1e6 * (procfs.cpu_seconds(peer.pid) - spent) / WRONG)
    connection.close()


def signed_registrations(rows: Rows) -> None:
    """With keys, so that this build signs and checks them, which the release before does not. The peers share this machine."""
    for peers, clients, must in ((1, 100, SIGNED), (3, 100, SIGNED), (1, 1, None)):
        with bench_released.both(peers, secure=True) as pair:
            bench_released.compare(rows, f"register with keys, {peers} peers, {clients} clients", pair,
                                   lambda p: bench_register.run("kith", p.socket, clients, bench_released.TURN_S)["per_s"], must)


def access(rows: Rows, rounds: int) -> None:
    for _ in range(rounds):
        got = run(program=os.path.join(ROOT, "build/test/bench/bench-access"))
        rows.add("1,000 roles, 10,000 tokens", "a permission check", "us", got["check_us"], CHECK_US)
    with Cluster(PEERS, net="127.0.206") as cluster:
        cluster.start().wait_alive(60)
        for _ in range(4 * rounds):
            revocation(rows, cluster)
        wrong_tokens(rows, cluster.peers[0])
    bench_audit.audit(rows, rounds)
    for _ in range(rounds):
        bench_released.reads(rows)
        bench_released.registrations(rows)
        signed_registrations(rows)
