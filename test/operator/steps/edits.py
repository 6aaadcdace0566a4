"""Steps that edit the project and deploy it."""
import json
import os
import time
from dataclasses import replace
from typing import Any

from deploying import deploy, deploy_bad_release, differences, has_releases, push_and_deploy
from lab import wait
from processes import count_seccomp_filters, read_proc
from project import STACK, UPLOADS_MOUNTS
from steps.kinds import step
from world import World, require


def edit(world: World, **changes: Any) -> None:
    deploy(world, replace(world.project, **changes))


@step("code", changes_stack=True)
def code(world: World) -> None:
    edit(world, release=next(world.numbers))


def create_token(world: World, name: str, roles: str) -> str:
    created = world.kith("token create", name, "--role", roles, "--ack", "all")
    require(created.ok)
    return next(word for word in created.output.split() if word.startswith("kith") and len(word) > 30)


@step("releases", changes_stack=True, may_overlap=False)
def developer(world: World) -> None:
    """A developer has the team's role in addition to that of a pipeline, and releases new code."""
    require(world.in_effect and not world.may_be_mixed and not world.recovering)
    file = world.directory / "role.yaml"
    file.write_text(json.dumps({"role": "team", "rules": [{"may": "see", "on": ["service:*", "node:*", "cluster"]},
                                                          {"may": "run", "on": [f"stack:{STACK}", f"service:{STACK}-*"]}]}))
    world.kith("role apply", str(file))
    deploy(world, replace(world.project, release=next(world.numbers)), token=create_token(world, "developer", f"team,deploy:{STACK}"))


@step("code", changes_stack=True, may_overlap=False)
def pipeline(world: World) -> None:
    """A deploy token releases new code, and may not remove the stack."""
    require(world.in_effect and not world.may_be_mixed and not world.recovering)
    token = create_token(world, "ci", f"deploy:{STACK}")
    deploy(world, replace(world.project, release=next(world.numbers)), token=token)
    if world.kith("down", world.checkout.stack, "--volumes", may_fail=True, token=token).ok:
        world.violate("no-effect", "pipeline", "a deploy token has removed the stack")


@step("code", changes_stack=True)
def variable(world: World) -> None:
    edit(world, greeting=f'grüß "dich" $HOME #{next(world.numbers)}')


@step("code", changes_stack=True, may_overlap=False)
def stored_variable(world: World) -> None:
    """A stored greeting is released from the stored source, under a schedule of updates. Then .env takes over again."""
    require(world.in_effect and has_releases(world) and not world.may_be_mixed and not world.recovering)
    if not deploy(world, world.project):
        return
    stack, stored = ("-p", world.checkout.stack), replace(world.project, greeting=f'"stored" $HOME #{next(world.numbers)}')
    world.in_effect = False
    world.kith("auto-update on", *stack, "1h")
    world.kith("env set", *stack, "--stage", f"GREETING={stored.greeting}")
    world.expect_effect("redeploy", world.kith("redeploy", *stack), lambda: differences(world, stored))
    if not world.upgrades:
        world.kith("env copy", world.checkout.stack, "-p", "copied")
        world.kith("env rm", "-p", "copied", "GREETING")  # which fails unless it was copied
    world.kith("env rm", *stack, "--stage", "GREETING")
    world.kith("auto-update off", *stack)
    deploy(world, world.project)


@step("code", changes_stack=True)
def archive(world: World) -> None:
    """Deploys an edit as an archive. The stack must keep its origin, and the volumes of its bind mounts."""
    require(has_releases(world))
    directory = world.checkout.directory
    deploy(world, replace(world.project, settings=f"theme = {next(world.numbers)}"), "--archive", f"{directory}.tar",
           "--origin", str(directory))


@step("code", changes_stack=True)
def settings(world: World) -> None:
    edit(world, settings=f"theme = {next(world.numbers)}")


@step("code", changes_stack=True)
def sync(world: World) -> None:
    """Copies a file into the directory with the worker's notes, which must not suffer."""
    require(world.project.notes == "directory")
    page, text = world.checkout.directory / "state/page.txt", f"page {next(world.numbers)}".encode()
    page.write_bytes(text)
    if deploy(world, world.project, "--sync", str(page.parent)):
        found = [read_proc(container.pid, "root/state/page.txt") for container in world.running("worker")]
        if text not in found and not world.recovering:
            world.violate("no-effect", "sync", f"the worker has {found} instead of {text!r}")
    world.previous = None  # a sync cannot be undone


@step("shape", ("1", "3", "4"), changes_stack=True)
def replicas(world: World, count: str) -> None:
    edit(world, replicas=int(count))


@step("shape", tuple(UPLOADS_MOUNTS), changes_stack=True)
def mount(world: World, kind: str) -> None:
    edit(world, uploads=kind)


