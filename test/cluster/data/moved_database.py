#!/usr/bin/python3
"""moved_database.py KIND DATA ACKS [POSTGRES_BIN]: counts up in a database, for the tests of moves.

It appends "start N TIME" to ACKS with the number that it found, and "ack N TIME" after each commit.
"""
import ctypes
import mmap
import os
import signal
import sqlite3
import subprocess
import sys
import time


def mapped(data):
    fd = os.open(data + "/counter", os.O_RDWR | os.O_CREAT)
    if not os.fstat(fd).st_size:
        os.write(fd, b"%012d" % 0)
    page = mmap.mmap(fd, 12)
    n = int(page[:])
    while True:
        yield n
        n += 1
        page[:] = b"%012d" % n


def lmdb(data):
    class Value(ctypes.Structure):
        _fields_ = [("size", ctypes.c_size_t), ("data", ctypes.c_char_p)]

    write_map, no_sync = 0x80000, 0x10000
    lib, env, txn, dbi = ctypes.CDLL("liblmdb.so.0"), ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_uint()
    key, value, step = Value(1, b"n"), Value(), 0
    assert lib.mdb_env_create(ctypes.byref(env)) == 0 and lib.mdb_env_open(env, data.encode(), write_map | no_sync, 0o600) == 0
    while True:
        assert lib.mdb_txn_begin(env, None, 0, ctypes.byref(txn)) == 0 and lib.mdb_dbi_open(txn, None, 0, ctypes.byref(dbi)) == 0
        n = step + (int(value.data) if lib.mdb_get(txn, dbi, ctypes.byref(key), ctypes.byref(value)) == 0 else 0)
        assert lib.mdb_put(txn, dbi, ctypes.byref(key), ctypes.byref(Value(13, b"%012d" % n)), 0) == 0 and lib.mdb_txn_commit(txn) == 0
        yield n
        step = 1


def sqlite(data):
    db = sqlite3.connect(data + "/db", isolation_level=None)
    db.executescript("pragma journal_mode=wal; pragma mmap_size=10000000; create table if not exists t (n integer primary key)")
    while True:
        yield db.execute("select count(*) from t").fetchone()[0]
        db.execute("insert into t default values")


def postgres(data, programs):
    directory, socket = data + "/pg", "@kith-moved-%d" % os.getpid()
    if not os.path.exists(directory):
        subprocess.run([programs + "/initdb", "--no-sync", "--wal-segsize=1", "--auth=trust", directory], check=True)
    server = subprocess.Popen([programs + "/postgres", "-D", directory, "-k", socket, "-h", "", "-c", "shared_buffers=1MB"])
    while subprocess.run([programs + "/pg_isready", "-q", "-h", socket], check=False).returncode:
        assert server.poll() is None
        time.sleep(0.05)
    client = subprocess.Popen([programs + "/psql", "-qAtX", "-v", "ON_ERROR_STOP=1", "-h", socket, "postgres"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    try:
        statement = "create table if not exists t (n serial);"
        while True:
            print(statement, "select count(*) from t;", file=client.stdin, flush=True)
            yield int(client.stdout.readline())
            statement = "insert into t default values;"
    finally:
        client.kill()
        server.send_signal(signal.SIGINT)
        server.wait()


def main():
    kind, data, acks, *more = sys.argv[1:]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    out = os.open(acks, os.O_WRONLY | os.O_APPEND)
    numbers = {"mapped": mapped, "lmdb": lmdb, "sqlite": sqlite, "postgres": postgres}[kind](data, *more)
    try:
        for count, n in enumerate(numbers):
            os.write(out, b"%s %d %f\n" % (b"ack" if count else b"start", n, time.monotonic()))
            time.sleep(0.05)
    finally:
        numbers.close()


if __name__ == "__main__":
    main()
