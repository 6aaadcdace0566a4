"""Steps that change how the servers are connected to the outside."""
import signal
import socket

from convergence import demand, persists
from copy_lab import sh
from servers import NETWORK, Server
from steps.edits import edit
from steps.faults import break_server, start, stop
from steps.kinds import SERVERS, step
from world import World, require

PREFIX = "2001:db8:91:"


def responds_over_ipv6(server: Server, port: int) -> bool:
    try:
        with socket.create_connection((f"{PREFIX}:{server.number}", port), timeout=5) as connection:
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return connection.recv(5) == b"HTTP/"
    except OSError:
        return False


@step("network", ("on", "on", "off"), changes_stack=True, may_overlap=False)
def ipv6(world: World, state: str) -> None:
    """The servers get IPv6 until their next boot, and the stack turns it on or off."""
    require(not world.may_be_mixed and not world.recovering)
    wanted = state == "on"
    sh("ip", "address", "replace", f"{PREFIX}:fe/64", "dev", "br0", "nodad")
    for server in world.servers:
        server.shell(f"ip address replace {PREFIX}:{server.number}/64 dev eth0 nodad; ip -6 route replace default via {PREFIX}:fe")
    edit(world, ipv6=wanted)
    if world.project.ipv6 == wanted:
        demand(world, "no-effect", "ipv6",
               persists(lambda: [server.name for server in world.servers if responds_over_ipv6(server, world.project.port) != wanted]))


@step("network", SERVERS, lasts=True)
def http_proxy(world: World, where: str) -> None:
    """The daemon restarts with a proxy that is down, which nothing within the cluster may need."""
    require(not world.may_be_mixed)
    server = break_server(world, where, "http-proxy")
    stop(world, server, signal.SIGTERM)
    server.flags = ["--proxy", f"http://{NETWORK}.254:3128", "--no-proxy", "registry.example"]
    start(world, [server])
