#!/usr/bin/python3
"""`kith push` with broken connections, damaged blobs, a full disk and a host that dies."""
import contextlib
import itertools
import os
import pty
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from building import Relay, Workstation  # noqa: E402
from cluster import Cluster, Peer, expect, finish, on, story, wait  # noqa: E402
from test_push import MB, apply, compose, has, layout, noise, runs, steady_service, stored  # noqa: E402


def damage(path):
    with open(path, "r+b") as file:
        file.seek(100)
        file.write(b"damaged")


def transfers_resume(cluster):
    """A broken connection and Ctrl-C lose at most one part. A damaged upload is sent again. A terminal gets a bar.
    A running service is not affected."""
    w = Workstation(cluster, "resumes")
    with contextlib.closing(Relay(cluster.peers[0])) as relay, steady_service(cluster, w):
        w.address, relay.limit = relay.address, 5 * MB
        has(w.kith("push", layout(w, "broken", noise(6 * MB, 2)), "-p", "resumes"), "reconnecting", "sent 2 of 2")
        expect("%d bytes for 7 MB" % relay.sent, relay.sent < 8 * MB, True)

        for tag, seed in (("stopped", 3), ("damaged", 4)):
            source, relay.sent, relay.limit, relay.stalls = layout(w, tag, noise(6 * MB, seed)), 0, 4 * MB, True
            terminal, other_end = pty.openpty()
            w.env["TERM"] = "xterm"
            with w.start("push", source, "-p", "resumes", stderr=other_end) as process:
                wait("the stall", lambda: relay.limit is None, 120)
                process.send_signal(signal.SIGINT)
                expect("its end", process.wait(60), -signal.SIGINT)
            has(os.read(terminal, 1 << 16).decode(), "\r\033[K[", "/6.0 MB", "Run the command again")
            os.close(terminal)
            os.close(other_end)
            expect("temporary files", list(w.temporary.iterdir()), [])
            if tag == "damaged":
                damage(*stored(cluster.peers[0], "stack.resumes", "upload-*"))
            relay.sent = 0
            output = w.kith("push", source, "-p", "resumes")
            expect("after %d bytes: %s" % (relay.sent, output), ("was damaged" in output, relay.sent > 3 * MB), (tag == "damaged",) * 2)

        relay.sent, relay.limit, relay.stalls, relay.ends = 0, MB, False, True
        has(w.kith("push", layout(w, "lost", noise(2 * MB, 5)), "--service", "steady", "--as", "steady", "--timeout", "10s", status=1),
            "the host does not respond", "Run the command again")
        w.address = cluster.peers[0].socket
    compose(w, image="damaged", pull_policy="never")
    w.kith("deploy")
    runs(cluster, "resumes-web", noise(6 * MB, 4))
    w.kith("down")


class SmallPeer(Peer):
    """Its image store is a tmpfs that only it sees."""

    def command(self, *flags):
        script = 'mkdir -p "$0" && mount -t tmpfs -o size=24m,mode=0711 none "$0" && exec "$@"'
        return ["unshare", "--mount", "sh", "-c", script, self.data + "/images", *super().command(*flags)]


def a_full_disk_stops_only_the_push(_):
    """An image that does not fit is refused before or after it is sent, frees its space, and the service goes on."""
    with Cluster(1) as cluster:
        cluster.peers = [SmallPeer(cluster, 1)]
        cluster.start().wait_alive(60)
        w = Workstation(cluster, "full")
        w.kith("push", layout(w, "small", b"1"), "--as", "app")
        apply(w, "app", "pushed:cluster/app")
        runs(cluster, "app", b"1")
        for size in (25, 13):  # too large to receive, and to unpack
            has(w.kith("push", layout(w, "v%d" % size, noise(size * MB, size)), "--as", "app", status=1), "has no disk space")
        runs(cluster, "app", b"1")
        w.kith("push", layout(w, "fits", noise(5 * MB, 5)), "--as", "app")


def disk_pressure_frees_old_images(_):
    """A host that is short of space removes the image before the last five versions, and keeps one that awaits its deploy."""
    with Cluster(1) as cluster:
        peer = SmallPeer(cluster, 1)
        cluster.peers = [peer]
        cluster.start().wait_alive(60)
        w = Workstation(cluster, "pressure")
        for number in range(7):
            w.kith("push", layout(w, "v%d" % number, b"%d" % number), "--as", "app:%d" % number)
            if number > 0:
                apply(w, "app", "app:%d" % number, count=0)
        store = "/proc/%d/root%s/images" % (peer.process.pid, peer.data)
        disk = os.statvfs(store)
        with open(store + "/filler", "wb") as filler:
            filler.write(bytes(disk.f_bavail * disk.f_frsize - (4 << 20)))
        tags = itertools.count()

        def kept_after_a_push():
            """Without a change, the host would measure its disk only after minutes."""
            w.kith("push", "oci:layout:v6", "--as", "other:%d" % next(tags))
            return sorted(i["image"][-1] for i in peer.ask("images") if i["copies"] and "/app:" in i["image"])

        wait("the old image to go", lambda: kept_after_a_push() == list("023456"), 120, 1)


def the_second_copy_survives_the_first_host(cluster):
    """A blob that got damaged on the only host is repaired by the next push. Then that host may die."""
    w = Workstation(cluster, "last")
    source = layout(w, "last", noise(MB, 6))
    for peer in cluster.peers[1:]:
        peer.signal(signal.SIGSTOP)
    try:
        w.kith("push", source, "--service", "last", "--timeout", "20s")
        damage(stored(cluster.peers[0], "service.last", "[0-9a-f]*")[0])
    finally:
        for peer in cluster.peers[1:]:
            peer.signal(signal.SIGCONT)
    cluster.wait_alive(120)
    has(w.kith("push", source, "--service", "last", "--timeout", "20s"), "was damaged on the host")
    wait("a second copy", lambda: "is up to date" in w.kith("push", source, "--service", "last"), 120)
    cluster.let_react(0)
    cluster.peers[0].kill_host()
    w.address = cluster.peers[1].socket
    apply(w, "last", "pushed:service/last/last")
    runs(cluster, "last", noise(MB, 6))


def main():
    images.need()
    with Cluster(3) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, transfers_resume, a_full_disk_stops_only_the_push, disk_pressure_frees_old_images,
                         the_second_copy_survives_the_first_host))


finish(main)
