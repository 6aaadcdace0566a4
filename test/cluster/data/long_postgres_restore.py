#!/usr/bin/python3
"""long_postgres_restore.py [STEP...]: real PostgreSQL servers are restored to chosen seconds. A ledger outside judges. Needs root.

KITH_SEED repeats the choice of the seconds.
"""
import contextlib
import functools
import itertools
import json
import math
import os
import random
import re
import sys
import threading
import time
from datetime import datetime, timezone
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from sync_lab import IMAGES, MOUNT_POINTS, PASSWORD, enter_namespaces, psycopg2, started_hosts  # noqa: E402

from cluster import Failed, expect, expect_in, finish, story, wait  # noqa: E402
from servers import Server  # noqa: E402

SLOW_S = 180
SEGMENT_MB = 16
KEPT_MB = 800  # a tenth of a server's disk
PORTS = itertools.count(5432)


def format_time(at):
    return datetime.fromtimestamp(at, timezone.utc).strftime("%FT%TZ")


def parse_time(text):
    return datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def pass_second():
    """Returns a whole second that is after all earlier events, and before all later ones."""
    at = math.ceil(time.time())
    wait("that second", lambda: time.time() > at + 0.1, 5, 0.05)
    return at


class Database:
    """A stack with one PostgreSQL, and a second volume."""

    def __init__(self, hosts, name, version, data, backup, **more):
        self.hosts, self.name, self.service, self.port = hosts, name, name + "-db", next(PORTS)
        self.target = hosts.directory / "backups"
        self.spec = {"image": json.loads(os.environ[IMAGES])[str(version)], "environment": {"POSTGRES_PASSWORD": PASSWORD},
                     "command": ["postgres", "-c", "max_connections=150", "-c", "max_wal_size=64MB"], "ports": ["%d:5432" % self.port],
                     "volumes": ["rows:" + MOUNT_POINTS[version], "files:/files"],
                     "healthcheck": {"test": ["CMD", "pg_isready", "-h", "127.0.0.1"], "interval": "1s", "start_period": "3m"},
                     "x-kith": {"data": {"sync": "postgres", **data}, "backup": {"to": str(self.target), **backup}}, **more}
        self.deploy()

    def deploy(self, *flags):
        file = self.hosts.directory / (self.name + ".yaml")
        file.write_text(json.dumps({"services": {"db": self.spec}, "volumes": {"rows": {}, "files": {}}}))
        self.hosts.kith("deploy", "-p", self.name, "-f", str(file), "--timeout", "6m", *flags)

    def connect(self):
        host = next(server for server in self.hosts.servers if server.daemon and not server.faults)
        connection = psycopg2.connect(host=host.address, port=self.port, user="postgres", password=PASSWORD, connect_timeout=3,
                                      tcp_user_timeout=20000, keepalives_idle=2, keepalives_interval=1)
        connection.autocommit = True
        return contextlib.closing(connection)

    def sql(self, *statements):
        """Returns the first column of the last one's result, once the server accepts a connection."""
        def attempt():
            try:
                return self.connect()
            except psycopg2.Error as error:
                raise Failed(str(error)) from error

        with wait("a connection to " + self.service, attempt, SLOW_S, 0.3) as connection:
            cursor = connection.cursor()
            for statement in statements:
                cursor.execute(statement)
            return [row[0] for row in cursor] if cursor.description else []

    def shell(self, script):
        return self.hosts.kith("exec", self.service, "--", "sh", "-ec", script).strip()

    def fill_segments(self, count):
        for _ in range(count):
            self.sql("SELECT pg_logical_emit_message(false, 'filler', '')", "SELECT pg_switch_wal()", "CHECKPOINT")

    def home(self):
        name = self.status()["host"]
        return next(server for server in self.hosts.servers if server.name == name)

    def mirror(self):
        """The complete segments in the volume."""
        home = self.home()
        return sorted(Path(home.own_disk(home.data)).glob("data/_pool/*/live-*/*/wal/" + "?" * 24))

    def status(self):
        return self.hosts.query("backups", self.service)[0]

    def is_protected(self):
        return next(v for v in self.hosts.query("volumes") if v["name"] == self.name + "_rows")["sync"]["protected"]

    def snapshots(self):
        return self.hosts.query("backups", "ls", self.service)

    def windows(self):
        return [(parse_time(w["from"]), parse_time(w["until"])) for w in self.status()["windows"]]

    def explain(self):
        print(self.hosts.kith("events", "-n", "80"), self.status(), self.hosts.kith("backups", "ls", self.service), sep="\n", flush=True)

    def await_window(self, since=0):
        """Waits for a window that ends now, and begins after `since`."""
        wait("a window", lambda: self.status()["window_is_open"] and self.windows()[-1][0] >= since, SLOW_S, 0.5)

    def restore(self, at, *more):
        return self.hosts.kith("restore", self.service, "--at", format_time(at), *more)

    def expect_refusal(self, reason, at=None, snapshot=None):
        started = self.sql("SELECT pg_postmaster_start_time()")
        try:
            output = "it has succeeded: " + (self.restore(at) if at else self.hosts.kith("restore", self.service, "--snapshot", snapshot))
        except Failed as refusal:
            output = str(refusal)
        expect_in("the refusal", reason, output)
        expect("the server's start", self.sql("SELECT pg_postmaster_start_time()"), started)


