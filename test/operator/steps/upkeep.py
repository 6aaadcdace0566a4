"""Steps that reboot the servers with `kith reboot`."""
import signal
import time
from typing import Any

from convergence import demand
from project import STORES
from servers import Server
from steps.faults import await_copies, halt, repair, settle, start, stop
from steps.kinds import step
from world import World, now, require

ROUND_S = 900


def allow_reboots(world: World) -> None:
    for server in world.servers:
        if "--reboot-command" not in server.flags:
            world.disturb()
            server.allow_reboots()
            stop(world, server, signal.SIGTERM)
            start(world, [server])
    repair(world)


def list_rounds(world: World) -> dict[str, Any]:
    return {row["id"]: row for row in world.query("operations") or [] if row["kind"] == "reboot"}


def play_init(world: World, earlier: set[str]) -> tuple[list[Server], str]:
    """Reboots the servers that have the order, until a new round has ended. Returns them, and the round's error."""
    rebooted: list[Server] = []
    began = now()
    while world.clock.since(began) < ROUND_S:
        for server in filter(Server.has_reboot_order, world.servers):
            rebooted.append(server)
            halt(world, server)
            server.power_on()
            start(world, [server])
        for row in list_rounds(world).values():
            if row["id"] not in earlier and row["state"] in ("succeeded", "failed"):
                return rebooted, row["error"] or ""
        time.sleep(1)
    return rebooted, "the round does not end"


def prepare_round(world: World, name: str) -> set[str]:
    """Returns the ids of the earlier rounds."""
    settle(world, name)
    require(all(server.build == world.build for server in world.servers))
    allow_reboots(world)
    await_copies(world)
    world.disturb()
    return set(list_rounds(world))


def check_round(world: World, earlier: set[str], expected: list[Server]) -> None:
    rebooted, error = play_init(world, earlier)
    demand(world, "failed", "reboot", error)
    demand(world, "no-effect", "reboot", f"it has rebooted {[server.name for server in rebooted]}"
           * (sorted(server.number for server in rebooted) != sorted(server.number for server in expected)))
    repair(world)


@step("power", quiet=True)
def reboot_in_turn(world: World) -> None:
    """No write may be lost. Downtime needs consent exactly if a store has no standby copy."""
    earlier = prepare_round(world, "reboot-in-turn")
    if not all(map(world.project.has_copy, STORES.values())):
        refusal = world.kith("reboot", "--all", "--detach", may_fail=True)
        demand(world, "outage", "reboot", "it has started without consent" * refusal.ok)
    status, output = world.execute(["reboot", "--all", "--detach", "--allow-downtime"], None, 60)
    demand(world, "failed", "reboot", output * bool(status))
    check_round(world, earlier, world.servers)


@step("power", ("db", "web", "other"), quiet=True)
def reboot_in_window(world: World, where: str) -> None:
    """unattended-upgrades leaves its file on one server, and only that one reboots."""
    require(all(map(world.project.has_copy, STORES.values())))
    earlier, server = prepare_round(world, "reboot-in-window"), world.choose_server(where)
    server.shell("touch /run/reboot-required")
    world.kith("reboot window", f"{time.gmtime(time.time() + 70).tm_min} * * * *", "--for", "30m")
    check_round(world, earlier, [server])
    world.kith("reboot window", "off")
