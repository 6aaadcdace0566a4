"""Three hosts with strict reverse path filters, IPv6 and HAProxy. h1 has the label `at=front`, and the others `at=back`."""
import socket
from typing import Any

from cluster import Peer, wait
from networked import NetworkedCluster, run_in, socket_in
from proxied import provide_haproxy


class PortsLab(NetworkedCluster):
    def __init__(self) -> None:
        super().__init__(3)

    @staticmethod
    def address6(number: int) -> str:
        return "2001:db8::%d" % number

    def boot(self) -> None:
        provide_haproxy(self.folder)
        for number in range(1, 5):
            run_in(self.place(number), "ip", "address", "add", self.address6(number) + "/64", "dev", "e%d" % number, "nodad")
        for peer in self.peers:
            run_in(self.host(peer), "ip", "-6", "route", "add", "default", "via", self.address6(4))
            run_in(self.host(peer), "sh", "-c", "cd /proc/sys/net/ipv4/conf; echo 1 | tee */rp_filter all/src_valid_mark")
            self.start_daemon(peer)
        self.wait_alive(120)

    @staticmethod
    def start_daemon(peer: Peer) -> None:
        peer.start("--tag", "at=" + ("front" if peer.number == 1 else "back"), "--tag", "host=" + peer.name)

    def service(self, name: str, label: str, keys: str) -> str:
        """A container on each host with that label, so that none moves when a host is declared dead."""
        return 'service: %s\ncount: every\nrun: {image: "%s"}\nplace: {require: {%s}}\n%s\n---\n' % (name, self.probe_image(), label, keys)

    def instance(self, service: str, peer: Peer) -> Any:
        return wait("%s on %s" % (service, peer.name), lambda: [i for i in self.instances(service) if i["node_name"] == peer.name], 120)[0]


def listen(place: str, port: int, udp: bool = False) -> socket.socket:
    """The tests are the servers, so that they decide when a request gets its response."""
    server = socket_in(place, udp, seconds=60)
    server.bind(("0.0.0.0", port))
    if not udp:
        server.listen(256)
    return server


def connect(place: str, address: str, port: int, udp: bool = False) -> socket.socket:
    client = socket_in(place, udp, seconds=60, family=socket.AF_INET6 if ":" in address else socket.AF_INET)
    client.connect((address, port))
    return client
