"""The step that signs in to the dashboard."""
import os
import re
import signal
import subprocess

from convergence import demand, persists
from lab import wait
from servers import HTTP_PORT, Server, children_of
from steps.kinds import SERVERS, step
from world import TIMEOUT_S, World, require


def redeem_ticket(server: Server, ticket: str) -> int:
    """The HTTP status. Without TLS, only a client on the server may sign in."""
    return int(server.shell(f"curl -s -m {TIMEOUT_S} --noproxy '*' -o /dev/null -w '%{{http_code}}' -d {ticket} "
                            f"http://127.0.0.1:{HTTP_PORT}/ui/session || :"))


def await_token(world: World, expected: bool) -> None:
    def differs(server: Server) -> bool:
        tokens = world.query("token", "list", via=server)
        return tokens is None or any(token.get("description") == "kith dashboard" for token in tokens) != expected

    demand(world, "no-effect", "dashboard-token", persists(lambda: [server.name for server in world.servers if differs(server)]))


@step("lifecycle", SERVERS, may_overlap=False)
def dashboard(world: World, where: str) -> None:
    """The link signs in once, and Ctrl-C revokes its token on all servers."""
    require(not world.may_be_mixed and not world.recovering)
    server, log = world.choose_server(where), world.directory / "dashboard.log"
    command = server.command(f"{server.build}/kith", "-a", f"{server.data}/kithd.sock", "dashboard")
    with log.open("w") as output:
        process = subprocess.Popen(command, env={**world.environment, "BROWSER": "true"}, stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=output)
    try:
        wait(lambda: process.poll() is not None or "Ctrl-C" in log.read_text(), TIMEOUT_S)
        tickets = re.findall(r"#token=(ticket-[0-9a-f]+)", log.read_text())
        demand(world, "failed", "dashboard", f"it printed no link: {log.read_text()}" * (not tickets))
        statuses = [redeem_ticket(server, tickets[0]) for _ in range(2)]
        demand(world, "no-effect", "dashboard", f"two uses of the link got {statuses}" * (statuses != [200, 403]))
        await_token(world, True)
    finally:
        for child in children_of(process.pid):  # nsenter does not pass signals on
            os.kill(child, signal.SIGINT)
    wait(lambda: process.poll() is not None, TIMEOUT_S)
    demand(world, "failed", "dashboard", f"status {process.returncode} after Ctrl-C: {log.read_text()}" * (process.returncode != 0))
    await_token(world, False)
