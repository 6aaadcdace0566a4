"""A database with standby copies."""
from __future__ import annotations

import contextlib
import glob
import itertools
import os
import random
import shutil
import sqlite3
import sys
import tempfile
from collections.abc import Iterator

from lab import HOSTS
from nemesis import DATA_LOSS, POWER
from workload import Workload

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from copy_lab import Bank, host_image  # noqa: E402


class Copies(Workload):
    """SQLite with two copies fails over and is moved. It has one writer and right sums, and lost commits are kept aside."""
    name, clients, has_containers = "copies", (1,), True
    holds_s = (3, 15, 25, 25)  # a failover takes about 18 s
    # The copy of a disk's image is not atomic while a pool is unmounted, and a paused host cannot stop its writer in time.
    excluded_faults = (*DATA_LOSS, *POWER, "pause-host")

    def set_up(self) -> None:
        self.bank = Bank(f"{self.lab.directory}/bank", "db", "sqlite")
        self.apply(self.bank.service(host_image(f"{self.lab.directory}/images"), data={"copies": 2, "every": "1s"}))
        self.bank.await_writer(1)

    def step(self, client: int) -> None:
        if not self.stop.wait(random.uniform(5, 25)):
            self.command(random.choice(HOSTS), "volume", "move", "db", f"h{random.choice(HOSTS)}")

    def losses(self) -> list[int]:
        """The last commit of each writer whose successor lacks it."""
        last = [(w.acks[-1][0] if w.acks else w.found, after.found) for w, after in itertools.pairwise(self.bank.writers)]
        return [n for n, found in last if found < n]

    def summary(self) -> dict[str, int]:
        return {"starts": len(self.bank.writers), "failovers with a loss": len(self.losses())}

    def kept(self) -> Iterator[int]:
        """The last commit of every generation. Each daemon has its own mount namespace."""
        for host, daemon in self.lab.daemons.items():
            for path in glob.glob(f"/proc/{daemon.pid}/root{self.lab.data(host)}/data/_pool/*/live-*/*/data"):
                with tempfile.TemporaryDirectory() as scratch, contextlib.suppress(OSError, sqlite3.Error):  # one is being written
                    with contextlib.closing(sqlite3.connect(shutil.copytree(path, scratch + "/data") + "/bank.db")) as db:
                        yield db.execute("SELECT n FROM commits").fetchone()[0]

    def check(self) -> Iterator[str]:
        kept = set(self.kept())
        for old, new in itertools.pairwise(self.bank.writers):
            if old.acks and old.acks[-1][1] > new.started:
                yield f"one writer committed until {old.acks[-1][1]:.2f}, and the next started at {new.started:.2f}"
        yield from (f"wrong sums at commit {w.found}" for w in self.bank.writers if not w.sound)
        yield from (f"commit {n} is on no host; they have {sorted(kept)}" for n in self.losses() if not kept & {n, n + 1})
