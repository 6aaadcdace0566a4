#!/usr/bin/python3
"""long_postgres_sync.py [VERSION | plain] [STEP...]: PostgreSQL with `data.sync` loses no acknowledged commit.

Each step begins and ends with three working servers and a protected database. `plain` uses pools without btrfs.
"""
import concurrent.futures
import contextlib
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from sync_lab import MOUNT_POINTS, PASSWORD, VOLUME, Client, enter_namespaces, psycopg2, run_steps, started_shop  # noqa: E402

from cluster import expect, expect_in, expect_not_in, finish, wait  # noqa: E402

RULE = "host replication kith_copy all scram-sha-256"


def begin(shop):
    home, standby, third = shop.await_protection()
    client = Client(third.address)
    shop.pause(client, 1)
    return home, standby, third, client


def await_takeover(shop, standby):
    wait("the takeover by " + standby.name, lambda: shop.volume()["host"] == standby.name, 90, 0.5)
    expect_in("the note", "with every commit", shop.volume()["note"])
    expect("lost writes", shop.volume()["lost_writes"], [])


def list_retained(shop):
    """Without the older snapshots that each standby keeps."""
    return [entry for entry in shop.hosts.query("volume", "retained") if entry["reason"] != "standby"]


def run_in_container(shop, script):
    return shop.hosts.kith("exec", "shop-db", "--", "sh", "-ec", script)


def session_of(client):
    return client.execute("SHOW synchronous_standby_names")[0]


def await_new_session(shop, client, previous):
    wait("another session", lambda: session_of(client) not in ("", previous), 120, 0.5)
    shop.await_protection()


def the_deploy_returns_with_a_protected_database(shop):
    """The first deploy ends protected, with the WAL outside the pool, and leaves no role behind."""
    expect("protected", shop.volume()["sync"]["protected"], True)
    home, standby, _, client = begin(shop)
    expect_in("the table", "by " + standby.name, shop.hosts.kith("volumes"))
    expect("pg_wal", os.readlink(shop.pgdata(home) / "pg_wal"), "/.kith/wal")
    expect("the standby, as the server sees it", client.execute("SELECT sync_state FROM pg_stat_replication"), ["sync"])
    expect("roles", client.execute("SELECT rolname FROM pg_roles WHERE rolname !~ '^pg_'"), ["postgres"])
    expect_not_in("pg_hba.conf", "kith", (shop.pgdata(home) / "pg_hba.conf").read_text())
    interfaces = standby.shell(f"cat /proc/{shop.receivers(standby)[0]}/net/dev")
    expect("the receiver's interfaces", [name for name in ("eth0", "kith") if name in interfaces], [])
    shop.settle(client)


def the_home_loses_power(shop):
    """The standby takes over with every commit, and the previous home retains nothing."""
    home, standby, _, client = begin(shop)
    home.power_off()
    await_takeover(shop, standby)
    shop.settle(client)
    shop.await_protection()
    session = session_of(client)
    shop.reboot(home)
    wait("the deletion of the previous data", lambda: not home.shell(f"find {home.data}/data -maxdepth 3 -name '*live-*'"), 120, 1)
    expect("retained data", list_retained(shop), [])
    expect("the session after the return of the previous home", session_of(client), session)


def the_standby_loses_power(shop):
    """Commits continue, the volume says that they are unprotected, and the standby is admitted again."""
    home, standby, _, client = begin(shop)
    standby.power_off()
    wait("the loss of protection", lambda: not shop.volume()["sync"]["protected"], 30, 0.5)
    client.await_commit()
    expect_in("the problem", "unprotected", shop.volume()["problem"])
    expect("slots that would retain WAL", client.execute("SELECT slot_name FROM pg_replication_slots"), [])
    shop.reboot(standby)
    expect("the home", shop.await_protection()[0].name, home.name)
    shop.settle(client)


def the_home_is_cut_off(shop):
    """A home without a majority acknowledges nothing more, not even to a client that still reaches it."""
    home, standby, _, client = begin(shop)
    inside = Client(home.address)
    shop.set_partition(home, True)
    await_takeover(shop, standby)
    shop.set_partition(home, False)
    shop.settle(client)
    shop.settle(inside)


def the_disk_of_the_home_fails(shop):
    """The home does not go on alone, so the standby takes over."""
    home, standby, _, client = begin(shop)
    home.faults.add("disk")
    home.fail_disk(home.data)
    await_takeover(shop, standby)
    shop.settle(client)
    shop.reboot(home)


def a_session_outlives_restarts_of_kithd(shop):
    """A restart of either daemon interrupts neither commits nor protection."""
    home, standby, _, client = begin(shop)
    session = session_of(client)
    for server in (standby, home):
        server.stop_daemon()
        client.await_commit()
        server.start_daemon()
        shop.hosts.await_voters()
    shop.await_protection()
    expect("the session", session_of(client), session)
    shop.settle(client)


