#!/usr/bin/python3
"""Standby copies in plain pools: PostgreSQL through power losses, mixed pairs, killed passes, snapshots, and hosts without root."""
import concurrent.futures
import contextlib
import mmap
import os
import pathlib
import shutil
import signal
import sqlite3
import stat
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import long_copy_directories  # noqa: E402
import test_snapshots  # noqa: E402
from cluster import Failed, expect, expect_in, finish, story, wait  # noqa: E402
from copy_lab import USER, CopyCluster, DiskHost, sh  # noqa: E402

COPIES = {"copies": 1, "every": "1s"}
PLAIN = "btrfs-progs"


@contextlib.contextmanager
def hosts(*lacks: str) -> Iterator[CopyCluster]:
    """The volume db is on the first."""
    with CopyCluster(len(lacks), lacks=dict(enumerate(lacks, 1))) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        cluster.run("volume", "create", "db", "--host", "h1")
        yield cluster


def deploy_idle(cluster: CopyCluster) -> None:
    service = cluster.bank("db").service(cluster.image, data=COPIES) | {"run": {"image": cluster.image, "exec": ["sleep", "3000"]}}
    cluster.run("apply", cluster.service_file(service))


def listing(top: str) -> dict[str, Any]:
    """Everything that a copy has to keep. Files with several names have the first one in place of their contents."""
    found: dict[str, Any] = {}
    names: dict[int, str] = {}
    for path in sorted(pathlib.Path(top).rglob("*")):
        name, info = str(path.relative_to(top)), path.lstat()
        first = names.setdefault(info.st_ino, name)
        contents = first if first != name else os.readlink(path) if path.is_symlink() else hash(path.is_file() and path.read_bytes())
        attributes = {key: os.getxattr(path, key, follow_symlinks=False) for key in os.listxattr(path, follow_symlinks=False)}
        found[name] = (contents, info.st_mode, info.st_uid, info.st_gid, info.st_mtime_ns, attributes)
    return found


def newest_copy(peer: DiskHost) -> str:
    return peer.in_pool("*/snap/*/d")[-1]


def expect_copy(cluster: CopyCluster) -> str:
    """The next copy equals the generation, which has the label. Returns the directory of the volume's files in it."""
    found = cluster.await_pass("db")
    [live] = cluster.home("db").in_pool("*/live-*")
    standby = cluster.named(found["copies"][0]["host"])
    wanted = listing(live)
    expect_in("a label", ".label", wanted)
    copied = wait("a copy that is not deleted while it is read", lambda: read_newest(standby), 60)
    expect("differences", {n: (copied.get(n), wanted.get(n)) for n in {*copied, *wanted} if copied.get(n) != wanted.get(n)}, {})
    return os.path.join(newest_copy(standby), found["id"], "data")


def read_newest(peer: DiskHost) -> dict[str, Any] | None:
    path = newest_copy(peer)
    with contextlib.suppress(FileNotFoundError):
        found = listing(path)
        return found if os.path.exists(path) else None
    return None


def fill(files: pathlib.Path) -> None:
    (files / "sealed").mkdir()
    (files / "sealed/file").write_bytes(os.urandom(1 << 20))
    (files / "sealed").chmod(0o555)
    (files / "mapped").write_bytes(bytes(4096))
    (files / "owned").write_text("one")
    os.chown(files / "owned", 77, 78)
    (files / "owned").chmod(stat.S_ISUID | 0o750)
    os.setxattr(files / "owned", "user.colour", b"red")
    os.link(files / "owned", files / "linked")
    os.symlink("/etc", files / "outside")
    os.mkfifo(files / "pipe")


