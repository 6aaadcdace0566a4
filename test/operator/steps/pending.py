"""Steps with a release that is pending for a while. The live release must not change until its successor serves."""
from dataclasses import replace
from typing import Any

from convergence import demand, persists
from deploying import deploy, deploy_bad_release
from lab import wait
from project import DOMAIN, STACK, Project
from steps.faults import begin_incident, hold, repair, settle
from steps.kinds import step
from steps.tenants import deploy_tenant
from world import TIMEOUT_S, Outcome, World, now, require

WARM_UP_S = 25


def with_migration(world: World, kind: str) -> Project:
    number = next(world.numbers)
    return replace(world.project, release=number, migration=f"{kind}-{number}")


@step("pending", needs=("routes on",), changes_stack=True, may_overlap=False)
def own_login(world: World) -> None:
    """The new code has a login of its own, so its release drops the route's password."""
    require(world.project.ingress and world.project.password and not world.project.own_login)
    deploy(world, replace(with_migration(world, "slow"), own_login=True))


@step("pending", ("address", "address", "code"), quiet=True)
def failing_release(world: World, change: str) -> None:
    """A migration fails after a long time. With `address`, its release would have moved the site to another port and domain."""
    require(not world.may_be_mixed)
    settle(world, "failing-release", change)
    project = with_migration(world, "doomed")
    if change == "address":
        project = replace(project, port=8080 + next(world.numbers), domain=f"new.{DOMAIN}")
    begin_incident(world, "failing-release", [])
    deploy_bad_release(world, project)
    hold(world)
    repair(world)


@step("pending", needs=("backups on",), quiet=True)
def failing_hook(world: World) -> None:
    """A release with a backup hook that needs its image fails. The live release still has to be backed up."""
    require(world.project.backups and world.project.protects("worker") and not world.may_be_mixed and not world.emptied)
    settle(world, "failing-hook")
    deploy_bad_release(world, replace(with_migration(world, "failing"), backup_hook=True))
    if not world.kith("backups run", "-p", STACK, "worker").ok and deploy(world, world.project):
        world.kith("backups run", "-p", STACK, "worker")  # it ends the alert


@step("pending", quiet=True)
def slow_start(world: World) -> None:
    """A new version fails its first health checks. If the deploy reports a failure, that version must not go live."""
    require(not world.may_be_mixed)
    settle(world, "slow-start")
    keys: dict[str, Any] = {"healthcheck": {"test": ["CMD", "test", "-e", "/tmp/ready"], "interval": "2s", "retries": 3}}
    deploy_tenant(world, "slow", "echo first >/tmp/ready", **keys)
    outcome = deploy_tenant(world, "slow", f"sleep {WARM_UP_S}; echo second >/tmp/ready", may_fail=True, **keys)
    if outcome.status == 1 and wait(lambda: "second" in world.execute(["exec", "slow-app", "--", "cat", "/tmp/ready"], None, TIMEOUT_S)[1],
                                    2 * WARM_UP_S, 3):
        world.violate("split-release", "slow-app", "the deploy has failed, and its version went live afterwards")
    world.kith("down", "slow")


@step("pending", quiet=True)
def late_crash(world: World) -> None:
    """A server with data and without a health check is updated to a version that exits after a few seconds."""
    require(not world.may_be_mixed)
    settle(world, "late-crash")
    serve = "python3 -m http.server 8000"
    volumes: dict[str, Any] = {"rows": {}}
    deploy_tenant(world, "late", serve, "rows:/rows", volumes=volumes)

    def is_listening() -> bool:
        return "open" in world.execute(["exec", "late-app", "--", "bash", "-c", "</dev/tcp/127.0.0.1/8000 && echo open"],
                                       None, TIMEOUT_S)[1].split()

    if not wait(is_listening, 60, 1):
        world.violate("no-effect", "deploy", "late-app does not listen")
    elif deploy_tenant(world, "late", "sleep 3; exit 62", "rows:/rows", volumes=volumes, may_fail=True).ok:
        world.violate("no-effect", "deploy", "it succeeded, although late-app keeps crashing")
    elif not wait(is_listening, 60, 1):
        world.violate("split-release", "late-app", "the previous version has not returned")
    world.kith("down", "late", "--volumes")


@step("pending", quiet=True)
def crash_loop(world: World) -> None:
    """A first version without a health check keeps crashing. Its release has to fail, even if it was live before the first crash."""
    require(not world.upgrades)
    settle(world, "crash-loop")
    began = now()
    deploy_tenant(world, "late", "sleep 2; exit 62", may_fail=True)
    demand(world, "false-health", "release", persists(lambda: "it has not failed" * (
        (world.query("release", "show", "-p", "late") or {}).get("state") != "failed")))
    demand(world, "no-alert", "crash-loop", persists(lambda: "the webhook has no such alert" * (not any(
        n.firing and n.at > began and n.text.startswith("crash-loop") for n in world.seen.notifications))))
    world.kith("down", "late")


@step("pending", quiet=True)
def loopback_site(world: World) -> None:
    """A first deploy whose program listens where no visitor can reach it. A later release lists what it has changed."""
    require(not world.upgrades)
    settle(world, "loopback-site")

    def deploy_site(address: str, greeting: str = "hello") -> Outcome:
        keys: dict[str, Any] = {"expose": [8000], "environment": {"GREETING": greeting}, "x-kith": {"ingress": f"local.{DOMAIN}"}}
        return deploy_tenant(world, "late", f"exec python3 -m http.server --bind {address} 8000", may_fail=address != "0.0.0.0", **keys)

    outcome = deploy_site("127.0.0.1")
    if outcome.ok or "0.0.0.0" not in outcome.output:
        world.violate("no-effect", "deploy", f"it has not failed with the remedy: {outcome.output}")
    deploy_site("0.0.0.0")
    deploy_site("0.0.0.0", "confidential")
    listed = world.kith("releases", "-p", "late").output
    if "app: $GREETING" not in listed or "confidential" in listed:
        world.violate("no-effect", "releases", f"the changed variable is not listed by its name: {listed}")
    world.kith("down", "late")
