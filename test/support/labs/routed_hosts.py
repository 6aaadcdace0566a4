"""Three Debian hosts and a laptop behind a router that has no way out. Root only.

Machine N has the routed address 203.0.113.N/32 on its link eN, whose other end is the router's pN. A test changes that.
"""
import contextlib
import multiprocessing
import os
import subprocess
from typing import Iterator

from cluster import Failed
from debian_hosts import DebianHosts, Host, run
from nat_sites import delay_packets, open_tun

# Kith's larger dependencies are among them, because apt would spend most of a test on those.
PROGRAMS = ("ufw,firewalld,nginx-light,systemd-resolved,iproute2,wireguard-tools,"
            "haproxy,runc,skopeo,umoci,nftables,wireguard-go,lego,rsync,restic,btrfs-progs")
GATEWAY = "192.0.2.254"
TABLE = """table ip lab {
chain inbound { type nat hook prerouting priority dstnat; }
chain outbound { type nat hook postrouting priority srcnat; }
chain passing { type filter hook forward priority 0; }
}"""


def public(number: int) -> str:
    return "203.0.113.%d" % number


class RoutedHosts(DebianHosts):
    masked = ["firewalld.service", "nginx.service", "haproxy.service", "systemd-resolved.service"]

    def __init__(self, package: str) -> None:
        super().__init__(package, ["bookworm"] * 3, net="203.0.113", preinstalled=PROGRAMS)

    def __enter__(self) -> "RoutedHosts":
        super().__enter__()
        try:
            self.on_router("sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1; ip link set lo up")
            for number in range(1, self.laptop + 1):
                self.on_router(f"ip link set p{number} nomaster; ip addr add {GATEWAY}/32 dev p{number}")
                self.set_address(number, public(number))
        except (Failed, subprocess.SubprocessError):
            self.__exit__()
            raise
        return self

    def on_router(self, script: str) -> None:
        run("nsenter", "--net=/run/netns/" + self.network.switch, "sh", "-ec", script)

    def on_machine(self, number: int, script: str) -> None:
        run(*self.network.command(number, ["sh", "-ec", script]))

    def set_address(self, number: int, address: str) -> None:
        self.on_machine(number, f"ip -4 addr flush dev e{number}; ip addr add {address}/32 dev e{number}; "
                                f"ip route replace default via {GATEWAY} dev e{number} onlink")
        self.on_router(f"ip -4 route flush dev p{number}; ip route add {address} dev p{number}")

    def dial(self, host: Host, address: str) -> None:
        """The laptop reaches the host at this address from now on."""
        host.address = address
        self.configure_ssh()

    def add_ipv6(self) -> None:
        """Machine N gets 2001:db8:N::1."""
        for n in range(1, self.laptop + 1):
            self.on_router(f"ip addr add 2001:db8:{n}::ff/64 dev p{n} nodad")
            self.on_machine(n, f"ip addr add 2001:db8:{n}::1/64 dev e{n} nodad; ip -6 route add default via 2001:db8:{n}::ff")

    def add_private_link(self, name: str, net: str, mtu: int) -> None:
        """Host N gets NET.N/32 on a second link, which the laptop does not have."""
        for n in range(1, self.laptop):
            self.on_router(f"ip link add q{n} up mtu {mtu} master sw0 type veth peer name {name} mtu {mtu} netns {self.network.name(n)}")
            self.on_machine(n, f"ip link set {name} up; ip addr add {net}.{n}/32 dev {name}; ip route add {net}.0/24 dev {name}")

    @contextlib.contextmanager
    def far_apart(self, round_trip_s: float) -> Iterator[None]:
        """The hosts' packets take a detour through a process that delays them."""
        other_end: dict[int, int] = {}
        for host in self.hosts:
            near = open_tun("/run/netns/" + self.network.name(host.number), "uplink")
            far = open_tun("/run/netns/" + self.network.switch, "far%d" % host.number)
            other_end |= {near: far, far: near}
            self.on_machine(host.number, "ip route replace default dev uplink src " + host.address)
            self.on_router("ip route replace %s dev far%d" % (host.address, host.number))
        relay = multiprocessing.get_context("fork").Process(target=delay_packets, args=(other_end, os.getpid(), round_trip_s / 4))
        relay.start()
        for fd in other_end:
            os.close(fd)
        try:
            yield
        finally:
            relay.kill()
            relay.join()

    def put_behind_nat(self, host: Host, inner: str, outer: str, home: bool = False) -> None:
        """A cloud's NAT forwards every port. A home's picks random source ports, and admits only the laptop."""
        self.set_address(host.number, inner)
        self.network.nft(f"""{TABLE}
            insert rule ip lab inbound {"ip saddr " + public(self.laptop) if home else ""} ip daddr {outer} dnat to {inner}
            insert rule ip lab outbound ip saddr {inner} snat to {outer} {"fully-random" if home else ""}
            add rule ip lab passing ct original ip daddr {inner} drop\n""")
        self.dial(host, outer)
