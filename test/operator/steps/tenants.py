"""Steps with a second stack on the site's servers."""
import json
from typing import Any

from convergence import demand, persists
from servers import Server
from steps.faults import break_server, hold, reboot, repair, settle
from steps.kinds import step
from watchers import status_problems
from world import Broken, Outcome, World, require

FREE_MEMORY = 128 << 20
# Each worker is smaller than any process of the site, and the kernel by default kills the largest.
LEAK = "for n in $(seq 48); do dd if=/dev/zero bs=4M count=1 | sleep 3600 & sleep 0.3; done"
FILL = """for size in 512M 32M 2M 128K; do while fallocate -l $size /tmp/greedy.$((n += 1)); do sleep 1; done; done
    while [ -s /tmp/greedy.1 ]; do head -c 1M /dev/zero >>/tmp/greedy.0; sleep 0.5; done 2>/dev/null"""


def deploy_tenant(world: World, stack: str, script: str, *mounts: str, may_fail: bool = False,
                  volumes: dict[str, Any] | None = None, **keys: Any) -> Outcome:
    """Deploys a stack whose service `app` runs the script, and then sleeps."""
    file = world.directory / stack / "compose.yaml"
    file.parent.mkdir(exist_ok=True)
    file.write_text(json.dumps({"name": stack, "volumes": volumes or {}, "services": {"app": {
        "image": world.checkout.build(0, False), "command": ["bash", "-c", script.replace("$", "$$") + "\nexec sleep 3600"],
        "init": True, "user": "0", "restart": "always", "volumes": [*mounts, *["/usr:/usr:ro"] * (not world.project.postgres)], **keys}}}))
    outcome = world.kith("deploy", "-f", str(file), may_fail=may_fail)
    if not outcome.ok and not may_fail:
        raise Broken()
    return outcome


def deploy_greedy(world: World, fault: str, where: str, script: str) -> Server:
    """The script waits for run_greedy()."""
    require(not world.may_be_mixed)
    settle(world, fault)
    server = world.choose_server(where)
    placement: dict[str, Any] = {"deploy": {"placement": {"constraints": [f"node.hostname == {server.name}"]}}}
    deploy_tenant(world, "greedy", f"until [ -e /tmp/begin ]; do sleep 1; done; rm /tmp/begin\n{script}", **placement)
    if not (world.query("eviction") or {}).get("enabled"):  # an upgraded cluster has to opt in
        world.kith("eviction on")
    return server


def run_greedy(world: World, fault: str, where: str) -> None:
    server, stores = break_server(world, where, fault), world.running("db") + world.running("worker")
    proxies = set(server.shell("ps -o pid= -C haproxy --sort start_time | head -1").split())
    outcome = world.kith("exec", "greedy-app", "--", "touch", "/tmp/begin")
    demand(world, "failed", "exec", outcome.output * (not outcome.ok))
    hold(world, "30")
    victims = [container.role for container in stores if container not in world.running()]
    if world.project.ingress and not proxies <= set(server.shell("ps -o pid= -e").split()):
        victims.append("ingress")
    for victim in victims:
        world.violate("victim", victim, f"it has ended because of another stack on {server.name}")


def remove_greedy(world: World) -> None:
    world.kith("down", "greedy")
    repair(world)


@step("pressure", ("db", "db", "worker"), quiet=True)
def leak_memory(world: World, where: str) -> None:
    """A service without limits uses up the server's memory."""
    require("memory" in world.choose_server(where).cgroups)
    server = deploy_greedy(world, "leak-memory", where, LEAK)
    with server.limit_memory(FREE_MEMORY):
        run_greedy(world, "leak-memory", where)
    if server.daemon and server.daemon.poll() is not None:
        server.start_daemon()
    remove_greedy(world)


@step("pressure", ("db", "db", "worker"), quiet=True)
def fill_layer(world: World, where: str) -> None:
    """A service without volumes fills the server's disk through its writable layer."""
    server = deploy_greedy(world, "fill-layer", where, FILL)
    run_greedy(world, "fill-layer", where)
    server.shell(f"find {server.data} -xdev -name 'greedy.[0-9]*' -exec truncate -s 0 {{}} + || :")
    remove_greedy(world)


@step("pressure", quiet=True)
def exceed_volume(world: World) -> None:
    """A service writes more than the size of its volume. It has to wait until that is raised."""
    def deploy(size: str) -> None:
        deploy_tenant(world, "greedy", ":", "files:/files", volumes={"files": {"x-kith": {"size": size}}})

    require(not world.may_be_mixed)
    settle(world, "exceed-volume")
    deploy("8m")
    world.kith("exec", "greedy-app", "--", "fallocate", "-l", "16M", "/files/large")
    demand(world, "false-health", "volume-size", persists(
        lambda: "it does not wait" * ("waits because the volume greedy_files" not in str(world.query("instances", "greedy-app")))))
    demand(world, "false-health", "volume-size", persists(
        lambda: "the volume has no problem" * ("its limit is 8 MiB" not in str(world.query("volumes")))))
    deploy("64m")
    world.kith("exec", "greedy-app", "--", "test", "-s", "/files/large")
    world.kith("down", "greedy", "--volumes")
    repair(world)


@step("disk", ("db", "other"), quiet=True)
def missing_path(world: World, where: str) -> None:
    """A server boots without the disk that has a service's host path. The service has to wait for it."""
    require(not world.upgrades)
    settle(world, "missing-path")
    server = world.choose_server(where)
    disk, mount_point = (world.directory / f"disk{next(world.numbers)}" for _ in range(2))
    starts, hidden = disk / "files/starts", mount_point / "files/starts"
    starts.parent.mkdir(parents=True)
    starts.write_text("\n")
    mount_point.mkdir()
    server.shell(f"mount --bind {disk} {mount_point}")
    deploy_tenant(world, "archive", "echo started >>/files/starts", f"{mount_point}/files:/files")
    reboot(world, server.name)
    unreported = persists(lambda: not hidden.exists() and str(mount_point) not in " ".join(status_problems(world)))
    if hidden.exists():
        world.violate("empty-start", "host-path", "the service has started without its disk")
    else:
        demand(world, "false-health", "host-path", "the status does not name the path" * bool(unreported))
        server.shell(f"mount --bind {disk} {mount_point}")
        demand(world, "no-recovery", "host-path", persists(lambda: "it still waits" * (starts.read_text().count("started") < 2)))
    world.kith("down", "archive", "--volumes")
    repair(world)
