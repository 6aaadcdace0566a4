"""Steps that save, restore and clone data."""
import json
import re
import signal
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any

from convergence import await_service, demand, persists
from deploying import deploy, deploy_bad_release, differences, has_releases, push_and_deploy
from lab import wait
from project import STACK, STORES, Checkout, Project
from steps.faults import begin_incident, repair, settle, start, stop
from steps.kinds import step
from watchers import post, write_numbers
from world import TIMEOUT_S, NotApplicable, Outcome, World, now, require

ORDERS = f"{STACK}_orders"
CLONE_PORT = 9080
TAKEOVER_S = 15


def replace_data(world: World, store: str, saved: float, command: str, *words: str, may_fail: bool = False) -> Outcome:
    """A restore discards the writes since its source was saved, and no others."""
    ledger = world.ledgers[store]
    await_service(world, 5)
    newest = max(ledger.acknowledged, default=0) if not world.recovering and not world.failing else 0
    world.permit_loss(STORES[store], saved)
    outcome = world.kith(command, *words, may_fail=may_fail)
    world.expect_effect(command.replace(" ", "-"), outcome, lambda: "newer writes are still there" * (newest in ledger.acknowledged), 60)
    return outcome


@step("data", needs=("copies automatic",))
def snapshot(world: World) -> None:
    require(world.project.copies != "off" and world.in_effect)
    requested = now()
    outcome = world.kith("volume snapshot", ORDERS)
    if outcome.ok:
        world.snapshot = (re.findall(r"\b[0-9A-Z]{26}\b", outcome.output)[0], requested)


@step("data", needs=("copies automatic", "snapshot"), changes_stack=True)
def restore_snapshot(world: World) -> None:
    if not world.snapshot or world.project.copies == "off":
        raise NotApplicable()
    identifier, taken = world.snapshot
    # A snapshot follows its volume only from a host that is up.
    usable = any(row["id"] == identifier and row["state"] == "ready" for row in world.query("volume", "snapshots", ORDERS) or [])
    if world.project.together:
        world.permit_loss("worker", taken)
    replace_data(world, "orders", taken, "volume restore", ORDERS, identifier, may_fail=not usable)


@step("data", needs=("copies automatic",), changes_stack=True, may_overlap=False)
def rollback_with_data(world: World) -> None:
    """Deploys a migration, and takes the stack back to the data from before it."""
    before, begun, number = world.project, now(), next(world.numbers)
    require(before.copies != "off" and world.in_effect and not world.recovering and has_releases(world))
    if not deploy(world, replace(before, migration=f"good-{number}", release=number)):
        return
    written = world.ledgers["orders"].total
    wait(lambda: world.ledgers["orders"].total > written, 30)
    world.previous, world.in_effect = None, False
    world.permit_loss("worker", begun)
    outcome = replace_data(world, "orders", begun, "release rollback", "-p", STACK, "--with-data",
                           *["--downgrade"] * world.checkout.for_old_hosts)
    world.expect_effect("release-rollback", outcome, lambda: differences(world, before))


@step("data", needs=("copies automatic",), changes_stack=True, may_overlap=False)
def retry_migration(world: World) -> None:
    """A migration fails twice. The rollback has to discard what was written between the attempts, as it would their damage."""
    require(world.project.copies != "off" and world.in_effect and not world.recovering and has_releases(world))
    if not deploy(world, replace(world.project, release=next(world.numbers))):  # ends any earlier series of failures
        return
    ledger, begun = world.ledgers["orders"], now()
    failing = replace(world.project, migration=f"failing-{next(world.numbers)}")
    deploy_bad_release(world, failing)
    written = ledger.total
    between = max(ledger.acknowledged) if wait(lambda: ledger.total > written, 30) else 0
    deploy_bad_release(world, failing)
    world.permit_loss("worker", begun)
    outcome = replace_data(world, "orders", begun, "release rollback", "-p", STACK, "--with-data")
    world.expect_effect("release-rollback", outcome, lambda: "a write after the first attempt is left" * (between in ledger.acknowledged))


@step("data", tuple(STORES), needs=("backups on",), changes_stack=True)
def restore_backup(world: World, store: str) -> None:
    """Restores the last backup that the operator has asked for, or makes one first."""
    service = world.project.service(STORES[store])
    require(world.project.backups and world.in_effect)
    if service not in world.backed_up:
        backup(world, store)
    require(service in world.backed_up)
    replace_data(world, store, world.backed_up[service], "restore", "-p", STACK, service)


