"""`scripts/bench cluster`: many real daemons with keys, each in a network namespace of its own.

All hosts share this machine's CPUs, so a time here is mostly the sum of the work of all daemons. The CPU time is
therefore reported beside it.
"""
import argparse
import collections
import contextlib
import os
import re
import signal
import time
from collections.abc import Iterator
from typing import Any

import procfs
from bench_rows import Rows
from bench_small_hosts import small_hosts
from bench_stacks import many_containers
from cluster import Cluster, Failed, Peer, wait
from hosts import Namespaces, ip_batch
from proxied import Host

INSTANCES_PER_HOST = 10
INSTANCES_PER_SERVICE = 10
DEPLOY_HOSTS, DEPLOY_MUST_S = 120, 10
LOSS_HOSTS, LOSS_IDLE_S, LOSS_MUST_S = 250, 600, 15
JOINING_AT_ONCE = 10
SETTLE_S = 10  # after the start, so that joins do not count as work of a deploy or of an idle daemon
POLL_S = 0.2
TIMEOUT_S = 600
DEATH = re.compile(r"Z \w+ +\S+ is dead$", re.M)


class LargeCluster(Cluster):
    def __init__(self, hosts: Namespaces) -> None:
        super().__init__(hosts.count, net=hosts.net)
        self.hosts = hosts
        self.peers = [Host(self, number) for number in range(1, hosts.count + 1)]

    def processes(self, peers: list[Any]) -> list[int]:
        """The daemons and their kith-run processes, from one pass over /proc."""
        by_directory = collections.defaultdict(list)
        pattern = re.compile(re.escape(self.folder.encode()) + rb"/h\d+(?=/run)")
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as file:
                line = file.read()
                if b"kith-run" in line.split(b"\0")[0] and (found := pattern.search(line)):
                    by_directory[found[0].decode()].append(int(pid))
        return [pid for peer in peers for pid in [peer.pid, *by_directory[peer.data]] if pid]

    def kill(self, peers: list[Any], pids: list[int]) -> None:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        for peer in peers:
            peer.kill()

    def stop_hard(self) -> None:
        self.kill(self.peers, [peer.pid for peer in self.running()])  # first, or they would replace the instances
        self.kill([], self.processes(self.peers))

    def show_logs(self, lines: int = 3) -> None:
        super().show_logs(lines)

    def cpu_seconds(self) -> float:
        return float(sum(procfs.cpu_seconds(peer.pid) for peer in self.running()))

    def deaths(self, peers: list[Any]) -> list[str]:
        """The log lines in which these hosts call another one dead."""
        found = []
        for peer in peers:
            with open(peer.log, encoding="utf-8", errors="replace") as file:
                found += DEATH.findall(file.read())
        return found


def pin_neighbours(hosts: Namespaces) -> None:
    """Linux limits the learned ARP entries of all namespaces together to 1,024. Permanent entries do not count."""
    numbers = range(1, hosts.count + 1)
    for own in numbers:
        ip_batch([f"link set e{own} address 02:00:00:00:00:{own:02x}"] +
                 [f"neigh add {hosts.address(other)} lladdr 02:00:00:00:00:{other:02x} dev e{own} nud permanent"
                  for other in numbers if other != own], hosts.name(own))


def alive(peer: Peer) -> int:
    return sum(member["state"] == "alive" for member in peer.ask("members"))


@contextlib.contextmanager
def started(count: int) -> Iterator[LargeCluster]:
    with Namespaces(count) as hosts, LargeCluster(hosts) as cluster:
        pin_neighbours(hosts)
        for first in range(0, count, JOINING_AT_ONCE):
            for peer in cluster.peers[first:first + JOINING_AT_ONCE]:
                peer.start()
            wait("the new hosts to join", lambda: alive(cluster.peers[0]) == len(cluster.running()), TIMEOUT_S, POLL_S)
        for peer in cluster.peers:
            wait(f"{peer.name} to see all hosts", lambda: alive(peer) == count, TIMEOUT_S, POLL_S)
        time.sleep(SETTLE_S)
        yield cluster


