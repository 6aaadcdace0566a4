"""The acknowledged writes of one store, kept outside the cluster, and the losses that the operator permits."""
from __future__ import annotations

import dataclasses
import math
import threading
from collections.abc import Iterable


@dataclasses.dataclass
class Allowance:
    """The writes of that period may be missing in a loss that is noticed after `begins`."""
    begins: float
    written_since: float
    written_until: float = math.inf
    retained: bool = False  # their disk survives, and nobody has asked to discard them

    def covers(self, written: float) -> bool:
        return self.written_since <= written <= self.written_until


@dataclasses.dataclass
class Loss:
    noticed: float
    writes: dict[int, float]
    emptied: bool  # no earlier write of the ledger remained


class Ledger:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.acknowledged: dict[int, float] = {}  # when; a write leaves this once it is found missing
        self.total = 0
        self.losses: list[Loss] = []
        self.allowances: list[Allowance] = []

    def acknowledge(self, number: int, sent: float, received: float, present: Iterable[int]) -> None:
        """`present` is what the store held after that write. It has to include all that was acknowledged before the request."""
        found = set(present)
        with self.lock:
            missing = {n: at for n, at in self.acknowledged.items() if at < sent and n not in found}
            for n in missing:
                del self.acknowledged[n]
            if missing:
                self.losses.append(Loss(received, missing, all(at > max(missing.values()) for at in self.acknowledged.values())))
            self.acknowledged[number] = received
            self.total += 1

    def take_losses(self) -> tuple[list[int], set[int]]:
        """The lost writes that no allowance covers, and those that have to be in the retained data."""
        with self.lock:
            lost = [(number, written, loss.noticed) for loss in self.losses for number, written in loss.writes.items()]
            self.losses = []
        forbidden, retained = [], set()
        for number, written, noticed in lost:
            covering = [allowance for allowance in self.allowances if allowance.covers(written)]
            if not any(allowance.begins <= noticed for allowance in covering):
                forbidden.append(number)
            elif all(allowance.retained for allowance in covering):  # a later command may have deleted the retained data too
                retained.add(number)
        return sorted(forbidden), retained
