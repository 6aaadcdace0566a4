"""Steps that change the routes of the ingress."""
import base64
import contextlib
import http.client

from convergence import demand, persists
from project import DOMAIN
from servers import Server
from steps.edits import edit
from steps.kinds import step
from world import World, require

ADMITTED = 501  # the application has no GET, and a POST would be a write that no ledger knows


def request_status(server: Server, name: str, password: str) -> int:
    """0 if there is no response."""
    headers = {"Host": f"{name}.{DOMAIN}", "Authorization": "Basic " + base64.b64encode(f"ann:{password}".encode()).decode()}
    with contextlib.closing(http.client.HTTPConnection(server.address, timeout=20)) as connection:
        try:
            connection.request("GET", "/", headers=headers)
            return connection.getresponse().status
        except (OSError, http.client.HTTPException):
            return 0


@step("shape", ("on", "on", "off"), changes_stack=True, may_overlap=False)
def routes(world: World, state: str) -> None:
    """The site gets further routes, one of them with a new password, or loses them."""
    require(not world.may_be_mixed and not world.recovering)
    previous, password = world.project.password, f"secret-{next(world.numbers)}" if state == "on" else ""
    edit(world, ingress=True, password=password)
    if world.project.password != password or not world.project.ingress:
        return
    cases = [("www", "", 302), ("office", "", 403), ("closed", "", 503), ("staff", previous, 401), ("staff", password, ADMITTED)]
    demand(world, "no-effect", "routes", persists(lambda: [
        f"{server.name}: {name} responds with {found}" for server in world.servers for name, given, status in cases
        if (found := request_status(server, name, given)) != (status if password else 404)]))
