#!/usr/bin/python3
"""Short faults and lost writes in a cluster that is partly on release 0.4.0, whose build is in $KITH_BUILD_0_4_0."""
import os
import signal
import time

from long_mixed_versions import NET, MixedCluster, Namespaces, Skipped, expect, finish, on, story, wait


def await_incidents(cluster, count):
    """Each has retained data, according to an upgraded host and its command line."""
    def list_retained():
        return [bool(loss["retained"]) for loss in cluster.first.ask("volumes")[0]["lost_writes"]]

    release, cluster.build = cluster.build, cluster.new_build
    wait("the incidents", lambda: expect("their retained data", list_retained(), [True] * count) or True, 120, 0.5)
    cluster.build = release


def a_promotion_by_the_release_opens_an_incident(cluster):
    """Only the previous home is upgraded, so only its retained data show the loss."""
    cluster.deploy(cluster.db, data={"copies": 2})
    cluster.await_commits()
    cluster.first = cluster.home("db")
    cluster.switch_version(cluster.first)
    cluster.await_commits()
    wait("a short term", cluster.has_short_term, 120)
    cluster.fail_over("partition")
    await_incidents(cluster, 1)


def upgraded_standbys_wait_for_the_release(cluster):
    """Its daemon hangs for twice the lease, and then until it is replaced."""
    home = cluster.home("db")
    cluster.switch_version(next(peer for peer in cluster.peers if peer not in (cluster.first, home)))
    cluster.await_commits()
    home.signal(signal.SIGSTOP)
    time.sleep(12)
    home.signal(signal.SIGCONT)
    cluster.wait_alive(60)
    cluster.await_commits()
    expect("starts", len(cluster.db.writers), 2)
    cluster.fail_over("SIGSTOP")
    await_incidents(cluster, 2)


def main():
    if not (release := os.environ.get("KITH_BUILD_0_4_0")):
        raise Skipped("$KITH_BUILD_0_4_0 is not set")
    with Namespaces(3, net=NET) as hosts, MixedCluster(hosts, release) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, a_promotion_by_the_release_opens_an_incident, upgraded_standbys_wait_for_the_release))


if __name__ == "__main__":
    finish(main)
