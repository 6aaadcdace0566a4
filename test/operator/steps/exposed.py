"""A step that changes the port behind a route. It has a stack of its own, because the site's visitors tolerate short outages."""
import contextlib
import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from convergence import demand, persists
from project import DOMAIN, LISTENS
from steps.kinds import step
from steps.routes import request_status
from world import Broken, Outcome, World, require

NAME = "exposed"
OLD_PORT, NEW_PORT = 8000, 8001


def deploy_site(world: World, listening: int, exposed: int) -> Outcome:
    file = world.directory / f"{NAME}.yaml"
    file.write_text(json.dumps({"name": NAME, "services": {"web": {
        "image": world.checkout.build(0, False), "command": ["python3", "-m", "http.server", "-d", "/app", str(listening)], "init": True,
        "healthcheck": {**LISTENS, "test": ["CMD", "bash", "-c", f"</dev/tcp/127.0.0.1/{listening}"]},
        "volumes": [] if world.project.postgres else ["/usr:/usr:ro"], "expose": [exposed], "deploy": {"replicas": 2},
        "x-kith": {"ingress": f"{NAME}.{DOMAIN}", "rollback": "5m" if listening == exposed else "20s"}}}}))
    return world.kith("deploy", "-f", str(file), may_fail=listening != exposed)


def failed_requests(world: World) -> list[str]:
    return [f"{server.name} responds with {status}" for server in world.servers if (status := request_status(server, NAME, "")) != 200]


@contextlib.contextmanager
def expect_no_failed_request(world: World) -> Iterator[None]:
    done, failures = threading.Event(), []

    def visit() -> None:
        while not done.wait(0.1):
            for failure in failed_requests(world):
                world.log(failure)
                failures.append(failure)

    with ThreadPoolExecutor(1) as executor:
        visitor = executor.submit(visit)
        try:
            yield
        finally:
            done.set()
        visitor.result()
    failures += failed_requests(world)
    demand(world, "outage", "expose", f"{len(failures)} requests have failed: {sorted(set(failures))}" * bool(failures))


def await_endpoints(world: World, port: int) -> None:
    demand(world, "no-effect", "expose", persists(lambda: [
        f"{server.name} has the ports {ports}" for server in world.servers
        if (ports := [row["port"] for row in world.query("endpoints", f"{NAME}-web", via=server) or []]) != [port, port]]))


@step("network", ("right", "wrong", "forgotten"), changes_stack=True, may_overlap=False)
def expose(world: World, kind: str) -> None:
    """`wrong` moves only `expose`, and `forgotten` only the process and its check, so their releases have to fail."""
    require(world.in_effect and not world.may_be_mixed and not world.recovering)
    if not deploy_site(world, OLD_PORT, OLD_PORT).ok:
        raise Broken()
    await_endpoints(world, OLD_PORT)
    demand(world, "no-effect", "ingress", persists(lambda: failed_requests(world)))
    listening, exposed = {"right": (NEW_PORT, NEW_PORT), "wrong": (OLD_PORT, NEW_PORT), "forgotten": (NEW_PORT, OLD_PORT)}[kind]
    with expect_no_failed_request(world):
        if deploy_site(world, listening, exposed).ok and listening != exposed:
            demand(world, "no-effect", "deploy", "it succeeded, although nothing listens on the exposed port")
        await_endpoints(world, NEW_PORT if kind == "right" else OLD_PORT)
    world.kith("down", NAME)
