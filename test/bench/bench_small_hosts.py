"""A part of `scripts/bench cluster`: three hosts with little memory run a Compose stack behind the ingress.

Each host is a memory cgroup below this process's own. Its limit covers the daemon, HAProxy, the containers and the page
cache that they cause, but not a kernel or an operating system.
"""
import argparse
import contextlib
import os
import pathlib
import re
import time
from collections.abc import Iterator

import procfs
from bench_rows import Rows
from cluster import Failed, Skipped, wait
from ingress_lab import IngressLab

LIMITS_MIB = (256, 128)
MUST_MIB = 60
REQUESTS = 500  # to each host
SETTLE_S = 15
PROJECT = """
name: shop
services:
  web:
    image: %(image)s
    expose: [80]
    deploy: {replicas: 3}
    depends_on: [store]
    healthcheck: {test: [CMD, test, -r, /srv/ok], interval: 2s}
    x-kith: {ingress: shop.example}
  store:
    image: %(image)s
    volumes: ["data:/data"]
volumes:
  data:
"""


class MemoryGroup:
    """A new group of cgroup v1's memory controller, or of cgroup v2 where this process's group may have one."""

    def __init__(self, name: str, limit_mib: int) -> None:
        own = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8").splitlines())
        self.v1 = "memory" in own
        self.path = pathlib.Path("/sys/fs/cgroup/memory" + own["memory"] if self.v1 else "/sys/fs/cgroup" + own[""], name)
        try:
            self.path.mkdir()
            (self.path / ("memory.limit_in_bytes" if self.v1 else "memory.max")).write_text(str(limit_mib << 20), encoding="ascii")
        except OSError as error:
            self.remove()
            raise Skipped(f"cannot create a memory cgroup at {self.path}: {error.strerror}") from error

    def prefix(self) -> list[str]:
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs")]

    def pids(self) -> list[int]:
        return [int(pid) for file in self.path.rglob("cgroup.procs") for pid in file.read_text(encoding="ascii").split()]

    def oom_kills(self) -> int:
        files = self.path.rglob("memory.oom_control") if self.v1 else [self.path / "memory.events"]
        return sum(int(count) for file in files for count in re.findall(r"^oom_kill (\d+)", file.read_text(encoding="ascii"), re.M))

    def remove(self) -> None:
        for directory, _, _ in os.walk(self.path, topdown=False):
            with contextlib.suppress(OSError):
                os.rmdir(directory)


@contextlib.contextmanager
def memory_group(name: str, limit_mib: int) -> Iterator[MemoryGroup]:
    group = MemoryGroup(name, limit_mib)
    try:
        yield group
    finally:
        with contextlib.suppress(Failed):
            wait("the processes of a host to exit", lambda: not group.pids(), 10)
        group.remove()


def overhead_mib(group: MemoryGroup) -> dict[str, float]:
    """PSS by program, of everything outside the containers."""
    found: dict[str, float] = {}
    for pid in group.pids():
        with contextlib.suppress(OSError):  # a health check has exited
            if os.readlink(f"/proc/{pid}/ns/pid") == os.readlink("/proc/self/ns/pid"):
                name = os.path.basename(os.readlink(f"/proc/{pid}/exe"))
                found[name] = found.get(name, 0) + procfs.memory_mib(pid, "Pss")
    return found


def run_stack(rows: Rows, limit_mib: int) -> None:
    case = f"{limit_mib} MiB"
    with contextlib.ExitStack() as stack:
        groups = [stack.enter_context(memory_group(f"kith-bench-{os.getpid()}-{number}", limit_mib)) for number in range(3)]
        lab = IngressLab()
        stack.enter_context(lab)
        for peer, group in zip(lab.peers, groups):
            peer.prefix = group.prefix()
        project = pathlib.Path(lab.folder, "compose.yaml")
        project.write_text(PROJECT % {"image": lab.probe_image()}, encoding="utf-8")
        lab.start().wait_alive(60)
        lab.peers[0].kith("deploy", "-f", str(project), timeout=300)
        failed = 0
        for peer in lab.peers:
            wait(f"the ingress of {peer.name}", lambda: lab.fetch(peer.addr, "shop", "/cgi-bin/who")[:1] != "!", 120)
            failed += sum(lab.fetch(peer.addr, "shop", "/cgi-bin/who").startswith("!") for _ in range(REQUESTS))
        time.sleep(SETTLE_S)
        rows.add(case, f"failed of {3 * REQUESTS} requests", "n", failed, 0)
        rows.add(case, "processes killed for memory", "n", sum(group.oom_kills() for group in groups), 0)
        hosts = [overhead_mib(group) for group in groups]
        rows.add(case, "all but the containers, largest host", "MiB", max(sum(host.values()) for host in hosts), MUST_MIB)
        rows.add(case, "the same, three hosts together", "MiB", sum(sum(host.values()) for host in hosts))
        for host in hosts:
            for name, mib in sorted(host.items()):
                rows.add(case, f"of a host: {name}", "MiB", mib)


def small_hosts(rows: Rows, _options: argparse.Namespace) -> None:
    for limit_mib in LIMITS_MIB:
        run_stack(rows, limit_mib)
