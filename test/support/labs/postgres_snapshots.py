"""Debian's PostgreSQL 15, which knows nothing of Kith, loads a server and then recovers its snapshots. Needs root."""
from __future__ import annotations

import contextlib
import os
import shlex
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import app_images
from cluster import expect, expect_in, expect_not_in
from copy_lab import sh
from debian_hosts import cached
from fetch import DEBIAN_13, fetched

PROGRAMS = "KITH_POSTGRES_PROGRAMS"
# Each transaction of pgbench adds one amount to all four tables.
IS_CONSISTENT = ("SELECT 'balanced=' || (count(DISTINCT total) = 1) FROM (SELECT sum(abalance) total FROM pgbench_accounts UNION ALL "
                 "SELECT sum(tbalance) FROM pgbench_tellers UNION ALL SELECT sum(bbalance) FROM pgbench_branches UNION ALL "
                 "SELECT coalesce(sum(delta), 0) FROM pgbench_history) totals\n"
                 "CREATE EXTENSION IF NOT EXISTS amcheck\n"
                 "SELECT bt_index_parent_check('pgbench_accounts_pkey', true), 'indexed=' || true\n")


def borrow_from_image() -> str:
    """Debian 13 has no PostgreSQL 15. Returns a directory of scripts that run the image's programs with the image's libraries."""
    layout = app_images.layout("postgres")
    root = cached("postgres-root", layout, lambda new: sh("umoci", "raw", "unpack", "--image", layout + ":postgres", str(new)))
    [loader] = root.glob("usr/lib/*-linux-gnu/ld-linux*.so.?")

    def write_scripts(new: Path) -> None:
        new.mkdir()
        for path in root.glob("usr/lib/postgresql/15/bin/*"):
            command = shlex.join(map(str, [loader, "--library-path", loader.parent, path]))
            (new / path.name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
            (new / path.name).chmod(0o755)

    return str(cached("postgres-programs", root, write_scripts))


def program(name: str) -> str:
    """Call it once outside the test's network namespaces: it may download."""
    if PROGRAMS not in os.environ:
        os.environ[PROGRAMS] = (borrow_from_image() if DEBIAN_13 else
                                fetched(["postgresql-15", "postgresql-client-15"], "usr/lib/postgresql/15/bin"))
    return f"{os.environ[PROGRAMS]}/{name}"


@contextlib.contextmanager
def checkpointing_load(address: str, password: str, commits_per_s: int, pause_ms: int) -> Iterator[None]:
    """The server recycles a segment and completes a checkpoint after each pause."""
    pgbench = ["env", f"PGPASSWORD={password}", "PGUSER=postgres", program("pgbench"), "-h", address]
    sh(*pgbench, "-qi", "-I", "dtGp")
    with tempfile.NamedTemporaryFile("w") as script, contextlib.ExitStack() as running:
        print(f"SELECT pg_switch_wal();\nCHECKPOINT;\n\\sleep {pause_ms} ms", file=script, flush=True)
        loads = [running.enter_context(subprocess.Popen([*pgbench, "-n", "-T", "7200", *options], stdout=subprocess.DEVNULL))
                 for options in (["-c", "2", "-R", str(commits_per_s)], ["-f", script.name])]
        for load in loads:
            running.callback(load.kill)
        yield
        expect("the statuses of the loads", [load.poll() for load in loads], [None, None])


def expect_recovery(pgdata: Path) -> None:
    """Takes a copy of a snapshot from the time of checkpointing_load()."""
    expect("pg_wal is a link", (pgdata / "pg_wal").is_symlink(), False)
    for name in ("postgresql.auto.conf", "pg_hba.conf"):
        expect_not_in(name, "kith", (pgdata / name).read_text())
    (pgdata / "postmaster.pid").unlink(missing_ok=True)
    sh("chown", "-R", "root:root", str(pgdata))
    # The server refuses to run as root, and another user may not be let into the checkout.
    done = subprocess.run(["unshare", "--map-user=1", "--map-group=1", program("postgres"), "--single", "-F", "-D", pgdata, "postgres"],
                          input=IS_CONSISTENT, capture_output=True, text=True, timeout=120, check=False)
    for result in ("balanced=true", "indexed=true"):
        expect_in("the recovered database", result, done.stdout + done.stderr)
