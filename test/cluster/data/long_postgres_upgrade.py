#!/usr/bin/python3
"""long_postgres_upgrade.py [STEP...]: PostgreSQL goes from 15 to 18 with equal contents, or stays on 15 with all of them."""
import contextlib
import json
import os
import pathlib
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
import postgres_images  # noqa: E402
from cluster import expect, expect_in, finish, wait  # noqa: E402
from networked import socket_in  # noqa: E402
from sites import PATIENCE_S, Sites  # noqa: E402

OLD_MOUNT, NEW_MOUNT = "/var/lib/postgresql/data", "/var/lib/postgresql"
OWNER = "Shop Owner"
FLAG = ("--upgrade-data", "db")
GRACE = "2m"  # the last checkpoint can take over 10 s on a busy disk, and the replay after a kill would advance the sequence
SSL_REQUEST = struct.pack("!II", 8, 80877103)
# The check of `gate` holds a load up for as long as the volume has the file `hold`.
SEED = r"""
CREATE ROLE readers; CREATE ROLE ada LOGIN PASSWORD 'secret' CONNECTION LIMIT 7; CREATE ROLE admin SUPERUSER;
SET ROLE admin; GRANT readers TO ada; RESET ROLE;
ALTER ROLE ada SET work_mem = '5MB';
ALTER DATABASE postgres SET timezone = 'Europe/Paris';
ALTER SYSTEM SET random_page_cost = 1.25;
CREATE DATABASE latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0 OWNER ada;
CREATE DATABASE hasty; ALTER DATABASE hasty SET statement_timeout = '1ms';
CREATE EXTENSION hstore; CREATE EXTENSION amcheck;
CREATE TABLE orders (id serial PRIMARY KEY, details hstore, system_user text);
INSERT INTO orders (details, system_user) SELECT hstore('n', n::text), md5(n::text) FROM generate_series(1, 20000) n;
GRANT SELECT ON orders TO readers;
CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM orders;
SELECT lo_from_bytea(4711, 'large');
CREATE FUNCTION pass() RETURNS bool LANGUAGE plpgsql AS $$ BEGIN
    FOR n IN 1..2400 LOOP
        EXIT WHEN pg_stat_file('/var/lib/postgresql/hold', true) IS NULL;
        PERFORM pg_sleep(0.1);
    END LOOP;
    RETURN true;
END $$;
CREATE TABLE gate (n int CHECK (public.pass())); INSERT INTO gate VALUES (1);
\connect latin
CREATE TABLE names AS SELECT 'Zo' || chr(235) AS name;
"""
CONTENTS = r"""
SELECT rolname, rolsuper, rolcanlogin, rolconnlimit, rolpassword FROM pg_authid WHERE rolname !~ '^(pg|kith)_' ORDER BY 1;
SELECT pg_has_role('ada', 'readers', 'member'), has_table_privilege('ada', 'orders', 'select');
SELECT setconfig::text FROM pg_db_role_setting ORDER BY 1;
SELECT datname, pg_encoding_to_char(encoding), datcollate, datdba::regrole FROM pg_database ORDER BY 1;
SELECT setting FROM pg_file_settings WHERE name = 'random_page_cost';
SELECT extname FROM pg_extension ORDER BY 1;
SELECT count(*), md5(string_agg(o::text, '' ORDER BY id)), bt_index_check('orders_pkey', true) FROM orders o;
SELECT last_value, (TABLE totals), lo_get(4711) FROM orders_id_seq;
\connect latin
SELECT convert_to(name, 'UTF8') FROM names;
"""