@step("data", needs=("copies automatic", "synchronous on", "backups on"), changes_stack=True, quiet=True)
def restore_to_time(world: World) -> None:
    """Takes PostgreSQL back to a second after its last backup."""
    def await_writes() -> None:
        written = ledger.total
        require(wait(lambda: ledger.total > written + 5, 30))

    project, ledger = world.project, world.ledgers["orders"]
    require(project.is_synchronous("db") and project.backups and world.in_effect)
    settle(world, "restore-to-time")
    demand(world, "no-effect", "backups", persists(
        lambda: "" if any(row["window_is_open"] for row in world.query("backups") or []) else "the window does not end now", 120))
    await_writes()
    at = int(now()) + 1
    wait(lambda: now() > at, 2)
    await_writes()
    replace_data(world, "orders", at - 1, "restore", "-p", STACK, project.db, "--at", time.strftime("%FT%TZ", time.gmtime(at)))


@step("data", changes_stack=True, quiet=True)
def upgrade_postgres(world: World) -> None:
    """Version 18 is refused without the flag, and has every order with it. A rollback then returns to the data of version 15."""
    before, newer, ledger = world.project, replace(world.project, newer_postgres=True), world.ledgers["orders"]
    require(before.postgres and world.in_effect and not world.upgrades and not world.has_realm and not before.rehearsed)
    settle(world, "upgrade-postgres")
    servers, begun = [container.pid for container in world.running("db")], now()
    refused = push_and_deploy(world, world.checkout, newer, may_fail=True)
    if refused.ok or "--upgrade-data" not in refused.output:
        world.violate("no-effect", "deploy", f"it has not named the flag: {refused.output}")
    if [container.pid for container in world.running("db")] != servers:
        world.violate("outage", "db", "a refused upgrade has stopped the database")
    if not deploy(world, newer, "--upgrade-data", before.db):
        return
    written = ledger.total
    demand(world, "no-recovery", "site", persists(lambda: "no order is written" * (ledger.total <= written), 60))
    if before.together:
        world.permit_loss("worker", begun)
    replace_data(world, "orders", begun, "rollback", f"{STACK}-{before.db}", "--with-data")
    deploy(world, before)
    world.previous, world.snapshot, world.backed_up = None, None, {}  # they may have the data of the other version


def await_operations(world: World) -> str:
    """Returns the last operation's error, or what is still under way."""
    return persists(lambda: " ".join(
        f"the {op['kind']} is {op['state']}: {op['error'] or op['waiting_for']}"
        for op in (world.query("operations") or [])[-1:] if op["state"] != "succeeded"), 180)


def kill_coordinator(world: World, kind: str, command: Callable[[], Outcome]) -> None:
    """Kills the daemon that has received the command, as soon as it lists the operation. That has to succeed all the same."""
    def find_operation() -> dict[str, Any]:
        return next((op for op in world.query("operations") or [] if op["id"] not in earlier and op["kind"] == kind), {})

    earlier, server = {op["id"] for op in world.query("operations") or []}, world.entry()
    begin_incident(world, "kill-daemon", [server])
    world.disturb()  # the command overlaps with the fault
    with ThreadPoolExecutor() as pool:
        client = pool.submit(command)
        wait(lambda: client.done() or find_operation(), TIMEOUT_S, 0.05)
        if not (operation := find_operation()):
            demand(world, "failed", kind, f"it has not begun: {client.result().output}")
        server.faults.add("kill-daemon")
        stop(world, server, signal.SIGKILL)
        world.log(f"killed the daemon of {server.name}, whose {kind} was {operation['state']}")
        # Another host takes over, but it cannot finish without this one if that has any of the data.
        wait(lambda: find_operation().get("state") in ("succeeded", "failed"), TAKEOVER_S, 1)
        start(world, [server])
    demand(world, "no-recovery", kind, persists(lambda: " ".join(
        f"it is {op.get('state')}: {op.get('error') or op.get('waiting_for')}"
        for op in [find_operation()] if op.get("state") != "succeeded"), 180))


