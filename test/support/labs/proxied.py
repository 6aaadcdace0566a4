"""A cluster whose hosts have network namespaces of their own and a HAProxy, for tests of the mesh and the ingress."""
import contextlib
import ctypes
import http.client
import os
import shutil
from typing import Any, Iterator

from addresses import CLONE_NEWNET
from cluster import Cluster, Failed, Peer, Skipped
from fetch import fetched
from hosts import Namespaces

LIBC = ctypes.CDLL(None, use_errno=True)


def debian_haproxy() -> str:
    return fetched(["haproxy"], "usr/sbin/haproxy")


def provide_haproxy(directory: str) -> str:
    """Copies Debian's into a cluster's directory, for the daemons that start from now on."""
    os.environ["PATH"] = directory + ":" + os.environ["PATH"]
    return str(shutil.copy(debian_haproxy(), directory))


def newest_haproxy() -> str:
    """The program that KITH_HAPROXY_NEW names."""
    path = os.environ.get("KITH_HAPROXY_NEW", "")
    if not os.access(path, os.X_OK):
        raise Skipped("Debian 12 has no newer haproxy, and KITH_HAPROXY_NEW does not name one")
    return path


class Host(Peer):
    def command(self, *flags: str) -> list[str]:
        return self.cluster.hosts.command(self.number, super().command(*flags))


class ProxiedCluster(Cluster):
    """Its hosts run bin/haproxy, a copy of Debian's or of the program that KITH_HAPROXY names."""

    def __init__(self, hosts: Namespaces) -> None:
        super().__init__(hosts.count, net=hosts.net)
        self.hosts = hosts
        self.peers = [Host(self, n) for n in range(1, hosts.count + 1)]
        self.haproxy = os.path.join(self.folder, "bin", "haproxy")
        os.mkdir(os.path.dirname(self.haproxy))
        shutil.copy(os.environ.get("KITH_HAPROXY") or debian_haproxy(), self.haproxy)
        os.environ["PATH"] = os.path.dirname(self.haproxy) + ":" + os.environ["PATH"]

    def write(self, name: str, text: str) -> str:
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def apply(self, text: str) -> None:
        self.peers[0].kith("apply", "--timeout", "120s", self.write("services.yaml", text), timeout=150)

    @contextlib.contextmanager
    def inside(self, peer: Peer) -> Iterator[None]:
        """The calling thread, and the threads and processes that it starts, use this host's network."""
        with open("/proc/thread-self/ns/net", "rb") as own, open("/run/netns/" + self.hosts.name(peer.number), "rb") as other:
            if LIBC.setns(other.fileno(), CLONE_NEWNET) != 0:
                raise Failed("setns: " + os.strerror(ctypes.get_errno()))
            try:
                yield
            finally:
                LIBC.setns(own.fileno(), CLONE_NEWNET)


def request(address: str, path: str = "/", headers: Any = (), body: bytes | None = None) -> tuple[int, Any, bytes]:
    """Status, headers and body of the response. `headers` are pairs, so that a name may be repeated."""
    connection = http.client.HTTPConnection(address, timeout=60)
    try:
        connection.putrequest("GET" if body is None else "POST", path, skip_host=any(name == "Host" for name, _ in headers))
        for name, value in [*headers, *([] if body is None else [("Content-Length", len(body))])]:
            connection.putheader(name, value)
        connection.endheaders(body)
        response = connection.getresponse()
        return response.status, response.headers, response.read()
    except (OSError, http.client.HTTPException) as e:
        raise Failed("%s%s: %r" % (address, path, e)) from e
    finally:
        connection.close()
