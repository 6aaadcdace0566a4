"""Clusters in distant places. Their hosts have disks and network namespaces of their own. Root only.

    with Sites(eu=2, us=2) as sites:
        line = sites.bridge("eu", "us")

Clusters cannot reach each other directly. A bridge runs through a Line, which only the joining side can open.
"""
from __future__ import annotations

import contextlib
import itertools
import pathlib
import queue
import socket
import threading
import time
from typing import Any

from cluster import Failed, on, story, wait
from copy_lab import CopyCluster, DiskHost
from hosts import Namespaces, ip_batch
from networked import NetworkedCluster, end_tunnel, socket_in

PATIENCE_S = 240
BRIDGE_PORT = 5489


class Line:
    """A TCP relay with a round trip of 80 ms. While it is cut, it passes nothing and closes nothing."""

    def __init__(self, place: str, address: str, target: str) -> None:
        self.place, self.target = place, target
        self.listener = socket_in(place, seconds=None)
        self.listener.bind((address, 0))
        self.listener.listen()
        self.address = "%s:%d" % self.listener.getsockname()
        self.bytes = 0
        self.cut = False
        self.cut_at_bytes = float("inf")
        self.sockets: list[socket.socket] = []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            near, far = self.listener.accept()[0], socket_in(self.place, seconds=None)
            if far.connect_ex((self.target, BRIDGE_PORT)):
                near.close()
                continue
            for source, sink in ((near, far), (far, near)):
                pending: queue.Queue[tuple[float, bytes]] = queue.Queue()
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.sockets.append(source)
                threading.Thread(target=self.read, args=(source, pending), daemon=True).start()
                threading.Thread(target=self.write, args=(sink, pending), daemon=True).start()

    def read(self, source: socket.socket, pending: queue.Queue[tuple[float, bytes]]) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                self.cut |= self.bytes > self.cut_at_bytes
                if not self.cut:
                    self.bytes += len(data)
                    pending.put((time.monotonic() + 0.04, data))
        pending.put((0, b""))

    def write(self, sink: socket.socket, pending: queue.Queue[tuple[float, bytes]]) -> None:
        with contextlib.suppress(OSError):
            for due, data in iter(pending.get, (0, b"")):
                time.sleep(max(0, due - time.monotonic()))
                sink.sendall(data)
            if not self.cut:
                sink.shutdown(socket.SHUT_RDWR)

    def repair(self) -> None:
        """Its connections have lost bytes, so they are closed."""
        self.cut_at_bytes, self.cut = float("inf"), False
        broken, self.sockets = self.sockets, []
        for one in broken:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)


class SiteHost(DiskHost):
    def command(self, *flags: str) -> list[str]:
        tag = "gateway=yes" if self.number <= self.cluster.gateways else "role=worker"
        words = super().command("--datacenter", self.cluster.name, "--tag", tag, *flags)
        return list(self.cluster.hosts.command(self.cluster.first + self.number, words))


class Site(CopyCluster):
    """Its first hosts are the gateways. The others have the tag role=worker."""
    host_class = SiteHost
    gateways = 1

    def __init__(self, hosts: Namespaces, name: str, first: int, count: int) -> None:
        self.hosts, self.name, self.first = hosts, name, first
        super().__init__(count, net=hosts.net)
        self.directory = pathlib.Path(self.folder)

    def address(self, number: int) -> str:
        return str(super().address(self.first + number))

    def run(self, *words: str, **options: Any) -> Any:
        return self.running()[0].kith(*words, timeout=PATIENCE_S, **options)

    def ask(self, *words: str) -> Any:
        return self.running()[0].ask(*words)

    def shell(self, service: str, script: str) -> str:
        return str(self.run("exec", service, "--", "sh", "-ec", script)).strip()

    def realm(self, name: str) -> dict[str, Any]:
        return dict(self.ask("standby", name)[0])

    def await_realm(self, name: str, what: str, condition: Any) -> dict[str, Any]:
        try:
            return dict(wait(f"{what} in {self.name}", lambda: condition(realm := self.realm(name)) and realm, PATIENCE_S, 0.3))
        except Failed as e:
            raise Failed(f"{e}: {self.realm(name)}") from e

    def await_copy(self, name: str) -> dict[str, Any]:
        """Waits until this standby could take over, with everything that has been written until now."""
        asked = since = time.time()

        def is_whole(realm: dict[str, Any]) -> bool:
            is_fresh = realm["data_age_ms"] / 1000 < asked - since
            return bool(realm["state"] == "standby" and realm["equal"] and not realm["missing"] and is_fresh)

        def check(realm: dict[str, Any]) -> bool:
            nonlocal asked
            result, asked = is_whole(realm), time.time()
            return result

        return self.await_realm(name, "a whole copy", check)

    def take_over(self, name: str) -> None:
        """A host that is declared dead for a moment aborts a takeover, and the operator repeats it."""
        for attempts_left in reversed(range(3)):
            self.await_copy(name)
            done = self.run("takeover", name, "--wait", check=False)
            if not done.returncode:
                return
            print(done.stderr, flush=True)
            if not attempts_left or self.realm(name)["state"] != "standby":
                raise Failed("the takeover: " + done.stderr)


