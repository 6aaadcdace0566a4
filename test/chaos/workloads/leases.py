"""Services with `partition: quorum`."""
from __future__ import annotations

import itertools
import random
from collections.abc import Iterator, Sequence
from typing import Any, ClassVar

from lab import HOSTS, wait
from workload import Process, Workload


class Quorum(Workload):
    """Two processes of one slot never run at the same time, and fencing numbers rise. One of the two services ignores SIGTERM."""
    name, partition = "quorum", "quorum"
    clients: ClassVar[Sequence[int]] = ()

    def services(self) -> list[dict[str, Any]]:
        return [{"service": f"{self.name}-{mode}", "count": 2, "partition": self.partition, "stop": {"grace": "1s"},
                 "run": self.writer(mode, mode + "/${slot}")} for mode in ("fence", "deaf")]

    def set_up(self) -> None:
        self.apply(*self.services())

    def summary(self) -> dict[str, int]:
        return {**super().summary(), "processes": sum(map(len, self.processes().values()))}

    def was_paused(self, process: Process, at: float) -> bool:
        """A machine that was paused as a whole runs on for a moment. That is what fencing numbers are for."""
        return any(fault.kind == "pause-host" and process.host in fault.hosts and fault.begin < at < fault.end for fault in self.faults)

    def check(self) -> Iterator[str]:
        for slot, processes in self.processes().items():
            for old, new in itertools.combinations(processes, 2):
                if self.was_paused(old, new.times[0]) or self.was_paused(new, old.times[0]):
                    continue
                if self.partition == "quorum" and new.numbers[0] <= old.numbers[0]:
                    yield f"{slot}: fencing number {new.numbers[0]} follows {old.numbers[0]}"
                if old.times[-1] > new.times[0]:
                    yield f"{slot}: h{old.host} ran until {old.times[-1]:.2f}, and h{new.host} from {new.times[0]:.2f}"


class BusyQuorum(Quorum):
    """The same while an operator restarts, moves, scales, stops, removes and re-creates the services at any host."""
    name, clients = "busy-quorum", (1,)

    def step(self, client: int) -> None:
        self.stop.wait(random.uniform(1, 6))
        service, host = random.choice(self.services()), random.choice(HOSTS)
        name = service["service"]
        plans = [[f"restart {name}"], [f"move {name}/{random.randrange(2)} h{random.choice(HOSTS)}"],
                 [f"scale {name} 1", f"scale {name} 2"], [f"stop {name}", f"start {name}"], [f"rm --force {name}", "apply -"]]
        for line in random.choice(plans):
            self.command(host, *line.split(), text=self.document(service))
            self.stop.wait(random.uniform(0, 1.5))

    def restore(self) -> None:
        # A removal at another host would otherwise win against the apply below.
        wait(lambda: len({str([(s["name"], s["version"]) for s in self.lab.query(host, "services") or []]) for host in HOSTS}) == 1, 10)
        self.apply(*self.services())
        for service in self.services():
            self.lab.run(HOSTS[0], "start", service["service"])
            self.lab.run(HOSTS[0], "scale", service["service"], "2")


class Available(Quorum):
    """Control: with `partition: available` both sides of a partition run a slot."""
    name, is_control, partition = "available", True, "available"
