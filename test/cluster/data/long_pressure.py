#!/usr/bin/python3
"""A stack that exhausts its host's memory or disk is named, and does not hurt the database of another one.

A host's memory is a cgroup of the test, and its disk is an image. Arguments select steps.
"""
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Skipped, eventually, expect, expect_in, expect_not_in, story, wait  # noqa: E402
from copy_lab import CopyCluster, copy_time_ms, sh  # noqa: E402

MIB = 1 << 20
PLAIN_COOLDOWN_S = 200  # a plain pool pauses its writers for up to 10 s, and then waits 20 times as long
SMALL_DISKS = dict.fromkeys((1, 2, 3), ("4G", "ext4"))
# Each worker is smaller than the database and than kithd.
LEAK = "for n in $(seq 128); do dd if=/dev/zero bs=4M count=1 | sleep 3600 & sleep 0.2; done"
HOG = "exec dd if=/dev/zero of=/dev/null bs=400M count=1"
READER = """import mmap, random, sys
with open(sys.argv[1], "w+b") as file:
    for _ in range(96):
        file.write(bytes(1 << 20))
    file.flush()
    pages = mmap.mmap(file.fileno(), 0)
pages.flush()
print(flush=True)
for _ in range(10 ** 9):
    pages[random.randrange(len(pages))]"""


def fill_script(directory, pause_s):
    return "for size in 64M 4M 64K 4K; do while fallocate -l $size %s/$((n += 1)); do sleep %s; done; done" % (directory, pause_s)


def deploy(cluster, stack, script=":", volume=None, **keys):
    """The stack's service runs the script after begin()."""
    command = "until rm /tmp/begin 2>/dev/null; do sleep 0.5; done; %s; exec sleep 3600" % script
    service = {"image": cluster.image, "command": ["bash", "-c", command.replace("$", "$$")], "network_mode": "host", "init": True,
               "restart": "always", "volumes": ["/usr:/usr:ro"] + ["data:/data"] * (volume is not None), **keys}
    path = Path(cluster.folder, stack + ".yaml")
    path.write_text(json.dumps({"name": stack, "services": {"app": service}, "volumes": {"data": volume}}))
    cluster.run("deploy", "-f", str(path))


def begin(cluster, stack):
    cluster.run("exec", stack + "-app", "--", "touch", "/tmp/begin", check=False)  # the script may end the session


def instance(cluster, service):
    found = cluster.peers[0].ask("instances", service)
    expect("instances of " + service, len(found), 1)
    return found[0]


def score(cluster, service):
    return int(Path("/proc/%d/oom_score_adj" % instance(cluster, service)["pid"]).read_text())


def output(cluster, *words):
    return " ".join(cluster.run(*words, check=False).stdout.split())


def alert(cluster, rule):
    return " ".join(a["text"] for a in cluster.peers[0].ask("alerts") if a["rule"] == rule)


def await_alert(cluster, rule):
    return wait("the alert " + rule, lambda: alert(cluster, rule), 90, 0.5)


def await_why(cluster, service, part):
    wait("the reason", lambda: expect_in("kith why", part, output(cluster, "why", service)) or True, 90, 0.5)


def await_restart(cluster, service):
    wait("the restart of " + service, lambda: instance(cluster, service)["state"] == "running", 90, 0.5)


def start_database(cluster, kind="sqlite", **more):
    bank = cluster.bank("db", kind)
    cluster.deploy(bank, **more)
    bank.await_writer(1)
    return bank


def expect_unharmed(bank):
    commits = len(bank.writers[0].acks)
    wait("another commit", lambda: len(bank.writers[0].acks) > commits or len(bank.writers) > 1, 60)
    expect("starts of the database", len(bank.writers), 1)