class Database:
    """The service `db` of a stack."""
    name, volume = "shop-db", "shop_rows"

    def __init__(self, sites, references):
        self.sites, self.site, self.references = sites, sites["eu"], references
        self.contents = ""

    @staticmethod
    def environment(**more):
        return {"POSTGRES_USER": OWNER, "POSTGRES_DB": "postgres", "POSTGRES_PASSWORD": "owner", **more}

    def release(self, version, mount, *flags, **more):
        """Returns what a failed deploy has printed, and otherwise nothing."""
        db = {"image": self.references[version], "restart": "always", "environment": self.environment(), "ports": ["5432:5432"],
              "command": "-c max_connections=30", "volumes": ["rows:" + mount], "stop_grace_period": GRACE,
              "healthcheck": {"test": ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", OWNER, "-d", "postgres"], "interval": "1s",
                              "start_period": "5m", "start_interval": "1s"},
              "x-kith": {"data": {"sync": "postgres", "snapshots": 5}, "rollback": more.pop("rollback", "5m")}, **more}
        path = self.site.directory / "compose.yaml"
        path.write_text(json.dumps({"name": "shop", "services": {"db": db}, "volumes": {"rows": {}}}))
        return self.failure_of("deploy", "-f", str(path), *flags)

    def failure_of(self, *words):
        done = self.site.run(*words, check=False)
        return done.stdout + done.stderr if done.returncode else ""

    def sql(self, script):
        psql = 'printf %s "$1" | psql -XqAt -v ON_ERROR_STOP=1 -h 127.0.0.1 -U "$0" postgres'
        return self.site.run("exec", self.name, "--", "sh", "-c", psql, OWNER, script).strip()

    def seed(self):
        wait("the server", lambda: self.sql("SELECT 1"), PATIENCE_S, 0.5)
        self.sql(SEED)
        self.contents = self.sql(CONTENTS)
        expect_in("the contents", "20000|", self.contents)

    def write(self):
        self.sql("INSERT INTO orders (details) VALUES ('late=>1'); REFRESH MATERIALIZED VIEW totals")
        self.contents = self.sql(CONTENTS)

    def expect_whole(self, version):
        wait(f"version {version}", lambda: self.sql("SHOW server_version_num").startswith(str(version)), PATIENCE_S, 0.5)
        expect("the contents", self.sql(CONTENTS), self.contents)
        self.site.wait_healthy(PATIENCE_S, services=[self.name])

    @contextlib.contextmanager
    def undisturbed(self):
        started = self.sql("SELECT pg_postmaster_start_time()")
        yield
        expect("the start of the server", self.sql("SELECT pg_postmaster_start_time()"), started)

    @property
    def files(self):
        return pathlib.Path(self.site.files(self.volume))

    def retained(self):
        return sorted(path.name for path in self.files.glob("kith-upgrade/*"))

    def is_reachable(self):
        with socket_in(self.sites.outside, seconds=2) as client, contextlib.suppress(OSError):
            client.connect((self.site.address(1), 5432))
            client.sendall(SSL_REQUEST)
            return client.recv(1) == b"N"
        return False

    def begin_held_upgrade(self, **more):
        (self.files / "hold").touch()
        expect("the deploy", self.release(18, NEW_MOUNT, *FLAG, "--detach", **more), "")
        wait("the load to begin", lambda: any(b" COPY" in title for title in titles_in(self.files / "kith-upgrade/new")), PATIENCE_S, 0.5)

    def await_release(self):
        return wait("the release", lambda: (stage := self.site.ask("releases", "shop")[0]["state"]) in ("live", "failed") and stage,
                    PATIENCE_S, 0.5)


class Applied(Database):
    """A service file without a pool, whose PGDATA stays the root of its volume. It brings its own configuration."""
    name = volume = "plain"

    def release(self, version, mount, *flags, **more):
        run = {"image": self.references[version], "exec": ["docker-entrypoint.sh", "postgres", "-c", "config_file=/etc/plain.conf"]}
        service = {"service": self.name, "run": run, "env": self.environment(PGDATA=mount),
                   "files": {"/etc/plain.conf": "listen_addresses = '*'\njit = off\n"},
                   "check": {"exec": ["pg_isready", "-h", "127.0.0.1", "-U", OWNER, "-d", "postgres"], "every": "1s", "timeout": "30s"},
                   "network": "private", "stop": {"signal": "INT", "grace": GRACE}, "mounts": [{"volume": self.volume, "at": mount}],
                   **more}
        return self.failure_of("apply", self.site.service_file(service), "--wait", "--timeout", f"{PATIENCE_S}s", *flags)


