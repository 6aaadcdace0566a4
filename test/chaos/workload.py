"""What all workloads share.

To add one, put a subclass of Workload with a `name` into a module of workloads/, and the name into SOAK in run.py. Its `step` is
called in a loop by one thread for each entry of `clients`, while the faults happen. Its `check` judges the history afterwards.
"""
from __future__ import annotations

import collections
import dataclasses
import itertools
import json
import os
import shutil
import threading
from collections.abc import Iterator, Sequence
from typing import Any, ClassVar

from lab import HOSTS, Lab, now
from nemesis import HOLD_S, Fault


@dataclasses.dataclass
class Request:
    kind: str
    host: int
    call: float
    answer: float
    status: int  # of HTTP; of a command, 200 for success and 0 otherwise
    text: str
    notes: dict[str, Any]

    @property
    def ok(self) -> bool:
        return self.status == 200


@dataclasses.dataclass
class Process:
    """The lines that one writer.py logged."""
    host: int
    times: list[float] = dataclasses.field(default_factory=list)
    numbers: list[int] = dataclasses.field(default_factory=list)


class Workload:
    name: ClassVar[str]
    clients: ClassVar[Sequence[int]] = HOSTS
    is_control: ClassVar[bool] = False  # it expects what Kith does not guarantee, so its check has to find violations
    holds_s: ClassVar[tuple[float, ...]] = HOLD_S  # how long faults last
    has_containers: ClassVar[bool] = False
    excluded_faults: ClassVar[Sequence[str]] = ()
    by_name: ClassVar[dict[str, type[Workload]]] = {}

    def __init_subclass__(cls) -> None:
        Workload.by_name[cls.name] = cls

    def __init__(self, lab: Lab, stop: threading.Event, faults: list[Fault]) -> None:
        self.lab, self.stop, self.faults = lab, stop, faults
        self.history: list[Request] = []
        self.numbers = itertools.count(1)

    @staticmethod
    def prepare(directory: str) -> None:
        """Before the daemons start."""

    def set_up(self) -> None:
        """Before the first fault."""

    def step(self, client: int) -> None:
        raise NotImplementedError

    def restore(self) -> None:
        """After the last step: undoes what would keep a service from being healthy."""

    def check(self) -> Iterator[str]:
        """The violations. The cluster is healthy, and can be queried."""
        raise NotImplementedError

    def summary(self) -> dict[str, int]:
        """What happened. A workload whose counts are all zero has tested nothing, and fails."""
        return dict(collections.Counter(request.kind for request in self.history if request.ok))

    def http(self, kind: str, host: int, method: str, path: str, body: object = None, **notes: Any) -> Request:
        call = now()
        status, text = self.lab.http(host, method, path, body)
        request = Request(kind, host, call, now(), status, text.strip(), notes)
        self.history.append(request)
        return request

    def command(self, host: int, *words: str, text: str = "", **notes: Any) -> Request:
        call = now()
        done = self.lab.run(host, *words, text=text, timeout=6)
        status, output = 0 if done.returncode else 200, (done.stdout + done.stderr)[:200]
        request = Request(words[0], host, call, now(), status, output, {"words": words, **notes})
        self.history.append(request)
        return request

    @staticmethod
    def document(*services: dict[str, Any]) -> str:
        """A service file."""
        return "\n---\n".join(map(json.dumps, services))

    def apply(self, *services: dict[str, Any]) -> None:
        done = self.lab.run(HOSTS[0], "apply", "--ack", "all", "-", text=self.document(*services))
        if done.returncode:
            raise RuntimeError(f"{self.name}: {done.stderr}")

    def log(self) -> str:
        """The path of a file that this workload's services can append to."""
        path = f"{self.lab.shared}/{self.name}"
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT))
        os.chmod(path, 0o666)
        return path

    def log_lines(self) -> list[list[str]]:
        with open(self.log(), encoding="ascii") as file:
            return [line.split() for line in file if line.endswith("\n")]

    def writer(self, mode: str, slot: str, *data: str) -> dict[str, list[str]]:
        """The `run` of a service. Its user may be unable to read the checkout, so the program is copied."""
        program = shutil.copy(os.path.join(os.path.dirname(os.path.abspath(__file__)), "writer.py"), self.lab.directory)
        os.chmod(program, 0o644)
        return {"exec": ["/usr/bin/python3", "-S", program, mode, self.log(), "${addr}", slot, *data]}

    def processes(self) -> dict[str, list[Process]]:
        """The writers of each slot, in the order of their first lines."""
        slots: dict[str, dict[tuple[str, str], Process]] = collections.defaultdict(dict)
        for slot, address, pid, number, at in self.log_lines():
            process = slots[slot].setdefault((address, pid), Process(int(address.rsplit(".", 1)[1])))
            process.times.append(float(at))
            process.numbers.append(int(number))
        return {slot: sorted(found.values(), key=lambda process: process.times[0]) for slot, found in slots.items()}
