"""`scripts/bench cluster`: many real daemons with keys, each in network and PID namespaces of its own.

All hosts share this machine's CPUs, so a time here is mostly the sum of the work of all daemons. The CPU time is
therefore reported beside it.
"""
import argparse
import contextlib
import os
import re
import signal
import time
from collections.abc import Callable, Iterator
from typing import Any

import procfs
from bench_rows import Rows
from bench_small_hosts import small_hosts
from bench_stacks import many_containers
from cluster import Cluster, Failed, Peer, wait
from hosts import Namespaces, ip_batch
from lookups import Lookups
from previous_release import BUILDS, PREVIOUS
from proxied import Host

INSTANCES_PER_HOST = 10
INSTANCES_PER_SERVICE = 10
DEPLOY_HOSTS, DEPLOY_MUST_RATIO = 120, 0.6
LOSS_HOSTS, LOSS_IDLE_S, LOSS_MUST_S = 250, 600, 15
GROWTH = 10  # hosts in a step
CROWDED_HOSTS, JOINING_WHEN_CROWDED = 120, 2  # idle daemons then leave too little CPU time for a whole step at once
SPARE_CPU, SPARE_WAIT_S = 0.15, 20
SETTLE_S = 10  # after the start, so that joins do not count as work of a deploy or of an idle daemon
POLL_S = 0.2
TIMEOUT_S = 600
HEALTHY = "instances healthy everywhere"
FALSELY_DEAD = "live hosts declared dead "
DEATH = re.compile(r"Z \w+ +(\S+) is dead$", re.M)
OWN_DEATH = "another member considers this host dead"


class OwnProcesses(Host):
    """A host with a PID namespace too. Otherwise each daemon would search the processes of all hosts for its own."""

    def command(self, *flags: str) -> list[str]:
        # The shell is process 1, because kithd behaves differently in that role.
        return ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit', "sh", *super().command(*flags)]

    @property
    def daemon_pid(self) -> int:
        """The grandchild of unshare."""
        pid = int(self.pid)
        for _ in range(2):
            with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
                pid = int(file.read().split()[0])
        return pid


class LargeCluster(Cluster):
    def __init__(self, hosts: Namespaces, build: str | None) -> None:
        super().__init__(hosts.count, build, net=hosts.net)
        self.hosts = hosts
        self.log_offsets: dict[str, int] = {}
        self.peers = [OwnProcesses(self, number) for number in range(1, hosts.count + 1)]

    def power_off(self, peers: list[Any]) -> None:
        """Their addresses stop responding, and their processes end with their PID namespaces."""
        self.hosts.nft("".join(f"add element bridge bench cut {{ p{peer.number} }}\n" for peer in peers))
        for peer in peers:
            peer.signal(signal.SIGKILL)
        for peer in peers:
            peer.kill()

    def stop_hard(self) -> None:
        self.power_off(self.peers)

    def show_logs(self, lines: int = 3) -> None:
        super().show_logs(lines)

    def cpu_seconds(self) -> float:
        return float(sum(procfs.cpu_seconds(peer.daemon_pid) for peer in self.running()))

    def take_deaths(self) -> set[str]:
        """The hosts that were declared dead since the previous call. Logs sum up mass deaths, but a live host logs its own."""
        found: set[str] = set()
        for peer in self.running():
            with open(peer.log, "rb") as file:
                file.seek(self.log_offsets.get(peer.name, 0))
                text = file.read().decode(errors="replace")
                self.log_offsets[peer.name] = file.tell()
            found.update(DEATH.findall(text), [peer.name] if OWN_DEATH in text else [])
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


def wait_for_spare_cpu() -> None:
    """A host that joins needs more than its share of this machine's CPUs, so the previous ones have to be done."""
    def ticks() -> tuple[int, int]:
        with open("/proc/stat", encoding="ascii") as file:
            fields = [int(field) for field in file.readline().split()[1:9]]
        return fields[3], sum(fields)

    def has_spare() -> bool:
        idle_before, all_before = ticks()
        time.sleep(1)
        idle_after, all_after = ticks()
        return idle_after - idle_before >= SPARE_CPU * (all_after - all_before)

    for _ in range(SPARE_WAIT_S):
        if has_spare():
            return


def join(cluster: LargeCluster, peers: list[Any]) -> None:
    at_once = GROWTH if len(cluster.running()) < CROWDED_HOSTS else JOINING_WHEN_CROWDED
    for first in range(0, len(peers), at_once):
        for peer in peers[first:first + at_once]:
            peer.start()
        wait("the new hosts to join", lambda: alive(peer) == len(cluster.running()), TIMEOUT_S, POLL_S)  # noqa: B023
        wait_for_spare_cpu()


@contextlib.contextmanager
def started(count: int, build: str | None = None) -> Iterator[LargeCluster]:
    with Namespaces(count) as hosts, LargeCluster(hosts, build) as cluster:
        pin_neighbours(hosts)
        for peer in cluster.peers:
            cluster.token(peer.number)
        for first in range(0, count, GROWTH):
            join(cluster, cluster.peers[first:first + GROWTH])
            print(f"{len(cluster.running())} hosts run", flush=True)
        for peer in cluster.peers:
            wait(f"{peer.name} to see all hosts", lambda: alive(peer) == count, TIMEOUT_S, POLL_S)
        time.sleep(SETTLE_S)
        yield cluster