@contextlib.contextmanager
def host_in_cgroup():
    """Yields the cluster, and a function that leaves its only host 160 MiB. `cluster.group` is that host's cgroup."""
    own = re.search(r"^\d+:memory:(.*)", Path("/proc/self/cgroup").read_text(), re.M)
    if not own:
        raise Skipped("only with cgroup v1 are containers below their daemon's group")

    def limit_memory():
        """Shared memory, kernel memory and dirty pages count as used, or the leak might never outgrow the database."""
        (group / "memory.swappiness").write_text("0")
        (group / "memory.force_empty").write_text("0")
        used = int((group / "memory.usage_in_bytes").read_text())
        (group / "memory.limit_in_bytes").write_text(str(used + 160 * MIB))

    def remove_groups():
        with contextlib.suppress(OSError):
            for directory, _, _ in os.walk(group, topdown=False):
                os.rmdir(directory)
        return not group.exists()

    group = Path("/sys/fs/cgroup/memory" + own[1], "kith-test-%d" % os.getpid())
    try:
        with CopyCluster(1) as cluster:
            peer, command = cluster.peers[0], cluster.peers[0].command
            group.mkdir()
            cluster.group = group
            (group / "memory.limit_in_bytes").write_text(str(2048 * MIB))  # kithd would notice a first limit only after 10 s
            peer.command = lambda *flags: ["sh", "-ec", 'echo 0 >"$0"; exec "$@"', str(group / "cgroup.procs"), *command(*flags)]
            cluster.start().wait_alive(60)
            yield cluster, limit_memory
    finally:
        wait("the removal of the cgroup", remove_groups, 60)


def a_leak_is_killed_and_named():
    """A leak in many small workers outgrows its reservation. PostgreSQL keeps committing to its pool."""
    with host_in_cgroup() as (cluster, limit_memory):
        bank = start_database(cluster, "postgres", data={"copies": 1})
        deploy(cluster, "greedy", LEAK, mem_reservation="16m")
        first_pid = instance(cluster, "greedy-app")["pid"]
        limit_memory()
        begin(cluster, "greedy")
        wait("a kill", lambda: len(bank.writers) > 1 or not cluster.running() or alert(cluster, "out-of-memory"), 120, 0.5)
        expect("the exit status of kithd", cluster.peers[0].process.poll(), None)
        wait("the end of all its workers", lambda: not Path("/proc/%d" % first_pid).exists(), 30, 0.2)
        await_why(cluster, "greedy-app", "its host ran out of memory")
        expect_unharmed(bank)
        for command in "alerts", "status", "events":
            expect_in(command, "the largest users are greedy-app", output(cluster, command, "-o", "json"))
        cluster.run("down", "greedy")
        wait("the end of the alert", lambda: not alert(cluster, "out-of-memory"), 120, 0.5)
        expect_unharmed(bank)


def a_thrashing_host_evicts_its_largest_user():
    """The kernel would never kill here, because it can always drop page cache. Kith does, once eviction is on."""
    with host_in_cgroup() as (cluster, _):
        cluster.run("cluster", "eviction", "off")
        deploy(cluster, "small")
        deploy(cluster, "greedy", "dd if=/dev/zero bs=900M count=1 | sleep 3600")
        begin(cluster, "greedy")
        pids = {name: instance(cluster, name)["pid"] for name in ("small-app", "greedy-app")}
        wait("the allocation", lambda: int((cluster.group / "memory.usage_in_bytes").read_text()) > 900 * MIB, 60)
        with tempfile.TemporaryDirectory(dir="/var/tmp") as directory, subprocess.Popen(
                ["sh", "-ec", 'echo 0 >"$0"; exec "$@"', cluster.group / "cgroup.procs", "/usr/bin/python3", "-c", READER,
                 directory + "/file"], stdout=subprocess.PIPE) as reader:
            try:
                reader.stdout.readline()
                stat = dict(line.split() for line in (cluster.group / "memory.stat").read_text().splitlines())
                (cluster.group / "memory.swappiness").write_text("0")
                kernel_bytes = int((cluster.group / "memory.kmem.usage_in_bytes").read_text())
                limit = int(stat["total_rss"]) + int(stat["total_shmem"]) + kernel_bytes + 40 * MIB
                (cluster.group / "memory.limit_in_bytes").write_text(str(limit))
                time.sleep(8)
                expect("the process without eviction", instance(cluster, "greedy-app")["pid"], pids["greedy-app"])
                cluster.run("cluster", "eviction", "on")
                await_why(cluster, "greedy-app", "its host ran out of memory")
                expect("the reader's exit status", reader.poll(), None)
            finally:
                reader.kill()
        expect_in("the alert", "the largest users are greedy-app", await_alert(cluster, "out-of-memory"))
        await_restart(cluster, "greedy-app")
        expect("the other container", instance(cluster, "small-app")["pid"], pids["small-app"])


