#!/usr/bin/python3
"""The voter set changes only by its own majority: first starts, reboots, `kith host leave`, the override, and upgraded clusters.

The upgrade cases need a build of release 0.2.0 in $KITH_BUILD_0_2_0. `scripts/soak upgrade` provides it.
"""
import itertools
import os
import shutil
import signal
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, Peer, Skipped, expect, expect_in, finish, on, story, wait  # noqa: E402
from fetch import DEBIAN_13  # noqa: E402
from web import curl, url  # noqa: E402

VOTES_WITHIN_S = 5
KEYS = itertools.count()


class Host(Peer):
    release = None  # the directory of an older kithd

    def command(self, *flags):
        command = super().command(*flags)
        return [os.path.join(self.release, "kithd"), *command[1:]] if self.release else command


def three_hosts():
    lab = Cluster(3)
    lab.peers = [Host(lab, n) for n in (1, 2, 3)]
    return lab


def votes(peer):
    """(alive, listed)"""
    counters = peer.ask("info")["counters"]
    return counters["keys.voters_there"], counters["keys.voters"]


def wait_votes(peers, alive, listed, seconds=30):
    wait(f"{alive} of {listed} voters", lambda: all(votes(p) == (alive, listed) for p in peers), seconds)


def cas(peer):
    """The answer to a conditional write of a new key."""
    with open(os.path.join(peer.data, "http.token"), encoding="ascii") as file:
        header = "X-Consul-Token: " + file.read().strip()
    return curl("-X", "PUT", "-H", header, "-d", "x", url(peer, f"/v1/kv/k{next(KEYS)}?cas=0"))[2].strip()


def wait_decides(*peers, seconds=30):
    wait("a conditional write at each host", lambda: all(cas(p) == "true" for p in peers), seconds)


def shut_down(*peers):
    for peer in peers:
        peer.signal(signal.SIGINT)
    for peer in peers:
        peer.wait_end(60)


def boot(*peers):
    for peer in peers:
        peer.start()
    for peer in peers:
        wait(f"{peer.name} answers", lambda peer=peer: peer.ask("info"), 60)


def a_founder_waits_for_all_seeds(lab):
    """A founder decides nothing until all seeds of its token have answered, also after a restart."""
    first, second, third = lab.peers
    boot(first, second)
    lab.wait_alive(60)
    first.kill()
    boot(first)
    wait("the error names the missing seed", lambda: f"waits for its seeds tcp://{third.addr}:" in cas(first), 30)
    expect_in("the other host waits too", "no voter set yet", cas(second))
    boot(third)
    wait_votes(lab.peers, 3, 3)
    wait_decides(*lab.peers)


def reboots_cost_no_vote(lab):
    """Three hosts are rebooted together, then one after the other: all vote within 5 s of being back."""
    for group in (lab.peers, *([peer] for peer in lab.peers), lab.peers[:2]):
        shut_down(*group)
        others = [peer for peer in lab.peers if peer not in group]
        wait_votes(others, len(others), 3)
        boot(*group)
        back = time.monotonic()
        wait_votes(lab.peers, 3, 3, VOTES_WITHIN_S)
        print(f"  {len(group)} rebooted: all vote after {time.monotonic() - back:.2f} s", flush=True)
        wait_decides(*lab.peers)


def a_wiped_founder_does_not_decide_alone(lab):
    """The founder loses its data while the others are down. It waits for them, and gets a vote once its old self is forgotten."""
    first, *others = lab.peers
    shut_down(*others)
    wipe(first)
    boot(first)
    expect_in("a conditional write is refused", "started empty", cas(first))
    boot(*others)
    wait("its old self is forgotten", lambda: others[0].kith("forget", first.name), 60)
    wait_votes(lab.peers, 3, 3)
    wait_decides(*lab.peers)


def leave_gives_up_the_vote(lab):
    """`kith host leave` removes the host from the voter set, down to one voter. Hosts that return get their votes back."""
    for n, peer in enumerate(lab.peers[:2]):
        peer.kith("leave", timeout=90)
        peer.wait_end(60)  # its socket closes before it unlocks the data directory
        wait_votes(lab.peers[n + 1:], 2 - n, 2 - n)
        wait_decides(lab.peers[2])
    boot(*lab.peers[:2])
    wait_votes(lab.peers, 3, 3)


def the_override_leads_out(lab):
    """Two of three hosts are lost. `kith host rm` is refused; `kith cluster voters reset` states its risks and does."""
    last = lab.peers[2]
    for peer in lab.peers[:2]:
        peer.kill_host()
    wait_votes([last], 1, 3)
    asked = last.kith("forget", "h2", check=False)
    expect("forget points to the override", (asked.returncode, "kith cluster voters reset" in asked.stderr), (1, True))
    asked = last.kith("voters", "reset", check=False)
    expect("without --force", (asked.returncode, "second majority" in asked.stderr, votes(last)), (1, True, (1, 3)))
    last.kith("voters", "reset", "--force")
    wait_decides(last)
    last.kith("forget", "h2")
    boot(lab.peers[0])
    wait_votes([last, lab.peers[0]], 2, 2)


