"""conda-forge's Traefik in a network namespace of the test's own."""
import contextlib
import http.server
import json
import threading
from collections.abc import Iterator
from typing import Any

from drivers.pebble import Server
from fetch import from_conda
from foreign import Foreign
from networked import inside

VERSION = "3.6.12"
ENTRY_POINTS = ["--entrypoints.web.address=:80", "--entrypoints.websecure.address=:443"]


def start_traefik(cluster: Any, place: str, *flags: str) -> Any:
    command = [from_conda("traefik", VERSION), "--global.checknewversion=false", "--global.sendanonymoususage=false", *flags]
    with inside(place):
        return Foreign(cluster, "traefik", command, unprivileged=False)


def describe_container(name: str, address: str, ports: list[int], labels: dict[str, str]) -> dict[str, Any]:
    return {"Id": name, "Name": "/" + name, "State": {"Running": True, "Status": "running"}, "Config": {"Labels": labels},
            "HostConfig": {"NetworkMode": "default"},
            "NetworkSettings": {"Ports": {"%d/tcp" % port: None for port in ports}, "Networks": {"default": {"IPAddress": address}}}}


@contextlib.contextmanager
def mock_docker(place: str, containers: list[dict[str, Any]]) -> Iterator[str]:
    """As much of Docker's Engine API as Traefik needs to read the labels itself. Yields Traefik's flag for it."""
    answers = {"/_ping": "OK", "/version": {"Version": "28.0.0", "ApiVersion": "1.44"},
               "/containers/json": [{"Id": c["Id"]} for c in containers], **{"/containers/%s/json" % c["Id"]: c for c in containers}}
    ended = threading.Event()

    class Engine(http.server.BaseHTTPRequestHandler):
        def do_HEAD(self) -> None:
            self.send_response_only(200)
            self.send_header("Api-Version", "1.44")
            self.end_headers()

        def do_GET(self) -> None:
            path = self.path.partition("?")[0].removeprefix("/v1.44")
            self.do_HEAD()
            if path == "/events":
                ended.wait()
            else:
                self.wfile.write(json.dumps(answers[path]).encode())

    with inside(place):
        server = Server(("127.0.0.1", 0), Engine)
    with server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield "--providers.docker.endpoint=tcp://127.0.0.1:%d" % server.server_port
        finally:
            ended.set()
            server.shutdown()
