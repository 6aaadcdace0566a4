"""Steps that change the routes of the ingress and its HTTPS settings, and read its log."""
import base64
import contextlib
import http.client
import shutil
import tempfile

from convergence import demand, persists
from drivers.pebble import Pebble
from project import DOMAIN, STACK
from servers import NETWORK, Server
from steps.edits import edit
from steps.kinds import step
from world import TIMEOUT_S, World, require


def request_status(server: Server, name: str, password: str, path: str = "/") -> int:
    """0 if there is no response."""
    headers = {"Host": f"{name}.{DOMAIN}", "Authorization": "Basic " + base64.b64encode(f"ann:{password}".encode()).decode()}
    with contextlib.closing(http.client.HTTPConnection(server.address, timeout=20)) as connection:
        try:
            connection.request("GET", path, headers=headers)
            return connection.getresponse().status
        except (OSError, http.client.HTTPException):
            return 0


@step("shape", ("on", "on", "off"), changes_stack=True, may_overlap=False)
def routes(world: World, state: str) -> None:
    """The site gets further routes, one of them with a new password, or loses them."""
    require(not world.may_be_mixed and not world.recovering)
    previous, password = world.project.password, f"secret-{next(world.numbers)}" if state == "on" else ""
    edit(world, ingress=True, password=password, own_login=False)
    if world.project.password != password or not world.project.ingress:
        return
    cases = [("www", "", 302), ("office", "", 403), ("closed", "", 503), ("staff", previous, 401), ("staff", password, 200)]
    demand(world, "no-effect", "routes", persists(lambda: [
        f"{server.name}: {name} responds with {found}" for server in world.servers for name, given, status in cases
        if (found := request_status(server, name, given)) != (status if password else 404)]))


@step("lifecycle", needs=("routes on",), may_overlap=False)
def access_log(world: World) -> None:
    """The log has a redirected request from each server."""
    require(world.in_effect and world.project.ingress and world.project.password and not world.recovering)
    paths = {f"/{server.name}-{next(world.numbers)}": server for server in world.servers}
    for path, server in paths.items():
        request_status(server, "www", "", path)

    def missing() -> list[str]:
        log = world.execute(["logs", f"{STACK}-{world.project.web}/ingress", "-n", "1000"], None, TIMEOUT_S)[1]
        return [path for path in paths if f'"GET {path} HTTP/1.1" 302' not in log]

    demand(world, "no-effect", "access-log", persists(missing))


def await_provider(world: World, expected: str) -> None:
    demand(world, "no-effect", "certs-dns", persists(lambda: [
        f"{server.name} has {found}" for server in world.servers
        if (found := world.query("certs", "settings", via=server)) is None or (found.get("provider") or "") != expected]))


@step("lifecycle", needs=("ingress off",), changes_stack=True, may_overlap=False)
def dns_provider(world: World) -> None:
    """A mistyped provider is refused, and the earlier one stays. The site has no name, because its visitors cannot use HTTPS."""
    require(world.in_effect and not world.project.ingress and not world.may_be_mixed and not world.recovering)
    require(shutil.which("lego") and shutil.which("pebble"))
    with tempfile.TemporaryDirectory(dir=world.directory) as directory, Pebble("/proc/self/ns/net", f"{NETWORK}.254", directory) as ca:
        world.kith("certs enable", *ca.enable_words()[2:])  # a provider is tested only with a CA
        world.kith("certs dns", "exec", "--env", "EXEC_PATH=/bin/true")
        await_provider(world, "exec")
        mistyped = world.kith("certs dns", "exce", may_fail=True)
        demand(world, "no-effect", "certs-dns", f"a mistyped provider was accepted: {mistyped.output}" * mistyped.ok)
        await_provider(world, "exec")
        world.kith("certs dns", "none")
        await_provider(world, "")
        world.kith("certs disable")
