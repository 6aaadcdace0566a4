"""Steps with a second cluster. It stays the stack's standby during later steps, and converge() checks its copy."""
import contextlib
import json
import shutil
import subprocess
from dataclasses import replace

from convergence import await_service, converge, copied_until, demand, persists, remove_stack
from deploying import deploy, has_releases
from project import STACK, STORES
from servers import FIRST, SECOND, SECOND_NUMBERS, Server, apply_network_faults
from steps.commands import release_rollback
from steps.data import ORDERS
from steps.edits import backups
from steps.faults import begin_incident, join, power_off, repair, settle
from steps.kinds import KINDS, step
from steps.neighbours import RESPONDER
from watchers import status_problems, write_numbers
from world import TIMEOUT_S, NotApplicable, Outcome, World, require

INTERVAL = "3s"
POST = "import sys, urllib.request; print(urllib.request.urlopen(sys.argv[1], b'', 20).read().decode())"


def run_or_break(world: World, via: Server, command: str, *words: str) -> Outcome:
    outcome = world.kith(command, *words, via=via, may_fail=True)
    demand(world, "failed", command.replace(" ", "-"), f"status {outcome.status}: {outcome.output}" * (not outcome.ok))
    return outcome


# ---- the cluster and the realm ----

def share_backup_password(world: World, via: Server) -> None:
    """A realm copies no secrets."""
    run_or_break(world, via, "secret set", "backup-password", str(world.directory / "keys/backup-password"))


def add_second_cluster(world: World, size: int) -> None:
    if world.remote:
        return
    numbers = [n for n in SECOND_NUMBERS if not (world.directory / f"h{n}").exists()][:size]
    world.remote = [Server(world.directory, n, world.build, 1, world.servers[0].plain_pool) for n in numbers]
    founder, token = world.remote[0], world.directory / "bridge.token"
    subprocess.run([f"{world.build}/kith", "--dir", str(founder.keys), "cluster", "init"], env=world.environment,
                   capture_output=True, check=True)
    for server in world.remote:
        join(world, server, founder=server is founder)
    share_backup_password(world, founder)
    world.kith("audit on")  # it records all that crosses the bridge
    token.write_text(world.execute(["bridge", "new", SECOND], None, TIMEOUT_S, subprocess.DEVNULL)[1])
    run_or_break(world, founder, "bridge join", str(token), "--export", "stock-*")
    demand(world, "no-effect", "bridge", persists(lambda: [
        server.name for server in world.all_servers() if [row["state"] for row in world.query("bridges", via=server) or []] != ["up"]]))


def define_realm(world: World, *flags: str) -> None:
    run_or_break(world, world.entry(), "standby create", STACK, SECOND, "--services", f"{STACK}-*", *flags)


@step("protection", ("", "", "1"), changes_stack=True, quiet=True)
def realm(world: World, size: str = "2") -> None:
    require(has_releases(world) and not world.has_realm and world.project.protects("worker"))
    settle(world, "realm")
    add_second_cluster(world, int(size))
    run_or_break(world, world.remote[0], "standby accept", STACK, FIRST)
    define_realm(world, "--every", INTERVAL)
    world.has_realm = True
    converge(world)


@step("protection", needs=("realm",), changes_stack=True, quiet=True)
def remove_realm(world: World) -> None:
    """The standby's copy stays stopped, and can be removed without a trace."""
    require(world.has_realm)
    settle(world, "remove-realm")
    world.has_realm = False
    stores = world.running("db") + world.running("worker")
    output = run_or_break(world, world.entry(), "standby rm", STACK).output
    run_or_break(world, world.remote[0], "standby rm", STACK)
    remove_stack(world, world.remote)
    restarts = not world.project.has_copy("db")
    demand(world, "no-effect", "remove-realm", f"its notice of a restart is wrong: {output}" * (("restart once" in output) != restarts))
    if restarts:  # later steps must not be blamed for it
        demand(world, "no-effect", "remove-realm",
               persists(lambda: [f"{c.role} has not left the pool" for c in stores if c in world.running()]))
        converge(world)


def remove_second_cluster(world: World) -> None:
    if world.has_realm:
        remove_realm(world)
    if world.remote:
        world.kith("bridge rm", SECOND)
        shutil.rmtree(world.remote[0].keys)
    for server in world.remote:
        server.power_off()
    world.remote = []


# ---- takeovers ----

def take_over(world: World, *flags: str) -> None:
    """The visitors stay until the other cluster has taken over, so that the last writes race with the stop."""
    world.overlap_incidents()
    run_or_break(world, world.remote[0], "takeover", STACK, "--wait", *flags)
    world.servers, world.remote = world.remote, world.servers
    world.previous, world.snapshot = None, None
    world.failing.clear()


