"""What has to hold once the faults have stopped, and once everything is removed."""
from __future__ import annotations

import dataclasses
import functools
import re
import time
from collections.abc import Callable
from typing import Any

from deploying import deploy, differences, has_releases
from disks import find_retained
from incidents import Incident
from lab import wait
from project import APP_IMAGE, STACK, STAND_IN_IMAGE, STORES
from servers import Server
from watchers import status_problems
from world import TIMEOUT_S, Broken, World, now

CONVERGE_S = 90
STALL_EFFECT_S = 10  # a failover may follow so long after a stall
# The commands that a status may recommend, the least destructive first.
REMEDIES = (r"volume promote [\w./-]+", r"volume promote [\w./-]+ h\d+", r"(?:volume|instance) move [\w./-]+ --empty", r"host rm h\d+")


def persists(problem: Callable[[], object], seconds: float = CONVERGE_S, interval_s: float = 1) -> str:
    """The problem, if it is still there after that time."""
    return "" if wait(lambda: not problem(), seconds, interval_s) else str(problem() or "")


def await_service(world: World, seconds: float = CONVERGE_S) -> str:
    """Waits for a new write to each store through each server. Returns what still fails."""
    began = now()
    while True:
        failing = [f"{store} through {server.name}: {world.failing.get((server.name, store), (0, 'no response'))[1]}"
                   for server in world.servers for store in STORES
                   if server.init and world.should_serve and world.served.get((server.name, store), 0) < began]
        if not failing or world.clock.since(began) > seconds:
            return "; ".join(failing)
        time.sleep(0.1)


def follow_remedies(world: World) -> None:
    """Runs what `kith status` recommends for a lost host. Each command has to work, and none adds to the permitted loss."""
    followed: list[str] = []
    for _ in range(8):
        text = " ".join(status_problems(world))
        remedy = next((found for pattern in REMEDIES for found in re.findall(f"`kith ({pattern})`", text) if found not in followed), "")
        if not remedy:
            return
        followed.append(remedy)
        if "--empty" in remedy:
            world.emptied = True
        outcome = world.kith(*remedy.split(), may_fail=True)
        if not outcome.ok and persists(lambda: remedy in " ".join(status_problems(world)), 30):
            world.violate("remedy", remedy.split()[1], f"kith {remedy}: {outcome.output}\nThe status was: {text}")


def check_incidents(world: World) -> list[Incident]:
    """Compares each fault with its budget, and passes the permitted losses to the ledgers. Returns the faults."""
    incidents, world.incidents = world.incidents, []
    for began, ended in world.clock.stalls:
        if ended > world.converged - STALL_EFFECT_S:
            world.log(f"the test machine stalled for {ended - began:.1f} s at {began - world.started:.1f}")
            incidents.append(dataclasses.replace(world.describe_incident("machine-stall", world.servers, began), alone_until=began))
    for incident in incidents:
        world.log(incident.summarize(now()))
        for found in incident.check(now()):
            world.violate(found.check, found.subject, found.detail, f"budget={incident.fault}", *found.facts,
                          *(f"hit={role}" for role in incident.placement if incident.hits(role)))
        for store, role in STORES.items():
            if allowance := incident.permitted_loss(role, world.project, now()):
                world.ledgers[store].allowances.append(allowance)
    return incidents


def check_budgets(world: World, all_disks_work: bool = True) -> None:
    incidents = check_incidents(world)
    for store, ledger in world.ledgers.items():
        emptied = "yes" if all(loss.emptied for loss in ledger.losses) else "no"
        written = {number: at for loss in ledger.losses for number, at in loss.writes.items()}
        lost, retained = ledger.take_losses()
        if lost:
            needless = any(incident.explains_loss(STORES[store], min(written.get(n, 0) for n in lost), now()) for incident in incidents)
            world.violate("lost-write", store, f"{len(lost)} acknowledged writes are missing, from number {lost[0]} to {lost[-1]}",
                          f"emptied={emptied}", *["failover=needless"] * needless)
        if retained and all_disks_work and has_releases(world):
            if missing := persists(lambda: sorted(retained - find_retained(world)), interval_s=2):
                world.violate("not-retained", store, f"of {len(retained)} lost writes, the retained data lack {missing}")
            else:
                world.log(f"the retained data have all {len(retained)} lost {store}")


def disagreement(world: World) -> str:
    views = {server.name: str([[row[key] for key in keys] for noun, *keys in (("services", "name", "count"), ("volumes", "name", "host"))
                               for row in world.query(noun, via=server) or []]) for server in world.servers}
    return str(views) if len(set(views.values())) > 1 else ""


def unwanted_btrfs(world: World) -> str:
    return " ".join(f"{server.name} has mounted btrfs" for server in world.servers
                    if server.plain_pool and f"{server.data}/data/_pool btrfs" in server.shell("findmnt -rno TARGET,FSTYPE"))


def demand(world: World, check: str, subject: str, problem: str) -> None:
    if problem:
        world.violate(check, subject, f"{problem}\nThe status has: {status_problems(world)}")
        raise Broken()


