"""Checks that run in the background during all steps: visitors, the number of writers, and the truth of `kith status`."""
from __future__ import annotations

import contextlib
import http.client
import itertools
import json
import re
import signal
import threading
import traceback
from collections.abc import Callable
from typing import Any

from incidents import VISIT_TIMEOUT_S, Visit
from project import DOMAIN, STACK, STORES, STORE_NAMES
from servers import Server
from world import World, now

OUTAGE_S = 30
write_numbers = itertools.count(1)


def post(address: str, port: int, path: str, timeout_s: float = VISIT_TIMEOUT_S) -> Any:
    """Raises OSError unless the site responds with 200."""
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=timeout_s)) as connection:
        try:
            connection.request("POST", path, headers={"Host": DOMAIN})
            response = connection.getresponse()
            if response.status == 307:  # the routes changed while the request was on its way
                connection.close()
                connection.request("POST", path, headers={"Host": DOMAIN})
                response = connection.getresponse()
            if response.status != 200:
                raise OSError(f"{response.status} {response.read(120).decode(errors='replace')}")
            return json.load(response)
        except (http.client.HTTPException, ValueError) as error:
            raise OSError(repr(error)) from error


def status_problems(world: World, via: Server | None = None) -> list[str]:
    report = world.query("status", via=via)
    if not report or "checks" not in report:
        return [f"no status from {via.name if via else 'any host'}"]
    return [] if report["ok"] else [f"{c['check']}: {c['text']} {c['advice']}" for c in report["checks"] if c["result"] == "failed"]


class Watchers:
    def __init__(self, world: World, hosts: int) -> None:
        self.world = world
        self.stopped = threading.Event()
        self.reported: set[object] = set()
        jobs: list[tuple[Any, ...]] = [(0.2, self.count_writers), (1, self.supervise_daemons), (3, self.check_status),
                                       (1, self.visit_without_password), (1, self.follow_name),
                                       (0, world.clock.probe, world.directory / "probe")]
        jobs += [(1, self.visit, index, store) for index in range(hosts) for store in STORES]
        for job in jobs:
            threading.Thread(target=self.repeat, args=job, daemon=True).start()

    def repeat(self, interval_s: float, function: Callable[..., None], *arguments: Any) -> None:
        try:
            while not self.stopped.wait(interval_s):
                function(*arguments)
        except Exception:
            self.world.violate("harness", function.__name__, traceback.format_exc())

    def violate_once(self, key: object, check: str, subject: str, detail: str, *facts: str) -> None:
        if key not in self.reported and not self.stopped.is_set():
            self.reported.add(key)
            self.world.violate(check, subject, detail, *facts)

    def visit(self, index: int, store: str) -> None:
        world, servers = self.world, self.world.servers
        server = servers[index % len(servers)]
        key, began, error = (server.name, store), now(), ""
        for port in [80] if world.in_effect and world.project.ingress else sorted(world.ports):
            number, sent = next(write_numbers), now()
            try:
                present = post(server.address, port, f"/{store}/{number}")
            except OSError as failure:
                error = f"port {port}: {failure}"
                continue
            world.ledgers[store].acknowledge(number, sent, now(), present)
            world.served[key], error = sent, ""
            break
        world.seen.visits[key].append(Visit(began, error))
        if error and server.init and server in world.servers and world.should_serve:
            world.failing[key] = (world.failing.get(key, (now(),))[0], error)
        else:
            world.failing.pop(key, None)

    def visit_without_password(self) -> None:
        """In every release that has the staff's route, either the ingress or the application asks for a password.

        Without that route, another site may take the name. Only the shop has this page."""
        for server in self.world.servers:
            connection = http.client.HTTPConnection(server.address, timeout=VISIT_TIMEOUT_S)
            with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
                connection.request("GET", "/staff", headers={"Host": f"staff.{DOMAIN}"})
                if connection.getresponse().status == 200:
                    self.violate_once(("staff", self.world.converged), "exposure", "staff", f"{server.name} serves it without a password")

    def follow_name(self) -> None:
        addresses, records = self.world.resolve_name(), self.world.seen.records
        hosts = {server.name for server in self.world.servers if server.address in addresses}
        if hosts and (not records or records[-1][1] != hosts):
            records.append((now(), hosts))

    def count_writers(self) -> None:
        counted = self.world.servers if self.world.abandoned else self.world.all_servers()
        able = [(c, c.server.name) for c in self.world.running()
                if c.server and c.server in counted and not c.server.faults & {"fail-disk", "power-off"} and not c.is_frozen()]
        for role in ("db", "worker", "migrate"):
            found = {container.pid: host for container, host in able if container.role == role}
            if len(found) > 1:
                self.violate_once(tuple(found), "two-writers", role, f"processes on {' and '.join(found.values())}",
                                  f"hosts={len(set(found.values()))}")

    def supervise_daemons(self) -> None:
        """Only a fault of its disk entitles a daemon to exit, and nothing to crash."""
        for server in self.world.all_servers():
            daemon = server.daemon
            if daemon and (status := daemon.poll()) is not None and daemon is server.daemon:
                if not server.faults & {"fail-disk", "fill-disk"} or status in (-signal.SIGSEGV, -signal.SIGABRT):
                    self.violate_once(daemon, "crash", "kithd", f"status {status} on {server.name}")

    def check_status(self) -> None:
        world = self.world
        for server, store in itertools.product(world.servers, STORES):
            since, error = world.failing.get((server.name, store), (now(), ""))
            key = (store, world.disturbances)
            if now() - since < OUTAGE_S or key in self.reported or world.clock.explains_error(error, since, now()):
                continue
            problems = status_problems(world, server if server.daemon and not server.faults & {"fail-disk", "hang-disk"} else None)
            hosts = {host for incident in list(world.incidents) for host in incident.hosts} or {server.name}
            causes = rf"\b({'|'.join(hosts)})\b|any host|{STACK}-(web|site)|{STORE_NAMES[store]}"
            if any(re.search(causes, problem) for problem in problems):
                continue
            self.stopped.wait(2 * VISIT_TIMEOUT_S)  # the service may have recovered just before the status was taken
            if world.failing.get((server.name, store), (0,))[0] == since:
                self.violate_once(key, "false-health", store, f"{server.name} has failed visitors for {now() - since:.0f} s ({error}), "
                                                              f"and the status has {problems or 'no problem'}")
