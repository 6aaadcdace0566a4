"""Compares what a fault has cost with its budget. It uses only what was observed from outside, and has no side effects."""
from __future__ import annotations

import collections
import dataclasses
import math
import re
from collections.abc import Iterator
from typing import NamedTuple

from budgets import (ANY, BUDGETS, DELIVERY_S, EVALUATION_S, LAG, LOSS_ALERT, LOSS_ALERT_AFTER_S, OVERLAP_LOSS_S, RECONNECT_S,
                     REMEDIATED_BUDGETS, Budget)
from fair_time import FairClock
from ledger import Allowance, Ledger
from project import STORE_NAMES, STORES, Project
from violations import Violation

VISIT_TIMEOUT_S = 5


class Visit(NamedTuple):
    sent: float
    error: str


class Start(NamedTuple):
    at: float
    role: str
    host: str


class Notification(NamedTuple):
    at: float
    alert_id: str
    firing: bool
    text: str


class Observations:
    """Each list is in the order of time."""

    def __init__(self) -> None:
        self.clock = FairClock()
        self.ledgers = {store: Ledger() for store in STORES}
        self.visits: dict[tuple[str, str], list[Visit]] = collections.defaultdict(list)  # by host and store
        self.starts: list[Start] = []
        self.notifications: list[Notification] = []
        self.records: list[tuple[float, set[str]]] = []  # the hosts in the site's name, and since when

    def measure_downtime(self, host: str, store: str, start: float, end: float) -> tuple[float, str]:
        """The time from each failed request to the next request, and the last error.

        The last failure does not count, because the site may have returned while that request was waiting for its timeout.
        """
        visits = [visit for visit in self.visits[host, store] if start <= visit.sent < end]
        failed = [index for index, visit in enumerate(visits)
                  if visit.error and not self.clock.explains_error(visit.error, visit.sent - VISIT_TIMEOUT_S, visit.sent)]
        return (sum(self.clock.between(visits[index].sent, visits[index + 1].sent) for index in failed[:-1]),
                visits[failed[-1]].error if failed else "")

    def find_alert(self, pattern: str, since: float, due: float) -> float:
        """When the receiver got that alert. An earlier one counts if it still fires at `due`, because it is not sent again."""
        matching = [n for n in self.notifications if re.match(pattern, n.text)]
        latest = {n.alert_id: n for n in self.notifications if n.at < due}
        return min((n.at if n.at >= since else due for n in matching if n.firing and (n.at >= since or n is latest[n.alert_id])),
                   default=math.inf)


