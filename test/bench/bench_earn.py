"""scripts/bench earn: kith-earn on three daemons, with mock nodes on loopback."""
import os
import signal
import socket
import time

from bench_rows import Rows, quantile
from cluster import Cluster, Peer, wait
from earning import (PATIENCE_S, account_of, apply, begin_move, decider, http, key, polled, pool, put_secret, services, use_own_secrets,
                     wait_counts, write_accounts)
from mock_nodes import MockNode

DEADLINE_S = 2
REQUESTS = 3000
POOLS = {"storj": "a", "streamr": "b", "golem": "c", "grass": "d"}
WEB = """
import socket, sys
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind((sys.argv[1], int(sys.argv[2])))
while True:
    asker = s.recvfrom(16)[1]
    s.sendto(b"%d" % sum(range(20000)), asker)
"""


def polls(rows: Rows, h1: Peer, number: int) -> None:
    with MockNode("storj") as well, MockNode("streamr") as also, \
            MockNode("golem", fault="silent") as dead, MockNode("grass", fault="slow") as slow:
        nodes = {f"{node.protocol}{number}": node for node in (well, also, dead, slow)}
        for name in nodes:
            put_secret(h1, name, "key")
        write_accounts(h1, {name: account_of(node, host=h1.name, deadline=f"{DEADLINE_S}s") for name, node in nodes.items()})
        found = polled(h1, *nodes)
        first = min(node.asked[0][0] for node in nodes.values())
        ends = [node.asked[0][0] - first + found[name]["took_ms"] / 1000 for name, node in nodes.items()]
    rows.add("poll", f"all four, with a deadline of {DEADLINE_S} s", "s", max(ends), must=DEADLINE_S + 0.05)
    rows.add("poll", "the two healthy nodes", "s", max(ends[:2]))
    for name in nodes:
        h1.kith("earn", "rm", name)


def moves(rows: Rows, cluster: Cluster, rounds: int) -> None:
    """Four steps, of which the third or the fourth asks for a slot that never gets healthy."""
    h1, before = cluster.peers[0], dict.fromkeys(POOLS.values(), 2)
    apply(h1, "---\n".join(pool(name, 2, fails_from=3) for name in before))
    for protocol, name in POOLS.items():
        h1.kith("earn", "set", protocol, f"service={name}")
    for number in range(2 * rounds):
        killed, failing = number % 2, "cd"[number // 2 % 2]
        h1.kith("earn", "set", "capacity=10", "patience=1m" if killed else "patience=3s")
        wait_counts(h1, {**before, "kith-earn": 3})
        moving = begin_move(h1, "storj=1", "streamr=1", *(("golem=4", "grass=3") if failing == "c" else ("golem=3", "grass=4")))
        wait("the step that fails", lambda: services(h1)[failing]["count"] == 4, PATIENCE_S)
        failed = time.monotonic() + (0 if killed else 3)
        if killed:
            os.kill(decider(cluster)[1], signal.SIGKILL)
        moving.communicate(timeout=PATIENCE_S)
        wait_counts(h1, before)
        what = "killed in a step" if killed else "a step fails"
        rows.add("rollback", f"{what}: until it is rolled back", "s", time.monotonic() - failed, must=10)
    for name in before:
        http(h1, "DELETE", f"/api/v1/services/{name}")


def room(rows: Rows, h1: Peer, rounds: int) -> None:
    with open("/proc/meminfo", encoding="ascii") as file:
        large = "resources: {memory: %dKiB}" % (int(file.readline().split()[1]) * 0.4)
    apply(h1, pool("full", 6, more=large))
    h1.kith("earn", "set", "storj", "service=full")
    for number in range(rounds):
        wait_counts(h1, {"full": 6})
        wait("no loan is open", lambda: key(h1, "desk")["loan"]["state"] not in (1, 2), PATIENCE_S)
        time.sleep(1.5)  # the decider learns of pools once a second
        began = time.monotonic()
        apply(h1, pool(f"shop{number}", 1, more=large))
        wait("one has ended", lambda: len([i for i in http(h1, "GET", "/api/v1/instances?service=full")
                                           if i["state"] in ("running", "stopping")]) < 6, PATIENCE_S)
        rows.add("full hosts", "from an apply until a pool's instance has exited", "s", time.monotonic() - began, must=1)
        wait("it runs", lambda: services(h1)[f"shop{number}"]["running"], PATIENCE_S)
        rows.add("full hosts", "from an apply until the service runs", "s", time.monotonic() - began)
        wait("the pool is scaled up again", lambda: services(h1)["full"]["count"] == 6, PATIENCE_S)
        http(h1, "DELETE", f"/api/v1/services/shop{number}")
    http(h1, "DELETE", "/api/v1/services/full")


def p99_ms(address: tuple[str, int]) -> float:
    times = []
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        s.settimeout(PATIENCE_S)
        for _ in range(REQUESTS):
            began = time.perf_counter()
            s.sendto(b"?", address)
            s.recv(64)
            times.append(time.perf_counter() - began)
            time.sleep(0.001)
    return 1000 * float(quantile(times, 0.99))


def latency(rows: Rows, h1: Peer, rounds: int) -> None:
    n = 2 * len(os.sched_getaffinity(0))
    with open(os.path.join(h1.cluster.folder, "web.py"), "w", encoding="ascii") as file:
        file.write(WEB)
    apply(h1, f"service: web\nrun: {{exec: [/usr/bin/python3, {file.name}, '${{addr}}', '${{port.udp}}']}}\nports: {{udp: auto}}\n---\n"
          "service: busy\ncount: 0\nstop: {after: off}\n"
          "run: {exec: [/usr/bin/python3, -c, 'import signal; signal.alarm(600); any(iter(int, 1))']}\n"
          "resources: {limits: {cpu: 1}}\n")
    h1.kith("earn", "set", "storj", "service=busy")
    wait_counts(h1, {"web": 1})
    web = http(h1, "GET", "/api/v1/instances?service=web")[0]
    row = rows.row("latency", "p99 of a service while pools use every core", "ms", versus="alone")
    for number in range(2 * rounds):
        count = n * (number % 2)
        h1.kith("scale", "busy", str(count))
        wait_counts(h1, {"busy": count})
        pids = [i["pid"] for i in http(h1, "GET", "/api/v1/instances?service=busy&state=running")]
        wait("they are idle ones", lambda: all(os.sched_getscheduler(pid) == os.SCHED_IDLE for pid in pids), PATIENCE_S)
        time.sleep(1)
        (row.kith_values if count else row.peer_values).append(p99_ms((web["addr"], web["ports"]["udp"])))
    print("p99 alone:", *(f"{ms:.3f}" for ms in row.peer_values), "beside:", *(f"{ms:.3f}" for ms in row.kith_values))
    rows.add("latency", "that, relative to the worst run without pools", "", row.p50() / max(row.peer_values), must=1)


def earn(rows: Rows, rounds: int) -> None:
    with Cluster(3, net="127.0.219") as cluster, MockNode("storj") as node:
        h1 = cluster.peers[0]
        use_own_secrets(cluster)
        cluster.start().wait_alive(PATIENCE_S)
        h1.kith("earn", "add", "first", "storj", "url=" + node.url)
        for number in range(rounds):
            polls(rows, h1, number)
        moves(rows, cluster, rounds)
        room(rows, h1, rounds)
        latency(rows, h1, rounds)