class Saved(Database):
    """A stack with backups and without data.sync. Its PGDATA is sealed with its other variables."""
    name, volume = "saved-db", "saved_rows"

    def release(self, version, mount, *flags, **more):
        pgdata = mount + "/data" * (mount == NEW_MOUNT)
        db = {"image": self.references[version], "environment": self.environment(PGDATA=pgdata), "volumes": ["rows:" + mount],
              "healthcheck": {"test": ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", OWNER, "-d", "postgres"], "interval": "1s",
                              "start_period": "5m"},
              "stop_grace_period": GRACE, "x-kith": {"backup": {"to": str(self.site.directory / "backups")}}, **more}
        path = self.site.directory / "saved.yaml"
        path.write_text(json.dumps({"name": "saved", "services": {"db": db}, "volumes": {"rows": {}}}))
        return self.failure_of("deploy", "-f", str(path), *flags)


def titles_in(directory):
    """The command lines of the processes that work in that directory."""
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (process / "cwd").samefile(directory):
                yield (process / "cmdline").read_bytes()


def version_15_runs(db):
    """It has roles, extensions and several databases."""
    expect("the deploy", db.release(15, OLD_MOUNT), "")
    db.seed()
    wait("a client to reach it", db.is_reachable, PATIENCE_S)


def a_new_tag_is_refused(db):
    """The server keeps running, and the refusals lead to a deploy that works."""
    with db.undisturbed():
        expect_in("only a new tag", f"Mount that at {NEW_MOUNT} instead, and use --upgrade-data db", db.release(18, OLD_MOUNT))
        expect_in("that with the flag", f"Mount that at {NEW_MOUNT} instead", db.release(18, OLD_MOUNT, *FLAG))
        expect_in("a new mount too", "use --upgrade-data db", db.release(18, NEW_MOUNT))
        expect_in("a PGDATA of its own", "cannot open the data of version 15",
                  db.release(18, OLD_MOUNT, environment=db.environment(PGDATA=OLD_MOUNT)))
        expect_in("another name", "not among the services", db.release(18, NEW_MOUNT, "--upgrade-data", "bd"))


def other_images_are_refused(db):
    """data.sync needs a PostgreSQL that Kith can replicate."""
    with db.undisturbed():
        for image, part in (("other", "sets no PGDATA"), ("elsewhere", "not in a named volume"), ("bare", "pg_receivewal"),
                            ("old", "PostgreSQL 13 or later")):
            expect_in(image, part, db.release(image, OLD_MOUNT, environment={"KITH_IGNORE_PG_VERSION": "1"}))


def the_key_is_refused_on_another_program(db):
    """A running service that gets it stays as it is, outside the pool."""
    def release(**data):
        service = {"image": db.references["other"], "volumes": ["files:/files"], "stop_signal": "SIGKILL", "x-kith": data}
        path = db.site.directory / "other.yaml"
        path.write_text(json.dumps({"name": "other", "services": {"app": service}, "volumes": {"files": {}}}))
        return db.failure_of("deploy", "-f", str(path))

    expect("the first deploy", release(), "")
    process = db.site.shell("other-app", "cut -d' ' -f22 /proc/1/stat")
    expect_in("the refusal", "sets no PGDATA", release(data={"sync": "postgres"}))
    expect("the first file again", release(), "")
    expect("the start of its process", db.site.shell("other-app", "cut -d' ' -f22 /proc/1/stat"), process)


