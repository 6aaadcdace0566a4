"""The step that lets a name follow the ingress hosts, and the checks of that name during all later steps."""
import math

from convergence import CONVERGE_S, demand, persists
from incidents import Incident
from knot_server import KnotServer
from project import DOMAIN
from servers import NETWORK, Server
from steps.kinds import step
from world import World, require

REMOVAL_S = 30
HOLD_S, HOLD_MAX_S = 5, 600  # a host that returns waits twice as long after each failure


class FollowedName:
    def __init__(self, world: World) -> None:
        self.world, self.cluster = world, world.servers[0].cluster
        self.knot = KnotServer(world.directory, f"{NETWORK}.254", DOMAIN)
        self.configured: list[Server] = []
        self.knot.start()  # it ends with the run's namespaces

    def configure(self) -> None:
        """The servers' addresses are private, so each one has to be given."""
        self.configured = list(self.world.servers)
        self.world.kith("secret set", self.knot.SECRET_NAME, str(self.knot.secret_file))
        self.world.kith("ingress dns", DOMAIN, *self.knot.flags(),
                        *(word for server in self.configured for word in ("--address", f"{server.name}={server.address}")))

    def is_served(self) -> bool:
        return self.world.project.ingress and self.world.servers[0].cluster == self.cluster

    def await_addresses(self, hosts: list[str], seconds: float, subject: str) -> None:
        wanted = {server.address for server in self.world.servers if server.name in hosts}
        demand(self.world, "wrong-records", subject, persists(
            lambda: (found := self.knot.addresses(DOMAIN)) != wanted and f"the name has {sorted(found)}, not {sorted(wanted)}",
            self.world.clock.stretch(seconds)))

    def check_fault(self, incident: Incident) -> None:
        if self.is_served() and incident.alone_until == math.inf and incident.fault in ("power-off", "shut-down", "partition"):
            self.await_addresses(incident.others, REMOVAL_S, incident.fault)

    def check_converged(self) -> None:
        world, states = self.world, self.knot.history(DOMAIN)
        demand(world, "wrong-records", "empty", f"the name had {states}" * (not all(states[1:])))
        if not self.is_served():
            return
        if self.configured != world.servers or "restored" in (world.query("ingress", "dns") or {}).get("error", ""):
            self.configure()
        removals = max(sum(server.address in before - after for before, after in zip(states, states[1:])) for server in world.servers)
        self.await_addresses([server.name for server in world.servers], CONVERGE_S + min(HOLD_S << removals, HOLD_MAX_S), "converged")


@step("lifecycle", needs=("ingress on",), may_overlap=False)
def dns_failover(world: World) -> None:
    """From now on the site's name is never empty, loses a dead host, and has all hosts after each repair."""
    require(world.in_effect and world.project.ingress and not world.recovering and not (world.directory / "knot").exists())
    require(all(server.build == world.build for server in world.servers))
    name = FollowedName(world)
    name.configure()
    world.after_hold, world.after_convergence = name.check_fault, name.check_converged
    world.resolve_name = lambda: name.knot.addresses(DOMAIN)
