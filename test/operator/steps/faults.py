"""Steps that break, repair, replace and upgrade servers."""
import math
import re
import signal
import subprocess
import time

from budgets import ANY, LAG
from convergence import CONVERGE_S, await_service, converge, demand, follow_remedies, persists
from disks import find_standbys
from incidents import Incident
from processes import Container, send_signal
from project import STACK, STORES
from servers import Server, apply_network_faults, power_off_together
from steps.kinds import SERVERS, step
from world import World, now, require

UNCOPIED_S = 3  # a fault right after a pass would have nothing to lose
OVERTIME_S = 10  # beyond a budget, to distinguish a late failover from none


def settle(world: World, name: str, argument: str = "") -> None:
    """Begins a step that needs a converged cluster."""
    if world.recovering or not world.in_effect:
        repair(world)
        world.recent += [name, *[f"{name}-{argument}"] * bool(argument)]


def list_unprotected(world: World) -> list[str]:
    return [volume["problem"] or volume["name"] for volume in world.query("volumes") or []
            if volume["name"] == f"{STACK}_orders" and not volume.get("sync", {}).get("protected")]


def await_copies(world: World) -> None:
    """The budgets assume that a converged cluster has its standby copies."""
    if stores := [store for store, role in STORES.items() if world.project.has_copy(role)]:
        demand(world, "no-recovery", "copies", persists(lambda: [
            f"no other disk has recent {store}" for store in stores if not find_standbys(world, store, world.converged)],
            world.clock.stretch(CONVERGE_S)))
        time.sleep(UNCOPIED_S)
    if world.project.is_synchronous("db"):
        demand(world, "no-recovery", "sync", persists(lambda: list_unprotected(world), world.clock.stretch(CONVERGE_S)))


def begin_incident(world: World, fault: str, servers: list[Server]) -> Incident:
    """Call it just before the fault."""
    is_alone = world.in_effect and not world.recovering
    if is_alone and servers:
        await_copies(world)
    world.disturb()
    incident = world.describe_incident(fault, servers, now())
    if not is_alone:
        incident.alone_until = incident.began
    world.incidents.append(incident)
    world.log(f"{fault} on {incident.hosts}, with {incident.placement}")
    return incident


def await_alerts(incident: Incident) -> None:
    while not all(is_overdue for _, is_overdue in incident.list_missing_alerts(now())):
        time.sleep(1)


def await_failover(world: World, incident: Incident) -> None:
    """Waits for the stores that have to serve during the fault, until they do or their budget is spent."""
    asked = now()
    for store in STORES:
        limit_s = incident.permitted_downtime(store) + OVERTIME_S * incident.justifies_failover(asked)
        while (limit_s < ANY and any(world.served.get((host, store), 0) < asked for host in incident.others)
               and world.clock.since(asked) < limit_s
               and all(world.seen.measure_downtime(host, store, incident.began, now())[0] <= limit_s for host in incident.others)):
            time.sleep(0.5)


def break_server(world: World, where: str, fault: str) -> Server:
    server = world.choose_server(where)
    require(not server.faults)
    begin_incident(world, fault, [server])
    server.faults.add(fault)
    return server


def stop(world: World, server: Server, number: int) -> None:
    demand(world, "stuck", "kithd", "" if server.stop_daemon(number) else f"it does not exit on {server.name}")


def start(world: World, servers: list[Server]) -> None:
    for server in servers:
        server.start_daemon()
    for server in servers:
        if "fill-disk" not in server.faults:
            demand(world, "no-recovery", "kithd", persists(lambda: server.name * (not world.query("members", via=server)), 60, 0.2))


def join(world: World, server: Server, founder: bool = False) -> None:
    peers = [other for other in world.all_servers() if other.cluster == server.cluster]
    seeds = [word for seed in ([server] if founder else peers) for word in ("--seed", seed.address)]
    is_older = server.build != world.build and any(other.build == world.build for other in world.servers)
    subprocess.run([f"{world.build if is_older else server.build}/kith", "token", "new", "--expires", "1d", "--out", str(server.token),
                    "--dir", str(server.keys), *seeds, *["--founder"] * founder, *["--allow-older"] * is_older],
                   env=world.environment, capture_output=True, check=True)
    server.power_on()
    start(world, [server])


def await_voters(world: World) -> None:
    def voters(server: Server) -> int:
        return int((world.query("info", via=server) or {}).get("counters", {}).get("keys.voters_there", 0))

    demand(world, "no-recovery", "voters", persists(lambda: [s.name for s in world.servers if voters(s) < 3], interval_s=0.5))