def wait_healthy_everywhere(cluster: LargeCluster, instances: int) -> None:
    """Asks one host after the other, so the result is late by up to one such round."""
    for peer in cluster.running():
        wait(f"{peer.name} to see {instances} healthy instances",
             lambda: sum(min(service["healthy"], service["count"]) for service in peer.ask("services")) == instances, TIMEOUT_S, POLL_S)


def apply_services(cluster: LargeCluster, instances: int) -> None:
    path = os.path.join(cluster.folder, "services.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"---\nservice: service-{number}\ncount: {INSTANCES_PER_SERVICE}\nrun: {{exec: [/bin/sleep, infinity]}}\n"
                        for number in range(instances // INSTANCES_PER_SERVICE))
    cluster.peers[0].kith("apply", "--timeout", f"{TIMEOUT_S}s", path, timeout=TIMEOUT_S)


def deploy(rows: Rows, options: argparse.Namespace) -> None:
    count = options.hosts or DEPLOY_HOSTS
    case, instances = f"{count} hosts", count * INSTANCES_PER_HOST
    for _ in range(options.rounds or 3):
        with started(count) as cluster:
            begin, cpu_seconds = time.monotonic(), cluster.cpu_seconds()
            apply_services(cluster, instances)
            wait_healthy_everywhere(cluster, instances)
            rows.add(case, f"{instances} instances healthy everywhere", "s", time.monotonic() - begin, DEPLOY_MUST_S)
            rows.add(case, "CPU time of all daemons for that", "s", cluster.cpu_seconds() - cpu_seconds)
            rows.add(case, "false deaths meanwhile", "n", len(cluster.deaths(cluster.peers)), 0)


def idle(rows: Rows, case: str, cluster: LargeCluster, seconds: float) -> None:
    before = [(procfs.cpu_seconds(peer.pid), procfs.sent_bytes(peer.pid)) for peer in cluster.peers]
    time.sleep(seconds)
    for peer, (cpu_seconds, sent) in zip(cluster.peers, before):
        rows.add(case, "idle CPU of a daemon", "%", 100 * (procfs.cpu_seconds(peer.pid) - cpu_seconds) / seconds)
        rows.add(case, "idle traffic sent by a host", "kB/s", (procfs.sent_bytes(peer.pid) - sent) / seconds / 1000)
        rows.add(case, "private memory of a daemon", "MiB", procfs.memory_mib(peer.pid, "Anonymous"))
    rows.add(case, f"false deaths, start and {seconds:g} s idle", "n", len(cluster.deaths(cluster.peers)), 0)


def loss(rows: Rows, options: argparse.Namespace) -> None:
    count = options.hosts or LOSS_HOSTS
    case, instances = f"{count} hosts", count * INSTANCES_PER_HOST
    with started(count) as cluster:
        apply_services(cluster, instances)
        wait_healthy_everywhere(cluster, instances)
        time.sleep(SETTLE_S)
        idle(rows, case, cluster, options.idle_seconds or LOSS_IDLE_S)
        victims = cluster.peers[4::10]
        names, pids = {peer.name for peer in victims}, cluster.processes(victims)
        begin = time.monotonic()
        cluster.kill(victims, pids)
        for peer in cluster.running():
            wait(f"{peer.name} to know of the deaths", lambda: alive(peer) <= count - len(victims), TIMEOUT_S, POLL_S)
        rows.add(case, "a tenth killed: known everywhere", "s", time.monotonic() - begin)
        wait_healthy_everywhere(cluster, instances)
        rows.add(case, "a tenth killed: replaced everywhere", "s", time.monotonic() - begin, LOSS_MUST_S)
        deaths = cluster.deaths(cluster.running())
        if not deaths:
            raise Failed("no host logged a death, so false ones would not be counted either")
        rows.add(case, "false deaths, in all", "n", sum(line.split()[-3] not in names for line in deaths), 0)


PARTS = {"deploy": deploy, "loss": loss, "containers": many_containers, "small": small_hosts}


def cluster(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name)
    for name in options.rows:
        PARTS[name](rows, options)
    return rows
