"""What runs on the servers according to /proc. Nothing here asks Kith."""
from __future__ import annotations

import contextlib
import dataclasses
import glob
import json
import os
import re
import threading
import time
from collections.abc import Callable
from pathlib import Path

from incidents import Start
from project import STACK
from servers import Server

MAIN_COMMAND = re.compile(rb"(python3\0/app/application.py|postgres)\0")


@dataclasses.dataclass
class Container:
    pid: int
    server: Server | None  # None under Docker
    variables: dict[str, str]
    release: int
    settings: str
    is_scratch: bool = False  # of the drill of one service, which has no KITH_DRILL

    @property
    def role(self) -> str:
        return self.variables["APP_ROLE"]

    @property
    def stack(self) -> str:
        return "drill-" * (self.is_scratch or "KITH_DRILL" in self.variables) + self.variables["APP_STACK"]

    def is_frozen(self) -> bool:
        """Also true once it has exited."""
        group = read_proc(self.pid, "cgroup").decode().partition("0::")[2].strip()
        for root in ("/sys/fs/cgroup", "/sys/fs/cgroup/unified"):
            with contextlib.suppress(OSError):
                if Path(f"{root}{group}/cgroup.freeze").read_text() == "1\n":
                    return True
        return not read_proc(self.pid, "cmdline")


def read_proc(pid: int, name: str) -> bytes:
    """Empty if the process or the file is gone."""
    try:
        with open(f"/proc/{pid}/{name}", "rb", buffering=0) as file:
            return file.read()
    except OSError:
        return b""


def mounted_volumes(pid: int) -> set[tuple[bytes, ...]]:
    """The device and the source directory of each volume that the process has mounted."""
    mounts = (line.split() for line in read_proc(pid, "mountinfo").splitlines())
    return {tuple(fields[2:4]) for fields in mounts if fields[4] == b"/data" or fields[4].startswith(b"/var/lib/postgresql")}


def count_seccomp_filters(pid: int) -> int | None:
    """None if the process is gone."""
    found = re.search(rb"Seccomp_filters:\s+(\d+)", read_proc(pid, "status"))
    return int(found[1]) if found else None


def is_main_process(pid: int) -> bool:
    return bool(MAIN_COMMAND.fullmatch(read_proc(pid, "cmdline")))


def pid_namespace(pid: int) -> str:
    try:
        return os.readlink(f"/proc/{pid}/ns/pid")
    except OSError:
        return ""


def ancestors(pid: int) -> list[int]:
    fields = read_proc(pid, "stat").rpartition(b")")[2].split()
    return [int(fields[1]), *ancestors(int(fields[1]))] if fields else []


def list_pids() -> list[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdigit()]


def descendants(roots: set[int]) -> list[int]:
    return [pid for pid in list_pids() if not roots.isdisjoint(ancestors(pid))]


def send_signal(pids: list[int], number: int) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


class ProcessTable:
    def __init__(self, list_servers: Callable[[], list[Server]], starts: list[Start]) -> None:
        self.list_servers, self.starts = list_servers, starts
        self.seen: dict[int, Container] = {}  # in the order of their starts, including those that have exited
        self.cgroups: set[str] = set()
        self.drilled: Container | None = None  # while its service is drilled
        self.lock = threading.Lock()

    def inspect(self, pid: int) -> None:
        parents = ancestors(pid)
        variables = dict(entry.partition("=")[::2] for entry in read_proc(pid, "environ").decode(errors="replace").split("\0"))
        namespaces = set(map(pid_namespace, parents)) - {""}
        container = Container(pid, next((s for s in self.list_servers() if pid_namespace(s.init) in namespaces), None), variables,
                              json.loads(read_proc(pid, "root/app/release.json") or "{}").get("number", 0),
                              read_proc(pid, "root/etc/app.conf").decode())
        if (drilled := self.drilled) and variables.get("APP_ROLE") == drilled.role:
            own, real = mounted_volumes(pid), mounted_volumes(drilled.pid)
            container.is_scratch = bool(own and real) and own.isdisjoint(real)
        # A backend of PostgreSQL has the command line of its parent for a moment.
        if "APP_ROLE" in variables and parents and parents[0] not in self.seen and is_main_process(pid):
            self.seen[pid] = container
            if container.server and container.stack == STACK:
                self.starts.append(Start(time.time(), container.role, container.server.name))
            self.cgroups |= {line.split(":", 2)[2] for line in read_proc(pid, "cgroup").decode().split() if "kith-instances/" in line}

    def scan(self) -> list[Container]:
        """The containers that run now. All of them ran at one instant."""
        with self.lock:
            pids = [pid for pid in list_pids() if is_main_process(pid)]
            for pid in pids:
                if pid not in self.seen:
                    self.inspect(pid)
            return [self.seen[pid] for pid in pids if pid in self.seen and read_proc(pid, "cmdline")]

    def remove_cgroups(self) -> None:
        """A power loss leaves them behind, because the servers share the kernel."""
        for group in sorted(self.cgroups, reverse=True):
            for path in glob.glob(f"/sys/fs/cgroup{group}") + glob.glob(f"/sys/fs/cgroup/*{group}"):
                with contextlib.suppress(OSError):
                    Path(path).rmdir()
