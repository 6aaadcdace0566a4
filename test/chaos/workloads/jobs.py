"""Runs of jobs."""
from __future__ import annotations

import collections
import random
from collections.abc import Iterator
from typing import Any

from lab import HOSTS, wait
from workload import Workload


class Jobs(Workload):
    """No run starts twice. A `once` job runs, or is reported as lost or failed. Periodic jobs continue after the faults."""
    name, clients = "jobs", (1, 2)
    PERIODIC = {"tick": {"every": "2s"}, "tock": {"every": "2s", "overlap": "queue"}}

    def job(self, name: str, times: object) -> dict[str, Any]:
        return {"service": name, "job": times, "run": {"exec": ["/bin/sh", "-c", f"echo {name} $KITH_INSTANCE >>{self.log()}; sleep 0.5"]}}

    def set_up(self) -> None:
        self.reported: set[str] = set()
        self.apply(*(self.job(name, times) for name, times in self.PERIODIC.items()))

    def collect_events(self, host: int) -> None:
        """A host keeps them in memory only."""
        events = self.lab.query(host, "events", "-n", "1000", timeout=2) or []
        self.reported.update(event["subject"] for event in events if event["what"] == "job-lost")

    def step(self, client: int) -> None:
        if client == 1:
            self.stop.wait(random.uniform(2, 8))
            self.command(random.choice(HOSTS), "apply", "-", text=self.document(self.job(f"once-{next(self.numbers)}", "once")))
            return
        for host in HOSTS:
            self.stop.wait(0.3)
            self.collect_events(host)

    def runs(self) -> collections.Counter[str]:
        return collections.Counter(name for name, _ in self.log_lines())

    def unaccounted(self) -> list[str]:
        """A run that was killed before it logged its line is on record with its result."""
        for host in HOSTS:
            self.collect_events(host)
        ran = self.runs()
        return [job["service"] for job in self.lab.query(HOSTS[0], "jobs") or []
                if job["service"].startswith("once-") and job["service"] not in {*ran, *self.reported}
                and job["result"] not in ("failed", "stopped", "lost")]

    def summary(self) -> dict[str, int]:
        return {"runs": self.runs().total(), "lost": len(self.reported)}

    def check(self) -> Iterator[str]:
        before = self.runs()
        if not wait(lambda: all(self.runs()[name] > before[name] for name in self.PERIODIC), 90):  # a lost run blocks its job for 60 s
            yield "a periodic job no longer runs"
        if not wait(lambda: not self.unaccounted(), 90, 1):
            yield f"these jobs never ran, and no event reports that: {', '.join(self.unaccounted())}"
        for (name, run), count in collections.Counter((name, run) for name, run in self.log_lines()).items():
            if count > 1:
                yield f"run {run} of {name} started {count} times"
