"""The step in which a second stack uses functions and queues."""
import json
import shutil
import subprocess
from pathlib import Path
from typing import Any

from cluster import ROOT, Skipped
from convergence import demand, persists
from copy_lab import sh
from steps.faults import power_off, reboot, repair, settle
from steps.kinds import step
from steps.tenants import deploy_tenant
from world import World, require

STACK, PROGRAM, JOBS = "jobs", "bus/nats-server", 30
HANDLERS = """exec python3 -c '
import http.server, json, time
class Double(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        number = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        time.sleep(self.path == "/job")
        self.send_response(200 if number > 0 else 422)
        self.end_headers()
        self.wfile.write(b"%d" % (2 * number))
http.server.ThreadingHTTPServer(("", 8000), Double).serve_forever()'"""
# Prints the response to each request of its argument, a list of paths and bodies.
CLIENT = """import json, sys, urllib.request
def send(path, body):
    try:
        return json.load(urllib.request.urlopen("http://bus.kith.internal" + path, body and str(body).encode(), 30))
    except OSError as error:
        return str(error)
print(json.dumps([send(*request) for request in json.loads(sys.argv[1])]))"""


def fetch_server(directory: Path) -> None:
    """Downloads are impossible from inside. Raises Skipped."""
    cached = Path(ROOT, "build/nats-server-newer/nats-server")
    if not cached.exists() and subprocess.run([f"{ROOT}/deploy/debian/get-nats-server", cached.parent], check=False).returncode:
        raise Skipped("no nats-server of Debian 14")
    (directory / PROGRAM).parent.mkdir()
    shutil.copy(cached, directory / PROGRAM)


def provide_server(directory: Path) -> None:
    """Puts it into the PATH of services. Call in the run's mount namespace, before a server starts."""
    if (directory / PROGRAM).exists():
        sh("mount", "--bind", str((directory / PROGRAM).parent), "/usr/local/sbin")


def send(world: World, requests: list[tuple[str, int | None]]) -> list[object]:
    outcome = world.kith("exec", f"{STACK}-app", "--", "python3", "-c", CLIENT, json.dumps(requests), may_fail=True)
    return list(json.loads(outcome.output)) if outcome.ok else [outcome.output]


def find_services(world: World, *names: str) -> list[str]:
    return [row["name"] for row in world.query("services") or [] if row["name"] in names]


def discard_dead_letter(world: World) -> None:
    def count_is_not(wanted: int) -> str:
        count = (world.query("bus", "queue", f"{STACK}:later") or {}).get("dead")
        return f"there are {count}" * (count != wanted)

    send(world, [("/queue/later", -1)])
    demand(world, "no-effect", "dead letters", persists(lambda: count_is_not(1)))
    world.kith("bus queue discard", f"{STACK}:later")
    demand(world, "no-effect", "discarded letters", persists(lambda: count_is_not(0)))


def drain_beside_server(world: World) -> None:
    """The drain completes, whether or not the host's server of the bus can move."""
    server = world.choose_server("other")
    world.drained.add(server.name)
    world.kith("drain", server.name, "--wait")
    world.kith("undrain", server.name, "--wait", "converged")
    world.drained.discard(server.name)


@step("lifecycle", ("calm", "reboot", "power-off", "drain"), quiet=True)
def bus_jobs(world: World, fault: str) -> None:
    """The bus is turned on and removed again. Every job that was accepted gets its result, also if a server fails meanwhile."""
    require(not world.upgrades and not world.project.postgres and not world.drained and (world.directory / PROGRAM).exists())
    settle(world, "bus-jobs")
    world.kith("messages on")
    number = {"input": {"type": "integer"}}
    keys: dict[str, Any] = {"x-kith": {
        "functions": {"double": {"path": "/call", "pure": True, **number}}, "scale": {"min": 2, "max": 3, "by": "queue"},
        "queues": {"later": {"path": "/job", "concurrency": 1, **number}}}}
    deploy_tenant(world, STACK, HANDLERS, expose=[8000], **keys)
    called = send(world, [("/call/double", 21)])
    demand(world, "no-effect", "call", f"it returns {called}" * (called != [42]))
    accepted = send(world, [("/queue/later", n + 1) for n in range(JOBS)])
    ids = [job["id"] for job in accepted if isinstance(job, dict)]
    demand(world, "no-effect", "queue", f"it returns {accepted}" * (len(ids) != JOBS))
    if fault == "drain":
        drain_beside_server(world)
    elif fault != "calm":
        (reboot if fault == "reboot" else power_off)(world, "other")
        repair(world)

    def find_wrong() -> str:
        results = send(world, [(f"/results/{job}?wait=2s", None) for job in ids])
        return f"the results are {results}" * (results != [2 * n + 2 for n in range(JOBS)])

    demand(world, "lost-write", "jobs", persists(find_wrong))
    discard_dead_letter(world)
    world.kith("down", STACK, "--volumes")
    demand(world, "leftover", "gateway", persists(lambda: find_services(world, "kith-gateway")))
    world.kith("rm", *find_services(world, "kith-bus", "kith-nats"), "--purge", "--wait")
