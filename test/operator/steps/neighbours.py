"""Steps that run a temporary service beside the stack, for keys that do not suit a site with constant visitors."""
import contextlib
import json
import re
import socket
import subprocess

from convergence import demand, persists
from copy_lab import sh
from networked import inside
from servers import Server
from steps.kinds import SERVERS, step
from world import TIMEOUT_S, Broken, World, require

SLEEPER_PORT, STRICT_PORT, MESH_TLS_PORT = 7080, 7081, 5481
RESPONDER = """import socket, sys
server = socket.create_server((sys.argv[1], int(sys.argv[2])))
while True:
    try:
        with server.accept()[0] as client:
            client.recv(4096)
            client.sendall(b'HTTP/1.0 200 OK\\r\\n\\r\\nserved')
    except OSError:
        pass
"""
GRPC_SERVER = """import concurrent.futures, grpc, sys
server = grpc.server(concurrent.futures.ThreadPoolExecutor(2))
check = grpc.unary_unary_rpc_method_handler(lambda request, _: bytes([8, 1 if request.endswith(b'up') else 2]))
server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler('grpc.health.v1.Health', {'Check': check})])
server.add_insecure_port(sys.argv[1])
server.start()
server.wait_for_termination()
"""


def fetch_command(address: str) -> list[str]:
    return ["curl", "-sS", "-m", str(TIMEOUT_S), "--noproxy", "*", f"http://{address}/"]


def output_of(command: list[str]) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout


@step("network", SERVERS, changes_stack=True, may_overlap=False)
def wake(world: World, where: str) -> None:
    """The first client of a published port starts a service that has scaled to zero, and is served."""
    require(world.in_effect and not world.may_be_mixed and not world.recovering)
    server, name, file = world.choose_server(where), "sleeper-web", world.directory / "sleeper.yaml"
    file.write_text(json.dumps({"name": "sleeper", "services": {"web": {
        "image": world.checkout.build(0, False), "command": ["python3", "-c", RESPONDER, "0.0.0.0", "8000"], "init": True,
        "volumes": [] if world.project.postgres else ["/usr:/usr:ro"], "ports": [f"{SLEEPER_PORT}:8000"],
        "x-kith": {"scale": {"min": 0, "max": 1, "by": "requests"}}}}}))
    if not world.kith("deploy", "-f", str(file)).ok or not world.kith("scale", name, "0", "--wait").ok:
        raise Broken()
    demand(world, "no-effect", "scale-to-zero", persists(
        lambda: "the port does not sleep" * ("asleep" not in server.shell("nft list map ip kith ports"))))
    response = output_of(fetch_command(f"{server.address}:{SLEEPER_PORT}"))
    demand(world, "no-effect", "wake", f"the first client got {response!r}" * (response != "served"))
    world.kith("down", "sleeper")


@step("network", may_overlap=False)
def grpc_check(world: World) -> None:
    """Of two services that listen, only the one that reports SERVING becomes healthy."""
    require(not world.may_be_mixed and not world.recovering)
    file = world.directory / "grpc.yaml"
    file.write_text("\n---\n".join(json.dumps({
        "service": name, "run": {"exec": ["/usr/bin/python3", "-c", GRPC_SERVER, "${addr}:${port.grpc}"]}, "ports": {"grpc": "auto"},
        "check": {"grpc": {"service": name}, "timeout": "10s"}}) for name in ("grpc-up", "grpc-down")))
    if not world.kith("apply", str(file)).ok:
        raise Broken()
    demand(world, "no-effect", "grpc-check", persists(
        lambda: "SERVING does not pass" * (not (world.query("service", "grpc-up") or {}).get("healthy")) +
        "NOT_SERVING is not reported" * ("not serving" not in str(world.query("instances", "grpc-down")))))
    world.kith("rm", "grpc-up", "grpc-down", "--purge", "--wait")


def apply_without_tls(world: World, file: str) -> None:
    """The service has to wait while another program has the TLS port of every server."""
    with contextlib.ExitStack() as listeners:
        try:
            for server in world.servers:
                with inside(f"/proc/{server.init}/ns/net"):
                    listeners.enter_context(socket.create_server((server.address, MESH_TLS_PORT)))
        except OSError:  # HAProxy already runs for the ingress
            return
        world.kith("apply", file)
        demand(world, "no-effect", "require-tls", persists(
            lambda: "it does not wait for TLS" * ("waits until its host accepts TLS" not in str(world.query("instances", "strict")))))


