"""Two clusters of two hosts each, in network namespaces, of which only the first ones reach each other: their gateways."""
from __future__ import annotations

import contextlib
import ctypes
import os
import shutil
from collections.abc import Iterator
from typing import BinaryIO

from cluster import Cluster, Failed, Peer
from fetch import fetched
from hosts import Namespaces

NET = "10.87.7"


class Host(Peer):
    """A peer in the network namespace of its number."""

    def command(self, *flags: str) -> list[str]:
        return self.cluster.hosts.command(self.number, super().command(*flags))


class Side(Cluster):
    """A cluster on some of the hosts: the first one is its gateway, the others have a role for `place`."""

    def __init__(self, hosts: Namespaces, name: str, numbers: list[int], role: str) -> None:
        super().__init__(len(numbers), net=hosts.net)
        self.hosts, self.name, self.role = hosts, name, role
        self.peers = [Host(self, n) for n in numbers]

    def seeds(self) -> list[str]:
        return [self.address(peer.number) for peer in self.peers]

    def flags(self, index: int) -> list[str]:
        return ["--datacenter", self.name, "--tag", "gateway=yes" if index == 0 else "role=" + self.role]

    def start_all(self) -> None:
        for index in range(len(self.peers)):
            self.restart(index)

    def restart(self, index: int) -> None:
        self.peers[index].start(*self.flags(index))

    def write(self, name: str, text: str) -> str:
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def apply(self, text: str) -> None:
        self.peers[0].kith("apply", self.write("services.yaml", text))


class Bridged(contextlib.ExitStack):
    """`eu` on hosts 1 and 2, `us` on 3 and 4."""

    def __enter__(self) -> Bridged:
        super().__enter__()
        self.hosts = self.enter_context(Namespaces(4, net=NET))
        self.eu = self.enter_context(Side(self.hosts, "eu", [1, 2], "back"))
        self.us = self.enter_context(Side(self.hosts, "us", [3, 4], "front"))
        folder = os.path.join(self.eu.folder, "bin")
        os.mkdir(folder)
        shutil.copy(fetched(["haproxy"], "usr/sbin/haproxy"), folder)
        os.environ["PATH"] = folder + ":" + os.environ["PATH"]
        self.hosts.nft("add rule bridge bench forward iifname { p1, p2 } oifname p4 drop\n"
                       "add rule bridge bench forward iifname p4 oifname { p1, p2 } drop\n"
                       "add rule bridge bench forward iifname p2 oifname p3 drop\n"
                       "add rule bridge bench forward iifname p3 oifname p2 drop\n")
        for side in (self.eu, self.us):
            side.start_all()
        for side in (self.eu, self.us):
            side.wait_alive(30)
        return self

    def join(self, first: str, second: str) -> None:
        """Two commands; what is exported, service files say."""
        one, other = getattr(self, first), getattr(self, second)
        token = other.write(first + ".token", one.peers[0].kith("bridge", "new", second))
        other.peers[0].kith("bridge", "join", token)


@contextlib.contextmanager
def free_path(hosts: Namespaces, number: int) -> Iterator[None]:
    """In here this thread is on that host: a socket that it makes stays there."""
    with open("/proc/thread-self/ns/net", "rb") as before, open("/run/netns/" + hosts.name(number), "rb") as there:
        enter(there)
        try:
            yield
        finally:
            enter(before)


def enter(namespace: BinaryIO) -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.setns(namespace.fileno(), 0) != 0:
        raise Failed("setns: " + os.strerror(ctypes.get_errno()))
