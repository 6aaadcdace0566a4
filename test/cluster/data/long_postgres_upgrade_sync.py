#!/usr/bin/python3
"""PostgreSQL with a synchronous standby keeps every acknowledged commit through a major upgrade and the failover after it."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from sync_lab import Client, enter_namespaces, started_shop  # noqa: E402

from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402


def a_busy_database_is_upgraded(shop):
    """It is protected again, on version 18."""
    client = Client(shop.await_protection()[2].address)
    shop.pause(client, 1)
    shop.version = 18
    expect_in("the refusal", "--upgrade-data db", shop.refusal("deploy", "-f", shop.write_project()))
    shop.hosts.kith("deploy", "-f", shop.write_project(), "--upgrade-data", "db")
    shop.await_protection()
    shop.pause(client, 1)
    expect("the version", client.execute("SELECT current_setting('server_version_num')::int / 10000"), [18])
    shop.settle(client)


def the_standby_takes_over(shop):
    """It has the upgraded data, and the retained ones."""
    home, standby, third = shop.await_protection()
    client = Client(third.address)
    shop.pause(client, 1)
    home.power_off()
    wait("the takeover", lambda: shop.volume(third)["host"] == standby.name, 90, 0.5)
    shop.pause(client, 1)
    shop.settle(client)
    expect("the retained version", (shop.pgdata(standby) / "../../kith-upgrade/15-1/PG_VERSION").read_text(), "15\n")


def main():
    enter_namespaces(15, 18)
    with started_shop(15) as shop:
        shop.deploy()
        shop.hosts.await_voters()
        status = story(*on(shop, a_busy_database_is_upgraded, the_standby_takes_over))
        if status:
            shop.show_state()
        return status


if __name__ == "__main__":
    finish(main)