def waiting_clients_hold_every_connection(shop):
    """The home goes on alone without a connection to the server."""
    _, standby, _, client = begin(shop)
    connections = []
    with contextlib.suppress(psycopg2.OperationalError):
        for _ in range(200):
            connections.append(psycopg2.connect(**client.options))
    expect("the server has refused a connection", len(connections) < 200, True)
    standby.shell(f"kill -9 {shop.receivers(standby)[0]}")
    client.await_commit()
    for connection in connections:
        connection.close()
    shop.await_protection()
    shop.settle(client)


def the_gate_is_reset(shop):
    """After ALTER SYSTEM RESET ALL, and after the crash of a backend, a new session begins."""
    home, _, _, client = begin(shop)
    session = session_of(client)
    client.administer("ALTER SYSTEM RESET ALL", "SELECT pg_reload_conf()")
    await_new_session(shop, client, session)
    session = session_of(client)
    home.shell("kill -9 $(pgrep -f '^postgres: walwriter')")
    await_new_session(shop, client, session)
    shop.settle(client)


def stall_admission(shop):
    """Commits wait for a new receiver, but the checkpoints that would prove it do not complete."""
    home, standby, third, client = begin(shop)
    session, checkpointer = session_of(client), home.shell("pgrep -f '^postgres: checkpointer'").strip()
    client.reconnects = False  # only the checkpointer releases waiting commits, so it would take every connection
    home.shell(f"kill -STOP {checkpointer}")
    standby.shell(f"kill -9 {shop.receivers(standby)[0]}")
    wait("the next gate", lambda: session_of(client) not in ("", session), 120, 0.2)
    client.reconnects = True
    expect("protected", shop.volume()["sync"]["protected"], False)
    return home, standby, third, client, checkpointer


def a_link_is_cut_during_an_admission(shop):
    """The standby is not recorded, and commits go on without it."""
    home, standby, _, client, checkpointer = stall_admission(shop)
    shop.set_partition(standby, True)
    home.shell(f"kill -CONT {checkpointer}")
    wait("the removal of the gate", lambda: not session_of(client), 60, 0.2)
    client.await_commit()
    expect("protected", shop.volume()["sync"]["protected"], False)
    shop.set_partition(standby, False)
    expect("the home", shop.await_protection()[0].name, home.name)
    shop.settle(client)


def the_home_dies_before_an_admission(shop):
    """No copy has every commit, so Kith waits for the home."""
    home, _, third, client, _ = stall_admission(shop)
    home.power_off()
    wait("the death of the home", lambda: "no automatic failover" in shop.volume(third)["problem"], 60, 0.5)
    expect_in("the refusal", "accept that loss with --force", shop.refusal("volume", "promote", VOLUME))
    shop.reboot(home)
    expect("the home", shop.await_protection()[0].name, home.name)
    shop.settle(client)


def a_weaker_commit_does_not_wait(shop):
    """As the manual says, only commits with the default `synchronous_commit` wait for the standby."""
    _, standby, _, client = begin(shop)
    receiver = shop.receivers(standby)[0]
    standby.shell(f"kill -STOP {receiver}")
    waiting = "SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    wait("a commit that waits", lambda: client.execute(waiting) == [True], 30, 0.05)
    client.administer("SET synchronous_commit = local", "INSERT INTO numbers VALUES (-1)")
    expect("the other commits still wait", client.execute(waiting), [True])
    standby.shell(f"kill -CONT {receiver} || true")
    shop.settle(client)


def a_new_tablespace_reaches_the_standby(shop):
    """Its directory is not in the WAL, so the standby is admitted again with a new snapshot."""
    _, _, _, client = begin(shop)
    session, location = session_of(client), MOUNT_POINTS[shop.version] + "/tablespace"
    shop.hosts.kith("exec", "shop-db", "--", "install", "-d", "-o", "postgres", location)
    client.administer(f"CREATE TABLESPACE apart LOCATION '{location}'", "CREATE TABLE apart TABLESPACE apart AS SELECT 1 AS n")
    await_new_session(shop, client, session)
    home, standby, _ = shop.await_protection()
    home.power_off()
    await_takeover(shop, standby)
    shop.settle(client)
    expect("its table", client.execute("SELECT n FROM apart"), [1])
    shop.reboot(home)


def a_move_and_a_release_end_protected(shop):
    """After a planned move and a new version, the next failover still loses nothing."""
    _, _, third, client = begin(shop)
    shop.hosts.kith("volume", "move", VOLUME, third.name, "--wait")
    shop.deploy(command=["sh", "-c", "exec docker-entrypoint.sh postgres -c work_mem=8MB"])
    home, standby, other = shop.await_protection()
    expect("the home", home.name, third.name)
    shop.settle(client)
    client = Client(other.address)
    home.power_off()
    await_takeover(shop, standby)
    shop.settle(client)
    shop.reboot(home)


