"""PostgreSQL with `data.sync` on Debian 12's kernel, whose btrfs has to send the sealed snapshots. Each step follows the previous one."""
import json
import pathlib
import subprocess
import tempfile

import postgres_snapshots
import shop
from cluster import expect
from copy_lab import sh
from copy_steps import POOL
from lab import until
from ledger import Ledger
from machine import SLOWDOWN

SNAPSHOTS = 20
DATABASE = {"image": "db:1", "pull_policy": "never", "ports": ["5432:5432"], "volumes": ["rows:/data"], "environment": {"PGDATA": "/data"},
            "stop_grace_period": "2m",
            "x-kith": {"data": {"copies": 1, "sync": "postgres", "every": "1s", "lease": "20s", "max_loss": "10m"}}}


def await_protection(lab):
    """Returns the home and the standby."""
    volume = until("a protected database", lambda: (volume := lab.volume(shop.VOLUME, via=lab.c))["sync"]["protected"] and volume)
    return lab.named(volume["host"]), lab.named(volume["sync"]["standby"])


def copy_newest_snapshot(machine, seen, directory):
    """Returns False if there is no new one, or if it was deleted before the copy began."""
    path = machine.do(f"ls -d {POOL}/*/snap/*/d/*/data 2>/dev/null | tail -n 1")
    if not path or path in seen:
        return False
    seen.add(path)
    sh("find", directory, "-mindepth", "1", "-delete")
    # The shared lock is that of pool_subvolume_pin(). On an emulated CPU, a copy can take longer than a snapshot is kept.
    script = f"exec 9<{pathlib.PurePath(path).parents[1]} && flock -s 9 && tar -C {path} -c . && test -d {path}"
    with subprocess.Popen([*machine.ssh, script], stdout=subprocess.PIPE) as archive:
        unpacked = subprocess.run(["tar", "-C", directory, "-x"], stdin=archive.stdout, check=False)
    return archive.returncode == unpacked.returncode == 0


def sealed_snapshots(lab):
    """Under constant checkpoints, each snapshot that the standby has received is a data directory that recovers"""
    shop.push_image(lab, "db", via=lab.a)
    lab.deploy("shop", json.dumps({"services": {"db": DATABASE}, "volumes": {"rows": {}}}))
    if await_protection(lab)[0] is lab.c:  # it has Debian 13
        lab.kith("volume", "move", shop.VOLUME, "a", "--wait", via=lab.a)
    home, standby = await_protection(lab)
    with postgres_snapshots.checkpointing_load(home.address, "", commits_per_s=8 // SLOWDOWN, pause_ms=1000 * SLOWDOWN):
        shop.await_copy(lab)
        seen = set()
        for _ in range(SNAPSHOTS):
            with tempfile.TemporaryDirectory(dir=lab.directory) as directory:
                until("another snapshot", lambda: copy_newest_snapshot(standby, seen, directory))  # noqa: B023
                postgres_snapshots.expect_recovery(pathlib.Path(directory))
    for machine in (home, standby):
        expect("the kernel's errors", machine.run("dmesg | grep -E 'BTRFS (warning|error|critical)'")[1], "")
    print(f"   {SNAPSHOTS} snapshots from Linux {home.do('uname -r')} to {standby.do('uname -r')}")


def synchronous_power_cut(lab):
    """After a power cut the standby takes over with every commit, and is protected again"""
    home, standby = await_protection(lab)
    ledger = Ledger(lab)
    expect("the roles, now that commits wait", await_protection(lab), (home, standby))
    home.power_off()
    ledger.expect_no_loss()
    home.boot()
    expect("the new home", await_protection(lab)[0], standby)


STEPS = [sealed_snapshots, synchronous_power_cut]
