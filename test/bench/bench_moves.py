"""scripts/bench data --rows move: the downtime of a volume without copies. $KITH_MOVE_MB sets its size."""
import os
import shlex

from bench_rows import Rows
from copy_lab import CopyCluster, sh

FILE_BYTES = 1_000_000
# Runs beside the database, and stops with it. It writes to every hundredth file.
CHANGER = "while sleep 0.2; do for f in /data/ballast/*00; do [ -w $f ] && date +%N 1<>$f; done; done"


def plain_move(rows: Rows, rounds: int | None) -> None:
    size_mb = int(os.environ.get("KITH_MOVE_MB", "2000"))
    case = "move without copies, %g GB, 1 %% changing" % (size_mb / 1000)
    with CopyCluster(3, net="127.2.195") as cluster:
        cluster.start().wait_alive(60)
        bank = cluster.bank("db")
        run = bank.service(cluster.image)["run"]
        cluster.deploy(bank, run=run | {"exec": ["sh", "-c", "%s & exec %s" % (CHANGER, shlex.join(run["exec"]))]})
        bank.await_writer(1)
        sh("sh", "-c", 'umask 0 && mkdir "$0" && head -c %dMB /dev/urandom | split -d -a 6 -b %d - "$0/" && sync -f "$0"'
           % (size_mb, FILE_BYTES), cluster.files("db") + "/ballast")
        for _ in range(rounds or 3):
            starts = len(bank.writers)
            cluster.run("volume", "move", "db", "--wait")
            lost, down = bank.handover(starts + 1)
            rows.add(case, "downtime", "s", down, 5)
            rows.add(case, "commits lost", "s", lost, 0)
