"""The acknowledged writes of one store, kept outside the cluster, and the losses that have a valid excuse."""
from __future__ import annotations

import dataclasses
import math
import threading
from collections.abc import Iterable


@dataclasses.dataclass
class Excuse:
    """Writes from `written_since` on may be missing in a loss that is noticed between `begins` and `ends`."""
    written_since: float
    begins: float
    ends: float = math.inf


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
        self.excuses: list[Excuse] = []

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

    def excuse(self, written_since: float, begins: float) -> Excuse:
        self.excuses.append(Excuse(written_since, begins))
        return self.excuses[-1]

    def end_excuses(self, at: float) -> None:
        """Call it when the store has settled, so that an old excuse cannot hide a later loss."""
        for excuse in self.excuses:
            excuse.ends = min(excuse.ends, at)

    def take_unexcused(self) -> list[int]:
        with self.lock:
            lost, self.losses = self.unexcused(), []
        return lost

    def unexcused(self) -> list[int]:
        return sorted(n for loss in self.losses for n, at in loss.writes.items()
                      if not any(e.begins <= loss.noticed <= e.ends and at >= e.written_since for e in self.excuses))