def lose_both(shop):
    home, standby, third, client = begin(shop)
    for server in (home, standby):
        shop.set_partition(server, True)
    standby.power_off()
    home.power_off()
    shop.reboot(standby)
    wait("the death of the home, and the return of the standby",
         lambda: "no automatic failover" in (problem := shop.volume(third)["problem"]) and "no live standby" not in problem, 60, 0.5)
    expect_in("the problem", "rebooted", shop.volume(third)["problem"])
    expect_in("the refusal", "accept that loss with --force", shop.refusal("volume", "promote", VOLUME))
    return home, standby, client


def both_hosts_lose_power(shop):
    """Kith waits for the home, which has every commit."""
    home, _, client = lose_both(shop)
    shop.reboot(home)
    expect("the home", shop.await_protection()[0].name, home.name)
    shop.settle(client)


def a_forced_promotion_states_its_loss(shop):
    """If the home stays away, --force continues from the last snapshot, and its later commits are retained."""
    earlier = {entry["id"] for entry in list_retained(shop)}  # these are listed before the rebooted home has opened its pool
    home, standby, client = lose_both(shop)
    shop.hosts.kith("volume", "promote", VOLUME, "--force", "--wait")
    expect("the home", shop.await_protection()[0].name, standby.name)
    client.finish()
    expect("incidents", len(shop.volume()["lost_writes"]), 1)
    shop.reboot(home)
    retained = wait("the retained data", lambda: [entry for entry in list_retained(shop) if entry["id"] not in earlier], 120, 1)[0]
    expect("their pg_wal", home.shell(f"find {home.data}/data/{retained['path']} -name pg_wal -printf %y"), "d")
    shop.hosts.kith("volume", "discard", retained["id"])


def unsuitable_settings_are_refused(shop):
    """A setting in the command is refused at once. One in the configuration is reported, while the database serves."""
    shop.deploy()
    _, _, _, client = begin(shop)
    for data, service, reason in (({"copies": 1, "sync": "postgres", "together": True}, {}, "data.together"),
                                  ({"copies": 1, "sync": "postgres", "failover": "manual"}, {}, "failover: automatic"),
                                  (None, {"command": "postgres -c wal_level=minimal -c max_wal_senders=0"}, "wal_level=minimal")):
        expect_in("the refusal", reason, shop.refusal("deploy", "-f", shop.write_project(data, **service)))
    client.administer("ALTER SYSTEM SET fsync = off", "SELECT pg_reload_conf()")
    wait("the reason", lambda: "fsync=off" in shop.volume()["problem"], 60, 0.5)
    client.await_commit()
    expect_in("a deploy", "warning: the database in shop_rows is unprotected", shop.deploy())
    wait("the alert", lambda: "volume-degraded" in shop.hosts.kith("alerts"), 120, 2)
    client.administer("ALTER SYSTEM RESET fsync", "SELECT pg_reload_conf()")
    shop.await_protection()
    shop.settle(client)


def a_reloaded_file_ends_the_protection(shop):
    """Kith sees a weaker setting in any file. A gate that ALTER SYSTEM writes back then stalls no commit."""
    _, _, _, client = begin(shop)
    run_in_container(shop, "echo synchronous_commit = off >>$PGDATA/postgresql.conf")
    client.administer("SELECT pg_reload_conf()")
    wait("the reason", lambda: "synchronous_commit=off" in shop.volume()["problem"], 30, 0.5)
    client.administer("ALTER SYSTEM SET synchronous_standby_names = 'kith_stale'", "SELECT pg_reload_conf()")
    wait("the stale gate's removal", lambda: "kith_stale" not in run_in_container(shop, "cat $PGDATA/postgresql.auto.conf"), 60, 0.5)
    run_in_container(shop, "sed -i '$d' $PGDATA/postgresql.conf; kill -HUP $(head -n 1 $PGDATA/postmaster.pid)")
    shop.await_protection()
    shop.settle(client)


def unreadable_settings_end_the_protection(shop):
    """After a reload that locks Kith out, any setting may be in effect."""
    _, _, _, client = begin(shop)
    run_in_container(shop, "sed -i '1i local all all reject' $PGDATA/pg_hba.conf")
    client.administer("SELECT pg_reload_conf()")
    wait("the reason", lambda: "pg_hba.conf rejects" in shop.volume()["problem"], 90, 1)
    client.await_commit()
    run_in_container(shop, "sed -i '/^local all all reject/d' $PGDATA/pg_hba.conf")
    client.administer("SELECT pg_reload_conf()")
    shop.await_protection()
    shop.settle(client)