@step("", may_overlap=False)
def wait(world: World, seconds: str) -> None:
    time.sleep(float(seconds))


@step("", may_overlap=False)
def hold(world: World, at_least_s: str = "10") -> None:
    """Keeps the last fault until its failover and its alerts have come, or are overdue."""
    require(world.incidents)
    incident = world.incidents[-1]
    time.sleep(max(0, incident.began + float(at_least_s) - now()))
    if incident.alone_until == math.inf:
        await_alerts(incident)
        await_failover(world, incident)
        await_alerts(incident)  # about what the failover has lost
        world.after_hold(incident)


@step("", quiet=True)
def repair(world: World) -> None:
    """Ends all faults, and waits until the cluster has converged."""
    lasting = [incident for incident in world.incidents if incident.ended == math.inf]
    for incident in lasting:
        incident.ended = now()
    for server in world.all_servers():
        server.resume_disk()
        server.set_clock(0)
        if server.faults & {"fail-disk", "missing-disk"}:
            server.power_off(sync=True)
        if not server.init:
            server.power_on()
        if "break-proxy" in server.faults:
            server.shell(f"umount --lazy {world.directory}/haproxy")
        if "block-forwarding" in server.faults:
            server.shell("nft delete table inet firewall")
        if "fill-disk" in server.faults:
            server.free_disks()
        if server.daemon and server.daemon.poll() is not None:
            server.daemon = None
        if server.daemon in world.outdated_daemons:
            stop(world, server, signal.SIGTERM)
        server.faults.clear()
    apply_network_faults(world.all_servers())
    start(world, [server for server in world.all_servers() if not server.daemon])
    for incident in lasting:
        incident.repaired = now()
    while world.drained:
        world.kith("undrain", world.drained.pop())
    converge(world)


@step("power", SERVERS, lasts=True)
def power_off(world: World, where: str) -> None:
    break_server(world, where, "power-off").power_off()


@step("power", ("db", "other", "none"), lasts=True)
def blackout(world: World, late: str) -> None:
    """All servers lose power. The `late` one stays off until the repair."""
    returning = [server for server in world.servers if late == "none" or server is not world.choose_server(late)]
    begin_incident(world, "blackout", world.servers)
    if late != "none":
        begin_incident(world, "power-off", [world.choose_server(late)])
    power_off_together(world.servers)
    for server in returning:
        server.power_on()
    start(world, returning)
    if late == "none":
        world.end_incident()


@step("power", needs=("copies automatic",), quiet=True)
def thaw_database(world: World) -> None:
    """All other servers lose power."""
    def is_refused() -> str:
        status, output = world.execute(["volume", "thaw", f"{STACK}_orders", *(server.name for server in others), "--force"], home, 30)
        return output * bool(status)

    settle(world, "thaw-database")
    require(world.project.fails_over("db") and world.project.uploads != "volume")
    home = world.choose_server("db")
    require(home.build == world.build)
    others = [server for server in world.servers if server is not home]
    begin_incident(world, "lose-majority", others)
    power_off_together(others)
    time.sleep(10)  # longer than the lease
    demand(world, "failed", "volume-thaw", persists(is_refused))
    thawed = now()
    demand(world, "no-effect", "volume-thaw",  # a minority waits before it replaces the web replicas of the others
           persists(lambda: "no order is stored" * (world.served.get((home.name, "orders"), 0) < thawed), 180))
    repair(world)


def halt(world: World, server: Server) -> None:
    stop(world, server, signal.SIGINT)  # as during a shutdown of the system
    server.power_off(sync=True)


@step("power", SERVERS, lasts=True)
def reboot(world: World, where: str) -> None:
    server = break_server(world, where, "reboot")
    halt(world, server)
    server.power_on()
    start(world, [server])
    world.end_incident()


@step("power", SERVERS, lasts=True)
def shut_down(world: World, where: str) -> None:
    """An orderly reboot from which the server does not return."""
    halt(world, break_server(world, where, "shut-down"))


def list_unresolved(world: World, container: Container) -> list[str]:
    """The network's resolver refuses every query, so a name outside has to get SERVFAIL. Only over TCP is that immediate."""
    db, address, found = world.project.service("db"), r"\sIN\s+A\s+\d", []
    for name, transport, wanted in ((db, "+notcp", address), (db, "+tcp", address), ("outside.example", "+tcp", "status: SERVFAIL")):
        output = subprocess.run(["nsenter", "-t", str(container.pid), "-n", "dig", "@127.0.0.11", "+time=10", transport, name],
                                capture_output=True, text=True, check=False).stdout
        if not re.search(wanted, output) and not container.is_frozen():
            found.append(f"{container.role} does not resolve {name} with {transport}: {output[-300:]}")
    return found