def the_override_founds_a_cluster():
    """A founder whose other seeds never come is released by the override."""
    with three_hosts() as lab:
        boot(lab.peers[0])
        wait("the override", lambda: lab.peers[0].kith("voters", "reset", "--force"), 30)
        wait_decides(lab.peers[0])


def wipe(peer):
    peer.kill_host()
    shutil.rmtree(peer.data)


def boot_with_used_token(peer):
    os.truncate(peer.log, 0)
    boot(peer)
    wait("the warning", lambda: "creates no second cluster" in Path(peer.log).read_text(encoding="utf-8"), 60)
    expect_in("a conditional write is refused", "started empty", cas(peer))


def a_used_token_founds_no_second_cluster():
    """A founder that is its own only seed loses its data. It waits, also after a restart, until it is joined or overridden."""
    with three_hosts() as lab:
        first, *others = lab.peers
        lab.seeds = lambda: [first.addr]
        boot(*lab.peers)
        wait_votes(lab.peers, 3, 3, 90)
        shut_down(*others)
        wipe(first)
        boot_with_used_token(first)
        boot(*others)
        wait("the join", lambda: first.kith("join", others[0].addr) or True, 60)
        wait_decides(*lab.peers, seconds=90)
        for peer in lab.peers:
            wipe(peer)
        boot_with_used_token(first)
        shut_down(first)
        boot_with_used_token(first)
        wait("the override", lambda: first.kith("voters", "reset", "--force"), 30)
        wait_decides(first)
        wipe(first)
        del lab.tokens[first.number]  # a new token in the same file
        boot(first)
        wait_decides(first)


def shrink_to_one_voter(lab):
    """In 0.2.0 a shutdown costs the vote, and a set of one does not grow for 15 minutes."""
    release = os.environ.get("KITH_BUILD_0_2_0")
    if not release:
        raise Skipped("$KITH_BUILD_0_2_0 is not set")
    for peer in lab.peers:
        peer.release = release
    boot(*lab.peers)
    # Until there is a set, 0.2.0 counts every member as a voter. Its first set may have only two.
    wait("a voter set", lambda: all(any(t["table"] == "voters" and t["rows"] for t in p.ask("registry")) for p in lab.peers), 30)
    wait_votes(lab.peers, 3, 3)
    for n, peer in enumerate(lab.peers[:2]):
        shut_down(peer)
        wait("a smaller set", lambda n=n: sum(m["votes"] for m in lab.peers[2].ask("members", "--all")) == 2 - n, 30)
    boot(*lab.peers[:2])
    lab.wait_alive(60)
    wait_votes(lab.peers, 1, 1)


def upgrade(*peers):
    for peer in peers:
        peer.signal(signal.SIGTERM)
        peer.wait_end(60)
        peer.release = None
        boot(peer)


def one_voter_of_0_2_0_recovers():
    """A cluster of 0.2.0 with one voter left decides throughout a rolling upgrade, and then has three voters."""
    if DEBIAN_13:
        raise Skipped("release 0.2.0 cannot serve HTTP on Debian 13")
    with three_hosts() as lab:
        shrink_to_one_voter(lab)
        for peer in reversed(lab.peers):
            upgrade(peer)
            wait_decides(*lab.peers)
        wait_votes(lab.peers, 3, 3)


def no_voter_of_0_2_0_recovers():
    """A cluster of 0.2.0 without any voter recovers by the override after the upgrade."""
    with three_hosts() as lab:
        shrink_to_one_voter(lab)
        *left, lost = lab.peers
        lost.kill_host()
        wait("it is forgotten", lambda: left[0].kith("forget", lost.name), 30)
        wait_votes(left, 0, 0)
        upgrade(*left)
        lab.wait_alive(60)
        if "kith cluster voters reset" not in cas(left[0]):
            raise Failed("the error does not name the way out")
        left[0].kith("voters", "reset", "--force")
        wait_votes(left, 2, 2)
        wait_decides(*left)


def main():
    with three_hosts() as lab:
        return story(*on(lab, a_founder_waits_for_all_seeds, reboots_cost_no_vote, a_wiped_founder_does_not_decide_alone,
                         leave_gives_up_the_vote, the_override_leads_out),
                     the_override_founds_a_cluster, a_used_token_founds_no_second_cluster,
                     one_voter_of_0_2_0_recovers, no_voter_of_0_2_0_recovers)


if __name__ == "__main__":
    finish(main)
