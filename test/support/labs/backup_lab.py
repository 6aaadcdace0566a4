"""Clusters with backups, and a SQLite database that shows whether a backup is of one instant."""
import contextlib
import os
import pathlib
import shutil
import sqlite3
import subprocess
from typing import Any

from cluster import Cluster, Failed, Skipped, expect, wait

# Transfers between 2,000 accounts, as fast as it can. `acknowledged` has the number of the last commit.
BANK = r"""
import os, random, sqlite3, sys, time
os.chdir(sys.argv[1])
db = sqlite3.connect("bank.db", isolation_level=None)
db.executescript('''PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF; PRAGMA wal_autocheckpoint=50; BEGIN;
    CREATE TABLE IF NOT EXISTS accounts (id INTEGER PRIMARY KEY, balance, padding); CREATE TABLE IF NOT EXISTS commits (n);
    INSERT INTO commits SELECT 0 WHERE NOT EXISTS (SELECT 1 FROM commits);
    WITH RECURSIVE ids(id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM ids WHERE id < 1999)
    INSERT OR IGNORE INTO accounts SELECT id, 100, randomblob(2000) FROM ids; COMMIT''')
acknowledged = os.open("acknowledged", os.O_WRONLY | os.O_CREAT, 0o644)
while True:
    db.execute("BEGIN")
    for change in (7, -7):
        db.execute("UPDATE accounts SET balance = balance + ? WHERE id = ?", (change, random.randrange(2000)))
    n = db.execute("UPDATE commits SET n = n + 1 RETURNING n").fetchall()[0][0]
    db.execute("COMMIT")
    os.pwrite(acknowledged, b"%012d" % n, 0)
    time.sleep(0.002)
"""


class Backups:
    """The backups of a cluster, in a directory of the test."""

    def __init__(self, cluster: Cluster, target: str = "") -> None:
        for program in ("restic", "rsync"):
            if not shutil.which(program):
                raise Skipped("no %s here" % program)
        self.use(cluster)
        self.target = pathlib.Path(target or self.directory / "backups")
        self.target.mkdir(exist_ok=True)

    def use(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.directory = pathlib.Path(cluster.folder)
        self.password = pathlib.Path(cluster.operator, "backup-password")

    def kith(self, *words: str) -> str:
        return str(self.cluster.running()[0].kith(*words, timeout=300))

    def refusal(self, reason: str, *words: str) -> None:
        done = self.cluster.running()[0].kith(*words, check=False, timeout=300)
        expect("`kith %s`: %s" % (" ".join(words), done.stdout + done.stderr), (done.returncode != 0, reason in done.stderr), (True, True))

    def write(self, name: str, text: str) -> str:
        (self.directory / name).write_text(text, encoding="utf-8")
        return str(self.directory / name)

    def bank(self, name: str, backup: str, more: str = "") -> str:
        """The path of a service file."""
        return self.write(name + ".yaml", 'service: %s\nrun: {exec: [/usr/bin/python3, %s, "${data}"]}\nmin_up: 100ms\nbackup: %s\n%s'
                          % (name, self.write("bank.py", BANK), backup, more))

    def status(self, service: str) -> dict[str, Any]:
        return dict(self.cluster.running()[0].ask("backups", service)[0])

    def await_state(self, service: str, state: str, text: str = "") -> dict[str, Any]:
        try:
            wait("the backups of %s to be %s" % (service, state),
                 lambda: (found := self.status(service))["state"] == state and text in found["message"], 180)
        except Failed as e:
            raise Failed("%s: %s" % (e, self.status(service))) from e
        return self.status(service)

    def instance(self, service: str) -> dict[str, Any]:
        found = wait("a healthy instance of " + service,
                     lambda: [i for i in self.cluster.running()[0].ask("instances", service) if i["state"] == "running"], 120)
        return dict(found[0])

    def holder(self, service: str) -> Any:
        host = self.instance(service)["node_name"]
        return next(peer for peer in self.cluster.peers if peer.name == host)

    def data(self, service: str) -> pathlib.Path:
        return pathlib.Path(self.holder(service).data, "data", service, "0")

    def restic(self, service: str, *words: str) -> str:
        done = subprocess.run(["restic", "--no-cache", "-r", self.target / service, "-p", self.password, *words], capture_output=True,
                              text=True, check=False, timeout=300)
        if done.returncode:
            raise Failed("restic %s: %s" % (" ".join(words), done.stderr))
        return done.stdout

    def extract(self, service: str, snapshot: str) -> pathlib.Path:
        """By restic alone, as a user without a cluster would."""
        self.restic(service, "restore", snapshot, "--target", str(self.directory / snapshot))
        return self.directory / snapshot


def commits(directory: pathlib.Path) -> int:
    """The number of the last commit that a running bank has acknowledged."""
    return int(wait("a commit", lambda: os.path.exists(directory / "acknowledged") and (directory / "acknowledged").read_bytes(), 60))


def audit(directory: pathlib.Path) -> int:
    """Checks a copy of a bank, and returns the number of its last commit."""
    acknowledged = int((directory / "acknowledged").read_bytes())
    with contextlib.closing(sqlite3.connect(directory / "bank.db")) as db:
        expect("SQLite's integrity check", db.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
        expect("the sum of the accounts", db.execute("SELECT sum(balance) FROM accounts").fetchone()[0], 200000)
        last = int(db.execute("SELECT n FROM commits").fetchone()[0])
    expect("commit %d is the acknowledged one, %d, or the next" % (last, acknowledged), last - acknowledged in (0, 1), True)
    return last