def end_daemon(world: World, where: str, fault: str, number: int) -> None:
    """The containers of that server must still resolve names."""
    is_settled = world.in_effect and not world.recovering and not world.may_be_mixed
    server = break_server(world, where, fault)
    stop(world, server, number)
    for container in world.running("web") + world.running("worker") if is_settled else []:
        if container.server is server:
            demand(world, "no-dns", fault, "\n".join(list_unresolved(world, container)))


@step("power", SERVERS, lasts=True)
def stop_daemon(world: World, where: str) -> None:
    end_daemon(world, where, "stop-daemon", signal.SIGTERM)


@step("hiccup", ("db", "db", "worker", "standby"), lasts=True)
def kill_daemon(world: World, where: str) -> None:
    end_daemon(world, where, "kill-daemon", signal.SIGKILL)


def signal_containers(world: World, fault: str, role: str, number: int) -> None:
    containers = world.running(role)
    require(containers)
    begin_incident(world, fault, [])
    send_signal([container.pid for container in containers], number)


@step("power", ("db", "web", "worker"), lasts=True)
def crash(world: World, role: str) -> None:
    signal_containers(world, "crash", role, signal.SIGKILL)


@step("lifecycle", ("web", "worker"), quiet=True)
def re_execute(world: World, role: str) -> None:
    """Process 1 calls execve() from a second thread, as Go programs do. Health checks and `kith exec` have to go on working."""
    require(not world.upgrades)  # a container keeps the runner that has started it
    settle(world, "re-execute")
    before = world.running(role)
    signal_containers(world, "re-execute", role, signal.SIGUSR1)
    hold(world, "20")  # three health checks
    outcome = world.kith("exec", "-p", STACK, world.project.service(role), "--", "true")
    demand(world, "failed", "exec", f"status {outcome.status}: {outcome.output}" * (not outcome.ok))
    demand(world, "outage", role, "it was restarted" * (world.running(role) != before))
    repair(world)


@step("network", SERVERS, lasts=True)
def partition(world: World, where: str) -> None:
    break_server(world, where, "partition")
    apply_network_faults(world.all_servers())


@step("network", SERVERS, lasts=True)
def block_tunnel(world: World, where: str) -> None:
    break_server(world, where, "block-tunnel")
    apply_network_faults(world.all_servers())


@step("", quiet=True)
def remediation(world: World, state: str) -> None:
    world.kith("heal", state)
    world.remediates = state == "on"


@step("network", ("db", "worker", "other"), needs=("copies automatic",), quiet=True)
def drain_cut_off(world: World, where: str) -> None:
    """Auto-remediation drains the server whose tunnel is blocked, and undrains it after the repair."""
    require(all(server.build == world.build for server in world.servers) and all(map(world.project.fails_over, STORES.values())))
    settle(world, "drain-cut-off")
    remediation(world, "on")
    server = world.choose_server(where)
    block_tunnel(world, where)
    demand(world, "no-effect", "heal", persists(lambda: [c.role for c in world.running() if c.server is server], world.clock.stretch(120)))
    hold(world)
    repair(world)
    demand(world, "no-recovery", "undrain", persists(lambda: [m["name"] for m in world.query("members") or [] if m["drained"]], 120))
    remediation(world, "off")


@step("network", SERVERS, lasts=True)
def narrow_path(world: World, where: str) -> None:
    """Large packets of the tunnel are lost without an ICMP error."""
    break_server(world, where, "narrow-path")
    apply_network_faults(world.all_servers())


@step("network", SERVERS, lasts=True)
def block_inbound(world: World, where: str) -> None:
    """The server connects to the others, but they cannot connect to it, as behind NAT."""
    break_server(world, where, "block-inbound")
    apply_network_faults(world.all_servers())


@step("network", SERVERS, lasts=True)
def block_forwarding(world: World, where: str) -> None:
    """Someone starts a firewall with the forward rules of firewalld."""
    break_server(world, where, "block-forwarding").shell("""nft 'table inet firewall { chain forward {
        type filter hook forward priority 10; ct state established,related accept; ct status dnat accept
        reject with icmpx admin-prohibited; }; }'""")


@step("network", ("db", "web", "other"), lasts=True)
def break_proxy(world: World, where: str) -> None:
    """HAProxy crashes and cannot start again, as after a broken package upgrade."""
    break_server(world, where, "break-proxy").shell(f"""mount --bind /bin/false {world.directory}/haproxy
        for pid in $(ps -o pid= -C haproxy); do kill -KILL $pid || :; done""")
    world.incidents[-1].is_noticeable = world.project.ingress