def a_full_disk_is_refused(db):
    """The copy needs room beside the original."""
    disk = os.statvfs(db.site.peers[0].data)
    sparse = db.files / "base/pgsql_tmp.large"
    with db.undisturbed(), open(sparse, "wb") as table:
        table.truncate(disk.f_bavail * disk.f_frsize)
        expect_in("the refusal", "MiB of disk space", db.release(18, NEW_MOUNT, *FLAG))
    sparse.unlink()


def a_missing_extension_fails(db):
    """Version 15 returns, and nothing is left of the attempt."""
    db.sql("CREATE EXTENSION adminpack")
    expect_in("the failure", 'extension "adminpack" is not available', db.release(18, NEW_MOUNT, *FLAG))
    wait("version 15", lambda: db.sql("DROP EXTENSION adminpack; SELECT 1"), PATIENCE_S, 0.5)
    db.expect_whole(15)
    expect("what is left", db.retained(), [])


def an_unhealthy_successor_fails(db):
    """The data have been replaced by then, and return too."""
    db.write()
    check = {"test": "false", "interval": "1s"}
    expect_in("the failure", "rolled back", db.release(18, NEW_MOUNT, *FLAG, rollback="15s", healthcheck=check))
    db.expect_whole(15)
    expect("the retained data", db.retained(), ["18-2"])


def a_rollback_cancels_the_upgrade(db):
    """Clients are kept out meanwhile."""
    db.write()
    db.begin_held_upgrade()
    expect("a client reaches it", db.is_reachable(), False)
    db.site.run("rollback", db.name)
    db.expect_whole(15)
    (db.files / "hold").unlink()
    expect("an incomplete copy is left", "new" in db.retained(), False)


def the_upgrade_outlasts_a_power_loss(db):
    """It begins again, and version 18 has equal contents."""
    db.write()
    db.begin_held_upgrade()
    host = db.site.peers[0]
    host.lose_power()
    host.start()
    db.site.wait_alive(PATIENCE_S)
    wait("the volume", lambda: (db.files / "PG_VERSION").exists(), PATIENCE_S)
    (db.files / "hold").unlink(missing_ok=True)
    expect("the release", db.await_release(), "live")
    db.expect_whole(18)
    login = "PGPASSWORD=secret psql -XAt -h db -U ada postgres -c 'SHOW work_mem'"
    expect("a login with a password", db.site.shell(db.name, login), "5MB")
    expect("the retained versions", [name for name in db.retained() if name.startswith("15-")] != [], True)
    with db.undisturbed():
        expect("the same deploy again", db.release(18, NEW_MOUNT, *FLAG), "")


def a_downgrade_is_refused(db):
    """Only a rollback with data returns to version 15."""
    before = db.contents
    versions = sorted(db.site.ask("rollout", db.name)["versions"], key=lambda v: v["at"])
    version = versions[-2]["id"]
    db.write()
    with db.undisturbed():
        expect_in("a rollback", "--with-data", db.failure_of("rollback", db.name, "--wait"))
        expect_in("the earlier file", "--with-data", db.release(15, OLD_MOUNT))
        expect_in("only the earlier tag", "would start empty", db.release(15, NEW_MOUNT))
    db.site.run("rollback", db.name, version, "--with-data")
    db.contents = before
    db.expect_whole(15)


def a_stopped_service_file_is_upgraded(db):
    """Without snapshots, rollbacks with data exchange the retained directories."""
    plain = Applied(db.sites, db.references)
    expect("the first apply", plain.release(15, OLD_MOUNT), "")
    plain.seed()
    with plain.undisturbed():
        expect_in("a new tag", "use --upgrade-data plain", plain.release(18, OLD_MOUNT))
    db.site.run("stop", plain.name, "--wait")
    expect("the apply", plain.release(18, OLD_MOUNT, "--upgrade-data", plain.name), "")
    db.site.run("start", plain.name)
    plain.expect_whole(18)
    before = plain.contents
    plain.write()
    for version, contents, retained in ((15, before, "18-2"), (18, plain.contents, "15-3")):
        db.site.run("rollback", plain.name, "--with-data")
        plain.contents = contents
        plain.expect_whole(version)
        expect("the retained data", plain.retained(), [retained])
    db.site.run("exec", plain.name, "--", "rm", "-r", OLD_MOUNT + "/kith-upgrade")
    with plain.undisturbed():
        expect_in("deleted data", "No data of that version", plain.failure_of("rollback", plain.name, "--with-data", "--wait"))


