"""Steps that revoke people and replace the cluster's keys. The stack must not notice."""
import shutil
import subprocess

from convergence import demand, persists
from deploying import has_releases
from servers import Server
from steps.faults import repair
from steps.kinds import step
from world import TIMEOUT_S, World, require


def run_laptop(world: World, directory: str, *words: str) -> subprocess.CompletedProcess[str]:
    """Runs kith outside the servers, with this operator's directory."""
    return subprocess.run([f"{world.build}/kith", "--dir", str(world.directory / directory), *words],
                          env=world.environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)


def await_access(world: World, directory: str, expected: bool) -> None:
    def accepts(server: Server) -> bool:
        return run_laptop(world, directory, "-a", server.address, "whoami").returncode == 0

    demand(world, "no-effect", "keys", persists(lambda: [s.name for s in world.servers if accepts(s) != expected], interval_s=0.5))


@step("hosts", may_overlap=False)
def revoke_person(world: World) -> None:
    require(has_releases(world))
    repair(world)
    name = f"person{next(world.numbers)}"
    token = str(world.directory / f"{name}.token")
    run_laptop(world, "keys", "token", "new", "--kind", "operator", "--out", token).check_returncode()
    run_laptop(world, name, "key", "new", token, "--name", name).check_returncode()
    await_access(world, name, True)
    if world.kith("key revoke", name).ok:
        await_access(world, name, False)
        demand(world, "no-effect", "key-ls", persists(lambda: [key for key in world.query("key", "ls") or [] if key["name"] == name]))


@step("hosts", may_overlap=False)
def lose_laptop(world: World) -> None:
    """The operator's directory is recovered, and then rotates all keys."""
    require(has_releases(world))
    repair(world)
    lost, new = (f"laptop{next(world.numbers)}" for _ in range(2))
    sockets = [f"/proc/{server.init}/root{server.data}/kithd.sock" for server in world.servers]
    shutil.copytree(world.directory / "keys", world.directory / lost)
    run_laptop(world, new, "context", "create", "all", *sockets).check_returncode()
    done = run_laptop(world, new, "--context", "all", "cluster", "recover", "--timeout", f"{TIMEOUT_S}s")
    demand(world, "failed", "cluster-recover", done.stderr * bool(done.returncode))
    for file in ("cluster.keys", "operator.key"):
        shutil.copy(world.directory / new / "contexts/all" / file, world.directory / "keys")
    await_access(world, "keys", True)
    await_access(world, lost, False)
    world.kith("cluster rotate", "--all")
    await_access(world, "keys", True)