def prepare_takeover(world: World, name: str) -> None:
    require(world.has_realm and (len(world.remote) > 1 or world.project.copies == "off"))
    settle(world, name)
    share_backup_password(world, world.remote[0])


def fail_back(world: World) -> None:
    converge(world)
    take_over(world)
    converge(world)


@step("placement", ("", "code", "migration good", "rename db", "backup orders", "down keep"), needs=("realm",), changes_stack=True,
      quiet=True)
def takeover(world: World, *meanwhile: str) -> None:
    """A planned takeover and a failback. The arguments are a step to run in between."""
    prepare_takeover(world, "takeover")
    take_over(world)
    if meanwhile:
        converge(world)
        with contextlib.suppress(NotApplicable):
            KINDS[meanwhile[0]].action(world, *meanwhile[1:])
    fail_back(world)


@step("releases", changes_stack=True, quiet=True)
def takeover_rollback(world: World) -> None:
    """The other cluster rolls back to a release with a service, and its files, that were removed before the takeover."""
    require(has_releases(world))
    settle(world, "takeover-rollback")
    before, number = world.project, next(world.numbers)
    require(deploy(world, replace(before, web="site" if before.web == "web" else "web", release=number, settings=f"theme = {number}")))
    if world.has_realm:
        converge(world)
    else:
        realm(world)
    prepare_takeover(world, "takeover-rollback")
    take_over(world)
    world.previous = before
    release_rollback(world)
    fail_back(world)


def expect_refusal(world: World, reason: str) -> None:
    """`kith realm verify` has to fail for that reason, and a takeover must then stop nothing."""
    via = next(server for server in world.remote if server.daemon)

    def unexplained() -> str:
        status, output = world.execute(["verify", STACK], via, TIMEOUT_S)
        return "" if status and reason in output else f"status {status}, and expected {reason!r} in: {output}"

    demand(world, "false-health", "verify", persists(unexplained))
    before, outcome = world.running("db"), world.kith("takeover", STACK, "--wait", via=via, may_fail=True)
    demand(world, "no-effect", "refusal", outcome.output * (outcome.ok or before != world.running("db")))
    demand(world, "no-recovery", "site", await_service(world))


@step("placement", needs=("backups off", "realm"), changes_stack=True, quiet=True)
def takeover_forced(world: World) -> None:
    """--force overrides a missing secret, and still waits for the last writes."""
    require(not world.project.backups)
    prepare_takeover(world, "takeover-forced")
    run_or_break(world, world.remote[0], "secret rm", "backup-password")
    backups(world, "on")
    expect_refusal(world, "backup-password")
    take_over(world, "--force")
    share_backup_password(world, world.entry())
    fail_back(world)


@step("power", needs=("copies off", "realm"), changes_stack=True, quiet=True)
def takeover_from_dead_host(world: World) -> None:
    """The standby cluster has the only other copy of the orders. The status has to name --force, which has to use it."""
    require(world.project.copies == "off")
    prepare_takeover(world, "takeover-from-dead-host")
    claimed = copied_until(world)
    power_off(world, "db")
    incident = world.incidents[-1]
    for role in filter(incident.hits, STORES.values()):
        world.permit_loss(role, max(incident.copied_until(), claimed), retained=True)
    demand(world, "remedy", "takeover", persists(lambda: f"`kith realm takeover {STACK} --force`" not in " ".join(status_problems(world))))
    take_over(world, "--force")
    demand(world, "no-recovery", "site", await_service(world))
    repair(world)
    fail_back(world)


@step("placement", needs=("realm",), changes_stack=True, quiet=True)
def takeover_lost(world: World) -> None:
    """The loss is limited both by the budget and by the age that Kith has shown. The abandoned cluster has to retain those writes."""
    prepare_takeover(world, "takeover-lost")
    cut_bridge(world)
    required = replace(world.incidents[-1], fault="takeover-lost").copied_until()
    demand(world, "false-health", "bridge", persists(lambda: [
        row for row in world.query("bridges", via=world.remote[0]) or [] if row["state"] == "up"]))
    demand(world, "no-recovery", "site", await_service(world))
    claimed = copied_until(world)
    demand(world, "no-effect", "verify", "it shows no age of the data" * (not claimed))
    world.permit_loss(written_since=max(required, claimed), retained=True)
    world.abandoned = True
    take_over(world, "--lost")
    demand(world, "no-recovery", "site", await_service(world))
    repair(world)
    world.abandoned = False
    fail_back(world)