def a_backup_of_another_version_is_refused(db):
    """Drills fail with the cause. A stopped service takes the backup, and a deploy then converts it."""
    saved, cause = Saved(db.sites, db.references), "PostgreSQL 18 cannot open the data of version 15"
    (db.site.directory / "backups").mkdir()
    db.site.run("backups", "init")
    expect("the first deploy", saved.release(15, OLD_MOUNT), "")
    saved.seed()
    saved.sql("CHECKPOINT")  # a replay would advance the sequence
    db.site.run("backups", "run", saved.name)
    expect("a restore of the same version", saved.failure_of("restore", saved.name), "")
    saved.expect_whole(15)
    expect("the upgrade", saved.release(18, NEW_MOUNT, *FLAG), "")
    before = saved.contents
    saved.write()
    with saved.undisturbed():
        for words in ((saved.name,), ("-p", "saved", "--all"), ("--drill", saved.name), ("--drill", "-p", "saved")):
            expect_in(" ".join(words), "does not fit the service's image: " + cause, saved.failure_of("restore", *words))
    saved.expect_whole(18)
    db.site.run("stop", saved.name, "--wait")
    db.site.run("restore", saved.name)
    expect("the conversion", saved.release(18, NEW_MOUNT, *FLAG), "")
    saved.contents = before
    saved.expect_whole(18)
    db.site.run("down", "saved", "--volumes")


def the_mount_point_may_stay(db):
    """With PGDATA, version 18 keeps the earlier mount point, inside the anonymous volume that its image declares."""
    saved = Saved(db.sites, db.references)
    more = {"x-kith": {}}
    expect("the first deploy", saved.release(15, OLD_MOUNT, **more), "")
    saved.seed()
    expect("the upgrade", saved.release(18, OLD_MOUNT, *FLAG, **more), "")
    saved.expect_whole(18)


def write_other_images(layout):
    programs = {"bin/psql": "", "bin/pg_receivewal": ""}
    for tag, files, variables in (("other", {}, []), ("elsewhere", programs, ["PGDATA=/srv"]),
                                  ("bare", {"bin/psql": ""}, ["PGDATA=" + OLD_MOUNT]),
                                  ("old", programs, ["PGDATA=" + OLD_MOUNT, "PG_MAJOR=12"])):
        images.write_image(layout, tag, [images.layer(files)], {"Env": ["PATH=/bin", *variables], "Entrypoint": ["sleep", "600"]})
        yield tag, f"oci:{layout}:{tag}"


STEPS = (a_new_tag_is_refused, other_images_are_refused, the_key_is_refused_on_another_program, a_full_disk_is_refused,
         a_missing_extension_fails, an_unhealthy_successor_fails, a_rollback_cancels_the_upgrade, the_upgrade_outlasts_a_power_loss,
         a_downgrade_is_refused, a_stopped_service_file_is_upgraded, a_backup_of_another_version_is_refused,
         the_mount_point_may_stay)


def main():
    images.need("nft")
    images.need("restic")
    references = {version: postgres_images.reference(version) for version in (15, 18)}
    with Sites(eu=1) as sites:
        references.update(write_other_images(str(sites["eu"].directory / "layout")))
        sites.start()
        steps = [step for step in STEPS if step.__name__ in sys.argv[1:] or not sys.argv[1:]]
        return sites.play(version_15_runs, *steps, fixture=Database(sites, references))


if __name__ == "__main__":
    finish(main)
