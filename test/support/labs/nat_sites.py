"""Three hosts at different sites, 40 ms apart. h1 and h2 are behind 1:1 NAT, as in a cloud. h3 is at home, with no forwarded port.

Not every kernel has netem, so each host's uplink is a pair of TUN devices, between which a process delays the packets.
"""
import collections
import contextlib
import fcntl
import multiprocessing
import os
import select
import struct
import time
from typing import Any

from networked import NetworkedCluster, inside, run_in

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
UPLINK_DELAY_S = 0.010  # a round trip crosses an uplink four times
PUBLIC = "203.0.113"
ROUTER = """table ip sites {
    set closed { type ifname; }
    chain arriving { type nat hook prerouting priority dstnat; dnat to ip daddr map { %(public)s.1: %(net)s.1, %(public)s.2: %(net)s.2 }; }
    chain forward { type filter hook forward priority 0; policy drop; iifname @closed drop; oifname @closed drop; ct status dnat accept; }
    chain leaving {
        type nat hook postrouting priority srcnat
        ip saddr %(net)s.3 snat to %(public)s.3 fully-random
        snat to ip saddr map { %(net)s.1: %(public)s.1, %(net)s.2: %(public)s.2 }
    }
}
"""


def open_tun(place: str, name: str) -> int:
    with inside(place):
        fd = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    run_in(place, "ip", "link", "set", name, "up")
    return fd


def delay_packets(other_end: dict[int, int], parent: int, delay_s: float = UPLINK_DELAY_S) -> None:
    with contextlib.suppress(PermissionError):
        os.nice(-20)  # a network does not slow down with the load of its hosts
    queue: collections.deque[tuple[float, int, bytes]] = collections.deque()
    while os.getppid() == parent:
        for fd in select.select(list(other_end), [], [], max(queue[0][0] - time.monotonic(), 0) if queue else 1)[0]:
            queue.append((time.monotonic() + delay_s, other_end[fd], os.read(fd, 65536)))
        while queue and queue[0][0] <= time.monotonic():
            os.write(*queue.popleft()[1:])


class NatSites(NetworkedCluster):
    """`outside` is the router between the sites."""

    def __init__(self) -> None:
        super().__init__(3)
        self.cleanup = contextlib.ExitStack()

    def __exit__(self, kind: Any, *rest: Any) -> None:
        with self.cleanup:
            super().__exit__(kind, *rest)

    def connect_sites(self) -> None:
        other_end: dict[int, int] = {}
        for peer in self.peers:
            near, far = open_tun(self.host(peer), "uplink"), open_tun(self.outside, peer.name)
            other_end |= {near: far, far: near}
            run_in(self.host(peer), "sh", "-ec",
                   f"ip link del e{peer.number}; ip addr add {peer.addr}/32 dev uplink; ip route add default dev uplink")
            run_in(self.outside, "ip", "route", "add", peer.addr, "dev", peer.name)
        run_in(self.outside, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
        run_in(self.outside, "nft", "-f", "-", text=ROUTER % {"public": PUBLIC, "net": self.hosts.net})
        relay = multiprocessing.get_context("fork").Process(target=delay_packets, args=(other_end, os.getpid()))
        relay.start()
        self.cleanup.callback(relay.join)
        self.cleanup.callback(relay.kill)
        for fd in other_end:
            os.close(fd)

    def seeds(self) -> list[str]:
        return [PUBLIC + ".1", PUBLIC + ".2"]

    def start(self, *flags: str) -> "NatSites":
        self.connect_sites()
        for peer, public in zip(self.peers, self.seeds()):
            peer.start("--advertise", public, *flags)
        self.peers[2].start(*flags)
        return self

    def disconnect(self, name: str) -> None:
        run_in(self.outside, "nft", "add element ip sites closed { %s }" % name)