def change(cluster: CopyCluster) -> None:
    """Changes that leave the size and the time of a file as they were reach the standby too."""
    files = pathlib.Path(cluster.files("db"))
    with open(files / "mapped", "r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        for _ in range(2):
            memory[:8] = os.urandom(8)
            expect_copy(cluster)
    before = (files / "sealed/file").stat()
    with open(files / "sealed/file", "r+b") as file:
        file.write(os.urandom(8))
    os.utime(files / "sealed/file", ns=(before.st_atime_ns, before.st_mtime_ns))
    expect_copy(cluster)
    os.lchown(files / "outside", (files / "outside").lstat().st_uid + 1, 0)
    expect_copy(cluster)


def copy_both_ways(cluster: CopyCluster) -> None:
    deploy_idle(cluster)
    cluster.wait_healthy(60)
    fill(pathlib.Path(cluster.files("db")))
    for target in ("h2", "h1"):
        cluster.await_protected("db", "manual")
        change(cluster)
        before = listing(cluster.files("db"))
        cluster.run("volume", "move", "db", target, "--wait")
        cluster.await_volume("db", "on " + target, lambda v, host=target: v["host"] == host and v["state"] == "ready")
        expect("the files after a move", listing(cluster.files("db")), before)
        expect_copy(cluster)


def mixed_pairs_keep_everything() -> None:
    """Contents, owners, links, attributes and the label go from btrfs to a plain pool, and back."""
    with hosts("", PLAIN) as cluster:
        copy_both_ways(cluster)
        expect("the fallback", cluster.volume("db")["fallback"], ["h2: btrfs-progs is not installed"])


def btrfs_pairs_keep_everything() -> None:
    """The same holds for two btrfs pools."""
    with hosts("", "") as cluster:
        copy_both_ways(cluster)
        expect("the fallback", cluster.volume("db")["fallback"], [])


def write_like_innodb(prefix: str, over: threading.Event) -> None:
    """Direct writes into preallocated space. Each file is new, because a snapshot makes btrfs copy the extents of older ones."""
    page, pages = mmap.mmap(-1, 4096), 32
    page.write(os.urandom(len(page)))
    for number in range(2000):
        fd = os.open("%s%d" % (prefix, number), os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
        os.posix_fallocate(fd, 0, pages * len(page))
        for _ in range(pages):
            os.write(fd, page)
            over.wait(0.001)
        os.close(fd)
        if over.is_set():
            return


def direct_writes_reach_the_standby() -> None:
    """Pages that are written with O_DIRECT during a snapshot do not arrive as zeros."""
    with hosts("", "") as cluster:
        deploy_idle(cluster)
        cluster.await_protected("db", "manual")
        over, files = threading.Event(), cluster.files("db")
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            writers = [pool.submit(write_like_innodb, "%s/%d-" % (files, number), over) for number in range(4)]
            try:
                for _ in range(8):
                    cluster.await_pass("db")
            finally:
                over.set()
        for writer in writers:
            writer.result()
        expect_copy(cluster)


def stops_of(cluster: CopyCluster) -> int:
    """`sleep` leaves the CPU of its own accord only when it is paused."""
    status = cluster.run("exec", "db", "--", "sh", "-c", "cat /proc/$(pgrep -x sleep)/status")
    return int(next(line for line in status.splitlines() if line.startswith("voluntary_ctxt")).split()[1])


def plain_pairs_keep_everything() -> None:
    """The same holds for two plain pools. An idle volume is not paused, and its copies share their files. Empty pools go."""
    with hosts(PLAIN, PLAIN) as cluster:
        copy_both_ways(cluster)
        for _ in range(4):
            cluster.await_pass("db")
        stops, inodes = stops_of(cluster), set()
        for _ in range(3):
            inodes.add(os.stat(expect_copy(cluster) + "/sealed/file").st_ino)
        expect("pauses, and inodes of one file", (stops_of(cluster) - stops, len(inodes)), (0, 1))
        expect("links of the live file", os.stat(cluster.files("db") + "/sealed/file").st_nlink, 1)
        pathlib.Path(cluster.files("db"), "owned").write_text("two")
        wait("a pause for the change", lambda: pathlib.Path(cluster.files("db"), "owned").touch() or stops_of(cluster) > stops, 60)

        cluster.peers[0].shut_down()
        cluster.run("volume", "promote", "db", "--force", "--wait")
        cluster.peers[0].start()
        cluster.wait_alive(60)
        cluster.await_pass("db")
        expect("generations after a clean shutdown", cluster.peers[0].in_pool("*/live-*"), [])
        cluster.run("rm", "db", "--wait")
        cluster.run("volume", "rm", "db")
        wait("no pools", lambda: not any(os.path.exists(peer.pool) for peer in cluster.peers), 60)


def postgres_survives_power_losses() -> None:
    """PostgreSQL fails over automatically between plain pools, with right sums and everything up to the last pass."""
    with hosts(PLAIN, "loop", PLAIN) as cluster:
        bank = cluster.bank("db", "postgres")
        cluster.deploy(bank, data={"copies": 1, "every": "2s", "max_loss": "5m"})
        for number in (1, 2):
            copied = bank.await_writer(number).acks[-1][0]
            cluster.await_protected("db")
            cluster.await_pass("db")
            home = cluster.home("db")
            home.lose_power()
            bank.handover(number + 1)
            expect("the copied commits", bank.writers[number].found >= copied, True)
            home.start()
            cluster.wait_alive(60)


def tasks_of(peer: DiskHost) -> list[int]:
    """Its kith-backup processes that run rsync."""
    def children(pid: int) -> list[tuple[int, str]]:
        lists = pathlib.Path("/proc/%d/task" % pid).glob("*/children")
        return [(int(child), pathlib.Path("/proc", child, "comm").read_text("ascii").strip())
                for path in lists for child in path.read_text().split()]

    with contextlib.suppress(OSError):
        return [pid for pid, name in children(peer.pid) if name == "kith-backup" and any(n == "rsync" for _, n in children(pid))]
    return []


def kill_a_task(peer: DiskHost, paused: bool) -> bool:
    """While the database is paused, a task has a second process, which continues it."""
    with contextlib.suppress(OSError):
        for pid in tasks_of(peer):
            if (len(pathlib.Path("/proc/%d/task/%d/children" % (pid, pid)).read_text("ascii").split()) > 1) == paused:
                os.killpg(pid, signal.SIGKILL)
                return True
    return False


def is_sound(snapshot: str, volume: str) -> bool:
    """SQLite recovers a copy of it, since a snapshot must not change."""
    with tempfile.TemporaryDirectory() as scratch:
        try:
            shutil.copytree(os.path.join(snapshot, volume, "data"), scratch, dirs_exist_ok=True)
        except OSError:
            if os.path.exists(snapshot):
                raise
        if not os.path.exists(snapshot):  # a newer one has replaced it
            return True
        with contextlib.closing(sqlite3.connect(scratch + "/bank.db")) as db:
            commits, total = db.execute("SELECT (SELECT n FROM commits), sum(balance) FROM accounts").fetchone()
            return bool(commits == total and db.execute("PRAGMA integrity_check").fetchall() == [("ok",)])


def killed_passes_leave_only_complete_copies() -> None:
    """Either side is killed in a pass, also during the pause. The database goes on, and every snapshot has right sums."""
    with hosts(PLAIN, PLAIN) as cluster:
        bank, (home, standby) = cluster.bank("db"), cluster.peers
        cluster.deploy(bank, data=COPIES)
        writer = bank.await_writer(1)
        for _ in range(3):  # then no snapshot is older than the tables
            volume = cluster.await_pass("db")["id"]
        for peer, paused in ((home, True), (home, False), (standby, False)) * 2:
            wait("a task of %s to kill" % peer.name, lambda p=peer, during=paused: kill_a_task(p, during), 60, 0.002)
            acks = len(writer.acks)
            wait("more commits", lambda n=acks: len(writer.acks) > n + 5, 5)
            snapshots = home.in_pool("*/snap/*/d") + standby.in_pool("*/snap/*/d")
            expect("sound snapshots", [is_sound(path, volume) for path in snapshots], [True] * max(len(snapshots), 2))
            cluster.await_pass("db")
        expect("starts", len(bank.writers), 1)


def snapshots_work_in_plain_pools() -> None:
    """Snapshots, rollbacks with data and clones work as they do on btrfs."""
    with hosts(PLAIN, "loop") as cluster:
        for step in test_snapshots.STEPS:
            step(cluster)


def data_directories_work_in_plain_pools() -> None:
    """Data directories get and lose copies, fail over, and are restored from a backup as they do on btrfs."""
    with CopyCluster(3, lacks={1: PLAIN, 2: PLAIN, 3: PLAIN}) as cluster:
        cluster.start().wait_alive(60)
        for step in long_copy_directories.STEPS:
            step(cluster)


def a_process_fails_over_without_root() -> None:
    """SQLite in a data directory continues as the user of another host's kithd, and moves back without a loss."""
    with CopyCluster(3, lacks={1: "root", 2: "root", 3: "root"}) as cluster:
        cluster.start().wait_alive(60)
        bank = cluster.bank("db")
        cluster.run("apply", cluster.service_file({key: value for key, value in bank.process(data=COPIES).items() if key != "user"}))
        copied = bank.await_writer(1).acks[-1][0]
        cluster.await_protected("db/0")
        cluster.await_pass("db/0")
        former = cluster.home("db/0")
        former.lose_power()
        bank.handover(2)
        expect("the copied commits", bank.writers[1].found >= copied, True)
        former.start()
        cluster.wait_alive(60)
        cluster.run("volume", "move", "db/0", former.name, "--wait")
        expect("seconds of lost commits", bank.handover(3)[0], 0)


def hosts_without_root_copy_their_own_files() -> None:
    """Each keeps the files as its own user, also those in a read-only directory."""
    with hosts("root", "root") as cluster:
        home, standby = cluster.peers
        deploy_idle(cluster)
        cluster.await_pass("db")
        for text in ("one", "two"):
            sh(*home.as_user("sh", "-c", 'mkdir -p "$0" && printf $1 > "$0/file" && chmod 555 "$0"', cluster.files("db") + "/sealed", text))
            found = cluster.await_pass("db")
            copy = pathlib.Path(newest_copy(standby), found["id"], "data/sealed/file")
            expect("the copy", (copy.read_text("ascii"), copy.stat().st_uid, copy.parent.stat().st_mode & 0o777), (text, USER + 2, 0o555))
        expect("the reasons", found["fallback"], ["h%d: kithd does not run as root" % n for n in (1, 2)])
        cluster.run("rm", "db", "--wait")
        cluster.run("volume", "rm", "db")
        wait("no pools", lambda: not any(os.path.exists(peer.pool) for peer in cluster.peers), 60)


def a_standby_without_root_refuses_other_owners() -> None:
    """It holds no copy and says why, and the service goes on."""
    with hosts("", "root") as cluster:
        bank = cluster.bank("db")
        cluster.deploy(bank, data=COPIES)
        cluster.await_volume("db", "the reason", lambda v: "cannot keep the owners" in v["problem"])
        acks = len(bank.await_writer(1).acks)
        wait("more commits", lambda: len(bank.writers[0].acks) > acks + 20, 60)
        expect("copies, and starts", (cluster.peers[1].in_pool("*/snap/*"), len(bank.writers)), ([], 1))


def a_standby_with_root_refuses_a_host_without() -> None:
    """Its services could not write to the files, so it holds no copy and says why."""
    with hosts("root", "") as cluster:
        deploy_idle(cluster)
        cluster.await_volume("db", "the reason", lambda v: "would have the wrong owner" in v["problem"])
        expect("copies", cluster.peers[1].in_pool("*/snap/*"), [])


def a_writer_that_is_not_paused_is_noticed() -> None:
    """No snapshot is taken while a process outside of the services writes. Passes continue when it has ended."""
    with hosts(PLAIN, PLAIN) as cluster:
        deploy_idle(cluster)
        cluster.await_pass("db")
        with subprocess.Popen(["sh", "-c", 'while :; do echo > "$0/file"; sleep 0.01; done', cluster.files("db")]) as writer:
            try:
                cluster.await_volume("db", "the reason", lambda v: "a process outside of its services" in v["problem"])
            finally:
                writer.kill()
        cluster.await_pass("db")
        cluster.await_protected("db", "manual")


def a_lost_image_is_not_replaced() -> None:
    """A standby that has lost its image and btrfs-progs creates no plain pool, and continues when the image is back."""
    with hosts("", "") as cluster:
        standby = cluster.peers[1]
        deploy_idle(cluster)
        cluster.await_pass("db")
        standby.shut_down()
        os.rename(standby.pool + ".img", standby.data + "/away")
        standby.lacks = PLAIN
        standby.start()
        for _ in range(3):
            cluster.await_volume("db", "the reason", lambda v: "mkfs.btrfs is not installed" in v["problem"])
            standby.kill()
            standby.start()
            cluster.wait_alive(60)
        if os.listdir(standby.pool):
            raise Failed("the mount point has %s" % os.listdir(standby.pool))
        os.rename(standby.data + "/away", standby.pool + ".img")
        expect("the fallback", cluster.await_pass("db")["fallback"], [])


if __name__ == "__main__":
    finish(lambda: story(mixed_pairs_keep_everything, btrfs_pairs_keep_everything, direct_writes_reach_the_standby,
                         plain_pairs_keep_everything, postgres_survives_power_losses, killed_passes_leave_only_complete_copies,
                         snapshots_work_in_plain_pools, data_directories_work_in_plain_pools, a_process_fails_over_without_root,
                         hosts_without_root_copy_their_own_files, a_standby_without_root_refuses_other_owners,
                         a_standby_with_root_refuses_a_host_without, a_writer_that_is_not_paused_is_noticed, a_lost_image_is_not_replaced))