def a_team_does_not_learn_the_culprit():
    """The victim's team learns that the host ran out. An administrator also learns who used the memory."""
    with host_in_cgroup() as (cluster, limit_memory):
        role = Path(cluster.directory, "role.yaml")
        role.write_text(json.dumps({"role": "shop", "rules": [{"may": "run", "on": ["stack:shop", "service:shop-*"]}]}))
        cluster.run("role", "apply", str(role))
        token = cluster.run("token", "create", "shop", "--role", "shop").split()[0]
        deploy(cluster, "shop", oom_score_adj=1000, restart="no")
        deploy(cluster, "greedy", LEAK.replace("0.2", "0.5"), oom_score_adj=700)
        limit_memory()
        begin(cluster, "greedy")
        victim = instance(cluster, "shop-app")["id"]
        for target in "shop-app", victim:
            await_why(cluster, target, "the largest users are greedy-app")
        with mock.patch.dict(os.environ, KITH_TOKEN=token):
            expect_in("kith why", "its host ran out of memory", output(cluster, "why", "shop-app"))
            for command in "why shop-app", "why " + victim, "instances", "services", "ps shop", "status", "alerts", "events":
                expect_not_in(command, "greedy", output(cluster, *command.split(), "-o", "json"))


def a_kill_has_its_true_cause():
    """A memory limit is blamed only if it was reached."""
    with host_in_cgroup() as (cluster, limit_memory):
        for stack, keys in ("tight", {"mem_limit": "32m"}), ("wide", {"mem_limit": "2g"}), ("free", {}):
            deploy(cluster, stack, HOG, **keys)
        limit_memory()
        begin(cluster, "tight")
        await_why(cluster, "tight-app", "more memory than resources.limits allow")
        expect_not_in("events", "out-of-memory", cluster.run("events"))
        for stack in "wide", "free":
            begin(cluster, stack)
            await_why(cluster, stack + "-app", "its host ran out of memory")
        cluster.run("apply", cluster.service_file({"service": "plain", "run": {"exec": ["sh", "-c", "sleep 2; " + HOG]}}))
        await_why(cluster, "plain", "its host ran out of memory")
        expect_in("the alert", "h1 ran out of memory", await_alert(cluster, "out-of-memory"))


def running_instances_are_ranked():
    """A new daemon corrects the scores that an earlier version has left, without a restart. A user's own score stays."""
    with CopyCluster(1) as cluster:
        cluster.start().wait_alive(60)
        peer, wanted = cluster.peers[0], {"reserved-app": 50, "data-app": 300, "own-app": 123, "plain": 700}
        deploy(cluster, "reserved", mem_reservation="256m")
        deploy(cluster, "data", volume={})
        deploy(cluster, "own", oom_score_adj=123)
        cluster.run("apply", cluster.service_file({"service": "plain", "run": {"exec": ["sleep", "3600"]}}), "--wait")
        expect("scores", {name: score(cluster, name) for name in wanted}, wanted)
        pids = {name: instance(cluster, name)["pid"] for name in wanted}
        peer.kill()
        for name in "reserved-app", "data-app", "plain":
            Path("/proc/%d/oom_score_adj" % pids[name]).write_text("0")
        cluster.start().wait_alive(60)
        eventually("scores", [peer], lambda _: {name: score(cluster, name) for name in wanted}, wanted)
        expect("processes", {name: instance(cluster, name)["pid"] for name in wanted}, pids)
        expect("the scores of kith-run", {Path("/proc/%s/oom_score_adj" % pid).read_text() for pid in peer.runners()},
               {Path("/proc/self/oom_score_adj").read_text()})


def a_filling_layer_is_evicted():
    """The container restarts with an empty layer, and PostgreSQL never sees a full disk."""
    with CopyCluster(1, disks=SMALL_DISKS) as cluster:
        cluster.start().wait_alive(60)
        bank = start_database(cluster, "postgres")
        deploy(cluster, "greedy", fill_script("/tmp", "$((n > 48 ? 2 : 0))"))
        begin(cluster, "greedy")
        wait("an eviction", lambda: instance(cluster, "db")["restarts"] or alert(cluster, "container-evicted"), 120, 0.5)
        expect("restarts of the database", instance(cluster, "db")["restarts"], 0)
        expect_in("status", "the writable layer of greedy-app", output(cluster, "status"))
        await_restart(cluster, "greedy-app")
        expect_in("events", "evicted because its host ran out of disk space", cluster.run("events"))
        expect("its files", cluster.run("exec", "greedy-app", "--", "ls", "/tmp").split(), [])
        expect_unharmed(bank)