def prepare_restore(world: World) -> Callable[[], str]:
    """Backs up the stack, and waits for later writes. Returns a function that names the stores that still have those."""
    require(world.project.backups and world.project.protects("worker") and world.in_effect)
    require(not world.recovering and not world.emptied and world.query("operations") is not None)
    requested = now()
    require(world.kith("backups run", "-p", STACK).ok)
    totals = {store: ledger.total for store, ledger in world.ledgers.items()}
    require(bool(wait(lambda: all(world.ledgers[store].total > total + 1 for store, total in totals.items()), 30)))
    newest = {store: max(ledger.acknowledged) for store, ledger in world.ledgers.items()}
    world.permit_loss(written_since=requested)
    return lambda: " ".join(
        f"newer {store} are still there" for store, number in newest.items() if number in world.ledgers[store].acknowledged)


@step("data", needs=("backups on",), changes_stack=True, may_overlap=False, quiet=True)
def restore_stack(world: World) -> None:
    """The client is gone before the first service is restored, and the cluster restores them all."""
    unrestored = prepare_restore(world)
    outcome = world.kith("restore", "-p", STACK, "--all", "--detach")
    error = await_operations(world)
    world.expect_effect("restore", outcome, lambda: error or unrestored(), 60)


@step("data", needs=("backups on",), changes_stack=True, may_overlap=False, quiet=True)
def interrupted_restore(world: World) -> None:
    require(not world.upgrades)
    settle(world, "interrupted-restore")
    unrestored = prepare_restore(world)
    kill_coordinator(world, "restore", lambda: world.kith("restore", "-p", STACK, "--all", "--detach"))
    demand(world, "no-effect", "restore", persists(unrestored))
    repair(world)


@step("data", needs=("backups on",), may_overlap=False, quiet=True)
def cancelled_drill(world: World) -> None:
    require(world.project.backups and world.in_effect and not world.recovering and world.query("operations") is not None)

    def leftovers() -> str:
        names = [row["name"] for noun in ("services", "volumes") for row in world.query(noun) or []]
        names += [op["state"] for op in world.query("operations") or []]
        return " ".join(name for name in names if re.search(r"-drill-|\.scratch\.|^running$|^cleaning$", name))

    world.processes.drilled = next(iter(world.running("db")), None)
    try:
        started = world.kith("restore", "-p", STACK, world.project.db, "--drill", "--detach")
        require(started.ok)
        outcome = world.kith("operations cancel", re.findall(r"\b[0-9A-Z]{26}\b", started.output)[0])
        world.expect_effect("operations-cancel", outcome, leftovers, 60)
    finally:
        world.processes.drilled = None


def read_drill(world: World) -> dict[str, Any]:
    return next((row.get("drill") or {} for row in world.query("stacks") or [] if row["name"] == STACK), {})


def prepare_drill(world: World) -> None:
    require(world.project.backups and world.project.protects("worker") and world.project.uploads == "none" and world.in_effect)
    require(not world.recovering and not world.emptied and all(server.build == world.build for server in world.servers))
    require(world.kith("backups run", "-p", STACK).ok)


@step("data", needs=("backups on",), may_overlap=False, quiet=True)
def drill_stack(world: World) -> None:
    """The stack records the pass, and nothing of the copy is left."""
    prepare_drill(world)
    before = read_drill(world).get("passed")
    outcome = world.kith("restore", "-p", STACK, "--drill")
    world.expect_effect("restore", outcome, lambda: list_rehearsal_leftovers(world)
                        or "the stack has no new pass" * (read_drill(world).get("passed") == before))


@step("data", needs=("backups on",), changes_stack=True, may_overlap=False, quiet=True)
def schedule_drill(world: World) -> None:
    """The first drill runs without a command. The key is removed again, because the other steps expect no copies."""
    settle(world, "schedule-drill")
    prepare_drill(world)
    before = world.project
    if deploy(world, replace(before, drills=True)):
        demand(world, "no-effect", "drill", persists(
            lambda: "" if (drill := read_drill(world)).get("passed") and drill["next"] else f"no drill has passed: {drill}", 180))
        demand(world, "leftover", "drill", persists(lambda: list_rehearsal_leftovers(world)))
    deploy(world, before)
    world.previous = None


@step("data", tuple(STORES), needs=("backups on",))
def backup(world: World, store: str) -> None:
    require(world.project.backups and world.project.protects(STORES[store]) and world.in_effect)
    service, requested = world.project.service(STORES[store]), now()
    # Without --force, Kith refuses to save data that the operator has emptied since the last backup.
    if world.kith("backups run", "-p", STACK, service, *["--force"] * world.emptied).ok:
        world.backed_up[service] = requested


