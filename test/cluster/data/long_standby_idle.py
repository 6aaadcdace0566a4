#!/usr/bin/python3
"""Unchanged volumes in a standby cluster, also in one of release 0.4.0 from $KITH_BUILD_0_4_0."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Skipped, expect, finish, wait  # noqa: E402
from long_standby_limits import await_row, deploy  # noqa: E402
from sites import PATIENCE_S, Sites  # noqa: E402


def skips_pass(site, stack):
    before = site.peers[0].in_pool("*/snap/*")
    site.await_copy(stack)
    return site.peers[0].in_pool("*/snap/*") == before


def protect(sites, stack, standby):
    sites.bridge("eu", standby)
    deploy(sites, stack)
    sites.create_realm(stack, "eu", standby, "--every", "1s")


def an_unchanged_replica_stays_current(sites):
    """It needs no passes for that."""
    protect(sites, "crm", "us")
    wait("the end of the passes", lambda: skips_pass(sites["us"], "crm"), PATIENCE_S)


def a_lost_replica_is_replaced(sites):
    """No write is needed for that, or for a takeover."""
    us = sites["us"]
    us.peers[0].lose_power()
    os.unlink(us.peers[0].pool + ".img")
    us.start()
    wait("a new replica", lambda: us.peers[0].in_pool("*/snap/*/d/*/data/row"), PATIENCE_S, 0.5)
    wait("the end of the passes", lambda: skips_pass(us, "crm"), PATIENCE_S)
    us.take_over("crm")
    await_row(sites, "us", "crm")


def an_old_standby_keeps_getting_passes(sites):
    """It would consider its replica outdated otherwise."""
    protect(sites, "blog", "old")
    expect("skipped passes", sum(skips_pass(sites["old"], "blog") for _ in range(5)), 0)
    sites["old"].take_over("blog")
    await_row(sites, "old", "blog")


def main():
    if not (release := os.environ.get("KITH_BUILD_0_4_0")):
        raise Skipped("$KITH_BUILD_0_4_0 is not set")
    with Sites({"old": release}, eu=1, us=1, old=1) as sites:
        sites.start()
        images.write_image(str(sites["eu"].directory / "layout"), "box", [images.layer({})], {"Env": ["PATH=/bin"]})
        return sites.play(an_unchanged_replica_stays_current, a_lost_replica_is_replaced, an_old_standby_keeps_getting_passes)


if __name__ == "__main__":
    finish(main)
