"""A client that commits to PostgreSQL through one of the servers of server_hosts.py, and the rows that it yields."""
from __future__ import annotations

import contextlib
import itertools
import json
import sys
import threading
import time
from typing import Any

from server_hosts import run_isolated  # it extends sys.path

from bench_rows import Rows
from cluster import Failed, Skipped, wait

try:
    import psycopg2
except ImportError:
    psycopg2 = None

PASSWORD = "correct-horse"
RECONNECT_S = 0.25
# Only the writer gives up early, to find a new host. A query that checks something is not a test of the machine's speed.
WRITER_TIMEOUT_S = 2
LOSS_OF_CONNECTION = {"connect_timeout": 30, "tcp_user_timeout": 5000, "keepalives_idle": 2, "keepalives_interval": 1}


def measure_isolated(rows: Rows, script: str, *arguments: str, against: str | None = None) -> None:
    """Runs a script in namespaces of its own, and adds the rows that it prints with report(). `against` is a second build."""
    if not psycopg2:
        raise Skipped("the client needs Debian's python3-psycopg2")
    for case, metric, unit, value, must in run_isolated(script, *arguments, build=against) if against else []:
        rows.row(case, metric, unit, must, versus=against, own=True).peer_values.append(value)
    for row in run_isolated(script, *arguments):
        rows.add(*row)


def report(case: str, metric: str, unit: str, value: float, must: float | None = None) -> None:
    print(json.dumps([case, metric, unit, value, must]), flush=True)
    print(f"{case}: {metric}: {value:.2f} {unit}", file=sys.stderr)


class Client:
    """Inserts numbers. Like a pool of connections, it opens another one while those that it has make no progress."""
    numbers = itertools.count()

    def __init__(self, address: str, port: int = 5432) -> None:
        self.options = {"host": address, "port": port, "user": "postgres", "password": PASSWORD, **LOSS_OF_CONNECTION}
        self.acknowledged: list[tuple[float, int]] = []
        self.current: object = None  # the newest connection
        self.reconnects = True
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

    def administer(self, *statements: str) -> None:
        """Runs each outside a transaction, as ALTER SYSTEM requires."""
        try:
            with contextlib.closing(psycopg2.connect(**self.options)) as connection:
                connection.autocommit = True
                for statement in statements:
                    connection.cursor().execute(statement)
        except psycopg2.Error as error:
            raise Failed(str(error)) from error

    def create_table(self) -> bool:
        return bool(self.execute("CREATE TABLE IF NOT EXISTS numbers (n bigint); SELECT 1"))

    def insert(self) -> None:
        options = self.options | {"connect_timeout": WRITER_TIMEOUT_S}
        with contextlib.suppress(psycopg2.Error), contextlib.closing(psycopg2.connect(**options)) as connection:
            connection.autocommit, self.current = True, connection
            while not self.stopped.wait(0.02) and self.current is connection:
                number = next(self.numbers)
                connection.cursor().execute("INSERT INTO numbers VALUES (%s)", [number])
                self.acknowledged.append((time.monotonic(), number))

    def keep_connected(self) -> None:
        while not self.stopped.wait(RECONNECT_S):
            if self.reconnects and (not self.acknowledged or self.acknowledged[-1][0] < time.monotonic() - RECONNECT_S):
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