@step("shape", changes_stack=True)
def port(world: World) -> None:
    edit(world, port=8080 + next(world.numbers))


@step("shape", ("on", "on", "off"), changes_stack=True)
def ingress(world: World, state: str) -> None:
    edit(world, ingress=state == "on")


@step("shape", ("on", "on", "off"), changes_stack=True)
def traefik(world: World, state: str) -> None:
    """The site's route comes from Traefik's labels, or from x-kith again. Its visitors must not notice."""
    require(not world.may_be_mixed)
    edit(world, ingress=True, traefik=state == "on")


@step("services", changes_stack=True)
def add_service(world: World) -> None:
    """The new service must run under a seccomp filter. It follows its traffic, but has none, so no move of it is advised."""
    edit(world, cache=True, tuned=not world.may_be_mixed)
    inherited = count_seccomp_filters(os.getpid())  # the test itself may run in a container
    if inherited is not None and any(count_seccomp_filters(container.pid) == inherited for container in world.running("cache")):
        world.violate("no-effect", "seccomp", "the cache has no seccomp filter of its own")
    if world.project.tuned and f"{STACK}-cache" in world.kith("advise", "--placement").output:
        world.violate("false-alarm", "advise", "a move of the idle cache is advised")


@step("services", needs=("add-service",), changes_stack=True)
def remove_service(world: World) -> None:
    require(world.project.cache)
    edit(world, cache=False)


@step("services", ("db", "web"), changes_stack=True)
def rename(world: World, role: str) -> None:
    edit(world, **{role: {"db": "store", "store": "db", "web": "site", "site": "web"}[world.project.service(role)]})


@step("releases", ("good", "slow", "failing", "good alone", "slow alone", "failing alone"), changes_stack=True)
def migration(world: World, kind: str, alone: str = "") -> None:
    """With `alone`, the code of the other services stays as it is."""
    number = next(world.numbers)
    project = replace(world.project, migration=f"{kind}-{number}", release=world.project.release if alone else number)
    if kind == "failing":
        deploy_bad_release(world, project)
    else:
        deploy(world, project)


@step("releases", changes_stack=True)
def crashing_release(world: World) -> None:
    deploy_bad_release(world, replace(world.project, release=next(world.numbers), crashes=True))


@step("releases", ("0.1", "0.5", "2"), changes_stack=True)
def killed_deploy(world: World, seconds: str) -> None:
    deploy(world, replace(world.project, release=next(world.numbers)), kill_after_s=float(seconds))


@step("releases", changes_stack=True)
def cancelled_release(world: World) -> None:
    require(world.in_effect and has_releases(world))
    number = next(world.numbers)
    world.previous, world.in_effect = None, False
    if push_and_deploy(world, world.checkout, replace(world.project, migration=f"slow-{number}", release=number), "--detach").ok:
        wait(lambda: world.running("migrate"), 10)
        outcome = world.kith("release cancel", "-p", STACK)
        world.expect_effect("release-cancel", outcome, within_s=30,
                            missing=lambda: "the migration runs" if world.running("migrate") else differences(world, world.project))


@step("releases", changes_stack=True)
def partial_deploy(world: World) -> None:
    require(world.in_effect and has_releases(world))
    project = replace(world.project, release=next(world.numbers))
    world.previous, world.in_effect = None, False
    outcome = push_and_deploy(world, world.checkout, project, project.web)
    world.expect_effect("deploy", outcome, lambda: differences(world, project, "web") or differences(world, world.project, "worker"))


@step("protection", ("25s", "32s"), needs=("copies automatic",), changes_stack=True)
def failover_wait(world: World, duration: str) -> None:
    require(not world.upgrades)
    edit(world, failover_wait=duration)


@step("protection", ("automatic", "automatic", "manual", "off"), changes_stack=True)
def copies(world: World, failover: str) -> None:
    together = world.project.together and failover != "off"
    if deploy(world, replace(world.project, copies=failover, together=together)) and has_releases(world) and not world.recovering:
        if converting := [v["name"] for v in world.query("volumes") or [] if v["state"] in ("converting", "switching")]:
            world.violate("no-effect", "deploy", f"it has returned before the restart for {converting}")
    elif not has_releases(world):  # Release 0.3.0 returns up to 10 s before that restart, which a later step must not be blamed for.
        time.sleep(15)
        wait(lambda: all(v["state"] == "ready" for v in world.query("volumes") or []), 60)


@step("protection", ("on", "on", "off"), needs=("copies automatic",), changes_stack=True)
def synchronous(world: World, state: str) -> None:
    """From now on, a failover may lose no order."""
    require(world.project.postgres and not world.upgrades)
    edit(world, sync=state == "on")


@step("protection", ("on", "on", "off"), changes_stack=True)
def backups(world: World, state: str) -> None:
    edit(world, backups=state == "on")
