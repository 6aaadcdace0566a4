"""Time as it would pass on an idle machine. Budgets use it, so that a busy test machine is not taken for a slow cluster."""
from __future__ import annotations

import hashlib
import math
import os
import time
from pathlib import Path

INTERVAL_S = 0.5
BURST_S = 0.008  # longer than the scheduler's slice, which a waking thread gets even on a busy machine
MAX_STRETCH = 6  # so that a cluster that causes the load itself still runs out of time
OVERLOAD_STRETCH = 4  # beyond it, a working site may miss the timeouts of its visitors
STALL_S = 2  # a lease of 5 s may expire in such a pause
BLOCK = bytes(1 << 20)


class FairClock:
    def __init__(self) -> None:
        self.samples: list[tuple[float, float, float]] = []  # start, end, and the part of that time that does not count
        self.stalls: list[tuple[float, float]] = []

    def record(self, began: float, ended: float, cpu_share: float) -> None:
        """Records a probe that should have taken INTERVAL_S, and got that share of a CPU.

        A recovery mostly waits for timers, so it slows down less than a computation does.
        """
        speed = min(1, math.sqrt(cpu_share) * INTERVAL_S / max(ended - began, INTERVAL_S))
        self.samples.append((began, ended, 1 - max(speed, 1 / MAX_STRETCH)))
        if ended - began > INTERVAL_S + STALL_S:
            self.stalls.append((began, ended))

    def probe(self, file: Path) -> None:
        """Sleeps, computes, and syncs a file outside the servers' disks."""
        began = time.time()
        time.sleep(INTERVAL_S - BURST_S)
        awake, used = time.monotonic(), time.thread_time()
        while time.thread_time() - used < BURST_S:
            hashlib.sha512(BLOCK)  # it releases the interpreter's lock
        cpu_share = (time.thread_time() - used) / (time.monotonic() - awake)
        with file.open("wb", buffering=0) as output:
            output.write(b"probe")
            os.fsync(output)
        self.record(began, time.time(), cpu_share)

    def between(self, start: float, end: float) -> float:
        """The probe that is still running counts as slow, so that a budget that is spent stays spent."""
        samples = list(self.samples)
        samples += [(ended, end, 1 - 1 / MAX_STRETCH) for _, ended, _ in samples[-1:]]
        return end - start - sum(max(0, min(end, ended) - max(start, began)) * discount
                                 for began, ended, discount in samples if start < ended and began < end)

    def since(self, start: float) -> float:
        return self.between(start, time.time())

    def before(self, end: float, seconds: float) -> float:
        """The wall time that is so many fair seconds before `end`."""
        start = end - seconds
        while (lacking := seconds - self.between(start, end)) > 0.01:
            start -= lacking
        return start

    def stretch(self, seconds: float) -> float:
        """The wall time for a timeout, if the load stays as it was."""
        now = time.time()
        return now - self.before(now, seconds)

    def sleep(self, seconds: float) -> None:
        began = time.time()
        while self.since(began) < seconds:
            time.sleep(INTERVAL_S)

    def explains_error(self, error: str, start: float, end: float) -> bool:
        return "timed out" in error and self.between(start, end) * OVERLOAD_STRETCH < end - start

    def has_stalled(self, start: float, end: float) -> bool:
        return any(began < end and start < ended for began, ended in self.stalls)
