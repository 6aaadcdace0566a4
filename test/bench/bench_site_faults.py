"""Faults of the host of PostgreSQL with a standby copy and default settings, as the visitors of a site see them.

The site is the application of test/operator. It runs on every host, and keeps a pool of connections without timeouts.
The visitors use the other two hosts, and record each acknowledged order in a ledger outside the cluster.
"""
from __future__ import annotations

import contextlib
import dataclasses
import http.client
import itertools
import json
import random
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator

from postgres_hosts import PASSWORD, measure_isolated, report
from server_hosts import Hosts, started_hosts  # it extends sys.path

import app_images
from bench_outages import await_protected
from bench_rows import Rows
from cluster import Failed, wait
from ledger import Ledger
from processes import send_signal
from project import APP_IMAGE, Checkout, Project
from receiver import serve_webhook
from servers import Server, apply_network_faults, children_of

PORT = 8080
HICCUPS_S = (3, 9, 20)
RECOVERY_S = 8  # after a hiccup
ORDER_INTERVAL_S, ORDER_TIMEOUT_S = 0.2, 5
INTERRUPTION_S = 2  # a longer time without an order is an outage
STEADY_S = 10  # a failover may follow a fault that has ended
ALERT, ALERT_TIMEOUT_S = "writes-lost", 120


class Visitors:
    """They arrive at a fixed rate, so a request that hangs does not delay the next one."""
    numbers = itertools.count(1)

    def __init__(self, servers: list[Server]) -> None:
        self.ledger, self.stopped = Ledger(), threading.Event()
        self.served: dict[str, list[float]] = {server.address: [] for server in servers}
        threading.Thread(target=self.arrive, daemon=True).start()
        wait("the site", lambda: all(self.served.values()), 120, 0.2)

    def arrive(self) -> None:
        while not self.stopped.wait(ORDER_INTERVAL_S):
            for address in self.served:
                threading.Thread(target=self.order, args=(address, next(self.numbers)), daemon=True).start()

    def order(self, address: str, number: int) -> None:
        sent = time.monotonic()
        with contextlib.suppress(OSError, http.client.HTTPException), \
                contextlib.closing(http.client.HTTPConnection(address, PORT, timeout=ORDER_TIMEOUT_S)) as connection:
            connection.request("POST", f"/orders/{number}")
            if (response := connection.getresponse()).status == 200:
                present = json.load(response)
                self.ledger.acknowledge(number, sent, time.monotonic(), present)
                self.served[address].append(time.monotonic())

    def find_recovery(self, since: float) -> float:
        """From when on every host has served without an outage. That is now if one does not serve."""
        return max(end for times in self.served.values() for start, end in itertools.pairwise([0, *times, time.monotonic()])
                   if start < since or end - start > INTERRUPTION_S)

    def finish(self, since: float) -> tuple[float, int]:
        """The seconds from that time until the site works, and the number of lost commits."""
        wait("the site to work", lambda: time.monotonic() - self.find_recovery(since) > STEADY_S, 240, 0.5)
        self.stopped.set()
        return self.find_recovery(since) - since, len(self.ledger.take_losses()[0])


@contextlib.contextmanager
def hang_daemon(hosts: Hosts, home: Server) -> Iterator[None]:
    assert home.daemon
    pids = children_of(home.daemon.pid)
    send_signal(pids, signal.SIGSTOP)
    yield
    send_signal([*pids, home.daemon.pid], signal.SIGCONT)  # nsenter stops with its child


@contextlib.contextmanager
def stall_disk(hosts: Hosts, home: Server) -> Iterator[None]:
    home.hang_disk(home.data)
    yield
    home.resume_disk()


@contextlib.contextmanager
def cut_off(servers: list[Server]) -> Iterator[None]:
    for server in servers:
        server.faults.add("partition")
    apply_network_faults(servers)
    yield
    for server in servers:
        server.faults.remove("partition")
    apply_network_faults(servers)


@contextlib.contextmanager
def until_reboot(home: Server, fault: Callable[[], object]) -> Iterator[None]:
    fault()
    yield
    home.power_off()
    home.power_on()
    home.start_daemon()


@dataclasses.dataclass
class Case:
    title: str
    fault: Callable[[Hosts, Server], contextlib.AbstractContextManager[None]]
    hiccup_s: int = 0  # 0: the fault lasts until the site works again
    limit_s: int = RECOVERY_S
    alerts: bool = False


