#!/usr/bin/python3
"""Standby copies of a SQLite database on three hosts with real btrfs pools, through a power loss."""
import contextlib
import os
import re
import sqlite3
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, finish, on, story  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402


def what_copies_would_not_cover_is_refused(cluster):
    """A service with data that copies cannot cover gets none, and no host makes a pool."""
    volume = {"volume": "v", "at": "/v"}
    for reason, more in (("needs a volume", {}),
                         ("of one replica", {"mounts": [volume, {"slot": "s", "at": "/s"}], "count": 2}),
                         ("would lose /h", {"mounts": [volume, {"host": "/srv", "at": "/h"}]}),
                         ("partition: owner", {"mounts": [volume], "partition": "owner"})):
        path = cluster.service_file({"service": "wrong", "run": {"image": cluster.image, "exec": ["true"]}, "data": {"copies": 1}, **more})
        said = cluster.refusal("apply", path)
        expect_in(said, reason, said)
    expect("pools", [peer.name for peer in cluster.peers if os.path.exists(peer.pool + ".img")], [])


def a_standby_takes_over(cluster):
    """After a power loss the database continues on its standby, with right sums and everything up to the last pass."""
    bank = cluster.db = cluster.bank("db")
    cluster.deploy(bank, data={"copies": 1, "every": "1s"})
    copied = bank.await_writer(1).acks[-1][0]
    cluster.await_protected("db")
    standby = cluster.await_pass("db")["copies"][0]["host"]
    cluster.former = cluster.home("db")
    expect("hosts with a pool", sorted(p.name for p in cluster.peers if os.path.exists(p.pool + ".img")),
           sorted([cluster.former.name, standby]))
    cluster.former.lose_power()
    bank.handover(2)
    expect("commit %d had been copied, and %d are there" % (copied, bank.writers[1].found), bank.writers[1].found >= copied, True)
    expect("its host", cluster.volume("db")["host"], standby)
    events = cluster.run("events", "-n", "100")
    expect_in(events, "failed over from %s with a copy that was" % cluster.former.name, events)
    expect_in(events, "its volume has failed over", events)


def the_host_returns(cluster):
    """The former host keeps all its acknowledged commits aside, and the volume is protected again."""
    former = cluster.former.start()
    cluster.wait_alive(60)
    found = cluster.await_volume("db", "data aside", lambda v: v["aside"] == [former.name])
    [aside] = former.in_pool("*/live-*/%s/data/bank.db" % found["id"])
    with contextlib.closing(sqlite3.connect(aside)) as db:
        [kept] = db.execute("SELECT n FROM commits").fetchone()
    expect("the commits that it keeps", kept >= cluster.db.writers[0].acks[-1][0], True)
    cluster.await_protected("db")
    expect("writers", len(cluster.db.writers), 2)


def the_forecast_names_the_standby(cluster):
    """`exposure` and `what-if` foresee the failover, and say when the copy would be lost too or would need a promotion."""
    volume = cluster.await_volume("db", "one current copy", lambda v: len(v["copies"]) == 1 and not v.get("problem"))
    home, standby = volume["host"], volume["copies"][0]["host"]
    [third] = {peer.name for peer in cluster.peers} - {home, standby}
    copy = r"volume db on %s: the copy on %s is \S+ old, and " % (home, standby)
    moves, waits = ": 1 start elsewhere, 0 wait for their data", "db/0 is down until %s is back" % home
    for words, patterns in ((["exposure"], [home + moves, copy + "takes over automatically; no backup"]),
                            (["what-if", "--lose", home], [moves, "db/0 of %s starts on %s" % (home, standby), copy + "takes over"]),
                            (["what-if", "--lose", home, standby], [waits, "volume db on %s: no standby copy" % home]),
                            (["what-if", "--lose", home, third], [waits, copy + r"needs `kith volume promote` \(no majority"]),
                            (["what-if", "--lose", standby], [": 0 start elsewhere, 0 wait for their data"])):
        said = cluster.run(*words)
        expect("what is missing in `kith %s`: %s" % (" ".join(words), said), [p for p in patterns if not re.search(p, said)], [])


def main():
    with CopyCluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, what_copies_would_not_cover_is_refused, a_standby_takes_over, the_host_returns,
                         the_forecast_names_the_standby))


if __name__ == "__main__":
    finish(main)