@step("data", needs=("backups on",), may_overlap=False)
def restore_file(world: World) -> None:
    """A file of the newest backup returns under another name, with the size that the listing has."""
    require(world.project.backups and world.in_effect and not world.project.postgres and not world.recovering and not world.emptied)
    require(all(server.build == world.build for server in world.servers))
    service = f"{STACK}-{world.project.service('db')}"
    require(world.kith("backups run", service).ok)
    require(files := [row for row in world.query("backups", "files", service, "/data") or [] if row["type"] == "file"])
    outcome = world.kith("backups restore-file", service, f"/data/{files[0]['name']}", "--as", "/data/restored")
    found = world.kith("exec", service, "--", "/usr/bin/python3", "-c",
                       "import os; print(os.path.getsize('/data/restored')); os.remove('/data/restored')", may_fail=True)
    world.expect_effect("restore-file", outcome, lambda: found.output * (found.output.strip() != str(files[0]["bytes"])), within_s=0)


@step("data", needs=("backups on",), changes_stack=True, may_overlap=False)
def rebuild(world: World) -> None:
    """Deletes the stack with its data, and deploys it from its backups."""
    require(world.project.backups and world.project.protects("worker"))
    require(world.in_effect and not world.recovering and not world.emptied and has_releases(world))
    requested = now()
    if not world.kith("backups run", "-p", STACK).ok:
        return
    world.previous, world.snapshot, world.in_effect, world.should_serve = None, None, False, False
    for role in STORES.values():
        world.permit_loss(role, requested)
    if world.kith("down", STACK, "--volumes").ok:
        deploy(world, world.project, "--restore")


@step("data", ("verify", "accept", "adopt", "release", "rotate"), needs=("backups on",), may_overlap=False)
def manage_backups(world: World, action: str) -> None:
    """None of these changes the data, and later restores still work."""
    require(world.project.backups and world.in_effect and not world.recovering and not world.emptied and has_releases(world))
    if world.kith("backups run", "-p", STACK).ok:
        world.kith(f"backups {action}", *["-p", STACK] * (action != "rotate"))
    if action == "rotate" and world.remote:
        world.kith("secret set", "backup-password", str(world.directory / "keys/backup-password"), via=world.remote[0])


def can_rehearse(world: World) -> bool:
    return (world.project.copies != "off" and world.project.protects("worker") and world.project.uploads == "none" and world.in_effect
            and not world.recovering and all(server.build == world.build for server in world.servers))


@step("data", ("good", "failing"), needs=("copies automatic",), changes_stack=True, may_overlap=False, quiet=True)
def rehearse(world: World, migration: str) -> None:
    """Rehearses a release. The result has to be that of its migration, and production has to stay as it is."""
    require(can_rehearse(world))
    number = next(world.numbers)
    project = replace(world.project, migration=f"{migration}-{number}", release=number)
    outcome = push_and_deploy(world, world.checkout, project, "--rehearse", may_fail=migration == "failing")
    if migration == "failing" and outcome.undisturbed and "the migration migrate failed" not in outcome.output:
        world.violate("no-effect", "rehearse", "it does not report the failed migration: " + outcome.output)
    world.expect_effect("rehearse", outcome, lambda: differences(world, world.project))


def list_rehearsal_leftovers(world: World) -> str:
    return " ".join(row["name"] for noun in ("services", "volumes") for row in world.query(noun) or [] if "--rehearsal-" in row["name"])


@step("data", ("privileged", "host-path"), needs=("copies automatic",), changes_stack=True, may_overlap=False, quiet=True)
def refused_rehearsal(world: World, obstacle: str) -> None:
    """A release that cannot be isolated is refused with the reason, and nothing of it runs."""
    require(can_rehearse(world))
    number = next(world.numbers)
    path, override = world.directory / f"shared{number}", world.directory / f"override{number}.json"
    path.mkdir()
    keys: dict[str, object] = {"privileged": True} if obstacle == "privileged" else {"volumes": [f"{path}:/shared"]}
    reason = "privileged" if obstacle == "privileged" else str(path)
    override.write_text(json.dumps({"services": {world.project.service("web"): keys}}))
    project = replace(world.project, migration=f"good-{number}", release=number)
    outcome = push_and_deploy(world, world.checkout, project, "-f", str(override), "--rehearse", may_fail=True)
    if outcome.ok or (outcome.undisturbed and reason not in outcome.output.rpartition("kith: ")[2]):
        world.violate("no-effect", "rehearse", f"it was not refused for {reason}: {outcome.output}")
    if any(c.variables.get("APP_MIGRATION") == project.migration for c in list(world.processes.seen.values())):
        world.violate("no-effect", "rehearse", "it has run the migration of a refused rehearsal")
    demand(world, "leftover", "rehearse", persists(lambda: list_rehearsal_leftovers(world)))