def service_names(instances: int) -> list[str]:
    return [f"service-{number}" for number in range(instances // INSTANCES_PER_SERVICE)]


def wait_for_lookups(cluster: LargeCluster, instances: int, what: str, holds: Callable[[list[str]], bool]) -> None:
    """Until `holds` was true of the hosts of each service's endpoints, in the lookup file of each running host.

    Running `kith services` for every host would itself take the CPUs for seconds.
    """
    for peer in cluster.running():
        with Lookups(cluster.build, peer.data) as lookups:
            for name in service_names(instances):
                wait(f"{what}: {name} on {peer.name}", lambda: holds(lookups.hosts(name)), TIMEOUT_S, POLL_S)  # noqa: B023


def wait_healthy_everywhere(cluster: LargeCluster, instances: int, dead: frozenset[str] = frozenset()) -> None:
    wait_for_lookups(cluster, instances, "all endpoints", lambda hosts: len(hosts) >= INSTANCES_PER_SERVICE and dead.isdisjoint(hosts))


def check_services(cluster: LargeCluster, instances: int) -> None:
    """The daemons have to agree with their lookup files.

    Each is asked for one service. Listing all would keep a daemon with its small share of the CPUs busy for seconds.
    """
    for peer, name in zip(cluster.running()[::GROWTH], service_names(instances)[::GROWTH]):
        healthy = peer.ask("service", name)["healthy"]
        if healthy < INSTANCES_PER_SERVICE:
            raise Failed(f"{peer.name} lists {healthy} healthy instances of {name}")


def apply_services(cluster: LargeCluster, instances: int) -> None:
    path = os.path.join(cluster.folder, "services.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"---\nservice: {name}\ncount: {INSTANCES_PER_SERVICE}\nrun: {{exec: [/bin/sleep, infinity]}}\n"
                        for name in service_names(instances))
    cluster.peers[0].kith("apply", "--timeout", f"{TIMEOUT_S}s", path, timeout=TIMEOUT_S)


def deploy_once(rows: Rows, case: str, cluster: LargeCluster, instances: int) -> None:
    rows.add(case, FALSELY_DEAD + "during the joins", "n", len(cluster.take_deaths()), 0)
    begin, cpu_seconds = time.monotonic(), cluster.cpu_seconds()
    apply_services(cluster, instances)
    wait_healthy_everywhere(cluster, instances)
    rows.add(case, f"{instances} {HEALTHY}", "s", time.monotonic() - begin)
    rows.add(case, "CPU time of all daemons for that", "s", cluster.cpu_seconds() - cpu_seconds)
    print(f"{instances} instances run after {time.monotonic() - begin:.0f} s", flush=True)
    wait_for_spare_cpu()
    time.sleep(SETTLE_S)
    check_services(cluster, instances)
    rows.add(case, FALSELY_DEAD + "during the deploy", "n", len(cluster.take_deaths()), 0)


def deploy(rows: Rows, options: argparse.Namespace) -> None:
    count = options.hosts or DEPLOY_HOSTS
    for _ in range(options.rounds or 3):
        for name, build in BUILDS.items():
            side = Rows(name)
            with started(count, build) as cluster:
                deploy_once(side, f"{count} hosts", cluster, count * INSTANCES_PER_HOST)
            for figure in side.rows.values():
                must = DEPLOY_MUST_RATIO if figure.metric.endswith(HEALTHY) else figure.must
                row = rows.row(figure.case, figure.metric, figure.unit, must, versus=PREVIOUS, own=figure.must is not None)
                (row.peer_values if name == PREVIOUS else row.kith_values).extend(figure.kith_values)


def idle(rows: Rows, case: str, cluster: LargeCluster, seconds: float) -> None:
    before = [(procfs.cpu_seconds(peer.daemon_pid), procfs.sent_bytes(peer.daemon_pid)) for peer in cluster.peers]
    time.sleep(seconds)
    for peer, (cpu_seconds, sent) in zip(cluster.peers, before):
        rows.add(case, "idle CPU of a daemon", "%", 100 * (procfs.cpu_seconds(peer.daemon_pid) - cpu_seconds) / seconds)
        rows.add(case, "idle traffic sent by a host", "kB/s", (procfs.sent_bytes(peer.daemon_pid) - sent) / seconds / 1000)
        rows.add(case, "private memory of a daemon", "MiB", procfs.memory_mib(peer.daemon_pid, "Anonymous"))
    rows.add(case, FALSELY_DEAD + f"in {seconds:g} s of idling", "n", len(cluster.take_deaths()), 0)


def loss(rows: Rows, options: argparse.Namespace) -> None:
    count = options.hosts or LOSS_HOSTS
    case, instances = f"{count} hosts", count * INSTANCES_PER_HOST
    with started(count) as cluster:
        deploy_once(rows, case, cluster, instances)
        idle(rows, case, cluster, options.idle_seconds or LOSS_IDLE_S)
        victims = cluster.peers[4::10]
        names = frozenset(peer.name for peer in victims)
        rows.add(case, "a tenth killed: instances lost", "n", sum(peer.ask("info")["counters"]["instances_here"] for peer in victims))
        begin = time.monotonic()
        cluster.power_off(victims)
        wait_for_lookups(cluster, instances, "no endpoint of a dead host", names.isdisjoint)
        rows.add(case, "a tenth killed: known everywhere", "s", time.monotonic() - begin)
        wait_healthy_everywhere(cluster, instances, names)
        rows.add(case, "a tenth killed: replaced everywhere", "s", time.monotonic() - begin, LOSS_MUST_S)
        check_services(cluster, instances)
        deaths = cluster.take_deaths()
        if not names & deaths:
            raise Failed("no death was logged, so false ones would not be counted either")
        rows.add(case, FALSELY_DEAD + "after the kill", "n", len(deaths - names), 0)


PARTS = {"deploy": deploy, "loss": loss, "containers": many_containers, "small": small_hosts}


def cluster(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name)
    for name in options.rows:
        PARTS[name](rows, options)
    return rows