@step("network", may_overlap=False)
def require_tls(world: World) -> None:
    """Every server reaches a service with `require_tls` through the mesh, and none connects to its unencrypted port."""
    require(not world.may_be_mixed and not world.recovering)
    file = world.directory / "strict.yaml"
    strict = {"service": "strict", "run": {"exec": ["/usr/bin/python3", "-c", RESPONDER, "${addr}", "${port.http}"]},
              "ports": {"http": STRICT_PORT}, "mesh": "http", "require_tls": True}
    # Only a host with a caller runs the mesh.
    caller = {"service": "caller", "count": "every", "run": {"exec": ["/bin/sleep", "infinity"]}, "wants": ["strict"]}
    file.write_text(f"{json.dumps(strict)}\n---\n{json.dumps(caller)}")

    def fetch(server: Server) -> str:
        address = ((world.query("service", "strict", via=server) or {}).get("mesh") or {}).get("address")
        return output_of(server.command(*fetch_command(address))) if address else "no mesh address"

    sh("nft", f"table bridge plain {{ chain forward {{ type filter hook forward priority 0; tcp dport {STRICT_PORT} counter; }}; }}")
    apply_without_tls(world, str(file))
    if not world.kith("apply", str(file), "--wait").ok:
        raise Broken()
    demand(world, "no-effect", "mesh", persists(lambda: [
        f"{server.name}: {response}" for server in world.servers if (response := fetch(server)) != "served"]))
    counted = sh("nft", "list table bridge plain")
    sh("nft", "delete table bridge plain")
    demand(world, "no-effect", "require-tls", f"the switch saw unencrypted traffic: {counted}" * ("packets 0 " not in counted))
    world.kith("rm", "caller", "strict", "--purge", "--wait")


@step("lifecycle", may_overlap=False)
def reconfigure(world: World) -> None:
    """A new version drops a configuration file, and a new secret reaches the process."""
    require(not world.may_be_mixed and not world.recovering)
    file, secret = world.directory / "configured.yaml", world.directory / "configured-secret"

    def apply(*paths: str) -> None:
        file.write_text(json.dumps({"service": "configured", "secrets": {"WORD": "word"}, "files": dict.fromkeys(paths, "text"),
                                    "run": {"exec": ["/bin/sh", "-c", "echo has $WORD *.conf end; exec sleep infinity"]}}))
        if not world.kith("apply", str(file), "--wait").ok:
            raise Broken()

    def expect_output(subject: str, line: str) -> None:
        demand(world, "no-effect", subject, persists(lambda: f"no line {line!r}" * (line not in world.kith("logs", "configured").output)))

    secret.write_text("first")
    world.kith("secret set", "word", str(secret))
    apply("dropped.conf", "kept.conf")
    apply("kept.conf")
    expect_output("files", "has first kept.conf end")
    secret.write_text("second")
    world.kith("secret set", "word", str(secret), "--restart")
    expect_output("secret-restart", "has second kept.conf end")
    world.kith("rm", "configured", "--purge", "--wait")
    world.kith("secret rm", "word")


@step("revert", may_overlap=False)
def cancel_batch(world: World) -> None:
    """A batch waits for a service that never becomes healthy. Its cancellation removes that service."""
    require(not world.may_be_mixed and not world.recovering)
    file = world.directory / "batch.yaml"
    file.write_text(json.dumps({"commands": [{"apply": {
        "service": "unready", "run": {"exec": ["/bin/sleep", "infinity"]}, "check": {"exec": ["/bin/false"]}}}]}))
    accepted = re.search(r"batch (\w+) is accepted", world.kith("batch", str(file)).output)
    if not accepted:
        raise Broken()
    demand(world, "no-effect", "batch", persists(lambda: "it has not started" * (not world.query("service", "unready"))))
    world.kith("batch cancel", accepted[1])
    demand(world, "no-effect", "batch-cancel", persists(lambda: "its service remains" * bool(world.query("service", "unready"))))
