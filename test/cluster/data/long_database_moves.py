#!/usr/bin/python3
"""LMDB, SQLite and PostgreSQL move between hosts under writes, sixteen at a time."""
import glob
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, finish, on, story  # noqa: E402
from fetch import POSTGRES_VERSION, fetched  # noqa: E402
from separate_hosts import SeparateHosts  # noqa: E402

ROUNDS = 13
KINDS = ["lmdb"] * 6 + ["sqlite"] * 6 + ["postgres"] * 4


def postgres_programs(cluster):
    """The service's user may not be allowed into the checkout, so unpacked programs are copied."""
    if installed := glob.glob("/usr/lib/postgresql/*/bin/initdb"):
        return os.path.dirname(installed[0])
    path = f"usr/lib/postgresql/{POSTGRES_VERSION}/bin"
    unpacked = fetched([f"postgresql-{POSTGRES_VERSION}", f"postgresql-client-{POSTGRES_VERSION}"], path)
    return os.path.join(shutil.copytree(unpacked.removesuffix(path), os.path.join(cluster.folder, "postgresql"), symlinks=True), path)


def every_acknowledged_write_arrives(cluster):
    """208 moves between hosts with different user ids keep every write and every owner."""
    programs = postgres_programs(cluster)
    names = ["%s%d" % (kind, n) for n, kind in enumerate(KINDS)]
    for name, kind in zip(names, KINDS, strict=True):
        cluster.start_database(name, kind, *([programs] if kind == "postgres" else []))
    for _ in range(ROUNDS):
        cluster.move_all(names)
    for name in names:
        expect("moves of " + name, len(cluster.check_writes(name)), ROUNDS)


def main():
    with SeparateHosts(3) as cluster:
        cluster.start()
        cluster.wait_alive(30)
        return story(*on(cluster, every_acknowledged_write_arrives))


if __name__ == "__main__":
    finish(main)