class Ledger:
    """Inserts numbers, and remembers when each was sent and acknowledged. Each restore begins a new history."""

    def __init__(self, db):
        self.db, self.numbers = db, itertools.count()
        self.histories = [(0.0, set(), [])]  # when it began, its first rows, and its inserts
        db.sql("CREATE TABLE ledger (n bigint PRIMARY KEY)")
        self.created = time.time()

    def insert_until(self, stopped):
        inserts = self.histories[-1][2]
        while not stopped.wait(0.1):
            with contextlib.suppress(psycopg2.Error), self.db.connect() as connection:
                while not stopped.wait(0.03):
                    inserts.append(entry := [next(self.numbers), time.time(), math.inf])
                    connection.cursor().execute("INSERT INTO ledger VALUES (%s)", [entry[0]])
                    entry[2] = time.time()

    def count(self):
        return sum(acknowledged < math.inf for _, _, acknowledged in self.histories[-1][2])

    def await_commits(self, count=40):
        wanted = self.count() + count
        wait("commits", lambda: self.count() >= wanted, SLOW_S, 0.1)

    @contextlib.contextmanager
    def writing(self):
        stopped = threading.Event()
        writer = threading.Thread(target=self.insert_until, args=[stopped], daemon=True)
        writer.start()
        try:
            self.await_commits()
            yield
            self.await_commits()
        finally:
            stopped.set()
            writer.join(SLOW_S)

    def audit(self, db, at):
        """A commit that was under way at that time may be there or not. Returns the rows."""
        _, first, inserts = next(history for history in reversed(self.histories) if history[0] <= at)
        rows = set(db.sql("SELECT n FROM ledger"))
        needed = first | {n for n, _, acknowledged in inserts if acknowledged <= at}
        allowed = first | {n for n, sent, _ in inserts if sent <= at}
        if not needed <= rows <= allowed:
            self.db.explain()
        expect("the missing and the later commits of %s at %s, of %d" % (db.service, format_time(at), len(inserts)),
               (sorted(needed - rows)[::20], sorted(rows - allowed)[::20]), ([], []))
        return rows

    def restore(self, at):
        began = time.time()
        output = self.db.restore(at)
        rows = self.audit(self.db, at)
        self.db.await_window(since=began)
        self.histories.append((self.db.windows()[-1][0], rows, []))  # the previous one lasts until the download is complete
        return output


class Lab:
    def __init__(self, hosts):
        self.hosts = hosts
        (hosts.directory / "backups").mkdir()
        hosts.kith("backups", "init")

    @functools.cached_property
    def solo(self):
        """Without copies, so no pass brings its WAL into the volume."""
        ledger = Ledger(Database(self.hosts, "solo", 18, {}, {}))
        ledger.db.await_window()
        return ledger

    @functools.cached_property
    def shop(self):
        ledger = Ledger(Database(self.hosts, "shop", 15, {"copies": 1}, {"every": "20s", "keep": 10}))
        ledger.db.await_window()
        return ledger

    @functools.cached_property
    def clone(self):
        return Database(self.hosts, "clone", 15, {}, {})


