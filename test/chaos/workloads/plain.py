"""Writes and commands that one host takes on its own."""
from __future__ import annotations

import collections
import json
import random
import time
from collections.abc import Iterator
from typing import Any

from lab import HOSTS, NOT_SENT, wait
from nemesis import DATA_LOSS, Fault
from workload import Request, Workload


class Plain(Workload):
    """Acknowledged puts, deletes and applies are in effect on all hosts in the end. Of applies that expect one version, one succeeds."""
    name = "plain"

    @staticmethod
    def service(name: str, number: int) -> dict[str, Any]:
        return {"service": name, "count": 0, "run": {"exec": ["/bin/sleep", str(number)]}}

    def set_up(self) -> None:
        self.keys: dict[int, list[str]] = {host: [] for host in HOSTS}  # that each client has written
        self.apply(self.service("shared", 0))

    def step(self, client: int) -> None:
        time.sleep(random.uniform(0, 0.5))
        number, choice, keys = next(self.numbers), random.random(), self.keys[client]
        if choice < 0.04:
            self.command(client, "apply", "-", text=self.document(self.service(f"s{number}", number)), creates=f"s{number}")
        elif choice < 0.1:
            if version := (self.lab.query(client, "service", "shared", timeout=3) or {}).get("version"):
                self.command(client, "apply", "--expect", version, "-", text=self.document(self.service("shared", number)), expects=version)
        elif choice < 0.3 and keys:
            key = keys.pop(random.choice([-1, random.randrange(len(keys))]))  # often at a host that has not received it yet
            self.http("delete", random.choice(HOSTS), "DELETE", f"/v1/kv/{key}", deletes=key)
        elif self.http("put", client, "PUT", f"/v1/kv/plain/{number}", "x", creates=f"plain/{number}").ok:
            keys.append(f"plain/{number}")

    def view(self, host: int) -> set[str]:
        status, text = self.lab.http(host, "GET", "/v1/kv/plain/?keys")
        return {*(json.loads(text) if status == 200 else []), *(service["name"] for service in self.lab.query(host, "services") or [])}

    def lost_with_its_disk(self, request: Request) -> bool:
        """Only that disk is guaranteed. The write may not have spread if a fault lay between it and the loss."""
        for loss in self.faults:
            if loss.kind in DATA_LOSS and request.host in loss.hosts and request.call < self.loses_data_by(loss):
                return not any(self.was_calm(start, start + 3) for start in range(int(request.answer) + 1, int(loss.begin) - 3))
        return False

    @staticmethod
    def loses_data_by(loss: Fault) -> float:
        """A forgotten host takes writes after its return, until it learns that it was forgotten."""
        return loss.end + 5 if loss.kind == "forget" else loss.begin + 1

    def was_calm(self, begin: float, end: float) -> bool:
        return not any(fault.begin < end and begin < fault.end + 2 for fault in self.faults)

    def check(self) -> Iterator[str]:
        if not wait(lambda: all(self.view(host) == self.view(HOSTS[0]) for host in HOSTS), 40, 1):
            yield "the hosts have different keys or services"
        present = self.view(HOSTS[0])
        deleted = {request.notes.get("deletes") for request in self.history if request.status != NOT_SENT}
        acknowledged = [request for request in self.history if request.ok]
        for request in acknowledged:
            missing = "creates" in request.notes and request.notes["creates"] not in present and request.notes["creates"] not in deleted
            if (missing or request.notes.get("deletes") in present) and not self.lost_with_its_disk(request):
                yield f"{request.kind} {request.notes} at h{request.host}, acknowledged at {request.answer:.2f}, is not in effect"
        for version, count in collections.Counter(request.notes.get("expects") for request in acknowledged).items():
            if version and count > 1:
                yield f"{count} applies that expected version {version} took effect"
