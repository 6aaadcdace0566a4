"""Steps that examine, tie and lose standby copies."""
import re
from dataclasses import replace

from convergence import converge, demand, persists
from deploying import deploy, has_releases, push_and_deploy
from project import STACK
from servers import power_off_together
from steps.data import ORDERS
from steps.faults import repair, settle, start
from steps.kinds import step
from watchers import status_problems
from world import World, now, require


@step("data", needs=("copies automatic",))
def verify_copies(world: World) -> None:
    """It may fail only if a standby is down or new. No step leaves a damaged copy behind."""
    require(world.project.copies != "off" and world.in_effect and not world.checkout.for_old_hosts)
    copies = [copy for volume in world.query("volumes") or [] if volume["name"] == ORDERS for copy in volume.get("copies", [])]
    outcome = world.kith("volume verify", ORDERS, may_fail=not copies or not all(copy["up"] and copy["time"] for copy in copies))
    if "does not match its checksum" in outcome.output:
        world.violate("failed", "volume-verify", outcome.output)


@step("protection", needs=("copies automatic",), changes_stack=True, quiet=True)
def together(world: World) -> None:
    """Ties the two stores. If they are on different hosts, the deploy has to name a move that helps."""
    require(world.project.has_copy("worker") and not world.upgrades)
    settle(world, "together")
    project = replace(world.project, together=True)
    if world.last_server_of("db") is not world.last_server_of("worker"):
        refusal = push_and_deploy(world, world.checkout, project, may_fail=True).output
        moves = re.findall(r"`kith volume move (\S+) (\S+)`", refusal)
        demand(world, "remedy", "together", refusal * (not moves))
        require(world.kith("volume move", *moves[0], "--wait").ok)
    require(deploy(world, project))
    world.previous, world.snapshot = None, None
    converge(world)
    home = world.choose_server("db")
    if len(home.shell(f"ls -d {home.data}/data/_pool/*/live-*/*").split()) < 2 or home is not world.last_server_of("worker"):
        world.violate("no-effect", "together", "the stores are not in the pool of one host")


@step("disk", needs=("copies automatic", "backups on"), changes_stack=True, quiet=True)
def lose_pools(world: World) -> None:
    """Every server loses its pool, so the standby copies are gone too. A restore has to name --lost, which has to work."""
    require(world.project.copies != "off" and world.project.backups and not world.emptied and has_releases(world))
    require(world.project.uploads == "none" and world.project.protects("worker"))
    repair(world)
    requested = now()
    require(world.kith("backups run", "-p", STACK).ok)
    world.disturb()
    world.recent.append("lose-pools")
    world.previous, world.snapshot = None, None
    world.permit_loss(written_since=requested)
    power_off_together(world.servers)
    for server in world.servers:
        server.power_on()
        server.shell(f"rm -rf {server.data}/data/_pool {server.data}/data/_pool.img")
    start(world, world.servers)
    demand(world, "false-health", "pools", persists(lambda: [
        name for name in (world.project.db, "worker")
        if not any(f"{STACK}-{name}" in problem and "missing" in problem for problem in status_problems(world))]))
    # A standby counts as having its copy until its first probe.
    demand(world, "false-health", "copies", persists(lambda: [
        volume["name"] for server in world.servers for volume in world.query("volumes", via=server) or []
        if any(copy["time"] for copy in volume.get("copies", []))]))
    refusal = world.kith("restore", "-p", STACK, world.project.db).output
    demand(world, "remedy", "restore", refusal * ("--lost" not in refusal))
    outcome = world.kith("restore", "-p", STACK, "--lost")
    demand(world, "remedy", "restore", outcome.output * (not outcome.ok))
    converge(world)
