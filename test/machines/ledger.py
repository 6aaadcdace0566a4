"""Clients of PostgreSQL outside the machines, and their record of the commits that it has acknowledged."""
import contextlib
import threading
import time

import psycopg2

from cluster import Failed, expect
from lab import until
from machine import SLOWDOWN

INTERVAL_S = 0.4 * SLOWDOWN


@contextlib.contextmanager
def connect(machine):
    """A cursor through the machine's published port, on which each statement is a transaction."""
    try:
        with contextlib.closing(psycopg2.connect(host=machine.address, user="postgres", sslmode="disable", gssencmode="disable",
                                                 connect_timeout=20, tcp_user_timeout=20000, keepalives_idle=5,
                                                 keepalives_interval=5)) as connection:
            connection.autocommit = True
            yield connection.cursor()
    except psycopg2.Error as e:
        raise Failed("PostgreSQL through %s: %s" % (machine.name, e)) from e


def stored_rows(machine):
    with connect(machine) as cursor:
        cursor.execute("select n from ledger")
        return {n for n, in cursor}


class Ledger:
    """Commits through every machine, including one that is going down. A row is the time in ns at which it was sent."""

    def __init__(self, lab):
        self.lab = lab
        self.acknowledged = []  # (row, machine)
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.commit_through, args=(machine,), daemon=True) for machine in lab.machines]
        lab.clients.callback(self.stopping.set)
        for thread in self.threads:
            thread.start()
        self.await_commits(lab.running())

    def commit_through(self, machine):
        while not self.stopping.wait(2 * INTERVAL_S):
            with contextlib.suppress(Failed), connect(machine) as cursor:
                while not self.stopping.wait(INTERVAL_S):
                    row = time.time_ns()
                    cursor.execute("insert into ledger values (%s)", [row])
                    self.acknowledged.append((row, machine))

    def rows(self):
        return {row for row, _ in list(self.acknowledged)}

    def await_commits(self, machines):
        since = time.time_ns()
        until("commits through " + ", ".join(machine.name for machine in machines),
              lambda: set(machines) <= {machine for row, machine in list(self.acknowledged) if row > since})

    def finish(self):
        """Stops the clients once all of them commit again. Returns the acknowledged rows that the database lacks."""
        self.await_commits(self.lab.running())
        self.stopping.set()
        until("the clients to stop", lambda: not any(thread.is_alive() for thread in self.threads))
        lost = self.rows() - until("the rows", lambda: stored_rows(self.lab.running()[0]))
        print("   %d commits acknowledged, %d lost" % (len(self.acknowledged), len(lost)), flush=True)
        return lost

    def expect_no_loss(self):
        expect("lost commits", self.finish(), set())
