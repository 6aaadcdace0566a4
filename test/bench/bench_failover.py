"""scripts/bench failover: from SIGKILL of hosts, with all that they run, to what the survivors know and run.

The shop of scripts/up on three peers, whose hosts know each other's addresses; and a service with one instance on each of three,
five and ten peers: a host is killed, then the host of its coordinator, then both at once (from five peers on). Counted is until
a healthy endpoint is there that was not before.

Beside five of them HashiCorp's Nomad, where micromamba can bring it: once each, since it takes up to six minutes.
"""
import os
import subprocess
import sys
import tempfile
import time
from typing import Any

import up
from bench_rows import Rows
from cluster import ROOT, Cluster, Failed, Peer, Skipped, wait
from fetch import from_conda

SIZES = (3, 5, 10)
NOMAD, NOMAD_PEERS = "1.11.3", 5
BOTH_FROM = 4
MUST_S = 3.0  # the median; 5 for 99 of 100
WAIT_S = 60

SERVICE = """service: web
count: %d
run:
  exec:
    - /usr/bin/perl
    - -MIO::Socket::INET
    - -e
    - '$s = IO::Socket::INET->new(LocalAddr => "$ARGV[0]:$ARGV[1]", Listen => 9, ReuseAddr => 1) or die; 1 while $s->accept'
    - "${addr}"
    - "${port.main}"
ports: {main: auto}
check: {tcp: true, port: main, every: 500ms, timeout: 300ms}
"""


def shop(rows: Rows, rounds: int) -> None:
    """The main job."""
    for _ in range(rounds):
        with Cluster(3) as cluster:
            up.start(cluster)
            noticed, healthy = up.fail_over(cluster)
            rows.add("3 hosts, that of Redis is killed", "until all hosts know", "s", noticed, 3)
            rows.add("3 hosts, that of Redis is killed", "until all services are healthy", "s", healthy, 5)
            up.stop(cluster)


def coordinator_of(cluster: Any) -> Peer:
    """The peer that places the service."""
    peer = cluster.running()[0]
    names = {m["id"]: m["name"] for m in peer.ask("members")}
    found = peer.ask("service", "web")
    found = found[0] if isinstance(found, list) else found
    name = names.get(found["coordinator"], found["coordinator"])
    return next(p for p in cluster.peers if p.name == name)


def replaced(cluster: Any, victims: list[Peer]) -> float:
    """Kills them at once; seconds until the first healthy instance that was not there."""
    watcher = next(p for p in cluster.running() if p not in victims)

    def endpoints() -> set[tuple[str, int]]:
        return {(e["addr"], e["port"]) for e in watcher.ask("endpoints", "web")}

    before = endpoints()
    begin = time.monotonic()
    for victim in victims:
        victim.kill_host()
    wait("a replacement", lambda: endpoints() - before, WAIT_S)
    return time.monotonic() - begin


def apply(cluster: Any, path: str) -> None:
    """Anew: what runs stays where it is, so hosts that came back would have none."""
    first = cluster.peers[0]
    cluster.wait_alive(WAIT_S)
    if first.ask("services"):
        first.kith("rm", "web")
        wait("the former service to be gone", lambda: not first.ask("services"), WAIT_S)
    first.kith("apply", path)
    cluster.wait_healthy(WAIT_S)
    wait("an instance on each host", lambda: len({e["addr"] for e in first.ask("endpoints", "web")}) == len(cluster.peers), WAIT_S)


def sizes(rows: Rows, rounds: int) -> None:
    """Each size has one cluster, whose hosts come back after each time."""
    for peers in SIZES:
        with Cluster(peers) as cluster:
            cluster.start()
            path = os.path.join(cluster.folder, "web.yaml")
            with open(path, "w", encoding="utf-8") as file:
                file.write(SERVICE % peers)
            for what in ("a host", "its coordinator", "both") * rounds:
                if what == "both" and peers < BOTH_FROM:
                    continue
                apply(cluster, path)
                first = coordinator_of(cluster)
                other = next(p for p in reversed(cluster.peers) if p is not first)
                victims = {"a host": [other], "its coordinator": [first], "both": [first, other]}[what]
                rival = "nomad " + NOMAD if peers == NOMAD_PEERS and what != "both" else None
                row = rows.row("%d hosts, kill %s" % (peers, what), "until the first healthy replacement", "s", MUST_S,
                               versus=rival, own=True)
                row.kith_values.append(replaced(cluster, victims))
                for victim in victims:
                    victim.start()


def nomad(rows: Rows) -> None:
    """In a network namespace: its agents look for clouds' addresses."""
    try:
        if os.getuid():
            raise Skipped("that needs root")
        program = from_conda("nomad", NOMAD)
    except Skipped as why:
        print("without nomad: %s" % why, file=sys.stderr)
        return
    for what, case in (("host", "a host"), ("leader", "its coordinator")):
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run(["unshare", "--net", "sh", "-c", 'ip link set lo up; exec "$@"', "sh", sys.executable,
                                   os.path.join(ROOT, "test/support/labs/drivers/nomad.py"), program, folder, what],
                                  capture_output=True, text=True, check=False)
        if done.returncode:
            raise Failed(done.stderr.strip())
        row = rows.row("%d hosts, kill %s" % (NOMAD_PEERS, case), "until the first healthy replacement", "s")
        row.peer_values.append(float(done.stdout))


def failover(rows: Rows, rounds: int) -> None:
    """All of it."""
    shop(rows, rounds)
    sizes(rows, rounds)
    nomad(rows)