def a_filler_that_exits_stays_on_its_host():
    """A container fills the disk at once, so that it could not start there again."""
    with CopyCluster(2, disks=SMALL_DISKS) as cluster:
        cluster.start().wait_alive(60)
        eventually("the default", cluster.peers, lambda peer: peer.ask("eviction"), {"enabled": True})
        deploy(cluster, "greedy", fill_script("/tmp", 0) + "; exit 1")
        before = instance(cluster, "greedy-app")
        begin(cluster, "greedy")
        await_alert(cluster, "container-evicted")
        await_restart(cluster, "greedy-app")
        expect("the instance", instance(cluster, "greedy-app")["id"], before["id"])


def without_eviction_the_filler_is_named():
    """The host still stores changes on its full disk, such as the one that turns eviction on."""
    with CopyCluster(1, disks=SMALL_DISKS) as cluster:
        cluster.start().wait_alive(60)
        cluster.run("eviction", "off")
        deploy(cluster, "greedy", fill_script("/tmp", 0))
        begin(cluster, "greedy")
        wait("a full disk", lambda: os.statvfs(cluster.peers[0].data).f_bavail == 0, 120)
        expect_in("the alert", "the largest users are the writable layer of greedy-app", await_alert(cluster, "disk-pressure"))
        for n in range(20):
            cluster.run("apply", cluster.service_file({"service": "large", "count": 0, "run": {"exec": ["true"]},
                                                       "env": {"V%d" % k: str(n) + "x" * 4000 for k in range(12)}}))
        expect("restarts", instance(cluster, "greedy-app")["restarts"], 0)
        cluster.run("eviction", "on")
        await_alert(cluster, "container-evicted")
        wait("free space", lambda: os.statvfs(cluster.peers[0].data).f_bavail > 500000, 120)


def a_volume_has_a_size_limit():
    """A writer waits above the limit, and continues with the same data under a higher one."""
    with CopyCluster(1) as cluster:
        cluster.start().wait_alive(60)
        script = "fallocate -l 30M /data/file"
        deploy(cluster, "logs", script, volume={})
        pid = instance(cluster, "logs-app")["pid"]
        deploy(cluster, "logs", script, volume={"x-kith": {"size": "20MiB"}})
        expect("its process after a new limit", instance(cluster, "logs-app")["pid"], pid)
        expect("the limit", cluster.volume("logs_data")["limit_bytes"], 20 * MIB)
        begin(cluster, "logs")
        await_why(cluster, "logs-app", "waits because the volume logs_data has 30 MiB, and its limit is 20 MiB")
        expect("its process exists", os.path.exists("/proc/%d" % pid), False)
        expect_in("the alert", "logs_data", await_alert(cluster, "volume-full"))
        deploy(cluster, "logs", script, volume={"x-kith": {"size": "1g"}})
        expect("its files", cluster.run("exec", "logs-app", "--", "ls", "/data").split(), ["file"])


def an_oversized_volume_is_a_problem_until_files_are_deleted():
    """The message says where they are, and following it does not count as a loss of data."""
    with CopyCluster(2) as cluster:
        cluster.start().wait_alive(60)
        deploy(cluster, "logs", "fallocate -l 30M /data/file", volume={"x-kith": {"size": "20MiB"}}, **{"x-kith": {"data": {"copies": 1}}})
        cluster.await_protected("logs_data", "manual")
        begin(cluster, "logs")
        await_why(cluster, "logs-app", "waits because the volume")
        expect_in("status", "failed volumes logs_data", output(cluster, "status"))
        for part in "SIZE LIMIT", "has 30 MiB, and its limit is 20 MiB":
            expect_in("volumes", part, output(cluster, "volumes"))
        host, directory = re.search(r"delete files on (\S+), in (\S+)", output(cluster, "why", "logs-app")).groups()
        Path(cluster.named(host).data, directory, "file").unlink()
        await_restart(cluster, "logs-app")
        cluster.await_protected("logs_data", "manual")
        expect_not_in("status", "lost most of its data", output(cluster, "status"))

        file = Path(cluster.files("logs_data"), "file")
        file.write_bytes(bytes(10 * MIB))
        cluster.await_volume("logs_data", "its size", lambda v: v["bytes"] >= 10 * MIB)
        file.unlink()
        wait("the report of a loss within the limit", lambda: "lost most of its data" in output(cluster, "status"), 90, 0.5)


