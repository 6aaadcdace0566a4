"""Services with persistent data."""
from __future__ import annotations

import itertools
import random
from collections.abc import Iterator

from lab import HOSTS
from nemesis import DATA_LOSS, POWER
from workload import Workload


class Data(Workload):
    """Counters with `data: state` are moved and drained all the time. Each has one writer, which continues where the last one stopped."""
    name, clients = "data", (1,)
    excluded_faults = (*DATA_LOSS, *POWER)  # the counters have one copy, and are not synced
    MODES = ("inplace", "rename", "mmap")

    def set_up(self) -> None:
        self.apply(*({"service": mode, "data": "state", "stop": {"grace": "1s"}, "run": self.writer(mode, mode, "${data}")}
                     for mode in self.MODES))

    def step(self, client: int) -> None:
        self.stop.wait(random.uniform(0.3, 2.5))
        host, target = random.choice(HOSTS), f"h{random.choice(HOSTS)}"
        if random.random() < 0.12:
            self.command(host, "drain", target)
            self.stop.wait(random.uniform(1, 5))
            self.command(host, "undrain", target)
        else:
            self.command(host, "move", f"{random.choice(self.MODES)}/0", target)

    def restore(self) -> None:
        for host in HOSTS:
            self.lab.run(host, "undrain", f"h{host}")

    def summary(self) -> dict[str, int]:
        return {"moves": sum(old.host != new.host for processes in self.processes().values() for old, new in itertools.pairwise(processes))}

    def check(self) -> Iterator[str]:
        for slot, processes in self.processes().items():
            for old, new in itertools.pairwise(processes):
                if old.times[-1] > new.times[0]:
                    yield f"{slot}: h{old.host} wrote until {old.times[-1]:.2f}, and h{new.host} from {new.times[0]:.2f}"
                elif new.numbers[0] <= old.numbers[-1]:
                    yield f"{slot}: h{old.host} logged {old.numbers[-1]}, and h{new.host} wrote {new.numbers[0]} at {new.times[0]:.2f}"