def single_host(lab):
    """A single host returns to a second after its last backup, although the server has recycled that WAL."""
    ledger, db = lab.solo, lab.solo.db
    db.sql("ALTER SYSTEM SET recovery_end_command = 'touch ran'", "ALTER SYSTEM SET archive_mode = on",
           "ALTER SYSTEM SET archive_command = 'test -e /.kith/wal || touch ran'", "CREATE DATABASE orders")
    lab.hosts.kith("backups", "run", db.service)
    db.shell("echo later > /files/upload")
    with ledger.writing():
        ledger.early = pass_second()
        db.fill_segments(21)
        ledger.await_commits()
    at = pass_second()
    db.sql("DROP DATABASE orders", "DELETE FROM ledger WHERE n < 0", "CREATE TABLE mistake ()")
    ledger.late = pass_second()
    expect_in("the result", "restored the database to", ledger.restore(at))
    expect("the dropped database", db.shell("psql -U postgres -Atc 'SELECT 6 * 7' orders"), "42")
    expect("the later table", db.sql("SELECT to_regclass('mistake')"), [None])
    expect("the other volume, as in the backup", db.shell("ls /files"), "")
    expect("traces of the recovery", db.shell("cd $PGDATA; ls | grep -e ^ran -e signal -e kith || true"), "")
    expect("the settings", db.sql("SHOW archive_mode") + db.sql("SHOW restore_command"), ["on", ""])
    expect_in("the retained data", "restore", [row["reason"] for row in lab.hosts.query("volume", "retained", "solo")])


def second_thoughts(lab):
    """Further restores reach the abandoned history and the new one, each on a timeline of its own."""
    ledger, db = lab.solo, lab.solo.db
    timelines = db.sql("SELECT timeline_id FROM pg_control_checkpoint()")
    with ledger.writing():
        after_restore = pass_second()
    for at, table in ((ledger.late, "mistake"), (ledger.early, None), (after_restore, None)):
        ledger.restore(at)
        expect("the table of " + format_time(at), db.sql("SELECT to_regclass('mistake')::text"), [table])
        timelines += db.sql("SELECT timeline_id FROM pg_control_checkpoint()")
    expect("the timelines", timelines, [2, 3, 4, 5])
    ledger.restore(pass_second())  # the backup has no later commit


def snapshot_restores(lab):
    """After the restore of a snapshot, the same segments have other commits. The window offers only times that are exact."""
    ledger, db = lab.solo, lab.solo.db
    for is_backed_up in (False, True):
        with ledger.writing():
            kept = pass_second()
            ledger.await_commits()
            snapshot = re.search(r"\b[0-9A-Z]{26}\b", lab.hosts.kith("volume", "snapshot", "solo_rows"))[0]
            ledger.await_commits()
            discarded = pass_second()
        if is_backed_up:
            lab.hosts.kith("backups", "run", db.service)
        began = time.time()
        lab.hosts.kith("volume", "restore", "solo_rows", snapshot)
        ledger.histories.append((began, set(db.sql("SELECT n FROM ledger")), []))
        with ledger.writing():
            db.await_window(since=began)
            later = pass_second()
        # A backup that begins while the server stops can save the discarded commits too.
        is_offered = any(start <= discarded <= end for start, end in db.windows())
        if not is_backed_up and not is_offered:
            db.expect_refusal("outside the window", discarded)
        for at in (later, discarded if is_backed_up or is_offered else kept):
            ledger.restore(at)


def bad_input(lab):
    """A time outside the window and a gap are refused while the server runs. A backup then opens a new window."""
    ledger, db = lab.solo, lab.solo.db
    db.expect_refusal("outside the window", db.windows()[0][0] - 2)
    db.expect_refusal("outside the window", time.time() + 600)
    db.fill_segments(22)
    with ledger.writing():
        at = pass_second()
    lost = db.mirror()[-20]
    db.shell("test ! -e /.kith/wal/" + lost.name)
    lost.unlink()
    db.expect_refusal("has a gap", at)
    db.fill_segments(1)
    db.await_window(since=at)
    db.expect_refusal("outside the window", at)
    expect("the earlier backups are not taken for larger data", db.status()["expiry_suspended"], False)


def unusable_backups(lab):
    """A backup that does not exist, cannot be replayed or has other volumes is refused while the server runs."""
    db = Database(lab.hosts, "odd", 15, {}, {})
    db.await_window()
    db.expect_refusal("no snapshot starts with 0000000000", snapshot="0" * 10)
    db.shell("mv $PGDATA/pg_twophase $PGDATA/aside")  # only a start needs it
    lab.hosts.kith("backups", "run", db.service)
    db.shell("mv $PGDATA/aside $PGDATA/pg_twophase")
    db.sql("CREATE TABLE later ()")
    db.expect_refusal("cannot replay the WAL, so nothing was changed: FATAL:  could not open directory", pass_second())
    snapshot = db.snapshots()[0]["id"]
    db.spec["volumes"].pop()
    db.deploy("--force")
    db.expect_refusal("give it the volumes of that time", snapshot=snapshot)
    expect("the table", db.sql("SELECT to_regclass('later')::text"), ["later"])
    lab.hosts.kith("down", "odd", "--volumes")


