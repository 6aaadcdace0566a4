"""The state of one run: the servers, what the operator has asked for, and what was observed from outside."""
from __future__ import annotations

import contextlib
import dataclasses
import itertools
import json
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from incidents import Incident, Observations
from lab import TIMED_OUT, wait
from ledger import Allowance
from processes import Container, ProcessTable
from project import STACK, STORES, Checkout, Project
from reliability import Measurement
from servers import Server
from violations import Violation

now = time.time  # comparable with the times that Kith reports
TIMEOUT_S = 60  # given to each command
OVERRUN_S = 45
SILENCE_S = 30
REASON = re.compile(r"\b(h\d+|db|store|web|site|worker|migrate|cache|late-app|majority|voters|shop_[\w.]+)\b")


class NotApplicable(Exception):
    """The step makes no sense in the present state. Any list of steps can therefore run, which shrinking relies on."""


class Broken(Exception):
    """After the violation that was just recorded, further steps would only repeat it."""


def require(condition: object) -> None:
    if not condition:
        raise NotApplicable()


@dataclasses.dataclass
class Outcome:
    status: int
    output: str
    undisturbed: bool  # no fault and no other step overlapped with the command

    @property
    def ok(self) -> bool:
        return self.status == 0


class World:
    def __init__(self, directory: Path, build: str, project: Project, checkout: Checkout) -> None:
        self.directory, self.build, self.checkout = directory, build, checkout
        self.started = now()
        self.numbers = itertools.count(2)
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(directory), "KITH_DIR": str(directory / "keys"),
                            "KITH_BUILD_DIR": str(directory / "builds")}
        self.servers: list[Server] = []  # of the cluster that has the visitors
        self.remote: list[Server] = []  # of the other cluster, if there is one
        self.deployed_replicas: list[int] = []  # of each successful deploy: `kith scale` is not part of a release
        self.outdated_daemons: list[object] = []  # a fault has kept them from an upgrade, until the repair
        self.upgrades = False  # the cluster starts on an earlier release
        self.may_be_mixed = False  # some hosts may run release 0.3.0
        self.after_deploy: Callable[[], None] = lambda: None
        self.after_hold: Callable[[Incident], None] = lambda _: None
        self.after_convergence: Callable[[], None] = lambda: None
        self.resolve_name: Callable[[], set[str]] = set  # the addresses of the site's name

        # What the operator has asked for.
        self.project = project  # the last files that should work
        self.previous: Project | None = None  # what the last change replaced, if that change was a successful deploy
        self.command_id = ""  # of that deploy
        self.in_effect = False  # Kith has confirmed `project`, and nothing has changed since
        self.should_serve = False
        self.ports = {project.port}  # a deploy of unknown outcome adds one
        self.drained: set[str] = set()  # servers whose undrain has to be repeated
        self.snapshot: tuple[str, float] | None = None  # its id, and when it was requested
        self.backed_up: dict[str, float] = {}  # by service
        self.emptied = False  # a command has replaced a store with an empty one
        self.remediates = False  # after `kith cluster heal on`
        self.has_realm = False  # the other cluster is the stack's standby
        self.abandoned = False  # `takeover --lost` has given up the other cluster, which runs the stack until it learns of that

        # What has happened.
        self.steps_begun = 0
        self.disturbances = 0
        self.recovering = False  # from the first fault until the cluster has converged again
        self.recent: list[str] = []  # the steps since it last converged
        self.converged = now()
        self.incidents: list[Incident] = []  # the faults since then
        self.seen = Observations()
        self.clock, self.ledgers = self.seen.clock, self.seen.ledgers
        self.processes = ProcessTable(self.all_servers, self.seen.starts)
        self.served: dict[tuple[str, str], float] = {}  # by server and store: when the last successful request was sent
        self.failing: dict[tuple[str, str], tuple[float, str]] = {}  # since when, and the last error
        self.violations: list[Violation] = []
        self.measurements: list[Measurement] = []

    def all_servers(self) -> list[Server]:
        return self.servers + self.remote

    def log(self, text: str) -> None:
        print(f"[{now() - self.started:6.1f}] " + text.strip().replace("\n", "\n         "), flush=True)

    def violate(self, check: str, subject: str, detail: str, *facts: str) -> None:
        circumstances = {f"notes={self.project.notes}", f"copies={self.project.copies}", *facts,
                         "migrate=" + ("yes" if self.project.migration else "no"),
                         *(f"after={step}" for step in self.recent), *["realm=yes"] * self.has_realm,
                         *["pooled=yes"] * self.project.pooled,
                         *(f"fault={f}" for s in self.all_servers() for f in list(s.faults))}
        violation = Violation(check, subject, sorted(circumstances), detail.strip() or "no output", self.steps_begun)
        if check != "harness" and all(server.build != self.build for server in self.servers):
            self.log(f"a fault of the release before the upgrade: {violation}")
            return
        self.log(f"VIOLATION {violation}")
        self.violations.append(violation)

    def running(self, role: str = "", stack: str = STACK) -> list[Container]:
        return [c for c in self.processes.scan() if c.server and c.stack == stack and role in ("", c.role)]

    def last_server_of(self, role: str) -> Server | None:
        return next((c.server for c in reversed(list(self.processes.seen.values()))
                     if c.server and c.role == role and c.stack == STACK), None)

    def choose_server(self, where: str) -> Server:
        """Steps name a server by what it runs, because placement differs between runs. `other` does not have the database."""
        if named := [server for server in self.servers if server.name == where]:
            return named[0]
        if where == "standby":
            names = [copy["host"] for volume in self.query("volumes") or [] for copy in volume.get("copies", [])]
            return next((server for server in self.servers if server.name in names), self.choose_server("other"))
        if (server := self.last_server_of(where)) and server in self.servers:
            return server
        return next(server for server in reversed(self.servers) if server is not self.last_server_of("db"))

    def entry(self) -> Server:
        """The server that the operator logs in to."""
        usable = [server for server in self.servers if server.daemon and server.daemon.poll() is None]
        require(usable)
        return min(usable, key=lambda server: len(server.faults))

    def disturb(self) -> None:
        """Marks the start of a fault or of an overlap, after which commands may fail until the cluster has converged."""
        self.recovering = True
        self.disturbances += 1
        self.overlap_incidents()

    def overlap_incidents(self) -> None:
        for incident in self.incidents:
            incident.alone_until = min(incident.alone_until, now())

    def describe_incident(self, fault: str, servers: list[Server], began: float) -> Incident:
        running = self.running()
        placement = {role: {c.server.name for c in running if c.server and c.role == role} for role in ("web", *STORES.values())}
        return Incident(fault, [s.name for s in servers], [s.name for s in self.servers if s not in servers], placement, self.project,
                        self.seen, began, slow_passes=any(server.plain_pool for server in self.all_servers()),
                        is_remediated=self.remediates)

    def end_incident(self) -> None:
        """Marks the end of the latest fault, if that needs no repair."""
        self.incidents[-1].ended = self.incidents[-1].repaired = now()

    def execute(self, words: list[str], via: Server | None, kill_after_s: float, stderr: int = subprocess.STDOUT,
                token: str = "") -> tuple[int, str]:
        server = via or self.entry()
        environment = {**self.environment, "KITH_DIR": str(server.keys), **({"KITH_TOKEN": token} if token else {})}
        with subprocess.Popen(server.command(f"{server.build}/kith", "-a", f"{server.data}/kithd.sock", *words), env=environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr, text=True, errors="replace",
                              start_new_session=True) as process:
            try:
                output = process.communicate(timeout=kill_after_s)[0]
                return process.returncode, output
            except subprocess.TimeoutExpired:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                return TIMED_OUT, process.communicate()[0]

    def query(self, *words: str, via: Server | None = None) -> Any:
        """The JSON that a command prints; None if it prints none."""
        try:
            return json.loads(self.execute(["-o", "json", *words], via, TIMEOUT_S, subprocess.DEVNULL)[1])
        except (ValueError, NotApplicable):
            return None

    def kith(self, command: str, *words: str, via: Server | None = None, kill_after_s: float = 0, may_fail: bool = False,
             token: str = "") -> Outcome:
        """Runs a command. It has to end, to explain a long wait, and to succeed unless something disturbs it."""
        began, calm, disturbances = now(), not self.recovering, self.disturbances
        timeout_s = TIMEOUT_S * (3 if self.project.postgres or calm else 1)
        status, output = self.execute([*command.split(), "--timeout", f"{timeout_s}s", *words], via, kill_after_s or timeout_s + OVERRUN_S,
                                      token=token)
        outcome = Outcome(status, output, calm and disturbances == self.disturbances)
        self.log(f"$ kith {command} {' '.join(words)}: status {status} after {now() - began:.1f} s\n{output}")
        subject = command.replace(" ", "-")
        if outcome.ok or kill_after_s:
            return outcome
        if status == TIMED_OUT:
            self.violate("stuck", subject, f"it ignores its timeout: {output[-600:]}")
        elif status > 0 and now() - began > SILENCE_S and not set(REASON.findall(output)) - set(words):
            roles = [role for role in ("db", "worker", "migrate") if (host := self.last_server_of(role)) and host.name in words]
            self.violate("stuck", subject, f"it waited without naming a reason: {output}", *(f"host-of={role}" for role in roles))
        elif outcome.undisturbed and not may_fail:
            self.violate("failed", subject, "\n".join(output.splitlines()[-6:]))
        return outcome

    def expect_effect(self, command: str, outcome: Outcome, missing: Callable[[], str], within_s: float = 10) -> None:
        """Exit status 0 means that the effect is there. `within_s` lets the containers that were replaced finish stopping."""
        disturbances = self.disturbances
        if outcome.ok and outcome.undisturbed and not wait(lambda: not missing(), within_s):
            if (text := missing()) and disturbances == self.disturbances:
                self.violate("no-effect", command, text)

    def permit_loss(self, role: str = "", written_since: float = 0, retained: bool = False) -> None:
        """For a step that itself discards data or destroys a disk. It holds until the cluster has converged."""
        for store, keeper in STORES.items():
            if role in ("", keeper):
                self.ledgers[store].allowances.append(Allowance(now(), written_since, retained=retained))
