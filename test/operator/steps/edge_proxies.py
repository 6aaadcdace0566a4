"""Steps with a second site that uses the settings of a proxy which it has left, or which is still in front of it."""
import subprocess
from pathlib import Path
from typing import Any

from convergence import demand, persists
from servers import Server
from steps.faults import settle
from steps.kinds import step
from steps.tenants import deploy_tenant
from world import TIMEOUT_S, World, require

NAME, ORIGIN, CLIENT, BALANCER = "moved.example", "https://app.example", "127.0.0.8", "127.0.0.9"


def read_head(server: Server, url: str, *flags: str) -> str:
    """The response's headers in lower case; empty if there is none."""
    return server.shell(f"curl -sI -m {TIMEOUT_S} --noproxy '*' --connect-to ::127.0.0.1: {' '.join(flags)} {url} || :").lower()


def await_head(world: World, subject: str, wanted: list[str], url: str, *flags: str) -> None:
    demand(world, "no-effect", subject, persists(lambda: [
        f"{server.name}: {head!r}" for server in world.servers
        if not all(map((head := read_head(server, url, *flags)).__contains__, wanted))]))


def make_certificate(directory: Path, days: int) -> list[str]:
    paths = [str(directory / name) for name in ("chain.pem", "key.pem")]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=test",
                    "-addext", "subjectAltName=DNS:" + NAME, "-days", str(days),
                    "-out", paths[0], "-keyout", paths[1]], capture_output=True, check=True)
    return paths


@step("lifecycle", ("sessions", "proxy-protocol", "certificate", "protocols"), quiet=True)
def moved_site(world: World, use: str) -> None:
    """It takes all names that the shop does not have, and must not disturb the shop's visitors."""
    require(not world.may_be_mixed and world.project.ingress)
    settle(world, "moved-site")
    routes: list[dict[str, Any]] = [{"host": [NAME, "*"], "cors": [ORIGIN], "redirect": False},
                                    {"host": "office." + NAME, "allow_from": [BALANCER]}]
    extension: dict[str, Any] = {"x-kith": {"ingress": routes, "sticky": True}}
    if use == "protocols":
        routes[0]["protocol"] = "http"
        extension["x-kith"].update(mesh="grpc", duplex=True)
    deploy_tenant(world, "moved", "python3 -m http.server -d /tmp 8000", expose=[8000], deploy={"replicas": 2},
                  **extension)
    if use in ("sessions", "protocols"):
        await_head(world, use, [" 200", "set-cookie: kith-moved-app=", "allow-origin: " + ORIGIN],
                   "http://any.example/", f"-H 'Origin: {ORIGIN}'")
    elif use == "proxy-protocol" and world.kith("ingress set", "--proxy-protocol", BALANCER).ok:
        await_head(world, use, [" 200"], f"http://office.{NAME}/", "--haproxy-protocol --interface", BALANCER)
        await_head(world, use, [" 400"], f"http://office.{NAME}/", "--haproxy-protocol --interface", CLIENT)
        world.kith("ingress set", "--proxy-protocol", "none")
    elif use == "certificate":
        number = next(world.numbers)
        directory = world.directory / f"certificate-{number}"
        directory.mkdir()
        chain, key = make_certificate(directory, 90 + number)  # an earlier one that lasts as long would be kept
        if world.kith("certs import", chain, key).ok:
            await_head(world, use, [" 200"], f"https://{NAME}/", "--cacert", chain)
    world.kith("down", "moved")
