#!/usr/bin/python3
"""bank_database.py KIND DATA SOCKET [PREFIX]: transfers money in a database, for the tests of standby copies.

It sends "PROCESS WHAT NUMBER TIME" to the datagram socket: `start` with the number of commits that it has found, or `corrupt` if their
sums are wrong, and then `ack` after commits. PREFIX is the directory where the database's packages are unpacked. With
BANK_IDLE in its environment it only starts the database.
"""
import contextlib
import glob
import os
import random
import signal
import socket
import sqlite3
import subprocess
import sys
import time

ACCOUNTS = 2000


def sqlite(data, _prefix=""):
    db = sqlite3.connect(data + "/bank.db", isolation_level=None)
    db.executescript("""PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; PRAGMA wal_autocheckpoint=100; BEGIN;
        CREATE TABLE IF NOT EXISTS accounts (id INTEGER PRIMARY KEY, balance, padding); CREATE TABLE IF NOT EXISTS commits (n);
        INSERT INTO commits SELECT 0 WHERE NOT EXISTS (SELECT 1 FROM commits);
        WITH RECURSIVE ids(id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM ids WHERE id < %d)
        INSERT OR IGNORE INTO accounts SELECT id, 0, randomblob(2000) FROM ids; COMMIT""" % (ACCOUNTS - 1))
    n, total = db.execute("SELECT (SELECT n FROM commits), sum(balance) FROM accounts").fetchone()
    yield n, total == n and db.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
    while True:
        db.execute("BEGIN")
        for change in (8, -7):
            db.execute("UPDATE accounts SET balance = balance + ? WHERE id = ?", (change, random.randrange(ACCOUNTS)))
        n = db.execute("UPDATE commits SET n = n + 1 RETURNING n").fetchall()[0][0]
        db.execute("COMMIT")
        yield n


@contextlib.contextmanager
def running(argv, stop=signal.SIGKILL, **options):
    process = subprocess.Popen(argv, text=True, **options)
    try:
        yield process
    finally:
        process.send_signal(stop)
        process.wait()


def await_server(server, probe):
    while subprocess.run(probe, capture_output=True, check=False).returncode:
        assert server.poll() is None, "the server has exited"
        time.sleep(0.05)


def query(client, statement):
    print(statement, file=client.stdin, flush=True)
    return [int(word) for word in client.stdout.readline().split()]


def postgres(data, prefix=""):
    programs = glob.glob(prefix + "/usr/lib/postgresql/*/bin")[0]
    directory, connect = data + "/pg", ["-h", "/tmp", "postgres"]
    if not os.path.exists(directory):
        subprocess.run([programs + "/initdb", "--data-checksums", "--auth=trust", directory], check=True)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(directory + "/postmaster.pid")  # a process of this container may have that number
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(running([programs + "/postgres", "-D", directory, "-k", "/tmp", "-h", ""], signal.SIGINT))
        await_server(server, [programs + "/pg_isready", *connect[:2]])
        client = stack.enter_context(running([programs + "/psql", "-qAtXF", " ", "-v", "ON_ERROR_STOP=1", *connect],
                                             stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        if query(client, "select count(*) from pg_indexes where indexname = 'pgbench_accounts_pkey';") == [0]:
            subprocess.run([programs + "/pgbench", "-qi", "-s", "2", *connect], check=True)
        n, *sums = query(client, """select count(*), coalesce(sum(delta), 0), (select sum(abalance) from pgbench_accounts),
            (select sum(tbalance) from pgbench_tellers), (select sum(bbalance) from pgbench_branches) from pgbench_history;""")
        yield n, len(set(sums)) == 1
        stack.enter_context(running([programs + "/pgbench", "-n", "-c", "2", "-R", "100", "-T", "86400", *connect]))
        while True:
            if (found := query(client, "select count(*) from pgbench_history;")[0]) > n:
                yield (n := found)
            time.sleep(0.02)


def mariadb(data, prefix=""):
    usr, directory = prefix + "/usr", data + "/mysql"
    os.environ["LD_LIBRARY_PATH"] = ":".join(glob.glob(usr + "/lib/*-linux-gnu"))
    options = ["--no-defaults", "--basedir=" + usr, "--datadir=" + directory, "--innodb-log-file-size=16M"]
    connect = [usr + "/bin/mariadb", "--no-defaults", "--socket=/tmp/mariadb", "--batch", "--skip-column-names", "--unbuffered"]
    os.makedirs(directory, exist_ok=True)
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(running([usr + "/sbin/mariadbd", *options, "--socket=/tmp/mariadb", "--skip-networking",
                                              "--skip-grant-tables", "--innodb-flush-method=O_DIRECT"], signal.SIGTERM))
        await_server(server, [*connect, "-e", "select 1"])
        client = stack.enter_context(running(connect, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        n, total = query(client, """create database if not exists bank; use bank;
            create table if not exists accounts (id int primary key, balance bigint, padding text);
            create table if not exists commits (id int primary key, n bigint); insert ignore into commits values (0, 0);
            insert ignore into accounts select seq, 0, repeat('x', 2000) from seq_0_to_%d;
            select (select n from commits), sum(balance) from accounts;""" % (ACCOUNTS - 1))
        yield n, total == n
        while True:
            yield query(client, """begin; update accounts set balance = balance + 8 where id = %d;
                update accounts set balance = balance - 7 where id = %d; update commits set n = n + 1; commit;
                select n from commits;""" % (random.randrange(ACCOUNTS), random.randrange(ACCOUNTS)))[0]


def main():
    kind, data, path, *prefix = sys.argv[1:]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    out = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    identity = os.urandom(4).hex()

    def tell(what, n):
        out.sendto(b"%s %s %d %f" % (identity.encode(), what, n, time.monotonic()), path)

    with contextlib.closing({"sqlite": sqlite, "postgres": postgres, "mariadb": mariadb}[kind](data, *prefix)) as commits:
        found, sound = next(commits)
        tell(b"start" if sound else b"corrupt", found)
        if "BANK_IDLE" in os.environ:
            signal.pause()
        for n in commits:
            tell(b"ack", n)
            time.sleep(0.02)


if __name__ == "__main__":
    main()
