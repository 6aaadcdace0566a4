"""Violations, and the list of known faults that they are compared with."""
from __future__ import annotations

import dataclasses
import shlex
from pathlib import Path

REPLAYS = Path(__file__).with_name("replays")
KNOWN_FAULTS = Path(__file__).with_name("known-faults.txt")


@dataclasses.dataclass
class Violation:
    check: str
    subject: str
    facts: list[str]  # the circumstances, each as NAME=VALUE
    detail: str
    steps_begun: int = 0

    def __str__(self) -> str:
        return f"{self.check} {self.subject} [{' '.join(self.facts)}]: {self.detail}"


@dataclasses.dataclass
class KnownFault:
    """A condition is a fact, or with a leading ~ a part of the detail. The subject and a fact may list alternatives with |."""
    replay: str
    area: str
    check: str
    subject: str
    conditions: list[str]

    def matches(self, violation: Violation) -> bool:
        def holds(condition: str) -> bool:
            return condition[1:] in violation.detail if condition[0] == "~" else not set(violation.facts).isdisjoint(condition.split("|"))

        return violation.check == self.check and violation.subject in self.subject.split("|") and all(map(holds, self.conditions))


def known_faults() -> list[KnownFault]:
    rows = (shlex.split(line, comments=True) for line in KNOWN_FAULTS.read_text().splitlines())
    return [KnownFault(row[0], row[1], row[2], row[3], row[4:]) for row in rows if row]


def known_as(violation: Violation) -> str:
    """The name of its replay; empty for a new fault."""
    return next((fault.replay for fault in known_faults() if fault.matches(violation)), "")