@dataclasses.dataclass
class Incident:
    fault: str  # a key of BUDGETS
    hosts: list[str]  # those with the fault
    others: list[str]
    placement: dict[str, set[str]]  # the hosts of each role before the fault
    project: Project
    seen: Observations
    began: float
    ended: float = math.inf  # when its repair began
    repaired: float = math.inf
    alone_until: float = math.inf  # when another fault or a command came. From then on, only the loss is limited
    slow_passes: bool = False  # in a plain pool
    is_noticeable: bool = True  # false if nothing uses what has failed, so that no alert is due
    is_remediated: bool = False  # auto-remediation is on

    @property
    def budget(self) -> Budget:
        return REMEDIATED_BUDGETS.get(self.fault, BUDGETS[self.fault]) if self.is_remediated else BUDGETS[self.fault]

    def hits(self, role: str) -> bool:
        return not self.placement[role].isdisjoint(self.hosts)

    def is_stranded(self, role: str) -> bool:
        """Whether the role needs a host that has the fault."""
        if not self.hits(role):
            return False
        if role != "db" and self.is_stranded("db"):  # `depends_on` keeps a replacement from starting
            return True
        return self.project.uploads == "volume" if role == "web" else not self.project.fails_over(role)

    def permitted_downtime(self, store: str) -> float:
        roles = (STORES[store], "web")
        return max((self.budget.stranded_s if self.is_stranded(role) else self.budget.downtime_s for role in roles if self.hits(role)),
                   default=self.budget.downtime_s)

    def find_failover(self, role: str) -> Start | None:
        return next((start for start in self.seen.starts
                     if start.role == role and self.began < start.at < self.alone_until and start.host not in self.placement[role]), None)

    def justifies_failover(self, now: float) -> bool:
        return min(now, self.repaired) - self.began >= self.budget.failover_after_s

    def copied_until(self) -> float:
        """A standby has to have the writes before this time."""
        was_current = self.alone_until > self.began and not self.slow_passes
        return self.seen.clock.before(self.began, (self.budget.loss_s or LAG) if was_current else OVERLAP_LOSS_S)

    def permitted_loss(self, role: str, project: Project, now: float) -> Allowance | None:
        """What an automatic failover may lose. `project` is the present one."""
        if not self.budget.loss_s or not self.justifies_failover(now) or not (self.project.fails_over(role) or project.fails_over(role)):
            return None
        is_alone = self.alone_until == math.inf
        if (is_alone and not self.hits(role)) or (self.project.is_synchronous(role) and project.is_synchronous(role)):
            return None
        since = self.copied_until()
        if not is_alone:  # the store may have moved to the host since, and may fail over more than once
            return Allowance(self.began, since, retained=True)
        failover = self.find_failover(role)
        return Allowance(self.began, since, failover.at + VISIT_TIMEOUT_S, retained=True) if failover else None

    def explains_loss(self, role: str, oldest_write: float, now: float) -> bool:
        """Whether a failover that the budget forbids would have lost as much. It permits nothing, but identifies known faults."""
        has_moved = any(start.role == role and start.at > self.began and start.host not in self.placement[role]
                        for start in self.seen.starts)
        return has_moved and self.hits(role) and not self.justifies_failover(now) and oldest_write >= self.copied_until()

    def list_missing_alerts(self, now: float) -> Iterator[tuple[str, bool]]:
        """The subject of each alert that the receiver lacks or got late, and whether it is overdue."""
        end, expected = min(now, self.alone_until), []
        if self.budget.alert and self.is_noticeable:
            pattern = self.budget.alert.format(host=rf"({'|'.join(self.hosts)})\b")
            expected.append((self.fault, pattern, self.began + self.budget.alert_after_s, min(end, self.ended)))
        for store, role in STORES.items():
            if (failover := self.find_failover(role)) and any(self.began < loss.noticed < end for loss in self.seen.ledgers[store].losses):
                expected.append((f"lost-{store}", LOSS_ALERT.format(store=STORE_NAMES[store]), failover.at + LOSS_ALERT_AFTER_S, end))
        for subject, pattern, due, until in expected:
            arrived = self.seen.find_alert(pattern, self.began, due)
            is_overdue = self.seen.clock.between(due + EVALUATION_S, min(until, arrived)) > DELIVERY_S
            if is_overdue or arrived > now:
                yield subject, is_overdue

    def check_downtime(self, store: str, now: float) -> Iterator[Violation]:
        role, end = STORES[store], min(now, self.alone_until)
        failover, permitted = self.find_failover(role), self.permitted_downtime(store)
        phases = {"fault": (self.others, self.began, min(end, self.ended), permitted),
                  "recovery": (self.others + self.hosts, self.repaired, end, self.budget.recovery_s)}
        if failover and RECONNECT_S < permitted < ANY and not self.placement["web"] <= set(self.hosts):
            phases["failover"] = (self.others, failover.at, min(end, self.ended), RECONNECT_S)
        needs_failover = self.hits(role) and self.project.fails_over(role) and self.justifies_failover(now)
        for phase, (hosts, start, until, limit) in phases.items():
            seconds, error, host = max(((*self.seen.measure_downtime(host, store, start, until), host) for host in hosts),
                                       default=(0.0, "", ""))
            if seconds > limit:
                is_missing = phase == "fault" and needs_failover and not (failover and failover.at < until)
                yield Violation("no-failover" if is_missing else "downtime", store,
                                [f"phase={phase}", f"failover={'yes' if failover else 'no'}"],
                                f"visitors of {host} have failed for {seconds:.1f} s, and the budget is {limit} s: {error}")

    def summarize(self, now: float) -> str:
        end = min(now, self.alone_until)
        downtimes = {store: max(self.seen.measure_downtime(host, store, self.began, end)[0] for host in self.others or self.hosts)
                     for store in STORES}
        return (f"BUDGET {self.fault}: alone for {end - self.began:.0f} s, or {self.seen.clock.between(self.began, end):.0f} fair s; "
                + ", ".join(f"{store} down for {seconds:.1f}" for store, seconds in downtimes.items()))

    def check(self, now: float) -> Iterator[Violation]:
        """Checks all but the loss, which the ledgers do."""
        for subject, is_overdue in self.list_missing_alerts(now):
            if is_overdue:
                received = [f"after {n.at - self.began:.0f} s: {n.text}" for n in self.seen.notifications if n.firing and n.at > self.began]
                yield Violation("no-alert", subject, [], f"the receiver has only {received}")
        for store, role in STORES.items():
            yield from self.check_downtime(store, now)
            failover = self.find_failover(role)
            if not failover or self.seen.clock.has_stalled(self.began, failover.at):
                continue
            if not (self.hits(role) and self.justifies_failover(now)):
                yield Violation("needless-failover", store, [], f"{role} started on {failover.host} after {failover.at - self.began:.0f} s")
