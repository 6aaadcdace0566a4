"""Three servers with their own networks, processes and disks, in namespaces that have no route to the outside."""
from __future__ import annotations

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / directory) for directory in ("scripts/lib", "test/support/labs", "test/chaos", "test/operator")]
from cluster import Failed, wait  # noqa: E402
from copy_lab import isolate_mounts  # noqa: E402
from proxied import provide_haproxy  # noqa: E402
from servers import Server, make_network, remove_cgroups  # noqa: E402


def run_isolated(script: str, *arguments: str, build: str | None = None) -> list[Any]:
    """Runs a script in namespaces of its own, where it can download nothing. Returns the lines of JSON that it prints."""
    isolate_mounts()
    done = subprocess.run(["unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc", "--kill-child", "bash", "-c", '"$@"; exit',
                           "init", sys.executable, script, *arguments], stdout=subprocess.PIPE, text=True, check=False,
                          env=os.environ | ({"KITH_BUILD": os.path.abspath(build)} if build else {}))
    if done.returncode:
        raise Failed(f"{script} has failed")
    return [json.loads(line) for line in done.stdout.splitlines()]


class Hosts:
    def __init__(self, directory: Path, disks: int, plain_pools: bool = False) -> None:
        self.directory, self.build = directory, os.environ.get("KITH_BUILD", str(ROOT / "build"))
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(directory), "KITH_DIR": str(directory / "keys")}
        self.servers = [Server(directory, number, self.build, disks, plain_pools) for number in (1, 2, 3)]

    def run(self, *command: str) -> str:
        done = subprocess.run(command, env=self.environment, capture_output=True, text=True, timeout=600, check=False)
        if done.returncode:
            raise Failed(f"{' '.join(command)}: {done.stdout}{done.stderr}")
        return done.stdout

    def kith(self, *words: str, via: Server | None = None) -> str:
        server = via or next(server for server in self.servers if server.daemon and not server.faults)
        return self.run(*server.command(f"{self.build}/kith", "-a", f"{server.data}/kithd.sock", *words))

    def query(self, *words: str, via: Server | None = None) -> Any:
        return json.loads(self.kith("-o", "json", *words, via=via))

    def start(self) -> None:
        make_network(self.directory)
        self.run(f"{self.build}/kith", "cluster", "init")
        for server in self.servers:
            self.run(f"{self.build}/kith", "token", "new", "--out", str(server.token), "--seed", self.servers[0].address,
                     *["--founder"] * (server.number == 1))
            server.power_on()
            server.start_daemon()
        self.await_voters()

    def save_logs(self) -> None:
        saved = tempfile.mkdtemp(prefix="kith-bench-logs-")
        for server in self.servers:
            shutil.copy(f"{server.data}.log", saved)
            Path(saved, f"{server.name}.events").write_text(self.kith("events", "-n", "200", via=server))
        print(f"the logs of that round are in {saved}", file=sys.stderr)

    def await_voters(self) -> None:
        wait("three voters", lambda: all(self.query("info", via=s)["counters"].get("keys.voters_there") == 3 for s in self.servers),
             90, 0.5)


@contextlib.contextmanager
def started_hosts(disks: int = 1, ingress: bool = False, plain_pools: bool = False) -> Iterator[Hosts]:
    with tempfile.TemporaryDirectory(prefix="kith-bench-") as directory:
        os.chmod(directory, 0o755)
        if ingress:
            provide_haproxy(directory)
        hosts = Hosts(Path(directory), disks, plain_pools)
        try:
            hosts.start()
            yield hosts
        except Failed:
            for words in (["volumes"], ["instances"], ["events", "-n", "40"]):
                print(hosts.kith(*words), file=sys.stderr)
            raise
        finally:
            for server in hosts.servers:
                server.power_off()
            remove_cgroups(hosts.directory)