def a_volume_that_fills_its_disk_stays():
    """The standby has a recent copy and free space, which the volume would use up next."""
    with CopyCluster(3, disks=SMALL_DISKS) as cluster:
        cluster.start().wait_alive(60)
        script = "for round in $(seq 120); do %s; sleep 1; done 2>/dev/null" % fill_script("/data", 0.1)
        deploy(cluster, "greedy", script, volume={}, **{"x-kith": {"data": {"copies": 1, "every": "1h"}}})
        home = cluster.await_protected("greedy_data")["host"]
        begin(cluster, "greedy")
        volume = cluster.await_volume("greedy_data", "a decision", lambda v: v["host"] != home or "fill the next" in v.get("problem", ""))
        expect("its host", volume["host"], home)
        expect_in("the alert", "the volume greedy_data", await_alert(cluster, "disk-pressure"))
        cluster.run("volume", "promote", "greedy_data")
        cluster.await_volume("greedy_data", "the promotion by hand", lambda v: v["host"] != home)


@contextlib.contextmanager
def standby_with_a_database(plain_home=False):
    """The standby of the volume `large` has a pool of 1 GiB that cannot grow, and another stack's database is in it."""
    with CopyCluster(2, disks={2: ("1200M", "ext4")}) as cluster:
        cluster.peers[0].plain_pool = plain_home
        cluster.start().wait_alive(60)
        cluster.run("drain", "h1", "--ack", "all", "--timeout", "25s")
        bank = start_database(cluster, data={"copies": 1})
        cluster.run("undrain", "h1")
        cluster.await_protected("db", "manual")
        argv = {"image": cluster.image, "exec": ["sleep", "3600"]}
        cluster.deploy(cluster.bank("large"), run=argv, data={"copies": 1, "every": "1s"})
        if cluster.await_protected("large", "manual")["host"] != "h1":
            cluster.run("volume", "move", "large", "h1", "--wait")
        yield cluster, bank


def add_files(cluster, count, size):
    """Returns whether the standby has accepted them."""
    def is_refused(volume):
        return "need the rest" in volume.get("problem", "")

    sh("sh", "-ec", 'for n in $(seq $1); do head -c $2 /dev/urandom >"$0/$$.$n"; sync "$0/$$.$n"; sleep 0.1; done',
       cluster.files("large"), str(count), size)
    since_ms = time.time() * 1000
    return not is_refused(cluster.await_volume("large", "a pass", lambda v: is_refused(v) or copy_time_ms(v["copies"][0]) > since_ms,
                                               120 + PLAIN_COOLDOWN_S))


def a_copy_leaves_space_for_a_database():
    """The standby cancels a large transfer."""
    with standby_with_a_database() as (cluster, bank):
        expect("the standby has accepted it", add_files(cluster, 20, "50M"), False)
        expect_unharmed(bank)


def a_slowly_growing_copy_leaves_space_too():
    """No pass is large, whether btrfs or rsync sends it. The one that brings a deletion is still accepted."""
    for plain_home in False, True:
        with standby_with_a_database(plain_home) as (cluster, bank):
            expect("the standby has accepted half a pool", add_files(cluster, 10, "50M"), True)
            while add_files(cluster, 1, "28M"):
                expect("the database has 200 MiB left", shutil.disk_usage(cluster.peers[1].pool).free > 200 * MIB, True)
            expect_in("status", "need the rest", output(cluster, "status"))
            override = Path(cluster.peers[1].data, "no-copy-margin")
            override.touch()
            cluster.await_pass("large")
            override.unlink()
            Path(cluster.files("db"), "table").write_bytes(bytes(50 * MIB))
            for file in Path(cluster.files("large")).iterdir():
                file.unlink()
            cluster.await_pass("large")
            expect_unharmed(bank)


STEPS = (a_leak_is_killed_and_named, a_thrashing_host_evicts_its_largest_user,
         a_team_does_not_learn_the_culprit, a_kill_has_its_true_cause, running_instances_are_ranked,
         a_filling_layer_is_evicted, a_filler_that_exits_stays_on_its_host, without_eviction_the_filler_is_named,
         a_volume_has_a_size_limit, an_oversized_volume_is_a_problem_until_files_are_deleted, a_volume_that_fills_its_disk_stays,
         a_copy_leaves_space_for_a_database, a_slowly_growing_copy_leaves_space_too)

if __name__ == "__main__":
    sys.exit(story(*([globals()[name] for name in sys.argv[1:]] or STEPS)))