def mounted_rules_stay_in_effect(shop):
    """Kith does not edit a pg_hba.conf that is a mount, and names the rule that it needs. Other such mounts are refused."""
    pgdata, rules = run_in_container(shop, "echo $PGDATA").strip(), "local all all trust\nhost all postgres all scram-sha-256\n"
    data, file = f"rows:{MOUNT_POINTS[shop.version]}", shop.hosts.directory / "rules.conf"
    file.write_text(rules)
    expect_in("a mounted pg_wal", "cannot work with a mount at", shop.refusal(
        "deploy", "-f", shop.write_project(volumes=[data], tmpfs=[f"{pgdata}/pg_wal"])))
    for text, is_protected in ((rules, False), (rules + RULE + "\n", True)):
        file.write_text(text)
        shop.deploy(volumes=[data, f"./rules.conf:{pgdata}/pg_hba.conf"])
        wait("the outcome", shop.await_protection if is_protected else lambda: RULE in shop.volume()["problem"], 120, 0.5)
        expect("the rules", run_in_container(shop, "cat $PGDATA/pg_hba.conf"), text)
    shop.deploy()


def a_one_off_container_ends_the_protection_at_rest(shop):
    """It may run a server of its own, whose commits reach the standby only with a pass."""
    home, _, _ = shop.await_protection()
    shop.hosts.kith("stop", "shop-db", "--wait")
    wait("the protection at rest", lambda: shop.volume()["sync"]["protected"], 60, 0.5)
    with concurrent.futures.ThreadPoolExecutor() as threads:
        one_off = threads.submit(shop.hosts.kith, "run", "shop-db", "--", "sh", "-c",
                                 "for n in $(seq 600); do rm $PGDATA/stop 2>/dev/null && break; sleep 0.2; done")
        wait("its end", lambda: not shop.volume()["sync"]["protected"], 60, 0.5)
        (shop.pgdata(home) / "stop").touch()
        one_off.result()
    wait("its return", lambda: shop.volume()["sync"]["protected"], 60, 0.5)
    shop.hosts.kith("start", "shop-db")


def removing_the_key_puts_everything_back(shop):
    """Without the key, the volume is an ordinary data directory. With it, the WAL moves out again."""
    home, standby, _, client = begin(shop)
    expect_in("the plan's suggestion", "`sync: postgres`", shop.deploy({"copies": 1}))
    client.await_commit()
    pgdata = shop.pgdata(home)
    expect("pg_wal is a link", (pgdata / "pg_wal").is_symlink(), False)
    for word in ("kith", "wal_keep_size"):
        expect_not_in("postgresql.auto.conf", word, (pgdata / "postgresql.auto.conf").read_text())
    for server in (home, standby):
        wait("no WAL outside the pool", lambda s=server: not s.shell(f"ls {s.data}/data/_wal 2>/dev/null || true"), 30, 0.5)
    expect("a receiver runs", shop.has_receiver(standby), False)
    shop.deploy()
    shop.await_protection()
    expect("pg_wal is a link", (pgdata / "pg_wal").is_symlink(), True)
    shop.settle(client)


def a_pgdata_of_its_own(shop):
    """A new database in a subdirectory of its volume fails over like any other."""
    shop.hosts.kith("down", "shop", "--volumes")
    shop.deploy(environment={"POSTGRES_PASSWORD": PASSWORD, "PGDATA": MOUNT_POINTS[shop.version] + "/my data/pgdata"})
    home, standby, _, client = begin(shop)
    home.power_off()
    await_takeover(shop, standby)
    shop.settle(client)
    shop.reboot(home)


STEPS = [the_deploy_returns_with_a_protected_database, the_home_loses_power, the_standby_loses_power, the_home_is_cut_off,
         the_disk_of_the_home_fails, a_session_outlives_restarts_of_kithd, waiting_clients_hold_every_connection, the_gate_is_reset,
         a_link_is_cut_during_an_admission, the_home_dies_before_an_admission, a_weaker_commit_does_not_wait,
         a_new_tablespace_reaches_the_standby, a_move_and_a_release_end_protected, both_hosts_lose_power,
         a_forced_promotion_states_its_loss, unsuitable_settings_are_refused, a_reloaded_file_ends_the_protection,
         unreadable_settings_end_the_protection, mounted_rules_stay_in_effect, a_one_off_container_ends_the_protection_at_rest,
         removing_the_key_puts_everything_back, a_pgdata_of_its_own]


def main():
    version = 18 if "18" in sys.argv else 15
    enter_namespaces(version)
    with started_shop(version, plain_pools="plain" in sys.argv) as shop:
        shop.deploy()
        return run_steps(shop, *STEPS)


if __name__ == "__main__":
    finish(main)
