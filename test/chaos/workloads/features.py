"""Optional features, to find daemons that abort or hang with them."""
from __future__ import annotations

import random
import shutil
from collections.abc import Iterator

from lab import HOSTS
from workload import Workload

COMMANDS = ["why api", "health", "alerts", "heal", "graph", "conflicts", "commands", "exposure",
            "restart api/0", "registry stale", "audit", "sessions"]


class Features(Workload):
    """The audit log, healing and autoscaling are on, and the mesh if HAProxy is installed. The audit log verifies afterwards."""
    name, clients = "features", (1,)

    def set_up(self) -> None:
        for feature in ("audit", "heal"):
            self.lab.run(HOSTS[0], feature, "on").check_returncode()
        api = {"service": "api", "scale": {"min": 2, "max": 4, "by": "cpu"}, "resources": {"cpu": 0.05}, "ports": {"http": "auto"},
               "run": {"exec": ["/usr/bin/python3", "-m", "http.server", "-b", "${addr}", "${port.http}"]},
               "check": {"http": "/", "every": "2s", "timeout": "1500ms"}}
        call = "curl -s -m 2 -o /dev/null -w '%{http_code}\\n' http://${mesh.api}/"
        calls = f"for n in $(seq 7200); do {call} >>{self.log()}; sleep 1; done"
        caller = {"service": "caller", "count": "every", "wants": ["api"], "run": {"exec": ["/bin/sh", "-c", calls]}}
        if shutil.which("haproxy"):
            self.apply({**api, "mesh": "http"}, caller)
        else:
            self.apply(api)

    def step(self, client: int) -> None:
        self.stop.wait(2)
        self.command(random.choice(HOSTS), *random.choice(COMMANDS).split())

    def summary(self) -> dict[str, int]:
        return {"commands": sum(request.ok for request in self.history), "mesh calls": self.log_lines().count(["200"])}

    def check(self) -> Iterator[str]:
        done = self.lab.run(HOSTS[0], "audit", "verify", timeout=60)
        if done.returncode:
            yield f"kith audit verify: {(done.stdout + done.stderr)[-600:]}"