@step("data", needs=("realm",), changes_stack=True, quiet=True)
def drill(world: World) -> None:
    """The drill has the copied writes, restarts nothing in production, and leaves nothing."""
    require(world.has_realm)
    settle(world, "drill")
    via, name, copied, before = world.remote[0], f"drill-{STACK}", copied_until(world), world.running()

    def missing(store: str) -> str:
        expected = {n for n, at in dict(world.ledgers[store].acknowledged).items() if at < copied}
        status, output = world.execute(["exec", f"{name}-worker", "--", "python3", "-c", POST,
                                        f"http://{world.project.web}:8000/{store}/{next(write_numbers)}"], via, TIMEOUT_S)
        return output if status else f"the drill lacks {store}" * (not expected <= set(json.loads(output)))

    run_or_break(world, via, "takeover", STACK, "--drill", "1h", "--wait")
    demand(world, "no-effect", "drill", persists(lambda: "".join(map(missing, STORES))))
    run_or_break(world, via, "takeover", STACK, "--drill", "1s")
    demand(world, "leftover", "drill", persists(lambda: [c.role for c in world.running(stack=name)] or [
        row["name"] for noun in ("volumes", "stacks") for row in world.query(noun, via=via) or [] if name in row["name"]]))
    demand(world, "no-effect", "drill", " ".join(f"{c.role} was restarted" for c in before if c not in world.running()))


# ---- what keeps the standby from taking over ----

def break_remote(world: World, budget: str, fault: str, count: int | None = None) -> list[Server]:
    require(world.has_realm and not any(server.faults for server in world.remote))
    begin_incident(world, budget, []).is_noticeable = world.remote[:count] == world.remote
    for server in world.remote[:count]:
        server.faults.add(fault)
    return world.remote[:count]


@step("network", needs=("realm",), lasts=True)
def cut_bridge(world: World) -> None:
    break_remote(world, "cut-bridge", "cut-bridge")
    apply_network_faults(world.all_servers())


@step("power", ("1", "2"), needs=("realm",), lasts=True)
def power_off_remote(world: World, count: str) -> None:
    for server in break_remote(world, "power-off-remote", "power-off", int(count)):
        server.power_off()


@step("disk", needs=("realm",), lasts=True)
def fill_remote(world: World) -> None:
    for server in break_remote(world, "fill-remote", "fill-disk"):
        server.fill_disks()


def find_remote_data(world: World) -> str:
    """A server unmounts a pool that has become empty."""
    return "".join(server.shell(f"find {server.data}/data/_pool -path '*/live-*' -prune -o "
                                r"\( -name records -o -name PG_VERSION \) -print 2>/dev/null || :") for server in world.remote)


@step("protection", ("stacks", "volumes"), needs=("realm",), changes_stack=True, quiet=True)
def residency(world: World, selector: str) -> None:
    """A rule withdraws the orders from the standby. They are copied again once it is removed."""
    require(world.has_realm)
    settle(world, "residency")
    file = world.directory / "residency.yaml"
    demand(world, "no-effect", "realm", "the standby has no orders on its disks" * (not find_remote_data(world)))
    file.write_text(json.dumps({"residency": "home", "match": {selector: [STACK if selector == "stacks" else ORDERS]}, "stay": ["EU"]}))
    run_or_break(world, world.entry(), "residency", str(file))
    expect_refusal(world, "residency")
    demand(world, "leftover", "residency", persists(lambda: find_remote_data(world)))
    file.write_text("")
    run_or_break(world, world.entry(), "residency", str(file))


@step("protection", needs=("realm",), changes_stack=True, quiet=True)
def definitions_only(world: World) -> None:
    """The realm stops copying data, and --every resumes that."""
    require(world.has_realm)
    settle(world, "definitions-only")
    define_realm(world, "--definitions-only")
    expect_refusal(world, "only definitions")
    define_realm(world, "--every", INTERVAL)


# ---- calls ----

@step("network", changes_stack=True, quiet=True)
def call_remote(world: World) -> None:
    """A container calls a private service of the other cluster by a link."""
    require(has_releases(world))
    settle(world, "call-remote")
    add_second_cluster(world, 2)
    service = {"image": world.checkout.build(0, False), "command": ["python3", "-c", RESPONDER, "0.0.0.0", "8000"], "init": True,
               "volumes": [] if world.project.postgres else ["/usr:/usr:ro"], "expose": ["8000"]}
    stacks = {"stock": world.remote[0], "buyer": world.entry()}
    for name, via in stacks.items():
        file, links = world.directory / f"{name}.yaml", [f"stock-api@{SECOND}:stock"] * (name == "buyer")
        file.write_text(json.dumps({"name": name, "services": {"api": {**service, "external_links": links}}}))
        run_or_break(world, via, "deploy", "-f", str(file))

    def failure() -> str:
        output = world.execute(["exec", "buyer-api", "--", "python3", "-c", POST, "http://stock:8000/"], None, TIMEOUT_S)[1]
        return f"the call returned {output!r}" * (output.strip() != "served")

    demand(world, "no-effect", "remote-call", persists(failure))
    for name, via in stacks.items():
        world.kith("down", name, via=via)