def break_data_disk(world: World, where: str, fault: str) -> Server:
    server = break_server(world, where, fault)
    world.incidents[-1].is_noticeable = len(server.disks) == 1 or any(map(world.incidents[-1].hits, STORES.values()))
    return server


@step("disk", SERVERS, lasts=True)
def fill_disk(world: World, where: str) -> None:
    break_server(world, where, "fill-disk").fill_disks()


@step("disk", SERVERS, lasts=True)
def fail_disk(world: World, where: str) -> None:
    server = break_data_disk(world, where, "fail-disk")
    server.fail_disk(server.mounted[-1])


@step("disk", SERVERS, lasts=True)
def hang_disk(world: World, where: str) -> None:
    server = break_data_disk(world, where, "hang-disk")
    server.hang_disk(server.mounted[-1])


@step("disk", ("db", "worker", "standby"), lasts=True)
def missing_disk(world: World, where: str) -> None:
    """The server boots without the disk that has the data of its services."""
    require(len(world.servers[0].disks) == 2)
    server = break_data_disk(world, where, "missing-disk")
    server.power_off()
    server.power_on(data_disk=False)
    server.faults.add("missing-disk")
    start(world, [server])


@step("disk", ("db", "worker", "standby"), lasts=True, quiet=True)
def revert_disk(world: World, where: str) -> None:
    """The server returns to a snapshot of its virtual machine. Only writes that no standby had may be lost."""
    repair(world)
    server = world.choose_server(where)
    if world.remote:  # The audit log is on then, and rightly reports the lines that the disk loses.
        world.kith("alerts silence", f"audit-broken/{server.name}", "1d")
    world.recent.append("stall-disk")  # for as long as the snapshot takes
    taken = begin_incident(world, "stall-disk", [server]).began
    server.snapshot_disks()
    world.end_incident()
    converge(world)
    world.recent.append("revert-disk")
    world.clock.sleep(LAG + 2)  # so that a standby must have some writes that the snapshot lacks
    incident = begin_incident(world, "revert-disk", [server])
    for role in filter(incident.hits, STORES.values()):
        has_copy = world.project.has_copy(role)
        world.permit_loss(role, max(taken, incident.copied_until()) if has_copy or world.has_realm else taken)
        if world.has_realm and not has_copy:  # the operator chooses the older data, so the standby cluster has to keep the newer
            world.permit_loss(role, taken, retained=True)
    server.power_off()
    server.revert_disks()
    server.power_on()
    start(world, [server])
    if world.project.copies == "manual" or (world.has_realm and not all(map(world.project.has_copy, STORES.values()))):
        for _ in range(6):
            if await_service(world, 10):
                follow_remedies(world)
    world.end_incident()


@step("hosts", SERVERS, quiet=True)
def replace_host(world: World, where: str) -> None:
    """A server is lost with its disks. The operator does what the status recommends, and adds a new one."""
    repair(world)
    lost, incident = break_server(world, where, "replace-host"), world.incidents[-1]
    world.recent.append("replace-host")
    for role in filter(incident.hits, STORES.values()):
        world.permit_loss(role, incident.copied_until() if world.project.has_copy(role) else 0)
    lost.power_off()
    time.sleep(10)
    await_failover(world, incident)
    world.overlap_incidents()
    persists(lambda: "dead" not in str(world.query("members")), 30)
    follow_remedies(world)
    new = Server(world.directory, max(server.number for server in world.servers) + 1, lost.build, len(lost.disks), lost.plain_pool)
    world.servers[world.servers.index(lost)] = new
    join(world, new)
    await_voters(world)
    converge(world)


@step("hosts", may_overlap=False)
def upgrade(world: World) -> None:
    """Restarts each daemon with the build under test, which must restart no container."""
    before = world.running() if not world.recovering and world.in_effect and not world.recent[1:] else []
    world.disturb()
    for server in world.servers:
        server.build = world.build
        if server.daemon and not server.faults:
            stop(world, server, signal.SIGTERM)
            start(world, [server])
            persists(lambda: not any(m["name"] == server.name and m["state"] == "alive" for m in world.query("members") or []), 20, 0.2)
        elif server.daemon:
            world.outdated_daemons.append(server.daemon)
    if restarted := [c.role for c in before if c not in world.running() and c.role != "migrate"]:
        world.violate("no-effect", "upgrade", f"it has restarted {restarted}")
