"""Three servers with their own networks and disks, and a client that commits to PostgreSQL through one of them."""
from __future__ import annotations

import contextlib
import itertools
import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / directory) for directory in ("scripts/lib", "test/support/labs", "test/chaos", "test/operator")]
from bench_rows import Rows  # noqa: E402
from cluster import Failed, Skipped, wait  # noqa: E402
from copy_lab import isolate_mounts  # noqa: E402
from servers import Server, make_network  # noqa: E402

try:
    import psycopg2
except ImportError:
    psycopg2 = None

PASSWORD = "correct-horse"
RECONNECT_S = 0.25
LOSS_OF_CONNECTION = {"connect_timeout": 2, "tcp_user_timeout": 5000, "keepalives_idle": 2, "keepalives_interval": 1}


def measure_isolated(rows: Rows, script: str, *arguments: str) -> None:
    """Runs a script in namespaces of its own, and adds the rows that it prints with report()."""
    if not psycopg2:
        raise Skipped("the client needs Debian's python3-psycopg2")
    isolate_mounts()
    done = subprocess.run(["unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc", "--kill-child", "bash", "-c", '"$@"; exit',
                           "init", sys.executable, script, *arguments], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        raise Failed(f"{script} has failed")
    for line in done.stdout.splitlines():
        rows.add(*json.loads(line))


def report(case: str, metric: str, unit: str, value: float, must: float | None = None) -> None:
    print(json.dumps([case, metric, unit, value, must]), flush=True)
    print(f"{case}: {metric}: {value:.2f} {unit}", file=sys.stderr)


class Hosts:
    def __init__(self, directory: Path, disks: int) -> None:
        self.directory, self.build = directory, os.environ.get("KITH_BUILD", str(ROOT / "build"))
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(directory), "KITH_DIR": str(directory / "keys")}
        self.servers = [Server(directory, number, self.build, disks) for number in (1, 2, 3)]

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

    def await_voters(self) -> None:
        wait("three voters", lambda: all(self.query("info", via=s)["counters"].get("keys.voters_there") == 3 for s in self.servers),
             90, 0.5)


@contextlib.contextmanager
def started_hosts(disks: int = 1) -> Iterator[Hosts]:
    with tempfile.TemporaryDirectory(prefix="kith-bench-") as directory:
        os.chmod(directory, 0o755)
        hosts = Hosts(Path(directory), disks)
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


class Client:
    """Inserts numbers. Like a pool of connections, it opens another one while those that it has make no progress."""
    numbers = itertools.count()

    def __init__(self, address: str, port: int = 5432) -> None:
        self.options = {"host": address, "port": port, "user": "postgres", "password": PASSWORD, **LOSS_OF_CONNECTION}
        self.acknowledged: list[tuple[float, int]] = []
        self.current: object = None  # the newest connection
        self.stopped = threading.Event()
        wait("the table", self.create_table, 120, 0.5)
        threading.Thread(target=self.keep_connected, daemon=True).start()
        self.await_commit()

    def execute(self, statement: str) -> list[Any]:
        try:
            with contextlib.closing(psycopg2.connect(**self.options)) as connection, connection, connection.cursor() as cursor:
                cursor.execute(statement)
                return [row[0] for row in cursor]
        except psycopg2.Error as error:
            raise Failed(str(error)) from error

    def create_table(self) -> bool:
        return bool(self.execute("CREATE TABLE IF NOT EXISTS numbers (n bigint); SELECT 1"))

    def insert(self) -> None:
        with contextlib.suppress(psycopg2.Error), contextlib.closing(psycopg2.connect(**self.options)) as connection:
            connection.autocommit, self.current = True, connection
            while not self.stopped.wait(0.02) and self.current is connection:
                number = next(self.numbers)
                connection.cursor().execute("INSERT INTO numbers VALUES (%s)", [number])
                self.acknowledged.append((time.monotonic(), number))

    def keep_connected(self) -> None:
        while not self.stopped.wait(RECONNECT_S):
            if not self.acknowledged or self.acknowledged[-1][0] < time.monotonic() - RECONNECT_S:
                threading.Thread(target=self.insert, daemon=True).start()

    def await_commit(self) -> None:
        count = len(self.acknowledged)
        wait("commits", lambda: len(self.acknowledged) > count + 20, 120, 0.1)

    def finish(self) -> tuple[float, list[float]]:
        """The longest time without a commit, and when the lost commits were acknowledged."""
        self.await_commit()
        self.stopped.set()
        acknowledged = list(self.acknowledged)
        present = set(self.execute("SELECT n FROM numbers"))
        return max(b[0] - a[0] for a, b in itertools.pairwise(acknowledged)), [at for at, n in acknowledged if n not in present]
