"""Steps that run the everyday commands, each with a check of its effect."""
from dataclasses import replace

from convergence import persists
from deploying import deploy, differences, has_releases
from project import STACK
from steps.kinds import SERVERS, step
from world import NotApplicable, World, require


@step("revert", needs=("code",), changes_stack=True)
def rollback(world: World) -> None:
    current, previous = world.project, world.previous or world.project
    require(previous.release != current.release)
    world.previous, world.in_effect = None, False
    outcome = world.kith("rollback", "-p", STACK, current.web, "--wait")
    world.expect_effect("rollback", outcome, lambda: differences(world, previous, "web"))


@step("revert", needs=("variable",), changes_stack=True)
def undo(world: World) -> None:
    if world.previous is None:
        raise NotApplicable()
    previous = world.previous
    world.previous, world.in_effect = None, False
    world.ports = world.ports | {previous.port}
    outcome = world.kith("undo", world.command_id, "--wait")
    world.expect_effect("undo", outcome, lambda: differences(world, previous))
    if outcome.ok:
        world.project, world.in_effect = previous, True


@step("revert", ("", "worker"), needs=("code",), changes_stack=True)
def release_rollback(world: World, kept: str = "") -> None:
    previous = world.previous or world.project
    require(previous.release != world.project.release and has_releases(world))
    world.previous, world.in_effect = None, False
    previous = replace(previous, replicas=world.deployed_replicas[-2])
    outcome = world.kith("release rollback", "-p", STACK, *["--downgrade"] * world.checkout.for_old_hosts, *["--keep", kept] * bool(kept))
    world.expect_effect("release-rollback", outcome, lambda: "".join(
        differences(world, world.project if role == kept else previous, role) for role in previous.counts()))
    shown = world.query("release", "show", "-p", STACK) or {}
    world.expect_effect("release-show", outcome, lambda: str(shown) * (shown.get("state") != "live"), within_s=0)
    live = [release["release"] for release in world.query("releases", STACK) or [] if release["state"] == "live"]
    world.expect_effect("releases", outcome, lambda: f"the live releases are {live}" * (live != [shown.get("release")]), within_s=0)


@step("lifecycle", ("db", "web", "worker"), changes_stack=True)
def restart(world: World, role: str) -> None:
    before = world.running(role)
    require(before)
    world.previous = None
    outcome = world.kith("restart", "-p", STACK, world.project.service(role), "--wait", may_fail=not world.in_effect)
    world.expect_effect("restart", outcome, lambda: f"{role} was not restarted" * any(c in before for c in world.running(role)))


@step("lifecycle", ("1", "3"), changes_stack=True)
def scale(world: World, count: str) -> None:
    require(world.in_effect)
    world.previous, world.in_effect = None, False
    world.project = replace(world.project, replicas=int(count))
    outcome = world.kith("scale", "-p", STACK, world.project.web, count, "--wait")
    world.in_effect = outcome.ok
    world.expect_effect("scale", outcome, lambda: differences(world, world.project))


@step("lifecycle")
def run(world: World) -> None:
    require(world.should_serve)
    flags = ["-iT"] if world.in_effect else ["--no-deps"]
    outcome = world.kith("run", *flags, "-p", STACK, world.project.web, "--", "sh", "-c", 'echo "in $APP_ROLE"',
                         may_fail=not world.in_effect)
    world.expect_effect("run", outcome, lambda: "the output is missing" * ("in web" not in outcome.output), within_s=0)
    inside = world.kith("exec", "-u", "7", "-e", "A=b", "-w", "/dev", "-p", STACK, world.project.db, "--", "sh", "-c",
                        'echo "$(id -u) $A $(pwd)"', may_fail=True)
    world.expect_effect("exec", inside, lambda: "a flag had no effect" * ("7 b /dev" not in inside.output), within_s=0)


@step("lifecycle")
def inspect(world: World) -> None:
    """The commands that only read must succeed."""
    require(world.in_effect)
    world.kith("logs", STACK)
    world.kith("logs", f"{STACK}-{world.project.db}-1")
    world.kith("conflicts")
    listed = world.kith("service ls")
    world.expect_effect("service-ls", listed, lambda: "db is missing" * (f"{STACK}-{world.project.db}" not in listed.output), within_s=0)


@step("lifecycle", may_overlap=False)
def doctor_deep(world: World) -> None:
    """An undisturbed cluster must pass, and the test's own stack must be gone afterwards."""
    require(world.in_effect and has_releases(world) and not world.recovering)
    outcome = world.kith("doctor", "--deep")
    world.expect_effect("doctor", outcome, lambda: "its stack remains" * ("kith-doctor" in str(world.query("stacks"))))


@step("lifecycle", ("keep", "keep", "volumes", "killed"), changes_stack=True)
def down(world: World, how: str) -> None:
    """Removes the stack, and deploys it again."""
    require(world.should_serve)
    world.previous, world.in_effect, world.should_serve = None, False, False
    if how == "volumes":
        world.permit_loss()
        world.snapshot, world.emptied = None, True
    outcome = world.kith("down", STACK, *["--volumes"] * (how == "volumes"), kill_after_s=0.3 * (how == "killed"))
    world.expect_effect("down", outcome, lambda: " ".join(f"{c.role} still runs" for c in world.running()), within_s=0)
    # A deploy is refused until the services that a killed command was removing are gone.
    persists(lambda: "removing" in str(world.query("ps", "-p", STACK)), 60)
    deploy(world, world.project)


@step("lifecycle")
def prune(world: World) -> None:
    """Later steps show whether it has removed too much, and the end of the run whether too little."""
    world.kith("registry collect")
    world.kith("images prune")


@step("placement", SERVERS)
def drain(world: World, where: str) -> None:
    server = world.choose_server(where)
    outcome = world.kith("drain", server.name, "--wait", may_fail=not world.in_effect)
    world.expect_effect("drain", outcome, lambda: " ".join(f"{c.role} still runs" for c in world.running() if c.server is server), 0)
    world.drained.add(server.name)
    if world.kith("undrain", server.name, "--wait", "converged").ok:
        world.drained.discard(server.name)


@step("placement", ("standby", "other", "other killed"))
def move(world: World, where: str, killed: str = "") -> None:
    target = world.choose_server(where)
    require(world.running("db") and target is not world.last_server_of("db"))
    outcome = world.kith("volume move", f"{STACK}_orders", target.name, "--wait", kill_after_s=0.5 * bool(killed),
                         may_fail=not world.in_effect)
    world.recovering |= bool(killed)  # the move goes on
    world.expect_effect("volume-move", outcome, lambda: "db runs elsewhere" * ([c.server for c in world.running("db")] != [target]), 0)
