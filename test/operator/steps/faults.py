"""Steps that break, repair, replace and upgrade servers."""
import contextlib
import os
import signal
import subprocess
import time

from convergence import await_service, converge, demand, follow_remedies, persists
from servers import Server, apply_network_faults
from steps.kinds import SERVERS, step
from world import STORES, World, now, require

FAILOVER_S = 35
COPY_LAG_S = 15  # three passes: a current standby has every write that is older


def break_server(world: World, where: str, fault: str) -> Server:
    server = world.choose_server(where)
    require(not server.faults)
    world.disturb()
    server.faults.add(fault)
    world.log(f"{fault} on {server.name}")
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
def repair(world: World) -> None:
    """Ends all faults, and waits until the cluster has converged."""
    for server in world.all_servers():
        server.resume_disk()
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
    world.disturb()
    for server in world.servers:
        server.power_off()
    for server in returning:
        server.power_on()
    start(world, returning)


@step("power", SERVERS, lasts=True)
def reboot(world: World, where: str) -> None:
    server = break_server(world, where, "reboot")
    stop(world, server, signal.SIGINT)  # as during a shutdown of the system
    server.power_off(sync=True)
    server.power_on()
    start(world, [server])


@step("power", SERVERS, lasts=True)
def stop_daemon(world: World, where: str) -> None:
    stop(world, break_server(world, where, "stop-daemon"), signal.SIGTERM)


@step("power", ("db", "web", "worker"), lasts=True)
def crash(world: World, role: str) -> None:
    containers = world.running(role)
    require(containers)
    world.disturb()
    for container in containers:
        with contextlib.suppress(ProcessLookupError):
            os.kill(container.pid, signal.SIGKILL)


@step("network", SERVERS, lasts=True)
def partition(world: World, where: str) -> None:
    break_server(world, where, "partition")
    apply_network_faults(world.all_servers())


@step("network", SERVERS, lasts=True)
def block_tunnel(world: World, where: str) -> None:
    break_server(world, where, "block-tunnel")
    apply_network_faults(world.all_servers())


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


@step("disk", SERVERS, lasts=True)
def fill_disk(world: World, where: str) -> None:
    break_server(world, where, "fill-disk").fill_disks()


@step("disk", SERVERS, lasts=True)
def fail_disk(world: World, where: str) -> None:
    server = break_server(world, where, "fail-disk")
    server.fail_disk(server.mounted[-1])


@step("disk", SERVERS, lasts=True)
def hang_disk(world: World, where: str) -> None:
    server = break_server(world, where, "hang-disk")
    server.hang_disk(server.mounted[-1])


@step("disk", ("db", "worker", "standby"), lasts=True)
def missing_disk(world: World, where: str) -> None:
    """The server boots without the disk that has the data of its services."""
    require(len(world.servers[0].disks) == 2)
    server = break_server(world, where, "missing-disk")
    server.power_off()
    server.power_on(data_disk=False)
    server.faults.add("missing-disk")
    start(world, [server])


@step("disk", ("db", "worker", "standby"), lasts=True)
def revert_disk(world: World, where: str) -> None:
    """The server returns to a snapshot of its virtual machine. Only writes that no standby had may be lost."""
    repair(world)
    server, taken = break_server(world, where, "revert-disk"), now()
    world.recent.append("revert-disk")
    if world.remote:  # The audit log is on then, and rightly reports the lines that the disk loses.
        world.kith("alerts silence", f"audit-broken/{server.name}", "1d")
    server.snapshot_disks()
    time.sleep(COPY_LAG_S + 5)
    for role in STORES.values():
        if world.last_server_of(role) is server:
            world.excuse_loss(role, now() - COPY_LAG_S if world.project.copies != "off" and world.project.protects(role) else taken)
    server.power_off()
    server.revert_disks()
    server.power_on()
    start(world, [server])
    if world.project.copies == "manual":
        for _ in range(6):
            if await_service(world, 10):
                follow_remedies(world)


@step("hosts", SERVERS, may_overlap=False)
def replace_host(world: World, where: str) -> None:
    """A server is lost with its disks. The operator does what the status recommends, and adds a new one."""
    repair(world)
    lost = break_server(world, where, "power-off")
    world.recent.append("replace-host")
    lost.power_off()
    await_service(world, FAILOVER_S if world.project.copies == "automatic" else 10)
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