def unexplained_problems(world: World) -> list[str]:
    """Kith rightly refuses to back up data that the operator has replaced by empty ones. Its remedy has to end that."""
    problems = status_problems(world)
    if world.emptied and any("`kith backups run --force`" in problem for problem in problems):
        world.kith("backups run", "-p", STACK, "--force")
    return problems


def standby_problem(world: World, written_by: float) -> str:
    """Empty if `kith verify` passes on all servers, and the standby has the writes until that time."""
    for server in world.all_servers():
        status, output = world.execute(["verify", STACK], server, TIMEOUT_S)
        if status:
            return f"kith verify on {server.name}: {output}"
    if copied_until(world) < written_by:
        return f"the copy does not advance: {describe_realm(world, world.remote[0])}"
    return " ".join(status_problems(world, world.remote[0]))


def describe_realm(world: World, via: Server) -> dict[str, Any]:
    found = world.query("standby", STACK, via=via)
    return dict(found[0]) if found and isinstance(found, list) else {}


def copied_until(world: World) -> float:
    """The standby claims to have all writes before this time."""
    asked, age_ms = now(), describe_realm(world, world.remote[0]).get("data_age_ms")
    return float(asked - age_ms / 1000) if age_ms else 0


def converge(world: World) -> None:
    """Without faults the site serves again unaided, the last good files deploy, and then the status is clean."""
    demand(world, "no-recovery", "site", await_service(world))
    demand(world, "no-recovery", "hosts", persists(lambda: disagreement(world)))
    if world.in_effect:
        demand(world, "no-recovery", "containers", persists(lambda: differences(world, world.project)))
    else:
        wait(lambda: not world.running("migrate") and not status_problems(world), 30 if world.recovering else 0, 1)
        world.recovering = False
        world.overlap_incidents()
        if not deploy(world, world.project):
            raise Broken()
    if world.has_realm:
        began = now()
        demand(world, "no-recovery", "standby", persists(lambda: standby_problem(world, began)))
    if alarm := persists(lambda: unexplained_problems(world), world.clock.stretch(CONVERGE_S)):
        world.violate("false-alarm", "status", alarm)
        raise Broken()
    demand(world, "no-recovery", "site", await_service(world))
    demand(world, "no-effect", "plain-pool", unwanted_btrfs(world))
    world.after_convergence()
    check_budgets(world)
    for ledger in world.ledgers.values():
        ledger.allowances.clear()
    world.recovering, world.recent, world.converged = False, [], now()


def leftovers(server: Server) -> dict[str, str]:
    own_mounts = {str(path) for path in server.disks.values()}
    programs = {line.split()[1] for line in server.shell("ps -e -o stat=,comm=").splitlines() if not line.startswith("Z")}
    found = {"process": programs - {"bash", "sleep", "sh", "ps", *(["kithd"] if server.daemon else [])},
             "mount": {path for path in server.shell("findmnt -rno TARGET").split() if path.startswith(f"{server.data}/")} - own_mounts,
             "rule": set(server.shell("nft list tables").splitlines()),
             "image": set(server.shell(f"find {server.data}/images -name application.py -o -name pg_isready || :").split())}
    return {kind: f"{server.name}: {' '.join(sorted(names))[:400]}" for kind, names in found.items() if names}


def lasting_leftovers(server: Server) -> dict[str, str]:
    """The deletion of a backup's local copy may start late, so a process gets time to end."""
    deadline = now() + 30
    while "process" in (found := leftovers(server)) and now() < deadline:
        time.sleep(1)
    return found


def remove_everything(world: World) -> None:
    world.should_serve = False
    remove_stack(world, world.servers)


def remove_stack(world: World, servers: list[Server]) -> None:
    """Removes the stack from one cluster, and checks that nothing remains on its servers."""
    kith = functools.partial(world.kith, via=servers[0])
    for row in world.query("volume", "retained", via=servers[0]) or []:
        if row["reason"] == "restore":  # these stay until the operator deletes them
            kith("volume discard", row["id"])
    kith("down", STACK, "--volumes")
    for name in [APP_IMAGE] if world.project.postgres else [APP_IMAGE, STAND_IN_IMAGE]:
        kith("push", "--untag", name, "-p", STACK, may_fail=servers is world.remote)
    kith("registry collect")
    kith("images prune")
    persists(lambda: any(leftovers(server).keys() - {"image"} for server in servers), interval_s=2)
    # Other hosts prune in the background, and one may still be prefetching an image.
    persists(lambda: kith("images prune").ok and any("image" in leftovers(server) for server in servers), interval_s=3)
    for server in servers:
        if "mount" in leftovers(server):
            world.log(server.shell(f"find {server.data}/data/_pool -maxdepth 3 || :"))
        if "image" in leftovers(server):
            world.kith("images", "-o", "wide", via=server)
    for kind, detail in {kind: detail for server in servers for kind, detail in lasting_leftovers(server).items()}.items():
        world.violate("leftover", kind, detail)
