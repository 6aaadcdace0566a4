"""Whether memory, descriptors and processes level off during 200 deploys and as many job runs on three hosts.

Each deploy replaces a site behind the ingress, and a service whose volume has a standby copy. Caches fill up in
the first half, so the last quarter is compared with the third. The memory of kithd includes its events, and the rows
of commands and versions.
"""
from __future__ import annotations

import collections
import contextlib
import json
import os
import re
import sys
from pathlib import Path

from postgres_hosts import measure_isolated, report
from server_hosts import Hosts, started_hosts  # it extends sys.path

import images
from bench_rows import Rows
from proxied import debian_haproxy

DEPLOYS = 200
LASTING = ("kithd", "haproxy")
# The unit, and the permitted growth on all hosts together. A leak of one for each deploy would make 50.
LIMITS = {"memory of kithd": ("MiB", 1.5), "memory of haproxy": ("MiB", 1.5), "descriptors": ("", 10), "processes": ("", 2),
          "threads": ("", 4), "mounts": ("", 2)}


def deploy(hosts: Hosts, release: int) -> None:
    common: dict[str, object] = {"image": f"oci:{hosts.directory}/images:site", "init": True, "environment": {"RELEASE": str(release)}}
    server = dict(common, command=["httpd", "-f", "-p", "8000", "-h", "/data"], restart="always", expose=[8000])
    file = hosts.directory / "compose.yaml"
    file.write_text(json.dumps({"name": "shop", "volumes": {"pages": {}}, "services": {
        "web": {**server, "x-kith": {"min_up": "200ms", "ingress": "shop.example"}},
        "store": {**server, "volumes": ["pages:/data"], "x-kith": {"min_up": "200ms", "data": {"copies": 1}}},
        "report": {**common, "command": ["echo", "done"], "x-kith": {"job": "manual"}}}}))
    hosts.kith("deploy", "-f", str(file), "--timeout", "5m")
    hosts.kith("run", "shop-report")


def take_sample(hosts: Hosts) -> dict[str, float]:
    used: dict[str, float] = collections.defaultdict(float)
    for server in hosts.servers:
        used["mounts"] += len(Path(f"/proc/{server.init}/mounts").read_text().splitlines())
        for process in Path(f"/proc/{server.init}/root/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                status = dict(re.findall(r"^(\w+):\s*(\S+)", (process / "status").read_text(), re.M))
                used["processes"] += 1
                used["threads"] += int(status["Threads"])
                used["descriptors"] += len(os.listdir(process / "fd"))
                if status["Name"] in LASTING:
                    used[f"memory of {status['Name']}"] += int(status.get("RssAnon", 0)) / 1024
    return used


def main(deploys: str) -> None:
    case, quarter, samples = f"{deploys} deploys and job runs", max(int(deploys) // 4, 1), []
    with started_hosts(ingress=True) as hosts:
        images.write_image(f"{hosts.directory}/images", "site", [images.layer({"data": None})], {"Env": ["PATH=/bin"]})
        for release in range(1, 4 * quarter + 1):
            deploy(hosts, release)
            samples.append(take_sample(hosts))
            if release % 10 == 0:
                print(f"{release}:", ", ".join(f"{name} {samples[-1][name]:.1f}" for name in LIMITS), file=sys.stderr)
    for name, (unit, limit) in LIMITS.items():
        # The minimum leaves out the helpers and containers that happen to run during a sample.
        third, last = (min(sample[name] for sample in samples[n * quarter:(n + 1) * quarter]) for n in (2, 3))
        report(case, name, unit, last)
        report(case, f"{name}, growth", unit, last - third, limit)


def measure(rows: Rows, rounds: int | None, against: str | None) -> None:
    debian_haproxy()  # the hosts cannot download it
    measure_isolated(rows, __file__, str(rounds or DEPLOYS), against=against)


if __name__ == "__main__":
    main(*sys.argv[1:])
