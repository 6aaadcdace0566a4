"""Optional features, to find daemons that abort or hang with them."""
from __future__ import annotations

import os
import random
import sys
from collections.abc import Iterator

from lab import HOSTS
from workload import Workload

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from proxied import provide_haproxy  # noqa: E402

COMMANDS = ["why api", "health", "alerts", "heal", "graph", "conflicts", "commands", "exposure",
            "restart api/0", "registry stale", "audit", "sessions"]


class Features(Workload):
    """The audit log, healing, autoscaling and the mesh are on. The audit log verifies afterwards."""
    name, clients = "features", (1,)

    @staticmethod
    def prepare(directory: str) -> None:
        provide_haproxy(directory)

    def set_up(self) -> None:
        for feature in ("audit", "heal"):
            self.lab.run(HOSTS[0], feature, "on").check_returncode()
        api = {"service": "api", "scale": {"min": 2, "max": 4, "by": "cpu"}, "resources": {"cpu": 0.05}, "ports": {"http": "auto"},
               "run": {"exec": ["/usr/bin/python3", "-m", "http.server", "-b", "${addr}", "${port.http}"]},
               "check": {"http": "/", "every": "2s", "timeout": "1500ms"}}
        call = "curl -s -m 2 -o /dev/null -w '%{http_code}\\n' http://${mesh.api}/"
        calls = f"for n in $(seq 7200); do {call} >>{self.log()}; sleep 1; done"
        caller = {"service": "caller", "count": "every", "wants": ["api"], "run": {"exec": ["/bin/sh", "-c", calls]}}
        self.apply({**api, "mesh": "http"}, caller)

    def step(self, client: int) -> None:
        self.stop.wait(2)
        self.command(random.choice(HOSTS), *random.choice(COMMANDS).split())

    def summary(self) -> dict[str, int]:
        return {"commands": sum(request.ok for request in self.history), "mesh calls": self.log_lines().count(["200"])}

    def check(self) -> Iterator[str]:
        if not self.summary()["mesh calls"]:
            yield "no call through the mesh has succeeded"
        done = self.lab.run(HOSTS[0], "audit", "verify", timeout=60)
        if done.returncode:
            yield f"kith audit verify: {(done.stdout + done.stderr)[-600:]}"
