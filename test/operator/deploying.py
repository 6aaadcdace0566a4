"""Deploys the project, and compares what runs afterwards with its files."""
from __future__ import annotations

import contextlib
import os
import re
import tarfile

from lab import wait
from project import Checkout, Project
from world import Outcome, World


def differences(world: World, project: Project, only_role: str = "") -> str:
    """How the running containers differ from the project; empty if they do not."""
    found, running = [], world.running()
    for role, count in project.counts().items():
        if only_role not in ("", role):
            continue
        containers = [container for container in running if container.role == role]
        if len(containers) != count:
            found.append(f"{role} has {len(containers)} containers instead of {count}")
        wanted = (project.release, project.greeting, project.settings, project.db)
        for c in containers if role in ("web", "worker") else []:
            if (actual := (c.release, c.variables["APP_GREETING"], c.settings, c.variables["APP_DATABASE"])) != wanted:
                found.append(f"{role} runs {actual} instead of {wanted}")
    return "; ".join(found)


def has_releases(world: World) -> bool:
    """Whether no host runs release 0.3.0."""
    return not world.may_be_mixed or all(server.build == world.build for server in world.servers)


def push_and_deploy(world: World, checkout: Checkout, project: Project, *flags: str, kill_after_s: float = 0,
                    may_fail: bool = False, token: str = "") -> Outcome:
    for name, source in checkout.write(project).items():
        if not (pushed := world.kith("push", source, "--as", name, "-p", checkout.stack, token=token)).ok:
            return pushed
    if "--archive" in flags:
        with tarfile.open(flags[flags.index("--archive") + 1], "w") as archive:
            archive.add(checkout.directory, ".", filter=lambda member: None if member.name == f"./{checkout.layout.name}" else member)
    return world.kith("deploy", "-f", str(checkout.file), "--remove-orphans", *flags, kill_after_s=kill_after_s, may_fail=may_fail,
                      token=token)


def unfinished_migration(world: World, project: Project) -> str:
    if world.running("migrate"):
        return "the migration is still running"
    ran = {(c.release, c.variables.get("APP_MIGRATION")) for c in list(world.processes.seen.values()) if c.server}
    return "the migration has not run" if project.migration and (project.release, project.migration) not in ran else ""


def sync_database_settings(world: World) -> None:
    """Like the official image, ours appends to pg_hba.conf without a sync. An early power failure would lock the clients out."""
    for container in world.running("db"):
        with contextlib.suppress(OSError), open(f"/proc/{container.pid}/root/var/lib/postgresql/data/pg_hba.conf", "rb") as file:
            os.fsync(file)


def deploy(world: World, project: Project, *flags: str, kill_after_s: float = 0, token: str = "") -> bool:
    """Deploys files that should work. Returns whether Kith has confirmed them."""
    before, was_in_effect = world.project, world.in_effect
    world.previous, world.in_effect = None, False
    world.ports = world.ports | {project.port}
    outcome = push_and_deploy(world, world.checkout, project, *flags, kill_after_s=kill_after_s, token=token)
    accepted = re.search(r"\(command (\w+)\)", outcome.output)
    if outcome.ok or accepted:
        world.project = project
    if outcome.ok:
        world.in_effect = world.should_serve = True
        sync_database_settings(world)
        world.ports = {project.port}
        world.deployed_replicas.append(project.replicas)
        if accepted and was_in_effect:
            world.previous, world.command_id = before, accepted[1]
        world.expect_effect("deploy", outcome, lambda: unfinished_migration(world, project), within_s=0)
        world.expect_effect("deploy", outcome, lambda: differences(world, project))
        world.after_deploy()
    return outcome.ok


def deploy_bad_release(world: World, project: Project) -> None:
    """The deploy has to fail and leave one release running. The operator then reverts the files, but does not deploy them yet."""
    was_in_effect = world.in_effect
    world.previous, world.in_effect = None, False
    outcome = push_and_deploy(world, world.checkout, project, may_fail=True)
    if outcome.ok:
        world.violate("no-effect", "deploy", "it succeeded, although " + ("web crashes" if project.crashes else "the migration fails"))
    elif was_in_effect and outcome.undisturbed and has_releases(world):
        disturbances = world.disturbances
        if not wait(lambda: not differences(world, world.project), 60) and disturbances == world.disturbances:
            world.violate("split-release", "worker", differences(world, world.project))