def absent_repository(lab):
    """Much WAL brings the next backup forward. Without the repository, the volume keeps only a tenth of the disk."""
    db = lab.solo.db
    snapshot = db.status()["snapshot"]
    db.fill_segments(KEPT_MB // SEGMENT_MB // 2 + 2)
    wait("an early backup", lambda: db.status()["snapshot"] != snapshot, SLOW_S, 1)
    wait("the mirror to be pruned", lambda: len(db.mirror()) < 20, SLOW_S, 1)
    expect("a suspended expiry", db.status()["expiry_suspended"], False)
    repository = db.target / db.service
    repository.rename(db.target / "absent")
    db.fill_segments(KEPT_MB // SEGMENT_MB + 22)
    wait("the window to close", lambda: not db.status()["window_is_open"], SLOW_S, 1)
    expect("the mirror is within its limit", len(db.mirror()) <= KEPT_MB // SEGMENT_MB + 18, True)
    (db.target / "absent").rename(repository)
    del db.spec["x-kith"]["backup"]
    db.deploy()
    wait("the mirror to shrink without backups", lambda: len(db.mirror()) < 20, SLOW_S, 1)
    lab.hosts.kith("down", "solo", "--volumes")


def slow_initialization(lab):
    """Without a health check, backups begin while the entrypoint's scripts run. The window opens only after those."""
    script = "until test -e /files/go; do sleep 0.2; done; echo max_locks_per_transaction = 77 >>$$PGDATA/postgresql.conf"
    command = f"echo '{script}' >/docker-entrypoint-initdb.d/slow.sh; exec docker-entrypoint.sh postgres"
    db = Database(lab.hosts, "slow", 15, {}, {}, healthcheck={"disable": True}, command=["sh", "-c", command])
    wait("the temporary server", lambda: db.shell("pg_isready"), SLOW_S, 0.5)
    lab.hosts.kith("backups", "run", db.service)
    expect("the windows", db.windows(), [])
    db.shell("touch /files/go")
    ledger = Ledger(db)
    db.await_window()
    with ledger.writing():
        at = pass_second()
    ledger.restore(at)
    expect("the script's setting", db.sql("SHOW max_locks_per_transaction"), ["77"])
    lab.hosts.kith("down", "slow", "--volumes")


def major_upgrade(lab):
    """The window of the old version reaches up to its upgrade. Neither server is stopped for data of the other."""
    db = Database(lab.hosts, "old", 15, {}, {})
    ledger, spec = Ledger(db), db.spec
    db.await_window()
    with ledger.writing():
        at = pass_second()
    db.spec = spec | {"image": json.loads(os.environ[IMAGES])["18"], "volumes": ["rows:" + MOUNT_POINTS[18], "files:/files"]}
    db.deploy("--upgrade-data", "db")
    db.await_window(since=at)
    with ledger.writing():
        upgraded = pass_second()
    db.expect_refusal("another major version", at)
    lab.hosts.kith("rollback", db.service, "--with-data", "--wait")
    db.await_window(since=upgraded)
    newer = [s for s in db.snapshots() if parse_time(s["time"]) <= upgraded][-1]
    db.expect_refusal("another major version", snapshot=newer["id"])
    ledger.restore(at)

    # The manual's way to use a backup of the old version with the new one.
    older, rows = db.snapshots()[-1]["id"], set(db.sql("SELECT n FROM ledger"))
    db.deploy("--upgrade-data", "db")
    db.sql("INSERT INTO ledger VALUES (-1) RETURNING n")
    db.expect_refusal("another major version", snapshot=older)
    lab.hosts.kith("stop", db.service, "--wait")
    lab.hosts.kith("restore", db.service, "--snapshot", older)
    db.deploy("--upgrade-data", "db")
    expect("the rows", set(db.sql("SELECT n FROM ledger")), rows)
    expect("the version", db.sql("SELECT current_setting('server_version_num')::int / 10000"), [18])
    lab.hosts.kith("down", db.name, "--volumes")


def fail_over(ledger):
    db = ledger.db
    wait("a protected database", lambda: db.is_protected(), SLOW_S, 1)
    home = db.home()
    home.power_off()
    wait("another home", lambda: db.home() is not home, SLOW_S, 1)
    ledger.await_commits()
    home.power_on()
    home.start_daemon()
    db.hosts.await_voters()


def choose_second(ledger, rng):
    """The first backup may be older than the table, and the oldest ones may expire before the restore begins."""
    earliest = max(ledger.created, time.time() - 120)
    return rng.choice([at for first, last in ledger.db.windows() for at in range(int(first), int(last) + 1) if at > earliest])


def ten_restores(lab):
    """Ten restores to random seconds, across failovers and pruning, have exactly the commits up to then."""
    seed = int(os.environ.get("KITH_SEED", random.randrange(1 << 32)))
    print("KITH_SEED=%d" % seed, flush=True)
    clone, ledger, db, rng = lab.clone, lab.shop, lab.shop.db, random.Random(seed)
    first = db.snapshots()[0]["id"]

    def restore_clone(at):
        clone.restore(at, "--from", db.service)
        ledger.audit(clone, at)

    for _ in range(2):
        with ledger.writing():
            db.fill_segments(2)
            before = pass_second()
            fail_over(ledger)
            after = pass_second()
            if not any(start <= before and after <= end for start, end in db.windows()):
                db.explain()
                raise Failed("no window has the failover from %s to %s" % (format_time(before), format_time(after)))
            # Each time is chosen just before its restore, because backups keep expiring meanwhile.
            restore_clone(rng.randint(before, after))
            restore_clone(pass_second())
            restore_clone(choose_second(ledger, rng))
        for _ in range(2):
            ledger.restore(choose_second(ledger, rng))
    with ledger.writing():
        wait("the first backup to expire", lambda: db.snapshots()[0]["id"] != first, SLOW_S * 2, 5)
    db.expect_refusal("outside the window", db.windows()[0][0] - 2)


def repository_alone(lab):
    """The repository reaches up to the last backup, after the service and its volumes are gone."""
    clone, ledger, db = lab.clone, lab.shop, lab.shop.db
    with ledger.writing():
        at = pass_second()
        ledger.await_commits()
        lab.hosts.kith("backups", "run", db.service)
    expect_in("a drill", "restored the database to", db.restore(at, "--drill"))
    lab.hosts.kith("down", db.name, "--volumes")
    listed = lab.hosts.query("backups", "ls", clone.service, "--from", db.service)
    reaches = [(parse_time(s["time"]), parse_time(s["replays_until"])) for s in listed if s["replays_until"]]
    expect("a backup reaches that time", any(start <= at <= end for start, end in reaches), True)
    clone.restore(at, "--from", db.service)
    ledger.audit(clone, at)


def without_btrfs(lab):
    """A host with a plain pool restores from its backups and its volume, also while the server is stopped."""
    hosts = lab.hosts
    hosts.servers.append(server := Server(hosts.directory, 4, hosts.build, disks=1, plain_pool=True))
    hosts.run(hosts.build + "/kith", "token", "new", "--out", str(server.token), "--seed", hosts.servers[0].address)
    server.power_on()
    server.start_daemon()
    wait("the new host", lambda: "h4" in hosts.kith("members"), SLOW_S, 0.5)
    db = Database(hosts, "plain", 15, {}, {}, deploy={"placement": {"constraints": ["node.hostname == h4"]}})
    ledger = Ledger(db)
    db.await_window()
    with ledger.writing():
        db.fill_segments(2)
        saved = pass_second()
        hosts.kith("backups", "run", db.service)
        ledger.await_commits()
        unsaved = pass_second()
    hosts.kith("stop", db.service, "--wait")
    db.restore(unsaved)
    hosts.kith("start", db.service)
    ledger.audit(db, unsaved)
    hosts.kith("restore", "-p", db.name, "--all", "--at", format_time(saved))
    ledger.audit(db, saved)


STEPS = (single_host, second_thoughts, snapshot_restores, bad_input, unusable_backups, absent_repository, slow_initialization,
         major_upgrade, ten_restores, repository_alone, without_btrfs)


def main():
    enter_namespaces(*MOUNT_POINTS)
    with started_hosts() as hosts:
        lab = Lab(hosts)
        return story(*(functools.partial(step, lab) for step in STEPS if step.__name__ in sys.argv[1:] or not sys.argv[1:]))


finish(main)