@step("data", needs=("copies automatic",), changes_stack=True, may_overlap=False, quiet=True)
def interrupted_rehearsal(world: World) -> None:
    require(not world.upgrades)
    settle(world, "interrupted-rehearsal")
    require(can_rehearse(world))
    number = next(world.numbers)
    project = replace(world.project, migration=f"good-{number}", release=number)
    kill_coordinator(world, "rehearsal", lambda: push_and_deploy(world, world.checkout, project, "--rehearse", kill_after_s=TIMEOUT_S))
    demand(world, "leftover", "rehearse", persists(lambda: list_rehearsal_leftovers(world)))
    repair(world)


@step("data", needs=("copies automatic",), changes_stack=True, may_overlap=False, quiet=True)
def require_rehearsal(world: World) -> None:
    """A failing migration never runs in production. The last deploy gives the requirement up without a rehearsal."""
    def migration_starts(stack: str, project: Project) -> int:
        return sum(c.stack == stack and c.variables.get("APP_MIGRATION") == project.migration for c in list(world.processes.seen.values()))

    require(can_rehearse(world))
    if deploy(world, replace(world.project, rehearsed=True, migration=f"good-{next(world.numbers)}")):
        failing = replace(world.project, migration=f"failing-{next(world.numbers)}")
        outcome = push_and_deploy(world, world.checkout, failing, may_fail=True)
        if outcome.ok or migration_starts(STACK, failing):
            world.violate("no-effect", "deploy", "it has released a migration that fails its rehearsal: " + outcome.output)
    skipped = replace(world.project, rehearsed=False, migration=f"good-{next(world.numbers)}")
    deploy(world, skipped, "--skip-rehearsal")
    if migration_starts(f"drill-{STACK}", skipped):
        world.violate("no-effect", "deploy", "it has rehearsed despite --skip-rehearsal")
    world.project, world.previous = replace(world.project, rehearsed=False), None


def try_clone(world: World, interrupted: bool) -> None:
    """Clones the stack, writes to the clone, and removes it."""
    require(world.project.copies != "off" and not world.recovering and world.in_effect)
    require(world.project.protects("worker"))  # Kith refuses to clone a volume without snapshots
    name = f"staging{next(world.numbers)}"
    checkout = Checkout(world.directory / name, name, world.checkout.debian_images, world.checkout.backups)
    project = replace(world.project, port=CLONE_PORT, ingress=world.project.ingress and not world.upgrades, backups=False, uploads="none")
    expected = set(world.ledgers["orders"].acknowledged)

    def missing() -> str:
        number = next(write_numbers)
        try:
            lacking = expected - set(post(world.entry().address, CLONE_PORT, f"/orders/{number}"))
            shared = number in post(world.entry().address, world.project.port, f"/orders/{next(write_numbers)}")
        except OSError as error:
            return str(error)
        return "a write to the clone has reached its source" if shared else f"the clone lacks {len(lacking)} orders" * bool(lacking)

    def deploy_clone(kill_after_s: float = 0) -> Outcome:
        return push_and_deploy(world, checkout, project, "--clone-from", STACK, kill_after_s=kill_after_s)

    if interrupted:
        kill_coordinator(world, "clone", lambda: deploy_clone(TIMEOUT_S))
        if not any(row["name"].startswith(f"{name}-") for row in world.query("services") or []):
            repeated = deploy_clone()  # the remedy for a client that has not sent the project
            demand(world, "remedy", "clone", repeated.output * (not repeated.ok))
        demand(world, "no-effect", "clone", persists(missing))
    else:
        world.expect_effect("clone", deploy_clone(), missing)
    world.kith("down", name, "--volumes")
    for image in checkout.write(project):
        world.kith("push", "--untag", image, "-p", name)


@step("data", needs=("copies automatic",), changes_stack=True, quiet=True)
def clone(world: World) -> None:
    try_clone(world, interrupted=False)


@step("data", needs=("copies automatic",), changes_stack=True, quiet=True)
def interrupted_clone(world: World) -> None:
    require(not world.upgrades)
    settle(world, "interrupted-clone")
    try_clone(world, interrupted=True)
    repair(world)