class Sites(contextlib.ExitStack):
    def __init__(self, builds: dict[str, str] | None = None, **sizes: int) -> None:
        super().__init__()
        self.sizes, self.builds = sizes, builds or {}
        self.hosts = Namespaces(sum(sizes.values()) + 1)
        self.outside = "/run/netns/" + self.hosts.name(self.hosts.count)
        self.outside_address = self.hosts.address(self.hosts.count)
        self.sites: dict[str, Site] = {}

    def __getitem__(self, name: str) -> Site:
        return self.sites[name]

    def __enter__(self) -> Sites:
        with contextlib.ExitStack() as partial:
            for (name, size), first in zip(self.sizes.items(), itertools.accumulate(self.sizes.values(), initial=0)):
                self.sites[name] = Site(self.hosts, name, first, size)
                self.sites[name].build = self.builds.get(name, self.sites[name].build)
            partial.enter_context(self.hosts)
            for number in range(1, self.hosts.count):
                ip_batch(["route add default via " + self.outside_address], self.hosts.name(number))
                partial.callback(end_tunnel, self.hosts, number)
            for site in self.sites.values():
                own = ", ".join(f"p{site.first + peer.number}" for peer in site.peers)
                self.hosts.nft(f"add rule bridge bench forward iifname {{ {own} }} oifname != {{ {own}, p{self.hosts.count} }} drop\n")
                partial.enter_context(site)
            self.push(partial.pop_all())
        return self

    def start(self) -> None:
        for site in self.sites.values():
            site.start()
        for site in self.sites.values():
            site.wait_alive(PATIENCE_S)

    def play(self, *steps: Any, fixture: Any = None) -> int:
        """Runs test functions that take the fixture, by default this one. After a failure, prints the state of each cluster."""
        status = int(story(*on(fixture or self, *steps)))
        for site in self.sites.values() if status else ():
            site.show_logs()
            for words in (["standby", "-o", "wide"], ["services"], ["volumes"], ["events", "-n", "25"]) if site.running() else ():
                print(f"--- {site.name}: kith {words[0]}\n" + site.run(*words, check=False).stdout, flush=True)
        return status

    def bridge(self, inviting: str, joining: str) -> Line:
        line = Line(self.outside, self.outside_address, self[inviting].address(1))
        token = self[joining].directory / "bridge.token"
        token.write_text(self[inviting].run("bridge", "new", joining, "--gateway", line.address))
        self[joining].run("bridge", "join", str(token), "--timeout", f"{PATIENCE_S}s")
        for here, there in ((inviting, joining), (joining, inviting)):
            wait(f"the bridge on all hosts of {here}",
                 lambda: all(peer.ask("bridge", there)[0]["state"] == "up" for peer in self[here].peers), PATIENCE_S)
        return line

    def create_realm(self, stack: str, active: str, standby: str, *flags: str) -> str:
        self[standby].run("standby", "accept", stack, active)
        return str(self[active].run("standby", "new", stack, standby, "--services", stack + "-*", *flags))

    def get(self, site: Site, port: int, path: str) -> str:
        return str(NetworkedCluster.get(self.outside, site.address(1), port, path))
