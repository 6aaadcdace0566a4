#!/usr/bin/python3
"""Faults of a realm's copy while one cluster runs release 0.4.0, in $KITH_BUILD_0_4_0: first the active one, then the standby."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Skipped, finish  # noqa: E402
from long_standby_kinds import VOLUME, StandbyCluster, a_planned_switch_repairs_first, the_copy_replaces_reverted_data  # noqa: E402
from sites import Sites  # noqa: E402


def main():
    if not (release := os.environ.get("KITH_BUILD_0_4_0")):
        raise Skipped("$KITH_BUILD_0_4_0 is not set")
    images.need("nft")
    with Sites({"eu": release}, **StandbyCluster.sizes) as sites:
        sites.start()
        pair = StandbyCluster(sites)
        pair.write("first", "cp /cold /rows")
        sites["us"].run("volume", "verify", VOLUME)
        return sites.play(a_planned_switch_repairs_first, the_copy_replaces_reverted_data, fixture=pair)


if __name__ == "__main__":
    finish(main)