HICCUPS = {"daemon-hangs": Case("kithd hangs", hang_daemon), "disk-stalls": Case("the disk stalls", stall_disk),
           "links-down": Case("all links are down", lambda hosts, _: cut_off(hosts.servers))}
CASES = {f"{name}-{seconds}": Case(f"{case.title} for {seconds} s", case.fault, seconds)
         for name, case in HICCUPS.items() for seconds in HICCUPS_S}
CASES |= {
    "site-power-loss": Case("site: power loss", lambda _, home: until_reboot(home, home.power_off), limit_s=10),
    "site-cut-off": Case("site: one host is cut off", lambda _, home: cut_off([home]), limit_s=10),
    "site-disk-fails": Case("site: the disk fails permanently", lambda _, home: until_reboot(home, lambda: home.fail_disk(home.data)),
                            limit_s=45, alerts=True),
    "site-daemon-away": Case("site: kithd stays away", lambda _, home: until_reboot(home, lambda: home.stop_daemon(signal.SIGKILL)),
                             limit_s=45, alerts=True)}


def deploy(hosts: Hosts, images: str) -> None:
    checkout = Checkout(hosts.directory / "shop", "shop", images, hosts.directory)
    project = Project(postgres=True, notes="volume", migration="")
    database = checkout.database(project) | {"x-kith": {"data": {"copies": 1}}}
    site = checkout.container(project, "web", [], APP_POOLED="yes") | {"ports": [f"{PORT}:8000"], "deploy": {"mode": "global"}}
    (checkout.directory / ".env").write_text(f"PASSWORD={PASSWORD}\n")
    checkout.file.write_text(json.dumps({"name": "shop", "volumes": {"orders": {}}, "services": {"db": database, "web": site}}))
    hosts.kith("push", checkout.build(1, crashes=False), "--as", APP_IMAGE, "-p", "shop")
    hosts.kith("deploy", "-f", str(checkout.file), "--timeout", "8m")


def has_alert(alerts: list[dict[str, str]]) -> bool:
    with contextlib.suppress(Failed):
        return bool(wait(ALERT, lambda: any(a["rule"] == ALERT and a["state"] != "over" for a in alerts), ALERT_TIMEOUT_S, 0.5))
    return False


def play_round(hosts: Hosts, case: Case, alerts: list[dict[str, str]]) -> tuple[float, int, bool]:
    """Returns the seconds until the site works, the lost commits, and whether an alert is missing."""
    home = await_protected(hosts)
    others = [server for server in hosts.servers if server is not home]
    visitors = Visitors(others)
    time.sleep(random.uniform(1, 11))  # any moment between two passes
    alerts.clear()
    began, is_silent = time.monotonic(), False
    if case.hiccup_s:
        with case.fault(hosts, home):
            time.sleep(case.hiccup_s)
        down_s, lost = visitors.finish(time.monotonic())
    else:
        with case.fault(hosts, home):
            wait("another home", lambda: hosts.query("volumes", via=others[0])[0]["host"] != home.name, 180, 1)
            down_s, lost = visitors.finish(began)
            is_silent = case.alerts and not has_alert(alerts)
    hosts.await_voters()
    report(case.title, "until the site works", "s", down_s)
    report(case.title, "commits lost", "", lost)
    if down_s > case.limit_s or (lost and case.hiccup_s) or is_silent:
        hosts.save_logs()
    return down_s, lost, is_silent


def main(rounds: str, images: str, *names: str) -> None:
    alerts: list[dict[str, str]] = []
    with started_hosts() as hosts, serve_webhook(hosts.directory, alerts.append) as rules:
        hosts.kith("alerts", "rules", str(rules))
        deploy(hosts, images)
        for case in (CASES[name] for name in names):
            down_s, lost, silent = zip(*(play_round(hosts, case, alerts) for _ in range(int(rounds))), strict=True)
            report(case.title, "until the site works, worst", "s", max(down_s), case.limit_s)
            if case.hiccup_s:
                report(case.title, "commits lost, worst", "", max(lost), 0)
            if case.alerts:
                report(case.title, f"failovers without {ALERT}", "", sum(silent), 0)


def measure(names: list[str], rows: Rows, rounds: int | None, against: str | None) -> None:
    """The cases share one cluster."""
    measure_isolated(rows, __file__, str(rounds or 3), app_images.layout("postgres", "python"), *names, against=against)


if __name__ == "__main__":
    main(*sys.argv[1:])
