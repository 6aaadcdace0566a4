#!/usr/bin/python3
"""A volume with automatic failover never has two writers during an upgrade from 0.3.0, whose build is in $KITH_BUILD_0_3_0."""
import os
import signal
import sys
import time
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "../../support/labs")]
from cluster import Skipped, expect, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster, DiskHost, disable_readahead  # noqa: E402
from hosts import Namespaces  # noqa: E402

NET = "10.87.9"
SHORT_TERM_S = 5


class Host(DiskHost):
    is_upgraded = False

    def command(self, *flags):
        kithd = os.path.join(self.cluster.new_build if self.is_upgraded else self.cluster.build, "kithd")
        return self.cluster.hosts.command(self.number, [kithd, *super().command(*flags)[1:]])


class MixedCluster(CopyCluster):
    """The command line is that of the release."""
    host_class = Host

    def __init__(self, hosts, release):
        super().__init__(3, net=NET)
        self.hosts, self.new_build, self.build = hosts, self.build, release
        self.db = self.bank("db")

    def start(self, *flags):
        disable_readahead(self)
        return super().start(*flags)

    def switch_version(self, peer, is_upgraded=True):
        peer.signal(signal.SIGTERM)
        peer.wait_end(60)
        peer.is_upgraded = is_upgraded
        peer.start()
        self.wait_alive(60)

    def await_commits(self):
        self.await_protected("db")
        self.await_pass("db")
        since = time.monotonic()
        wait("commits", lambda: any(w.acks and w.acks[-1][1] > since for w in self.db.writers), 120)

    def move_to(self, peer):
        if self.home("db") is not peer:
            self.run("volume", "move", "db", peer.name, "--wait")
        self.await_commits()

    def has_old_supervisor(self):
        return any(os.path.samefile("/proc/%d/exe" % pid, self.program("kith-run")) for pid in self.home("db").runners())

    def has_short_term(self):
        """Watches several renewals. The file ends with the expiry, as a 32-bit or 64-bit number."""
        def read_expiry():
            data = max(Path(self.home("db").data).glob("run/*/lease"), key=os.path.getmtime).read_bytes()
            return int.from_bytes(data[3:], "big") / 1e6

        left = []
        for _ in range(3):
            last = read_expiry()
            wait("a renewal", lambda: read_expiry() != last, 60, 0.2)  # noqa: B023
            left.append(read_expiry() - time.clock_gettime(time.CLOCK_BOOTTIME))
        expect("a valid lease among %s" % left, 0 < max(left) < 130, True)
        return max(left) <= SHORT_TERM_S

    def fail_over(self, fault):
        """The handovers are checked after the host's return, which must not thaw its writer."""
        home, starts = self.home("db"), len(self.db.writers)
        if fault == "partition":
            self.hosts.silence(home.number)
            self.db.await_writer(starts + 1)
            self.hosts.heal(home.number)
        else:
            home.signal(signal.SIGSTOP)
            self.db.await_writer(starts + 1)
            home.signal(signal.SIGCONT)
        self.wait_alive(120)
        self.await_commits()
        wait("the end of the old writer", lambda: not home.runners(), 120)
        gaps = [self.db.handover(k + 1)[1] for k, writer in enumerate(self.db.writers) if k and writer.acks]
        print("%s of %s: %.1f s between the writers" % (fault, home.name, gaps[-1]))


def an_upgraded_daemon_fences_an_old_supervisor(cluster):
    """Both standbys have the release."""
    cluster.deploy(cluster.db, data={"copies": 2, "every": "2s"})
    cluster.await_commits()
    cluster.first = cluster.home("db")
    cluster.switch_version(cluster.first)
    cluster.await_commits()
    expect("an old supervisor, and a short term", (cluster.has_old_supervisor(), cluster.has_short_term()), (True, False))
    cluster.fail_over("partition")


def an_upgraded_home_fails_over_to_the_release(cluster):
    """Its writer can be frozen, but its term stays long."""
    for fault in ("partition", "SIGSTOP"):
        cluster.move_to(cluster.first)
        expect("an old supervisor, and a short term", (cluster.has_old_supervisor(), cluster.has_short_term()), (False, False))
        cluster.fail_over(fault)


def an_old_home_fails_over_to_an_upgraded_host(cluster):
    """Both standbys are upgraded, and wait for its whole term."""
    cluster.last = cluster.home("db")
    cluster.switch_version(next(peer for peer in cluster.peers if peer not in (cluster.first, cluster.last)))
    for fault in ("partition", "SIGSTOP"):
        cluster.move_to(cluster.last)
        cluster.fail_over(fault)
    expect("a short term beside one old host", cluster.has_short_term(), False)


def short_terms_begin_after_the_last_old_program(cluster):
    """All daemons are upgraded, but the writer's supervisor is not."""
    cluster.move_to(cluster.last)
    cluster.switch_version(cluster.last)
    cluster.await_commits()
    expect("an old supervisor, and a short term", (cluster.has_old_supervisor(), cluster.has_short_term()), (True, False))
    cluster.fail_over("SIGSTOP")
    wait("a short term", cluster.has_short_term, 60)
    cluster.fail_over("partition")


def a_service_of_the_release_moves(cluster):
    """With `data: state` and only a named volume, the release has not created its data directory."""
    old, new = cluster.peers[:2]
    bank = cluster.bank("plain")
    for peer in cluster.peers[1:]:
        cluster.run("drain", peer.name, "--ack", "all", "--timeout", "25s")
    cluster.switch_version(old, is_upgraded=False)
    cluster.deploy(bank, data="state")
    bank.await_writer(1)
    expect("its directory", os.path.exists(old.data + "/data/plain/0"), False)
    cluster.switch_version(old)
    cluster.run("undrain", new.name, "--ack", "all", "--timeout", "25s")
    cluster.run("volume", "move", "plain", new.name)
    expect("seconds of lost commits, and the host", (bank.handover(2)[0], cluster.home("plain")), (0, new))


def main():
    release = os.environ.get("KITH_BUILD_0_3_0")
    if not release:
        raise Skipped("$KITH_BUILD_0_3_0 is not set")
    with Namespaces(3, net=NET) as hosts, MixedCluster(hosts, release) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, an_upgraded_daemon_fences_an_old_supervisor, an_upgraded_home_fails_over_to_the_release,
                         an_old_home_fails_over_to_an_upgraded_host, short_terms_begin_after_the_last_old_program,
                         a_service_of_the_release_moves))


if __name__ == "__main__":
    finish(main)
